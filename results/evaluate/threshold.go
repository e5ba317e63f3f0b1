package evaluate

import (
	"cmp"
	"math"
	"slices"

	"storebench/internal/metrics"
	"storebench/internal/units"
	"storebench/profiles"
	"storebench/profiles/workload"
	"storebench/results"
	"storebench/results/cause"
	"storebench/results/measure"
)

// applyThresholds evaluates each threshold of the run for each subject of its metric.
func applyThresholds(run *results.Run) (all []Finding) {
	for _, t := range run.Thresholds {
		readings := run.Rounds.Readings(t.Metric)
		for _, subject := range subjects(run, t.Metric, readings) {
			c := check{run: run, pooled: readings}
			c.Finding = Finding{Rule: RuleThreshold, Subject: subject, Readings: readings.Of(subject)}
			c.Threshold = new(t.Absolute(loadOf(run, t).Only(subject).Rate()))
			c.decide()
			all = append(all, c.Finding)
		}
	}
	return all
}

// subjects returns those that a threshold on a metric is evaluated for: at least one, so that it cannot
// pass on no data. In a running cluster, neither must a server without a probe, or a group whose gets are missing.
func subjects(run *results.Run, metric metrics.Metric, readings measure.Readings) []string {
	switch {
	case run.Cluster != nil && metric == metrics.FsyncDelay && run.Cluster.Seconds > 0 && len(run.Cluster.Servers) > 0:
		return run.Cluster.Servers
	case run.Cluster != nil && metric == metrics.Get && len(readings) > 0 && run.Workload.GetRate() > 0:
		return groupsWithGets(run.Workload)
	case len(readings) == 0:
		return []string{""}
	}
	return readings.Subjects()
}

// groupsWithGets returns the subjects of the stream groups that have gets.
func groupsWithGets(w workload.Workload) (names []string) {
	for i, g := range w.Streams {
		if g.GetRate > 0 {
			names = append(names, w.Subject(i))
		}
	}
	return names
}

// loadOf returns the workload that a relative bound of t refers to. A test cluster may run less than the run's,
// and then cannot complete operations at a higher rate.
func loadOf(run *results.Run, t profiles.Threshold) workload.Workload {
	if load := run.StepOf(t.Metric).Load; load != nil && t.Stat.Name == profiles.StatRate {
		return *load
	}
	return run.Workload
}

// check is a finding about a threshold while it is being decided.
type check struct {
	Finding
	run    *results.Run
	pooled measure.Readings // of all subjects
	values []float64        // the statistic of each of Readings
}

// isRate reports whether t requires a minimum rate or throughput.
func isRate(t *profiles.Threshold) bool {
	unit := t.BaseUnit()
	return t.Op.HigherIsBetter() && (unit == units.PerSecond || unit == units.BytesPerSecond)
}

// worstRoundDecides reports whether a miss in one round is a miss of t: for a maximum, and for a
// single value other than a rate or a derived one.
func worstRoundDecides(t *profiles.Threshold) bool {
	return t.Stat.Name == profiles.StatMax || t.Stat.PerRound() && !isRate(t) && !t.Metric.Is(metrics.Derived)
}

// decide compares the measured value with the bound. It then withholds a pass that lacks evidence,
// makes a miss inconclusive if CPU contention is its cause, and applies the threshold's level.
func (c *check) decide() {
	c.compare()
	switch {
	case c.Outcome == Passed:
		c.requireEvidence()
	case c.Outcome == Failed:
		c.Missed = c.violating()
		c.Cause = new(c.findCause())
		if c.LimitedByCPUs() {
			c.Outcome, c.Reason = Inconclusive, CPUContention
		}
	case c.Outcome == NotMeasured && c.run.Cluster != nil && c.Subject != "" && c.Metric().Is(metrics.PerServer):
		c.Cause = new(c.findCause())
	case c.Reason == TooFewSamples || c.Reason == GeneratorLimited:
		if found := c.findCause(); found.Name == cause.CPU {
			c.Cause = &found
		}
	}
	switch {
	case c.Threshold.Level != profiles.LevelWarn:
	case c.Outcome == Failed:
		c.Outcome = Warned
	case c.Outcome == Inconclusive:
		c.Outcome = Undecided
	}
}

// compare computes the threshold's statistic and compares it with the bound.
func (c *check) compare() {
	t := c.Threshold
	c.Readings = c.Readings.Where(func(r measure.Reading) bool {
		x, ok := results.StatOf(t.Stat, r)
		if ok {
			c.values = append(c.values, x)
		}
		return ok
	})
	skipped := len(c.Readings) == 0 && c.run.StepOf(t.Metric).Skipped // merged runs may have skipped different steps
	switch {
	case t.Metric.Is(metrics.Share):
		c.compareShare()
	case t.Metric == metrics.WarmupWait:
		c.compareWarmup()
	case skipped:
		c.Outcome = Skipped
	case len(c.Readings) == 0:
		c.Outcome = NotMeasured
	case isRate(t):
		c.compareRate()
	case t.Stat.PerRound() && t.Op.HigherIsBetter():
		c.compareValue(slices.Min(c.values))
	case t.Stat.PerRound():
		c.compareValue(slices.Max(c.values))
	case t.Stat.Name == profiles.StatQuantile:
		c.compareQuantile(c.Readings.Merged())
	default:
		c.comparePooled(c.Readings.Merged())
	}
}

// compareValue compares x with the bound. NaN is a miss.
func (c *check) compareValue(x float64) {
	if c.Outcome, c.Value = Failed, measure.Finite(x); !math.IsNaN(x) && c.Threshold.Passes(x) {
		c.Outcome = Passed
	}
}

// compareRate compares the rate of the median round; see Capacity.
func (c *check) compareRate() {
	found := capacityOf(&c.run.Recording, c.Metric(), c.Readings, func(r measure.Reading) float64 {
		x, _ := results.StatOf(c.Threshold.Stat, r)
		return x
	})
	if len(found.Readings) == 0 {
		c.Outcome = NotMeasured
		return
	}
	// Streams fsync in parallel, so test servers that had the CPUs for only some of them reach a lower rate.
	load := c.run.StepOf(c.Metric()).Load
	if c.Metric() == metrics.PublishRate && load != nil && load.StreamCount() < c.run.Workload.StreamCount() {
		found.AtLeast = true
	}
	c.compareValue(found.Value)
	c.qualify(found, c.violating())
}

// compareShare compares the share of the volume's capacity that the workload uses. The readings of the finding are
// those of the capacity with the largest part in it.
func (c *check) compareShare() {
	if demand := DemandOf(&c.run.Recording); demand != nil {
		c.Uses = Uses(c.run, *demand, c.Metric())
	}
	if c.Uses == nil {
		c.setMissing()
		return
	}
	largest := slices.MaxFunc(c.Uses, func(a, b Use) int { return cmp.Compare(a.Share(), b.Share()) })
	c.compareDerived(TotalShare(c.Uses), largest.Capacity.Readings)
	c.qualify(largest.Capacity, c.Readings)
}

// compareWarmup compares the longest wait during a warm-up.
func (c *check) compareWarmup() {
	reads := RandomReadsOf(c.run)
	if reads == nil {
		c.setMissing()
		return
	}
	c.compareDerived(reads.Warmup().MaxWait, c.run.Rounds.Readings(metrics.BlockLoad))
}

// compareDerived compares the value of a metrics.Derived metric, which rests on the given readings.
func (c *check) compareDerived(x float64, readings measure.Readings) {
	c.Readings = readings
	c.values = slices.Repeat([]float64{x}, len(readings))
	c.compareValue(x)
}

// setMissing sets the outcome of a metrics.Derived metric that lacks its demand or its capacity.
func (c *check) setMissing() {
	switch {
	case c.run.StepOf(c.Metric()).Skipped, c.run.StepOf(metrics.Backlog).Skipped:
		c.Outcome = Skipped
	case DemandOf(&c.run.Recording) == nil:
		c.Outcome, c.Reason = NotMeasured, NoDemand
	default:
		c.Outcome = NotMeasured
	}
}

// qualify records what is uncertain about the capacity that was compared. missed are the readings behind a miss.
func (c *check) qualify(found Capacity, missed measure.Readings) {
	if c.AtLeast = found.AtLeast; found.DroppedFrom > 0 {
		c.Reason, c.Bound = RateDropped, found.DroppedFrom
	}
	if c.Outcome != Failed || !c.AtLeast {
		return
	}
	volumeLimited := cause.SlowDevice(missed) || c.causeOf(missed).Name == cause.Throttle
	if !volumeLimited {
		c.Outcome, c.Reason = Inconclusive, GeneratorLimited
	}
}

// comparePooled compares the max, mean or min of all operations. One that failed exceeds every
// bound, and an unfinished one took at least as long as it had been running.
func (c *check) comparePooled(all *measure.Distribution) {
	x, _ := results.StatOf(c.Threshold.Stat, measure.Reading{Measurement: measure.Measurement{Latency: all}})
	c.compareValue(x)
	failed := all.Failed+all.Missed+all.Clamped > 0
	c.AtLeast = failed || all.Unfinished > 0
	reachedBound := x >= c.Threshold.Value
	switch {
	case failed, all.Unfinished > 0 && reachedBound:
		c.Outcome = Failed
	case all.Unfinished > 0:
		c.Outcome, c.Reason = Inconclusive, Unfinished
	}
}

// compareQuantile compares a quantile of all operations, among which those without a latency rank
// as the slowest. With too few samples it is a miss only if the binomial interval of the fraction above
// the bound lies above the allowed fraction. It then passes only for a quiet stream group whose operations
// all passed, beside others that have enough samples.
func (c *check) compareQuantile(all *measure.Distribution) {
	q, bound := c.Threshold.Stat.Quantile, c.Threshold.Value
	x, atLeast := all.QuantileOfAll(q)
	if c.compareValue(x); atLeast {
		c.Outcome, c.AtLeast = Failed, true
	}
	samples, needed := all.Count()+all.Lost(), measure.MinSamples(q)
	if samples >= needed {
		certainMiss := float64(all.CertainlyAbove(bound)) > (1-q)*float64(samples)
		if c.Outcome == Failed && all.Unfinished > 0 && !certainMiss {
			c.Outcome, c.Reason = Inconclusive, Unfinished
		}
		return
	}
	quietGroup := !c.Metric().Is(metrics.PerServer) && c.pooled.Merged().Count() >= needed
	switch {
	case quietGroup && all.Lost() == 0 && c.Threshold.Passes(all.Max()):
	case c.Outcome == Passed, all.FractionAbove(bound).Low <= 1-q:
		c.Outcome, c.Reason = Inconclusive, TooFewSamples
	}
}

// violating returns the readings that miss the threshold on their own, or all if none does.
func (c *check) violating() (violating measure.Readings) {
	for i, r := range c.Readings {
		if lost := r.Latency != nil && r.Latency.Lost() > 0; lost || !c.Threshold.Passes(c.values[i]) {
			violating = append(violating, r)
		}
	}
	if len(violating) == 0 {
		return c.Readings
	}
	return violating
}

// requireEvidence makes a value within the bound inconclusive if it may not show the worst.
func (c *check) requireEvidence() {
	rounds := roundsMeasured(c.run, c.run.StepOf(c.Metric()))
	quietGroup := c.Subject != "" && !c.Metric().Is(metrics.PerServer) // it need not publish in every round
	longestStall := c.Metric() == metrics.IOStall && c.Threshold.Stat.Name == profiles.StatMax
	switch {
	case slices.ContainsFunc(c.Readings, func(r measure.Reading) bool { return !r.System.Cache.Cold() }):
		c.Outcome, c.Reason = Inconclusive, WarmCache
	case len(c.Readings) < rounds && !quietGroup && !c.Metric().Is(metrics.Derived):
		c.Outcome, c.Reason, c.Bound = Inconclusive, MissingRounds, float64(rounds)
	case longestStall && c.run.HasIncident(results.Stalled):
		c.Outcome, c.Reason = Inconclusive, Hung
	}
}

// roundsMeasured returns the most rounds in which a step measured any one thing. A metric may be missing
// from some, such as WriteFullState after an aborted election storm.
func roundsMeasured(run *results.Run, step results.Step) (most int) {
	counts := map[[2]string]int{}
	for _, r := range run.Rounds {
		if r.Step != step.Name {
			continue
		}
		for _, m := range r.Measurements {
			key := [2]string{string(m.Metric), m.Subject}
			counts[key]++
			most = max(most, counts[key])
		}
	}
	return most
}

// findCause returns the most likely cause of a miss.
func (c *check) findCause() cause.Cause {
	missed := c.violating()
	if c.run.Cluster != nil {
		return cause.InCluster(c.run, c.Metric(), c.Subject, missed)
	}
	if c.Metric().Is(metrics.Memory) { // neither the volume nor the CPUs explain memory use
		if peak, _ := c.Readings.Peak(); len(peak.Parts) > 0 {
			return cause.Cause{Name: cause.Part}
		}
		return cause.Cause{Name: cause.Unknown}
	}
	if StartupOf(c.run, c.Metric()).CPUBound() && missed.Rounds().CPULost() < measure.CPUContentionHigh {
		return cause.Cause{Name: cause.CPUSpeed}
	}
	streamCPUBound := c.AboutClients() && cachedLoadsSaturate(c.run, missed)
	if streamCPUBound && missed.Rounds().CPULost() < measure.CPUContentionHigh {
		return cause.Cause{Name: cause.CPUSpeed}
	}
	found := c.causeOf(missed)
	if found.Name != cause.CPU || !worstRoundDecides(c.Threshold) {
		return found
	}
	// One round is enough for a miss, so CPU contention must explain each of them.
	for _, r := range missed {
		if other := c.causeOf(measure.Readings{r}); other.Name != cause.CPU {
			return other
		}
	}
	return found
}

// causeOf returns the cause that the system's statistics show during some readings.
func (c *check) causeOf(readings measure.Readings) cause.Cause {
	t, in := c.Threshold, causeCase(c.run, readings)
	startup := StartupOf(c.run, c.Metric())
	in.CPURuledOut = startup.Seconds > 0 && !startup.CPUBound()
	in.CPURuledOut = in.CPURuledOut || waitsForBlocks(c.run, readings)
	in.UnderLoad = c.run.StepOf(c.Metric()).UnderLoad() && c.Metric() != metrics.IOStall && t.BaseUnit() == units.Seconds
	in.Max, in.Shortfall = t.Stat.Name == profiles.StatMax, c.AboutCapacity() || in.CPURuledOut
	if t.BaseUnit() == units.Seconds && !in.Shortfall {
		if in.Bound, in.Seconds = t.Value, t.Value; c.Value != nil {
			in.Seconds = max(*c.Value, t.Value)
		}
	}
	return cause.Find(in)
}
