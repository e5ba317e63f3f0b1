package measure

import (
	"cmp"
	"slices"
	"time"

	"github.com/montanaflynn/stats"
)

// What several rounds show together.

// Distributions are those of the rounds that have operations.
func Distributions(rounds []Round) []*Distribution {
	var ds []*Distribution
	for _, r := range rounds {
		if d := r.Distribution; d != nil && d.Count()+d.Lost() > 0 {
			ds = append(ds, d)
		}
	}
	return ds
}

// MergedRounds are all operations of some rounds together, without the slices.
func MergedRounds(rounds []Round) *Distribution { return Merged(Distributions(rounds)) }

// Elapsed is how long rounds measured in all, in seconds.
func Elapsed(rounds []Round) (all float64) {
	for _, r := range rounds {
		all += r.Elapsed
	}
	return all
}

// Mean is the mean of values; NaN where there are none.
func Mean(values []float64) float64 {
	mean, _ := stats.Mean(values)
	return mean
}

// MeanCPULost is the mean CPULost of the rounds in which it was observed.
func MeanCPULost(rounds []Round) float64 {
	sum, n := 0.0, 0.0
	for _, r := range rounds {
		if r.Context.CPU != nil {
			sum, n = sum+r.Context.CPULost(), n+1
		}
	}
	return sum / max(1, n)
}

// StallPeriod is a time in which operations of a round waited, at least one at any moment.
type StallPeriod struct {
	Begin   time.Time
	Seconds float64
}

// StallPeriods are the standstills of rounds, the longest first.
func StallPeriods(rounds []Round) (all []StallPeriod) {
	for _, r := range rounds {
		if r.Distribution != nil {
			for _, s := range MergeStalls(r.Distribution.Stalls) {
				all = append(all, StallPeriod{r.Start.Add(time.Duration(s.begin() * float64(time.Second))), s.Seconds})
			}
		}
	}
	slices.SortStableFunc(all, func(a, b StallPeriod) int { return cmp.Compare(b.Seconds, a.Seconds) })
	return all
}

// TopLogLines are the gravest lines that nats-servers logged in some rounds, at most so many. Each
// round has its own in that order; among those in the same place the longest time that a line
// tells comes first.
func TopLogLines(rounds []Round, most int) (lines []string) {
	for rank := range MaxLog {
		var same []LogLine
		for _, r := range rounds {
			if rank < len(r.Context.Log) {
				same = append(same, r.Context.Log[rank])
			}
		}
		slices.SortStableFunc(same, func(a, b LogLine) int { return cmp.Compare(b.Took, a.Took) })
		for _, l := range same {
			lines = append(lines, l.Text)
		}
	}
	return lines[:min(most, len(lines))]
}

// Median is the middle one of some values, of two the greater. There must be one.
func Median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }
