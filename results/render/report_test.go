package render

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"storebench/internal/page"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/cause"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

func readRun(t *testing.T, file string) *results.Run {
	t.Helper()
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	run, err := results.Read(file, bytes.NewReader(data))
	if err != nil {
		t.Fatal(err)
	}
	return run
}

// checkSummary asserts what the default report of every check must have.
func checkSummary(t *testing.T, r Report) {
	t.Helper()
	text := renderToText(t, r)
	lines := strings.Split(strings.TrimSuffix(text, "\n"), "\n")
	if len(lines) > 35 {
		t.Errorf("summary has %d lines, want at most 35:\n%s", len(lines), text)
	}
	checkWidth(t, text)
	starts := []string{"Volume ", "Workload ", "Server ", "LATENCY ", ". fsync  ", `. block write\*? `, ". lastChecksum ", ". WriteFullState  ", "Not tested: "}
	if r.Run.Cluster != nil {
		starts = []string{"Cluster ", "Workload ", ". publish ack ", ". delivery ", "LEADER ", "Not tested: failover"}
	}
	for _, start := range starts {
		if n := len(regexp.MustCompile("(?m)^"+start).FindAllString(text, -1)); n != 1 {
			t.Errorf("%d lines begin with %q, want 1:\n%s", n, start, text)
		}
	}
	last := text[strings.LastIndex(text, "\n\n")+2:]
	if !strings.HasPrefix(last, verdictLabel(r.Verdict)+"  ") {
		t.Errorf("the verdict is not last:\n%s", text)
	}
	for _, name := range []string{"Cause", "Impact", "Fix"} {
		if got, want := strings.Contains(last, "\n"+name+" "), r.Verdict.Status != results.Pass; got != want {
			t.Errorf("has %s line = %v, want %v\n%s", name, got, want, last)
		}
	}
}

func TestSummaryOfRecordedRuns(t *testing.T) {
	files, err := filepath.Glob("../testdata/corpus/*.json.zst")
	if err != nil || len(files) == 0 {
		t.Fatal("no recorded runs", err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			t.Parallel()
			run := readRun(t, file)
			r := NewReport(run)
			checkSummary(t, r)
			var summary bytes.Buffer
			if err := renderSummary(&summary, r); err != nil || summary.Len() >= 20_000 {
				t.Errorf("renderSummary() wrote %d bytes, error %v; want under 20 kB", summary.Len(), err)
			}

			run.Volume.Path = strings.Repeat("/long directory name", 20)
			run.Notes = slices.Repeat([]string{strings.Repeat("a long note ", 40)}, 10)
			checkSummary(t, r)

			const terminationMessage = 4096 // bytes that Kubernetes keeps
			r.Detail = Brief
			if n := len(renderToText(t, r)); n > terminationMessage {
				t.Errorf("brief report has %d bytes, want at most %d", n, terminationMessage)
			}
		})
	}
}

func TestSummaryJSON(t *testing.T) {
	data := renderRun(t, "summary", readRun(t, "../testdata/corpus/stall-5s.json.zst"))
	var got struct {
		Verdict string
		Metrics map[string]struct {
			P50, P99, P999, Max *float64
			Count               int
		}
		Thresholds []struct {
			ID, Status  string
			Value, Warn *float64
		}
	}
	if err := json.Unmarshal(data, &got); err != nil {
		t.Fatal(err)
	}
	if got.Verdict != "fail" {
		t.Errorf("verdict %q, want fail", got.Verdict)
	}
	for _, id := range []string{"fsync", "block_write", "last_checksum", "write_full_state"} {
		if _, ok := got.Metrics[id]; !ok {
			t.Errorf("metric %s is missing", id)
		}
	}
	fsync := got.Metrics["fsync"]
	if fsync.Count < 100 || fsync.Count >= 1000 || fsync.P999 != nil {
		t.Errorf("want enough fsync samples for p99, but not for p99.9: %s", data)
	}
	if *fsync.P50 <= 0 || *fsync.P50 > *fsync.P99 || *fsync.P99 > *fsync.Max {
		t.Errorf("fsync percentiles are inconsistent: %s", data)
	}
	seen := map[string]bool{}
	for _, threshold := range got.Thresholds {
		if seen[threshold.ID] {
			t.Errorf("threshold %s appears twice", threshold.ID)
		}
		seen[threshold.ID] = true
		if threshold.ID == "fsync.p99" {
			if threshold.Status != "pass" || *threshold.Warn != .01 || *threshold.Value != *fsync.P99 {
				t.Errorf("fsync.p99 is %s at %g s, threshold %g s; the metric has %g s", threshold.Status, *threshold.Value, *threshold.Warn, *fsync.P99)
			}
		}
	}
	for _, id := range []string{"fsync.p99", "block_write.max", "election.max", "io_stall.max"} {
		if !seen[id] {
			t.Errorf("threshold %s is missing", id)
		}
	}
}

func TestPercentileCells(t *testing.T) {
	for samples, want := range map[int]string{
		0: "- - - - 0", 1: "- - - 2.00 1", 99: "2.00 - - 2.00 99", 100: "2.00 2.00 - 2.00 100", 1000: "2.00 2.00 2.00 2.00 1,000",
	} {
		recorder := measure.NewRecorder(1, 1e9)
		for range samples {
			recorder.Shard(0).Record(0, 2e6)
		}
		p := results.PercentilesOf([]measure.Round{{Distribution: recorder.Distribution()}})
		if got := strings.Join(percentileCells(p), " "); got != want {
			t.Errorf("%d samples: %q, want %q", samples, got, want)
		}
	}
}

// TestExplanation checks which of several problems gives the cause and the fix.
func TestExplanation(t *testing.T) {
	threshold := &profiles.Threshold{Op: profiles.Less, Value: 1, Unit: measure.Seconds}
	device := &cause.Cause{Name: cause.Device}
	slow := results.Finding{Title: "slow", Threshold: threshold, Status: results.Fail, Cause: device, Margin: new(.5)}
	warned := results.Finding{Title: "warned", Threshold: threshold, Status: results.Warn, Cause: device, Margin: new(.9)}
	noisy := results.Finding{Title: "noisy", Threshold: threshold, Status: results.Warn, Undecided: true, Margin: new(.1)}
	unmeasured := results.Finding{Title: "unmeasured", Threshold: threshold, Status: results.Inconclusive, NoData: true}
	incident := func(kind results.IncidentKind) results.Finding {
		return evaluate.Run(&results.Run{Incidents: []results.Incident{{Kind: kind}}}).Findings[0]
	}
	for _, tt := range []struct {
		findings   []results.Finding
		cause, fix string
	}{
		{[]results.Finding{warned, unmeasured, slow}, "slow", "Use a volume"},
		{[]results.Finding{noisy, warned}, "warned", "Use a volume"},
		{[]results.Finding{slow, incident(results.Stalled)}, "I/O hang", "Find out why"},
		{[]results.Finding{unmeasured, incident(results.Full)}, "Free space", "Free up space"},
	} {
		got := explanation(Report{Document: results.Document{Run: &results.Run{}, Verdict: results.Verdict{Findings: tt.findings}}})
		fix := slices.IndexFunc(got, func(line page.Line) bool { return line.Name == "Fix" })
		if !strings.HasPrefix(got[0].Value, tt.cause) || !strings.HasPrefix(got[fix].Value, tt.fix) {
			t.Errorf("explanation() = %v, want cause %q and fix %q", got, tt.cause, tt.fix)
		}
	}
}

// TestSkippedStepIsIncomplete also covers a step that has no threshold.
func TestSkippedStepIsIncomplete(t *testing.T) {
	for _, fixture := range fixtures {
		run := fixture.make(t)
		if run.Kind() != results.Check {
			continue
		}
		run.Skipped = append(run.Skipped, "dir-sync")
		want := fixture.want
		if want == results.Pass || want == results.Warn {
			want = results.Incomplete
		}
		if got := NewReport(run).Verdict.Status; got != want {
			t.Errorf("%s with a skipped step is %s, want %s", fixture.name, got, want)
		}
		if junit := renderRun(t, "junit", run); !bytes.Contains(junit, []byte("<error")) && !bytes.Contains(junit, []byte("<failure")) {
			t.Errorf("%s with a skipped step passes in JUnit", fixture.name)
		}
	}
}

func TestWorkloadReport(t *testing.T) {
	unchanged := func(*results.Run) {}
	for _, tt := range []struct {
		name, format string
		change       func(*results.Run)
		want         []string // regular expressions
	}{
		{"second fault", "text", func(run *results.Run) {
			run.Profile.Thresholds = append(run.Profile.Thresholds,
				newThreshold(t, "fsync.p50 < 1us", profiles.LevelFail, "Slow."), newThreshold(t, "election.max < 100ms", profiles.LevelFail, "Slow."))
		}, []string{`(?m)^Cause +fsync`, `(?m)^Also +election`}},
		{"settings not covered", "text", func(run *results.Run) {
			run.Profile.Workload.Uncovered = "mirror"
		}, []string{`Not tested: [^.]*mirror`}},
		{"workload charts", "html", unchanged, []string{"The workload over time", "Max block write latency", "Backlog", "Write IOPS", "Write throughput"}},
		{"other metrics", "html", unchanged, []string{"Other metrics", "replica lag in entries"}},
		{"other metrics", "summary", unchanged, []string{`"id": "replica_lag"`}},
	} {
		run := workloadRun(t)
		tt.change(run)
		got := renderRun(t, tt.format, run)
		for _, want := range tt.want {
			if !regexp.MustCompile(want).Match(got) {
				t.Errorf("%s: the %s report does not match %s:\n%.3000s", tt.name, tt.format, want, got)
			}
		}
	}
}
