package compare

import (
	"math"

	"storebench/internal/metrics"
	"storebench/internal/units"
	"storebench/results"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

// The compared metrics count with their medians. Tail latencies and maxima vary
// severalfold between runs on one volume, so they count only through the headroom.
var (
	volumeMetrics  = []metrics.Metric{metrics.Fsync, metrics.WriteIOPS, metrics.WriteThroughput, metrics.ReadThroughput}
	clusterMetrics = []metrics.Metric{metrics.PublishAck, metrics.Erase}
)

func comparedMetrics(run *results.Run) []metrics.Metric {
	if run.ChecksCluster() {
		return clusterMetrics
	}
	return volumeMetrics
}

// Value is a compared metric of one run, as in its report. It is finite and not negative.
type Value struct {
	// ID and Name are those of a results.Change.
	ID    string     `json:"id"`
	Name  string     `json:"name"`
	Unit  units.Unit `json:"unit"`
	Value float64    `json:"value"`
}

// valuesOf returns the compared metrics that a run has measured. v is its verdict.
func valuesOf(run *results.Run, v evaluate.Verdict) (values []Value) {
	if h := evaluate.SpeedHeadroomOf(run, v); h != nil {
		values = append(values, Value{results.HeadroomID, results.HeadroomID, units.Ratio, h.Ratio})
		if h.WithoutTails > 0 {
			const id = results.CapacityHeadroomID
			values = append(values, Value{id, id, units.Ratio, h.WithoutTails})
		}
	}
	for _, m := range comparedMetrics(run) {
		readings := run.Rounds.Readings(m)
		for _, subject := range readings.Subjects() {
			id, median := medianOf(m, readings.Of(subject))
			if !measure.IsFinite(median) || median < 0 {
				continue
			}
			value := Value{ID: id, Name: id, Unit: m.Unit(), Value: median}
			if subject != "" {
				value.Name += " (" + subject + ")"
			}
			values = append(values, value)
		}
	}
	return values
}

// medianOf returns the p50 of a latency or the median round of a rate, with its ID. The median is NaN without data.
func medianOf(m metrics.Metric, readings measure.Readings) (id string, median float64) {
	if m.Is(metrics.Histogram) {
		median, _ = readings.Merged().QuantileOfAll(0.5)
		return string(m) + ".p50", median
	}
	if len(readings.Values()) == 0 {
		return string(m), math.NaN()
	}
	return string(m), readings.Median()
}

// CPUContention returns the fraction of CPU time that a run lost: in the mean of all rounds, or of the few short ones
// that measured the compared metrics if that is more. disturbed reports that this can explain a slowdown.
func CPUContention(run *results.Run) (lost float64, disturbed bool) {
	var compared measure.Rounds
	for _, m := range comparedMetrics(run) {
		compared = append(compared, run.Rounds.Readings(m).Rounds()...)
	}
	lost = max(run.Rounds.CPUUse().Lost, compared.CPUUse().Lost)
	return lost, measure.CPUUse{Lost: lost}.Limit() == measure.CPUsContended
}
