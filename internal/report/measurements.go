package report

import (
	"fmt"
	"slices"
	"strings"

	"storebench/internal/profiles/metrics"
	"storebench/internal/report/page"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/measure"
	"storebench/internal/text/units"
)

// NewMeasurementsPart returns an empty table of measurements. In a benchmark, settings are the headers of the
// leading columns, which identify the test case of each row.
func NewMeasurementsPart(title string, settings ...string) page.Part {
	return page.Part{
		Title: title, Columns: append(settings, "metric", "#p50", "#p99", "#p99.9", "#max", "#samples"), KeepTogether: true,
		Footnote: "A metric that is no latency has its value under p50.",
	}
}

// AddMeasurements adds a row to p for each metric and scope of a run, except for the metrics for which
// shownElsewhere is true. Each row begins with settings.
func AddMeasurements(p *page.Part, run *results.Run, shownElsewhere func(metrics.Metric) bool, settings ...string) {
	for _, m := range slices.DeleteFunc(run.Rounds.Metrics(), shownElsewhere) {
		ofMetric := run.Rounds.Readings(m)
		for _, scope := range ofMetric.Scopes() {
			name := prose.WithDetail(string(m), scope)
			readings := ofMetric.Of(scope)
			cells := measurementCells(m, readings, evaluate.ValueInScope(run, m, scope))
			p.Rows = append(p.Rows, slices.Concat(settings, []string{name}, cells))
			if lost := readings.Merged().DescribeLost(); lost != "" {
				p.Footnote += fmt.Sprintf(" %s: %s.", prose.WithDetail(name, strings.Join(settings, ", ")), lost)
			}
		}
	}
}

// measurementCells returns p50, p99, p99.9, max and the number of samples. A metric with one value per round has its
// value, which may be nil, in place of the p50. It has no p99, and its samples are the rounds.
func measurementCells(m metrics.Metric, readings measure.Readings, value *float64) []string {
	format := func(x float64) string { return prose.FormatMetric(m, x, m.Unit()) }
	if values := readings.Values(); len(values) > 0 {
		rounds := units.Comma(int64(len(values)))
		shown := prose.Missing
		if value != nil {
			shown = format(*value)
		}
		return []string{shown, "", "", format(slices.Max(values)), rounds}
	}
	p := readings.Percentiles()
	cell := func(x *float64, q float64) string {
		switch {
		case x == nil:
			return prose.Missing
		case p.LowerBound(q):
			return "> " + format(*x)
		}
		return format(*x)
	}
	return []string{cell(p.P50, .5), cell(p.P99, .99), cell(p.P999, .999), cell(p.Max, 1), units.Comma(p.Count)}
}

// StepNotes returns the warnings of the rounds, and what the time limit cut short. Each text appears once,
// after the steps that have it. name returns the display name of a step.
func StepNotes(rec *results.Recording, name func(step string) string) (lines []string) {
	type note struct{ step, text string }
	var notes []note
	for _, r := range rec.Rounds {
		for _, warning := range r.Warnings {
			notes = append(notes, note{name(r.Step), warning})
		}
	}
	for _, in := range rec.Incidents {
		if in.Kind == results.OutOfTime {
			notes = append(notes, note{name(in.Step), in.Detail})
		}
	}
	for _, same := range results.GroupBy(prose.Unique(notes), func(n note) string { return n.text }) {
		var steps []string
		for _, n := range same {
			steps = append(steps, n.step)
		}
		lines = append(lines, strings.Join(steps, ", ")+": "+same[0].text)
	}
	return lines
}
