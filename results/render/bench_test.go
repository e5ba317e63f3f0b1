package render

import (
	"strings"
	"testing"

	"storebench/results/capacity"
	"storebench/results/measure"
)

// A semaphore size is recommended only where operations queued at a smaller one.
func TestBenchRecommendation(t *testing.T) {
	run := matrixRun(t)
	if got := NewBench(run).semaphoreConclusion(); !strings.Contains(got, "`max_concurrent_io` at 4096") {
		t.Errorf("conclusion with queueing = %q, want 4096", got)
	}
	withSystem(measure.SystemStats{Semaphore: &measure.SemaphoreWaits{}}, run.Rounds)
	if got := NewBench(run).semaphoreConclusion(); strings.Contains(got, "max_concurrent_io") {
		t.Errorf("conclusion without queueing = %q, want no recommendation", got)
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
	bound, free := capacity.Row{CPUBound: true}, capacity.Row{}
	bound.Concurrency = 1
	got := Bench{tables: []capacity.Table{
		{Metric: measure.BlockWrite, Rows: []capacity.Row{bound, bound, free}},
		{Metric: measure.Fsync, Rows: []capacity.Row{bound, free, free}},
	}}.cpuConclusion()
	if want := "The CPUs, not the volume, limited block write (rows marked *)."; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
