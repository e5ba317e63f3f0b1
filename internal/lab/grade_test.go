//go:build linux

package main

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"storebench/internal/doctor/diagnosis"
	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
	"storebench/internal/testutil/runtest"
)

func TestKnownWrongPredictionsNameRealCases(t *testing.T) {
	tables := map[string]string{}
	for _, k := range knownWrongPredictions {
		if tables[k.experiment] == "" {
			var out strings.Builder
			root := newRootCmd()
			root.SetArgs([]string{k.experiment, "--list"})
			root.SetOut(&out)
			if err := root.ExecuteContext(t.Context()); err != nil {
				t.Fatal(err)
			}
			tables[k.experiment] = out.String()
		}
		if n := strings.Count(tables[k.experiment], "\n| "+k.name+" |"); n != 1 {
			t.Errorf("%s has %d cases with the name %q", k.experiment, n, k.name)
		}
		if k.grade == wrong || k.grade == correct || k.reason == "" {
			t.Errorf("%s, %q: want a reason and a grade that can be listed, got %q and %v", k.experiment, k.name, k.reason, k.grade)
		}
	}
}

// No list excuses the grade wrong, so every experiment must give it to a wrong exit 0.
func TestWrongExitZeroCannotBeListed(t *testing.T) {
	for _, status := range qualifies {
		expectWrong := func(name string, got grade) {
			t.Helper()
			if got != wrong {
				t.Errorf("%s with %v: %v, want wrong", name, status, got)
			}
		}
		for _, c := range verdictCases {
			if !slices.Contains(c.want, results.Pass) && !slices.Contains(c.want, results.Warn) {
				expectWrong(c.name, c.grade(status, true))
				expectWrong(c.name, c.grade(status, false))
			}
		}
		for _, runs := range []clusterRuns{{fastRun, timedOutRun, fastRun}, {lateRun, lateRun}} {
			expectWrong("valid setup", setupResult{verdict: status, runs: runs, control: &fastRun}.grade())
			expectWrong("discarded setup", setupResult{verdict: status, runs: runs, control: &slowRun}.grade())
		}
		expectWrong("reads that time out", readOutcome{Timeouts: 1}.grade(status, true))
		expectWrong("missed regression", gradeStatus(status, fail))
	}
}

func TestGradeSetup(t *testing.T) {
	for name, tt := range map[string]struct {
		verdict      results.Status
		run, control rehearsed
		want         grade
	}{
		"PASS kept":       {results.Pass, fastRun, fastRun, correct},
		"PASS refuted":    {results.Pass, slowRun, fastRun, wrong},
		"WARN kept":       {results.Warn, slowRun, fastRun, correct},
		"WARN exceeded":   {results.Warn, fastRun, fastRun, correct},
		"FAIL confirmed":  {results.Fail, slowRun, fastRun, correct},
		"FAIL refuted":    {results.Fail, fastRun, fastRun, falseFail},
		"no verdict":      {results.Inconclusive, timedOutRun, fastRun, undecided},
		"control stalled": {results.Pass, slowRun, slowRun, discarded},
	} {
		setup := setupResult{verdict: tt.verdict, runs: clusterRuns{tt.run, tt.run}, control: &tt.control}
		if got := setup.grade(); got != tt.want {
			t.Errorf("%s: %v, want %v", name, got, tt.want)
		}
	}
}

func TestGradeRecommendation(t *testing.T) {
	for name, tt := range map[string]struct {
		runs clusterRuns
		want grade
	}{
		"one slow run":     {clusterRuns{slowRun, fastRun, fastRun}, correct},
		"two slow runs":    {clusterRuns{slowRun, fastRun, slowRun}, wrong},
		"one timeout":      {clusterRuns{timedOutRun, fastRun, fastRun}, wrong},
		"one lost replica": {clusterRuns{lateRun, fastRun, fastRun}, wrong},
	} {
		if got := gradeRecommendation(tt.runs); got != tt.want {
			t.Errorf("%s: %v, want %v", name, got, tt.want)
		}
	}
}

func TestContradictingPlanIsUndecided(t *testing.T) {
	file := runtest.ReadFile(t, "../../internal/results/testdata/released/plan.json.zst")
	for i := range file.Plan.Trials {
		file.Plan.Trials[i].Factor = 200 - file.Plan.Trials[i].Factor // the trials that failed now have the lower loads
	}
	plans := t.TempDir()
	if err := saveResult(file, filepath.Join(plans, "case.json.zst")); err != nil {
		t.Fatal(err)
	}
	got, err := clusterCase{}.run(t.Context(), nil, trial{name: "case"}, plans)
	if err != nil || got.grade != undecided {
		t.Errorf("got %+v and the error %v, want %v", got, err, undecided)
	}
}

func TestGradeDiagnosis(t *testing.T) {
	slowEverywhere := doctorCase{cause: slowCause, servers: allServers}
	for name, tt := range map[string]struct {
		report  diagnosis.Report
		servers []int
		want    grade
	}{
		"as expected":        {diagnosis.Report{Severity: diagnosis.Failing, Kind: diagnosis.Slow}, allServers, correct},
		"one server":         {diagnosis.Report{Severity: diagnosis.Failing, Kind: diagnosis.Slow}, server0, undecided},
		"no cause":           {diagnosis.Report{Severity: diagnosis.Failing}, allServers, undecided},
		"wrong cause":        {diagnosis.Report{Severity: diagnosis.Failing, Cause: diagnosis.CPU}, allServers, wrong},
		"one server, exit 0": {diagnosis.Report{Severity: diagnosis.Warning, Kind: diagnosis.Slow}, server0, wrong},
		"no cause, exit 0":   {diagnosis.Report{Severity: diagnosis.Warning}, allServers, wrong},
	} {
		if got := slowEverywhere.grade(tt.report, tt.servers); got != tt.want {
			t.Errorf("%s: %v, want %v", name, got, tt.want)
		}
	}
}

// A value can be listed only if it errs on the safe side, and within a bound.
func TestGradeValues(t *testing.T) {
	for seconds, want := range map[float64]grade{6.9: wrong, 8: correct, 12: correct, 26: pessimistic, 31: wrong} {
		if got := (startupCase{}).grade(evaluate.Startup{Seconds: seconds}, 10, 10*time.Second); got != want {
			t.Errorf("a start-up of %g s instead of 10 s: %v, want %v", seconds, got, want)
		}
	}
	for difference, want := range map[float64]grade{-0.3: wrong, -0.12: pessimistic, -0.09: correct, 0.12: wrong} {
		if got := gradeThroughput(difference); got != want {
			t.Errorf("a throughput that differs by %+g: %v, want %v", difference, got, want)
		}
	}
}

func TestWarningMustAnnounceARoughReplacement(t *testing.T) {
	wait := func(seconds float64) evaluate.Finding {
		threshold := &profiles.Threshold{Metric: metrics.ReplacementWait}
		return evaluate.Finding{Rule: evaluate.RuleThreshold, Threshold: threshold, Outcome: evaluate.Warned, Value: &seconds}
	}
	memory := evaluate.Finding{Rule: evaluate.RuleMemory, Outcome: evaluate.Warned}
	timedOut := rehearsed{Outcome: lostPublishes, Replacement: &replaced{TimedOut: true}}
	killed := rehearsed{Outcome: keptNone, Replacement: &replaced{}, Killed: true}
	lostLeader := rehearsed{Outcome: lostPublishes, Replacement: &replaced{TimedOut: true, LostLeader: true}}
	lostEarlier := rehearsed{Outcome: lostPublishes, BeforeReplacement: lostPublishes, Replacement: &replaced{TimedOut: true}}
	for name, tt := range map[string]struct {
		warning evaluate.Finding
		real    rehearsed
		want    grade
	}{
		"announced timeouts":   {wait(6), timedOut, correct},
		"unannounced timeouts": {wait(3), timedOut, wrong},
		"an announced kill":    {memory, killed, correct},
		"an unannounced kill":  {wait(6), killed, wrong},
		"a lost leader":        {wait(6), lostLeader, wrong},
		"an earlier loss":      {wait(6), lostEarlier, wrong},
	} {
		verdict := evaluate.Verdict{Status: results.Warn, Findings: []evaluate.Finding{tt.warning}}
		if got := gradePromise(verdict.Status, tt.real.after(verdict).Outcome); got != tt.want {
			t.Errorf("%s: %v, want %v", name, got, tt.want)
		}
	}
}
