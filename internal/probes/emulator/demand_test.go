package emulator

import (
	"testing"
	"time"

	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results/measure"
	"storebench/internal/testutil/workloadtest"
)

// With sync always, the state writes of an async stream are buffered, while those of its neighbor are synced.
func TestDemandAddsGroups(t *testing.T) {
	groupWith := func(persistMode string, fsyncs int64) *emulatedGroup {
		g := &emulatedGroup{StreamGroup: group{Replicas: 1, Config: workload.StreamConfig{PersistMode: persistMode}}}
		g.costs = new(server{SyncInterval: workload.SyncAlways}).Costs(g.StreamGroup)
		g.storedBytes.Store(1000)
		g.stateWrites.Store(10)
		g.fsyncs.Store(fsyncs)
		return g
	}
	var got ioCounts
	for _, g := range []*emulatedGroup{groupWith(workload.PersistAsync, 0), groupWith("", 5)} {
		got.addGroup(server{SyncInterval: workload.SyncAlways}, g)
	}
	want := ioCounts{streamBytes: 2000, stateWrites: 10, fsyncs: 5 + 10*2}
	if got != want {
		t.Errorf("counts = %+v, want %+v", got, want)
	}
}

// The device's counters can move the demand only within what this process can have caused.
func TestDemandExcludesOtherPrograms(t *testing.T) {
	const seconds = 10
	own := ioCounts{
		seconds: seconds, messages: 10_000, stateWrites: 4000, fsyncs: 40, dirtiedBytes: 100 * workload.RequestSize,
	}
	demand := func(deviceWrites, deviceBytes float64) (iops, throughput float64) {
		total := own
		total.deviceWrites, total.deviceBytes = deviceWrites, deviceBytes
		m := &demandMeter{
			round: &workloadRound{Emulator: &Emulator{workload: workloadtest.OneGroup()}, fraction: 1}, samples: []ioCounts{{}, total},
		}
		rounds := measure.Rounds{{Measurements: m.measurements()}}
		return rounds.Readings(metrics.DemandDeviceIOPS).Median(), rounds.Readings(metrics.DemandWriteThroughput).Median()
	}
	for name, tt := range map[string]struct{ writes, bytes, wantIOPS, wantThroughput float64 }{
		"only the workload": {4200, 27e6, 420, 2.7e6},
		"another program":   {90_000, 900e6, 0, (own.dirtiedBytes + 50*workload.CommitBytes) / seconds},
		"a few more writes": {
			4500, 30e6, (4000 + 40 + 50*workload.CommitWrites + 100) / seconds, (own.dirtiedBytes + 100*workload.CommitBytes) / seconds,
		},
		"writeback is deferred": {50, 1e6, 100 / seconds, own.dirtiedBytes / seconds},
	} {
		if iops, throughput := demand(tt.writes, tt.bytes); iops != tt.wantIOPS || throughput != tt.wantThroughput {
			t.Errorf("%s: %v IOPS and %v B/s, want %v and %v", name, iops, throughput, tt.wantIOPS, tt.wantThroughput)
		}
	}
}

// A quarter of the workload has a quarter of its demand.
func TestDemandIsScaledToWholeWorkload(t *testing.T) {
	total := ioCounts{
		seconds: 10, messages: 10_000, stateWrites: 4000, fsyncs: 40, dirtiedBytes: 26e6, readBytes: 1e7,
		deviceWrites: 4200, deviceBytes: 27e6,
	}
	demand := func(fraction float64) []measure.Measurement {
		round := &workloadRound{Emulator: &Emulator{workload: workloadtest.OneGroup()}, fraction: fraction}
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

// Gets let a stream store 1% of its messages, while its Raft log took all of them.
func TestDemandOfStreamBlockedByGets(t *testing.T) {
	w := workloadtest.OneGroup(func(g *group, _ *server) { g.GetRate = 100 })
	g := &emulatedGroup{StreamGroup: w.Streams[0]}
	round := &workloadRound{
		Emulator: &Emulator{workload: w}, fraction: 1, backlogs: map[*emulatedGroup]backlogSamples{g: {MaxBacklog.Seconds()}},
	}
	meter := &demandMeter{
		round: round, interval: time.Second, samples: []ioCounts{{}, {seconds: 5, messages: 50, dirtiedBytes: 6e6}},
	}
	rounds := measure.Rounds{{Measurements: meter.measurements()}}
	if got, want := rounds.Readings(metrics.DemandWriteThroughput).Median(), w.Demand().WriteThroughput; got != want {
		t.Errorf("%g B/s written, want %g", got, want)
	}
}
