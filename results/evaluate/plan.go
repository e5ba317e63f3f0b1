package evaluate

import (
	"cmp"
	"slices"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/capacity"
	"storebench/results/measure"
)

// addPlan adds the capacity that a plan's trials show to the verdict of its check.
func addPlan(v *results.Verdict, run *results.Run) {
	own := []results.TrialResult{checkResult(run)}
	modes := map[float64][]results.TrialResult{}
	for _, t := range run.Plan.Trials {
		if result := Trial(run, t); t.Purpose == results.OtherSync {
			modes[syncInterval(t.Workload)] = append(modes[syncInterval(t.Workload)], result)
		} else {
			own = append(own, result)
		}
	}
	c := capacity.Limits(own)
	v.Capacity = c
	if c.Blocker = blocker(run, *v); c.Blocker != nil {
		c.Recommended = nil
	}
	if c.Blocker != nil && c.Blocker.Status == results.Fail {
		*c = results.Capacity{Blocker: c.Blocker, Trials: c.Trials}
		return
	}
	if v.Resources = capacity.Correct(v.Resources, c.Trials); v.Headroom != nil {
		v.Headroom = &v.Resources[0]
	}
	c.MaxStored, c.MaxStoredBy, c.RecoverySpeed = capacity.MaxStored(run)

	if len(modes) > 0 {
		modes[syncInterval(run.Profile.Workload)] = own
	}
	for interval, trials := range modes {
		c.SyncModes = append(c.SyncModes, results.SyncMode{Interval: interval, AtWorkload: trials[0], Passing: capacity.Limits(trials).Passing})
	}
	slices.SortFunc(c.SyncModes, func(a, b results.SyncMode) int { return cmp.Compare(b.Interval, a.Interval) })

	if c.Recommended == nil && c.Blocker == nil && v.Status <= results.Warn {
		v.Status = results.Inconclusive
		v.Findings = append(v.Findings, results.Finding{
			Name: "a load was confirmed", Title: "No load was confirmed", Status: results.Inconclusive, Code: results.NoLoadConfirmed,
			Reasons: []string{"no full-length trial ran and passed far enough below the highest passing load"},
			Impact:  "the report recommends no load", Fix: "see the trials and the notes for the reason, and rerun",
		})
	}
}

// checkResult evaluates the check with which a plan began, without the incidents of its trials.
func checkResult(run *results.Run) results.TrialResult {
	check := *run
	check.Interrupted = false // an incident records that, with its step
	check.Incidents = slices.DeleteFunc(slices.Clone(run.Incidents), func(in results.Incident) bool {
		return in.Step != "" && run.Step(in.Step).Name == ""
	})
	return trialResult(&check, verdict(&check, runFindings(&check)), results.Checking, 1)
}

// syncInterval returns the seconds between the syncs of w, which is 0 with sync_interval: always.
func syncInterval(w profiles.Workload) float64 {
	if w.Sync == "always" {
		return 0
	}
	return w.SyncPeriod().Seconds()
}

// blocker returns a problem of a check that no lower load solves, or nil.
func blocker(run *results.Run, v results.Verdict) *results.Finding {
	overloaded := len(v.Resources) > 0 && v.Resources[0].Ratio < 1
	for _, f := range v.Problems() {
		unsafe := f.AboutDurability() && v.Durability.State.Risk() > 0
		failsAtAnyLoad := f.Status == results.Fail && !dependsOnLoad(run, f)
		// A short trial can miss a stall that the volume has by itself.
		stalls := f.Status == results.Fail && run.Step(f.Step).Background && !overloaded
		if unsafe || failsAtAnyLoad || stalls {
			return &f
		}
	}
	return nil
}

// dependsOnLoad reports whether a smaller or larger workload can change the finding.
func dependsOnLoad(run *results.Run, f results.Finding) bool {
	againstDemand := f.Metric == measure.WriteIOPS || f.Metric == measure.WriteThroughput || f.Name == results.RuleSpace
	return againstDemand || run.Step(f.Step).UnderLoad()
}

// Trial evaluates a trial of a plan as a check of its workload. The measurements that no load changes,
// such as the volume's IOPS, are those of run.
func Trial(run *results.Run, t results.Trial) results.TrialResult {
	check := *run
	check.Plan, check.Incidents, check.Interrupted = nil, t.Incidents, false
	check.Steps = append(slices.DeleteFunc(slices.Clone(run.Steps), results.Step.UnderLoad), t.Steps...)
	check.Profile.Workload = t.Workload
	check.Profile.Thresholds = slices.DeleteFunc(slices.Clone(t.Thresholds), func(threshold profiles.Threshold) bool {
		return !slices.ContainsFunc(check.Steps, func(s results.Step) bool { return s.Expects(threshold.Metric) })
	})
	v := verdict(&check, slices.Concat(incidents(&check), spaceFindings(&check), partialStream(&check)))
	return trialResult(&check, v, t.Purpose, t.Factor)
}

// trialResult summarizes the verdict of a check at one load.
func trialResult(run *results.Run, v results.Verdict, purpose results.Purpose, factor float64) results.TrialResult {
	t := results.TrialResult{Load: results.NewLoad(run.Profile.Workload, factor), Purpose: purpose, Status: results.Pass, Resources: v.Resources}
	for _, f := range v.Problems() {
		if f.Status >= results.Inconclusive || dependsOnLoad(run, f) {
			t.Status, t.Problems = max(t.Status, f.Status), append(t.Problems, f)
		}
	}
	for _, f := range v.Findings {
		if f.Contended && dependsOnLoad(run, f) { // it does not count against the volume, but does not confirm the load
			t.Status, t.Problems = max(t.Status, results.Warn), append(t.Problems, f)
		}
	}
	if v.Demand == nil || len(v.Thresholds()) == 0 || len(run.SkippedSteps()) > 0 {
		t.Status = max(t.Status, results.Inconclusive)
	}
	// Steps are left out once a trial has failed.
	t.Problems = slices.DeleteFunc(t.Problems, func(f results.Finding) bool { return f.NoData && t.Status == results.Fail })
	for _, f := range t.Problems {
		if name := cmp.Or(f.ID, f.Name); !slices.Contains(t.NotPassed, name) {
			t.NotPassed = append(t.NotPassed, name)
		}
	}
	t.Partial = v.Demand != nil && v.Demand.Fraction < 1

	latency := func(id string) results.Percentiles {
		var rounds []measure.Round
		for _, s := range run.Steps {
			if s.UnderLoad() {
				rounds = append(rounds, s.ByID(id).Rounds...)
			}
		}
		return results.PercentilesOf(rounds)
	}
	t.BlockWrite, t.PublishAck, t.Election, t.Restart = latency(measure.BlockWrite), latency(measure.PublishAck), latency(measure.Election), latency(measure.Restart)
	for _, s := range run.Steps {
		if s.Expects(measure.WorkloadIOPS) {
			t.Seconds = s.Duration.Seconds()
		}
	}
	return t
}
