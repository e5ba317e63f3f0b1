// Package measure records latency distributions and the system statistics that
// accompany them, and computes confidence intervals. It knows nothing of probes or verdicts.
//
// All values are in base units (seconds, bytes, operations). Only reports round and scale.
package measure

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/montanaflynn/stats"

	"storebench/internal/metrics"
	"storebench/internal/units"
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
	// Subject names the stream group or the server that was measured. It is empty for the whole
	// volume, and for the only group of a workload.
	Subject string        `json:"subject,omitempty"`
	Latency *Distribution `json:"latency,omitempty"`
	Value   *float64      `json:"value,omitempty"`
	// AtLeast reports that the load generator, not the volume, limited a rate.
	AtLeast bool    `json:"at_least,omitempty"`
	Series  *Series `json:"series,omitempty"` // the samples from which Value comes, if any
	Parts   []Part  `json:"parts,omitempty"`  // the components of Value, the largest first
}

// Latency returns the measurement of a Histogram metric.
func Latency(m metrics.Metric, d *Distribution) Measurement {
	return Measurement{Metric: m, Latency: d}
}

// Value returns the measurement of a metric that is a single value.
func Value(m metrics.Metric, value float64) Measurement { return Measurement{Metric: m, Value: &value} }

// Of returns m with a subject.
func (m Measurement) Of(subject string) Measurement {
	m.Subject = subject
	return m
}

// Part is a component of a server's memory.
type Part struct {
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

// Reading is a measurement together with its round.
type Reading struct {
	*Round
	Measurement
}

// Readings are the measurements of one metric, in the order of their rounds.
type Readings []Reading

// Readings returns the measurements of a metric, for all its subjects. It returns nil if there are none.
func (rounds Rounds) Readings(metric metrics.Metric) Readings {
	// Evaluation calls this often, and counting first is cheaper than growing the result.
	count := rounds.countMeasurements(metric)
	if count == 0 {
		return nil
	}
	readings := make(Readings, 0, count)
	for i := range rounds {
		round := &rounds[i]
		for j := range round.Measurements {
			if round.Measurements[j].Metric == metric {
				readings = append(readings, Reading{round, round.Measurements[j]})
			}
		}
	}
	return readings
}

// countMeasurements returns the number of measurements of a metric in all rounds.
func (rounds Rounds) countMeasurements(metric metrics.Metric) int {
	count := 0
	for i := range rounds {
		measurements := rounds[i].Measurements
		for j := range measurements {
			if measurements[j].Metric == metric {
				count++
			}
		}
	}
	return count
}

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

// CPULost returns the mean of SystemStats.CPULost over the rounds that have CPU statistics, or 0 if none
// does.
func (rounds Rounds) CPULost() float64 {
	var sum, observed float64
	for _, r := range rounds {
		if r.System.CPU != nil {
			sum += r.System.CPULost()
			observed++
		}
	}
	return sum / max(1, observed)
}

// Where returns the readings for which keep returns true.
func (readings Readings) Where(keep func(Reading) bool) Readings {
	return slices.DeleteFunc(slices.Clone(readings), func(r Reading) bool { return !keep(r) })
}

// Of returns the readings of one subject.
func (readings Readings) Of(subject string) Readings {
	return readings.Where(func(r Reading) bool { return r.Subject == subject })
}

// Subjects returns the subjects in the order in which they first appear.
func (readings Readings) Subjects() (names []string) {
	for _, r := range readings {
		if !slices.Contains(names, r.Subject) {
			names = append(names, r.Subject)
		}
	}
	return names
}

// Rounds returns the rounds of the readings. A round with readings of several subjects appears only once.
func (readings Readings) Rounds() (rounds Rounds) {
	for i, r := range readings {
		if i == 0 || r.Round != readings[i-1].Round {
			rounds = append(rounds, *r.Round)
		}
	}
	return rounds
}

// Merged returns the union of the latencies, without the time slices.
func (readings Readings) Merged() *Distribution {
	whole := &Distribution{}
	for _, r := range readings {
		whole.MergeTotals(r.Latency)
	}
	return whole
}

// Values returns the finite single values.
func (readings Readings) Values() (values []float64) {
	for _, r := range readings {
		if r.Value != nil && Finite(*r.Value) != nil {
			values = append(values, *r.Value)
		}
	}
	return values
}

// Median returns the upper median of the single values, or 0 if there are none.
func (readings Readings) Median() float64 {
	if values := readings.Values(); len(values) > 0 {
		return Median(values)
	}
	return 0
}

// Peak returns the reading with the largest single value. ok is false if none has a value.
func (readings Readings) Peak() (peak Reading, ok bool) {
	for _, r := range readings {
		if r.Value == nil {
			continue
		}
		if !ok || *r.Value > *peak.Value {
			peak = r
			ok = true
		}
	}
	return peak, ok
}

// Elapsed returns the total measured time in seconds.
func (readings Readings) Elapsed() (seconds float64) {
	for _, r := range readings.Rounds() {
		seconds += r.Elapsed
	}
	return seconds
}

// StallPeriod is an interval throughout which at least one operation was stalled.
type StallPeriod struct {
	Begin   time.Time
	Seconds float64
}

// Overlaps reports whether a stall lasted into the round, or began in it.
func (r *Round) Overlaps(s StallPeriod) bool {
	roundEnd := r.Start.Add(units.FromSeconds(r.Elapsed))
	stallEnd := s.Begin.Add(units.FromSeconds(s.Seconds))
	return s.Begin.Before(roundEnd) && stallEnd.After(r.Start)
}

// Stalls returns the stall periods, longest first.
func (readings Readings) Stalls() (periods []StallPeriod) {
	for _, r := range readings {
		if r.Latency == nil {
			continue
		}
		for _, s := range MergeStalls(r.Latency.Stalls) {
			begin := r.Start.Add(units.FromSeconds(s.begin()))
			periods = append(periods, StallPeriod{Begin: begin, Seconds: s.Seconds})
		}
	}
	slices.SortStableFunc(periods, func(a, b StallPeriod) int { return cmp.Compare(b.Seconds, a.Seconds) })
	return periods
}

// Log returns up to limit lines of the servers' logs: the most severe line of each round, then the second
// most severe of each, and so on. Lines of the same rank are ordered by the duration that they report,
// longest first.
func (readings Readings) Log(limit int) (lines []string) {
	rounds := readings.Rounds()
	for rank := range MaxLogLines {
		var sameRank []LogLine
		for _, r := range rounds {
			if rank < len(r.System.Log) {
				sameRank = append(sameRank, r.System.Log[rank])
			}
		}
		slices.SortStableFunc(sameRank, func(a, b LogLine) int { return cmp.Compare(b.Seconds, a.Seconds) })
		for _, l := range sameRank {
			lines = append(lines, l.Text)
		}
	}
	return lines[:min(limit, len(lines))]
}

// Mean returns the arithmetic mean, or NaN for no values.
func Mean(values []float64) float64 {
	mean, _ := stats.Mean(values)
	return mean
}

// Median returns the upper median of a non-empty slice.
func Median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }

// Finite returns a pointer to x, or nil if x is NaN or infinite, which JSON cannot represent.
func Finite(x float64) *float64 {
	if math.IsNaN(x) || math.IsInf(x, 0) {
		return nil
	}
	return &x
}
