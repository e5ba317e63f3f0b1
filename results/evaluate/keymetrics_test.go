package evaluate

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
)

func TestKeyMetrics(t *testing.T) {
	run := runOf(t, []measure.Round{latencies(ops(1000, 2*ms)), latencies(ops(1000, 4*ms))})
	run.Profile.Workload.Groups = 2000
	other := run.Steps[0]
	other.Variant, other.Labels, other.Parameters = "size=8KiB", map[string]string{"size": "8KiB"}, map[string]string{"size": "8KiB"}
	other.Measurements = []measure.Measurement{{Metric: "write", Unit: measure.Seconds, Rounds: []measure.Round{{Elapsed: 1, Distribution: &measure.Distribution{Failed: 3}}}}}
	informative := other
	informative.Name, informative.Informative = "informative", true
	informative.Measurements = []measure.Measurement{{Metric: "groups", Unit: measure.Count, Rounds: values(7)}}
	run.Steps = append(run.Steps, other, informative)
	run.Steps[0].Measurements = append(run.Steps[0].Measurements, measure.Measurement{Metric: "groups", Unit: measure.Count, Rounds: values(5, 9, 6)})
	for _, f := range []struct{ text, title, required string }{
		{"disk.write{size=4KiB} p50", "Writes of {size}, median", ""},
		{"disk.write rate", "Write IOPS", ""},
		{"disk.write{size=4KiB} max", "Max write latency", ""},
		{"disk.groups value", "Groups", "raft-groups"},
		{"disk.missing value", "Nothing", ""},
	} {
		metric, err := profiles.ParseKeyMetric(f.text)
		if err != nil {
			t.Fatal(err)
		}
		metric.Title, metric.Required = f.title, f.required
		run.Profile.KeyMetrics = append(run.Profile.KeyMetrics, metric)
	}
	required := 2000.
	want := []results.KeyMetric{
		{Title: "Writes of 4 KiB, median", Value: .002, Unit: measure.Seconds},
		{Title: "Write IOPS", Value: 1000, Unit: measure.PerSecond},
		{Title: "Max write latency", Value: .004, Unit: measure.Seconds},
		{Title: "Groups", Value: 6, Unit: measure.Count, Required: &required},
	}
	got := Run(run).KeyMetrics
	for i := range got {
		if got[i].Unit != measure.Count {
			got[i].Value = float64(int(got[i].Value*1e4+.5)) / 1e4 // round off the histogram's resolution
		}
	}
	// The step whose operations failed has a rate of 0 and a title of its own.
	want = append(want[:1:1], append([]results.KeyMetric{
		{Title: "Write IOPS (disk)", Value: 1000, Unit: measure.PerSecond},
		{Title: "Write IOPS (disk size=8KiB)", Unit: measure.PerSecond},
	}, want[2:]...)...)
	if diff := cmp.Diff(want, got); diff != "" {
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
