package evaluate

import (
	"storebench/results"
	"storebench/results/cause"
	"storebench/results/system"
)

// volumeRules are the rules about the run as a whole that qualify a volume. No profile changes them.
var volumeRules = []func(*results.Run) []Finding{
	durability, noopSync, sustainedSlowdown, recurringStalls, freeSpace,
}

// applyRules applies the rules about the run as a whole.
func applyRules(run *results.Run) []Finding {
	findings := Incidents(run, run.Incidents)
	if !run.ChecksCluster() && !run.Host.Qualifies() {
		return append(findings, Finding{Rule: RulePlatform, Outcome: Inconclusive})
	}
	findings = append(findings, regression(run)...)
	if !run.ChecksCluster() {
		for _, rule := range volumeRules {
			findings = append(findings, rule(run)...)
		}
	}
	return append(findings, storageLimits(run)...)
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

// durability fails a volume that is known to lose synced data, and warns of an unsupported mount.
func durability(run *results.Run) []Finding {
	f := Finding{Rule: RuleDurable, Outcome: Failed, Cause: &cause.Cause{Name: cause.FileSystem}}
	if run.Volume.Durability.State == system.NotDurable {
		return []Finding{f}
	}
	if _, unsupported := run.Volume.Unsupported(); unsupported {
		f.Rule = RuleSupported
		f.Outcome = Warned
		return []Finding{f}
	}
	return nil
}
