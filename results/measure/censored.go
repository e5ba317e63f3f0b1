package measure

import (
	"cmp"
	"slices"
	"strings"

	"storebench/internal/units"
)

// Censored counts operations that were abandoned in flight. Each took at least Seconds.
type Censored struct {
	Seconds float64 `json:"seconds"`
	Count   int64   `json:"count"`
}

// maxCensored is the number of distinct durations that a Distribution keeps. Beyond it the shortest
// are rounded down, so that they remain lower bounds.
const maxCensored = 64

// Censor counts n unfinished operations that were abandoned at time at after running for took, both
// in seconds. They may also count as a stall.
func (d *Distribution) Censor(at, took float64, n int64) {
	if n <= 0 {
		return
	}
	d.Unfinished += n
	d.Censored = mergeCensored(append(d.Censored, Censored{Seconds: max(0, took), Count: n}))
	d.addStall(at, took)
}

// AddLost adds the operations of other that have no latency. It does not copy the stalls: the
// caller has already recorded those that completed.
func (d *Distribution) AddLost(other *Distribution) {
	d.Failed += other.Failed
	d.Missed += other.Missed
	d.Unfinished += other.Unfinished
	d.Censored = mergeCensored(slices.Concat(d.Censored, other.Censored))
}

// mergeCensored sorts in place, shortest first, and merges equal durations.
func mergeCensored(all []Censored) []Censored {
	slices.SortFunc(all, func(a, b Censored) int { return cmp.Compare(a.Seconds, b.Seconds) })
	merged := all[:0]
	for _, c := range all {
		if last := len(merged) - 1; last >= 0 && merged[last].Seconds == c.Seconds {
			merged[last].Count += c.Count
			continue
		}
		merged = append(merged, c)
	}
	for len(merged) > maxCensored {
		merged[1].Seconds, merged[1].Count = merged[0].Seconds, merged[0].Count+merged[1].Count
		merged = merged[1:]
	}
	return merged
}

// CertainlyAbove returns how many operations are known to have taken longer than threshold seconds.
// Failed and missed operations exceed every threshold. One that was abandoned before the threshold
// might still have met it.
func (d *Distribution) CertainlyAbove(threshold float64) int64 {
	n := d.CountAbove(threshold) + d.Failed + d.Missed
	for _, c := range d.Censored {
		if c.Seconds >= threshold {
			n += c.Count
		}
	}
	return n
}

// AtLeast returns the distribution with each censored operation recorded at its lower bound.
func (d *Distribution) AtLeast() *Distribution {
	if len(d.Censored) == 0 {
		return d
	}
	all := Merged([]*Distribution{d})
	all.slices, all.width, all.Censored = d.slices, d.width, nil
	for _, c := range d.Censored {
		all.record(min(int64(c.Seconds*1e9), maxLatency), c.Count)
		all.Unfinished -= c.Count
	}
	return all
}

// QuantileOfAll returns the q-quantile (0 to 1) in seconds, ranking lost operations as the slowest.
// If it falls among them, the value is the longest known latency and atLeast is true.
func (d *Distribution) QuantileOfAll(q float64) (value float64, atLeast bool) {
	rank := q * float64(d.Count()+d.Lost())
	if rank > float64(d.Count()) {
		return d.AtLeast().Max(), true
	}
	return d.Quantile(rank / float64(d.Count())), false
}

// DescribeLost describes the lost and clamped operations, such as "3 operations failed, 2 did not
// finish". It returns "" if there are none.
func (d *Distribution) DescribeLost() string {
	var parts []string
	for _, lost := range []struct {
		n    int64
		what string
	}{{d.Failed, "failed"}, {d.Missed, "could not be sent"}, {d.Unfinished, "did not finish"}, {d.Clamped, "exceeded the histogram range"}} {
		switch {
		case lost.n == 0:
		case len(parts) == 0:
			parts = append(parts, units.Plural(lost.n, "operation")+" "+lost.what)
		default:
			parts = append(parts, units.Comma(lost.n)+" "+lost.what)
		}
	}
	return strings.Join(parts, ", ")
}
