package report_test

import (
	"encoding/xml"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/jstemmer/go-junit-report/v2/junit"

	"storebench/internal/report"
	"storebench/internal/report/checkreport"
	"storebench/internal/report/comparereport"
	"storebench/internal/report/page"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/results/compare"
	"storebench/internal/results/evaluate"
)

// effects stand for the documented exit code of a command, without and with --fail-on warn.
type effects struct{ usual, warningsFail page.Effect }

// statusEffects returns the effects of a status. A comparison without a gate has none, and always exits 0.
func statusEffects(s *results.Status) effects {
	switch {
	case s == nil, *s == results.Pass:
		return effects{page.NoEffect, page.NoEffect}
	case *s == results.Warn:
		return effects{page.NoEffect, page.Fails}
	case *s == results.Fail:
		return effects{page.Fails, page.Fails}
	}
	return effects{page.NoVerdict, page.NoVerdict}
}

// verdictEffects returns the effects of a check or a plan, in which each warning counts by itself.
func verdictEffects(v evaluate.Verdict) effects {
	want := statusEffects(&v.Status)
	switch {
	case len(v.With(evaluate.Warned)) > 0:
		want.warningsFail = page.Fails
	case v.Status == results.Warn: // all its warnings are undecided
		want.warningsFail = page.NoVerdict
	}
	return want
}

func readJUnit(t *testing.T, r report.Report, o page.Options) (suites junit.Testsuites) {
	t.Helper()
	if err := xml.Unmarshal([]byte(outputWith(t, r, "junit", o)), &suites); err != nil {
		t.Fatal(err)
	}
	return suites
}

// checkEffects asserts that the exit code, JUnit and the annotations of r all have the wanted effects.
func checkEffects(t *testing.T, r report.Report, wanted effects) {
	t.Helper()
	for warningsFail, want := range map[bool]page.Effect{false: wanted.usual, true: wanted.warningsFail} {
		o := page.Options{WarningsFail: warningsFail}
		name := fmt.Sprintf("%s with the status %q and %+v", r.Title, r.Status, o)
		if got := r.Effect(o); got != want {
			t.Errorf("%s: the effect is %d, want %d", name, got, want)
		}

		suites := readJUnit(t, r, o)
		inJUnit := page.NoEffect
		switch {
		case suites.Failures > 0:
			inJUnit = page.Fails
		case suites.Errors > 0:
			inJUnit = page.NoVerdict
		}
		if inJUnit != want || suites.Tests == 0 {
			t.Errorf("%s: JUnit has %d tests, %d failures and %d errors, want the effect %d",
				name, suites.Tests, suites.Failures, suites.Errors, want)
		}

		annotations := "\n" + outputWith(t, r, "github", o)
		messages := map[string]bool{} // equal ones share an annotation
		for _, suite := range suites.Suites {
			for _, c := range suite.Testcases {
				for _, result := range []*junit.Result{c.Failure, c.Error} {
					if result != nil {
						messages[suite.Name+": "+result.Message] = true
					}
				}
			}
		}
		wantErrors := len(messages)
		if want != page.NoEffect {
			wantErrors++ // for the answer
		}
		if got := strings.Count(annotations, "\n::error "); got != wantErrors {
			t.Errorf("%s: %d error annotations, want %d:%s", name, got, wantErrors, annotations)
		}
	}
}

// checkVerdict asserts that the report of a result file agrees with the evaluation of that file.
func checkVerdict(t *testing.T, r report.Report) {
	t.Helper()
	switch {
	case r.File.Check != nil:
		checkEffects(t, r, verdictEffects(evaluate.OfCheck(r.File.Check).Verdict))
		checkMarks(t, r)
	case r.File.Plan != nil:
		verdict, _ := capacity.OfPlan(r.File.Plan)
		checkEffects(t, r, verdictEffects(verdict))
	}
}

// causeInParts matches the lines Load and Replace if they state a lack of memory, or warn of the time of a replacement.
var causeInParts = regexp.MustCompile(`, and has |! takes `)

// checkMarks asserts that the headline of a check and its worst marked row are those of its verdict, and that any
// verdict but a pass comes with a cause and a fix.
func checkMarks(t *testing.T, r report.Report) {
	t.Helper()
	verdict := *r.File.Verdict
	if r.Status != verdict.String() || r.Answer[0].Name != prose.StatusLabel(verdict) {
		t.Errorf("the status is %s and the headline %v, want %s", r.Status, r.Answer[0], verdict)
	}
	if r.Interrupted {
		return
	}
	for _, name := range []string{"Cause", "Fix"} {
		got := valueOf(r.Answer, name)
		if name == "Cause" && causeInParts.MatchString(valueOf(r.Answer, "Load")+valueOf(r.Answer, "Replace")) {
			continue
		}
		if (got == "") != (verdict == results.Pass) {
			t.Errorf("the %s of a %s is %q", name, verdict, got)
		}
	}

	marks := slices.Collect(maps.Values(marksOf(r)))
	worst := results.Pass
	switch {
	case slices.Contains(marks, page.Failed):
		worst = results.Fail
	case slices.Contains(marks, page.Inconclusive):
		worst = results.Inconclusive
	case slices.Contains(marks, page.Warned), slices.Contains(marks, page.Undecided):
		worst = results.Warn
	}
	lacksEvidence := verdict == results.Incomplete && worst < verdict // which has no row
	if worst != verdict && !lacksEvidence {
		t.Errorf("the marks disagree with the verdict:\n%s", output(t, r, "text"))
	}
}

// A ranking has the effect of its status, whatever the other volumes did.
func TestEffectOfRankings(t *testing.T) {
	t.Parallel()
	warnedAndPartial := complete(partialRun(t))
	warnUnless(t, warnedAndPartial, "fsync.p50 < 1us", "")
	groups := []compare.Group{
		group("passes", complete(passRun(t))), group("warns", complete(warnRun(t))), group("fails", failRun(t)),
		group("inconclusive", inconclusiveRun(t)), group("partial", warnedAndPartial),
		group("undecided", complete(undecidedRun(t))), {Name: "pending", Reason: "exceeded quota"},
	}
	for i, first := range groups {
		for _, second := range groups[i+1:] {
			t.Run(first.Name+" and "+second.Name, func(t *testing.T) {
				c := newComparison(t, compare.Options{}, first, second)
				checkEffects(t, comparereport.Of(c), statusEffects(c.Status))
				c.RequireAll()
				checkEffects(t, comparereport.Of(c), statusEffects(c.Status))
			})
		}
	}
}

// The skipped step has no threshold, so no finding shows that it is missing.
func TestSkippedStepIsIncomplete(t *testing.T) {
	for _, fixture := range fixtures {
		run := fixture.make(t).Check
		if run == nil {
			continue
		}
		for _, volume := range run.Volumes {
			volume.Steps = append(volume.Steps, results.Step{Name: "dir-sync", Skipped: true})
		}
		r := checkreport.Of(run)
		if want := max(fixture.want, results.Incomplete); *r.File.Verdict != want {
			t.Errorf("%s with a skipped step is %s, want %s", fixture.name, r.Status, want)
		}
		checkVerdict(t, r)
	}
}

// CI systems merge test cases of the same name.
func TestCheckPerGroupAndLevel(t *testing.T) {
	run := groupsRun(t)
	failUnless(t, run, "block_write.p99 < 1s", "")
	got := map[string]page.CheckResult{}
	for _, c := range checkreport.Of(run.Whole()).Checks {
		if c.Group == "workload" {
			got[c.Name] = c.Outcome
		}
	}
	want := map[string]page.CheckResult{}
	for _, group := range []string{"events", "jobs", "sessions"} {
		want["backlog ("+group+")"] = page.Passed
		want["block write p99 ("+group+")"] = page.Passed
		want["block write p99 ("+group+") (warning)"] = page.Passed
	}
	want["backlog (jobs)"] = page.Failed
	want["block write p99 (jobs) (warning)"] = page.Warned
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestJUnitSuitePerClass(t *testing.T) {
	inClass := func(class string, g compare.Group) compare.Group {
		g.Labels = map[string]string{"storage-class": class}
		return g
	}
	c := newComparison(t, compare.Options{},
		inClass("gp3", group("gp3 a", complete(passRun(t)))), inClass("gp3", group("gp3 b", complete(passRun(t)))),
		group("warns", complete(warnRun(t))), group("fails", failRun(t)), group("skips", complete(partialRun(t))),
		compare.Group{Name: "pending", Reason: "exceeded quota"})
	c.RequireAll()
	for _, warningsFail := range []bool{false, true} {
		passed := map[string]bool{}
		for _, suite := range readJUnit(t, comparereport.Of(c), page.Options{WarningsFail: warningsFail}).Suites {
			passed[suite.Name] = suite.Tests > 0 && suite.Failures+suite.Errors == 0
		}
		want := map[string]bool{
			"comparison": false, "gp3": true, "warns": !warningsFail, "fails": false, "skips": false, "pending": false,
		}
		if diff := cmp.Diff(want, passed); diff != "" {
			t.Errorf("WarningsFail %v: passed (-want +got):\n%s", warningsFail, diff)
		}
	}
}
