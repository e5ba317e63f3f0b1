package compare

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"storebench/internal/testutil/runtest"
	"storebench/results"
	"storebench/results/measure"
)

// timedRuns returns a run of node a and one of node b that starts after delay.
func timedRuns(t *testing.T, delay time.Duration, a, b []time.Duration, edits ...func(*results.Run)) []Source {
	first := newRun(t, "a"+delay.String(), a, append(edits, withLabels("node", "a"))...)
	second := newRun(t, "b"+delay.String(), b, append(edits, withLabels("node", "b"))...)
	second.Started, second.Ended = second.Started.Add(delay), second.Ended.Add(delay)
	return sources(first, second)
}

// compareInterference runs an interference test on runs grouped by node.
func compareInterference(isolated, concurrent []Source) (*Comparison, error) {
	groups, _ := ByVolume(isolated, concurrent, []string{"node"})
	return New(groups, Options{Interference: true})
}

func TestInterference(t *testing.T) {
	usual, slow := latencies(6, 10), latencies(6, 20)
	noisy := slices.Concat(latencies(3, 3), latencies(3, 30))
	stolen := func(run *results.Run) {
		for i := range run.Steps[0].Measurements[0].Rounds {
			run.Steps[0].Measurements[0].Rounds[i].Context.CPU = &measure.CPU{Steal: .5}
		}
	}
	withRate := func(values ...float64) func(*results.Run) {
		return func(run *results.Run) {
			iops := measure.Measurement{Metric: "iops", ID: measure.WriteIOPS, Unit: measure.PerSecond, Rounds: runtest.Values(values...)}
			run.Steps[0].Measurements = append(run.Steps[0].Measurements, iops)
		}
	}
	both := []string{"a", "b"}
	for _, test := range []struct {
		name       string
		concurrent []Source
		want       Interference
	}{
		{"shared backend", timedRuns(t, 0, slow, slow), Interference{Shared: new(true), Slower: both}},
		{"separate backends", timedRuns(t, 0, usual, usual), Interference{Shared: new(false)}},
		{"slightly slower", timedRuns(t, 0, latencies(6, 11), latencies(6, 11)), Interference{Shared: new(false)}},
		{"one is slower", timedRuns(t, 0, usual, slow), Interference{Slower: both[1:]}},
		{"one of two metrics is noisy", timedRuns(t, 0, usual, usual, withRate(200, 500, 1000)), Interference{Inconclusive: both}},
		{"noisy rounds", timedRuns(t, 0, noisy, usual), Interference{Inconclusive: both[:1]}},
		{"CPU contention", timedRuns(t, 0, slow, slow, stolen), Interference{Inconclusive: both}},
	} {
		c, err := compareInterference(timedRuns(t, time.Hour, usual, usual, withRate(1000, 1000, 1000)), test.concurrent)
		if err != nil {
			t.Fatalf("%s: %v", test.name, err)
		}
		if diff := cmp.Diff(test.want, *c.Interference); diff != "" {
			t.Errorf("%s (-want +got):\n%s", test.name, diff)
		}
	}
}

func TestInterferenceErrors(t *testing.T) {
	isolated, concurrent := timedRuns(t, time.Hour, nil, nil), timedRuns(t, 0, nil, nil)
	for want, sides := range map[string][2][]Source{
		"does not overlap":      {isolated, timedRuns(t, 2*time.Hour, nil, nil)},
		"was not isolated":      {timedRuns(t, time.Second, nil, nil), concurrent},
		"at least two volumes":  {isolated, concurrent[:1]},
		"b has no isolated run": {isolated[:1], concurrent},
		"more than once":        {concurrent, concurrent},
	} {
		if _, err := compareInterference(sides[0], sides[1]); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
