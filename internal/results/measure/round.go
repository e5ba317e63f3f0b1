// Package measure records latency distributions and the system statistics that
// accompany them, and computes confidence intervals. It knows nothing of probes or verdicts.
//
// All values are in base units (seconds, bytes, operations). Only reports round and scale.
package measure

import (
	"math"
	"slices"
	"time"

	"github.com/montanaflynn/stats"

	"storebench/internal/profiles/metrics"
)

// Round is one measured interval of a step, with the system's statistics in that interval. A step
// with several phases, such as an election and then a restart, has a Round for each.
type Round struct {
	Step         string        `json:"step"`
	Start        time.Time     `json:"start"`
	Elapsed      float64       `json:"elapsed_seconds"`
	System       SystemStats   `json:"system"`
	Measurements []Measurement `json:"measurements"`
	Warnings     []string      `json:"warnings,omitempty"` // caveats about the values
}

// NewRound returns a round of the given measurements. The runner sets its step.
func NewRound(start time.Time, elapsed time.Duration, system SystemStats, measured ...Measurement) Round {
	return Round{Start: start.UTC(), Elapsed: elapsed.Seconds(), System: system, Measurements: measured}
}

// Add appends measurements to r.
func (r *Round) Add(measured ...Measurement) { r.Measurements = append(r.Measurements, measured...) }

// Measurement is the result of one metric in one round. It has Latency if the metric is a Histogram,
// and otherwise Value.
type Measurement struct {
	Metric metrics.Metric `json:"metric"`
	// Scope names the stream group or the server that was measured. It is empty
	// for the whole volume, and for the only group of a workload.
	Scope   string        `json:"subject,omitempty"`
	Latency *Distribution `json:"latency,omitempty"`
	Value   *float64      `json:"value,omitempty"`
	// AtLeast reports that the load generator, not the volume, limited a rate.
	AtLeast bool `json:"at_least,omitempty"`
	// Saturation is set for a rate that was measured until it had settled, or until the deadline for that.
	Saturation *Saturation  `json:"settling,omitempty"`
	Series     *Series      `json:"series,omitempty"` // the samples from which Value comes, if any
	Parts      []MemoryPart `json:"parts,omitempty"`  // the components of Value, the largest first
}

// Latency returns the measurement of a Histogram metric.
func Latency(m metrics.Metric, d *Distribution) Measurement {
	return Measurement{Metric: m, Latency: d}
}

// Value returns the measurement of a metric that is a single value.
func Value(m metrics.Metric, value float64) Measurement { return Measurement{Metric: m, Value: &value} }

// Of returns m with a scope.
func (m Measurement) Of(scope string) Measurement {
	m.Scope = scope
	return m
}

// MemoryPart is a component of a server's memory. Its texts come from the analysis of a heap profile. They are saved
// with it, because the result file does not have that profile.
type MemoryPart struct {
	Name        string  `json:"name"`
	Description string  `json:"description"`
	Fix         string  `json:"fix,omitempty"` // how to reduce it, if known
	Bytes       float64 `json:"bytes"`
	// Values are the part's bytes at each sample of the measurement's Series. Small parts have none.
	Values []float64 `json:"values,omitempty"`
}

// Series holds values sampled at a fixed interval.
type Series struct {
	Interval float64 `json:"interval_seconds"`
	// Before is how long before the round the samples start. They may also continue after it.
	Before float64   `json:"before_seconds,omitempty"`
	Values []float64 `json:"values"`
}

// Within returns the samples taken during the round, which lasted elapsed seconds.
func (s *Series) Within(elapsed float64) []float64 {
	if s.Interval <= 0 {
		return s.Values
	}
	from := s.indexAt(s.Before)
	to := s.indexAt(s.Before + elapsed)
	return s.Values[from:max(from, to)]
}

// indexAt returns the index of the first sample at or after a time, in seconds since the first sample. It
// returns len(s.Values) if there is no such sample.
func (s *Series) indexAt(seconds float64) int {
	position := clamp(seconds/s.Interval, 0, float64(len(s.Values)))
	return int(math.Ceil(position))
}

// Rounds are rounds in the order in which they ran.
type Rounds []Round

// Metrics returns the metrics that the rounds measured, in the order of a report.
func (rounds Rounds) Metrics() (measured []metrics.Metric) {
	for _, r := range rounds {
		for _, m := range r.Measurements {
			if !slices.Contains(measured, m.Metric) {
				measured = append(measured, m.Metric)
			}
		}
	}
	slices.SortStableFunc(measured, func(a, b metrics.Metric) int { return a.Order() - b.Order() })
	return measured
}

// OfStep returns the rounds of the named step.
func (rounds Rounds) OfStep(name string) Rounds {
	return slices.DeleteFunc(slices.Clone(rounds), func(r Round) bool { return r.Step != name })
}

// Between returns the rounds that started at or after from, and before to.
func (rounds Rounds) Between(from, to time.Time) Rounds {
	return slices.DeleteFunc(slices.Clone(rounds), func(r Round) bool {
		return r.Start.Before(from) || !r.Start.Before(to)
	})
}

// Median returns the median of values, or 0 if there are none. The median of an even number of values is the
// mean of the two in the middle.
func Median(values []float64) float64 {
	median, err := stats.Median(values)
	if err != nil {
		return 0
	}
	return median
}

// IsFinite reports whether x is neither NaN nor infinite.
func IsFinite(x float64) bool { return !math.IsNaN(x) && !math.IsInf(x, 0) }

// FiniteOrNil returns a pointer to x, or nil if x is NaN or infinite, which JSON cannot represent.
func FiniteOrNil(x float64) *float64 {
	if !IsFinite(x) {
		return nil
	}
	return &x
}

// MaxSeriesLen is the max number of points in a time series, which keeps the result file small.
const MaxSeriesLen = 60
