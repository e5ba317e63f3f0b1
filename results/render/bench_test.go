package render

import (
	"cmp"
	"html"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"storebench/internal/metrics"
	"storebench/results"
	"storebench/results/capacity"
	"storebench/results/measure"
)

// The report ends with the value to set, which is the default unless operations queued behind that.
func TestBenchEndsWithTheValueToSet(t *testing.T) {
	for _, test := range []struct {
		sizes  map[int]int // in place of those of the fixture
		queued bool
		want   string
	}{
		{nil, true, "Keep the default of nats-server 2.12.14, 2.14.4 and later: `max_concurrent_io: 4096`."},
		{map[int]int{4096: 8192}, true, "`max_concurrent_io: 4096`."},
		{map[int]int{4: 4096, 4096: 8192}, true, "Set `max_concurrent_io: 8192`."},
		{map[int]int{4: 4096, 4096: 8192}, false, "`max_concurrent_io: 4096`."},
	} {
		run := matrixRun(t)
		for i, c := range run.Cells {
			run.Cells[i].Semaphore = cmp.Or(test.sizes[c.Semaphore], c.Semaphore)
		}
		if !test.queued {
			withSystem(measure.SystemStats{Semaphore: &measure.SemaphoreWaits{}}, run.Rounds)
		}
		if got := strings.Join(strings.Fields(output(t, NewBench(run), "text")), " "); !strings.HasSuffix(got, test.want) {
			t.Errorf("%+v: the report ends with %q", test, got[len(got)-100:])
		}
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

// quietOutput returns what -q prints.
func quietOutput(t *testing.T, r Report) string {
	t.Helper()
	return outputWith(t, r, "text", Options{Detail: Brief})
}

// The headline agrees with the table, and claims no difference that is within the spread of the rounds.
func TestBenchHeadline(t *testing.T) {
	type cell struct{ concurrency, semaphore int }
	type cells map[cell][]measure.Round
	both, one := []int{4, 4096}, []int{4096}
	for name, tt := range map[string]struct {
		semaphores []int
		cells      cells // the others take 1 ms
		incident   results.IncidentKind
		want       string
	}{
		"a short queue, beside larger noise": {both, cells{
			{1, 4}: votes(0, 500*ms, 900*ms), {1, 4096}: votes(0, 600*ms, 500*ms),
			{128, 4}: votes(127*ms, 130*ms, 134*ms), {128, 4096}: votes(0, 47*ms, 49*ms),
		}, "", "Result The I/O semaphore size matters little on this volume. Where it had the most effect, " +
			"the mean latency of vote write (concurrency 128) is 132 ms with 4, and 48.0 ms with 4096. Advice Keep"},
		"a queue that does not double the latency, beside noise that does": {both, cells{
			{1, 4}: votes(0, 3*ms, 3*ms), {128, 4}: votes(35*ms, 36*ms, 38*ms), {128, 4096}: votes(0, 20*ms, 24*ms),
		}, "", "Result The I/O semaphore size matters little on this volume. Where it had the most effect, " +
			"the mean latency of vote write (concurrency 128)"},
		"slower without a wait": {both, cells{{1, 4}: votes(0, 3*ms, 3*ms)}, "",
			"Result The I/O semaphore size had no effect at concurrency 1 and 128"},
		"a wait that is no slower": {both, cells{{128, 4}: votes(ms/2, ms, ms)}, "",
			"Result The I/O semaphore size had no effect at concurrency 1 and 128"},
		"one size": {one, cells{{128, 4096}: votes(0, 47*ms, 49*ms)}, "",
			"Result The slowest is vote write (concurrency 128): 48.0 ms on average, and at most 49.0 ms. " +
				"With concurrency 1, the mean is 1.00 ms. Next A benchmark has no verdict: `storebench check`"},
		"one size, within the spread": {one, cells{{128, 4096}: votes(0, ms, 3*ms)}, "",
			"Result The slowest is vote write (concurrency 128): 2.00 ms on average, and at most 3.00 ms. Next"},
		"a missing cell": {one, cells{{128, 4096}: nil}, "",
			"Result The slowest is vote write (concurrency 1): 1.00 ms on average, and at most 1.00 ms. " +
				"Partial It has results for 1 of 2 cells."},
		"no cell": {one, cells{{1, 4096}: nil, {128, 4096}: nil}, results.ToolError,
			"Result Nothing was measured. Cause the detail"},
		"interrupted": {both, cells{{128, 4}: nil}, results.Interrupted,
			"Result No conclusion: the run was interrupted. It has results for 3 of 4 cells."},
		"hang":       {both, nil, results.Stalled, "FAIL I/O hang: "},
		"I/O error":  {both, nil, results.VolumeError, "FAIL I/O error: "},
		"wrong data": {both, nil, results.Corruption, "FAIL Data corruption: "},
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
		answer := quietOutput(t, NewBench(run))
		if got := strings.Join(strings.Fields(answer), " "); !strings.HasPrefix(got, tt.want) {
			t.Errorf("%s:\n got %s\nwant %s", name, got, tt.want)
		}
		if !strings.HasSuffix(output(t, NewBench(run), "text"), answer) {
			t.Errorf("%s: the report does not end with its answer", name)
		}
	}
}

func TestBenchStatesTheSpread(t *testing.T) {
	report := func(latencies ...time.Duration) string {
		run := benchRun(t, []int{1}, []int{4096}, func(int, int) []measure.Round { return votes(0, latencies...) })
		return output(t, NewBench(run), "text")
	}
	checkContains(t, report(2*ms, ms, 3*ms), "differs by up to 3.00× between its rounds")
	if got := report(ms); strings.Contains(got, "Spread") {
		t.Errorf("one round has a spread:\n%s", got)
	}
}

// checkOneOpenChart asserts that the page of r shows only the chart with the given title, and folds the others.
func checkOneOpenChart(t *testing.T, r Report, title string) {
	t.Helper()
	var open []string
	depth := 0
	for _, tag := range regexp.MustCompile(`</?details>|<figcaption>[^<]*`).FindAllString(output(t, r, "html"), -1) {
		switch {
		case tag == "<details>":
			depth++
		case tag == "</details>":
			depth--
		case depth == 0:
			open = append(open, html.UnescapeString(strings.TrimPrefix(tag, "<figcaption>")))
		}
	}
	if !slices.Equal(open, []string{title}) {
		t.Errorf("the open charts are %q, want only %q", open, title)
	}
}

func TestBenchLeadsWithTheDecidingChart(t *testing.T) {
	grid := sharedFile(t, "../../docs/samples/bench.json.zst").Bench
	checkOneOpenChart(t, NewBench(grid), "vote write: latency by percentile (concurrency 64)")

	// lastChecksum is slower than vote write, but the CPUs limited it.
	oneSize := *grid
	oneSize.Cells = slices.DeleteFunc(slices.Clone(grid.Cells), func(c results.Cell) bool {
		return c.Semaphore == 4 || c.Semaphore == 16
	})
	checkOneOpenChart(t, NewBench(&oneSize), "vote write: latency by percentile")
	checkContains(t, quietOutput(t, NewBench(&oneSize)),
		"The slowest operation that the volume limits is vote write (concurrency 64): 170 ms on average")
}

func TestBenchWarnsOfCPUContention(t *testing.T) {
	for steal, want := range map[float64]bool{0.01: false, 0.5: true} {
		run := matrixRun(t)
		withSystem(measure.SystemStats{CPU: &measure.CPU{Steal: steal}}, run.Rounds)
		answer := quietOutput(t, NewBench(run))
		if strings.Contains(answer, "CPU contention 50%") != want {
			t.Errorf("steal %v: answer = %q, want a warning of CPU contention: %v", steal, answer, want)
		}
	}
}

func TestCPUConclusion(t *testing.T) {
	bound, free := capacity.Row{CPUShare: new(0.75)}, capacity.Row{}
	bound.Concurrency = 1
	got := Bench{tables: []capacity.Table{
		{Metric: metrics.BlockWrite, Rows: []capacity.Row{bound, bound}},
		{Metric: metrics.Fsync, Rows: []capacity.Row{bound, free, free}},
		{Metric: metrics.VoteWrite, Rows: []capacity.Row{free}},
	}}.cpuConclusion()
	if want := "The CPUs limited block write and 1 of 3 cells of fsync."; !strings.HasPrefix(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAnswerOfCatchupHasTheMemory(t *testing.T) {
	r := NewBench(sharedFile(t, "../../docs/samples/catchup.json.zst").Bench)
	checkContains(t, outputWith(t, r, "text", Options{Detail: Brief}), "A server took up to 610 MiB")
}
