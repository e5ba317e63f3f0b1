package render

import (
	"strings"
	"testing"
	"time"

	"storebench/internal/testutil/runtest"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/cause"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

// TestDescribeVerdictFail checks that the volume is not blamed if only server memory fails.
func TestDescribeVerdictFail(t *testing.T) {
	for want, threshold := range map[string]string{
		"A server uses more memory than the threshold allows.": "catchup_memory < 60MiB",
		"This volume cannot sustain the workload.":             "fsync.p50 < 1us",
	} {
		run := catchupRun(t)
		warnUnless(t, run, "election.max < 1ms", "")
		failUnless(t, run, threshold, "")
		if got := NewCheck(run).describeVerdict(); got != want {
			t.Errorf("describeVerdict() = %q, want %q", got, want)
		}
	}
}

// TestExplanation checks which of several problems gives the cause and the fix.
func TestExplanation(t *testing.T) {
	finding := func(subject string, outcome evaluate.Outcome, value *float64) evaluate.Finding {
		return evaluate.Finding{
			Rule: evaluate.RuleThreshold, Threshold: new(runtest.Threshold(t, "fsync.p99 < 1s", profiles.LevelFail)),
			Subject: subject, Outcome: outcome, Value: value,
		}
	}
	slow, warned := finding("slow", evaluate.Failed, new(2.)), finding("warned", evaluate.Warned, new(1.1))
	noisy, unmeasured := finding("noisy", evaluate.Undecided, new(10.)), finding("none", evaluate.NotMeasured, nil)
	slow.Cause, warned.Cause = &cause.Cause{Name: cause.Device}, &cause.Cause{Name: cause.Device}
	run := baseRun(t)
	incident := func(kind results.IncidentKind) evaluate.Finding {
		return evaluate.Incidents(run, []results.Incident{{Kind: kind}})[0]
	}
	for _, tt := range []struct {
		findings   []evaluate.Finding
		cause, fix string
	}{
		{[]evaluate.Finding{warned, unmeasured, slow}, "fsync, p99 (slow)", "Use a volume"},
		{[]evaluate.Finding{noisy, warned}, "fsync, p99 (warned)", "Use a volume"},
		{[]evaluate.Finding{slow, incident(results.Stalled)}, "I/O hang", "Find out why"},
		{[]evaluate.Finding{unmeasured, incident(results.Full)}, "Free space", "Free up space"},
	} {
		got := Check{run, evaluate.Verdict{Findings: tt.findings}}.explain()
		if !strings.HasPrefix(got.Cause, tt.cause) || !strings.HasPrefix(got.Fix, tt.fix) {
			t.Errorf("explain() = %+v, want cause %q and fix %q", got, tt.cause, tt.fix)
		}
	}
	if got := NewCheck(complete(passRun(t))).explain(); got != (explanation{}) {
		t.Errorf("a pass has the explanation %+v", got)
	}
}

// A hang explains slow operations, but neither it nor a lack of durability hides the other.
func TestAlsoAfterHang(t *testing.T) {
	run := hungRun(t)
	failUnless(t, run, "fsync.p50 < 1us", "")
	if got := NewCheck(run).explain().Also; !strings.HasPrefix(got, "I/O hang.") {
		t.Errorf("without durability, Also = %q, want the hang", got)
	}
	run.Volume = baseRun(t).Volume
	got := NewCheck(run).explain()
	checkContains(t, got.Cause, "I/O hang in step failover after 9 s", "process 4711")
	if got.Also != "" {
		t.Errorf("Also = %q, want nothing", got.Also)
	}
}

// A larger volume does not shorten the start, so that gets a fix of its own.
func TestSecondCauseHasItsOwnFix(t *testing.T) {
	run := passRun(t)
	addStartup(t, run, 1200, 1100)
	run.Workload.Streams[0].Stored = 1 << 50
	why := NewCheck(run).explain()
	checkContains(t, why.Fix, "Use a volume with")
	checkContains(t, why.Also, "Separate fix for start-up after a clean stop", "failureThreshold")
}

// The headline and the promise say what to expect, and claim no more than was measured.
func TestHeadlineAndPromise(t *testing.T) {
	const pass, warn = "acks within 2 s, and failovers within 15 s", "acks within 5 s, and failovers within 30 s"
	for _, tt := range []struct {
		threshold         string
		level             profiles.Level
		custom            bool
		headline, promise string
	}{
		{"fsync.max < 1h", profiles.LevelFail, false, "can sustain", pass},
		{"fsync.max < 1h", profiles.LevelFail, true, "can sustain", pass},
		{"block_write.max < 1us", profiles.LevelWarn, false, "may delay acks by seconds", warn},
		{"fsync.p50 < 1us", profiles.LevelWarn, false, "but fsync is slow (p50: 0.69 ms).", warn},
		{"election.max < 1us", profiles.LevelWarn, false, "an election took 0.058 s: expect slow failovers", warn},
		{"startup < 1us", profiles.LevelWarn, false, "a restarted server is unavailable for 0.", warn},
		{"fsync.p99.99 < 1s", profiles.LevelWarn, false, "could not rule out", warn},
		{"fsync.p50 < 1us", profiles.LevelFail, true, "missed your threshold fsync.p50 < 1", ""},
		{"fsync.p50 < 1us", profiles.LevelFail, false, "cannot sustain", ""},
	} {
		run := corpusRun(t, "healthy")
		threshold := runtest.Threshold(t, tt.threshold, tt.level)
		threshold.Custom = tt.custom
		run.Thresholds = append(run.Thresholds, threshold)
		r := NewCheck(run)
		checkContains(t, r.describeVerdict(), tt.headline)
		if got := r.describePromise(); !strings.Contains(got, tt.promise) || (got == "") != (tt.promise == "") {
			t.Errorf("%s: promise %q, want %q", tt.threshold, got, tt.promise)
		}
	}
}

func TestFailureForSpaceDoesNotBlameSpeed(t *testing.T) {
	run := complete(passRun(t))
	run.Workload.Streams[0].Stored = 1 << 50
	checkContains(t, NewCheck(run).describeVerdict(), "too little space")
}

// After Ctrl-C the report is two lines, unless the run had already found a fault.
func TestInterruptedReport(t *testing.T) {
	run := passRun(t)
	run.Incidents = []results.Incident{{Kind: results.Interrupted, Detail: "interrupted by the user"}}
	plan := &results.Plan{Check: *run}
	for _, r := range []Report{NewCheck(run), NewPlan(plan)} {
		text := output(t, r, "text")
		if strings.Count(text, "\n") > 2 || strings.Count(text, "interrupted") != 1 {
			t.Errorf("want at most two lines that say once that it was interrupted:\n%s", text)
		}
		checkContains(t, outputWith(t, r, "text", Options{Detail: Full}), "✓ fsync")
	}
	failUnless(t, run, "fsync.p50 < 1us", "")
	checkContains(t, output(t, NewCheck(run), "text"), "✗ fsync", "FAIL", "interrupted")
}

// The answer of every recorded check and plan is all that -q prints, ends the report, and fits on a screen of 24 lines
// with a line on the saved result and the prompt.
func TestAnswerIsOnTheLastScreen(t *testing.T) {
	const maxLines = 22
	for _, path := range recordedFiles(t) {
		var r Report
		switch file := sharedFile(t, path); {
		case file.Check != nil:
			r = NewCheck(file.Check)
		case file.Plan != nil:
			r = NewPlan(file.Plan)
		default:
			continue
		}
		answer := outputWith(t, r, "text", Options{Detail: Brief})
		if !strings.HasSuffix(output(t, r, "text"), "\n"+answer) || strings.Count(answer, "\n") > maxLines {
			t.Errorf("%s: this answer does not end the report, or is too long:\n%s", path, answer)
		}
	}
}

func TestUndecidedIsNeverShownAsPassed(t *testing.T) {
	round := runtest.Latencies(runtest.Ops(1000, 11*time.Millisecond))
	round.System.CPU = &measure.CPU{Steal: 0.5}
	run := runtest.New(t, []measure.Round{round}, "fsync.p50 < 1s")
	warnUnless(t, run, "fsync.p99 < 10ms", "")
	for format, want := range map[string]string{
		"text": "? fsync", "brief": "Undecided: fsync.p99", "markdown": "? fsync", "html": "? fsync",
		"summary": `"undecided"`, "junit": `<skipped message="undecided`, "github": "(undecided)",
	} {
		checkContains(t, output(t, NewCheck(run), format), want)
	}
}
