package evaluate

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"storebench/results"
	"storebench/results/measure"
)

func TestOtherMetrics(t *testing.T) {
	run := runOf(t, nil, "bounded < 100")
	scalar := func(id, title string) measure.Measurement {
		return measure.Measurement{Metric: id, ID: id, Title: title, Unit: measure.Count, Rounds: values(5, 9, 6)}
	}
	rounds := []measure.Round{latencies(ops(10, 2*ms)), latencies(ops(10, 4*ms))}
	run.Steps[0].Measurements = []measure.Measurement{
		scalar("lag", "replica lag"), scalar("untitled", ""), scalar("bounded", "has a threshold"),
		{ID: "snapshot", Title: "snapshot", Unit: measure.Seconds, Rounds: rounds},
		{ID: measure.Fsync, Title: "fsync", Unit: measure.Seconds, Rounds: rounds},
	}
	run.Steps = append(run.Steps, results.Step{Informative: true, Measurements: []measure.Measurement{scalar("older", "informative")}})
	want := []results.MetricValue{
		{ID: "lag", Title: "replica lag", Value: 6, Unit: measure.Count},
		{ID: "snapshot.max", Title: "snapshot, max", Value: .004, Unit: measure.Seconds},
	}
	if diff := cmp.Diff(want, Run(run).OtherMetrics); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestDisambiguate(t *testing.T) {
	got := disambiguate(
		[]string{"fsync", "fsync", "storm", "storm", "one", "one", "alone"},
		[]string{"fsync", "fsync-parallel", "storm io-semaphore=4", "storm io-semaphore=6", "a", "a", "b"})
	want := []string{"fsync (fsync)", "fsync (fsync-parallel)", "storm (io-semaphore=4)", "storm (io-semaphore=6)", "one", "one", "alone"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
