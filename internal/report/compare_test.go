package report_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"storebench/internal/profiles/metrics"
	"storebench/internal/report"
	"storebench/internal/report/comparereport"
	"storebench/internal/results"
	"storebench/internal/results/compare"
	"storebench/internal/results/measure"
	"storebench/internal/testutil/runtest"
)

// scaledRun returns a healthy run with five rounds of fsyncs whose latency is multiplied by factor.
func scaledRun(t testing.TB, factor int) *results.Run {
	run := baseRun(t)
	var all []measure.Round
	for i := range 5 {
		latency := time.Duration(factor*(400+10*i)) * us
		all = append(all, round(metrics.Fsync, i, latency, 2*latency, 1000))
	}
	runtest.AddStep(run, "fsync", all...)
	failUnless(t, run, "fsync.max < 2s", "A stalled fsync blocks every writer waiting for the lock.")
	return run
}

// baselineRun is the second of two runs that are nine times as slow as their baseline.
func baselineRun(t testing.TB) *results.Run {
	history := compare.NewHistory([]compare.Entry{compare.NewEntry(complete(scaledRun(t, 1)).Whole(), "")})
	first, second := complete(scaledRun(t, 8)), complete(scaledRun(t, 9))
	first.ID = "first"
	second.ID = "second"
	history.Apply(first.Whole(), nil)
	history.Apply(second.Whole(), first.Whole())
	return second
}

// group returns a comparison candidate and gives its runs unique IDs.
func group(name string, runs ...*results.Run) compare.Group {
	g := compare.Group{Name: name}
	for i, run := range runs {
		run.ID = fmt.Sprint(name, "-", i)
		g.Runs = append(g.Runs, compare.NewSavedRun(run.Whole(), ""))
	}
	return g
}

func newComparison(t *testing.T, o compare.Options, groups ...compare.Group) *compare.Comparison {
	t.Helper()
	c, err := compare.New(groups, o)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

var regressionGate = compare.Options{Reference: "base", Gated: true, Threshold: new(.2)}

func TestCandidateProblemNamesFailedRun(t *testing.T) {
	g := group("a", scaledRun(t, 1), scaledRun(t, 9), scaledRun(t, 1), scaledRun(t, 1), scaledRun(t, 1))
	for _, s := range g.Runs {
		failUnless(t, s.Run, "fsync.p50 < 2ms", "")
	}
	c := newComparison(t, compare.Options{}, g)
	got := textOf(partOf(t, comparereport.Of(c), "From their reports").Lines)
	if !c.Candidates[0].Fails() || !strings.Contains(got, "The worst of 5 runs is a-1") {
		t.Errorf("verdict = %s, problem = %q; want a failure, and a problem that names a-1", c.Candidates[0].Verdict, got)
	}
}

// A finding about one run is described with that run, not with the candidate's newest.
func TestCandidateProblemOfEarlierRun(t *testing.T) {
	later := passRun(t)
	later.Started = started.Add(time.Hour)
	c := newComparison(t, compare.Options{}, group("a", hungRun(t), later))
	checkContains(t, textOf(partOf(t, comparereport.Of(c), "From their reports").Lines), "nobarrier")
	checkContains(t, checkNamed(t, comparereport.Of(c), "a: I/O hang").Message, "9 s")
}

func TestGroupingWarnings(t *testing.T) {
	if got := comparereport.GroupingWarnings(compare.Grouping{By: []string{"class"}}); got != nil {
		t.Errorf("got %q, want no warning", got)
	}
	how := compare.Grouping{Duplicates: [][2]string{{"b.json", "a.json"}}, Unlabeled: 3, By: []string{"class", "node"}}
	checkContains(t, strings.Join(comparereport.GroupingWarnings(how), "\n"),
		"b.json was left out: it is the same run as a.json", "3 runs without a class/node label")
}

// rankingOfAll has a volume with each kind of result, of which one has markup in its name.
func rankingOfAll(t *testing.T) *compare.Comparison {
	slow := failRun(t)
	slow.Workload = runtest.Workload()
	ranking := newComparison(t, compare.Options{},
		group("<b>*slow*</b>\x1b[31m", slow), group("gp3", complete(passRun(t)), complete(passRun(t))),
		group("io2", complete(warnRun(t))), group("local-path", complete(partialRun(t))),
		compare.Group{Name: "nfs", Reason: "exceeded quota", Fix: "request less with --size"})
	ranking.Hints = []compare.Hint{{Purpose: "For details", Command: "storebench compare -v runs"}}
	return ranking
}

func TestComparisonFormats(t *testing.T) {
	slower := scaledRun(t, 3)
	slower.Volume.FileSystem = "xfs"
	regression := newComparison(t, regressionGate, group("base", complete(scaledRun(t, 1))), group("new", complete(slower)))

	for name, c := range map[string]*compare.Comparison{"ranking": rankingOfAll(t), "regression": regression} {
		r := comparereport.Of(c)
		checkFormats(t, name, r, report.ComparisonFormats)
		for _, format := range []string{"html", "markdown"} {
			if strings.Contains(output(t, r, format), "<b>*slow") {
				t.Errorf("the %s of %s does not escape a name", format, name)
			}
		}
		_, err := results.Read(name, strings.NewReader(output(t, r, "json")))
		if !errors.Is(err, results.ErrInvalidFile) {
			t.Errorf("%s was read as a result file: error = %v, want ErrInvalidFile", name, err)
		}
	}
}

func TestComparisonAnswers(t *testing.T) {
	base := group("base", complete(scaledRun(t, 2)))
	none := compare.Group{Name: "none"}
	changed := func(factor int) compare.Group { return group("new", complete(scaledRun(t, factor))) }
	otherLoad := passRun(t)
	otherLoad.Workload.Streams[0].Rate++
	busy := passRun(t)
	removeStep(busy, "throughput")
	addCapacity(t, busy, 500, 125e6, 1)
	undecided := complete(passRun(t))
	warnUnless(t, undecided, "fsync.p99.999 < 1s", "")

	var all answers
	add := func(name string, o compare.Options, groups ...compare.Group) {
		r := comparereport.Of(newComparison(t, o, groups...))
		checkEffects(t, r, statusEffects(r.Summary.(*compare.Comparison).Status))
		all.add(t, name, r)
	}
	var ranking compare.Options
	add("one volume", ranking, group("a", complete(busy)))
	add("one of two has a result", ranking, none, group("a", complete(passRun(t))))
	add("the only one fails", ranking, group("a", failRun(t)))
	add("no result", ranking, none)
	add("different workloads", ranking, base, group("a", otherLoad))
	add("undecided", ranking, group("gp3", complete(passRun(t))), group("io2", undecided))
	add("faster, without a gate", compare.Options{Reference: "base"}, base, changed(1))
	add("unchanged, without a gate", compare.Options{Reference: "base"}, base, changed(2))
	add("unchanged", regressionGate, base, changed(2))
	add("slower", regressionGate, base, changed(3))
	add("one lacks a result", regressionGate, base, changed(2), none)
	add("the reference is incomplete", regressionGate, group("base", scaledRun(t, 2)), changed(2))
	add("a failure", regressionGate, group("base", complete(passRun(t))), group("new", hungRun(t)))
	compareGolden(t, "answers-compare.txt", all.String())
}
