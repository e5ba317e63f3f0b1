package evaluate

import (
	"slices"
	"time"

	"github.com/montanaflynn/stats"

	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/results/cause"
	"storebench/internal/results/measure"
	"storebench/internal/text/units"
)

// Stalls describes I/O stalls that recur. Times are in seconds.
type Stalls struct {
	Count  int     `json:"count"`
	Length float64 `json:"length_seconds"` // the median
	// Period is the median time from the start of one stall to the start of the next.
	Period float64 `json:"period_seconds"`
}

// StallsOf returns the stalls of a volume, the longest first. It leaves out those that storebench may have caused.
func StallsOf(rec *results.Recording) []measure.StallPeriod {
	return withoutOwn(rec, rec.Rounds.Readings(metrics.IOStall).Stalls())
}

// withoutOwn removes the stalls that began during a saturation. That fills the queue and any cache of the device, so a
// single read or cache flush can take a second.
func withoutOwn(rec *results.Recording, stalls []measure.StallPeriod) []measure.StallPeriod {
	return slices.DeleteFunc(stalls, func(s measure.StallPeriod) bool { return isSaturatedAt(rec, s.Begin) })
}

// isSaturatedAt reports whether a moment lies in a saturation, or in the time that separates one from the rounds of the
// other steps. A round of a saturation covers only its last window.
func isSaturatedAt(rec *results.Recording, moment time.Time) bool {
	var before, after *measure.Round
	for _, r := range slices.Concat(rec.Rounds, rec.Alone) {
		isReused := r.Start.Before(rec.Started) // by a trial of a plan
		switch {
		case isReused, r.Step == rec.StepOf(metrics.IOStall).Name:
		case r.Start.After(moment):
			if after == nil || r.Start.Before(after.Start) {
				after = &r
			}
		case before == nil || r.Start.After(before.Start):
			before = &r
		}
	}
	saturates := func(r *measure.Round) bool {
		return r != nil && slices.ContainsFunc(rec.Steps, func(s results.Step) bool { return s.Name == r.Step && s.Saturates() })
	}
	isWithinRound := before != nil && moment.Sub(before.Start).Seconds() < before.Elapsed
	return saturates(before) || !isWithinRound && saturates(after)
}

// exceededOnlyBySaturation reports whether a threshold on the stalls would pass without those that storebench may have
// caused.
func (c *decision) exceededOnlyBySaturation() bool {
	rec := &c.run.Recording
	isVolumes := func(s measure.StallPeriod) bool {
		return !c.Threshold.Passes(s.Seconds) && !isSaturatedAt(rec, s.Begin)
	}
	exceededByVolume := func(r measure.Reading) bool {
		waits := longestWaits(r)
		explained := slices.ContainsFunc(waits, func(s measure.StallPeriod) bool { return !c.Threshold.Passes(s.Seconds) })
		return !explained || r.Latency.Failed > 0 || slices.ContainsFunc(waits, isVolumes)
	}
	return c.Metric() == metrics.IOStall && !slices.ContainsFunc(c.violating(), exceededByVolume)
}

// longestWaits returns the stalls of a reading of the canary, and its longest wait in each second that has no stall.
func longestWaits(r measure.Reading) []measure.StallPeriod {
	readings := measure.Readings{r}
	waits := readings.Stalls()
	for _, w := range readings.Windows(r.Start, 1) {
		if w.Max < measure.StallSeconds {
			waits = append(waits, measure.StallPeriod{Begin: r.Start.Add(units.FromSeconds(w.At)), Seconds: w.Max})
		}
	}
	return waits
}

// recurringStalls warns of a volume that stalled more than once. Each stall may be within the threshold, but
// a short measurement can miss them all, and every stream waits for each stall.
func recurringStalls(run *results.Run) []Finding {
	periods := StallsOf(&run.Recording)
	if len(periods) < 2 || run.HasIncident(results.Stalled) {
		return nil
	}
	stalls := summarizeStalls(periods)

	stalled := run.Rounds.Readings(metrics.IOStall).Where(func(r measure.Reading) bool {
		return len(withoutOwn(&run.Recording, measure.Readings{r}.Stalls())) > 0
	})
	c := causeCase(run, stalled)
	c.Seconds = stalls.Length
	c.Bound = measure.StallSeconds
	c.Max = true
	f := Finding{Rule: RuleStalls, Outcome: Warned, Value: &stalls.Length, Stalls: &stalls, Cause: new(cause.Find(c))}
	if f.Cause.Name == cause.CPU {
		f.Outcome = Undecided
		f.Reason = CPUContention
	}
	return []Finding{f}
}

// summarizeStalls summarizes two or more stall periods, which it sorts by time.
func summarizeStalls(periods []measure.StallPeriod) Stalls {
	slices.SortFunc(periods, func(a, b measure.StallPeriod) int { return a.Begin.Compare(b.Begin) })
	var lengths, gaps []float64
	for i, p := range periods {
		lengths = append(lengths, p.Seconds)
		if i > 0 {
			gaps = append(gaps, p.Begin.Sub(periods[i-1].Begin).Seconds())
		}
	}
	// A stall that was not observed lengthens a gap, so the lower median is the better estimate.
	lowerMedianGap, _ := stats.PercentileNearestRank(gaps, 50) // it fails only without gaps
	return Stalls{Count: len(periods), Length: measure.Median(lengths), Period: lowerMedianGap}
}
