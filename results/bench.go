package results

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strconv"
	"time"

	"storebench/results/measure"
)

// The probe parameters that bench varies by default: concurrent operations, and max_concurrent_io.
const (
	ConcurrencyAxis = "concurrency"
	SemaphoreAxis   = "io-semaphore"
	RateAxis        = "rate"
)

// Bench describes a benchmark. Its cells are the run's steps: one for each operation and
// combination of that operation's axis values. capacity.Matrices derives the results from them.
type Bench struct {
	Operations []BenchOp `json:"operations"`
}

// BenchOp is one probe of a benchmark.
type BenchOp struct {
	Probe string `json:"probe"`
	// ID is the metric ID of the filestore operation that the probe times, if any.
	ID   string `json:"id,omitempty"`
	Axes []Axis `json:"axes,omitempty"`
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
		_, ok := ParseQuantity(value)
		quantities = quantities && ok
		if !slices.Contains(axis.Values, value) {
			axis.Values = append(axis.Values, value)
		}
	}
	if quantities {
		slices.SortStableFunc(axis.Values, compareQuantities)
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

// ParseQuantity parses a positive number, a size (as bytes) or a duration (as seconds). It returns false
// for anything else.
func ParseQuantity(value string) (float64, bool) {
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

func compareQuantities(a, b string) int {
	x, _ := ParseQuantity(a)
	y, _ := ParseQuantity(b)
	return cmp.Compare(x, y)
}

// Matrix holds the results of one operation of a benchmark.
type Matrix struct {
	BenchOp `json:"operation"`
	// Unit is the unit of the cells' throughput.
	Unit measure.Unit `json:"throughput_unit"`
	// Cells are in the order of the axes' values, the last axis varying fastest.
	Cells   []Cell    `json:"cells"`
	Scaling []Scaling `json:"scaling,omitempty"`
	// Semaphore is nil unless two sizes of the I/O semaphore were measured.
	Semaphore *SemaphoreEffect `json:"semaphore,omitempty"`
}

// Cell is the result for one combination of axis values. Times are in seconds, and a
// value that was not measured is nil.
type Cell struct {
	Step    string            `json:"step"` // the step's title
	At      map[string]string `json:"at"`   // the value on each axis
	Latency Percentiles       `json:"latency"`
	Mean    *float64          `json:"mean,omitempty"`
	// Throughput is the mean of the rounds.
	Throughput *float64 `json:"throughput,omitempty"`
	// SemaphoreWait is the mean time that an operation waited for the I/O semaphore,
	// from nats-server's own counters. It is part of Mean.
	SemaphoreWait *float64 `json:"semaphore_wait,omitempty"`
	// CPUs is the mean number of CPUs that the probe used. CPUBound reports that it kept busy
	// all that it could use, so that they limited it rather than the volume.
	CPUs     *float64 `json:"cpus,omitempty"`
	CPUBound bool     `json:"cpu_bound,omitempty"`
}

// Without returns the cell's values on all axes but one.
func (c Cell) Without(parameter string) map[string]string {
	rest := maps.Clone(c.At)
	delete(rest, parameter)
	return rest
}

// Scaling holds the cells at the two ends of an axis that sets the amount of load.
type Scaling struct {
	Parameter string `json:"parameter"`
	Lowest    Cell   `json:"lowest"`
	Highest   Cell   `json:"highest"`
}

// The size of the I/O semaphore matters if a smaller one makes the mean latency MinSemaphoreFactor
// times as long, and longer by MinSemaphoreDelay seconds. That delay is the one at which check reports a
// backlog. A few of them in a row, such as the two writes of a vote, approach Raft's 1 s heartbeat interval.
const (
	MinSemaphoreFactor = 2
	MinSemaphoreDelay  = 0.25
)

// SemaphoreOutcome is whether the size of the I/O semaphore mattered.
type SemaphoreOutcome string

// The outcomes of comparing two semaphore sizes.
const (
	SemaphoreIrrelevant SemaphoreOutcome = "irrelevant"
	// SemaphoreInconclusive is a large difference that did not repeat in every round or was not spent
	// waiting for the semaphore, or a missing measurement.
	SemaphoreInconclusive SemaphoreOutcome = "inconclusive"
	SemaphoreMatters      SemaphoreOutcome = "matters"
)

// SemaphoreEffect compares the same load at the smallest and the largest size of the I/O semaphore.
type SemaphoreEffect struct {
	Small   Cell             `json:"small"`
	Large   Cell             `json:"large"`
	Outcome SemaphoreOutcome `json:"outcome"`
}

// CompareEffects orders effects by outcome, and then by how much longer the mean latency is with
// the small semaphore. A timeout is the longest.
func CompareEffects(a, b SemaphoreEffect) int {
	outcomes := []SemaphoreOutcome{SemaphoreIrrelevant, SemaphoreInconclusive, SemaphoreMatters}
	delay := func(e SemaphoreEffect) float64 {
		if e.Small.Latency.Incomplete > 0 || e.Small.Mean == nil || e.Large.Mean == nil {
			return math.Inf(1)
		}
		return *e.Small.Mean - *e.Large.Mean
	}
	return cmp.Or(cmp.Compare(slices.Index(outcomes, a.Outcome), slices.Index(outcomes, b.Outcome)), cmp.Compare(delay(a), delay(b)))
}

// MostAffected returns the operation on which the size of the I/O semaphore had the largest effect, or
// nil if none was measured with two sizes.
func MostAffected(matrices []Matrix) (most *Matrix) {
	for _, m := range matrices {
		if m.Semaphore != nil && (most == nil || CompareEffects(*m.Semaphore, *most.Semaphore) > 0) {
			most = &m
		}
	}
	return most
}
