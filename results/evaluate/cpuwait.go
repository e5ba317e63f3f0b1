package evaluate

import (
	"fmt"
	"slices"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/cause"
	"storebench/results/measure"
)

// diskEvidence records signs of a slow disk during CPU contention.
type diskEvidence struct {
	text string
	// conclusive reports that the threshold fails even if every operation waited for a CPU
	// as long as it possibly could.
	conclusive bool
}

// discountCPUWait checks whether the threshold would have passed without CPU contention.
// It excludes the affected samples, fast and slow alike. If at least half remain and they
// are within the threshold, it passes. If they violate it, the failure stands. Otherwise the host
// may be the cause.
func discountCPUWait(o outcome) outcome {
	stat, rounds := o.threshold.Stat, o.m.Rounds
	single := stat.Name == profiles.StatValue // one sample per round
	if o.status == results.Pass || o.value == nil || o.beyondCPU() || o.perRound() && (single || o.m.Kind == measure.Batch) {
		return o // the last two have no time slices to match with CPU waits
	}
	failed, timed := o.status == results.Fail, cpuWaitsTimed(rounds)
	kept, excluded := excludeCPUWait(stat, o.threshold.Value, rounds)
	if excluded.Operations == 0 && excluded.Slices == 0 {
		o.evidence.conclusive = failed && timed && o.perRound() && o.failsAtBest(rounds, kept)
		return o
	}

	clean := o.compareOn(kept)
	cleared := clean.status == results.Pass && o.compareOn(withSlowDevice(o.threshold, rounds, kept)).status == results.Pass
	enoughLeft := 2*excluded.Operations <= excluded.Total && 2*measure.Elapsed(kept) >= measure.Elapsed(rounds)
	switch {
	case cleared && enoughLeft && !o.perRound(): // any excluded operation may have been the maximum
		clean.excluded = true
		return clean.withNote("%s are excluded: this process waited %.2f s for a CPU; including them, %v is %s",
			describeExcluded(excluded, single), excluded.Seconds, stat, o.format(*o.value))
	case !single && !timed: // whole rounds were excluded, which is too coarse to assign blame
		return o
	case !failed && clean.value != nil:
		return o.withNote("%s", describeCPUWait(clean, excluded))
	case !failed:
		return o
	}

	o.evidence.conclusive = o.failsAtBest(rounds, kept)
	switch {
	case o.evidence.conclusive || o.failsAtBest(fairSample(o, kept), kept):
		if clean.value != nil {
			o.evidence.text = fmt.Sprintf("%v was %s even without CPU contention", stat, o.format(*clean.value))
		}
	case clean.status == results.Pass || !single:
		if clean.status == results.Pass && !cleared {
			o.evidence.text = "the device was slow at the same time"
		}
		return o.blameHost(cause.Cause{Name: cause.CPU, Evidence: []string{describeCPUWait(clean, excluded)}})
	}
	return o
}

// beyondCPU reports whether a rate failed by more than CPU contention can explain: it would be
// less than half of the threshold even in the time that the process had a CPU.
func (o outcome) beyondCPU() bool {
	available := 1 - measure.MeanCPULost(o.m.Rounds)
	return o.status == results.Fail && o.threshold.Op.HigherIsBetter() && o.value != nil && 2**o.value < available*o.threshold.Value
}

// cpuWaitsTimed reports whether every round recorded when the process waited for a CPU.
func cpuWaitsTimed(rounds []measure.Round) bool {
	return !slices.ContainsFunc(rounds, func(r measure.Round) bool { return r.Context.CPUWait == nil })
}

// timeBased reports whether stat is computed over time rather than over operations.
func timeBased(stat profiles.Stat) bool {
	return stat.Name == profiles.StatRate || stat.Name == profiles.StatValue
}

// WithoutCPUWait returns the rounds without the samples that CPU contention affected.
func WithoutCPUWait(stat profiles.Stat, rounds []measure.Round) []measure.Round {
	kept, _ := excludeCPUWait(stat, 0, rounds)
	return kept
}

// excludeCPUWait removes what CPU contention affected: time slices for a time-based
// statistic, and otherwise operations.
func excludeCPUWait(stat profiles.Stat, bound float64, rounds []measure.Round) (kept []measure.Round, excluded measure.Excluded) {
	for _, r := range rounds {
		var one measure.Excluded
		if timeBased(stat) {
			r, one = r.LowContentionSlices()
		} else {
			r.Distribution, one = r.Uncontended(bound)
		}
		excluded.Add(one)
		kept = append(kept, r)
	}
	return kept, excluded
}

// withSlowDevice returns the kept samples plus those that were slow while the device was
// slow too. A pass must hold for these as well.
func withSlowDevice(threshold *profiles.Threshold, rounds, kept []measure.Round) []measure.Round {
	switch threshold.Stat.Name {
	case profiles.StatValue:
		return kept
	case profiles.StatRate:
		return mapRounds(rounds, measure.Round.LowContentionOrDeviceBoundSlices)
	}
	return mapRounds(rounds, func(r measure.Round) measure.Round {
		r.Distribution = r.UncontendedOrDeviceBound(threshold.Value)
		return r
	})
}

// fairSample returns the samples that may count against the volume. For a quantile, kept is
// biased towards slow operations, so it selects by time slice instead.
func fairSample(o outcome, kept []measure.Round) []measure.Round {
	if o.threshold.Stat.Name != profiles.StatQuantile {
		return kept
	}
	return mapRounds(o.m.Rounds, func(r measure.Round) measure.Round { return r.LowContentionOps(max(o.threshold.Value, *o.value)) })
}

// failsAtBest reports whether the threshold fails on rounds after subtracting the longest
// possible CPU wait from each operation. A time-based statistic uses kept instead.
func (c check) failsAtBest(rounds, kept []measure.Round) bool {
	best := kept
	if !timeBased(c.threshold.Stat) {
		queued := c.step.Loop == measure.OpenLoop && c.threshold.Stat.Name != profiles.StatMax // the slowest one heads its queue
		best = mapRounds(rounds, func(r measure.Round) measure.Round { return r.WithoutCPUWait(c.threshold.Value, queued) })
	}
	return c.compareOn(best).status == results.Fail
}

// describeExcluded formats the excluded samples, such as "900 of 3,000 operations".
func describeExcluded(excluded measure.Excluded, wholeRounds bool) string {
	if excluded.Operations == 0 {
		return measure.Plural(excluded.Slices, "time slice") + " without a completed operation"
	}
	what := "operations"
	if wholeRounds {
		what = "rounds"
	}
	return fmt.Sprintf("%s of %s %s", measure.Comma(excluded.Operations), measure.Comma(excluded.Total), what)
}

// describeCPUWait formats the CPU wait and its effect. clean is the outcome without the excluded samples.
func describeCPUWait(clean outcome, excluded measure.Excluded) string {
	stat := clean.threshold.Stat
	text := fmt.Sprintf("this process waited %.2f s for a CPU, which affected %s", excluded.Seconds, describeExcluded(excluded, stat.Name == profiles.StatValue))
	if clean.value != nil {
		text += fmt.Sprintf("; without them, %v is %s", stat, clean.format(*clean.value))
	}
	return text
}

// withMaxDelay returns a copy of run in which every round knows the longest single
// scheduling delay of the whole run (measure.CPUWait.RunMaxDelay).
func withMaxDelay(run *results.Run) *results.Run {
	longest := 0.0
	for _, r := range run.Rounds() {
		longest = max(longest, r.Context.CPUWait.MaxDelay())
	}
	annotate := func(r measure.Round) measure.Round {
		if r.Context.CPUWait != nil {
			w := *r.Context.CPUWait
			w.RunMaxDelay, r.Context.CPUWait = longest, &w
		}
		return r
	}
	annotated := *run
	annotated.Steps = slices.Clone(run.Steps)
	for i := range annotated.Steps {
		measurements := slices.Clone(run.Steps[i].Measurements)
		for j, m := range measurements {
			measurements[j].Rounds = mapRounds(m.Rounds, annotate)
		}
		annotated.Steps[i].Measurements = measurements
	}
	return &annotated
}
