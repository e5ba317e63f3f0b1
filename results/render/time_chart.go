package render

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"storebench/internal/metrics"
	"storebench/internal/units"
	"storebench/results"
	"storebench/results/measure"
)

// latencyChart plots p50, p99 and max over time, with the latency of the stall probe. Each element of lines
// is drawn as a separate segment, not connected to the others.
func (a *timeAxis) latencyChart(title string, lines ...measure.Readings) *chart {
	c := a.newChart(title, units.Seconds)
	c.Log = true
	c.Tall = true
	p50 := series{Label: "p50", Color: seriesColor(0)}
	p99 := series{Label: "p99", Color: seriesColor(1)}
	highest := series{Label: "max", Color: seriesColor(3), Style: thinLine}
	for _, line := range a.splitAtGaps(lines) {
		for _, w := range line {
			if w.P50 > 0 {
				p50.add(w.At, w.P50)
				p99.add(w.At, w.P99)
			}
			highest.add(w.At, w.Max)
		}
		p50.endLine()
		p99.endLine()
		highest.endLine()
	}
	probe := a.maxSeries("stall probe (a small synced write)", inkColor, a.rec.Rounds.Readings(metrics.IOStall))
	probe.Style = pointsOnly
	c.addSeries(p50, p99, highest, probe)
	return c
}

// splitAtGaps returns the windows of each line, split where nothing was measured for a tenth of the run. A
// line across such a gap would look like a gradual change.
func (a *timeAxis) splitAtGaps(lines []measure.Readings) (segments [][]measure.Window) {
	maxGap := (a.To - a.From) / 10
	for _, readings := range lines {
		previous := math.Inf(-1) // so that each line starts a segment
		for _, w := range readings.Windows(a.Origin, a.windowSeconds()) {
			if w.At-previous > maxGap {
				segments = append(segments, nil)
			}
			last := len(segments) - 1
			segments[last] = append(segments[last], w)
			previous = w.At
		}
	}
	return segments
}

// maxSeries plots the max latency of readings.
func (a *timeAxis) maxSeries(label, color string, readings measure.Readings) series {
	s := series{Label: label, Color: color, Style: thinLine}
	for _, w := range readings.Windows(a.Origin, a.windowSeconds()) {
		s.add(w.At, w.Max)
	}
	return s
}

// metricChart plots one latency through all its rounds.
func (a *timeAxis) metricChart(m metrics.Metric) *chart {
	readings := a.rec.Rounds.Readings(m)
	if len(readings) == 0 {
		return &chart{}
	}
	return a.latencyChart("Latency of "+chartLabel(m)+" over time", readings)
}

// stepsChart plots the main latency of whichever step was running. A step's main latency is its first in the
// order of a report. The line breaks where the metric changes.
func (a *timeAxis) stepsChart() *chart {
	var lines []measure.Readings
	var previous metrics.Metric
	var names []string
	for _, r := range a.stepRounds() {
		round := measure.Rounds{r}
		i := slices.IndexFunc(round.Metrics(), measuresSingleOperations)
		if i < 0 {
			continue
		}
		m := round.Metrics()[i]
		if m != previous {
			lines = append(lines, nil)
		}
		previous = m
		last := len(lines) - 1
		lines[last] = append(lines[last], round.Readings(m)...)
		if m == metrics.BlockWrite || m == metrics.PublishAck {
			names = append(names, fmt.Sprintf("%s in step %s", m.Title(), r.Step))
		}
	}
	c := a.latencyChart("Latency over time", lines...)
	c.addSeries(a.maxSeries("get, max", seriesColor(2), a.rec.Rounds.Readings(metrics.Get)))
	examples := strings.Join(unique(names), ", ")
	c.note = withDetail("Each step shows the latency of its own operation", examples) + "."
	return c
}

// measuresSingleOperations reports whether m is the latency of single operations, rather than the duration of
// a whole event such as the start of a cluster.
func measuresSingleOperations(m metrics.Metric) bool {
	if m == metrics.Election { // marked as Elapsed, but each Raft group contributes a sample
		return true
	}
	return m.Is(metrics.Histogram) && !m.Is(metrics.Elapsed)
}

// serversChart plots the max of a latency for each server.
func (a *timeAxis) serversChart(m metrics.Metric) *chart {
	c := a.newChart("Max "+m.Title()+" over time, by server", units.Seconds)
	readings := a.rec.Rounds.Readings(m)
	for i, subject := range readings.Subjects() {
		c.addSeries(a.maxSeries(subject, seriesColor(i), readings.Of(subject)))
	}
	return c
}

// deviceChart plots the device's latency by type of request, to distinguish slow reads, writes and flushes.
func (a *timeAxis) deviceChart() *chart {
	c := a.newChart("Device latency by type of request", units.Seconds)
	c.Log = true
	c.note = "The mean of each round, as in iostat's w_await, r_await and f_await. An fsync waits for the flush. " +
		"The steps write-iops and throughput fill the queue on purpose."
	requests := []struct {
		name    string
		latency func(*measure.Device) float64
	}{
		{"write", func(d *measure.Device) float64 { return d.WriteSeconds }},
		{"read", func(d *measure.Device) float64 { return d.ReadSeconds }},
		{"flush", func(d *measure.Device) float64 { return d.FlushSeconds }},
	}
	for i, request := range requests {
		s := series{Label: request.name, Color: seriesColor(i), Style: boldLine}
		for _, r := range a.stepRounds() {
			if d := r.System.Device; d != nil && request.latency(d) > 0 {
				s.add(a.spanOf(r).From, request.latency(d))
				s.add(a.spanOf(r).To, request.latency(d))
				s.endLine()
			}
		}
		c.addSeries(s)
	}
	return c
}

// sampledSeries plots the samples that a metric took during its rounds. combine reduces the samples of one
// window to a point.
func (a *timeAxis) sampledSeries(label, color string, m metrics.Metric, combine func([]float64) float64) series {
	type sample struct{ at, value float64 }
	var samples []sample
	for _, r := range a.rec.Rounds.Readings(m) {
		if r.Series == nil {
			continue
		}
		for i, value := range r.Series.Values {
			middleOfInterval := a.rec.Since(r.Start) + (float64(i)+0.5)*r.Series.Interval
			samples = append(samples, sample{at: middleOfInterval, value: value})
		}
	}
	s := series{Label: label, Color: color}
	windowIndex := func(s sample) float64 { return math.Floor(s.at / a.windowSeconds()) }
	for _, window := range results.GroupBy(samples, windowIndex) {
		var values []float64
		for _, sample := range window {
			values = append(values, sample.value)
		}
		s.add(window[0].at, combine(values))
	}
	return s
}

// roundSeries plots the value of a metric as one point per round.
func (a *timeAxis) roundSeries(label, color string, m metrics.Metric) series {
	s := series{Label: label, Color: color, Style: pointsOnly}
	for _, r := range a.rec.Rounds.Readings(m) {
		if r.Value != nil {
			middleOfRound := a.rec.Since(r.Start) + r.Elapsed/2
			s.add(middleOfRound, *r.Value)
		}
	}
	return s
}
