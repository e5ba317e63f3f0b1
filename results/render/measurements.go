package render

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"storebench/internal/page"
	"storebench/results"
	"storebench/results/measure"
)

// measurementsPart returns a row per metric, over all rounds of its step.
func measurementsPart(run *results.Run, figures *chartSet) page.Part {
	p := page.Part{Title: "All measurements", Folded: true, Columns: []string{"step and metric", "#p50", "#p99", "#p99.9", "#max", "#rate", "#samples"}}
	var charts []chart
	for _, step := range run.Measured() {
		if figures != nil {
			charts = append(charts, stepCharts(run, step)...)
		}
		p.Lines.Add(step.Title(), describeStep(step))
		for _, m := range step.Measurements {
			if m.Kind == measure.Part { // shown in its own table
				continue
			}
			p.Rows = append(p.Rows, append([]string{step.Title() + " " + metricName(m)}, metricCells(m)...))
			if lost := measure.MergedRounds(m.Rounds).DescribeLost(); lost != "" {
				p.Lines.Add(step.Title(), "not in the table: "+lost)
			}
		}
	}
	p.Figure = figures.add(charts...)
	return p
}

// memoryPart returns the peak memory of each step.
func memoryPart(run *results.Run) page.Part {
	p := page.Part{Title: "Peak worker memory", Folded: true, Columns: []string{"step", "parameters", "#peak memory"}}
	for _, s := range run.Steps {
		if s.PeakMemory > 0 {
			p.Rows = append(p.Rows, []string{s.Title(), s.Load, formatBytes(s.PeakMemory)})
		}
	}
	return p
}

// describeStep returns the load and round count of a step that has measurements.
func describeStep(s results.Step) string {
	line := strings.TrimPrefix(s.Load+", ", ", ") + measure.Plural(len(s.Measurements[0].Rounds), "round")
	if s.Informative {
		line += " (informational)"
	}
	return line
}

// metricCells returns p50, p99, p99.9, max, rate and sample count. For a measurement of single
// values, only the first cell is filled, with their median and range.
func metricCells(m measure.Measurement) []string {
	if len(measure.Distributions(m.Rounds)) == 0 {
		return []string{medianAndRange(roundValues(m), m.Unit), "", "", "", "", ""}
	}
	d := measure.MergedRounds(m.Rounds)
	quantile := func(q float64) string { return formatValue(d.Quantile(q), m.Unit) }
	return []string{quantile(.5), quantile(.99), quantile(.999), formatMax(d, m.Unit), formatValue(meanRate(m), measure.PerSecond), measure.Number(float64(d.Count()))}
}

func medianAndRange(values []float64, unit measure.Unit) string {
	if len(values) == 0 {
		return missing
	}
	low, high := slices.Min(values), slices.Max(values)
	text := formatValue(measure.Median(values), unit)
	if low != high {
		text += fmt.Sprintf(" (%s to %s)", formatValue(low, unit), formatValue(high, unit))
	}
	return text
}

// roundValues returns the values of the rounds that have a single value and no distribution.
func roundValues(m measure.Measurement) (values []float64) {
	for _, r := range m.Rounds {
		if r.Distribution == nil && r.Value != nil {
			values = append(values, *r.Value)
		}
	}
	return values
}

// meanRate returns the operations per second, averaged over all rounds.
func meanRate(m measure.Measurement) (mean float64) {
	for _, r := range m.Rounds {
		if r.Distribution == nil {
			continue
		}
		if rate := r.Distribution.Rate(r.Elapsed); !math.IsNaN(rate) {
			mean += rate / float64(len(m.Rounds))
		}
	}
	return mean
}

// roundsPart returns a row per round and metric of a benchmark, with the host's load during the round.
func roundsPart(run *results.Run) page.Part {
	p := page.Part{Title: "Rounds", Folded: true, Columns: []string{"step and metric", "#start", "#duration", "#samples", "#p50", "#p99", "#max", "#CPU contention", "#I/O pressure", "#device util"}}
	for step, m := range run.Measurements() {
		if m.Kind == measure.Part {
			continue
		}
		for _, round := range m.Rounds {
			row := []string{step.Title() + " " + metricName(m), formatSeconds(round.Start.Sub(run.Started).Seconds()), formatSeconds(round.Elapsed)}
			p.Rows = append(p.Rows, append(append(row, roundCells(round, m.Unit)...), contextCells(round.Context)...))
		}
	}
	return p
}

// roundCells returns the sample count, p50, p99 and max of a round. A single value takes the place of p50.
func roundCells(r measure.Round, unit measure.Unit) []string {
	if d := r.Distribution; d != nil {
		return []string{measure.Number(float64(d.Count())), formatValue(d.Quantile(.5), unit), formatValue(d.Quantile(.99), unit), formatMax(d, unit)}
	}
	var value string
	if r.Value != nil {
		value = formatOptional(r.Value, unit)
	}
	return []string{"", value, "", ""}
}

// contextCells returns CPU contention, I/O pressure (PSI) and device utilization as percentages.
func contextCells(c measure.Context) []string {
	cells := []string{"", "", ""}
	percent := func(x float64) string { return fmt.Sprintf("%.0f%%", 100*x) }
	if c.CPU != nil {
		cells[0] = percent(c.CPULost())
	}
	if c.Pressure != nil {
		cells[1] = percent(c.Pressure.IO)
	}
	if c.Device != nil {
		cells[2] = percent(c.Device.Busy)
	}
	return cells
}
