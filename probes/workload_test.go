package probes

import (
	"slices"
	"testing"
	"time"

	"storebench/profiles/workload"
	"storebench/results/measure"
)

// Each group that publishes has its own latency and backlog, and the demand is that of all groups.
func TestWorkloadNamesGroups(t *testing.T) {
	t.Parallel()
	rounds := runBriefly(t, &Workload{Replay{Workload: MixedGroups()}})
	for _, metric := range []measure.Metric{measure.BlockWrite, measure.Backlog} {
		if got := rounds.Readings(metric).Subjects(); !slices.Equal(got, busyGroups) {
			t.Errorf("%s of %q, want %q", metric, got, busyGroups)
		}
	}
	for _, g := range MixedGroups().Streams {
		d := rounds.Readings(measure.BlockWrite).Of(g.Name).Merged()
		if due := int64(g.Rate * rounds[0].Elapsed); d.Count()+d.Lost() < due {
			t.Errorf("%s: %d messages stored and %d lost, want the %d that were due", g.Name, d.Count(), d.Lost(), due)
		}
	}
	if got := rounds.Readings(measure.DemandThroughput); len(got) != 1 || got[0].Subject != "" || got.Median() <= 0 {
		t.Errorf("demand = %+v, want one value without a subject", got)
	}
}

func TestWorkloadOfOneGroupHasNoSubject(t *testing.T) {
	t.Parallel()
	w := OneGroup(func(g *group, _ *server) { g.Name, g.Count, g.Consumers = "orders", 1, nil })
	rounds := runBriefly(t, &Workload{Replay{Workload: w}})
	if got := rounds.Readings(measure.BlockWrite).Subjects(); !slices.Equal(got, []string{""}) {
		t.Errorf("subjects = %q, want one that is empty", got)
	}
}

// With sync always, the writes of an async stream are buffered, while those of its neighbor are synced.
func TestDemandAddsGroups(t *testing.T) {
	groupWith := func(persistMode string, fsyncs int64) *replayGroup {
		g := &replayGroup{StreamGroup: group{Replicas: 1, Config: workload.StreamConfig{PersistMode: persistMode}}}
		g.storedBytes.Store(1000)
		g.stateWrites.Store(10)
		g.fsyncs.Store(fsyncs)
		return g
	}
	var got ioCounts
	for _, g := range []*replayGroup{groupWith(workload.PersistAsync, 0), groupWith("", 5)} {
		got.add(server{SyncInterval: workload.SyncAlways}, g)
	}
	want := ioCounts{bytes: 2000, bufferedBytes: 1000, stateWrites: 10, fsyncs: 5 + 10*atomicWriteFsyncs}
	if got != want {
		t.Errorf("counts = %+v, want %+v", got, want)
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

// The periodic sync that a round brings forward counts at its real interval.
func TestSteadyRate(t *testing.T) {
	m := &demandMeter{
		round:   &workloadRound{replay: &replay{workload: OneGroup()}, duration: 40 * time.Second},
		samples: []ioCounts{{}, {seconds: 30, deviceWrites: 3000}, {seconds: 40, deviceWrites: 4000 + 240}},
	}
	writes := func(c ioCounts) float64 { return c.deviceWrites }
	if got := m.steadyRate(writes); got != 102 {
		t.Errorf("sync interval of 2m: %v writes/s, want 102", got)
	}
	m.round.workload.Server.SyncInterval = workload.SyncInterval(time.Second)
	if got := m.steadyRate(writes); got != 106 {
		t.Errorf("sync interval of 1s: %v writes/s, want 106", got)
	}
}

func TestDeviceAttribution(t *testing.T) {
	for name, tt := range map[string]struct {
		idle *measure.Device
		want bool
	}{
		"no device":       {nil, false},
		"idle":            {&measure.Device{Writes: 3, WrittenBytes: 20_000}, true},
		"another's IOPS":  {&measure.Device{Writes: 200}, false},
		"another's bytes": {&measure.Device{Writes: 3, WrittenBytes: 3e6}, false},
	} {
		if got := (&demandMeter{idle: tt.idle}).deviceCountsOnlyUs(430, 3.6e6); got != tt.want {
			t.Errorf("%s: attributed = %v, want %v", name, got, tt.want)
		}
	}
}
