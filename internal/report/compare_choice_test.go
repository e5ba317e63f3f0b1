package report_test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"storebench/internal/profiles"
	"storebench/internal/profiles/workload"
	"storebench/internal/report"
	"storebench/internal/report/checkreport"
	"storebench/internal/report/comparereport"
	"storebench/internal/results"
	"storebench/internal/results/compare"
	"storebench/internal/testutil/cases"
	"storebench/internal/testutil/runtest"
)

// savedGroup returns a candidate with a saved check or benchmark, named after its file.
func savedGroup(t *testing.T, path string) compare.Group {
	t.Helper()
	g := compare.Group{Name: strings.TrimSuffix(filepath.Base(path), ".json.zst")}
	if file := runtest.ReadFile(t, path); file.Bench != nil {
		g.Runs = []compare.SavedRun{compare.NewSavedBench(file.Bench, path)}
	} else {
		g.Runs = []compare.SavedRun{compare.NewSavedRun(file.Check, path)}
	}
	return g
}

const (
	lowIOPSFile  = "testdata/runs/low-iops.json.zst"
	slowTailFile = "testdata/runs/slow-tail.json.zst"
)

func TestChoiceHasItsReasonAndCost(t *testing.T) {
	t.Parallel()
	c := newComparison(t, compare.Options{}, savedGroup(t, lowIOPSFile), savedGroup(t, slowTailFile))
	r := comparereport.Of(c)
	compareGolden(t, "choice.txt", output(t, r, "text"))
	checkContains(t, outputWith(t, r, "text", quiet),
		"Choose slow-tail. It has 4,999 IOPS, while low-iops has 601 IOPS and the workload needs 647 IOPS.",
		"But It has slow fsyncs. The fsync p99 is 96.1 ms on slow-tail, against 3.93 ms on low-iops")
	checkContains(t, output(t, r, "text"), "Also: start-up after a crash")
	for _, candidate := range c.Candidates {
		checkContains(t, output(t, r, "text"), candidate.Name+": "+checkreport.NewBuilder(candidate.Worst.Run).WorstProblem().Headline())
	}
}

// Each pair is ranked as compare and k8s check do, and tested for a regression.
func TestComparisonOfTwoChecksFitsAScreen(t *testing.T) {
	t.Parallel()
	const maxLines = 24
	groups := []compare.Group{
		savedGroup(t, lowIOPSFile), savedGroup(t, slowTailFile), savedGroup(t, "../../docs/samples/check.json.zst"),
		savedGroup(t, "../../docs/samples/slow.json.zst"), savedGroup(t, "../../docs/samples/pool.json.zst"),
		group("hung", hungRun(t)),
	}
	groups = groups[:cases.Count(3, len(groups))]
	for i, first := range groups {
		for _, second := range groups[i+1:] {
			ranking := newComparison(t, compare.Options{}, first, second)
			reports := []report.Report{comparereport.Of(ranking)}
			ranking.RequireAll()
			reports = append(reports, comparereport.Of(ranking),
				comparereport.Of(newComparison(t, compare.Options{Reference: first.Name, Gated: true}, first, second)))
			for _, r := range reports {
				text := output(t, r, "text")
				checkWidth(t, text)
				if strings.Count(text, "\n") > maxLines {
					t.Errorf("more than %d lines:\n%s", maxLines, text)
				}
			}
		}
	}
}

func TestQuietComparisonNamesFailedRun(t *testing.T) {
	t.Parallel()
	failed := complete(passRun(t))
	failUnless(t, failed, "fsync.p50 < 1us", "")
	failed.Thresholds[len(failed.Thresholds)-1].Custom = false
	groups := []compare.Group{
		group("a", complete(passRun(t))), group("b", complete(warnRun(t))), group("broken", failed), {Name: "pending"},
	}
	for _, o := range []compare.Options{{}, {Reference: "a"}, {Reference: "a", Gated: true}, {Reference: "broken", Gated: true}} {
		brief := strings.Join(strings.Fields(outputWith(t, comparereport.Of(newComparison(t, o, groups...)), "text", quiet)), " ")
		if !strings.Contains(brief, "broken (FAIL)") && !strings.Contains(brief, "Failure in broken") {
			t.Errorf("%+v: %s", o, brief)
		}
	}
	regressed := complete(passRun(t))
	regressed.Gate = &results.Gate{Status: results.Fail}
	ranking := comparereport.Of(newComparison(t, compare.Options{}, groups[0], group("older", regressed)))
	checkContains(t, outputWith(t, ranking, "text", quiet), "older (regressed from its history)")
	checkContains(t, outputWith(t, comparereport.OfTrend(trendOf(failed)), "text", quiet), "Failure in the latest run")
}

func TestRequiringAllKeepsTheChoice(t *testing.T) {
	c := newComparison(t, compare.Options{},
		group("a", complete(passRun(t))), group("b", complete(warnRun(t))), compare.Group{Name: "pending"})
	want := valueOf(comparereport.Of(c).Answer, "Choose")
	c.RequireAll()
	r := comparereport.Of(c)
	if got := valueOf(r.Answer, "Choose"); got != want || got == "" || r.Answer[0].Name != "INCONCLUSIVE" {
		t.Errorf("the answer is %v, want INCONCLUSIVE and %q", r.Answer, want)
	}
}

func TestNoChoiceBetweenDifferentSettings(t *testing.T) {
	own := runtest.Threshold(t, "fsync.max < 1h", profiles.LevelFail)
	own.Custom = true
	for setting, change := range map[string]func(*results.Run){
		"--duration":           func(run *results.Run) { run.Profile.Duration *= 10 },
		"--concurrency":        func(run *results.Run) { run.Concurrency += 7 },
		"thresholds":           func(run *results.Run) { run.Thresholds = append(slices.Clip(run.Thresholds), own) },
		"server.sync_interval": func(run *results.Run) { run.Workload.Server.SyncInterval = workload.SyncAlways },
	} {
		changed := complete(passRun(t))
		change(changed)
		c := newComparison(t, compare.Options{}, group("a", complete(passRun(t))), group("b", changed))
		if c.Recommended != "" || *c.Status != results.Inconclusive {
			t.Errorf("%s: %q is recommended, with the status %s", setting, c.Recommended, c.Status)
		}
		checkContains(t, comparereport.Of(c).Answer[0].Value, "differ in "+setting)
	}
}

func TestVolumesTogetherKeepTheirWords(t *testing.T) {
	t.Parallel()
	pool := runtest.Pool(t, runtest.Rates{IOPS: 600, Throughput: 900e6})
	r := comparereport.Of(newComparison(t, compare.Options{},
		group("pool", pool.Volumes[0]), group("larger", runtest.Pool(t, runtest.Rates{IOPS: 9000, Throughput: 900e6}).Volumes[0])))
	checkContains(t, output(t, r, "text"), "pool: "+checkreport.Of(pool).Answer[0].Value, "Choose larger", "share a limit")
}

func TestLargestDifferenceOfBenchmarksComesFirst(t *testing.T) {
	t.Parallel()
	fast := savedGroup(t, "testdata/runs/bench-fast.json.zst")
	slow := savedGroup(t, "../../internal/results/testdata/released/bench.json.zst")
	r := ofBenchGroups(t, savedGroup(t, "../../docs/samples/bench.json.zst"), fast)
	checkContains(t, valueOf(r.Answer, "Choose"), "bench-fast. The fsync p50 is 0.33 ms on bench-fast")
	if first := r.Parts[0].Rows[0][0]; !strings.HasPrefix(first, "fsync p50") {
		t.Errorf("the first row is %s", first)
	}

	failed := savedGroup(t, "testdata/runs/bench-eio.json.zst")
	for _, groups := range [][]compare.Group{{fast, failed}, {fast, slow, failed}} {
		checkContains(t, outputWith(t, ofBenchGroups(t, groups...), "text", quiet), "FAIL bench-eio: This volume returned an I/O error.")
	}
}

func TestBenchmarkThatFailedAtOnceIsCompared(t *testing.T) {
	b := benchGroup(t, "broken", []int{1}, nil).Runs[0].Bench
	b.Incidents = []results.Incident{{Kind: results.Stalled}}
	broken := compare.Group{Name: "broken", Runs: []compare.SavedRun{compare.NewSavedBench(b, "")}}
	r := ofBenchGroups(t, benchGroup(t, "a", []int{1}, voteRounds(ms, 2*ms)), broken)
	checkContains(t, output(t, r, "text"), "FAIL broken: This volume hung.")
}

func TestRegressedRunIsNotChosenOverItsEqual(t *testing.T) {
	t.Parallel()
	regressed := savedGroup(t, "../../docs/samples/regression.json.zst")
	r := comparereport.Of(newComparison(t, compare.Options{}, regressed, group("unchanged", regressed.Runs[0].Run.WithoutGate())))
	checkContains(t, output(t, r, "text"), "REGRESSED", "Choose unchanged, because regression has regressed")
	checkContains(t, output(t, r, "csv"), "pass,fail,")
}

func TestRegressionNamesTheOverload(t *testing.T) {
	t.Parallel()
	options := compare.Options{Reference: "slow-tail", Gated: true}
	r := comparereport.Of(newComparison(t, options, savedGroup(t, slowTailFile), savedGroup(t, lowIOPSFile)))
	checkContains(t, valueOf(r.Answer, "Also"), "too few IOPS", "647", "601")
}
