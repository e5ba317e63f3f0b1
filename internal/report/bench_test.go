package report_test

import (
	"cmp"
	"slices"
	"strings"
	"testing"
	"time"

	"storebench/internal/profiles/metrics"
	"storebench/internal/report/benchreport"
	"storebench/internal/report/page"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/measure"
	"storebench/internal/text/units"
)

// The answer has the value to set, which is the default unless operations queued behind that.
func TestBenchRecommendsSemaphoreSize(t *testing.T) {
	advice := map[int]string{4096: "Keep the default of 4096", 8192: "max_concurrent_io: 8192"}
	for _, test := range []struct {
		sizes  map[int]int // in place of those of the fixture
		queued bool
		want   int
	}{
		{nil, true, 4096},
		{map[int]int{4096: 8192}, true, 4096},
		{map[int]int{4: 4096, 4096: 8192}, true, 8192},
		{map[int]int{4: 4096, 4096: 8192}, false, 4096},
	} {
		run := matrixRun(t)
		for i, c := range run.Cases {
			run.Cases[i].Semaphore = cmp.Or(test.sizes[c.Semaphore], c.Semaphore)
		}
		if !test.queued {
			withSystem(measure.SystemStats{Semaphore: &measure.SemaphoreWaits{}}, run.Rounds)
		}
		r := benchreport.Of(run)
		if got := r.Summary.(map[string]any)["max_concurrent_io"]; got != test.want {
			t.Errorf("%+v: the summary has %v", test, got)
		}
		checkContains(t, valueOf(r.Answer, "Semaphore"), advice[test.want])
	}
}

// votes returns a round of vote writes for each latency. Each operation waited for the I/O semaphore for wait.
func votes(wait time.Duration, latencies ...time.Duration) (all []measure.Round) {
	const operations = 100
	for i, latency := range latencies {
		r := round(metrics.VoteWrite, i, latency, latency, operations)
		r.System.Semaphore = &measure.SemaphoreWaits{Seconds: operations * wait.Seconds()}
		all = append(all, r)
	}
	return all
}

// The answer agrees with the table, and claims no difference that is within the spread of the rounds.
func TestBenchAnswers(t *testing.T) {
	type cell struct{ concurrency, semaphore int }
	type cells map[cell][]measure.Round
	both := []int{4, 4096}
	one := []int{4096}
	var all answers
	for _, tt := range []struct {
		name       string
		semaphores []int
		cells      cells // the others take 1 ms
		incident   results.IncidentKind
	}{
		{"a short queue, beside larger noise", both, cells{
			{1, 4}: votes(0, 500*ms, 900*ms), {1, 4096}: votes(0, 600*ms, 500*ms),
			{128, 4}: votes(127*ms, 130*ms, 134*ms), {128, 4096}: votes(0, 47*ms, 49*ms),
		}, ""},
		{"the small size exceeds a threshold", both, cells{
			{128, 4}: votes(2000*ms, 2500*ms, 2600*ms), {128, 4096}: votes(0, 200*ms, 210*ms),
		}, ""},
		{"the small size is safe, but slower", both, cells{
			{128, 4}: votes(500*ms, 700*ms, 710*ms), {128, 4096}: votes(0, 200*ms, 210*ms),
		}, ""},
		{"one round of the small size exceeds a threshold", both, cells{{128, 4}: votes(0, ms, 2600*ms)}, ""},
		{"all sizes exceed a threshold", both, cells{
			{128, 4}: votes(2000*ms, 4500*ms, 4600*ms), {128, 4096}: votes(0, 4400*ms, 4700*ms),
		}, ""},
		{"only the default size exceeds a threshold", both, cells{{128, 4096}: votes(0, ms, 2600*ms)}, ""},
		{"one size", one, cells{{128, 4096}: votes(0, 47*ms, 49*ms)}, ""},
		{"one size, within the spread", one, cells{{128, 4096}: votes(0, ms, 3*ms)}, ""},
		{"a missing cell", one, cells{{128, 4096}: nil}, ""},
		{"no cell", one, cells{{1, 4096}: nil, {128, 4096}: nil}, results.ToolError},
		{"interrupted", both, cells{{128, 4}: nil}, results.Interrupted},
		{"hang", both, nil, results.Stalled},
		{"I/O error", both, nil, results.VolumeError},
		{"wrong data", both, nil, results.Corruption},
	} {
		run := benchRun(t, []int{1, 128}, tt.semaphores, func(concurrency, semaphore int) []measure.Round {
			if measured, ok := tt.cells[cell{concurrency, semaphore}]; ok {
				return measured
			}
			return votes(0, ms, ms)
		})
		if tt.incident != "" {
			run.Incidents = []results.Incident{{Kind: tt.incident, Detail: "the detail"}}
		}
		r := benchreport.Of(run)
		if isFault := slices.Contains(results.VolumeFaults, tt.incident); isFault != (r.Status == "fail") {
			t.Errorf("%s: the status is %q", tt.name, r.Status)
		}
		all.add(t, tt.name, r)
	}

	oneSize := *sharedFile(t, samplePath("bench")).Bench
	oneSize.Cases = slices.DeleteFunc(slices.Clone(oneSize.Cases), func(c results.BenchCase) bool {
		return c.Semaphore == 4 || c.Semaphore == 16
	})
	all.add(t, "the CPUs limited the slowest operation", benchreport.Of(&oneSize))
	compareGolden(t, "answers-bench.txt", all.String())
}

func TestBenchStatesTheSpread(t *testing.T) {
	footnote := func(latencies ...time.Duration) string {
		run := benchRun(t, []int{1}, []int{4096}, func(int, int) []measure.Round { return votes(0, latencies...) })
		return partOf(t, benchreport.Of(run), "vote write").Footnote
	}
	checkContains(t, footnote(2*ms, ms, 3*ms), "3.00×")
	if got := footnote(ms); strings.Contains(got, "Spread") {
		t.Errorf("one round has a spread: %s", got)
	}
}

func TestBenchWarnsOfCPUContention(t *testing.T) {
	for steal, want := range map[float64]bool{0.01: false, 0.5: true} {
		run := matrixRun(t)
		withSystem(measure.SystemStats{CPU: &measure.CPU{Steal: steal}}, run.Rounds)
		warning := valueOf(benchreport.Of(run).Answer, "Warning")
		if strings.Contains(warning, "50%") != want {
			t.Errorf("steal %v: the warning is %q, want one: %v", steal, warning, want)
		}
	}
}

func TestBenchChartsEveryCase(t *testing.T) {
	grid := sharedFile(t, samplePath("bench")).Bench
	var curves, rateCharts int
	for _, c := range chartsIn(benchreport.Of(grid)) {
		if c.X == page.ByPercentile {
			curves += len(c.Series)
		}
		if c.Unit == units.PerSecond {
			rateCharts++
		}
	}
	probes := results.GroupBy(grid.Cases, func(c results.BenchCase) string { return c.Probe })
	if curves != len(grid.Cases) || rateCharts != len(probes) {
		t.Errorf("%d curves and %d charts of ops/s, want %d and %d", curves, rateCharts, len(grid.Cases), len(probes))
	}
}

// The first chart shows the value and the threshold that the answer quotes.
func TestBenchChartShowsTheAnswer(t *testing.T) {
	r := benchreport.Of(sharedFile(t, samplePath("bench")).Bench)
	checkContains(t, valueOf(r.Answer, "Why"), "the max latency of vote write (concurrency 64)")
	chart := chartsIn(r)[0]
	checkContains(t, chart.Title, "vote write max")
	smallest := chart.Series[0]
	checkContains(t, valueOf(r.Answer, "Why"), prose.FormatMillis(*smallest.Y[len(smallest.Y)-1])+" ms")
	if !slices.Contains(chart.Levels, page.Mark{Y: 2, Label: "check fails", Color: page.FailColor}) {
		t.Errorf("the levels are %+v, want a failure from 2 s", chart.Levels)
	}
}

func TestBenchNamesStall(t *testing.T) {
	r := benchreport.Of(sharedFile(t, samplePath("full-state")).Bench)
	checkContains(t, valueOf(r.Brief, "Stall"), "WriteFullState stalls for 1,203 ms")
}

// A size is not called safe for more than was tested.
func TestBenchLimitsItsClaim(t *testing.T) {
	withoutVotes := benchreport.Of(sharedFile(t, samplePath("full-state")).Bench)
	checkContains(t, valueOf(withoutVotes.Brief, "Caveat"), "Raft votes were not measured")
	fewGroups := benchreport.Of(benchRun(t, []int{2}, []int{4, 4096}, func(int, int) []measure.Round { return votes(0, ms, ms) }))
	checkContains(t, valueOf(fewGroups.Brief, "Caveat"), "Raft groups, so it may need a larger size")
}

func TestBenchExplainsWhySmallerSizeLooksFaster(t *testing.T) {
	for withDefault, want := range map[time.Duration]string{27 * ms: "", 81 * ms: benchreport.SmallerSizeNote, 3000 * ms: ""} {
		run := benchRun(t, []int{8, 64}, []int{16, 4096}, func(_, semaphore int) []measure.Round {
			if semaphore == 16 {
				return votes(ms, 27*ms)
			}
			return votes(0, withDefault)
		})
		if got := chartsIn(benchreport.Of(run))[0].Note; got != want {
			t.Errorf("%v with the default size: the note is %q, want %q", withDefault, got, want)
		}
	}
}

// The default benchmark fits a screen, and keeps what changes the decision.
func TestBenchFitsAScreen(t *testing.T) {
	failSteps := func(kind results.IncidentKind) func(*results.Bench) {
		return func(b *results.Bench) {
			b.Rounds = slices.DeleteFunc(slices.Clone(b.Rounds), func(r measure.Round) bool { return strings.HasPrefix(r.Step, "vote") })
			for _, c := range b.Cases {
				if c.Metric == metrics.VoteWrite {
					b.Incidents = append(b.Incidents, results.Incident{Kind: kind, Step: c.Step, Detail: "the detail"})
				}
			}
		}
	}
	stall := func(b *results.Bench) {
		b.Rounds = slices.Clone(b.Rounds)
		for i, r := range b.Rounds {
			if strings.HasPrefix(r.Step, "write-full-state-stall") {
				b.Rounds[i] = round(metrics.WriteFullStateStall, i, 1200*ms, 1200*ms, 10)
				b.Rounds[i].Step = r.Step
			}
		}
	}
	for _, tt := range []struct {
		name   string
		change func(*results.Bench)
		want   []string
	}{
		{"the sample", func(*results.Bench) {}, []string{"41.6/48.5", "✗ 2,661", "*302", "tested is 16"}},
		{"a stall", stall, []string{"stalls for 1,20"}},
		{"a failed step", failSteps(results.ToolError), []string{"Undecided", "39 of 48 test cases", "the detail (and 5 more)"}},
		{"an I/O error", failSteps(results.VolumeError), []string{"FAIL", "39 of 48 test cases", "the detail"}},
		{"an old server", func(b *results.Bench) { b.Workload.Server.FixedSemaphore = true }, []string{"2.12.14"}},
	} {
		b := *sharedFile(t, samplePath("bench")).Bench
		tt.change(&b)
		checkFitsScreen(t, tt.name, benchreport.Of(&b), tt.want...)
	}
}

func TestBenchPageOpensWithDistributions(t *testing.T) {
	first := sharedReport(t, samplePath("bench")).Parts[0]
	var names []string
	for i, row := range first.Rows {
		if len(first.Histograms[i].Counts) > 0 {
			names = append(names, row[0])
		}
	}
	if want := []string{"fsync", "block write", "lastChecksum", "WriteFullState"}; len(names) < 4 || !slices.Equal(names[:4], want) {
		t.Errorf("the first part has the histograms of %q, want %q first", names, want)
	}
}
