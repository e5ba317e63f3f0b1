package report_test

import (
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"unicode"

	"storebench/internal/report"
	"storebench/internal/report/checkreport"
	"storebench/internal/report/comparereport"
	"storebench/internal/report/page"
	"storebench/internal/report/savedreport"
	"storebench/internal/results"
	"storebench/internal/results/compare"
	"storebench/internal/results/evaluate"
	"storebench/internal/testutil/runtest"
)

const repository = "../../"

func corpusPath(name string) string {
	return repository + "internal/results/testdata/corpus/" + name + ".json.zst"
}

func samplePath(name string) string { return repository + "docs/samples/" + name + ".json.zst" }

// recordedFiles returns the paths of all result files of real runs.
func recordedFiles(t *testing.T) (paths []string) {
	t.Helper()
	for _, dir := range []string{
		"docs/samples", "internal/results/testdata/corpus", "internal/results/testdata/corpus/cells",
		"internal/results/testdata/released", "internal/results/testdata/released/earlier",
	} {
		found, _ := filepath.Glob(repository + dir + "/*.json.zst") // the pattern is valid
		if len(found) == 0 {
			t.Fatalf("%s has no recorded runs", dir)
		}
		paths = append(paths, found...)
	}
	return paths
}

// recordedName returns a name such as "corpus/healthy".
func recordedName(path string) string {
	return filepath.Base(filepath.Dir(path)) + "/" + strings.TrimSuffix(filepath.Base(path), ".json.zst")
}

// Decoding and evaluating are slow, so the tests share the results.File and the Report of each path.
var sharedFiles, sharedReports sync.Map

// sharedFile returns a recorded file, which a test must not change.
func sharedFile(t testing.TB, path string) results.File {
	t.Helper()
	if file, ok := sharedFiles.Load(path); ok {
		return file.(results.File)
	}
	file := runtest.ReadFile(t, path)
	sharedFiles.Store(path, file)
	return file
}

// sharedReport returns the report of a recorded file, which a test must not change.
func sharedReport(t *testing.T, path string) report.Report {
	t.Helper()
	if r, ok := sharedReports.Load(path); ok {
		return r.(report.Report)
	}
	r := savedreport.Of(sharedFile(t, path))
	sharedReports.Store(path, r)
	return r
}

// corpusRun returns a copy of a run of the corpus. A test may change its fields and its thresholds, but nothing
// else that it refers to. To change measurements, use runtest.Read.
func corpusRun(t *testing.T, name string) *results.Run {
	t.Helper()
	run := *sharedFile(t, corpusPath(name)).Check.Volumes[0]
	run.Thresholds = slices.Clone(run.Thresholds)
	return &run
}

func TestRecordedRuns(t *testing.T) {
	t.Parallel()
	for _, path := range recordedFiles(t) {
		t.Run(recordedName(path), func(t *testing.T) {
			t.Parallel()
			r := sharedReport(t, path)
			checkTerminal(t, r)
			checkVerdict(t, r)
			if r.File.Plan != nil || r.File.Check != nil && len(r.File.Check.Volumes) == 1 {
				if n := strings.Count(outputWith(t, r, "text", page.Options{Detail: page.Full}), "\n"); n > 120 {
					t.Errorf("-v prints %d lines, want at most 120", n)
				}
			}
			if r.File.Check == nil {
				return
			}
			checkOverloadIsNamed(t, r)
			if n := len(output(t, r, "summary")); n >= 20_000*len(r.File.Check.Volumes) {
				t.Errorf("the summary has %d bytes, want under 20 kB for each volume", n)
			}
			const terminationMessage = 4096 // bytes that Kubernetes keeps
			if n := len(output(t, r, "brief")); n > terminationMessage {
				t.Errorf("the brief format has %d bytes, want at most %d", n, terminationMessage)
			}
			for _, requireAll := range []bool{false, true} {
				c := newComparison(t, compare.Options{},
					group("recorded", new(*r.File.Check.Volumes[0])), compare.Group{Name: "pending", Reason: "exceeded quota"})
				if requireAll {
					c.RequireAll()
				}
				checkEffects(t, comparereport.Of(c), statusEffects(c.Status))
			}
		})
	}
}

// checkOverloadIsNamed asserts that the headline of a volume which fails at full utilization says so.
func checkOverloadIsNamed(t *testing.T, r report.Report) {
	t.Helper()
	summary, _ := r.Summary.(checkreport.SummaryJSON)
	want := "overloaded"
	if volumes, ok := r.Summary.(checkreport.VolumesJSON); ok {
		summary, want = volumes.SummaryJSON, "too little"
	}
	for _, threshold := range summary.Thresholds {
		if threshold.Uses != nil && threshold.Outcome == evaluate.Failed && *threshold.Value >= 1 {
			checkContains(t, r.Answer[0].Value, want)
		}
	}
}

func TestRecordedAnswers(t *testing.T) {
	t.Parallel()
	var all answers
	for _, path := range recordedFiles(t) {
		r := sharedReport(t, path)
		if !strings.Contains(path, "/earlier/") { // those are many nights of one disk
			all.add(t, recordedName(path), r)
		}
		const maxLines = 22 // leaves room for the line on the saved result, and for the prompt
		if n := strings.Count(output(t, r, "brief"), "\n"); n > maxLines {
			t.Errorf("the answer of %s has %d lines, want at most %d", path, n, maxLines)
		}
	}
	compareGolden(t, "answers-recorded.txt", all.String())
}

func TestSampleReports(t *testing.T) {
	for _, name := range []string{"check", "slow", "capacity", "cluster", "pool", "bench", "rehearsal"} {
		compareGolden(t, "sample-"+name+".txt", output(t, sharedReport(t, samplePath(name)), "text"))
	}
}

func TestPassFitsOneScreen(t *testing.T) {
	r := sharedReport(t, samplePath("check"))
	text := output(t, r, "text")
	checkWidth(t, text)
	const height = 24
	if lines := strings.Count(text, "\n"); r.Status != "pass" || lines >= height { // the prompt needs a line too
		t.Errorf("the report of a %s has %d lines:\n%s", r.Status, lines, text)
	}
}

func TestTextWithoutUnicode(t *testing.T) {
	t.Setenv("LC_ALL", "C")
	reports := map[string]report.Report{"requirements": defaultRequirements(t).Report()}
	for _, path := range recordedFiles(t) {
		reports[recordedName(path)] = sharedReport(t, path)
	}
	reports["trend"] = comparereport.OfTrend(trendOf(night(t, "gp3", 0, 1), night(t, "gp3", 1, 0.3)))
	reports["comparison"] = comparereport.Of(
		newComparison(t, regressionGate, group("base", complete(scaledRun(t, 1))), group("new", complete(scaledRun(t, 3)))))
	for name, r := range reports {
		text := outputWith(t, r, "text", everything) + outputWith(t, r, "text", quiet)
		checkWidth(t, text)
		for line := range strings.Lines(text) {
			if strings.ContainsFunc(line, func(c rune) bool { return c > unicode.MaxASCII }) {
				t.Errorf("%s is not ASCII: %s", name, line)
			}
		}
	}
}

// BenchmarkReport measures `storebench report`: it reads a result file, evaluates it, and writes one format.
func BenchmarkReport(b *testing.B) {
	for _, name := range []string{"check", "capacity", "bench"} {
		for _, format := range formatsOf(sharedFile(b, samplePath(name))) {
			b.Run(fmt.Sprint(name, "/", format), func(b *testing.B) {
				b.ReportAllocs()
				for b.Loop() {
					r := savedreport.Of(runtest.ReadFile(b, samplePath(name)))
					if err := r.Write(io.Discard, format, page.Options{}); err != nil {
						b.Fatal(err)
					}
				}
			})
		}
	}
}

// Tables have latencies in ms and other times in seconds, so the sentences beside them must too.
func TestCheckHasOneUnitForEachTime(t *testing.T) {
	t.Parallel()
	otherUnit := regexp.MustCompile(`\d (µs|min|h)\b`)
	for _, path := range append(recordedFiles(t), "testdata/slow-fsync-and-restart.json.zst") {
		r := sharedReport(t, path)
		if r.File.Check == nil {
			continue
		}
		text := strings.Join(strings.Fields(output(t, r, "text")), " ")
		if found := otherUnit.FindString(text); found != "" {
			t.Errorf("%s has %q:\n%s", recordedName(path), found, text)
		}
	}
}
