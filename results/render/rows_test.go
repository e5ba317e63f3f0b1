package render

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"storebench/internal/metrics"
	"storebench/internal/testutil/runtest"
	"storebench/profiles"
	"storebench/profiles/workload"
	"storebench/results"
	"storebench/results/cause"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

// checkMarks asserts that in each format the worst mark is that of the verdict, and that the counts are those of
// the marks.
func checkMarks(t *testing.T, r Check) {
	t.Helper()
	for format, rowStart := range map[string]string{"text": "\n", "markdown": "\n| ", "html": `<th scope="row">`} {
		text := strings.ReplaceAll(elideBlobs(output(t, r, format)), `\`, "")
		marks := func(symbol string) int { return strings.Count(text, rowStart+symbol+" ") }
		agrees := true
		switch r.Verdict.Status {
		case results.Pass:
			agrees = marks("✗")+marks("!")+marks("?") == 0
		case results.Warn:
			agrees = marks("✗") == 0 && marks("!")+marks("?") > 0
		case results.Inconclusive:
			agrees = marks("✗") == 0 && marks("?")+marks("-") > 0
		case results.Fail:
			agrees = marks("✗") > 0
		}
		if !agrees {
			t.Errorf("%s: the marks disagree with the verdict:\n%s", format, output(t, r, "text"))
		}
		for _, label := range []string{"failed", "warned", "inconclusive", "passed"} {
			var want string
			if n := marks(symbols[label]); n > 0 {
				want = fmt.Sprint(n, " ", label)
			}
			if got := regexp.MustCompile(`\d+ ` + label).FindString(r.thresholdCounts()); got != want {
				t.Errorf("%s: the verdict counts %q, and the rows %q", format, got, want)
			}
		}
	}
}

func TestMarksAgreeWithVerdict(t *testing.T) {
	runs := map[string]*results.Run{}
	for _, path := range recordedFiles(t) {
		runs[filepath.Base(path)] = sharedFile(t, path).Check
	}
	for _, fixture := range fixtures {
		runs[fixture.name] = fixture.make(t).Check
	}
	for name, run := range runs {
		if run != nil {
			t.Run(name, func(t *testing.T) { checkMarks(t, NewCheck(run)) })
		}
	}
}

// constantsOf returns the values of the string constants of a type, so that a new one is tested without being listed.
func constantsOf(t *testing.T, file, typeName string) (values []string) {
	t.Helper()
	source, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for _, match := range regexp.MustCompile(` `+typeName+` += "(.*?)"`).FindAllSubmatch(source, -1) {
		values = append(values, string(match[1]))
	}
	if len(values) < 10 {
		t.Fatalf("%s has only these constants of %s: %q", file, typeName, values)
	}
	return values
}

// Each rule, incident and reason marks a row if it is the only problem of a run.
func TestEveryProblemMarksARow(t *testing.T) {
	const source = "../evaluate/finding.go"
	run := scaledRun(t, 1)
	passed := evaluate.Run(run).Findings[0]
	problems := map[string]evaluate.Finding{}
	for _, name := range constantsOf(t, source, "Rule") {
		f := evaluate.Finding{Rule: evaluate.Rule(name), Value: new(0.5)}
		switch f.Rule {
		case evaluate.RuleThreshold, evaluate.RuleIncident, evaluate.RuleRegression:
			continue // the loops below and TestGateStatesItsScope cover these
		case evaluate.RuleStorageLimit:
			f.Storage = &workload.StorageUse{Account: &workload.Account{Name: "APP"}, Limit: 1, Full: 2}
		case evaluate.RuleStalls:
			f.Stalls = &evaluate.Stalls{Count: 2}
			f.Cause = &cause.Cause{Name: cause.Unknown}
		case evaluate.RuleSlowdown:
			f.Slowdown = &evaluate.Slowdown{Metric: metrics.Fsync, Before: 1, After: 2}
			f.Cause = &cause.Cause{Name: cause.Unknown}
		}
		problems[name] = f
	}
	for _, kind := range constantsOf(t, "../incident.go", "IncidentKind") {
		incident := &results.Incident{Kind: results.IncidentKind(kind)}
		problems[kind] = evaluate.Finding{Rule: evaluate.RuleIncident, Incident: incident}
	}
	passed.Readings[0].System.Cache = &measure.Cache{Unknown: "eviction failed"}
	for _, reason := range constantsOf(t, source, "Reason") {
		f := passed
		f.Reason = evaluate.Reason(reason)
		f.Subject = "a group without readings"
		problems[reason] = f
	}
	for name, f := range problems {
		t.Run(name, func(t *testing.T) {
			for _, outcome := range []evaluate.Outcome{evaluate.Warned, evaluate.Inconclusive, evaluate.Failed} {
				f.Outcome = outcome
				checkMarks(t, Check{run, evaluate.Verdict{Status: outcome.Status(), Findings: []evaluate.Finding{passed, f}}})
			}
		})
	}
}

func TestRecurringStallsMarkTheStallRow(t *testing.T) {
	run := runtest.Read(t, corpusPath("healthy"))
	canary := run.Rounds.Readings(metrics.IOStall)[0]
	canary.Latency.Stalls = []measure.Stall{{At: 21.5, Seconds: 1.5}, {At: 36.5, Seconds: 1.5}}
	at := func(d time.Duration) string { return canary.Start.Add(d).UTC().Format(time.TimeOnly) }
	r := NewCheck(run)
	checkMarks(t, r)
	checkContains(t, output(t, r, "text"), "! I/O stall, max (2 stalls)", "< 2 s, not recurring",
		"at "+at(20*time.Second)+" and "+at(35*time.Second)+" (UTC)", "The test servers acked quickly, but ran for only")
}

func TestLongStallIsNotBlamedOnFsyncLatency(t *testing.T) {
	checkContains(t, NewCheck(corpusRun(t, "stall-5s")).explain().Fix, "Find what pauses the volume", "(UTC)")
}

func TestFailedOperationsAreNotShownAsLatency(t *testing.T) {
	run := scaledRun(t, 1)
	run.Rounds.Readings(metrics.Fsync)[0].Latency.Failed = 100
	run.Incidents = []results.Incident{{Kind: results.VolumeError}}
	if also := NewCheck(run).explain().Also; strings.Contains(also, "fsync") {
		t.Errorf("Also = %q, which the I/O error explains", also)
	}
	run.Incidents = nil
	checkContains(t, NewCheck(run).explain().Cause, "operations failed (threshold")
}

func TestWarmupDoesNotPassUnderOverload(t *testing.T) {
	run := runtest.Read(t, corpusPath("random-reads"))
	checkContains(t, output(t, NewCheck(run), "text"), "✓ max wait during warm-up")
	for _, reading := range run.Rounds.Readings(metrics.BlockLoad) {
		*reading.Value = 32e6 // the workload needs 29 MB/s
	}
	checkContains(t, output(t, NewCheck(run), "text"), "✗ share of throughput", "? max wait during warm-up")
}

func TestShareThatIsAnUpperBound(t *testing.T) {
	want := regexp.MustCompile(`share of IOPS +at most [\d.]+%  < 100% \(fails at 150%\)`)
	if text := output(t, NewCheck(corpusRun(t, "cpu-contention")), "text"); !want.MatchString(text) {
		t.Errorf("no row matches %s:\n%s", want, text)
	}
}

func TestOnlyLooserThresholdsWeakenThePromise(t *testing.T) {
	for threshold, want := range map[string]bool{
		"fsync.max < 1h": false, "io_stall.max < 1s": false, "iops_share < 120%": false,
		"io_stall.max < 3s": true, "iops_share < 200%": true, "fsync.p99 < 20ms": true,
	} {
		run := corpusRun(t, "healthy")
		if err := run.Override(runtest.Threshold(t, threshold, profiles.LevelFail)); err != nil {
			t.Fatal(err)
		}
		if got := NewCheck(run).describePromise(); got == "" || strings.Contains(got, "looser") != want {
			t.Errorf("%s: promise %q, want a caveat: %v", threshold, got, want)
		}
	}
}

// Acks of milliseconds that miss the user's objective do not risk timeouts.
func TestImpactOfAStricterThreshold(t *testing.T) {
	run := corpusRun(t, "healthy")
	threshold := runtest.Threshold(t, "publish_ack.max < 1us", profiles.LevelFail)
	threshold.Why = "" // as with --threshold
	if err := run.Override(threshold); err != nil {
		t.Fatal(err)
	}
	checkContains(t, NewCheck(run).explain().Impact, "Your own objective")
}
