//go:build e2e && linux

// Package browser tests the HTML reports in headless Chromium.
package browser

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"storebench/internal/results"
	"storebench/internal/testutil/clitest"
	"storebench/internal/testutil/runtest"
)

func TestMain(m *testing.M) { os.Exit(clitest.Main(m.Run)) }

var (
	desktop = view{"screen", 1280, "light"}
	tablet  = view{"screen", 768, "dark"}
	phone   = view{"screen", 400, "dark"}
	paper   = view{"print", 688, "dark"} // A4 within its margins
)

func sample(name string) string { return "../../../docs/samples/" + name + ".json.zst" }
func corpus(name string) string {
	return "../../../internal/results/testdata/corpus/" + name + ".json.zst"
}

// history returns a directory with the runs of some nights for each class. The last fifth have regressed.
func history(t *testing.T, nights int, classes ...string) string {
	t.Helper()
	dir := t.TempDir()
	for _, class := range classes {
		good, regressed := runtest.Night(t, "../../..", class, 0, 1), runtest.Night(t, "../../..", class, 0, 0.5)
		good.Gate = &results.Gate{Status: results.Pass, Baseline: results.Baseline{Comparable: 1}}
		for night := range nights {
			run := *good
			if night >= nights*4/5 {
				run = *regressed
			}
			run.ID = fmt.Sprint(class, night)
			run.Started = run.Started.AddDate(0, 0, night)
			data, err := results.File{Check: run.Whole()}.Encode()
			if err == nil {
				err = os.WriteFile(filepath.Join(dir, run.ID+".json"), data, 0o600)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	return dir
}

// render returns the HTML output of a command.
func render(t *testing.T, args ...string) string {
	t.Helper()
	o := clitest.Run(t, append(args, "-o", "html")...)
	if !strings.Contains(o.Stdout, "</html>") {
		t.Fatalf("%q wrote no page: %s", args, o.Stderr)
	}
	return o.Stdout
}

func TestReportsInBrowser(t *testing.T) {
	browser := startChromium(t)
	for _, tt := range []struct {
		page string
		want pictures
		args []string
	}{
		{"check", pictures{4, 5}, []string{"report", sample("check")}},
		{"check", pictures{3, 4}, []string{"report", corpus("stall-5s")}},
		{"check", pictures{4, 4}, []string{"report", corpus("iops-50")}},
		{"check", pictures{2, 2}, []string{"report", corpus("hang")}},
		{"check", pictures{4, 2}, []string{"report", corpus("serial-fsyncs")}},
		{"check", pictures{4, 4}, []string{"report", corpus("soak-burst-credit")}},
		{"check", pictures{3, 2}, []string{"report", sample("cluster")}},
		{"check", pictures{3, 1}, []string{"report", sample("catchup")}},
		{"plan", pictures{5, 5}, []string{"report", sample("capacity")}},
		{"bench", pictures{10, 39}, []string{"report", sample("bench"), "--histogram"}},
		{"compare", pictures{5, 9}, []string{"compare", sample("check"), sample("slow")}},
		{"compare", pictures{1, 0}, []string{"compare", sample("bench"), "../../../internal/results/testdata/released/bench.json.zst"}},
		{"trend", pictures{8, 0}, []string{"compare", history(t, 90, "gp3", "premium")}},
		{"trend", pictures{4, 0}, []string{"compare", history(t, 2, "gp3")}},
		{"requirements", pictures{}, []string{"plan", "--requirements", "--stored", "100GiB"}},
		{"requirements", pictures{1, 0}, []string{
			"plan", "--requirements", "--profile", "../../../docs/samples/cluster.yaml", "--servers", "5", "--growth", "8%",
		}},
		{"doctor", pictures{}, []string{"doctor", "-v", "../../doctor/testdata/logs/hang/nats-0.log.gz"}},
	} {
		html := render(t, tt.args...)
		for _, v := range []view{desktop, tablet, paper, phone} {
			if defects := browser.inspect(html, v, tt.want); defects != "" {
				t.Errorf("%s page of %q on %v:\n%s", tt.page, tt.args, v, defects)
			}
		}
		const smallPhoneWidth = 360
		if defects := browser.inspectResized(smallPhoneWidth); defects != "" {
			t.Errorf("%s page of %q on a small phone:\n%s", tt.page, tt.args, defects)
		}
	}
}

// TestBrowserFindsDefects damages a good page in each of the ways that TestReportsInBrowser must notice.
func TestBrowserFindsDefects(t *testing.T) {
	browser := startChromium(t)
	check := render(t, "report", sample("check"))
	trend := render(t, "compare", history(t, 2, "gp3"))
	for _, tt := range []struct{ html, good, bad, want string }{
		{check, "</main>", "<script>missing()</script></main>", "script error: "},
		{check, "show: !s.hidden", "show: false", "empty chart: Latency by percentile"},
		{check, `class="chart"`, "", "empty chart: the page has 0"},
		{check, "</main>", `<p style="width: 500px">wide</p></main>`, "overflow: HTML"},
		{check, "</style>", "table { min-width: 500px; }</style>", "overflow: Latency"},
		{check, "size: yAxisWidth(chart)", "size: 30", "clipped label: 10 ms"},
		{check, `? "clock" : null`, "? null : null", "cursor: "},
		{check, "<main ", `<main style="margin-top: 100vh" `, "answer: "},
		{check, "prefers-color-scheme: dark", "width: 0", "color: wrong scheme"},
		{check, "</style>", "h1 { color: #222222; }</style>", "color: low contrast of H1"},
		{check, "</style>", ".histogram { display: none; }</style>", "histogram: the page shows 0"},
		{trend, "dateTicks(chart.data[0], plotWidth)", "[]", "dates: "},
	} {
		damaged := strings.ReplaceAll(tt.html, tt.good, tt.bad)
		if defects := browser.inspect(damaged, phone, pictures{1, 1}); !strings.Contains(defects, tt.want) {
			t.Errorf("with %q, the defects are %q, want %q", tt.bad, defects, tt.want)
		}
	}
}
