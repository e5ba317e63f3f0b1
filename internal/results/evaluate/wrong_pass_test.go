package evaluate

// Each run in this file once got exit code 0 that it had not earned, or a warning that storebench had caused.

import (
	"math"
	"slices"
	"testing"
	"time"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/measure"
	"storebench/internal/results/system"
	"storebench/internal/testutil/runtest"
)

// readSaved returns the run of the first volume in a result file.
func readSaved(t *testing.T, name string) *results.Run {
	t.Helper()
	return runtest.ReadFile(t, "../testdata/"+name+".json.zst").Check.Volumes[0]
}

// withoutMemoryLimit removes the memory limit of a run whose servers could not catch up within it.
func withoutMemoryLimit(run *results.Run) *results.Run {
	run.Workload.Server.Memory = 0
	return run
}

func TestSavedWrongPasses(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		file, volumeType string
		size             int64
		want             results.Status
		problem          string
	}{
		{"verdicts/unknown-type", "", 0, inconclusive, "burst-credits"},
		{"verdicts/unknown-type", "gp2", 0, inconclusive, "full-load"},
		{"verdicts/lvm-queue", "", 0, fail, "writeback_wait"},
		{"verdicts/shared-collapse", "", 0, inconclusive, "iops_share"},
		{"verdicts/stall-hides-fall", "", 0, inconclusive, "iops_share"},
		{"verdicts/reduced-catchup", "", 0, inconclusive, "catchup_memory"},
		{"released/second/throttled-member", "", 0, fail, "iops_share"},
		{"corpus/sync-always", "gp2", 10 * gib, fail, "iops_share"},
	} {
		run := readSaved(t, tt.file)
		if tt.volumeType != "" {
			run.SetVolumeType(tt.volumeType, tt.size)
		}
		v := OfCheck(run.Whole()).Verdict
		var problem string
		if problems := v.Problems(); len(problems) > 0 {
			problem = problems[0].ID()
		}
		if v.Status != tt.want || problem != tt.problem {
			t.Errorf("%s as %q: %v for %q, want %v for %q", tt.file, tt.volumeType, v.Status, problem, tt.want, tt.problem)
		}
	}
}

// The device completed 907 writes and 2 reads per second, of the 2,379 that the stores requested.
func TestSyncAlwaysThatKeptUp(t *testing.T) {
	t.Parallel()
	run := withoutMemoryLimit(readSaved(t, "released/second/sync-always-238"))
	if used := *ValueOf(run, metrics.IOPSUtilization); math.Round(100*used) != 91 || Run(run).Status != warn {
		t.Errorf("%v with %.0f%% of the IOPS used, want a warning with 91%%", Run(run).Status, 100*used)
	}
	run.Volume.Device.Kind = "Ceph RBD"
	if v := Run(run); v.Status != inconclusive || !v.Has(RuleBackend) {
		t.Errorf("on a pool: %v with %+v", v.Status, v.Problems())
	}
}

// The workload used 926 IOPS, and its latencies say nothing about a volume that has fewer.
func TestSyncAlwaysOnBaseline(t *testing.T) {
	t.Parallel()
	for gibibytes, want := range map[int64]results.Status{300: fail, 320: pass} {
		run := readSaved(t, "corpus/sync-always")
		run.SetVolumeType("gp2", gibibytes*gib)
		if got := Run(run).Status; got != want {
			t.Errorf("on %d IOPS: %v, want %v", 3*gibibytes, got, want)
		}
	}
}

// Without the device's count, the 1,398 requests of the stores are an upper bound.
func TestSyncAlwaysWithoutCounters(t *testing.T) {
	t.Parallel()
	for iops, want := range map[float64]results.Status{100: inconclusive, 500: inconclusive, 3000: pass} {
		run := readSaved(t, "corpus/sync-always")
		withIOPS(iops)(run)
		reaching(metrics.DemandDeviceIOPS, 0)(run)
		if got := Run(run).Status; got != want || math.Round(DemandOf(run).WriteIOPS) != 1398 {
			t.Errorf("on %v IOPS: %v for a need of %.0f, want %v", iops, got, DemandOf(run).WriteIOPS, want)
		}
	}
}

func TestSyncedStreamHidesNoShortageOfOthers(t *testing.T) {
	t.Parallel()
	run := editedCheck(t, "", withIOPS(500), reaching(metrics.DemandDeviceIOPS, 480),
		reaching(metrics.DemandProcessIOPS, 2000), reaching(metrics.DemandFsyncs, 5))
	run.Workload.Server.SyncInterval = workload.SyncAlways
	run.Workload.Streams[0].Replicas = 1
	synced := run.Workload.Streams[0]
	synced.Rate = 1
	run.Workload.Streams[0].Config.PersistMode = workload.PersistAsync
	run.Workload.Streams = append(run.Workload.Streams, synced)
	if got := DemandOf(run).WriteIOPS; got != 1990 {
		t.Errorf("the need is %v IOPS, want the 2,000 requests without the commits of 5 fsyncs", got)
	}
}

// withThreshold applies a threshold as the flag --threshold does.
func withThreshold(t *testing.T, run *results.Run, text string) *results.Run {
	t.Helper()
	threshold, err := profiles.ParseThreshold(text)
	if err != nil {
		t.Fatal(err)
	}
	threshold.Level = profiles.LevelFail
	run.Thresholds = profiles.Override(run.Thresholds, run.Workload.Rate(), threshold)
	return run
}

func TestThresholdsRemoveNoGuardSilently(t *testing.T) {
	t.Parallel()
	onPool := func() *results.Run {
		run := withoutMemoryLimit(readSaved(t, "released/second/sync-always-238"))
		run.Volume.Device.Kind = "Ceph RBD"
		return run
	}
	onBaseline := func() *results.Run { // it needs 119% of that
		run := readSaved(t, "corpus/sync-always")
		run.SetVolumeType("gp2", 260*gib)
		return run
	}
	for _, tt := range []struct {
		run       *results.Run
		threshold string
		want      results.Status
		loosened  string
	}{
		{onPool(), "backend_utilization > 1%", inconclusive, ""},
		{onPool(), "backend_utilization < 1000%", warn, "backend_utilization"},
		{onBaseline(), "iops_share < 130%", fail, ""},
		{onBaseline(), "iops_share < 1000%", pass, "iops_share"},
	} {
		run := withThreshold(t, tt.run, tt.threshold)
		got := Run(run).Status
		if got != tt.want || tt.loosened != "" && !slices.Contains(Loosened(run), tt.loosened) {
			t.Errorf("%s: %v with the looser thresholds %q, want %v with %q", tt.threshold, got, Loosened(run), tt.want, tt.loosened)
		}
	}
}

// Each of three volumes of a pool has 1,300 IOPS for a need of 800. Nine servers would have 433 each.
func TestUntestedServersShareThePool(t *testing.T) {
	t.Parallel()
	for servers, want := range map[int]results.Status{3: pass, 9: inconclusive} {
		var volumes []*results.Run
		for range 3 {
			run := editedCheck(t, "", withIOPS(1300), reaching(metrics.DemandDeviceIOPS, 800), reaching(metrics.DemandProcessIOPS, 800))
			run.Volume.Device.Kind = "Ceph RBD"
			run.Workload.Partial = true
			run.Workload.Servers = servers
			volumes = append(volumes, run)
		}
		v := OfCheck(runtest.Join(volumes...)).Verdict
		if v.Has(RuleBackend) != (want == inconclusive) || exitRank(v.Status) != exitRank(want) {
			t.Errorf("%d servers: %v with %+v, want %v", servers, v.Status, v.Problems(), want)
		}
	}
}

func TestOwnStallsAreNoWarning(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"own-stalls", "pool-fail"} {
		for _, one := range readSaved(t, "released/second/"+name).Whole().Volumes {
			if stalls := StallsOf(&one.Recording); len(stalls) > 0 || Run(one).Has(RuleStalls) {
				t.Errorf("%s: %s has the stalls %v", name, one.Name, stalls)
			}
		}
	}
}

// stallAt returns a round of the canary with one stall.
func stallAt(begin time.Time, length time.Duration) measure.Round {
	stall := runtest.Record(func(shard *measure.Shard) { shard.Record(length, length) })
	round := measure.NewRound(begin, length, measure.SystemStats{}, measure.Latency(metrics.IOStall, stall))
	round.Step = "canary"
	return round
}

func TestStallsDuringSaturation(t *testing.T) {
	t.Parallel()
	recorded := readSaved(t, "verdicts/unknown-type")
	recorded.SetVolumeType(results.OtherVolumeType, 0)
	for _, tt := range []struct {
		during metrics.Metric
		length time.Duration
		want   results.Status
	}{
		{metrics.Backlog, 600 * ms, warn},
		{metrics.Backlog, 3 * time.Second, fail},
		{metrics.WriteIOPS, 600 * ms, pass},
		{metrics.WriteIOPS, 3 * time.Second, inconclusive},
	} {
		run := cloneRun(recorded)
		start := run.Rounds.Readings(tt.during)[0].Start
		run.Rounds = append(run.Rounds, stallAt(start, tt.length), stallAt(start.Add(4*time.Second), tt.length))
		if got := Run(run).Status; got != tt.want {
			t.Errorf("two stalls of %v during %s: %v, want %v", tt.length, tt.during, got, tt.want)
		}
	}
}

// One round of the canary has both a stall of the volume and a longer one that storebench may have caused.
func TestOwnStallBesideShorterOne(t *testing.T) {
	t.Parallel()
	run := readSaved(t, "verdicts/unknown-type")
	run.SetVolumeType(results.OtherVolumeType, 0)
	load := run.Rounds.Readings(metrics.Backlog)[0].Start.Sub(run.Started)
	saturation := run.Rounds.Readings(metrics.WriteIOPS)[0].Start.Sub(run.Started)
	stalls := runtest.Record(func(shard *measure.Shard) {
		shard.Record(load+time.Second, 600*ms)
		shard.Record(saturation+5*time.Second, 5*time.Second)
	})
	round := measure.NewRound(run.Started, time.Minute, measure.SystemStats{}, measure.Latency(metrics.IOStall, stalls))
	round.Step = "canary"
	run.Rounds = append(run.Rounds, round)
	if v := Run(run); v.Status != inconclusive {
		t.Errorf("%v for %s, want %v", v.Status, v.Problems()[0].ID(), inconclusive)
	}
}

// With 600 s, the messages stay dirty until the periodic sync after 120 s.
func TestRaisedWritebackAge(t *testing.T) {
	run := runtest.Empty(t)
	run.Workload.Streams[0].Replicas = 1
	run.Workload.Streams[0].Size = 64 << 10
	burstWith := func(device system.Device, centiseconds int64) float64 {
		run.Volume.Device = device
		run.Host.Writeback = map[string]int64{"dirty_expire_centisecs": centiseconds}
		return WritebackBurst(run)
	}
	long := system.Device{Name: "sda", QueueDepth: 128, MaxRequest: 1280 << 10}
	throttled := system.Device{Name: "sda", ThrottlesWriteback: true}
	got := []float64{
		burstWith(long, 60_000) / burstWith(long, 3000),
		burstWith(long, 500) / burstWith(long, 3000),
		burstWith(throttled, 60_000) / burstWith(throttled, 3000),
	}
	for i := range got {
		got[i] = math.Round(10*got[i]) / 10
	}
	if want := []float64{4, 1, 1}; !slices.Equal(got, want) {
		t.Errorf("the bursts grow by the factors %v, want %v", got, want)
	}
}

func TestGetsFailFromBlockWritesOf2s(t *testing.T) {
	t.Parallel()
	for getRate, want := range map[float64]results.Status{1: fail, 0: warn} {
		run := readSaved(t, "corpus/random-reads")
		run.Workload.Streams[0].GetRate = getRate
		run.Thresholds = slices.DeleteFunc(profiles.ForVolume(run.Workload), func(t profiles.Threshold) bool {
			return t.Metric != metrics.BlockWrite
		})
		longest := run.Rounds.Readings(metrics.BlockWrite).Merged().Max()
		if got := Run(worsened(run, metrics.BlockWrite, 2.2/longest)).MeasuredStatus(); got != want {
			t.Errorf("%v gets per second with a block write of 2.2 s: %v, want %v", getRate, got, want)
		}
	}
}

// Each alone would pass: the 25 MB/s of the slowest such instance with a short queue, and a long queue on 125 MB/s.
func TestUnknownFactsThatHarmTogether(t *testing.T) {
	run := burstingRun(t, ebsModel, 500*gib, 16_000)
	run.Host.InstanceType = "c99.large"
	run.Host.Writeback = map[string]int64{"dirty_expire_centisecs": 60_000}
	run.Volume.Device.ThrottlesWriteback = false
	run.SetVolumeType("gp3", 0)
	if v := Run(run); v.Status != inconclusive || !v.Has(RuleInstance) || !v.Has(RuleQueue) {
		t.Errorf("%v with %+v", v.Status, v.Problems())
	}
	run.Volume.Device.ThrottlesWriteback = true
	if got := Run(run).Status; got != pass {
		t.Errorf("with a known queue: %v", got)
	}
}
