package render

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"storebench/internal/page"
	"storebench/internal/units"
	"storebench/results"
	"storebench/results/compare"
)

// Trend is the report of a history.
type Trend struct{ *compare.Trend }

// Write implements Report for TrendFormats.
func (t Trend) Write(w io.Writer, format string, o Options) error {
	switch format {
	case "json", "summary":
		return writeJSON(w, t.Trend)
	}
	return writePage(w, format, o, t.page)
}

// page lays out the state of each volume, followed by its charts and its runs.
func (t Trend) page(figures *chartSet) page.Page {
	p := page.Page{Command: "compare", Answer: page.Lines{{Name: "Trend", Value: t.conclusion()}}}
	for _, v := range t.Volumes {
		p.Answer.Add("", v.Name+": "+describeLatest(v))
		runs := trendTable(v)
		if figures.enabled() {
			p.Parts = append(p.Parts, page.Part{Title: v.Name, Figure: figures.add(trendCharts(v)...)})
			runs.Folded = true
		}
		p.Parts = append(p.Parts, runs)
	}
	p.Parts = append(p.Parts, page.BulletList("Warnings", unreadableWarning(t.Unreadable)))
	return p
}

// conclusion counts the runs, and names every volume that has not recovered from a regression.
func (t Trend) conclusion() string {
	runs := 0
	var regressed []string
	for _, v := range t.Volumes {
		runs += len(v.Runs)
		if first, found := v.RegressedSince(); found {
			regressed = append(regressed, v.Name+" since "+formatDate(first.Started))
		}
	}
	text := units.Plural(runs, "run") + " of " + units.Plural(len(t.Volumes), "volume") + "."
	return text + withPrefix(" Regressed: ", withPeriod(strings.Join(regressed, ", ")))
}

// describeLatest returns the outcome of a volume's latest run.
func describeLatest(v compare.VolumeTrend) string {
	e := v.Latest()
	return fmt.Sprintf("%s on %s. %s", statusLabel(e.Verdict), formatDate(e.Started), gate{e.Gate}.describeOutcome())
}

func formatDate(t time.Time) string { return t.UTC().Format(time.DateOnly) }

// formatMinute formats a time in UTC, without its seconds.
func formatMinute(t time.Time) string { return t.UTC().Format("2006-01-02 15:04") }

// trendMetric is a compared metric in a trend.
type trendMetric struct {
	id     string
	header string // of its column, short enough for 80 columns; "" for no column
	label  string // of its line
	chart  string // the title of its chart, which adjacent metrics may share
}

// trendMetrics are the metrics that a trend shows, if a volume has them. The last is that of a running cluster.
var trendMetrics = []trendMetric{
	{results.HeadroomID, "headroom", "headroom", "Headroom, as a multiple of the workload"},
	{results.CapacityHeadroomID, "", "capacity headroom", "Capacity headroom: the same without tail latencies"},
	{"fsync.p50", "fsync", "fsync p50", "fsync latency"},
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
		Footnote: "Latencies are the p50 in ms, and throughput is in MB/s.",
	}
	shown := slices.DeleteFunc(metricsOf(v), func(m trendMetric) bool { return m.header == "" })
	for _, m := range shown {
		p.Columns = append(p.Columns, "#"+m.header)
	}
	p.Columns = append(p.Columns, "note")
	for _, e := range v.Runs {
		row := []string{formatMinute(e.Started), statusLabel(e.Verdict)}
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
		return missing
	}
	number, _, _ := strings.Cut(formatComparedValue(*v), " ")
	return strings.TrimSuffix(number, "/s")
}

// trendNote returns what the verdict of a run does not show, or "".
func trendNote(e compare.Entry) string {
	g := gate{e.Gate}
	switch {
	case e.Disturbed:
		return "disturbed"
	case e.Regressed():
		return "regressed"
	case !g.hasBaseline():
		return "no baseline"
	case len(g.worse()) > 0:
		return "worse"
	}
	return ""
}

// trendCharts returns the charts of a volume. Each marks the regressions, and where the baseline starts anew.
func trendCharts(v compare.VolumeTrend) (charts []*chart) {
	for _, sameChart := range results.GroupBy(metricsOf(v), func(m trendMetric) string { return m.chart }) {
		c := &chart{X: byDate, XLabel: "date (UTC)", title: sameChart[0].chart, Events: newBaselines(v)}
		for i, m := range sameChart {
			c.addTrend(v, m, seriesColor(i))
		}
		charts = append(charts, c)
	}
	if len(charts) > 0 {
		charts[0].note = "A large dot marks a regression: red if a second run confirmed it, and purple if not. " +
			"It has a label in the chart of the metric that regressed."
	}
	return charts
}

// addTrend adds the line of a metric, with a dot for each run that regressed.
func (c *chart) addTrend(v compare.VolumeTrend, m trendMetric, color string) {
	line := series{Label: m.label, Color: color}
	for _, e := range v.Runs {
		value := e.Value(m.id)
		if value == nil {
			continue
		}
		if value.Unit != units.Ratio { // it would be shown as a percentage
			c.Unit = value.Unit
		}
		line.add(dateX(e.Started), value.Value)
		if e.Regressed() {
			c.Dots = append(c.Dots, regressionDot(e, *value))
		}
	}
	c.addSeries(line)
}

// regressionDot returns the mark of a regressed run at one of its values.
func regressionDot(e compare.Entry, v compare.Value) mark {
	dot := mark{X: dateX(e.Started), Y: roundForJSON(v.Value, yDigits), Color: statusColor(e.Gate.Status)}
	for _, c := range (gate{e.Gate}).regressions() {
		if c.Name == v.Name {
			dot.Label = "regression " + formatRatioOf(c)
		}
	}
	return dot
}

// newBaselines returns a mark for each run after which earlier runs no longer count: the profile or the workload
// changed, or a new level was accepted.
func newBaselines(v compare.VolumeTrend) (marks []mark) {
	for _, e := range v.Runs[1:] {
		if e.Gate.Baseline.Comparable == 0 && e.Gate.FirstRun == nil {
			marks = append(marks, mark{X: dateX(e.Started), Label: "new baseline", Color: mutedColor})
		}
	}
	return marks
}

// dateX returns the position of a time on an axis of kind byDate.
func dateX(t time.Time) float64 { return float64(t.Unix()) }
