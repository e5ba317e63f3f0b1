package results

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"time"

	"storebench/internal/measure"
)

// Parameters that have the same meaning in every probe.
const (
	ConcurrencyAxis = "concurrency"
	SemaphoreAxis   = "io-semaphore"
	RateAxis        = "rate"
)

// Bench describes a benchmark. Its cells are the run's steps: one for each operation and
// combination of that operation's axis values. Evaluate derives the results from them.
type Bench struct {
	Operations []BenchOp `json:"operations"`
	// Wanted is the value to extrapolate to, or nil.
	Wanted *Wanted `json:"wanted,omitempty"`
}

// BenchOp is one probe of a benchmark.
type BenchOp struct {
	Probe string `json:"probe"`
	Axes  []Axis `json:"axes,omitempty"`
	// Metric is the latency that is reported.
	Metric string `json:"metric"`
	// ThroughputMetric is the probe's own throughput metric. If it is empty, throughput
	// is the operations per second of Metric.
	ThroughputMetric string `json:"throughput_metric,omitempty"`
	// BatchMetric is set for a probe that starts one operation per worker at once. It is the
	// time until all have finished, and throughput is the concurrency divided by it.
	BatchMetric string `json:"batch_metric,omitempty"`
	// OpenLoop reports whether the operations arrive at a fixed rate, which then determines
	// the throughput.
	OpenLoop bool `json:"open_loop,omitempty"`
}

// Axis is a parameter and the values that it ran with, in canonical form.
type Axis struct {
	Parameter string   `json:"parameter"`
	Values    []string `json:"values"`
}

// NewAxis returns an axis without duplicate values. They are in ascending order if all
// are quantities, and otherwise in the order given.
func NewAxis(parameter string, values []string) Axis {
	axis := Axis{Parameter: parameter}
	quantities := true
	for _, value := range values {
		_, ok := quantity(value)
		quantities = quantities && ok
		if !slices.Contains(axis.Values, value) {
			axis.Values = append(axis.Values, value)
		}
	}
	if quantities {
		slices.SortStableFunc(axis.Values, byQuantity)
	}
	return axis
}

// Values returns the values of a parameter's axis, or nil if it is not an axis.
func (o BenchOp) Values(parameter string) []string {
	for _, axis := range o.Axes {
		if axis.Parameter == parameter {
			return axis.Values
		}
	}
	return nil
}

// quantity parses a positive number, size or duration.
func quantity(value string) (float64, bool) {
	x, err := strconv.ParseFloat(value, 64)
	if err != nil {
		var size measure.Size
		if err = size.UnmarshalText([]byte(value)); err == nil {
			x = float64(size)
		}
	}
	if err != nil {
		var d time.Duration
		d, err = time.ParseDuration(value)
		x = d.Seconds()
	}
	return x, err == nil && x > 0 && !math.IsInf(x, 0)
}

func byQuantity(a, b string) int {
	x, _ := quantity(a)
	y, _ := quantity(b)
	return cmp.Compare(x, y)
}

// measuredRule names the only finding of a benchmark, which has no thresholds.
const measuredRule = "every cell was measured"

// measuredCells reports whether a benchmark has data for all its cells.
func measuredCells(run *Run) []Finding {
	var with, cells float64
	for _, m := range Evaluate(run) {
		for _, c := range m.Cells {
			if cells++; c.Latency.Count > 0 {
				with++
			}
		}
	}
	f := Finding{Name: measuredRule, Unit: measure.Count, Observed: &with, Status: Pass, Reasons: []string{"met"}}
	if with == 0 || with < cells {
		f.Status = Inconclusive
		f.because("%.0f of %.0f cells have no data", cells-with, cells)
	}
	return []Finding{f}
}
