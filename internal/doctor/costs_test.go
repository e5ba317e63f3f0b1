package doctor

import (
	"testing"
	"time"

	"storebench/internal/doctor/store"
	"storebench/results"
	"storebench/results/measure"
)

// TestFiguresOf: medians of all rounds of the metrics that count; what a run did not
// measure is 0.
func TestFiguresOf(t *testing.T) {
	rounds := func(values ...float64) (all []measure.Round) {
		for _, v := range values {
			all = append(all, measure.Round{Value: &v})
		}
		return all
	}
	flushes := func(took time.Duration) []measure.Round {
		r := measure.NewRecorder(1, time.Second)
		r.Shard(0).Record(0, took)
		return []measure.Round{{Distribution: r.Distribution()}}
	}
	step := func(probe string, labels map[string]string, measured ...measure.Measurement) results.Step {
		return results.Step{Probe: probe, Labels: labels, Measurements: measured}
	}
	run := &results.Run{Steps: []results.Step{
		step("recovery", nil, measure.Measurement{Metric: "throughput", Rounds: rounds(30e6, 10e6)}, measure.Measurement{Metric: "restart", Rounds: rounds(1, 2)}),
		step("recovery", nil, measure.Measurement{Metric: "throughput", Rounds: rounds(20e6, 0)}),
		step("fsync", nil, measure.Measurement{Metric: "throughput", Rounds: rounds(900e6)}, measure.Measurement{Metric: "fdatasync", Rounds: flushes(20 * time.Millisecond)}),
		step("fsync", map[string]string{"pattern": "sequential"}, measure.Measurement{Metric: "fdatasync", Rounds: flushes(90 * time.Millisecond)}),
		step("fsync", map[string]string{"concurrency": "16"}, measure.Measurement{Metric: "fdatasync", Rounds: flushes(70 * time.Millisecond)}),
		step("term-vote", map[string]string{"bound": "4s"}, measure.Measurement{Metric: "groups_elected", Rounds: rounds(400, 500, 800)}),
	}}
	got := FiguresOf(run)
	if got.Recovery != 20e6 || got.Write != 900e6 || got.Elections != 125 || got.Flush < .019 || got.Flush > .021 {
		t.Errorf("%+v", got)
	}
	if got := FiguresOf(&results.Run{}); got != (store.Figures{}) {
		t.Errorf("a run without measurements has %+v", got)
	}
}
