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

// latencyChart plots p50, p99 and max over time, beside the stall probe. The elements of lines are not connected.
func (a *timeAxis) latencyChart(title string, lines ...measure.Readings) *chart {
	c := a.newChart(title, units.Seconds)
	c.Log = true
	c.Tall = true
	c.note = "Where a point has fewer than 100 operations, p99 is the max and covers it."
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
	probe := a.maxSeries("stall probe (a small synced write)", "ink", a.rec.Rounds.Readings(metrics.IOStall))
	probe.Style = pointsOnly
	c.addSeries(p50, p99, highest, probe)
	return c
}

// splitAtGaps returns the windows of each line, split where nothing was measured for a tenth of the run. A line across
// such a gap would look like a gradual change.
func (a *timeAxis) splitAtGaps(lines []measure.Readings) (parts [][]measure.Window) {
	for _, readings := range lines {
		previous := math.Inf(-1)
		for _, w := range readings.Windows(a.Origin, a.window()) {
			if w.At-previous > (a.To-a.From)/10 {
				parts = append(parts, nil)
			}
			parts[len(parts)-1] = append(parts[len(parts)-1], w)
			previous = w.At
		}
	}
	return parts
}

// maxSeries plots the max latency of readings.
func (a *timeAxis) maxSeries(label, color string, readings measure.Readings) series {
	s := series{Label: label, Color: color, Style: thinLine}
	for _, w := range readings.Windows(a.Origin, a.window()) {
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

// stepsChart plots the main latency of whichever step was running, which is its first in the order of a report.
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
		lines[len(lines)-1] = append(lines[len(lines)-1], round.Readings(m)...)
		if m == metrics.BlockWrite || m == metrics.PublishAck {
			names = append(names, fmt.Sprintf("%s in step %s", m.Title(), r.Step))
		}
	}
	c := a.latencyChart("Latency over time", lines...)
	c.addSeries(a.maxSeries("get, max", seriesColor(2), a.rec.Rounds.Readings(metrics.Get)))
	c.note = withDetail("Each step shows the latency of its own operation", strings.Join(unique(names), ", ")) + ". " + c.note
	return c
}

// measuresSingleOperations reports whether m times single operations, rather than a whole event such as the start of a cluster.
func measuresSingleOperations(m metrics.Metric) bool {
	return m == metrics.Election || m.Is(metrics.Histogram) && !m.Is(metrics.Elapsed)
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

// deviceChart plots the device's latency by type of request, which tells slow reads from slow writes and flushes.
func (a *timeAxis) deviceChart() *chart {
	c := a.newChart("Device latency by type of request", units.Seconds)
	c.Log = true
	c.note = "The mean of each round, as in iostat's w_await, r_await and f_await. An fsync waits for the flush. " +
		"The steps write-iops and throughput fill the queue on purpose."
	for i, request := range []struct {
		name    string
		latency func(*measure.Device) float64
	}{
		{"write", func(d *measure.Device) float64 { return d.WriteSeconds }},
		{"read", func(d *measure.Device) float64 { return d.ReadSeconds }},
		{"flush", func(d *measure.Device) float64 { return d.FlushSeconds }},
	} {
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

// sampledSeries plots the samples behind the values of a metric. combine reduces those of one window to a point.
func (a *timeAxis) sampledSeries(label, color string, m metrics.Metric, combine func([]float64) float64) series {
	type sample struct{ at, value float64 }
	var samples []sample
	for _, r := range a.rec.Rounds.Readings(m) {
		if r.Series == nil {
			continue
		}
		for i, value := range r.Series.Values {
			samples = append(samples, sample{a.rec.Since(r.Start) + (float64(i)+0.5)*r.Series.Interval, value})
		}
	}
	s := series{Label: label, Color: color}
	for _, window := range results.GroupBy(samples, func(s sample) float64 { return math.Floor(s.at / a.window()) }) {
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
			s.add(a.rec.Since(r.Start)+r.Elapsed/2, *r.Value)
		}
	}
	return s
}
