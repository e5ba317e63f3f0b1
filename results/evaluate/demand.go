package evaluate

import (
	"cmp"

	"storebench/profiles/workload"
	"storebench/results"
	"storebench/results/measure"
)

// Demand is the I/O that a workload needs on a volume, as a run of it measured. Rates are per second
// and sizes in bytes.
type Demand struct {
	WriteIOPS float64 `json:"write_iops"`
	// MeanThroughput is the mean rate of all writes. Throughput is the rate that the volume must
	// deliver, which is higher because the kernel writes buffered data back in bursts.
	MeanThroughput float64 `json:"mean_throughput"`
	Throughput     float64 `json:"throughput"`
	Fsyncs         float64 `json:"fsyncs"`
	// Source is the metric that WriteIOPS is: measure.DemandDeviceIOPS or measure.DemandProcessIOPS.
	Source measure.Metric `json:"source"`
	// Fraction is the share of the workload that ran, from which the rates were scaled up. If it is
	// below 1, LimitedBy names the resource of the machine that was too small.
	Fraction  float64          `json:"fraction"`
	LimitedBy measure.Resource `json:"limited_by,omitempty"`
}

// saturatedShare is the share of a volume's write IOPS from which its counters show what it delivered
// rather than what the workload needs: consumers then coalesce their state writes.
const saturatedShare = 0.75

// DemandOf returns what the recorded workload needs on a server, or nil if no step measured that.
func DemandOf(rec *results.Recording, server workload.Server) *Demand {
	median := func(m measure.Metric) float64 { return rec.Rounds.Readings(m).Median() }
	step := rec.StepOf(measure.DemandProcessIOPS)
	d := &Demand{
		WriteIOPS: median(measure.DemandDeviceIOPS), Source: measure.DemandDeviceIOPS,
		MeanThroughput: median(measure.DemandThroughput), Fsyncs: median(measure.DemandFsyncs),
		Fraction: cmp.Or(step.Fraction, 1), LimitedBy: step.LimitedBy,
	}
	d.Throughput = max(d.MeanThroughput, median(measure.DemandBuffered)*server.WritebackFactor())

	delivered, requested := median(measure.WriteIOPS), median(measure.DemandProcessIOPS)
	saturated := delivered > 0 && d.WriteIOPS*d.Fraction >= saturatedShare*delivered
	if d.WriteIOPS == 0 || saturated && requested > d.WriteIOPS {
		d.WriteIOPS, d.Source = requested, measure.DemandProcessIOPS
	}
	if d.WriteIOPS <= 0 || d.Throughput <= 0 { // every workload writes, so nothing was counted
		return nil
	}
	return d
}

// Space returns the bytes that the workload's store needs and that the volume has for it. required
// is 0 if the workload does not specify the stored bytes, and a lower bound until a step has measured it.
func Space(run *results.Run) (required, available float64) {
	files := max(float64(run.Workload.Stored()), run.Rounds.Readings(measure.DemandSpace).Median())
	available = float64(run.Volume.AvailableBytes)
	if run.LiveData { // the volume already holds the store, or a part of it
		available += min(files, float64(run.Volume.SizeBytes)-available)
	}
	return files / workload.StoreShare, available
}
