package evaluate

import (
	"slices"

	"storebench/internal/metrics"
	"storebench/results"
	"storebench/results/cause"
	"storebench/results/measure"
)

// Stalls describes I/O stalls that recur. Times are in seconds.
type Stalls struct {
	Count  int     `json:"count"`
	Length float64 `json:"length_seconds"` // the median
	// Period is the median time from the start of one to that of the next.
	Period float64 `json:"period_seconds"`
}

// recurringStalls warns of a volume that stalled more than once. Each stall may be within the threshold, but a
// short measurement can miss them all, and every stream waits for each.
func recurringStalls(run *results.Run) []Finding {
	readings := run.Rounds.Readings(metrics.IOStall)
	periods := readings.Stalls()
	if len(periods) < 2 || run.HasIncident(results.Stalled) {
		return nil
	}
	slices.SortFunc(periods, func(a, b measure.StallPeriod) int { return a.Begin.Compare(b.Begin) })
	var lengths, gaps []float64
	for i, p := range periods {
		if lengths = append(lengths, p.Seconds); i > 0 {
			gaps = append(gaps, p.Begin.Sub(periods[i-1].Begin).Seconds())
		}
	}
	slices.Sort(gaps) // a stall that was not seen lengthens a gap, so the lower median is nearer
	s := Stalls{Count: len(periods), Length: measure.Median(lengths), Period: gaps[(len(gaps)-1)/2]}

	stalled := readings.Where(func(r measure.Reading) bool { return r.Latency != nil && len(r.Latency.Stalls) > 0 })
	c := causeCase(run, stalled)
	c.Seconds, c.Bound, c.Max = s.Length, measure.StallSeconds, true
	f := Finding{Rule: RuleStalls, Outcome: Warned, Value: &s.Length, Stalls: &s, Cause: new(cause.Find(c))}
	if f.Cause.Name == cause.CPU {
		f.Outcome, f.Reason = Undecided, CPUContention
	}
	return []Finding{f}
}
