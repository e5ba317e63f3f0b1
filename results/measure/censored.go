package measure

import (
	"cmp"
	"slices"
	"strings"
)

// Censored is operations that were given up while they were under way: nothing more is
// known of them than that each took longer than Seconds.
type Censored struct {
	Seconds float64 `json:"seconds"`
	Count   int64   `json:"count"`
}

// MaxGivenUp is how many different times a Distribution keeps. Where there are more,
// the shortest are joined as the shorter one: that claims less.
const MaxGivenUp = 64

// Censor counts n operations that had been under way for took seconds when they were
// given up at at, both in seconds, as unfinished. As a stall they have their time.
func (d *Distribution) Censor(at, took float64, n int64) {
	if n <= 0 {
		return
	}
	d.Unfinished += n
	d.Censored = joinGivenUp(append(d.Censored, Censored{Seconds: max(0, took), Count: n}))
	d.AddStall(at, took)
}

// AddLost adds the operations of other that have no latency. Their stalls stay behind:
// those that ended have been recorded by whoever asks.
func (d *Distribution) AddLost(other *Distribution) {
	d.Failed += other.Failed
	d.Missed += other.Missed
	d.Unfinished += other.Unfinished
	d.Censored = joinGivenUp(slices.Concat(d.Censored, other.Censored))
}

// LostIn returns the operations of some rounds that have no latency, or none that could be recorded.
func LostIn(rounds []Round) *Distribution {
	lost := &Distribution{}
	for _, r := range rounds {
		if d := r.Distribution; d != nil {
			lost.AddLost(d)
			lost.Clamped += d.Clamped
		}
	}
	return lost
}

// joinGivenUp sorts in place, shortest first, and joins equal times.
func joinGivenUp(all []Censored) []Censored {
	slices.SortFunc(all, func(a, b Censored) int { return cmp.Compare(a.Seconds, b.Seconds) })
	joined := all[:0]
	for _, g := range all {
		if last := len(joined) - 1; last >= 0 && joined[last].Seconds == g.Seconds {
			joined[last].Count += g.Count
			continue
		}
		joined = append(joined, g)
	}
	for len(joined) > MaxGivenUp {
		joined[1].Seconds, joined[1].Count = joined[0].Seconds, joined[0].Count+joined[1].Count
		joined = joined[1:]
	}
	return joined
}

// Exceeding returns how many operations took longer than bound seconds: those that
// certainly did, and those that possibly did. One that failed, or could not be sent, is
// beyond every bound. One that was given up before the bound may have ended in time.
func (d *Distribution) Exceeding(bound float64) (certain, possible int64) {
	certain = d.CountAbove(bound) + d.Failed + d.Missed
	return certain + d.outlived(bound), certain + d.Unfinished
}

// outlived counts the unfinished operations that were under way for bound seconds or
// longer.
func (d *Distribution) outlived(bound float64) (n int64) {
	for _, g := range d.Censored {
		if g.Seconds >= bound {
			n += g.Count
		}
	}
	return n
}

// AtLeast returns the operations with those that were given up as if they had ended then:
// none of them took less. Nothing else can be said of their time.
func (d *Distribution) AtLeast() *Distribution {
	if len(d.Censored) == 0 {
		return d
	}
	all := Merged([]*Distribution{d})
	all.slices, all.width, all.Censored = d.slices, d.width, nil
	for _, g := range d.Censored {
		all.record(min(int64(g.Seconds*1e9), maxLatency), g.Count)
		all.Unfinished -= g.Count
	}
	return all
}

// QuantileOfAll is the quantile q (0 to 1) in seconds with the lost operations as the slowest.
// Where it falls among them, it is at least the longest time that is known.
func (d *Distribution) QuantileOfAll(q float64) (value float64, atLeast bool) {
	rank := q * float64(d.Count()+d.Lost())
	if rank > float64(d.Count()) {
		return d.AtLeast().Max(), true
	}
	return d.Quantile(rank / float64(d.Count())), false
}

// DescribeLost says what became of the operations that have no latency, or none that could be
// recorded: "3 operations failed, 2 did not finish". It is empty where there are none.
func (d *Distribution) DescribeLost() string {
	var words []string
	for _, lost := range []struct {
		n    int64
		what string
	}{{d.Failed, "failed"}, {d.Missed, "could not be sent"}, {d.Unfinished, "did not finish"}, {d.Clamped, "took longer than can be recorded"}} {
		switch {
		case lost.n == 0:
		case len(words) == 0:
			words = append(words, Plural(lost.n, "operation")+" "+lost.what)
		default:
			words = append(words, Comma(lost.n)+" "+lost.what)
		}
	}
	return strings.Join(words, ", ")
}
