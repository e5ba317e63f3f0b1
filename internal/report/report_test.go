package report_test

import (
	"errors"
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"storebench/internal/report"
	"storebench/internal/report/benchreport"
	"storebench/internal/report/checkreport"
	"storebench/internal/report/comparereport"
	"storebench/internal/report/page"
	"storebench/internal/report/planreport"
	"storebench/internal/report/savedreport"
	"storebench/internal/results"
)

// extensions has the extension of the golden files of each format that has any.
var extensions = map[string]string{
	"text": ".txt", "summary": ".summary.json", "markdown": ".md", "junit": ".xml", "github": ".github", "csv": ".csv",
}

// goldenFiles are the reports that are compared byte for byte. Other formats than text have one example of each
// structure.
var goldenFiles = []string{
	"baseline.txt", "bench-interrupted.txt", "catchup.txt", "empty.txt", "groups.txt", "hung.txt", "inconclusive.txt",
	"malformed.txt", "partial.txt", "pool.txt", "uneven.txt", "ranking.txt", "regression.txt", "running-cluster.txt", "trend.txt",
	"bench.full.txt", "fail.full.txt", "plan.full.txt", "requirements.full.txt", "requirements-cluster.full.txt", "requirements-cluster.csv", "soak.full.txt",
	"bench.summary.json", "fail.summary.json", "groups.summary.json", "pass.summary.json", "plan.summary.json",
	"regression.summary.json",
	"benchmarks.full.txt", "benchmarks.csv",
	"bench.csv", "bench-interrupted.csv", "fail.github", "regression.github", "fail.md", "fail.xml",
}

func formatsOf(file results.File) []string {
	switch {
	case file.Plan != nil:
		return report.PlanFormats
	case file.Bench != nil:
		return report.BenchFormats
	}
	return report.CheckFormats
}

// withoutBlobs removes the libraries of a page, and the result file of a log.
func withoutBlobs(text string) string {
	text, _, _ = strings.Cut(text, "<script>\n")
	text, _, _ = strings.Cut(text, "-----BEGIN ")
	return text
}

// checkFormats asserts that r is valid text in each format, and matches its goldenFiles.
func checkFormats(t *testing.T, name string, r report.Report, formats []string) {
	t.Helper()
	compareIfGolden := func(file, got string) {
		if slices.Contains(goldenFiles, file) {
			compareGolden(t, file, got)
		}
	}
	for _, format := range formats {
		got := output(t, r, format)
		checkText(t, format, withoutBlobs(got))
		compareIfGolden(name+extensions[format], got)
	}
	compareIfGolden(name+".full.txt", outputWith(t, r, "text", everything))
	checkTerminal(t, r)
}

func TestFixtures(t *testing.T) {
	t.Parallel()
	for _, fixture := range fixtures {
		t.Run(fixture.name, func(t *testing.T) {
			t.Parallel()
			file := fixture.make(t)
			r := savedreport.Of(file)
			if got := r.File.Verdict; got != nil && *got != fixture.want {
				t.Errorf("verdict %s, want %s", got, fixture.want)
			}
			checkFormats(t, fixture.name, r, formatsOf(file))
			checkVerdict(t, r)
			if diff := cmp.Diff(savedreport.Of(file).Page, r.Page); diff != "" {
				t.Errorf("the report is not repeatable, or writing changed it (-new +written):\n%s", diff)
			}
			if diff := cmp.Diff(fixture.make(t), file); diff != "" {
				t.Errorf("the report changed the run (-before +after):\n%s", diff)
			}
		})
	}
}

func TestNoMeasurementsNeverPass(t *testing.T) {
	for _, fixture := range fixtures {
		t.Run(fixture.name, func(t *testing.T) {
			file := fixture.make(t)
			file.Recording().Rounds = nil
			if file.Check != nil {
				for _, volume := range file.Check.Volumes {
					volume.Rounds = nil
				}
			}
			r := savedreport.Of(file)
			checkFormats(t, "", r, formatsOf(file))
			checkVerdict(t, r)
			if file.Bench == nil && r.Effect(page.Options{}) == page.NoEffect {
				t.Errorf("the verdict is %s, with exit code 0", r.Status)
			}
			for _, c := range r.Checks {
				if c.Outcome == page.Passed {
					t.Errorf("%s passed", c.Name)
				}
			}
		})
	}
}

type failingWriter struct{}

var errWrite = errors.New("broken pipe")

func (failingWriter) Write([]byte) (int, error) { return 0, errWrite }

func TestWriteError(t *testing.T) {
	check := func(r report.Report, formats []string) {
		for _, format := range formats {
			if err := r.Write(failingWriter{}, format, page.Options{}); !errors.Is(err, errWrite) {
				t.Errorf("%s of %s: error = %v, want %v", format, r.Title, err, errWrite)
			}
		}
		if err := r.Write(io.Discard, "pdf", page.Options{}); err == nil || !strings.Contains(err.Error(), "pdf") {
			t.Errorf("pdf of %s: error = %v, want one that names the format", r.Title, err)
		}
	}
	check(checkreport.Of(passRun(t).Whole()), report.CheckFormats)
	check(planreport.Of(planRun(t)), report.PlanFormats)
	check(benchreport.Of(matrixRun(t)), report.BenchFormats)
	check(comparereport.Of(rankingOfAll(t)), report.ComparisonFormats)
	check(comparereport.OfTrend(trendOf(night(t, "gp3", 0, 1))), report.TrendFormats)
}

// The path, the labels, the notes and the name of a stream group come from the user or from a server.
func TestUserTextIsEscaped(t *testing.T) {
	const text = "<img src=x>|`a`*b*@team]]>\x1b\r\n# x\n::stop-commands::x##[error]"
	run := groupsRun(t)
	run.Volume.Path = text
	run.Labels[text] = text
	run.Notes = []string{text}
	run.Incidents = []results.Incident{{Kind: results.VolumeError, Detail: text}}
	run.Workload.Streams[1].Name = text
	measurements := run.Rounds[len(run.Rounds)-1].Measurements
	for i, m := range measurements {
		if m.Scope == "jobs" {
			measurements[i].Scope = text
		}
	}
	r := checkreport.Of(run.Whole())
	for format, unescaped := range map[string]string{
		"text":     `(?m)\x1b|\r|^\s*::|##\[`,
		"markdown": `(?m)\x1b|\r|^\s*::|##\[|<img|@team|^# x|\*b\*|[^\\]\|` + "`a",
		"html":     `\x1b|<img`,
		"github":   `(?m)\x1b|\r|^[^:]|^::stop|##\[`,
	} {
		got := outputWith(t, r, format, everything)
		checkContains(t, got, "src=x")
		if found := regexp.MustCompile(unescaped).FindString(got); found != "" {
			t.Errorf("%s contains %q", format, found)
		}
	}
	if suites := readJUnit(t, r, page.Options{}); suites.Failures == 0 {
		t.Error("JUnit has no failure")
	}
}

func TestLogRoundTrip(t *testing.T) {
	run := passRun(t)
	r := checkreport.Of(run.Whole())
	log := output(t, r, "log")
	if !strings.HasPrefix(log, output(t, r, "text")) {
		t.Errorf("the log does not begin with the report:\n%s", log)
	}
	found, err := results.FromLog("log", strings.NewReader(log))
	if err != nil || len(found) != 1 || found[0].Err != nil {
		t.Fatalf("FromLog() = %+v, %v; want one run", found, err)
	}
	got := found[0].Run.Volumes[0]
	got.Saved = nil
	got.RecordedVerdict = nil
	if diff := cmp.Diff(run, got); diff != "" {
		t.Errorf("run mismatch (-want +got):\n%s", diff)
	}
}
