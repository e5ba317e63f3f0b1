package results_test

import (
	"bytes"
	"testing"

	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
)

// savedTwice returns a file as it is after a report has read it and written it again.
func savedTwice(t *testing.T, file results.File) results.File {
	t.Helper()
	for range 2 {
		read, err := results.Read("run.json", bytes.NewReader(encodeFile(t, "run.json", file)))
		if err != nil {
			t.Fatal(err)
		}
		file = read
		file.Rules = evaluate.Rules
	}
	return file
}

// Neither file has thresholds, so only the version tells them apart.
func TestVersionDecidesHowBenchIsCompleted(t *testing.T) {
	for rules, wantCompleted := range map[int]bool{0: true, evaluate.Rules: false} {
		saved := &results.Bench{Recording: benchRun().Recording, Workload: benchRun().Workload}
		saved.Cases = []results.BenchCase{{Step: "block-write", Probe: "block-write", Metric: metrics.BlockWrite}}
		got := savedTwice(t, results.File{Bench: saved, Rules: rules}).Bench
		if got.CachedBlockWrites != wantCompleted || (got.Thresholds != nil) != wantCompleted {
			t.Errorf("rules %d: cached block writes %v, and %d thresholds", rules, got.CachedBlockWrites, len(got.Thresholds))
		}
	}
}
