package measure

import (
	"maps"
	"math"
	"slices"
	"time"

	"storebench/internal/units"
)

// Window summarizes the operations that ended in an interval of a run. All values are in seconds.
type Window struct {
	At float64 // the middle of the time in which they ended, since the origin
	// P50 and P99 are accurate to about 6%. P99 equals Max below 100 operations. Both are 0 if none completed.
	P50, P99 float64
	Max      float64 // includes stalled operations that did not finish
}

// Windows merges the time slices of all readings into intervals of width seconds since origin. It returns those
// that are not empty, in order of time. width must be positive.
func (all Readings) Windows(origin time.Time, width float64) []Window {
	type interval struct {
		slice
		first, last float64
	}
	intervals := map[int]*interval{}
	add := func(at float64, s slice) {
		index := int(math.Floor(at / width))
		if intervals[index] == nil {
			intervals[index] = &interval{first: at, last: at}
		}
		in := intervals[index]
		in.first = min(in.first, at)
		in.last = max(in.last, at)
		in.merge(s)
	}
	for _, r := range all {
		if r.Latency == nil {
			continue
		}
		start := r.Start.Sub(origin).Seconds()
		for _, s := range r.Latency.slices {
			add(start+(float64(s.index)+0.5)*seconds(r.Latency.width), s)
		}
		if r.Latency.Unfinished > 0 { // unfinished operations are in no slice
			for _, s := range r.Latency.Stalls {
				add(start+s.At, slice{max: int64(units.FromSeconds(s.Seconds))})
			}
		}
	}
	var windows []Window
	for _, index := range slices.Sorted(maps.Keys(intervals)) {
		in := intervals[index]
		windows = append(windows, Window{
			At: (in.first + in.last) / 2, P50: in.quantile(0.5), P99: in.quantile(0.99), Max: seconds(in.max),
		})
	}
	return windows
}

// quantile returns the middle of the q-quantile's bucket in seconds, or 0 if s has no operations.
func (s slice) quantile(q float64) float64 {
	rank := int64(math.Ceil(q * float64(s.count)))
	if rank > 0 && rank == s.count {
		return seconds(s.max)
	}
	var seen int64
	for _, b := range s.buckets {
		seen += b.count
		if seen >= rank {
			middle := (coarseFloor(b.index) + coarseFloor(b.index+1)) / 2
			return seconds(min(middle, s.max))
		}
	}
	return 0
}
