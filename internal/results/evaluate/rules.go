package evaluate

import (
	"storebench/internal/results"
	"storebench/internal/results/cause"
	"storebench/internal/results/system"
)

// applyRules returns the findings so far, followed by those of the selected rules in the table.
func applyRules(run *results.Run, findings []Finding, selected func(Check) bool) []Finding {
	for _, c := range table {
		if c.rule != nil && selected(c) && (c.onClusters || !run.ChecksCluster()) {
			findings = append(findings, c.rule(run, findings)...)
		}
	}
	return findings
}

// regression returns a finding for a regression gate that did not pass.
func regression(run *results.Run) []Finding {
	if run.Gate == nil || run.Gate.Status == results.Pass {
		return nil
	}
	f := Finding{Rule: RuleRegression, Outcome: Inconclusive}
	switch run.Gate.Status {
	case results.Fail:
		f.Outcome = Failed
	case results.Warn:
		f.Outcome = Warned
	}
	return []Finding{f}
}

// Incidents returns a finding for each of the incidents that affects the verdict of run.
func Incidents(run *results.Run, incidents []results.Incident) (findings []Finding) {
	for _, in := range incidents {
		f := Finding{Rule: RuleIncident, Outcome: Inconclusive, Incident: &in}
		switch in.Kind {
		case results.OutOfTime: // each threshold reports missing data by itself
			continue
		case results.Unresponsive:
			f.Outcome = Failed
		case results.Rejected, results.StoreFull:
			f.Outcome = Failed
			f.Cause = &cause.Cause{Name: cause.ServerError}
		case results.Stalled, results.VolumeError, results.Corruption:
			f.Outcome = Failed
			f.Cause = new(incidentCause(run, in))
		}
		findings = append(findings, f)
	}
	return findings
}

// notDurable fails a volume that is known to lose synced data.
func notDurable(run *results.Run) []Finding {
	if run.Volume.Durability.State != system.NotDurable {
		return nil
	}
	return []Finding{{Rule: RuleDurable, Outcome: Failed, Cause: &cause.Cause{Name: cause.FileSystem}}}
}

// unsupported warns of a mount that JetStream does not support, unless that fails anyway.
func unsupported(run *results.Run) []Finding {
	_, isUnsupported := run.Volume.Unsupported()
	if !isUnsupported || run.Volume.Durability.State == system.NotDurable {
		return nil
	}
	return []Finding{{Rule: RuleSupported, Outcome: Warned, Cause: &cause.Cause{Name: cause.FileSystem}}}
}
