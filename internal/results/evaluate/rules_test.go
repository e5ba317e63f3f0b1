package evaluate

import (
	"testing"
	"time"

	"storebench/internal/results"
	"storebench/internal/results/cause"
	"storebench/internal/results/measure"
	"storebench/internal/results/system"
	"storebench/internal/testutil/runtest"
)

func TestDurabilityLimitsVerdict(t *testing.T) {
	enough := times(5, runtest.Latencies(runtest.Ops(1000, time.Millisecond)))
	tooFew := times(1, runtest.Latencies(runtest.Ops(10, time.Millisecond)))
	for _, tt := range []struct {
		name, fsType, option string
		rounds               []measure.Round
		want                 results.Status
		firstProblem         Rule
	}{
		{"block device", "ext4", "", enough, results.Pass, ""},
		{"object store", "fuse.s3fs", "", enough, results.Fail, RuleDurable},
		{"network", "nfs4", "hard", enough, results.Warn, RuleSupported},
		{"network, inconclusive latency", "nfs4", "hard", tooFew, results.Inconclusive, RuleSupported},
		{"nobarrier", "ext4", "nobarrier", enough, results.Fail, RuleDurable},
	} {
		run := runtest.New(t, tt.rounds, "fsync.p99 < 10ms")
		run.Volume.FileSystem, run.Volume.MountOptions = tt.fsType, []string{tt.option}
		run.Volume.Durability = system.ClassifyMount(tt.fsType, run.Volume.MountOptions)
		v, first := Run(run), Rule("")
		if problems := v.Problems(); len(problems) > 0 {
			first = problems[0].Rule
		}
		if v.MeasuredStatus() != tt.want || first != tt.firstProblem {
			t.Errorf("%s: %v because of %q, want %v because of %q", tt.name, v.MeasuredStatus(), first, tt.want, tt.firstProblem)
		}
		if v.Durability != run.Volume.Durability.State || v.NoopSyncTested {
			t.Errorf("%s: durability %+v, no-op fsync tested %v; want that of the volume, untested", tt.name, v.Durability, v.NoopSyncTested)
		}
	}
}

func TestNoopSyncMakesDurabilitySuspect(t *testing.T) {
	if got := Run(syncRun(t, 2*time.Microsecond, 8*time.Microsecond)).Durability; got != system.DurabilitySuspect {
		t.Errorf("got %+v, want %s", got, system.DurabilitySuspect)
	}
}

func TestIncidentOnThinVolumeNamesPool(t *testing.T) {
	for _, kind := range []results.IncidentKind{results.Stalled, results.VolumeError, results.Full} {
		run := runtest.New(t, times(5, latencies(ops(1000, ms))), "fsync.p99 < 10ms")
		run.Volume.ThinPool, run.Incidents = &system.ThinPoolInfo{}, []results.Incident{{Kind: kind}}
		if f := Run(run).Problems()[0]; f.Cause == nil || f.Cause.Name != cause.ThinPool {
			t.Errorf("%s: cause %+v", kind, f.Cause)
		}
	}
}

func TestStalledCause(t *testing.T) {
	throttled := latencies(ops(100, ms))
	throttled.System.Pressure = &measure.Pressure{IO: .6}
	throttled.System.Device = &measure.Device{Name: "vdb", WriteSeconds: 60e-6}
	for _, tt := range []struct {
		kind               results.IncidentKind
		fileSystem, device string
		rounds             []measure.Round
		want               cause.Name
	}{
		{results.Stalled, "ext4", "vdb", nil, cause.Device},
		{results.Stalled, "fuse.s", "", nil, cause.FileSystem},
		{results.Stalled, "nfs4", "", nil, cause.FileSystem},
		{results.VolumeError, "nfs4", "", nil, cause.FileSystem},
		{results.Stalled, "ext4", "vdb", []measure.Round{throttled}, cause.Throttle},
		{results.VolumeError, "ext4", "vdb", []measure.Round{throttled}, cause.Device},
	} {
		run := runOf(t, tt.rounds)
		run.Volume.FileSystem, run.Volume.Device.Name = tt.fileSystem, tt.device
		run.Incidents = []results.Incident{{Kind: tt.kind, At: started, Detail: "timed out"}}
		if got := Run(run).Problems()[0].Cause; got == nil || got.Name != tt.want {
			t.Errorf("%s of %s on device %q: cause = %v, want %s", tt.kind, tt.fileSystem, tt.device, got, tt.want)
		}
	}
}

func TestFrozenFileSystemIsBlocked(t *testing.T) {
	run := runOf(t, nil)
	run.Volume.Device.Name, run.Incidents = "vdb", []results.Incident{{Kind: results.Stalled, Frozen: true}}
	if f := Run(run).Problems()[0]; f.Cause.Name != cause.Blocked || !f.Incident.Frozen {
		t.Errorf("cause %+v of %+v", f.Cause, f.Incident)
	}
}

// The workload has 4 replicated streams and 43 consumers.
func TestMaxHAAssets(t *testing.T) {
	for _, tt := range []struct {
		limit, replicas int
		want            results.Status
	}{{0, 3, pass}, {47, 3, pass}, {46, 3, warn}, {1, 1, pass}} {
		run := runtest.Limited(t, runtest.Rates{IOPS: 3000, Throughput: 125e6})
		run.Workload.Server.MaxHAAssets = tt.limit
		run.Workload.Streams[0].Replicas = tt.replicas
		v := Run(run)
		if v.Status != tt.want {
			t.Errorf("%+v: %v for %+v", tt, v.Status, v.Problems())
		}
		for _, f := range v.Problems() {
			if f.Setting() != "max_ha_assets" || *f.Value != 46 || f.Bound != 47 {
				t.Errorf("%+v: %+v, want 47 assets above the limit", tt, f)
			}
		}
	}
}
