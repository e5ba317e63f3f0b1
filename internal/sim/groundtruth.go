package sim

import (
	"math"
	"slices"
)

// Truth is what a volume does for one kind of operation on an idle machine, over all of the time
// that a verdict speaks for, whatever of it a run looked at.
type Truth struct {
	// Latencies in ascending order, each of an operation that becomes due at a moment; the moments lie
	// evenly over all of the time. So what is slow for a tenth of the time makes a tenth of them slow,
	// however few operations a waiting writer would send into it.
	Latencies []float64
	// Seldom says that the operation comes once in minutes, such as a restart.
	Seldom bool
	// Rate is how many a second there are without pause; 0 where Latencies tell.
	Rate float64
}

// What breaks a limit on the longest operation must be met at one moment in a thousand, and by a seldom
// operation at one in twenty. Less is neither right nor wrong: a run sees it by chance, or not.
const everMet, seldomMet = 0.001, 0.05

// Distances are how far a truth may be from a limit, the furthest first.
var Distances = []float64{2, 1.2}

// Within holds the truth against a limit by which at most a share of operations may take longer than
// bound seconds; 0 for none. distance is the largest of Distances for which it stays on its side with
// the bound and the share moved by that factor; 1 where it does for none.
func (t Truth) Within(bound, share float64) (holds bool, distance float64) {
	for _, by := range Distances {
		breaks := max(share*by, everMet)
		if t.Seldom {
			breaks = max(breaks, seldomMet)
		}
		switch {
		case t.beyond(bound/by) <= share/by:
			return true, by
		case t.beyond(bound*by) > breaks:
			return false, by
		}
	}
	return t.beyond(bound) <= share, 1
}

// Over holds the truth against a limit by which there must be more than so many a second.
func (t Truth) Over(bound float64) (holds bool, distance float64) {
	for _, by := range Distances {
		if t.Rate >= bound*by || t.Rate < bound/by {
			return t.Rate > bound, by
		}
	}
	return t.Rate > bound, 1
}

// beyond is the share of operations that take longer than that.
func (t Truth) beyond(seconds float64) float64 {
	n, _ := slices.BinarySearch(t.Latencies, math.Nextafter(seconds, math.Inf(1)))
	return float64(len(t.Latencies)-n) / float64(len(t.Latencies))
}

// Each is the truth of an operation that is alone on the volume, and begins every so many seconds of
// a time. op says when it ends.
func (v *Volume) Each(time, every float64, op func(d *Disk, t float64) float64) Truth {
	truth := Truth{Latencies: make([]float64, 0, int(time/every)+1)}
	for t := 0.0; t < time; t += every {
		d := Disk{Volume: v}
		truth.Latencies = append(truth.Latencies, op(&d, t)-t)
	}
	slices.Sort(truth.Latencies)
	return truth
}

// Follower is how long the faster of two other servers takes for a flush at a moment. Each has a volume
// like this one, with its bad moments at other times of the run.
func (v *Volume) Follower(t, time float64) float64 {
	took := math.Inf(1)
	for _, ahead := range []float64{0.31, 0.73} { // of the run; any two that are far apart
		at := math.Mod(t+ahead*time, time)
		d := Disk{Volume: v}
		took = min(took, d.Commit(at)-at)
	}
	return took
}

// Stores is the truth of messages that each wait for a flush: so many a second, evenly spread over
// streams of which each flushes one after the other. Where flushes are shared, one is for all messages that
// are due when it begins, and they wait for a follower as well.
func (v *Volume) Stores(time, rate float64, streams int, shared bool) Truth {
	var truth Truth
	d, free, n := Disk{Volume: v}, make([]float64, streams), make([]float64, streams)
	each := rate / float64(streams)
	for {
		at, next := 0, math.Inf(1)
		for i := range free {
			if begin := max(free[i], n[i]/each); begin < next {
				at, next = i, begin
			}
		}
		if n[at]/each >= time {
			break
		}
		free[at] = d.Commit(next)
		done, last := free[at], n[at]
		if shared {
			done, last = done+v.Follower(next, time), max(last, math.Floor(next*each))
		}
		for ; n[at] <= last; n[at]++ {
			truth.Latencies = append(truth.Latencies, done-n[at]/each)
		}
	}
	slices.Sort(truth.Latencies)
	return truth
}

// States is the truth of so many consumers, each of which writes its state every so many seconds, or as
// soon after that as the one before is written.
func (v *Volume) States(time float64, consumers int, every float64) Truth {
	var truth Truth
	d, due := Disk{Volume: v}, make([]float64, consumers)
	for i := range due {
		due[i] = every * float64(i) / float64(consumers)
	}
	for at := 0; due[at] < time; at = slices.Index(due, slices.Min(due)) {
		end := d.Rename(due[at])
		truth.Latencies = append(truth.Latencies, end-due[at])
		due[at] = max(end, due[at]+every)
	}
	slices.Sort(truth.Latencies)
	return truth
}

// Fastest is the truth of operations that so many writers make without pause.
func (v *Volume) Fastest(time float64, writers int, op func(d *Disk, t float64) float64) Truth {
	d, free, done := Disk{Volume: v}, make([]float64, writers), 0.0
	for {
		at := 0
		for i := range free {
			if free[i] < free[at] {
				at = i
			}
		}
		if free[at] >= time {
			return Truth{Rate: done / time}
		}
		free[at], done = op(&d, free[at]), done+1
	}
}
