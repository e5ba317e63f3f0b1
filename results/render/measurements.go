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

// measured is a row a metric, over all rounds of its step.
func measured(run *results.Run, d *drawing) page.Part {
	p := page.Part{Title: "All measurements", Folded: true, Columns: []string{"step and metric", "#p50", "#p99", "#p99.9", "#max", "#rate", "#samples"}}
	var charts []chart
	for _, step := range run.Measured() {
		if d != nil {
			charts = append(charts, stepCharts(run, step)...)
		}
		p.Lines.Add(step.Title(), stepLine(step))
		for _, m := range figuresOf(step) {
			p.Rows = append(p.Rows, append([]string{step.Title() + " " + metricName(m)}, metricCells(m)...))
			if gone := measure.MergedRounds(m.Rounds).DescribeLost(); gone != "" {
				p.Lines.Add(step.Title(), "in addition, "+gone)
			}
		}
	}
	p.Figure = d.draw(charts...)
	return p
}

// memory is the peak memory of each step.
func memory(run *results.Run) page.Part {
	p := page.Part{Title: "Peak memory of a worker process", Folded: true, Columns: []string{"step", "parameters", "#peak memory"}}
	for _, s := range run.Steps {
		if s.Peak > 0 {
			p.Rows = append(p.Rows, []string{s.Title(), s.Load, measure.FormatFixed(float64(s.Peak), measure.Bytes)})
		}
	}
	return p
}

// metricCells are p50, p99, p99.9, longest, rate and operations; of values
// their middle and range alone.
func metricCells(m measure.Measurement) []string {
	s := summarise(m)
	if len(s.distributions) == 0 {
		return []string{medianRange(s.values, m.Unit), "", "", "", "", ""}
	}
	whole := measure.Merged(s.distributions)
	at := func(q float64) string { x := whole.Quantile(q); return figure(&x, m.Unit) }
	return []string{at(.5), at(.99), at(.999), longest(whole, m.Unit), figure(&s.rate, measure.PerSecond), measure.Number(float64(whole.Count()))}
}

// firstTouch tells the first pass of a metric from the later ones.
func firstTouch(t results.FirstTouch) string {
	return fmt.Sprintf("the first round was slower: its median is %s, that of the later ones %s (noise explains up to %s). This volume may be slow where a block is written for the first time; --precondition writes all blocks beforehand",
		figure(&t.First, measure.Seconds), figure(&t.Later, measure.Seconds), figure(&t.Most, measure.Seconds))
}

// stepLine says of a step that measured something what it asks and how often it ran.
func stepLine(s results.Step) string {
	line := strings.TrimPrefix(s.Load+", ", ", ") + measure.Plural(len(s.Measurements[0].Rounds), "round")
	if s.Extended {
		line += " (extended to decide a threshold)"
	}
	if s.Informative {
		line += " (informational)"
	}
	return line
}

// summary is what the rounds of a measurement found.
type summary struct {
	distributions []*measure.Distribution
	values        []float64
	rate          float64 // operations a second, the mean of all rounds
}

func summarise(m measure.Measurement) summary {
	var s summary
	for _, round := range m.Rounds {
		switch {
		case round.Distribution != nil:
			s.distributions = append(s.distributions, round.Distribution)
			if rate := round.Distribution.Rate(round.Elapsed); !math.IsNaN(rate) {
				s.rate += rate / float64(len(m.Rounds))
			}
		case round.Value != nil:
			s.values = append(s.values, *round.Value)
		}
	}
	return s
}

// longest is the longest latency; an operation that did not finish took longer.
func longest(d *measure.Distribution, unit measure.Unit) string {
	most := d.Max()
	if d.Unfinished > 0 {
		return "> " + figure(&most, unit)
	}
	return figure(&most, unit)
}

// figure writes a value of a unit for a person. One that is not known is a dash.
func figure(x *float64, unit measure.Unit) string {
	if x == nil || math.IsNaN(*x) || math.IsInf(*x, 0) {
		return missing
	}
	if unit == measure.BytesPerSecond { // as data sheets and thresholds give it
		return measure.Number(*x/1e6) + " MB/s"
	}
	return measure.FormatFixed(*x, unit)
}

// medianRange writes the median of single values with their range.
func medianRange(values []float64, unit measure.Unit) string {
	if len(values) == 0 {
		return missing
	}
	middle, least, most := measure.Median(values), slices.Min(values), slices.Max(values)
	if least == most {
		return figure(&middle, unit)
	}
	return fmt.Sprintf("%s (%s to %s)", figure(&middle, unit), figure(&least, unit), figure(&most, unit))
}

// spaced writes a size exactly, with a space before its unit: 1 KiB, 2300 B.
func spaced(size measure.Size) string {
	text := size.String()
	digits := strings.TrimRight(text, "KMGTiB")
	return digits + " " + text[len(digits):]
}
