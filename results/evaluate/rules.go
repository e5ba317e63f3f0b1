package evaluate

import (
	"storebench/internal/metrics"
	"storebench/internal/units"
	"storebench/profiles/workload"
	"storebench/results"
	"storebench/results/cause"
	"storebench/results/measure"
	"storebench/results/system"
)

// volumeRules are the rules about the run as a whole that qualify a volume. No profile changes them.
var volumeRules = []func(*results.Run) []Finding{
	durability, noopSync, sustainedSlowdown, recurringStalls, freeSpace, fileStoreLimit,
}

// applyRules applies the rules about the run as a whole.
func applyRules(run *results.Run) []Finding {
	findings := Incidents(run, run.Incidents)
	if run.Cluster == nil && !run.Host.Qualifies() {
		return append(findings, Finding{Rule: RulePlatform, Outcome: Inconclusive})
	}
	if b := run.Baseline; b != nil && b.Status != results.Pass {
		outcome := Inconclusive
		if b.Status == results.Fail {
			outcome = Failed
		}
		findings = append(findings, Finding{Rule: RuleBaseline, Outcome: outcome})
	}
	if run.Cluster == nil {
		for _, rule := range volumeRules {
			findings = append(findings, rule(run)...)
		}
	}
	return findings
}

// Incidents returns a finding for each of the incidents that affects the verdict of run.
func Incidents(run *results.Run, incidents []results.Incident) (findings []Finding) {
	for _, in := range incidents {
		f := Finding{Rule: RuleIncident, Outcome: Inconclusive, Incident: &in}
		switch in.Kind {
		case results.OutOfTime: // each threshold reports missing data by itself
			continue
		case results.Interrupted:
			if run.Profile.Soak { // Ctrl-C is a normal end
				continue
			}
		case results.Unresponsive:
			f.Outcome = Failed
		case results.Rejected, results.StoreFull:
			f.Outcome = Failed
			f.Cause = &cause.Cause{Name: cause.ServerError}
		case results.Stalled, results.VolumeError:
			f.Outcome = Failed
			f.Cause = new(incidentCause(run, in))
		}
		findings = append(findings, f)
	}
	return findings
}

// incidentCause returns the cause of a hang or an I/O error.
func incidentCause(run *results.Run, in results.Incident) cause.Cause {
	if in.Frozen {
		return cause.Cause{Name: cause.Blocked}
	}
	c := causeCase(run, nil)
	if in.Kind == results.Stalled { // any round before a hang may show a throttle
		for i := range run.Rounds {
			c.Readings = append(c.Readings, measure.Reading{Round: &run.Rounds[i]})
		}
	}
	return cause.OfIncident(c)
}

// causeCase returns the input of cause.Find for some readings.
func causeCase(run *results.Run, readings measure.Readings) cause.Case {
	return cause.Case{Volume: run.Volume, Limits: run.Host.Limits, Readings: readings}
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

// freeSpace fails a volume that has too little free space for the stored data. The Value of the finding is
// the available bytes, and Bound is the required bytes.
func freeSpace(run *results.Run) []Finding {
	required, available := Space(run)
	if run.Volume.SizeBytes == 0 || required <= available {
		return nil
	}
	return []Finding{{Rule: RuleSpace, Outcome: Failed, Value: &available, Bound: required}}
}

// fileStoreLimit warns if the streams outgrow the server's max_file_store. This is a fault of the
// configuration, so the volume does not fail. The Value of the finding is the setting, and Bound is the bytes
// that the streams need.
func fileStoreLimit(run *results.Run) []Finding {
	w := run.Workload
	needed, available := Space(run)
	if w.Server.MaxFileStore == 0 && needed <= available {
		// The default is a share of the free space. The stored data fits into that share, but the max_bytes
		// of the streams may reserve more.
		w.Server.MaxFileStore = units.Size(workload.StoreShare * available)
	}
	if !w.OutgrowsFileStore() {
		return nil
	}
	limit := float64(w.Server.MaxFileStore)
	required := float64(w.FileStoreUse().Required())
	return []Finding{{Rule: RuleFileStore, Outcome: Warned, Value: &limit, Bound: required}}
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
