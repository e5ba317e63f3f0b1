package engine

// Before a run, a formula estimates its CPU use, and the runner scales down a workload that exceeds
// measure.CPUBudget. The formula can be several times too high, so this file lets a measurement overrule it.

import (
	"context"
	"slices"
	"time"

	"storebench/internal/engine/runner"
	"storebench/internal/probes"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/measure"
)

// cpusSuffice reports whether the CPU use that a run measured leaves room for all of w, which is the run's workload at
// any rate. The use grows at most in proportion to the rate, and need not fall with it.
func cpusSuffice(run *results.Run, w workload.Workload) bool {
	rounds := run.Rounds.Readings(metrics.Backlog).Rounds()
	var usedCPUs float64
	for _, r := range rounds {
		if cpu := r.System.CPU; cpu != nil {
			usedCPUs = max(usedCPUs, cpu.Used)
		}
	}
	demand := evaluate.DemandOf(run)
	// Work that waits for a CPU does not show how much it would use.
	measured := demand != nil && usedCPUs > 0 && rounds.CPUUse().Limit() < measure.CPUsSaturated
	if !measured || w.Server != run.Workload.Server {
		return false
	}
	growth := max(1, w.Rate()/run.Workload.Rate()) / demand.Fraction
	availableCPUs := run.Host.UsableCPUs() / float64(run.Colocation.OnMachine())
	return usedCPUs*growth <= measure.CPUBudget*availableCPUs
}

// ignoreCPUEstimate keeps the formula from scaling down the workload of the steps.
func (c *Prepared) ignoreCPUEstimate() {
	for _, s := range c.Steps {
		switch p := s.Probe.(type) {
		case *probes.Workload:
			p.CPUsSuffice = true
		case *probes.Failover:
			p.CPUsSuffice = true
		}
	}
}

// runWhole is like runToVerdict. If the check is inconclusive because the formula has scaled it down needlessly, it runs again
// with the whole workload, within the same time limit.
func (c *Prepared) runWhole(ctx context.Context, failFast bool) (*results.Check, error) {
	deadline := time.Now().Add(c.Runner.TimeLimit)
	part, err := c.runToVerdict(ctx, failFast)
	if err != nil {
		return nil, err
	}
	worst := evaluate.WorstVolume(part)
	lacksWholeLoad := worst.Verdict.Status == results.Inconclusive && worst.Verdict.Has(evaluate.RuleFullLoad)
	limitedByCPUs := evaluate.MostReducedStep(worst.Run).LimitedBy == measure.ResourceCPUs
	planned, _ := runner.PlannedTime(c.Steps)
	canRepeat := !c.Runner.Soak && time.Until(deadline) >= planned
	preventsRepeat := func(one *results.Run) bool { return len(one.Incidents) > 0 || !cpusSuffice(one, one.Workload) }
	if !lacksWholeLoad || !limitedByCPUs || !canRepeat || slices.ContainsFunc(part.Volumes, preventsRepeat) {
		return part, nil
	}
	c.ignoreCPUEstimate()
	c.Runner.TimeLimit = time.Until(deadline)
	c.Runner.Notes = append(slices.Clip(c.Runner.Notes),
		"the check ran twice: the first run had only a part of the workload, and showed that the CPUs suffice for all of it")
	whole, err := c.runToVerdict(ctx, failFast)
	if err != nil && ctx.Err() == nil { // the whole workload may need too much memory, for example
		return withNote(part, "a second run with the whole workload did not start: "+err.Error()), nil
	}
	return whole, err
}
