package capacity

import (
	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
)

// saturatedShare is the share of a volume's write IOPS from which its counters show what it delivered
// rather than what the workload needs: consumers then coalesce their state writes.
const saturatedShare = 0.75

// Demand returns what the run's workload needs, or nil if no step measured that. Of several steps, the
// one that needs the most IOPS counts.
func Demand(run *results.Run) (demand *results.Demand) {
	for _, step := range run.Steps {
		if step.Informative || step.ByID(measure.WorkloadIOPS).Rounds == nil {
			continue
		}
		d := stepDemand(run, step)
		if d.WriteIOPS <= 0 || d.Throughput <= 0 { // every workload writes, so nothing was counted
			continue
		}
		if demand == nil || d.WriteIOPS > demand.WriteIOPS {
			demand = &d
		}
	}
	return demand
}

// stepDemand returns the demand that one step measured.
func stepDemand(run *results.Run, step results.Step) results.Demand {
	w := run.Profile.Workload
	d := results.Demand{
		WriteIOPS: medianValue(step, measure.DemandIOPS), MeanThroughput: medianValue(step, measure.DemandWritten),
		Fsyncs: medianValue(step, measure.DemandFsyncs), Source: step.ByID(measure.WorkloadIOPS).Labels[measure.SourceLabel], Fraction: 1,
	}
	d.Throughput = max(d.MeanThroughput, medianValue(step, measure.DemandBuffered)*w.WritebackFactor())
	if step.Fraction > 0 {
		d.Fraction, d.LimitedBy = step.Fraction, step.LimitedBy
	}
	delivered := maxWriteIOPS(run)
	saturated := delivered > 0 && d.WriteIOPS*d.Fraction >= saturatedShare*delivered
	if requested := medianValue(step, measure.DemandRequestedIOPS); saturated && requested > d.WriteIOPS {
		d.WriteIOPS, d.Source = requested, measure.SourceProcess
	}
	return d
}

// maxWriteIOPS returns the volume's write IOPS at saturation, or 0 if no step measured them.
func maxWriteIOPS(run *results.Run) float64 {
	for step, m := range run.Measurements() {
		if m.ID == measure.WriteIOPS {
			return medianValue(step, m.Metric)
		}
	}
	return 0
}

// medianValue returns the median over the rounds of a metric that is a single value, or 0.
func medianValue(step results.Step, metric string) float64 {
	values := results.FiniteStats(profiles.Stat{Name: profiles.StatValue}, step.RoundsOf(metric))
	if len(values) == 0 {
		return 0
	}
	return measure.Median(values)
}

// Space returns the bytes that the workload's store needs and that the volume has for it. required
// is 0 if the workload does not specify the stored bytes, and a lower bound until a step has measured it.
func Space(run *results.Run) (required, available float64) {
	stored := float64(run.Profile.Workload.Stored)
	files := stored
	for _, step := range run.Steps {
		if !step.Informative {
			files = max(files, medianValue(step, measure.DemandSpace))
		}
	}
	available = float64(run.Volume.AvailableBytes)
	if run.LiveData { // the volume already holds the store, or a part of it
		available += min(files, float64(run.Volume.SizeBytes)-available)
	}
	return files / profiles.StoreShare, available
}
