package page

import (
	"encoding/json"
	"math"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

func htmlOf(t *testing.T, p Page) string {
	t.Helper()
	var out strings.Builder
	if err := p.writeHTML(&out, Options{}); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

// pageWithText returns a page that uses every element, with the same text in each.
func pageWithText(text string) Page {
	lines := Lines{{text, text}, {text, text}, {"", text}}
	table := Part{
		Title: text, Text: text, Status: text, Lines: lines, Steps: []Instruction{{text, text}}, Code: text, Footnote: text,
		Columns: []string{"#" + text, text}, Rows: [][]string{{text, text}},
		RowStatus: []string{text}, RowNotes: []string{text}, Outcomes: []CheckResult{CheckResult(text)},
		Histograms: []Histogram{{Counts: []int64{1}}},
		Strip:      Strip{Rows: []StripRow{{text, []int64{1}}}},
	}
	chart := Chart{Title: text, Note: text, Series: []Series{{Label: text}}, Table: table}
	return Page{
		Title: text, Stamp: text, Status: text, Scope: lines, Answer: lines, Footer: []string{text},
		Figures: []Figure{{Name: text, Value: text, Note: text, Status: text}},
		Parts:   append([]Part{table, BulletList(text, text), {Charts: []Chart{chart}}}, Fold(table)...),
	}
}

func TestHTMLOrder(t *testing.T) {
	got := htmlOf(t, Page{
		Title: "Volume check", Stamp: "4 Jan 2027", Status: "fail",
		Scope:   Lines{{"Volume", "/data"}, {"Workload", "1,000 msg/s"}, {"Server", "2.15.3"}},
		Answer:  Lines{{"FAIL", "Too slow."}, {"Fix", "Run `storebench plan`."}, {"", "Then check again."}},
		Figures: []Figure{{Name: "IOPS used", Value: "252%", Fill: new(2.52)}, {Name: "Idle", Fill: new(0.0)}},
		Parts: []Part{
			{Title: "Folded", Text: "text", Visibility: Folded},
			{Title: "Omitted", Columns: []string{"a", "b"}},
			{Title: "Finding", Status: "warn", Steps: []Instruction{{"Look.", "iostat -x"}}},
			{Columns: []string{"name"}, Rows: [][]string{{"fsync"}}, Outcomes: []CheckResult{Passed}, Bars: []float64{0.5}},
			{Strip: Strip{Step: time.Minute, Start: time.Unix(0, 0).UTC(), Rows: []StripRow{{"slow", []int64{0, 8}}}}},
			{Title: "On request", Code: "code", Visibility: OnRequest},
		},
		Footer: []string{"The end."},
	})
	rest := got
	for _, want := range []string{
		"<title>storebench · Volume check: FAIL · 4 Jan 2027</title>",
		`class="card answer fail"`, ">FAIL<", "<h1>Too slow.</h1>", "/data · 1,000 msg/s<",
		"<dt>Fix</dt><dd>Run <code>storebench plan</code>.</dd>", " <dd>Then check again.</dd>",
		"252%", "width: 100.00%", "Idle", "width: 0%",
		`class="card finding warn"`, "<pre>iostat -x</pre>",
		`class="mark pass"`, "fsync", "width: 50.00%",
		"<title>8 lines from 00:01:00</title>",
		"2.15.3", "The end.", "<summary>Folded</summary>", "<summary>On request</summary>",
	} {
		_, after, found := strings.Cut(rest, want)
		if !found {
			t.Fatalf("%q is missing or out of order:\n%s", want, got)
		}
		rest = after
	}
	for _, unwanted := range []string{"Omitted", "<h2></h2>", "<script"} {
		if strings.Contains(got, unwanted) {
			t.Errorf("the page contains %q", unwanted)
		}
	}
}

func TestHTMLEscapesAllText(t *testing.T) {
	got := htmlOf(t, pageWithText("\x1b[31m\u202e\"'></script><marquee>`ls <marquee>`"))
	for _, raw := range []string{"\x1b", "\u202e", "<marquee", `"'>`} {
		if strings.Contains(got, raw) {
			t.Errorf("the page contains %q", raw)
		}
	}
}

func TestHTMLEmbedsCharts(t *testing.T) {
	const label = "p99 </script>"
	got := htmlOf(t, pageWithText(label))
	for _, name := range []string{"uplot/uPlot.iife.min.js", "uplot/LICENSE", "charts.js"} {
		if text, err := Asset(name); err != nil || !strings.Contains(got, text) {
			t.Errorf("%s is not embedded unchanged (error: %v)", name, err)
		}
	}
	if external := regexp.MustCompile(`(src|href)="http|@import|url\(http`).FindString(got); external != "" {
		t.Errorf("the page loads an external resource: %s", external)
	}

	_, data, _ := strings.Cut(got, `<script type="application/json">`)
	data, _, _ = strings.Cut(data, "</script>")
	var chart Chart
	if err := json.Unmarshal([]byte(data), &chart); err != nil || chart.Series[0].Label != label {
		t.Errorf("the data of the chart is %s (error: %v)", data, err)
	}
}

func TestHTMLTablesSplitColumns(t *testing.T) {
	long := strings.Repeat("9", paperWidth/2)
	p := Part{Columns: []string{"name", "#a", "#b"}, Rows: [][]string{{"x", long, long}}, Bars: []float64{1}}
	tables := htmlTables(p)
	if len(tables) != 2 || !slices.Equal(tables[1].Shown, []int{0, 2}) || tables[1].Bars != nil {
		t.Errorf("got %+v, want a second table with the name and the last column, but without bars", tables)
	}
	p.KeepTogether = true
	if tables := htmlTables(p); len(tables) != 1 {
		t.Errorf("with KeepTogether, there are %d tables", len(tables))
	}
}

func TestHistogramPlot(t *testing.T) {
	counts := make([]int64, 4*BucketsPerDecade)
	counts[3*BucketsPerDecade] = 1000 // from 1 ms
	counts[3*BucketsPerDecade+6] = 1
	for _, tt := range []struct {
		threshold   float64
		first, last string
		thresholdAt string // empty if there is no line
	}{
		{0, "1 ms", "10 ms", ""},
		{0.01, "1 ms", "10 ms", "100.00%"},
		{2, "1 ms", "10 s", "82.53%"},
		{50e-6, "10 µs", "10 ms", "23.30%"},
		{math.Inf(1), "1 ms", "10 ms", ""},
	} {
		plot := plotHistograms([]Histogram{{Counts: counts, Threshold: tt.threshold}, {}})
		first, last := plot.Ticks[0].Label, plot.Ticks[len(plot.Ticks)-1].Label
		if first != tt.first || last != tt.last {
			t.Errorf("threshold %g: the axis is from %s to %s, want %s to %s", tt.threshold, first, last, tt.first, tt.last)
		}
		row := plot.Rows[0]
		var at string
		if row.ThresholdLabel != "" {
			at = percent(row.ThresholdAt)
		}
		if at != tt.thresholdAt {
			t.Errorf("threshold %g: the line is at %q, want %q", tt.threshold, at, tt.thresholdAt)
		}
		if len(row.Bars) != 2 || row.Bars[0].Tooltip != "1 ms to 1.21 ms: 1,000 operations" {
			t.Errorf("threshold %g: the bars are %+v", tt.threshold, row.Bars)
		}
	}
	if plot := plotHistograms([]Histogram{{Threshold: 1}}); plot != nil {
		t.Errorf("without samples, the plot is %+v", plot)
	}
}
