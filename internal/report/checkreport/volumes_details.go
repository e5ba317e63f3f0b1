package checkreport

// This file has the charts and the details of several volumes. The volumes share each of them.

import (
	"cmp"
	"slices"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/report"
	"storebench/internal/report/page"
	"storebench/internal/report/plot"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
	"storebench/internal/text/units"
)

// charts returns the fsyncs by percentile and the block writes over time, with a line for each volume. With more volumes than colors,
// the worst ones get the lines.
func (r volumesBuilder) charts() []page.Chart {
	shown := slices.Clone(r.volumes)
	if len(shown) > page.PaletteSize {
		slices.SortStableFunc(shown, func(a, b Builder) int { return int(b.Verdict.Status - a.Verdict.Status) })
		shown = shown[:page.PaletteSize]
	}
	fsyncs := plot.NewPercentileChart("fsync by percentile")
	overTime := r.Worst.timeAxis().NewChart("Slowest block write over time", units.Seconds)
	overTime.Log = true
	overTime.Note = "The steps and the shaded times are those of " + r.Worst.Run.Name + "."
	plot.AddThresholds(overTime, r.Worst.Run.Thresholds, string(metrics.BlockWrite)+"."+profiles.StatMax, "max")
	for i, v := range shown {
		color := page.SeriesColor(i)
		if latencies := v.operationRow(metrics.Fsync).Latencies; latencies.Attempted() > 1 {
			fsyncs.AddSeries(plot.PercentileCurve(v.Run.Name, color, latencies))
		}
		overTime.AddSeries(v.timeAxis().MaxSeries(v.Run.Name, color, v.Run.Rounds.Readings(metrics.BlockWrite)))
	}
	return plot.ChartsOf(fsyncs, overTime)
}

// detailParts returns the folded parts.
func (r volumesBuilder) detailParts() (parts []page.Part) {
	for _, same := range r.problemsOfAll() {
		if worst := same[0]; worst.Outcome != evaluate.NotMeasured {
			parts = append(parts, titledWith(worst.volume.Run.Name, worst.volume.problemPart(worst.Finding)))
		}
	}
	parts = append(parts, r.latencyPart(), r.allChecksPart(), r.sharingPart(),
		RecoveryPart(r.Worst.recovery, "these volumes"), r.Worst.serverLossPart())
	var histograms []page.Part
	for _, v := range r.volumes {
		parts = append(parts, titledWith(v.Run.Name, v.timelinePart()))
		histograms = append(histograms, titledWith(v.Run.Name, v.histogramsPart()))
	}
	parts = append(parts,
		r.measurementsPart(),
		page.BulletList("What was not tested", r.notes(Builder.notTested)...),
		page.BulletList("More notes", r.notes(Builder.otherNotes)...),
		r.environmentPart())
	return append(page.Fold(parts...), histograms...)
}

// titledWith adds the name of a volume to the title of its part.
func titledWith(name string, p page.Part) page.Part {
	p.Title += " on " + name
	return p
}

// latencyPart returns the latencies of all volumes, with those of one operation next to each other.
func (r volumesBuilder) latencyPart() page.Part {
	p := page.Part{Title: "Latency distributions", Columns: []string{"Latency (ms)", "volume", "#p50", "#p99", "#max"}, KeepTogether: true}
	names := r.shortNames()
	for _, m := range report.Operations() {
		title := m.Title()
		for i, v := range r.volumes {
			row := v.operationRow(m)
			if row.Latencies.Attempted() == 0 {
				continue
			}
			var outcome page.CheckResult
			if f := v.worstOf(m); f != nil {
				outcome = v.OutcomeOf(*f)
			}
			text := prose.FormatPercentiles(row.Percentiles)
			p.Rows = append(p.Rows, []string{title, names[i], text.P50, text.P99, text.Max})
			p.Outcomes = append(p.Outcomes, outcome)
			p.Histograms = append(p.Histograms, report.HistogramOf(row.Latencies, i))
			title = ""
		}
	}
	return p
}

// allChecksPart returns a row for each check, with a column for each volume.
func (r volumesBuilder) allChecksPart() page.Part {
	p := page.Part{Title: "All checks", Columns: []string{"All checks", "threshold"}, Footnote: r.Worst.describePromise()}
	var all []otherProblem
	names := r.shortNames()
	for i, v := range r.volumes {
		p.Columns = append(p.Columns, "#"+names[i])
		for _, f := range v.rowFindings() {
			all = append(all, otherProblem{Finding: f, volume: v})
		}
	}
	for _, same := range results.GroupBy(all, func(o otherProblem) findingKey { return StatisticKey(o.Finding) }) {
		worst := slices.MinFunc(same, func(a, b otherProblem) int { return evaluate.BySeverity(a.Finding, b.Finding) })
		title, _, threshold := worst.volume.checkCells(worst.Finding)
		row := []string{title, threshold}
		for _, v := range r.volumes {
			var result string
			if i := slices.IndexFunc(same, func(o otherProblem) bool { return o.volume.Run == v.Run }); i >= 0 {
				_, result, _ = v.checkCells(same[i].Finding)
			}
			row = append(row, result)
		}
		p.Rows = append(p.Rows, row)
		p.Outcomes = append(p.Outcomes, worst.volume.OutcomeOf(worst.Finding))
	}
	return p
}

// measurementsPart returns a row for each metric and scope, with a column for each volume.
func (r volumesBuilder) measurementsPart() page.Part {
	p := page.Part{Title: "All measurements", Columns: []string{"metric"}, Footnote: "A latency has its p50, p99 and max."}
	names := r.shortNames()
	for i, v := range r.volumes {
		p.Columns = append(p.Columns, "#"+names[i])
		for _, m := range v.Run.Rounds.Metrics() {
			for _, scope := range v.Run.Rounds.Readings(m).Scopes() {
				name := prose.WithDetail(string(m), scope)
				row := slices.IndexFunc(p.Rows, func(cells []string) bool { return cells[0] == name })
				if row < 0 {
					row = len(p.Rows)
					p.Rows = append(p.Rows, append([]string{name}, make([]string, len(r.volumes))...))
				}
				p.Rows[row][1+i] = summarizeMeasurement(v.Run, m, scope)
			}
		}
	}
	return p
}

// summarizeMeasurement returns the value of a metric for a scope, or the p50, p99 and max of a latency.
func summarizeMeasurement(run *results.Run, m metrics.Metric, scope string) string {
	if value := evaluate.ValueInScope(run, m, scope); value != nil {
		return prose.FormatMetric(m, *value, m.Unit())
	}
	text := prose.FormatPercentiles(run.Rounds.Readings(m).Of(scope).Percentiles())
	return withMillis(text.P50 + " / " + text.P99 + " / " + text.Max)
}

// sharingPart returns what each volume has while the others are idle, and while they are busy too.
func (r volumesBuilder) sharingPart() page.Part {
	p := page.Part{
		Title: "Alone and together", Columns: []string{"volume"},
		Footnote: "The throughput is that for the workload's mix of reads and writes.",
	}
	if r.combined == nil {
		return page.Part{}
	}
	for _, name := range r.shortNames() {
		p.Rows = append(p.Rows, []string{name})
	}
	for _, c := range r.combined {
		format := func(value float64, atLeast bool) string {
			if atLeast {
				return "≥ " + prose.FormatCapacity(c.Metric, value)
			}
			return prose.FormatCapacity(c.Metric, value)
		}
		p.Columns = append(p.Columns, "#alone", "#together")
		for i, v := range c.Volumes {
			p.Rows[i] = append(p.Rows[i], format(v.Alone, v.AloneAtLeast), format(v.Together, v.TogetherAtLeast))
		}
	}
	return p
}

// environmentPart has each line on the volumes and their machines once, after the names of those that have it unless all do.
func (r volumesBuilder) environmentPart() page.Part {
	p := page.Part{Title: "Volumes, machines and settings"}
	var names []string
	values := map[string][]scopedText{}
	for _, v := range r.volumes {
		var name string // a line without one continues the previous line
		for _, line := range v.environment() {
			name = cmp.Or(line.Name, name)
			names = append(names, name)
			values[name] = append(values[name], scopedText{v.Run.Name, line.Value})
		}
	}
	for _, name := range prose.Unique(names) {
		lines := eachOnce(values[name], r.nameUnlessAll)
		p.Lines.Add(name, lines[0])
		p.Lines.Add("", lines[1:]...)
	}
	return p
}

// nameUnlessAll joins the names of some volumes, or returns "" if those are all.
func (r volumesBuilder) nameUnlessAll(names []string) string {
	if len(names) == len(r.volumes) {
		return ""
	}
	return page.JoinNames(names)
}
