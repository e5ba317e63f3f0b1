package plot

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"storebench/internal/profiles/metrics"
	"storebench/internal/report/page"
	"storebench/internal/report/prose"
	"storebench/internal/results/measure"
	"storebench/internal/text/units"
)

// latencyChart plots p50, p99 and max over time, with the latency of the stall probe. Each element of lines
// is drawn as a separate segment, not connected to the others.
func (a *TimeAxis) latencyChart(title string, lines ...measure.Readings) *page.Chart {
	c := a.NewChart(title, units.Seconds)
	c.Log = true
	p50 := page.Series{Label: "p50", Color: page.SeriesColor(0)}
	p99 := page.Series{Label: "p99", Color: page.SeriesColor(1)}
	highest := page.Series{Label: "max", Color: page.SeriesColor(3), Style: page.ThinLine}
	for _, line := range a.splitAtGaps(lines) {
		for _, w := range line {
			if w.P50 > 0 {
				p50.Add(w.At, w.P50)
				p99.Add(w.At, w.P99)
			}
			highest.Add(w.At, w.Max)
		}
		p50.EndLine()
		p99.EndLine()
		highest.EndLine()
	}
	probe := a.MaxSeries("stall probe (a small synced write)", page.InkColor, a.rec.Rounds.Readings(metrics.IOStall))
	probe.Style = page.PointsOnly
	c.AddSeries(p50, p99, highest, probe)
	return c
}

// splitAtGaps returns the windows of each line, split where nothing was measured for a tenth of the run. A
// line across such a gap would look like a gradual change.
func (a *TimeAxis) splitAtGaps(lines []measure.Readings) (segments [][]measure.Window) {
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

// MaxSeries plots the max latency of readings.
func (a *TimeAxis) MaxSeries(label, color string, readings measure.Readings) page.Series {
	s := page.Series{Label: label, Color: color, Style: page.ThinLine}
	for _, w := range readings.Windows(a.Origin, a.windowSeconds()) {
		s.Add(w.At, w.Max)
	}
	return s
}

// MetricChart plots one latency through all its rounds.
func (a *TimeAxis) MetricChart(m metrics.Metric) *page.Chart {
	readings := a.rec.Rounds.Readings(m)
	if len(readings) == 0 {
		return &page.Chart{}
	}
	return a.latencyChart("Latency of "+m.Title()+" over time", readings)
}

// FsyncsChart plots the fsyncs of the whole run: on the idle volume, under load, and of the stall probe in between.
func (a *TimeAxis) FsyncsChart() *page.Chart {
	underLoad := a.rec.Rounds.Readings(metrics.FsyncUnderLoad)
	if len(underLoad) == 0 {
		return &page.Chart{}
	}
	var lines []measure.Readings // one for each round, in order of time
	for _, r := range slices.Concat(a.rec.Rounds.Readings(metrics.Fsync), underLoad) {
		lines = append(lines, measure.Readings{r})
	}
	slices.SortFunc(lines, func(a, b measure.Readings) int { return a[0].Start.Compare(b[0].Start) })
	c := a.latencyChart("fsync over time", lines...)
	c.Note = "The long line is under the workload, whose own writeback also makes fsyncs wait."
	return c
}

// StepsChart plots the main latency of whichever step was running. A step's main latency is its first in the
// order of a report. The line breaks where the metric changes.
func (a *TimeAxis) StepsChart() *page.Chart {
	var lines []measure.Readings
	var previous metrics.Metric
	var names []string
	for _, r := range a.stepRounds() {
		round := measure.Rounds{r}
		i := slices.IndexFunc(round.Metrics(), isMainLatency)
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
	c.AddSeries(a.MaxSeries("get, max", page.SeriesColor(2), a.rec.Rounds.Readings(metrics.Get)))
	examples := strings.Join(prose.Unique(names), ", ")
	c.Note = prose.WithDetail("Each step shows the latency of its own operation", examples) + "."
	return c
}

// isMainLatency reports whether m can be the latency of a step's own operation.
func isMainLatency(m metrics.Metric) bool {
	return m != metrics.FsyncUnderLoad && MeasuresSingleOperations(m)
}

// MeasuresSingleOperations reports whether m is the latency of single operations, rather than the duration of
// a whole event such as the start of a cluster.
func MeasuresSingleOperations(m metrics.Metric) bool {
	if m == metrics.Election { // marked as Elapsed, but each Raft group contributes a sample
		return true
	}
	return m.Is(metrics.Histogram) && !m.Is(metrics.Elapsed)
}

// ServersChart plots the max of a latency for each server.
func (a *TimeAxis) ServersChart(m metrics.Metric) *page.Chart {
	c := a.NewChart("Max "+m.Title()+" over time, by server", units.Seconds)
	readings := a.rec.Rounds.Readings(m)
	for i, scope := range readings.Scopes() {
		c.AddSeries(a.MaxSeries(scope, page.SeriesColor(i), readings.Of(scope)))
	}
	return c
}

// DeviceChart plots the device's latency by type of request, to distinguish slow reads, writes and flushes.
func (a *TimeAxis) DeviceChart() *page.Chart {
	c := a.NewChart("Device latency by type of request", units.Seconds)
	c.Log = true
	c.Note = "The mean of each round, as in iostat's w_await, r_await and f_await. An fsync waits for the flush. " +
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
		s := page.Series{Label: request.name, Color: page.SeriesColor(i), Style: page.BoldLine}
		for _, r := range a.stepRounds() {
			if d := r.System.Device; d != nil && request.latency(d) > 0 {
				s.Add(a.spanOf(r).From, request.latency(d))
				s.Add(a.spanOf(r).To, request.latency(d))
				s.EndLine()
			}
		}
		c.AddSeries(s)
	}
	return c
}
