//go:build e2e && linux

// Package browser tests the HTML reports in headless Chromium.
package browser

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"storebench/internal/testutil/clitest"
	"storebench/internal/testutil/runtest"
	"storebench/results"
)

func TestMain(m *testing.M) { os.Exit(clitest.Main(m.Run)) }

var (
	desktop = view{"screen", 1280, "light"}
	tablet  = view{"screen", 768, "light"}
	phone   = view{"screen", 360, "dark"}
	paper   = view{"print", 688, "light"} // A4 within its margins
)

func sample(name string) string { return "../../../docs/samples/" + name + ".json.zst" }
func corpus(name string) string { return "../../../results/testdata/corpus/" + name + ".json.zst" }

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
			data, err := results.File{Check: &run}.Encode()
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
		minCharts int
		args      []string
	}{
		{5, []string{"report", sample("check")}},
		{3, []string{"report", corpus("stall-5s")}},
		{5, []string{"report", corpus("iops-50")}},
		{2, []string{"report", corpus("hang")}},
		{5, []string{"report", corpus("serial-fsyncs")}},
		{5, []string{"report", corpus("soak-burst-credit")}},
		{3, []string{"report", sample("cluster")}},
		{3, []string{"report", sample("catchup")}},
		{6, []string{"report", sample("capacity")}},
		{10, []string{"report", sample("bench"), "--histogram"}},
		{0, []string{"compare", sample("check"), sample("slow")}},
		{10, []string{"compare", history(t, 90, "gp3", "premium")}},
		{5, []string{"compare", history(t, 2, "gp3")}},
		{0, []string{"plan", "--requirements", "--stored", "100GiB"}},
		{0, []string{"doctor", "../../doctor/testdata/logs/hang/nats-0.log.gz"}},
	} {
		html := render(t, tt.args...)
		for _, v := range []view{desktop, tablet, phone, paper} {
			if defects := browser.inspect(html, v, tt.minCharts); defects != "" {
				t.Errorf("%q on %v:\n%s", tt.args, v, defects)
			}
		}
	}
}

// TestBrowserFindsDefects damages a good page in each of the ways that TestReportsInBrowser must notice.
func TestBrowserFindsDefects(t *testing.T) {
	browser := startChromium(t)
	html := render(t, "report", sample("check"))
	for _, tt := range []struct{ good, bad, want string }{
		{"</main>", "<script>missing()</script></main>", "script error: "},
		{"show: !s.hidden", "show: false", "empty chart: Latency by percentile"},
		{"data-chart=", "data-other=", "empty chart: the page has 0"},
		{"</main>", `<p style="width: 500px">wide</p></main>`, "overflow: HTML"},
		{"</style>", ".grid { min-width: 500px; }</style>", "overflow: Latency (ms)"},
		{"size: yAxisWidth(chart)", "size: 30", "clipped label: 100 ms"},
		{`? "clock" : null`, "? null : null", "cursor: "},
	} {
		damaged := strings.ReplaceAll(html, tt.good, tt.bad)
		if defects := browser.inspect(damaged, phone, 1); !strings.Contains(defects, tt.want) {
			t.Errorf("with %q, the defects are %q, want %q", tt.bad, defects, tt.want)
		}
	}
}
