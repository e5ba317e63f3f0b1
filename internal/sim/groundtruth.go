package sim

import (
	"math"
	"slices"
)

// Truth is the ground truth of one kind of operation: its latency or rate on an idle machine over
// the whole duration of a run, whether or not the run sampled it.
type Truth struct {
	// Latencies is sorted. Its operations are due at evenly spaced times, so a volume that is slow
	// for a tenth of the time has a tenth of them slow, without coordinated omission.
	Latencies []float64
	// Infrequent reports that the operation occurs once in minutes, such as a restart.
	Infrequent bool
	// Rate is the closed-loop operations per second; 0 if Latencies is set.
	Rate float64
}

// A max threshold is clearly violated only if it is exceeded this share of the time. Below that, a
// run sees the violation only by chance.
const minViolation, minInfrequentViolation = 0.001, 0.05

// Margins are the factors, largest first, by which the ground truth must differ from a threshold
// for the expected verdict to count as clear.
var Margins = []float64{2, 1.2}

// MeetsLatency reports whether at most share of the operations take longer than threshold seconds. margin
// is the largest of Margins by which threshold and share can move without changing the answer, or
// 1.
func (t Truth) MeetsLatency(threshold, share float64) (met bool, margin float64) {
	for _, factor := range Margins {
		violation := max(share*factor, minViolation)
		if t.Infrequent {
			violation = max(violation, minInfrequentViolation)
		}
		switch {
		case t.fractionAbove(threshold/factor) <= share/factor:
			return true, factor
		case t.fractionAbove(threshold*factor) > violation:
			return false, factor
		}
	}
	return t.fractionAbove(threshold) <= share, 1
}

// MeetsRate reports whether the rate exceeds threshold, with a margin as for MeetsLatency.
func (t Truth) MeetsRate(threshold float64) (met bool, margin float64) {
	for _, factor := range Margins {
		if t.Rate >= threshold*factor || t.Rate < threshold/factor {
			return t.Rate > threshold, factor
		}
	}
	return t.Rate > threshold, 1
}

// fractionAbove returns the share of operations that take longer than seconds.
func (t Truth) fractionAbove(seconds float64) float64 {
	n, _ := slices.BinarySearch(t.Latencies, math.Nextafter(seconds, math.Inf(1)))
	return float64(len(t.Latencies)-n) / float64(len(t.Latencies))
}

// Isolated returns the truth of an operation that runs alone on the volume, sampled at an interval.
// op returns its completion time.
func (v *Volume) Isolated(duration, interval float64, op func(d *Disk, t float64) float64) Truth {
	truth := Truth{Latencies: make([]float64, 0, int(duration/interval)+1)}
	for t := 0.0; t < duration; t += interval {
		d := Disk{Volume: v}
		truth.Latencies = append(truth.Latencies, op(&d, t)-t)
	}
	slices.Sort(truth.Latencies)
	return truth
}

// FollowerFsync returns the fsync latency of the faster of two Raft followers at t, in a run of
// duration seconds. Each has the same volume, shifted in time.
func (v *Volume) FollowerFsync(t, duration float64) float64 {
	took := math.Inf(1)
	for _, ahead := range []float64{0.31, 0.73} { // of the run; any two that are far apart
		at := math.Mod(t+ahead*duration, duration)
		d := Disk{Volume: v}
		took = min(took, d.Commit(at)-at)
	}
	return took
}

// SyncedStores returns the ground truth of messages that each wait for an fsync, at rate msg/s
// spread over streams that each sync sequentially. If shared is set (group commit), one fsync
// covers all messages due when it starts, and they also wait for a follower.
func (v *Volume) SyncedStores(duration, rate float64, streams int, shared bool) Truth {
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
		if n[at]/each >= duration {
			break
		}
		free[at] = d.Commit(next)
		done, last := free[at], n[at]
		if shared {
			done, last = done+v.FollowerFsync(next, duration), max(last, math.Floor(next*each))
		}
		for ; n[at] <= last; n[at]++ {
			truth.Latencies = append(truth.Latencies, done-n[at]/each)
		}
	}
	slices.Sort(truth.Latencies)
	return truth
}

// ClosedLoop returns the truth of writers that run op without pause.
func (v *Volume) ClosedLoop(duration float64, writers int, op func(d *Disk, t float64) float64) Truth {
	d, free, done := Disk{Volume: v}, make([]float64, writers), 0.0
	for {
		at := 0
		for i := range free {
			if free[i] < free[at] {
				at = i
			}
		}
		if free[at] >= duration {
			return Truth{Rate: done / duration}
		}
		free[at], done = op(&d, free[at]), done+1
	}
}
