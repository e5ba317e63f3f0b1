package evaluate

import (
	"math"
	"slices"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/cause"
	"storebench/internal/results/measure"
)

// applyThresholds evaluates each threshold for each scope of its metric.
func applyThresholds(run *results.Run, thresholds ...profiles.Threshold) (findings []Finding) {
	for _, t := range thresholds {
		readings := run.Rounds.Readings(t.Metric)
		for _, scope := range scopesOf(run, t.Metric, readings) {
			scopeRate := loadOf(run, t).Only(scope).Rate()
			c := decision{run: run, allScopes: readings}
			c.Finding = Finding{
				Rule:      RuleThreshold,
				Threshold: new(t.Absolute(scopeRate)),
				Scope:     scope,
				Readings:  readings.Of(scope),
			}
			c.decide()
			findings = append(findings, c.Finding)
		}
	}
	return findings
}

// scopesOf returns the stream groups or servers for which a threshold on a metric is evaluated. There is
// always at least one scope, if only "" for the whole run, so that a threshold cannot pass without data.
func scopesOf(run *results.Run, metric metrics.Metric, readings measure.Readings) []string {
	// In a running cluster, a server without a probe or a group without measured gets must not pass either,
	// so the scopes include those without readings.
	if cluster := run.Cluster; cluster != nil {
		ranWorkload := cluster.Seconds > 0
		switch {
		case metric == metrics.FsyncDelay && ranWorkload && len(cluster.Servers) > 0:
			return cluster.Servers
		case metric == metrics.Get && len(readings) > 0 && run.Workload.GetRate() > 0:
			return groupsWithGets(run.Workload)
		}
	}
	if len(readings) == 0 {
		return []string{""}
	}
	return readings.Scopes()
}

// groupsWithGets returns the scopes of the stream groups that have gets.
func groupsWithGets(w workload.Workload) (names []string) {
	for i, g := range w.Streams {
		if g.GetRate > 0 {
			names = append(names, w.Scope(i))
		}
	}
	return names
}

// loadOf returns the workload that t refers to if t is relative to the message rate. A test cluster may run
// less than the run's workload, and then cannot complete operations at a higher rate than its own load.
func loadOf(run *results.Run, t profiles.Threshold) workload.Workload {
	testClusterLoad := run.StepOf(t.Metric).Load
	if testClusterLoad != nil && t.Stat.Name == profiles.StatRate {
		return *testClusterLoad
	}
	return run.Workload
}

// decision is the finding of one threshold and scope while it is being decided.
type decision struct {
	Finding
	run       *results.Run
	allScopes measure.Readings // the readings of the threshold's metric for all scopes
	values    []float64        // values[i] is the threshold's statistic of Readings[i]
}

// isRate reports whether t requires a minimum rate or throughput.
func isRate(t *profiles.Threshold) bool {
	return isPerSecond(t.BaseUnit()) && t.Op.HigherIsBetter()
}

// worstRoundDecides reports whether t fails if a single round exceeds it.
func worstRoundDecides(t *profiles.Threshold) bool {
	if t.Stat.Name == profiles.StatMax {
		return true
	}
	medianRoundDecides := isRate(t) || t.Metric.Is(metrics.Derived)
	return t.Stat.PerRound() && !medianRoundDecides
}

// decide sets the outcome. It compares the measured value with the threshold, withholds a pass that lacks
// evidence, makes a failure inconclusive if the CPUs are its cause, and applies the threshold's level.
func (c *decision) decide() {
	c.compare()
	aboutClusterServer := c.run.ChecksCluster() && c.Scope != "" && c.Metric().Is(metrics.PerServer)
	switch {
	case c.Outcome == Passed:
		c.requireEvidence()
	case c.Outcome == Failed && c.exceededOnlyBySaturation():
		c.setInconclusive(OwnSaturation)
	case c.IsFault():
		c.Exceeding = c.violating()
		c.Cause = new(c.findCause())
		if c.LimitedByCPUs() {
			c.doubt()
			c.Reason = CPUContention
		}
	case c.Outcome == NotMeasured && aboutClusterServer:
		c.Cause = new(c.findCause()) // explains why the server has no probe
	case c.Reason == TooFewSamples, c.Reason == GeneratorLimited:
		if found := c.findCause(); found.Name == cause.CPU {
			c.Cause = &found
		}
	}
	c.applyLevel()
}

// applyLevel lowers the outcome of a threshold with level warn, which can at worst be a warning.
func (c *decision) applyLevel() {
	if c.Threshold.Level != profiles.LevelWarn {
		return
	}
	if c.Outcome == Failed {
		c.Outcome = Warned
	}
	if c.Outcome == Inconclusive {
		c.Outcome = Undecided
	}
}

func (c *decision) setInconclusive(reason Reason) {
	c.Outcome = Inconclusive
	c.Reason = reason
}

// compare computes the threshold's statistic and compares it with the threshold's value.
func (c *decision) compare() {
	t := c.Threshold
	c.collectValues()
	switch {
	case t.Metric.Is(metrics.Derived):
		c.compareRange(c.Check().deriveLow, c.Check().derive)
	case len(c.Readings) == 0 && c.run.StepOf(t.Metric).Skipped:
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

// collectValues drops the readings that have no data for the threshold's statistic, and sets c.values.
func (c *decision) collectValues() {
	withData := c.Readings[:0] // applyThresholds gives each decision its own copy
	for _, r := range c.Readings {
		if value, ok := results.StatOf(c.Threshold.Stat, r); ok {
			withData = append(withData, r)
			c.values = append(c.values, value)
		}
	}
	c.Readings = withData
}

// compareValue records value, and sets the outcome to Passed or Failed. NaN fails.
func (c *decision) compareValue(value float64) {
	c.Value = measure.FiniteOrNil(value)
	if !math.IsNaN(value) && c.Threshold.Passes(value) {
		c.Outcome = Passed
	} else {
		c.Outcome = Failed
	}
}

// compareRate compares the threshold with the rate that the volume delivers; see Capacity.
func (c *decision) compareRate() {
	rates := slices.Clone(c.Readings)
	for i := range rates {
		rates[i].Value = &c.values[i]
	}
	capacity := limitedToType(c.run, capacityOf(c.Metric(), rates))
	// Streams fsync in parallel, so a test cluster that ran only some of the streams reaches a lower rate.
	testClusterLoad := c.run.StepOf(c.Metric()).Load
	ranFewerStreams := testClusterLoad != nil && testClusterLoad.StreamCount() < c.run.Workload.StreamCount()
	if c.Metric() == metrics.PublishRate && ranFewerStreams {
		capacity.AtLeast = true
	}
	c.compareValue(capacity.Value)
	c.applyCapacityCaveats(capacity, c.violating())
	c.requireBothEnds(capacity.Low, capacity.High)
}

// compareRange compares a value that scatters from low to high, or is exact if low is nil. It passes only if its high end passes,
// and fails only if its low end fails. In between, it is a warning.
func (c *decision) compareRange(low, high deriver) {
	atLow := *c
	c.compareDerived(high)
	if low == nil || c.Value == nil {
		return
	}
	atLow.compareDerived(low)
	if atLow.Value == nil {
		return
	}
	c.Low = *atLow.Value
	switch {
	case c.Outcome == Passed, c.Outcome == Inconclusive && c.Threshold.Level == profiles.LevelWarn:
	case atLow.Outcome == Passed && c.Outcome == Inconclusive:
		c.Outcome = Undecided
	case atLow.Outcome == Passed, c.Threshold.Level == profiles.LevelWarn:
		c.Outcome = Warned
	case atLow.Outcome == Inconclusive:
		c.setInconclusive(atLow.Reason)
		c.Bound = atLow.Bound
	}
}

// compareDerived compares a value that is computed, such as that of a metrics.Derived metric. It has no readings of its own, so
// the finding gets the readings that the value was computed from, and each of them counts with that value.
func (c *decision) compareDerived(derive deriver) {
	d, ok := derive(c.run)
	if !ok {
		c.setMissing()
		return
	}
	c.Uses = d.uses
	c.Wait = d.wait
	c.LimitedBy = d.capacity.Metric
	c.Readings = d.capacity.Readings
	c.values = slices.Repeat([]float64{d.value}, len(c.Readings))
	c.compareValue(d.value)
	c.applyCapacityCaveats(d.capacity, c.Readings)
	if c.Outcome == Failed && c.Metric() == metrics.IOPSUtilization && overstatesIOPS(c.run) {
		c.setInconclusive(UncountedRequests)
	}
	if !hasGivenSpeed(c.run) {
		c.requireBothEnds(derive.at(c.run, results.LowestRates), derive.at(c.run, results.HighestRates))
	}
}

// deriver computes a value of a run. It returns false if one of its inputs was not measured.
type deriver func(*results.Run) (derivation, bool)

// at returns the value at one end of the volume's rates. It is infinite if it takes a rate that has not settled.
func (derive deriver) at(run *results.Run, end results.RateEnd) float64 {
	assumed := *run
	assumed.Assumed.Rates = end
	d, ok := derive(&assumed)
	if !ok {
		return math.Inf(1)
	}
	return d.value
}

// requireBothEnds makes a pass or a failure inconclusive, unless it also holds for the values at the low and the high end of
// the volume's rates.
func (c *decision) requireBothEnds(values ...float64) {
	for _, value := range values {
		contradicts := c.Outcome == Passed && !c.Threshold.Passes(value) || c.Outcome == Failed && c.Threshold.Passes(value)
		switch {
		case !contradicts:
		case value == 0, !measure.IsFinite(value):
			c.setInconclusive(RateUnsettled)
		default:
			c.setInconclusive(RateUncertain)
			c.Bound = value
		}
	}
}

// setMissing sets the outcome of a metrics.Derived metric that lacks its demand or its capacity.
func (c *decision) setMissing() {
	needsDemand := !c.Check().withoutDemand
	// The run lacks evidence without the throughput, so a threshold that only uses it adds nothing to that.
	usesThroughput := c.Metric() == metrics.FsyncSlowdown || c.Check().ofReplacement
	lacksThroughput := usesThroughput && !SustainedCapacityOf(c.run, metrics.WriteThroughput).measured()
	switch {
	case c.run.StepOf(c.Metric()).Skipped, lacksThroughput, needsDemand && c.run.WorkloadStep().Skipped:
		c.Outcome = Skipped
	case needsDemand && DemandOf(c.run) == nil:
		c.Outcome = NotMeasured
		c.Reason = NoDemand
	default:
		c.Outcome = NotMeasured
	}
}

// applyCapacityCaveats records whether the compared capacity is that of the volume's type, or is only a lower bound. A
// failure with a lower bound becomes inconclusive, unless the readings behind it show that the volume was the limit.
func (c *decision) applyCapacityCaveats(capacity Capacity, exceeding measure.Readings) {
	switch {
	case capacity.AtLeast && !c.Threshold.Op.HigherIsBetter():
		c.ValueKind = UpperBound // the value is a demand divided by the capacity
	case capacity.AtLeast:
		c.ValueKind = LowerBound
	}
	if capacity.LimitedByType {
		c.Reason = LimitedByType
	}
	if c.Outcome != Failed || !capacity.AtLeast {
		return
	}
	volumeLimited := cause.SlowDevice(exceeding) || c.causeOf(exceeding).Name == cause.Throttle
	if !volumeLimited {
		c.setInconclusive(GeneratorLimited)
	}
}

// comparePooled compares the max, mean or min latency of all operations. A failed operation exceeds every
// threshold, and an unfinished operation took at least as long as it had been running.
func (c *decision) comparePooled(latency *measure.Distribution) {
	pooled := measure.Reading{Measurement: measure.Measurement{Latency: latency}}
	value, _ := results.StatOf(c.Threshold.Stat, pooled)
	c.compareValue(value)

	hasFailed := latency.Failed+latency.Unsent+latency.Clamped > 0
	hasUnfinished := latency.Unfinished > 0
	if hasFailed || hasUnfinished {
		c.ValueKind = LowerBound
	}
	switch {
	case hasFailed:
		c.Outcome = Failed
	case hasUnfinished && value >= c.Threshold.Value:
		c.Outcome = Failed
	case hasUnfinished:
		c.setInconclusive(Unfinished)
	}
}

// compareQuantile compares a quantile of all operations. Operations without a latency rank as the slowest.
func (c *decision) compareQuantile(latency *measure.Distribution) {
	q := c.Threshold.Stat.Quantile
	value, amongLost := latency.QuantileOfAll(q)
	c.compareValue(value)
	if amongLost {
		c.Outcome = Failed
		c.ValueKind = LowerBound
	}

	samples := latency.Attempted()
	if samples < measure.MinSamples(q) {
		c.decideWithFewSamples(latency)
		return
	}
	// A failure is not certain if it depends on operations that were abandoned before they reached the
	// threshold.
	allowedAbove := (1 - q) * float64(samples)
	certainlyExceeded := float64(latency.CertainlyAbove(c.Threshold.Value)) > allowedAbove
	if c.Outcome == Failed && latency.Unfinished > 0 && !certainlyExceeded {
		c.setInconclusive(Unfinished)
	}
}

// decideWithFewSamples makes the outcome of a quantile with too few samples inconclusive, except in two
// cases:
//
//   - A quiet stream group passes if all its operations passed, and all groups together have enough samples.
//   - A failure stands if the confidence interval of the fraction of slow operations lies above the allowed
//     fraction.
func (c *decision) decideWithFewSamples(latency *measure.Distribution) {
	t := c.Threshold
	q := t.Stat.Quantile
	quietGroup := !c.Metric().Is(metrics.PerServer) && c.allScopes.Merged().Count() >= measure.MinSamples(q)
	allPassed := latency.Lost() == 0 && t.Passes(latency.Max())
	if quietGroup && allPassed {
		return
	}
	allowedFraction := 1 - q
	if c.Outcome == Passed || latency.FractionAbove(t.Value).Low <= allowedFraction {
		c.setInconclusive(TooFewSamples)
	}
}

// violating returns the readings that exceed the threshold on their own, or all readings if none does.
func (c *decision) violating() (violating measure.Readings) {
	for i, r := range c.Readings {
		hasLost := r.Latency != nil && r.Latency.Lost() > 0
		if hasLost || !c.Threshold.Passes(c.values[i]) {
			violating = append(violating, r)
		}
	}
	if len(violating) == 0 {
		return c.Readings
	}
	return violating
}

// requireEvidence makes a pass inconclusive if the measurements may have missed the worst case.
func (c *decision) requireEvidence() {
	warmCache := slices.ContainsFunc(c.Readings, func(r measure.Reading) bool { return !r.System.Cache.Cold() })

	// A stream group need not publish in every round, and a derived metric has no rounds of its own.
	aboutGroup := c.Scope != "" && !c.Metric().Is(metrics.PerServer)
	needsEveryRound := !aboutGroup && !c.Metric().Is(metrics.Derived)
	rounds := roundsMeasured(c.run, c.run.StepOf(c.Metric()))

	aboutLongestStall := c.Metric() == metrics.IOStall && c.Threshold.Stat.Name == profiles.StatMax
	switch {
	case warmCache:
		c.setInconclusive(WarmCache)
	case c.dependsOnReducedSize():
		c.setInconclusive(ReducedSize)
	case needsEveryRound && len(c.Readings) < rounds:
		c.setInconclusive(MissingRounds)
		c.Bound = float64(rounds)
	case aboutLongestStall && c.run.HasIncident(results.Stalled):
		c.setInconclusive(Hung)
	}
}

// roundsMeasured returns the number of rounds that a step completed: the highest number of measurements of
// any one metric and scope. Other metrics may be missing from some rounds, such as WriteFullState after an
// aborted round of elections.
func roundsMeasured(run *results.Run, step results.Step) (most int) {
	type series struct {
		metric metrics.Metric
		scope  string
	}
	counts := map[series]int{}
	for _, r := range run.Rounds {
		if r.Step != step.Name {
			continue
		}
		for _, m := range r.Measurements {
			key := series{m.Metric, m.Scope}
			counts[key]++
			most = max(most, counts[key])
		}
	}
	return most
}
