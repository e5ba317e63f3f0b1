package measure

import (
	"cmp"
	"slices"
)

// Stall is an operation that took at least StallSeconds.
type Stall struct {
	At      float64 `json:"at_seconds"` // when it ended, since the start of the round
	Seconds float64 `json:"seconds"`
}

// addStall records an operation that completed or was abandoned at time at, if it is among the
// maxStalls longest of at least StallSeconds.
func (d *Distribution) addStall(at, took float64) {
	if took >= StallSeconds {
		d.Stalls = longestStalls(append(d.Stalls, Stall{At: at, Seconds: took}))
	}
}

// longestStalls sorts in place, longest first, and truncates to maxStalls. Ties are ordered by
// time, so that the result does not depend on the order of merging.
func longestStalls(all []Stall) []Stall {
	slices.SortFunc(all, func(a, b Stall) int { return cmp.Or(cmp.Compare(b.Seconds, a.Seconds), cmp.Compare(a.At, b.At)) })
	return all[:min(maxStalls, len(all))]
}

// MergeStalls merges overlapping stalls, as seen by concurrent writers, and returns them in time
// order.
func MergeStalls(stalls []Stall) []Stall {
	all := slices.Clone(stalls)
	slices.SortFunc(all, func(a, b Stall) int { return cmp.Compare(a.begin(), b.begin()) })
	joined := all[:0]
	for _, s := range all {
		s = Stall{At: max(0, s.At), Seconds: max(0, s.At) - s.begin()}
		if last := len(joined) - 1; last >= 0 && s.begin() <= joined[last].At {
			end := max(joined[last].At, s.At)
			joined[last] = Stall{At: end, Seconds: end - joined[last].begin()}
			continue
		}
		joined = append(joined, s)
	}
	return joined
}

// begin returns when the stall started, in seconds since the start of the round.
func (s Stall) begin() float64 { return max(0, s.At-s.Seconds) }
