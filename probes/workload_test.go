package probes

import (
	"slices"
	"testing"
	"time"

	"storebench/internal/metrics"
	"storebench/profiles/workload"
	"storebench/results/measure"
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

// With sync always, the state writes of an async stream are buffered, while those of its neighbor are synced.
func TestDemandAddsGroups(t *testing.T) {
	groupWith := func(persistMode string, fsyncs int64) *emulatedGroup {
		g := &emulatedGroup{StreamGroup: group{Replicas: 1, Config: workload.StreamConfig{PersistMode: persistMode}}}
		g.storedBytes.Store(1000)
		g.stateWrites.Store(10)
		g.fsyncs.Store(fsyncs)
		return g
	}
	var got ioCounts
	for _, g := range []*emulatedGroup{groupWith(workload.PersistAsync, 0), groupWith("", 5)} {
		got.add(server{SyncInterval: workload.SyncAlways}, g)
	}
	want := ioCounts{streamBytes: 2000, stateWrites: 10, fsyncs: 5 + 10*atomicWriteFsyncs}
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

// The device's counters can move the demand only within what this process can have caused.
func TestDemandExcludesOtherPrograms(t *testing.T) {
	const seconds = 10
	own := ioCounts{seconds: seconds, messages: 10_000, stateWrites: 4000, fsyncs: 40, dirtied: 100 * workload.RequestSize}
	demand := func(deviceWrites, deviceBytes float64) (iops, throughput float64) {
		total := own
		total.deviceWrites, total.deviceBytes = deviceWrites, deviceBytes
		m := &demandMeter{
			round: &workloadRound{emulator: &emulator{workload: OneGroup()}, share: 1}, samples: []ioCounts{{}, total},
		}
		rounds := measure.Rounds{{Measurements: m.measurements()}}
		return rounds.Readings(metrics.DemandDeviceIOPS).Median(), rounds.Readings(metrics.DemandWriteThroughput).Median()
	}
	for name, tt := range map[string]struct{ writes, bytes, wantIOPS, wantThroughput float64 }{
		"only the workload":     {4200, 27e6, 420, 2.7e6},
		"another program":       {90_000, 900e6, 0, (own.dirtied + 50*commitBytes) / seconds},
		"a few more writes":     {4500, 30e6, (4000 + 40 + 50*commitWrites + 100) / seconds, (own.dirtied + 100*commitBytes) / seconds},
		"writeback is deferred": {50, 1e6, 100 / seconds, own.dirtied / seconds},
	} {
		if iops, throughput := demand(tt.writes, tt.bytes); iops != tt.wantIOPS || throughput != tt.wantThroughput {
			t.Errorf("%s: %v IOPS and %v B/s, want %v and %v", name, iops, throughput, tt.wantIOPS, tt.wantThroughput)
		}
	}
}

// A quarter of the workload has a quarter of its demand.
func TestDemandIsScaledToWholeWorkload(t *testing.T) {
	total := ioCounts{
		seconds: 10, messages: 10_000, stateWrites: 4000, fsyncs: 40, dirtied: 26e6, read: 1e7, deviceWrites: 4200, deviceBytes: 27e6,
	}
	demand := func(share float64) []measure.Measurement {
		round := &workloadRound{emulator: &emulator{workload: OneGroup()}, share: share}
		return (&demandMeter{round: round, samples: []ioCounts{{}, total}}).measurements()
	}
	ran, whole := demand(1), demand(0.25)
	if len(whole) != 5 {
		t.Fatalf("%d measurements, want 5", len(whole))
	}
	for i, m := range whole {
		if want := 4 * *ran[i].Value; *m.Value != want || want == 0 {
			t.Errorf("%s = %v, want %v and above 0", m.Metric, *m.Value, want)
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

// A replay may use all the space, because the steps of a run take turns.
func TestEmulationIsNotScaledWhileItFits(t *testing.T) {
	emulator := Emulation{Workload: OneGroup(func(g *group, _ *server) { g.Size = 16 << 10 })}
	for _, p := range []interface {
		Probe
		Fitter
	}{&Workload{emulator}, &Failover{emulator}} {
		needed := p.Info().Footprint.Bytes
		p.Fit(Limits{Volume: needed})
		if fraction := p.Info().Fraction; fraction != 0 {
			t.Errorf("%T runs %v of the workload, although all of it fits", p, fraction)
		}
		p.Fit(Limits{Volume: needed - 1})
		if info := p.Info(); info.LimitedBy != measure.ResourceSpace || info.Footprint.Bytes >= needed {
			t.Errorf("%T was not scaled down to its space: %+v", p, info)
		}
	}
}
