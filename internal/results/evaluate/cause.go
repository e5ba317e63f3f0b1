package evaluate

import (
	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/results/cause"
	"storebench/internal/results/measure"
	"storebench/internal/results/system"
	"storebench/internal/text/units"
)

// findCause returns the most likely cause of an exceeded threshold.
func (c *decision) findCause() cause.Cause {
	exceeding := c.violating()
	if c.run.ChecksCluster() {
		return cause.InCluster(c.run, c.Metric(), c.Scope, exceeding)
	}
	if c.Reason == LimitedByType || hasGivenSpeed(c.run) { // whatever happened during the measurement
		return cause.Cause{Name: cause.Device}
	}
	if c.Metric().Is(metrics.Memory) { // neither the volume nor the CPUs explain memory use
		peak, _ := c.Readings.Peak()
		hasBreakdown := len(peak.Parts) > 0
		if hasBreakdown {
			return cause.Cause{Name: cause.Part}
		}
		return cause.Cause{Name: cause.Unknown}
	}
	if c.cpusTooSlow(exceeding) {
		return cause.Cause{Name: cause.CPUSpeed}
	}
	found := c.causeOf(exceeding)
	if found.Name != cause.CPU || !worstRoundDecides(c.Threshold) {
		return found
	}
	// One round is enough to exceed the threshold, so CPU contention must explain each of them.
	for _, r := range exceeding {
		if other := c.causeOf(measure.Readings{r}); other.Name != cause.CPU {
			return other
		}
	}
	return found
}

// cpusTooSlow reports whether CPU-bound work, without CPU contention, explains the readings that exceeded a threshold.
func (c *decision) cpusTooSlow(exceeding measure.Readings) bool {
	startupCPUBound := StartupOf(c.run, c.Metric()).CPUBound()
	streamCPUBound := c.AboutClients() && cachedLoadsSaturate(c.run, exceeding)
	cpuBound := startupCPUBound || streamCPUBound
	return cpuBound && exceeding.Rounds().CPUUse().Limit() < measure.CPUsContended
}

// causeOf returns the cause that the system's statistics show during the readings.
func (c *decision) causeOf(readings measure.Readings) cause.Cause {
	t := c.Threshold
	isTime := t.BaseUnit() == units.Seconds

	// Start-ups and block loads are also measured with a warm page cache, which shows the CPUs' part in them.
	startup := StartupOf(c.run, c.Metric())
	isStartup := startup.Seconds > 0
	startupIOBound := isStartup && !startup.CPUBound()
	ioBound := startupIOBound || waitsForBlocks(c.run, readings)

	toExplain := causeCase(c.run, readings)
	toExplain.CPURuledOut = ioBound
	toExplain.Shortfall = c.AboutCapacity() || ioBound
	toExplain.UnderLoad = isTime && c.Metric() != metrics.IOStall && c.run.StepOf(c.Metric()).UnderLoad()
	toExplain.Max = t.Stat.Name == profiles.StatMax
	if isTime && !toExplain.Shortfall {
		toExplain.Bound = t.Value
		toExplain.Seconds = t.Value // the value is at least that, even if it is unknown or a lower bound
		if c.Value != nil {
			toExplain.Seconds = max(*c.Value, t.Value)
		}
	}
	return cause.Find(toExplain)
}

// causeCase returns the input of cause.Find for some readings.
func causeCase(run *results.Run, readings measure.Readings) cause.Case {
	return cause.Case{Volume: run.Volume, Limits: run.Host.Limits, Readings: readings}
}

// incidentCause returns the cause of a hang, an I/O error or wrong data.
func incidentCause(run *results.Run, in results.Incident) cause.Cause {
	if in.Frozen {
		return cause.Cause{Name: cause.Blocked}
	}
	c := causeCase(run, nil)
	if in.Kind == results.Stalled {
		// Any round before a hang may show a throttle. These readings only carry the system statistics of their
		// rounds, and have no measurement.
		for i := range run.Rounds {
			c.Readings = append(c.Readings, measure.Reading{Round: &run.Rounds[i]})
		}
	}
	return cause.OfIncident(c)
}

// blameThinPool names the thin pool as the cause of hangs, stalls, I/O errors and ENOSPC. A full
// pool blocks writes for 60 s by default and then fails them (lvmthin(7)), while its volumes still
// show free space.
func blameThinPool(v system.Volume, findings []Finding) {
	if v.ThinPool == nil {
		return
	}
	for i, f := range findings {
		stalled := f.Metric() == metrics.IOStall && f.Outcome == Failed
		if stalled || f.IsIncident(results.Stalled, results.VolumeError, results.Full) {
			findings[i].Cause = &cause.Cause{Name: cause.ThinPool}
		}
	}
}
