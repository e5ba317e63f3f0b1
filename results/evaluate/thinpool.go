package evaluate

import (
	"slices"

	"storebench/results"
	"storebench/results/cause"
	"storebench/results/measure"
	"storebench/results/system"
)

// blameThinPool names the thin pool as the cause of hangs, stalls, I/O errors and ENOSPC. A full
// pool blocks writes for 60 s by default and then fails them (lvmthin(7)), while its volumes still
// show free space.
func blameThinPool(pool *system.ThinPoolInfo, findings []results.Finding) []results.Finding {
	if pool == nil {
		return findings
	}
	evidence := "the pool may be full, and its free space could not be read"
	if pool.FreeBytes != nil {
		evidence = "the pool may be full: it had " + measure.Size(*pool.FreeBytes).Human() + " free before the run"
	}
	symptoms := []string{incidentFindings[results.Stalled].Name, incidentFindings[results.VolumeError].Name, incidentFindings[results.Full].Name}
	findings = slices.Clone(findings)
	for i, f := range findings {
		if slices.Contains(symptoms, f.Name) || f.Metric == measure.IOStall && f.Status == results.Fail {
			symptom := f.Reasons[0]
			if f.Threshold == nil && f.Cause != nil { // the incident's detail
				symptom = f.Cause.Evidence[0]
			}
			findings[i].Cause = &cause.Cause{Name: cause.ThinPool, Evidence: []string{evidence, symptom}}
			findings[i].Fix = results.FixFor(cause.ThinPool)
		}
	}
	return findings
}
