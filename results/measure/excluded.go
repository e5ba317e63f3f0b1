package measure

import (
	"cmp"
	"math"
	"slices"
)

// Excluded counts what was left out of some rounds because of CPU contention.
type Excluded struct {
	Operations int64   // operations excluded
	Total      int64   // total operations
	Slices     int     // slices excluded
	Seconds    float64 // CPU wait in the excluded time
}

// Add adds the counts of another round.
func (e *Excluded) Add(other Excluded) {
	e.Operations += other.Operations
	e.Total += other.Total
	e.Slices += other.Slices
	e.Seconds += other.Seconds
}

// WithoutCPUWait returns the round with the largest possible CPU wait subtracted from each
// operation. If the result still exceeds threshold seconds, contention cannot be the cause. If
// queued is set, it also subtracts the backlog from earlier operations' waits.
func (r Round) WithoutCPUWait(threshold float64, queued bool) Round {
	if d := r.Distribution; d != nil && r.Context.CPUWait.hasWaits() {
		r.Distribution = d.mapLatencies(func(start, end, low, _ float64) (float64, bool) {
			_, lost := r.Context.CPUWait.estimateWait(r.Start, start-low, end, threshold)
			if queued {
				lost += r.Context.CPUWait.backlog(r.Start, start-low, threshold)
			}
			return max(0, low-lost), true
		})
	}
	return r
}

// Uncontended returns the operations that are valid evidence for a threshold in seconds: those
// whose CPU wait was under contentionShare of their latency or of the threshold, whichever is
// longer, and those that exceed the threshold even without the wait. It excludes fast and slow
// operations alike, because dropping only slow ones would make any volume look fast.
//
// With a threshold of 0 it excludes every contended operation, which leaves an unbiased latency
// distribution. If the waits were not timed, it excludes a round as a whole or not at all.
func (r Round) Uncontended(threshold float64) (*Distribution, Excluded) {
	return r.exclude(func(start, end, took float64) bool { return r.contended(start, end, took, threshold) })
}

// LowContentionOps returns the round with only the operations whose CPU wait was under
// contentionShare of span seconds, whatever their latency. Unlike Uncontended, it does not
// overstate the slow fraction.
func (r Round) LowContentionOps(span float64) Round {
	r.Distribution, _ = r.exclude(func(start, end, took float64) bool {
		likely, _ := r.Context.CPUWait.estimateWait(r.Start, start-max(took, span), end, span)
		return likely >= contentionShare*span
	})
	return r
}

// UncontendedOrDeviceBound is Uncontended plus the operations that exceeded the threshold while the
// device was slow too. Whichever caused the other, they must prevent a pass. If the waits were not
// timed, it keeps all of a round whose mean device latency reaches the threshold.
func (r Round) UncontendedOrDeviceBound(threshold float64) *Distribution {
	if d := r.Context.Device; r.Context.CPUWait == nil && d != nil && max(d.FlushSeconds, d.WriteSeconds) >= threshold {
		return r.Distribution
	}
	all, _ := r.exclude(func(start, end, took float64) bool {
		if took > threshold {
			for s := range r.Context.CPUWait.during(r.Start, start-took, end) {
				if s.deviceSlow(threshold) {
					return false
				}
			}
		}
		return r.contended(start, end, took, threshold)
	})
	return all
}

// contended reports whether CPU wait makes an operation useless as evidence for a threshold.
func (r Round) contended(start, end, took, threshold float64) bool {
	minSpan, w := threshold, r.Context.CPUWait
	if threshold == 0 {
		minSpan, threshold = w.Width, math.Inf(1)
	}
	span := max(took, minSpan)
	likely, upper := w.estimateWait(r.Start, start-span, end, minSpan)
	return likely >= contentionShare*span && took-upper <= threshold
}

// exclude returns the round's operations except those for which drop is true.
func (r Round) exclude(drop func(start, end, took float64) bool) (*Distribution, Excluded) {
	d, w := r.Distribution, r.Context.CPUWait
	if d == nil {
		return nil, Excluded{}
	}
	if lost := r.Context.CPULost(); w == nil && lost >= contentionShare {
		return d.lostOnly(), Excluded{Operations: d.Count(), Total: d.Count(), Seconds: lost * r.Elapsed}
	}
	if !w.hasWaits() {
		return d, Excluded{Total: d.Count()}
	}
	kept := d.mapLatencies(func(start, end, _, took float64) (float64, bool) { return took, !drop(start, end, took) })
	for _, s := range d.Stalls {
		if !drop(s.At, s.At, s.Seconds) {
			kept.Stalls = append(kept.Stalls, s)
		}
	}
	excluded := Excluded{Operations: d.Count() - kept.Count(), Total: d.Count()}
	if excluded.Operations == 0 {
		return d, excluded // d has finer latencies than kept
	}
	excluded.Seconds = w.sum(r.Start, 0, r.Elapsed, CPUWaitSlice.wait)
	return kept, excluded
}

// LowContentionSlices returns the round without the slices whose CPU wait was contentionShare or
// more, and with Elapsed reduced to match, for evaluating a rate. If the waits were not timed it
// returns the round unchanged. A single Value is kept or dropped by the contention of the whole
// round.
func (r Round) LowContentionSlices() (Round, Excluded) {
	return r.excludeSlices(func(float64, float64) bool { return true })
}

// LowContentionOrDeviceBoundSlices is LowContentionSlices, but keeps the slices in which the device
// was slow too. Whichever caused the other, they must prevent a pass.
func (r Round) LowContentionOrDeviceBoundSlices() Round {
	r, _ = r.excludeSlices(func(from, to float64) bool {
		for s := range r.Context.CPUWait.during(r.Start, from, to) {
			if s.deviceSlow(r.Context.CPUWait.Width) {
				return false
			}
		}
		return true
	})
	return r
}

// excludeSlices drops the contended slices for which canDrop is true.
func (r Round) excludeSlices(canDrop func(from, to float64) bool) (Round, Excluded) {
	if r.Value != nil {
		excluded := Excluded{Total: 1}
		if lost := r.Context.CPULost(); lost >= contentionShare {
			excluded.Operations, excluded.Seconds = 1, lost*r.Elapsed
			r.Value, r.Elapsed = nil, 0
		}
		return r, excluded
	}
	d, w := r.Distribution, r.Context.CPUWait
	if d == nil || !w.hasWaits() {
		return r, Excluded{}
	}
	kept, excluded, elapsed, next := d.lostOnly(), Excluded{Total: d.Count()}, 0.0, d.slices
	width := seconds(cmp.Or(d.width, sliceWidth)) // d.width is 0 if no operation completed
	kept.Stalls = d.Stalls
	for index := 0; float64(index)*width < r.Elapsed || len(next) > 0; index++ {
		start := float64(index) * width
		duration := max(0, min(width, r.Elapsed-start))
		var current slice
		if len(next) > 0 && next[0].index == index {
			current, next = next[0], next[1:]
		}
		if wait := w.sum(r.Start, start, start+width, CPUWaitSlice.systemWait); wait >= contentionShare*width && canDrop(start, start+width) {
			excluded.Add(Excluded{Operations: current.count, Slices: 1, Seconds: wait})
			continue
		}
		elapsed += duration
		if current.count > 0 {
			kept.addSlice(current)
		}
	}
	if excluded.Slices == 0 { // r has finer latencies than kept
		return r, excluded
	}
	r.Distribution, r.Elapsed = kept, elapsed
	return r, excluded
}

// systemWait is wait without this process's own run-queue delay: what affected every task on the
// machine or in the cgroup.
func (s CPUWaitSlice) systemWait() float64 {
	return max(s.Steal, s.Throttled, s.Delay*(1-s.VolumeShare))
}

// lostOnly returns a distribution with only the lost operations and the slice width of d.
func (d *Distribution) lostOnly() *Distribution {
	return &Distribution{
		Failed: d.Failed, Missed: d.Missed, Unfinished: d.Unfinished, Clamped: d.Clamped, Censored: d.Censored, width: d.width,
	}
}

// mapLatencies rebuilds d from its slices. For each bucket, f gets the slice's interval and the
// bucket's latency range in seconds, and returns the new latency and whether to keep the
// operations.
func (d *Distribution) mapLatencies(f func(start, end, low, high float64) (took float64, keep bool)) *Distribution {
	out := d.lostOnly()
	for _, s := range d.slices {
		mapped := slice{index: s.index}
		for _, b := range s.buckets {
			low, high := coarseFloor(b.index), min(coarseFloor(b.index+1)-1, s.max)
			took, keep := f(seconds(int64(s.index)*d.width), seconds(int64(s.index+1)*d.width), seconds(low), seconds(high))
			if keep {
				mapped.add(int64(math.Round(took*1e9)), b.count)
			}
		}
		if mapped.count > 0 {
			out.addSlice(mapped)
		}
	}
	return out
}

// add adds n operations of took nanoseconds.
func (s *slice) add(took, n int64) {
	index := coarseIndex(took)
	at, found := slices.BinarySearchFunc(s.buckets, index, func(b bucket, index int) int { return b.index - index })
	if !found {
		s.buckets = slices.Insert(s.buckets, at, bucket{index: index})
	}
	s.buckets[at].count += n
	s.count, s.max = s.count+n, max(s.max, took)
}

// addSlice appends a slice, recording each latency as the upper edge of its bucket.
func (d *Distribution) addSlice(s slice) {
	for _, b := range s.buckets {
		d.record(min(coarseFloor(b.index+1)-1, s.max), b.count)
	}
	d.slices = append(d.slices, s)
}
