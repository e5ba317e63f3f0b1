package report_test

import (
	"slices"
	"strings"
	"testing"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/report"
	"storebench/internal/report/checkreport"
	"storebench/internal/report/page"
	"storebench/internal/report/planreport"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
	"storebench/internal/testutil/runtest"
)

// twoWarningsPath is a check whose fsyncs are slightly too slow, and whose start after a crash is far too slow.
const twoWarningsPath = "testdata/slow-fsync-and-restart.json.zst"

func TestRunningClientsComeBeforeRestarts(t *testing.T) {
	run := sharedFile(t, twoWarningsPath).Check
	for _, r := range []report.Report{checkreport.Of(run), planreport.Of(&results.Plan{Check: *run.Volumes[0]})} {
		checkContains(t, r.Answer[0].Value, "slow fsyncs")
		checkContains(t, valueOf(r.Answer, "Cause"), "median is 7.82 ms")
		checkContains(t, valueOf(r.Answer, "Also"), "start-up after a crash", "store less")
		checkContains(t, outputWith(t, r, "text", quiet), "start-up after a crash")
	}
}

func TestKubernetesAdviceNeedsKubernetes(t *testing.T) {
	for class, want := range map[string]bool{"": false, "gp3": true} {
		run := complete(passRun(t))
		addStartup(t, run, 1200, 100)
		run.Labels = map[string]string{"storage-class": class}
		answer := textOf(checkreport.Of(run.Whole()).Answer)
		for _, word := range []string{"Helm", "failureThreshold"} {
			if strings.Contains(answer, word) != want {
				t.Errorf("storage class %q: want %s in the answer: %v\n%s", class, word, want, answer)
			}
		}
	}
}

// checkNamesEveryProblem asserts that the answer has every problem of each volume, apart from those of the headline.
func checkNamesEveryProblem(t *testing.T, r report.Report) {
	t.Helper()
	run := r.File.Check
	leading := checkreport.NewBuilder(evaluate.OfCheck(run).Run).LeadingFinding()
	for _, one := range run.Volumes {
		volume := checkreport.NewBuilder(one)
		for _, f := range volume.Verdict.With(evaluate.Failed, evaluate.Warned) {
			switch {
			case f.ID() == leading.ID():
			case f.AboutReplacement() && valueOf(r.Answer, "Replace") != "":
				if line := valueOf(r.Answer, "Replace"); strings.HasPrefix(line, page.Passed.Mark()) {
					t.Errorf("%s is a problem, but the replacement is %q", f.ID(), line)
				}
			case f.IsThreshold():
				checkContains(t, textOf(r.Answer), f.Check().Title, f.Scope)
			default:
				checkContains(t, textOf(r.Answer), volume.Describe(f).Headline())
			}
		}
	}
}

// A check that warns or fails names every problem, and still fits the screen.
func TestRecordedProblems(t *testing.T) {
	t.Parallel()
	for _, path := range append(recordedFiles(t), twoWarningsPath) {
		r := sharedReport(t, path)
		if r.File.Check == nil || r.Status != "warn" && r.Status != "fail" {
			continue
		}
		checkNamesEveryProblem(t, r)
		if text := output(t, r, "text"); strings.Count(text, "\n") > 30 {
			t.Errorf("%s has %d lines, want at most 30:\n%s", path, strings.Count(text, "\n"), text)
		}
	}
}

func TestFoldedNotesAreAnnounced(t *testing.T) {
	r := sharedReport(t, twoWarningsPath)
	if partOf(t, r, checkreport.NotesTitle).Visibility != page.Verbose {
		t.Fatal("the notes fit the screen")
	}
	checkContains(t, output(t, r, "text"), "the notes")
	checkContains(t, outputWith(t, r, "text", everything), "150 of the 300 gets/s")
}

func TestAnswerNamesEachGroupAndServer(t *testing.T) {
	groups := groupsRun(t)
	failUnless(t, groups, "block_write.max < 1us", "")
	checkContains(t, textOf(checkreport.Of(groups.Whole()).Answer), "events", "jobs", "sessions")
	checkContains(t, valueOf(checkreport.Of(runningClusterRun(t).Whole()).Answer, "Also"), "fsync delay p50 (n2)")
}

func TestAnswerNamesTheProblemOfAnotherVolume(t *testing.T) {
	run := runtest.ReadFile(t, samplePath("pool")).Check
	last := run.Volumes[len(run.Volumes)-1]
	for _, reading := range last.Rounds.Readings(metrics.Fsync) {
		*reading.Latency = *runtest.Distribution(runtest.Ops(1000, 50*ms))
	}
	also := checkreport.Of(run).Summary.(checkreport.VolumesJSON).Also
	if !slices.ContainsFunc(also, func(text string) bool { return strings.HasPrefix(text, "On "+last.Name+": fsync p99: 50") }) {
		t.Errorf("the slow fsyncs of %s are not among %q", last.Name, also)
	}
}

// An objective for a restart can take gigabytes per second, which no other problem needs.
func TestFixLeavesOutOtherObjectives(t *testing.T) {
	fixOf := func(path, label string, thresholds ...string) string {
		run := runtest.Read(t, path)
		for _, text := range thresholds {
			if err := run.Override(runtest.Threshold(t, text, profiles.LevelFail)); err != nil {
				t.Fatal(err)
			}
		}
		return valueOf(checkreport.Of(run.Whole()).Answer, label)
	}
	if fix := fixOf(twoWarningsPath, "Fix"); !strings.Contains(fix, "fsync p99") || ratesInFix.MatchString(fix) {
		t.Errorf("the fix for slow fsyncs has the rates for a fast restart: %s", fix)
	}
	if fix := fixOf(twoWarningsPath, "Fix", "crash_recovery<10m"); strings.Contains(fix, "fsync p99") || !ratesInFix.MatchString(fix) {
		t.Errorf("the fix for the user's objective is %q, want only its rates", fix)
	}
	checkContains(t, fixOf(twoWarningsPath, "Or", "crash_recovery<10m"), "fsync p99")
	const regression = "../../docs/samples/regression.json.zst"
	if also := fixOf(regression, "Also", "fsync.p99<0.1ms"); !strings.Contains(also, "regressed") || strings.Contains(also, "median fsync") {
		t.Errorf("the fix for a regression has the user's objective: %s", also)
	}
}
