package probes

import (
	"slices"
	"testing"
	"time"

	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/testutil/workloadtest"
	"storebench/internal/text/units"
)

// Each group that publishes has its own latency and backlog, and the demand is that of all groups.
func TestWorkloadNamesGroups(t *testing.T) {
	t.Parallel()
	rounds := runBriefly(t, &Workload{Emulation: Emulation{Workload: workloadtest.MixedGroups()}})
	for _, metric := range []metrics.Metric{metrics.BlockWrite, metrics.Backlog} {
		if got := rounds.Readings(metric).Scopes(); !slices.Equal(got, busyGroups) {
			t.Errorf("%s of %q, want %q", metric, got, busyGroups)
		}
	}
	workloadRound := rounds[len(rounds)-1] // it follows the round of block loads
	for _, g := range workloadtest.MixedGroups().Streams {
		d := rounds.Readings(metrics.BlockWrite).Of(g.Name).Merged()
		if due := int64(g.Rate * workloadRound.Elapsed); d.Count()+d.Lost() < due {
			t.Errorf("%s: %d messages stored and %d lost, want the %d that were due", g.Name, d.Count(), d.Lost(), due)
		}
	}
	if got := rounds.Readings(metrics.DemandWriteThroughput); len(got) != 1 || got[0].Scope != "" || got.Median() <= 0 {
		t.Errorf("demand = %+v, want one value without a subject", got)
	}
}

func TestWorkloadOfOneGroupHasNoScope(t *testing.T) {
	t.Parallel()
	w := workloadtest.OneGroup(func(g *group, _ *server) { g.Name, g.Count, g.Consumers = "orders", 1, nil })
	rounds := runBriefly(t, &Workload{Emulation: Emulation{Workload: w}})
	if got := rounds.Readings(metrics.BlockWrite).Scopes(); !slices.Equal(got, []string{""}) {
		t.Errorf("subjects = %q, want one that is empty", got)
	}
}

func TestUtilizationOfStreamsWithSerialFsyncs(t *testing.T) {
	t.Parallel()
	w := workloadtest.MixedGroups()
	w.Server.SyncInterval = workload.SyncAlways
	w.Streams[0].Rate = 20
	readings := runBriefly(t, &Workload{Emulation: Emulation{Workload: w}}).Readings(metrics.StreamUtilization)
	if len(readings) != 1 || readings[0].Scope != "events" || readings.Median() <= 0 || readings.Median() > 1 {
		t.Errorf("got %v of %q, want one share, of the R1 stream", readings.Values(), readings.Scopes())
	}
}

func TestHugeBucketFitsSmallSpace(t *testing.T) {
	for _, size := range []units.Size{512, 8 << 10, 64 << 10} {
		p := &Workload{Emulation: Emulation{Workload: workloadtest.OneGroup(workloadtest.HugeBucket, func(g *group, _ *server) {
			g.Rate, g.Size, g.Keys, g.Stored = 20, size, int(500e9/size), 0
		})}}
		p.Fit(Limits{Volume: 2 << 30, CPUs: 2, Time: 40 * time.Second})
		if info := p.Info(); info.Fraction != 0 || info.Footprint.Bytes > 2<<30 {
			t.Errorf("values of %v: fraction %g in %d bytes", size, info.Fraction, info.Footprint.Bytes)
		}
	}
}

// Random reads must not saturate a volume with live data.
func TestRandomReadsBesideLiveData(t *testing.T) {
	t.Parallel()
	for gets, want := range map[float64]bool{2: true, 30: false} {
		p := &Workload{Emulation: Emulation{Workload: workloadtest.OneGroup(workloadtest.HugeBucket, func(g *group, _ *server) { g.GetRate = gets })}}
		if got := p.Info().RateLimited; got != want {
			t.Errorf("%g gets/s: rate limited %t, want %t", gets, got, want)
		}
	}
	p := &Workload{Emulation: Emulation{Workload: workloadtest.OneGroup(workloadtest.HugeBucket), BesideLiveData: true}}
	if loads := runBriefly(t, p).Readings(metrics.BlockLoad); len(loads) > 0 {
		t.Errorf("the block loads were measured at full speed: %v", loads.Values())
	}
}
