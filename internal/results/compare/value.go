package compare

import (
	"cmp"
	"fmt"
	"slices"

	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/measure"
	"storebench/internal/text/units"
)

// A change of a value matters to the workload only beyond these bounds.
const (
	// harmlessMedian is in seconds. The fsync p50 of an unchanged fast disk drifts up to 1.5 ms.
	harmlessMedian = 2e-3
	// harmlessTail is in seconds: a twentieth of the block write at which a check warns.
	harmlessTail = 50e-3
	// harmlessSlowdown is in seconds, and is the fsync slowdown at which a check warns.
	harmlessSlowdown = 10e-3
	// harmlessUtilization is the fraction of a rate that the workload uses.
	harmlessUtilization = 0.02
)

// leastSlowdown is in seconds. A smaller fsync slowdown is noise, and one of 0 could not be a baseline.
const leastSlowdown = 1e-3

// Value is a compared metric of one run, as in its report. It is finite and not negative.
type Value struct {
	// ID and Name are those of a results.Change.
	ID    string     `json:"id"`
	Name  string     `json:"name"`
	Unit  units.Unit `json:"unit"`
	Value float64    `json:"value"`

	// AtLeast marks a rate that storebench itself may have limited.
	AtLeast bool `json:"at_least,omitempty"`
	// Harmless is the worst value that does not matter to the run's workload.
	Harmless float64 `json:"harmless"`
	// Tail marks a high percentile, which varies much more between runs than a median or a rate.
	Tail bool `json:"tail,omitempty"`
	// Load describes the load under which the value was measured, if that can differ between runs. Two values are
	// compared only if their loads are equal.
	Load string `json:"load,omitempty"`
}

// isLatency reports whether less is better, unlike for a rate.
func (v Value) isLatency() bool { return v.Unit == units.Seconds }

// matters reports whether the value is bad enough to matter to the workload.
func (v Value) matters() bool {
	if v.isLatency() {
		return v.Value > v.Harmless
	}
	return v.Value < v.Harmless
}

// worstValues returns each compared metric of the volumes of a run, for the volume on which it is worst.
func worstValues(volumes []*results.Run) (worst []Value) {
	var all []Value
	for _, one := range volumes {
		all = append(all, valuesOf(one)...)
	}
	byValue := func(a, b Value) int { return cmp.Compare(a.Value, b.Value) }
	for _, same := range results.GroupBy(all, func(v Value) string { return v.Name }) {
		if same[0].isLatency() {
			worst = append(worst, slices.MaxFunc(same, byValue))
		} else {
			worst = append(worst, slices.MinFunc(same, byValue))
		}
	}
	return worst
}

// valuesOf returns the compared metrics that a run has measured.
func valuesOf(run *results.Run) []Value {
	workload := fmt.Sprint(workloadSettings(run.Workload))
	if run.ChecksCluster() {
		values := medianOf(metrics.PublishAck, "", run.Rounds.Readings(metrics.PublishAck), workload)
		erases := run.Rounds.Readings(metrics.Erase)
		for _, server := range erases.Scopes() {
			values = append(values, medianOf(metrics.Erase, server, erases.Of(server), workload)...)
		}
		return values
	}

	writers := units.Plural(run.Concurrency, "writer")
	values := medianOf(metrics.Fsync, "", run.Rounds.Readings(metrics.Fsync), writers)
	// The other values are measured in short steps, so only the next two show a neighbor that comes and goes.
	if p99 := run.Rounds.Readings(metrics.BlockWrite).Percentiles().P99; p99 != nil {
		const id = string(metrics.BlockWrite) + ".p99"
		values = append(values, Value{
			ID: id, Name: id, Unit: units.Seconds, Value: *p99, Harmless: harmlessTail, Tail: true, Load: workload,
		})
	}
	if slowdown := evaluate.ValueOf(run, metrics.FsyncSlowdown); slowdown != nil {
		const id = string(metrics.FsyncSlowdown)
		values = append(values, Value{
			ID: id, Name: id, Unit: units.Seconds, Value: max(*slowdown, leastSlowdown), Harmless: harmlessSlowdown,
			Tail: true, Load: workload,
		})
	}
	return append(values, ratesOf(run)...)
}

// medianOf returns the p50 of a latency as its only element, or nil if there are too few samples. server may be "".
func medianOf(metric metrics.Metric, server string, readings measure.Readings, load string) []Value {
	p50 := readings.Percentiles().P50
	if p50 == nil {
		return nil
	}
	id := string(metric) + ".p50"
	v := Value{ID: id, Name: id, Unit: units.Seconds, Value: *p50, Harmless: harmlessMedian, Load: load}
	if server != "" {
		v.Name += " (" + server + ")"
	}
	return []Value{v}
}

// ratesOf returns the IOPS and the throughputs that a run has measured.
func ratesOf(run *results.Run) (values []Value) {
	// The model's demand is the same in every run of a workload, and is also known for a run that ended early.
	needed := run.Workload.Demand()
	// A restart or a catch-up reads what the workload wrote, so both throughputs are held against all its bytes.
	neededThroughput := needed.WriteThroughput + needed.ReadThroughput
	for _, rate := range []struct {
		metric metrics.Metric
		needed float64
	}{
		{metrics.WriteIOPS, needed.WriteIOPS + needed.ReadIOPS},
		{metrics.WriteThroughput, neededThroughput},
		{metrics.ReadThroughput, neededThroughput},
	} {
		// The limits of a volume type do not count, because naming the type does not change the volume.
		measured := evaluate.CapacityOf(&run.Recording, rate.metric)
		if len(measured.Readings) == 0 || measured.Value < 0 {
			continue
		}
		id := string(rate.metric)
		value := Value{
			ID: id, Name: id, Unit: rate.metric.Unit(), Value: measured.Value, AtLeast: measured.AtLeast,
			Harmless: rate.needed / harmlessUtilization,
		}
		if measured.Readings[0].Saturation != nil { // a short round can be several times as fast on the same volume
			value.Load = "steady"
		}
		values = append(values, value)
	}
	return values
}

// shortStepMetrics are the compared metrics that are measured for only a few seconds of a run.
var shortStepMetrics = []metrics.Metric{
	metrics.Fsync, metrics.WriteIOPS, metrics.WriteThroughput, metrics.ReadThroughput,
}

// CPUContention returns the fraction of CPU time that a run lost: in the mean of all rounds, or of the few short ones
// that measured the compared metrics if that is more. disturbed reports that this can explain a slowdown.
func CPUContention(run *results.Run) (lost float64, disturbed bool) {
	for _, one := range run.Whole().Volumes {
		var short measure.Rounds
		for _, m := range shortStepMetrics {
			short = append(short, one.Rounds.Readings(m).Rounds()...)
		}
		lost = max(lost, one.Rounds.CPUUse().Lost, short.CPUUse().Lost)
	}
	return lost, measure.CPUUse{Lost: lost}.Limit() == measure.CPUsContended
}
