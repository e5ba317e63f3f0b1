package evaluate

import (
	"cmp"
	"slices"

	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/measure"
	"storebench/internal/text/units"
)

// ValueOf returns the one value of a metric that is no latency distribution, or nil if the run has not measured it.
// Thresholds, reports, the JSON summary and the regression gate all use this value. If the metric has several stream
// groups or servers, it is that of the worst.
func ValueOf(run *results.Run, metric metrics.Metric) *float64 {
	if metric.Is(metrics.Derived) {
		return derivedValue(run, metric)
	}
	var values []float64
	for _, scope := range run.Rounds.Readings(metric).Scopes() {
		if value := ValueInScope(run, metric, scope); value != nil {
			values = append(values, *value)
		}
	}
	switch {
	case values == nil:
		return nil
	case isReachedRate(metric):
		return new(slices.Min(values))
	}
	return new(slices.Max(values))
}

// ValueInScope is ValueOf for one stream group or server. A rate that was reached has the value of its Capacity, a
// demand or a metrics.Typical metric that of the median round, and any other metric that of the worst round.
func ValueInScope(run *results.Run, metric metrics.Metric, scope string) *float64 {
	readings := run.Rounds.Readings(metric).Of(scope)
	values := readings.Values()
	switch {
	case values == nil:
		return nil
	case metric.Is(metrics.Demand), metric.Is(metrics.Typical):
		return new(measure.Median(values))
	case !isReachedRate(metric):
		return new(slices.Max(values))
	}
	capacity := limitedToType(run, capacityOf(metric, readings))
	if !capacity.measured() {
		return nil
	}
	return &capacity.Value
}

// Percentiles returns those of the readings of a latency, for one scope or for "". A percentile with few samples is
// normally nil, but it has the value by which a threshold was compared.
func (v Verdict) Percentiles(readings measure.Readings, metric metrics.Metric, scope string) measure.Percentiles {
	p := readings.Percentiles()
	for _, f := range v.Findings {
		if f.Metric() != metric || f.Scope != scope {
			continue
		}
		switch f.ID() {
		case string(metric) + ".p50":
			p.P50 = cmp.Or(p.P50, f.Value)
		case string(metric) + ".p99":
			p.P99 = cmp.Or(p.P99, f.Value)
		case string(metric) + ".p99.9":
			p.P999 = cmp.Or(p.P999, f.Value)
		}
	}
	return p
}

// isReachedRate reports whether a metric is a rate of which more is better.
func isReachedRate(metric metrics.Metric) bool {
	return isPerSecond(metric.Unit()) && !metric.Is(metrics.Demand)
}

func isPerSecond(unit units.Unit) bool {
	return unit == units.PerSecond || unit == units.BytesPerSecond
}

// derivedValue returns the value of a metrics.Derived metric, or nil if one of its inputs was not measured.
func derivedValue(run *results.Run, metric metrics.Metric) *float64 {
	d, ok := CheckOf(string(metric)).derive(run)
	if !ok {
		return nil
	}
	return measure.FiniteOrNil(d.value)
}

// derivation is the value of a metrics.Derived metric, with the measurements behind it.
type derivation struct {
	value float64
	// capacity is the rate that contributes most to the value.
	capacity Capacity
	// uses are the terms of a utilization.
	uses []Use
	// wait is set for a modeled wait.
	wait *Wait
}

// Wait is the I/O behind a modeled wait, and the bytes per second that the volume has for it.
type Wait struct {
	workload.Task
	Throughput float64
}

// utilization returns the function that derives a metrics.Utilization metric.
func utilization(metric metrics.Metric) deriver {
	return func(run *results.Run) (derivation, bool) {
		demand := DemandOf(run)
		if demand == nil {
			return derivation{}, false
		}
		uses := Uses(run, *demand, metric)
		if uses == nil {
			return derivation{}, false
		}
		largest := slices.MaxFunc(uses, func(a, b Use) int { return cmp.Compare(a.Utilization(), b.Utilization()) })
		return derivation{value: TotalUtilization(uses), capacity: largest.Capacity, uses: uses}, true
	}
}

// writebackWait derives the wait behind a burst of writeback. One run meets the worst case only by chance, so the
// size of the burst comes from a model.
func writebackWait(run *results.Run) (derivation, bool) {
	writes := SustainedCapacityOf(run, metrics.WriteThroughput)
	wait := &Wait{workload.Task{Work: WritebackBurst(run)}, writes.Value}
	return derivation{value: wait.Seconds(writes.Value), capacity: writes, wait: wait}, writes.measured()
}

// warmupWait derives the longest wait of a get or a KV put while the page cache fills.
func warmupWait(run *results.Run) (derivation, bool) {
	reads := RandomReadsOf(run)
	if reads == nil {
		return derivation{}, false
	}
	loads := Capacity{Metric: metrics.BlockLoad, Readings: run.Rounds.Readings(metrics.BlockLoad)}
	return derivation{value: reads.Warmup().MaxWait, capacity: loads}, true
}
