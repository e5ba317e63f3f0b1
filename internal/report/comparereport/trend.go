package comparereport

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"storebench/internal/report"
	"storebench/internal/report/checkreport"
	"storebench/internal/report/page"
	"storebench/internal/report/plot"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/compare"
	"storebench/internal/text/units"
)

// trendBuilder builds the report of a history.
type trendBuilder struct{ *compare.Trend }

// OfTrend returns the report of a history.
func OfTrend(trend *compare.Trend) report.Report {
	t := trendBuilder{trend}
	p := page.Page{Title: "Trend", Stamp: stampOfTrend(trend), Scope: t.scope(), Answer: t.answer(), Figures: t.figures()}
	latest := page.Part{Title: "Latest runs"}
	for i, v := range t.Volumes {
		const maxShownVolumes = 4
		charts := page.Part{Title: v.Name, Charts: plot.ChartsOf(TrendCharts(v)...)}
		if i >= maxShownVolumes {
			charts.Visibility = page.Folded
		}
		p.Parts = append(p.Parts, charts, trendTable(v))
		latest.Lines.Add("", v.Name+": "+describeLatest(v))
		if v.Latest().Gate.Status == results.Fail {
			p.Status = results.Fail.String()
			p.Answer[0].Name = "REGRESSED"
		}
	}
	p.Parts = append(p.Parts, latest, page.BulletList("Warnings", checkreport.UnreadableWarning(t.Unreadable)))
	return report.Report{Page: p, Summary: trend, Records: t.records()}
}

// figures returns the latest verdict of the first volumes.
func (t trendBuilder) figures() (figures []page.Figure) {
	const maxFigures = 4
	for _, v := range t.Volumes[:min(len(t.Volumes), maxFigures)] {
		latest := v.Latest()
		figures = append(figures, page.Figure{
			Name: v.Name, Value: prose.StatusLabel(latest.Verdict), Status: latest.Verdict.String(),
			Note: page.JoinNonEmpty("on "+prose.FormatDate(latest.Started), trendNote(latest)),
		})
	}
	return figures
}

// answer names every volume whose latest run failed, that has not recovered from a regression, or whose latest run was
// not compared. It then lists the volumes by their latest verdict.
func (t trendBuilder) answer() (lines page.Lines) {
	var failed, regressed, possiblyRegressed, notCompared, unchanged []string
	for _, v := range t.Volumes {
		first, found := v.RegressedSince()
		since := v.Name + " since " + prose.FormatDate(first.Started)
		g := checkreport.Gate{Gate: v.Latest().Gate}
		if v.Latest().Verdict == results.Fail && g.Status != results.Fail {
			failed = append(failed, v.Name)
		}
		switch {
		case found && g.Status == results.Fail:
			regressed = append(regressed, since)
		case found:
			possiblyRegressed = append(possiblyRegressed, since)
		case v.Latest().Regressed(): // CPU contention may explain it
			possiblyRegressed = append(possiblyRegressed, v.Name)
		case !g.HasBaseline() || !g.HasCompared():
			notCompared = append(notCompared, v.Name)
		default:
			unchanged = append(unchanged, v.Name)
		}
	}
	texts := []string{
		prose.WithPrefix("Failure in the latest run of ", page.JoinNames(failed)),
		prose.WithPrefix("Regression in ", strings.Join(regressed, ", ")),
		prose.WithPrefix("Possible regression in ", strings.Join(possiblyRegressed, ", ")),
		prose.WithPrefix("No regression in ", strings.Join(unchanged, ", ")),
		prose.WithPrefix("No comparison for the latest run of ", strings.Join(notCompared, ", ")),
	}
	lines.Add("Result", prose.Sentences(texts...))

	var verdicts []string
	latestVerdict := func(v compare.VolumeTrend) results.Status { return v.Latest().Verdict }
	for _, same := range results.GroupBy(t.Volumes, latestVerdict) {
		var names []string
		for _, v := range same {
			names = append(names, v.Name)
		}
		verdicts = append(verdicts, prose.StatusLabel(same[0].Latest().Verdict)+" for "+page.JoinNames(names))
	}
	lines.Add("Latest", prose.Sentences(strings.Join(verdicts, "; ")))
	return lines
}

// scope returns the workload of the latest runs, and the size of the history.
func (t trendBuilder) scope() (lines page.Lines) {
	runs := 0
	for i, v := range t.Volumes {
		runs += len(v.Runs)
		if i == 0 {
			lines = prose.WorkloadSummary(v.Workload)
		} else if !slices.Equal(lines, prose.WorkloadSummary(v.Workload)) {
			lines = page.Lines{{Name: "Workload", Value: "different workloads"}}
		}
	}
	lines.Add("History", units.Plural(runs, "run")+" of "+units.Plural(len(t.Volumes), "volume"))
	return lines
}

// describeLatest returns the outcome of a volume's latest run.
func describeLatest(v compare.VolumeTrend) string {
	e := v.Latest()
	return fmt.Sprintf("%s on %s. %s", prose.StatusLabel(e.Verdict), prose.FormatDate(e.Started), checkreport.Gate{Gate: e.Gate}.DescribeOutcome())
}

// trendMetric is a compared metric in a trend.
type trendMetric struct {
	id     string
	header string // of its column, short enough for 80 columns
	label  string // of its line
	chart  string // the title of its chart, which adjacent metrics may share
}

// trendMetrics are the metrics that a trend shows, if a volume has them. The last is that of a running cluster.
var trendMetrics = []trendMetric{
	{"fsync.p50", "fsync", "fsync p50", "fsync latency"},
	{"block_write.p99", "block", "block write p99", "Block write latency under the workload"},
	{"write_iops", "IOPS", "write IOPS", "IOPS"},
	{"write_throughput", "write", "write", "Throughput"},
	{"read_throughput", "read", "read", "Throughput"},
	{"publish_ack.p50", "ack", "publish ack p50", "Publish ack latency"},
}

// metricsOf returns the trendMetrics that any run of v has measured.
func metricsOf(v compare.VolumeTrend) []trendMetric {
	return slices.DeleteFunc(slices.Clone(trendMetrics), func(m trendMetric) bool {
		return !slices.ContainsFunc(v.Runs, func(e compare.Entry) bool { return e.Value(m.id) != nil })
	})
}

// trendTable returns a row for each run of a volume.
func trendTable(v compare.VolumeTrend) page.Part {
	p := page.Part{
		Title: "Runs of " + v.Name, Columns: []string{"date (UTC)", "verdict"}, KeepTogether: true,
		Visibility: page.FoldedOnPages,
		Footnote:   "Latencies are in ms: the p99 of block writes, and otherwise the p50. Throughput is in MB/s.",
	}
	shown := metricsOf(v)
	for _, m := range shown {
		p.Columns = append(p.Columns, "#"+m.header)
	}
	p.Columns = append(p.Columns, "note")
	for _, e := range v.Runs {
		row := []string{prose.FormatDate(e.Started), prose.StatusLabel(e.Verdict)}
		if v.WasRepeated(e) {
			row[1] = "repeated"
		}
		for _, m := range shown {
			row = append(row, formatTrendCell(e.Value(m.id)))
		}
		p.Rows = append(p.Rows, append(row, trendNote(e)))
		p.RowStatus = append(p.RowStatus, e.Verdict.String())
	}
	return p
}

// formatTrendCell formats a value, which may be nil, without its unit.
func formatTrendCell(v *compare.Value) string {
	if v == nil {
		return prose.Missing
	}
	number, _, _ := strings.Cut(prose.FormatValue(v.Value, v.Unit), " ")
	return strings.TrimSuffix(number, "/s")
}

// trendNote returns what the verdict of a run does not show, or "".
func trendNote(e compare.Entry) string {
	g := checkreport.Gate{Gate: e.Gate}
	switch {
	case e.Disturbed:
		return "disturbed"
	case e.Regressed():
		return "regressed"
	case !g.HasBaseline():
		return "no baseline"
	case len(g.Worse()) > 0:
		return "worse"
	}
	return ""
}

// TrendCharts returns the charts of a volume. Each marks the regressions, and where the baseline starts anew.
func TrendCharts(v compare.VolumeTrend) (charts []*page.Chart) {
	for _, sameChart := range results.GroupBy(metricsOf(v), func(m trendMetric) string { return m.chart }) {
		c := &page.Chart{X: page.ByDate, XLabel: "date (UTC)", Title: sameChart[0].chart, Events: newBaselines(v)}
		for i, m := range sameChart {
			addTrend(c, v, m, page.SeriesColor(i))
		}
		charts = append(charts, c)
	}
	if len(charts) > 0 && len(charts[0].Dots) > 0 {
		charts[0].Note = regressionLegend
	}
	return charts
}

const regressionLegend = "A large dot marks a regression: red if a second run confirmed it, and purple if not. " +
	"It has a label in the chart of the metric that regressed."

// addTrend adds the line of a metric, with a dot for each run that regressed.
func addTrend(c *page.Chart, v compare.VolumeTrend, m trendMetric, color string) {
	line := page.Series{Label: m.label, Color: color}
	for _, e := range v.Runs {
		value := e.Value(m.id)
		if value == nil {
			continue
		}
		c.Unit = value.Unit
		line.Add(dateX(e.Started), value.Value)
		if e.Regressed() {
			c.Dots = append(c.Dots, regressionDot(e, *value))
		}
	}
	c.AddSeries(line)
}

// regressionDot returns the mark of a regressed run at one of its values.
func regressionDot(e compare.Entry, v compare.Value) page.Mark {
	dot := page.Mark{X: dateX(e.Started), Y: v.Value, Color: e.Gate.Status.String()}
	for _, c := range (checkreport.Gate{Gate: e.Gate}).Regressions() {
		if c.Name == v.Name {
			dot.Label = "regression " + checkreport.FormatRatioOf(c)
		}
	}
	return dot
}

// newBaselines returns a mark for each run after which earlier runs no longer count: the kind of machine
// changed, or a new level was accepted.
func newBaselines(v compare.VolumeTrend) (marks []page.Mark) {
	for _, e := range v.Runs[1:] {
		if e.Gate.Baseline.Comparable == 0 && e.Gate.FirstRun == nil {
			marks = append(marks, page.Mark{X: dateX(e.Started), Label: "new baseline", Color: page.MutedColor})
		}
	}
	return marks
}

// dateX returns the position of a time on an axis of kind page.ByDate.
func dateX(t time.Time) float64 { return float64(t.Unix()) }
