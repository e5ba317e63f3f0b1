package render

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"storebench/internal/metrics"
	"storebench/internal/page"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/evaluate"
	"storebench/results/measure"
	"storebench/results/system"
)

// statusLabel returns a verdict in capitals, such as PASS.
func statusLabel(s results.Status) string { return strings.ToUpper(s.String()) }

// describeVerdict returns the one-sentence summary that follows PASS, FAIL and so on.
func (r Check) describeVerdict() string {
	v := r.Verdict
	target := targetName(r.Run)
	hasDurabilityRisk := v.Durability.Risk() > 0
	switch {
	case slices.ContainsFunc(v.Findings, func(f evaluate.Finding) bool { return f.IsIncident(results.Corruption) }):
		return "This volume returned wrong data, and is not safe for JetStream."
	case v.Durability == system.NotDurable:
		return "This volume can lose acknowledged writes, regardless of its speed."
	case v.Has(evaluate.RulePlatform) && v.Status != results.Fail:
		return "No verdict: storebench measures cold reads and IOPS only on Linux."
	case r.interruptedWithoutFault():
		return "The run was interrupted after " + formatWholeSeconds(r.Run.Since(r.Run.Ended)) + ", before it had a verdict."
	case v.Status == results.Incomplete:
		return "Nothing failed, but evidence is missing: the " + target + " is not qualified."
	case r.failsOnly(func(f evaluate.Finding) bool { return f.Metric().Is(metrics.Memory) }):
		return "A server uses more memory than the threshold allows."
	case r.failsOnly(func(f evaluate.Finding) bool { return f.Rule == evaluate.RuleRegression }):
		return r.describeRegressed()
	case r.failsOnly(func(f evaluate.Finding) bool { return f.Rule == evaluate.RuleSpace }):
		return "This volume has too little space for the workload."
	case r.failsOnly(isCustomThreshold):
		return fmt.Sprintf("This %s missed your threshold %s.", target, v.Problems()[0].Threshold)
	case v.Status == results.Fail:
		return "This " + target + " cannot sustain the workload."
	case v.Status == results.Inconclusive && hasDurabilityRisk:
		return "This volume may not be safe for JetStream, and is not qualified."
	case v.Status == results.Inconclusive && r.onlyUnconfirmedRegression():
		return "This " + target + " may have regressed from its earlier runs."
	case v.Status == results.Inconclusive:
		return "This run does not show whether the " + target + " sustains the workload."
	case slices.ContainsFunc(v.Findings, evaluate.Finding.AboutDurability):
		return "This volume fails no threshold, but may not be safe for JetStream."
	case v.Status == results.Warn:
		return r.describeWarning()
	case !r.Run.ChecksCluster() && profiles.Screening(r.Run.Profile.Duration):
		return "This volume can sustain the workload. (Screening test only.)"
	}
	return "This " + target + " can sustain the workload."
}

// failsOnly reports whether the run failed, and every failed finding matches.
func (r Check) failsOnly(matches func(evaluate.Finding) bool) bool {
	if r.Verdict.Status != results.Fail {
		return false
	}
	for _, f := range r.Verdict.With(evaluate.Failed) {
		if !matches(f) {
			return false
		}
	}
	return true
}

// describeRegressed returns the headline of a run whose only failure is a regression. It says that the workload still
// fits if both runs of the check pass without the gate.
func (r Check) describeRegressed() string {
	regressed := "This " + targetName(r.Run) + " has regressed from its earlier runs"
	ungated := *r.Run
	ungated.Gate = nil
	first := cmp.Or(r.Run.Gate, &results.Gate{}).FirstRun
	firstPassed := first == nil || first.Verdict == results.Pass
	if firstPassed && evaluate.Run(&ungated).Status == results.Pass {
		return regressed + ", but can still sustain the workload."
	}
	return regressed + "."
}

// onlyUnconfirmedRegression reports whether a regression that is not confirmed is all that is inconclusive.
func (r Check) onlyUnconfirmedRegression() bool {
	open := r.Verdict.With(evaluate.Inconclusive, evaluate.NotMeasured)
	return len(open) == 1 && open[0].Rule == evaluate.RuleRegression
}

// describeWarning returns the headline of a WARN, which states the worst effect that clients would notice.
func (r Check) describeWarning() string {
	thisTarget := "This " + targetName(r.Run)
	var pauses, slowOperations, coldStarts, custom []evaluate.Finding
	for _, f := range r.Verdict.With(evaluate.Warned) {
		switch {
		case f.Rule == evaluate.RuleStorageLimit: // unrelated to the speed of the volume
		case f.Rule == evaluate.RuleRegression: // a warning of the first run
		case f.AboutColdStart():
			coldStarts = append(coldStarts, f)
		case isCustomThreshold(f):
			custom = append(custom, f)
		case r.pausesSteadyLoad(f):
			pauses = append(pauses, f)
		default:
			slowOperations = append(slowOperations, f)
		}
	}
	switch {
	case slices.ContainsFunc(pauses, func(f evaluate.Finding) bool { return f.Rule == evaluate.RuleSlowdown }):
		return thisTarget + " slowed down during the run: expect the lower speed, and perhaps pauses of seconds."
	case pauses != nil:
		return thisTarget + " has little margin for the workload: a burst of I/O may delay acks by seconds."
	case r.Verdict.Has(evaluate.RuleStorageLimit):
		return thisTarget + " keeps up with the workload, but the streams outgrow " + r.outgrownLimits() + "."
	case slowOperations != nil:
		worst := slices.MinFunc(slowOperations, evaluate.BySeverity)
		return thisTarget + " keeps up with the workload, but " + describeSlowOperation(worst) + "."
	case coldStarts != nil:
		return thisTarget + " keeps up with the workload, but " + describeColdStart(coldStarts[0]) + "."
	case custom != nil:
		return fmt.Sprintf("%s missed your threshold %s.", thisTarget, custom[0].Threshold)
	case r.Verdict.Has(evaluate.RuleRegression):
		return thisTarget + " keeps up with the workload, but the first of two runs had a warning."
	}
	return thisTarget + " keeps up with the workload, but this run could not rule out a warning."
}

// pausesSteadyLoad reports whether a warning predicts pauses under the workload, rather than only a slow
// failover or restart.
func (r Check) pausesSteadyLoad(f evaluate.Finding) bool {
	if !f.IsThreshold() || f.AboutCapacity() {
		return true
	}
	return r.Run.StepOf(f.Metric()).UnderLoad() && f.Metric() != metrics.Election
}

// describeSlowOperation names what is slow, for a missed threshold that does not predict pauses under the workload.
func describeSlowOperation(f evaluate.Finding) string {
	switch {
	case f.Metric() == metrics.Election:
		return "an election took " + describeObserved(f) + ": expect slow failovers"
	case isLatencyThreshold(f):
		return fmt.Sprintf("%s is slow (%s: %s)", f.Metric().Title(), f.Threshold.Stat, describeObserved(f))
	}
	return "it missed the threshold on " + f.Metric().Title()
}

// describeColdStart returns how long clients would wait, for a finding that is about a cold start.
func describeColdStart(f evaluate.Finding) string {
	wait := formatObserved(f)
	switch f.Metric() {
	case metrics.WarmupWait:
		return "after a reboot, gets and puts wait up to " + wait
	case metrics.CrashRecovery:
		return "after a crash, a server is unavailable for up to " + wait
	}
	return "a restarted server is unavailable for " + wait
}

// describePromise returns what the verdict claims about real servers, to follow "Expect". It returns ""
// unless the run checked a safe volume, with exit code 0.
func (r Check) describePromise() string {
	unsafe := slices.ContainsFunc(r.Verdict.Findings, evaluate.Finding.AboutDurability)
	if r.Verdict.Status > results.Warn || r.Run.ChecksCluster() || unsafe {
		return ""
	}
	promise := results.PassPromise
	if r.Verdict.Status == results.Warn {
		promise = results.WarnPromise
	}
	text := fmt.Sprintf("no lost publishes, and acks within %g s", promise.Ack.Seconds())
	if r.Run.Workload.Replicated() {
		text = fmt.Sprintf("no lost publishes or leaders, acks within %g s, "+
			"and failovers within %g s (streams) and %g s (consumers)",
			promise.Ack.Seconds(), promise.StreamFailover.Seconds(), promise.ConsumerFailover.Seconds())
	}
	if loosened := profiles.Loosened(r.Run.Thresholds, r.Run.Workload); loosened != nil {
		text += ", unless your looser threshold on " + page.JoinNames(loosened) + " hides a problem"
	}
	if r.Verdict.Has(evaluate.RuleStorageLimit) {
		text += ", once you raise " + r.outgrownLimits()
	}
	return text + "."
}

// showsOnlyLatencies reports whether the only finding is that the operating system is not Linux. The report
// then shows the latencies, without notes or an explanation.
func (r Check) showsOnlyLatencies() bool {
	return len(r.Verdict.Findings) == 1 && r.Verdict.Has(evaluate.RulePlatform)
}

// interruptedWithoutFault reports whether the user ended the run before it had found anything.
func (r Check) interruptedWithoutFault() bool {
	return r.Run.HasIncident(results.Interrupted) && !slices.ContainsFunc(r.Verdict.Findings, isFault)
}

// ranWorkload reports whether a step of the run puts the workload on the volume or the cluster.
func (r Check) ranWorkload() bool {
	return hasStep(r.Run, metrics.Backlog) || hasStep(r.Run, metrics.PublishAck)
}

// hasStep reports whether run has a step that measures m.
func hasStep(run *results.Run, m metrics.Metric) bool { return run.StepOf(m).Name != "" }

// workloadRounds returns the rounds in which the workload ran on the volume, which are those with a backlog
// reading.
func workloadRounds(run *results.Run) measure.Rounds {
	return run.Rounds.Readings(metrics.Backlog).Rounds()
}

// describeUndecided lists the thresholds that were neither passed nor missed, unless the run failed anyway.
func (r Check) describeUndecided() string {
	if r.Verdict.Status == results.Fail {
		return ""
	}
	return withPeriod(undecidedThresholds(r.Verdict))
}

// undecidedThresholds lists the IDs of the thresholds that were neither passed nor missed.
func undecidedThresholds(v evaluate.Verdict) string {
	var ids []string
	for _, f := range v.With(evaluate.Inconclusive, evaluate.Undecided) {
		if f.IsThreshold() {
			ids = append(ids, withDetail(f.ID(), f.Subject))
		}
	}
	return strings.Join(unique(ids), ", ")
}

// targetName returns what a run checked: "volume" or "cluster".
func targetName(run *results.Run) string {
	if run.ChecksCluster() {
		return "cluster"
	}
	return "volume"
}
