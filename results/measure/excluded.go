package measure

import (
	"cmp"
	"math"
	"slices"
)

// Excluded is what of some rounds was set aside, since the machine withheld its CPUs
// at the same moment.
type Excluded struct {
	Operations int64   // that were set aside
	Of         int64   // of so many
	Slices     int     // in which some were
	Seconds    float64 // that were withheld in these slices
}

// Add adds what was set aside in another round.
func (a *Excluded) Add(other Excluded) {
	a.Operations += other.Operations
	a.Of += other.Of
	a.Slices += other.Slices
	a.Seconds += other.Seconds
}

// WithoutCPUWait returns the round as if no operation had waited for a CPU: each without the time that it
// can have lost. What breaks a bound in seconds even so, no lack of CPU explains. Operations that are queued lose
// besides what those before them lost.
func (r Round) WithoutCPUWait(bound float64, queued bool) Round {
	if d := r.Distribution; d != nil && r.Context.CPUWait.any() {
		r.Distribution = d.remade(func(start, end, least, _ float64) (float64, bool) {
			_, lost := r.Context.CPUWait.lost(r.Start, start-least, end, bound)
			if queued {
				lost += r.Context.CPUWait.backlog(r.Start, start-least, bound)
			}
			return max(0, least-lost), true
		})
	}
	return r
}

// Undisturbed returns the operations of a round that show whether the volume keeps a bound in
// seconds: those that lost less than a fifth of their time, or of the bound where that is
// longer, and those that are over the bound even without what they can have lost. The rest is set
// aside, fast ones and slow ones alike, because leaving out only the slow ones would make every
// volume look fast.
//
// With a bound of 0 every operation that lost a fifth of its time is set aside, however long it took:
// what is left shows how long operations take. Where nobody saw when CPUs were missing, all of a round
// is set aside that lost a fifth of them, and nothing of the others.
func (r Round) Undisturbed(bound float64) (*Distribution, Excluded) {
	return r.without(func(start, end, took float64) bool { return r.disturbed(start, end, took, bound) })
}

// LowContentionOps returns the operations of a round beside which less than a fifth of so many seconds was lost, however
// long they took. Undisturbed keeps slow ones of the other moments too, and so makes their share too large.
func (r Round) LowContentionOps(span float64) Round {
	r.Distribution, _ = r.without(func(start, end, took float64) bool {
		likely, _ := r.Context.CPUWait.lost(r.Start, start-max(took, span), end, span)
		return likely >= disturbing*span
	})
	return r
}

// UndisturbedOrDeviceBound returns what Undisturbed does and those that were over the bound while the volume's device was slow
// as well: whichever of the two made the other slow, they are no reason to pass. Where nobody saw when
// CPUs were missing, that is all of a round whose requests took as long on average.
func (r Round) UndisturbedOrDeviceBound(bound float64) *Distribution {
	if d := r.Context.Device; r.Context.CPUWait == nil && d != nil && max(d.FlushSeconds, d.WriteSeconds) >= bound {
		return r.Distribution
	}
	all, _ := r.without(func(start, end, took float64) bool {
		if took > bound {
			for s := range r.Context.CPUWait.during(r.Start, start-took, end) {
				if s.slow(bound) {
					return false
				}
			}
		}
		return r.disturbed(start, end, took, bound)
	})
	return all
}

// disturbed says whether the lack of a CPU makes an operation say nothing of a bound.
func (r Round) disturbed(start, end, took, bound float64) bool {
	least, w := bound, r.Context.CPUWait
	if bound == 0 {
		least, bound = w.Width, math.Inf(1)
	}
	span := max(took, least)
	likely, most := w.lost(r.Start, start-span, end, least)
	return likely >= disturbing*span && took-most <= bound
}

// without is the round's operations without those that are set aside.
func (r Round) without(out func(start, end, took float64) bool) (*Distribution, Excluded) {
	d, w := r.Distribution, r.Context.CPUWait
	if d == nil {
		return nil, Excluded{}
	}
	if lost := r.Context.CPULost(); w == nil && lost >= disturbing {
		return d.untimed(), Excluded{Operations: d.Count(), Of: d.Count(), Seconds: lost * r.Elapsed}
	}
	if !w.any() {
		return d, Excluded{Of: d.Count()}
	}
	kept := d.remade(func(start, end, _, took float64) (float64, bool) { return took, !out(start, end, took) })
	for _, s := range d.Stalls {
		if !out(s.At, s.At, s.Seconds) {
			kept.Stalls = append(kept.Stalls, s)
		}
	}
	aside := Excluded{Operations: d.Count() - kept.Count(), Of: d.Count()}
	if aside.Operations == 0 {
		return d, aside // its latencies are finer than those of slices
	}
	aside.Seconds, _ = w.Between(r.Start, 0, r.Elapsed)
	return kept, aside
}

// LowContentionSlices returns the round without the slices in which the machine withheld its CPUs for a
// fifth of the time or more: the operations that ended in the others, and how long these lasted
// in all. So a rate can be judged by the time in which there could be one. When the missing
// CPU time was not observed, it is the round itself. A round's single value has no moments: it
// is there, or the whole round was such a time, and it is not.
func (r Round) LowContentionSlices() (Round, Excluded) {
	return r.quiet(func(float64, float64) bool { return true })
}

// LowContentionOrDeviceBoundSlices returns the same with the slices in which the volume's device took a fifth of their time or more for
// a request as well: whichever of the two made the other slow, they are no reason to pass.
func (r Round) LowContentionOrDeviceBoundSlices() Round {
	r, _ = r.quiet(func(from, to float64) bool {
		for s := range r.Context.CPUWait.during(r.Start, from, to) {
			if s.slow(r.Context.CPUWait.Width) {
				return false
			}
		}
		return true
	})
	return r
}

// quiet is Quiet, which sets aside what may be.
func (r Round) quiet(may func(from, to float64) bool) (Round, Excluded) {
	if r.Value != nil {
		aside := Excluded{Of: 1}
		if lost := r.Context.CPULost(); lost >= disturbing {
			aside.Operations, aside.Seconds = 1, lost*r.Elapsed
			r.Value, r.Elapsed = nil, 0
		}
		return r, aside
	}
	d, w := r.Distribution, r.Context.CPUWait
	if d == nil || !w.any() {
		return r, Excluded{}
	}
	kept, aside, left, next := d.untimed(), Excluded{Of: d.Count()}, 0.0, d.slices
	width := seconds(cmp.Or(d.width, sliceWidth)) // where no operation ended, there was time all the same
	kept.Stalls = d.Stalls
	for index := 0; float64(index)*width < r.Elapsed || len(next) > 0; index++ {
		start := float64(index) * width
		lasted := max(0, min(width, r.Elapsed-start))
		var ended slice
		if len(next) > 0 && next[0].index == index {
			ended, next = next[0], next[1:]
		}
		if held, _ := w.sum(r.Start, start, start+width, CPUWaitSlice.held); held >= disturbing*width && may(start, start+width) {
			aside.Add(Excluded{Operations: ended.count, Slices: 1, Seconds: held})
			continue
		}
		left += lasted
		if ended.count > 0 {
			kept.addSlice(ended)
		}
	}
	if aside.Slices == 0 { // its latencies are finer than those of slices
		return r, aside
	}
	r.Distribution, r.Elapsed = kept, left
	return r, aside
}

// held is what was withheld from everybody on the machine, or in the cgroup.
func (s CPUWaitSlice) held() float64 { return max(s.Steal, s.Quota, s.Late*(1-s.Volume)) }

// untimed is the operations of d that have no latency, to which others can be added by slices.
func (d *Distribution) untimed() *Distribution {
	return &Distribution{
		Failed: d.Failed, Missed: d.Missed, Unfinished: d.Unfinished, Clamped: d.Clamped, Censored: d.Censored, width: d.width,
	}
}

// remade is d with other latencies, or without some operations, as is said for each that ended
// between two moments and took from least to most: a slice knows them to 12 %.
func (d *Distribution) remade(say func(start, end, least, most float64) (took float64, counts bool)) *Distribution {
	made := d.untimed()
	for _, s := range d.slices {
		left := slice{index: s.index}
		for _, b := range s.buckets {
			least, most := coarseFloor(b.index), min(coarseFloor(b.index+1)-1, s.max)
			took, counts := say(seconds(int64(s.index)*d.width), seconds(int64(s.index+1)*d.width), seconds(least), seconds(most))
			if counts {
				left.add(int64(math.Round(took*1e9)), b.count)
			}
		}
		if left.count > 0 {
			made.addSlice(left)
		}
	}
	return made
}

// add adds n operations that took so many nanoseconds.
func (s *slice) add(took, n int64) {
	index := coarseIndex(took)
	at, found := slices.BinarySearchFunc(s.buckets, index, func(b bucket, index int) int { return b.index - index })
	if !found {
		s.buckets = slices.Insert(s.buckets, at, bucket{index: index})
	}
	s.buckets[at].count += n
	s.count, s.max = s.count+n, max(s.max, took)
}

// addSlice adds a slice behind those that d has, its latencies as the upper ends of
// their buckets.
func (d *Distribution) addSlice(s slice) {
	for _, b := range s.buckets {
		d.record(min(coarseFloor(b.index+1)-1, s.max), b.count)
	}
	d.slices = append(d.slices, s)
}
