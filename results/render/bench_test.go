package render

import (
	"cmp"
	"strings"
	"testing"

	"storebench/internal/metrics"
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

// The conclusions are where a reader starts: at the top of a page, and next to the prompt.
func TestBenchConclusionsPosition(t *testing.T) {
	for format, wantFirst := range map[string]bool{"html": true, "markdown": true, "text": false} {
		got := output(t, NewBench(matrixRun(t)), format)
		if first := strings.Index(got, "Conclusions") < strings.Index(got, "p99.9"); first != wantFirst {
			t.Errorf("%s: conclusions first = %v", format, first)
		}
	}
}

func TestBenchNotesCPUContention(t *testing.T) {
	for steal, want := range map[float64]bool{0.01: false, 0.5: true} {
		run := matrixRun(t)
		withSystem(measure.SystemStats{CPU: &measure.CPU{Steal: steal}}, run.Rounds)
		notes := strings.Join(NewBench(run).notes(), " ")
		if strings.Contains(notes, "CPU contention 50%") != want {
			t.Errorf("steal %v: notes = %q, want CPU contention note: %v", steal, notes, want)
		}
	}
}

func TestCPUConclusion(t *testing.T) {
	bound, free := capacity.Row{CPUShare: new(0.75)}, capacity.Row{}
	bound.Concurrency = 1
	got := Bench{tables: []capacity.Table{
		{Metric: metrics.BlockWrite, Rows: []capacity.Row{bound, bound, free}},
		{Metric: metrics.Fsync, Rows: []capacity.Row{bound, free, free}},
		{Metric: metrics.VoteWrite, Rows: []capacity.Row{free}},
	}}.cpuConclusion()
	if want := "They are in block write and fsync."; !strings.HasSuffix(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestIrrelevantSemaphoreNamesEachConcurrency(t *testing.T) {
	run := benchRun(t, []int{1, 8, 64}, []int{4, 4096}, func(int, int) []measure.Round {
		return withSystem(measure.SystemStats{Semaphore: &measure.SemaphoreWaits{}}, rounds(metrics.VoteWrite, ms, ms, 100))
	})
	checkContains(t, output(t, NewBench(run), "text"), "did not matter at concurrency 1, 8 and 64.")
}
