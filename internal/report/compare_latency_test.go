package report_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/report"
	"storebench/internal/report/comparereport"
	"storebench/internal/results"
	"storebench/internal/results/compare"
	"storebench/internal/results/measure"
	"storebench/internal/results/system"
	"storebench/internal/testutil/runtest"
)

// fsyncRun returns a healthy run whose fsyncs have a median and a max latency.
func fsyncRun(t *testing.T, median, longest time.Duration) *results.Run {
	run := baseRun(t)
	runtest.AddStep(run, "fsync", rounds(metrics.Fsync, median, longest, 1000)...)
	failUnless(t, run, "fsync.max < 2s", "")
	return complete(run)
}

func TestComparisonNamesTradeOff(t *testing.T) {
	for _, o := range []compare.Options{{}, {Reference: "steady", Gated: true}} {
		r := comparereport.Of(newComparison(t, o,
			group("steady", fsyncRun(t, 6*ms, 9*ms)), group("spiky", fsyncRun(t, 3*ms, 40*ms))))
		checkContains(t, textOf(r.Brief), "The fsync p50 is 3.00 ms on spiky, against 6.0", "The fsync p99", "on steady, against")
		if curves := chartsIn(r)[0].Series; len(curves) != 2 || curves[0].Color == curves[1].Color {
			t.Errorf("curves = %+v, want one in its own color for each volume", curves)
		}
	}
}

func TestComparisonHasOneValueInEveryFormat(t *testing.T) {
	slow := fsyncRun(t, 6*ms, 9*ms)
	warnUnless(t, slow, "fsync.p50 < 2ms", "")
	c := newComparison(t, compare.Options{}, group("a", fsyncRun(t, ms, 2*ms), slow, fsyncRun(t, ms, 2*ms)))
	r := comparereport.Of(c)
	want := slow.Rounds.Readings(metrics.Fsync).Percentiles()
	if got := c.Candidates[0].Metrics[metrics.Fsync]; *got.P50 != *want.P50 {
		t.Errorf("the p50 of the JSON is %v, want %v", *got.P50, *want.P50)
	}
	if got := partOf(t, r, "Latency distributions").Rows[0]; !slices.Equal(got[1:], comparereport.OverlayCells("a", want)) {
		t.Errorf("the row is %q, want %q", got, comparereport.OverlayCells("a", want))
	}
	checkContains(t, strings.Join(r.Records[1], ","), strings.Join(report.PercentileFields(want), ","))
}

// benchGroup returns a candidate with one benchmark, whose test cases all have the same rounds.
func benchGroup(t *testing.T, name string, concurrencies []int, measured []measure.Round) compare.Group {
	b := benchRun(t, concurrencies, []int{4, 4096}, func(int, int) []measure.Round { return slices.Clone(measured) })
	b.ID = name
	return compare.Group{Name: name, Runs: []compare.SavedRun{compare.NewSavedBench(b, name+".json")}}
}

func ofBenchGroups(t *testing.T, groups ...compare.Group) report.Report {
	t.Helper()
	b, err := compare.NewBenchmarks(groups, compare.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return comparereport.OfBenchmarks(b)
}

func voteRounds(median, longest time.Duration) []measure.Round {
	return rounds(metrics.VoteWrite, median, longest, 400)
}

func TestBenchComparisonFormats(t *testing.T) {
	const markup = "=<b>*spiky*</b>"
	r := ofBenchGroups(t,
		benchGroup(t, "steady", []int{1, 8}, voteRounds(6*ms, 9*ms)), benchGroup(t, markup, []int{1, 8, 64}, voteRounds(3*ms, 40*ms)))
	checkFormats(t, "benchmarks", r, report.BenchComparisonFormats)
	for _, format := range []string{"html", "markdown"} {
		if strings.Contains(output(t, r, format), "<b>*spiky") {
			t.Errorf("the %s does not escape a name", format)
		}
	}
	if charts := chartsIn(r); len(charts) != 4 || len(charts[0].Series) != 2 {
		t.Errorf("got %d charts, want one with two curves for each of the 4 common rows", len(charts))
	}
}

func TestBenchComparisonAnswers(t *testing.T) {
	of := func(name string, measured []measure.Round) compare.Group {
		return benchGroup(t, name, []int{8}, measured)
	}
	steady := of("steady", voteRounds(6*ms, 9*ms))
	spiky := of("spiky", voteRounds(3*ms, 40*ms))
	fast := of("fast", voteRounds(ms, 2*ms))
	unsafe := of("unsafe", voteRounds(ms, 2*ms))
	unsafe.Runs[0].Run.Volume.Durability.State = system.NotDurable
	unsafe.Runs[0].Run.Volume.Durability.Reason = "tmpfs keeps its files in memory"
	withIncident := func(name string, kind results.IncidentKind) compare.Group {
		b := benchGroup(t, name, []int{8}, voteRounds(ms, 2*ms)).Runs[0].Bench
		b.Incidents = []results.Incident{{Kind: kind, Detail: "the error"}}
		return compare.Group{Name: name, Runs: []compare.SavedRun{compare.NewSavedBench(b, "")}}
	}
	synced := of("synced", voteRounds(6*ms, 9*ms))
	synced.Runs[0].Run.Workload.Server.SyncInterval = workload.SyncAlways

	var all answers
	all.add(t, "one is faster", ofBenchGroups(t, steady, fast))
	all.add(t, "the fastest of three", ofBenchGroups(t, steady, spiky, fast))
	all.add(t, "two of three are equal", ofBenchGroups(t, steady, fast, of("twin", voteRounds(ms, 2*ms))))
	all.add(t, "equal", ofBenchGroups(t, steady, of("twin", voteRounds(6*ms, 10*ms))))
	all.add(t, "a single round", ofBenchGroups(t, steady, of("once", voteRounds(ms, 2*ms)[:1])))
	all.add(t, "fast, but unsafe", ofBenchGroups(t, steady, unsafe))
	all.add(t, "a trade-off", ofBenchGroups(t, steady, spiky))
	all.add(t, "fast, but failed", ofBenchGroups(t, steady, withIncident("broken", results.VolumeError)))
	all.add(t, "one of three hung", ofBenchGroups(t, steady, fast, withIncident("broken", results.Stalled)))
	all.add(t, "interrupted", ofBenchGroups(t, steady, withIncident("stopped", results.Interrupted)))
	all.add(t, "another sync mode", ofBenchGroups(t, synced, fast))
	compareGolden(t, "answers-benchmarks.txt", all.String())
}

func TestBenchmarksNeedACommonRow(t *testing.T) {
	const underWorkload = 0
	measured := voteRounds(ms, 2*ms)
	otherLoad := benchGroup(t, "b", []int{underWorkload}, measured)
	otherLoad.Runs[0].Bench.Workload.Streams[0].Rate++
	neverRan := benchGroup(t, "b", []int{1}, measured)
	neverRan.Runs[0].Bench.Cases[0].Step = "never ran"
	neverRan.Runs[0].Bench.Cases[1].Step = "never ran"
	for name, groups := range map[string][]compare.Group{
		"other settings":   {benchGroup(t, "a", []int{1}, measured), benchGroup(t, "b", []int{8}, measured)},
		"not measured":     {benchGroup(t, "a", []int{1}, measured), neverRan},
		"another workload": {benchGroup(t, "a", []int{underWorkload}, measured), otherLoad},
	} {
		if _, err := compare.NewBenchmarks(groups, compare.Options{}); !errors.Is(err, compare.ErrNoCommonRow) {
			t.Errorf("%s: error = %v, want ErrNoCommonRow", name, err)
		}
	}
}

func TestFastestBenchmarkMayLoseAFewSmallRows(t *testing.T) {
	concurrencies := []int{1, 8, 16, 64}
	withMedians := func(name string, usual, atOne time.Duration) compare.Group {
		b := benchRun(t, concurrencies, []int{4096}, func(concurrency, _ int) []measure.Round {
			if concurrency == 1 {
				return voteRounds(atOne, 2*atOne)
			}
			return voteRounds(usual, 2*usual)
		})
		b.ID = name
		return compare.Group{Name: name, Runs: []compare.SavedRun{compare.NewSavedBench(b, name+".json")}}
	}
	slow := withMedians("slow", 100*ms, 2*ms)
	for loss, want := range map[time.Duration]string{10 * ms: "fast", 200 * ms: ""} {
		b, err := compare.NewBenchmarks([]compare.Group{slow, withMedians("fast", 10*ms, loss)}, compare.Options{})
		if err != nil {
			t.Fatal(err)
		}
		if b.Fastest != want {
			t.Errorf("with a median of %v in its one slower row, the fastest is %q, want %q", loss, b.Fastest, want)
		}
	}
}

func TestBlockWritesAreComparedByTheirMean(t *testing.T) {
	blockWrites := func(name string, median time.Duration) compare.Group {
		g := benchGroup(t, name, []int{8}, voteRounds(median, 2*median))
		for i := range g.Runs[0].Bench.Cases {
			g.Runs[0].Bench.Cases[i].Probe = "block-write"
		}
		return g
	}
	b, err := compare.NewBenchmarks([]compare.Group{blockWrites("slow", 9*ms), blockWrites("fast", ms)}, compare.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if gap := b.Contrasts[0].Drawback; b.Fastest != "fast" || gap == nil || gap.Percentile != "mean" {
		t.Errorf("the fastest is %q and the contrast is %+v, want fast by its mean", b.Fastest, b.Contrasts[0])
	}
}
