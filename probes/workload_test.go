package probes

import (
	"slices"
	"testing"
	"time"

	"storebench/internal/metrics"
	"storebench/profiles/workload"
)

// Each group that publishes has its own latency and backlog, and the demand is that of all groups.
func TestWorkloadNamesGroups(t *testing.T) {
	t.Parallel()
	rounds := runBriefly(t, &Workload{Emulation{Workload: MixedGroups()}})
	for _, metric := range []metrics.Metric{metrics.BlockWrite, metrics.Backlog} {
		if got := rounds.Readings(metric).Subjects(); !slices.Equal(got, busyGroups) {
			t.Errorf("%s of %q, want %q", metric, got, busyGroups)
		}
	}
	for _, g := range MixedGroups().Streams {
		d := rounds.Readings(metrics.BlockWrite).Of(g.Name).Merged()
		if due := int64(g.Rate * rounds[0].Elapsed); d.Count()+d.Lost() < due {
			t.Errorf("%s: %d messages stored and %d lost, want the %d that were due", g.Name, d.Count(), d.Lost(), due)
		}
	}
	if got := rounds.Readings(metrics.DemandWriteThroughput); len(got) != 1 || got[0].Subject != "" || got.Median() <= 0 {
		t.Errorf("demand = %+v, want one value without a subject", got)
	}
}

func TestWorkloadOfOneGroupHasNoSubject(t *testing.T) {
	t.Parallel()
	w := OneGroup(func(g *group, _ *server) { g.Name, g.Count, g.Consumers = "orders", 1, nil })
	rounds := runBriefly(t, &Workload{Emulation{Workload: w}})
	if got := rounds.Readings(metrics.BlockWrite).Subjects(); !slices.Equal(got, []string{""}) {
		t.Errorf("subjects = %q, want one that is empty", got)
	}
}

// Only a backlog that lasts until the end counts, or one that ends the round.
func TestFinalBacklog(t *testing.T) {
	samples := func(at func(seconds float64) float64) (all []float64) {
		for i := range 40 * time.Second / sampleInterval {
			all = append(all, at((i * sampleInterval).Seconds()))
		}
		return all
	}
	for name, tt := range map[string]struct {
		backlogs []float64
		want     float64
	}{
		"a stall at the end": {samples(func(s float64) float64 { return max(0, s-37) }), 0},
		"growing":            {samples(func(s float64) float64 { return s / 10 }), 3},
		"ended the round":    {[]float64{0, 0, 0, 5.5}, 5.5},
	} {
		if got := backlogSamples(tt.backlogs).final(); got != tt.want {
			t.Errorf("%s: backlog = %v s, want %v s", name, got, tt.want)
		}
	}
}

func TestUtilizationOfStreamsWithSerialFsyncs(t *testing.T) {
	t.Parallel()
	w := MixedGroups()
	w.Server.SyncInterval = workload.SyncAlways
	w.Streams[0].Rate = 20
	readings := runBriefly(t, &Workload{Emulation{Workload: w}}).Readings(metrics.StreamUtilization)
	if len(readings) != 1 || readings[0].Subject != "events" || readings.Median() <= 0 || readings.Median() > 1 {
		t.Errorf("got %v of %q, want one share, of the R1 stream", readings.Values(), readings.Subjects())
	}
}
