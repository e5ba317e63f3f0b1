package measure

import (
	"cmp"
	"slices"
	"time"

	"github.com/montanaflynn/stats"
)

// Distributions returns the non-empty distributions of rounds.
func Distributions(rounds []Round) []*Distribution {
	var ds []*Distribution
	for _, r := range rounds {
		if d := r.Distribution; d != nil && d.Count()+d.Lost() > 0 {
			ds = append(ds, d)
		}
	}
	return ds
}

// MergedRounds returns the union of the rounds' distributions, without the slices.
func MergedRounds(rounds []Round) *Distribution { return Merged(Distributions(rounds)) }

// Elapsed returns the total measured time of rounds, in seconds.
func Elapsed(rounds []Round) (all float64) {
	for _, r := range rounds {
		all += r.Elapsed
	}
	return all
}

// Mean returns the arithmetic mean, or NaN for no values.
func Mean(values []float64) float64 {
	mean, _ := stats.Mean(values)
	return mean
}

// MeanCPULost returns the mean CPULost of the rounds in which it was observed.
func MeanCPULost(rounds []Round) float64 {
	sum, n := 0.0, 0.0
	for _, r := range rounds {
		if r.Context.CPU != nil {
			sum, n = sum+r.Context.CPULost(), n+1
		}
	}
	return sum / max(1, n)
}

// StallPeriod is an interval throughout which at least one operation was stalled.
type StallPeriod struct {
	Begin   time.Time
	Seconds float64
}

// StallPeriods returns the stall periods of rounds, longest first.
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

// TopLogLines returns up to limit log lines: the most severe of each round, then the second, and so
// on. Lines of the same rank are ordered by the duration that they report, longest first.
func TopLogLines(rounds []Round, limit int) (lines []string) {
	for rank := range MaxLogLines {
		var same []LogLine
		for _, r := range rounds {
			if rank < len(r.Context.Log) {
				same = append(same, r.Context.Log[rank])
			}
		}
		slices.SortStableFunc(same, func(a, b LogLine) int { return cmp.Compare(b.Seconds, a.Seconds) })
		for _, l := range same {
			lines = append(lines, l.Text)
		}
	}
	return lines[:min(limit, len(lines))]
}

// Median returns the upper median of a non-empty slice.
func Median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }

// IsScalar reports whether rounds have single values and not distributions.
func IsScalar(rounds []Round) bool { return len(rounds) > 0 && rounds[0].Distribution == nil }
