package render

import (
	"strings"
	"testing"

	"storebench/results/measure"
)

// A semaphore size is recommended only where operations queued at a smaller one.
func TestBenchRecommendation(t *testing.T) {
	run := matrixRun(t)
	text := func() string { return strings.Join(semaphoreConclusions(NewReport(run).Matrices), " ") }
	if got := text(); !strings.Contains(got, "max_concurrent_io: 4096") {
		t.Errorf("conclusions with queueing = %q, want max_concurrent_io: 4096", got)
	}
	for _, m := range run.Measurements() {
		for i := range m.Rounds {
			m.Rounds[i].Context.Semaphore = &measure.SemaphoreWaits{}
		}
	}
	if got := text(); strings.Contains(got, "max_concurrent_io") || !strings.Contains(got, "never waited") {
		t.Errorf("conclusions without queueing = %q, want no recommendation", got)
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
