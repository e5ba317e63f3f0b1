package render

import (
	"strings"
	"testing"

	"storebench/results"
	"storebench/results/measure"
)

// A semaphore size is recommended only where operations queued at a smaller one.
func TestBenchRecommendation(t *testing.T) {
	run := matrixRun(t)
	if got := semaphoreConclusion(NewReport(run).Matrices); !strings.Contains(got, "`max_concurrent_io` at 4096") {
		t.Errorf("conclusion with queueing = %q, want 4096", got)
	}
	for _, m := range run.Measurements() {
		for i := range m.Rounds {
			m.Rounds[i].Context.Semaphore = &measure.SemaphoreWaits{}
		}
	}
	if got := semaphoreConclusion(NewReport(run).Matrices); strings.Contains(got, "max_concurrent_io") {
		t.Errorf("conclusion without queueing = %q, want no recommendation", got)
	}
}

// The conclusions are where a reader starts: at the top of a page, and next to the prompt.
func TestBenchConclusionsPosition(t *testing.T) {
	for format, wantFirst := range map[string]bool{"html": true, "markdown": true, "text": false} {
		got := string(renderReport(t, format, NewReport(matrixRun(t))))
		if first := strings.Index(got, "Conclusions") < strings.Index(got, "p99.9"); first != wantFirst {
			t.Errorf("%s: conclusions first = %v", format, first)
		}
	}
}

func TestBenchNotesCPUContention(t *testing.T) {
	for steal, want := range map[float64]bool{0.01: false, 0.5: true} {
		run := matrixRun(t)
		for _, m := range run.Measurements() {
			for i := range m.Rounds {
				m.Rounds[i].Context.CPU = &measure.CPU{Steal: steal}
			}
		}
		if notes := strings.Join(benchNotes(NewReport(run)), " "); strings.Contains(notes, "CPU contention 50%") != want {
			t.Errorf("steal %v: notes = %q, want CPU contention note: %v", steal, notes, want)
		}
	}
}

func TestCPUConclusion(t *testing.T) {
	bound, free := results.Cell{CPUBound: true}, results.Cell{}
	got := cpuConclusion([]results.Matrix{
		{BenchOp: results.BenchOp{ID: measure.BlockWrite}, Cells: []results.Cell{bound, bound, free}},
		{BenchOp: results.BenchOp{ID: measure.Fsync}, Cells: []results.Cell{bound, free, free}},
	})
	if want := "The CPUs, not the volume, limited block write (rows marked *)."; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
