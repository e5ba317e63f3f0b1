package profiles

import (
	"strconv"

	"storebench/results/measure"
)

// demandUnit is the unit of a bound that is a multiple of what the workload needs, as in
// "write_iops > 1x". For a message rate, Profile.Resolve makes it absolute. For IOPS and
// throughput, evaluation does so with the measured demand.
const demandUnit measure.Unit = "x"

// Relative reports whether the bound is a multiple of the workload's demand.
func (t Threshold) Relative() bool { return t.Unit == demandUnit }

// isMessageRate reports whether t bounds a number of messages per second.
func (t Threshold) isMessageRate() bool {
	return t.Stat.Name == StatRate || t.Metric == measure.PublishRate
}

// hasDemand reports whether the bound of t may be relative.
func (t Threshold) hasDemand() bool {
	return t.isMessageRate() || t.Metric == measure.WriteIOPS || t.Metric == measure.WriteThroughput
}

// WithDemand returns t with an absolute bound, if it was relative to the write IOPS or to the
// throughput, in bytes per second.
func (t Threshold) WithDemand(iops, throughput float64) Threshold {
	switch t.Metric {
	case measure.WriteIOPS:
		return t.absolute(iops, measure.PerSecond)
	case measure.WriteThroughput:
		return t.absolute(throughput, measure.BytesPerSecond)
	}
	return t
}

// absolute multiplies a relative bound by demand, and rounds it to three digits.
func (t Threshold) absolute(demand float64, unit measure.Unit) Threshold {
	if !t.Relative() {
		return t
	}
	t.Unit = unit
	t.Value, _ = strconv.ParseFloat(strconv.FormatFloat(t.Value*demand, 'g', 3, 64), 64) // cannot fail
	if unit == measure.BytesPerSecond {
		t.Value = max(1, float64(int64(t.Value)))
	}
	t.Text = t.String()
	return t
}
