package evaluate

import (
	"strings"
	"testing"
	"time"

	"storebench/internal/testutil/runtest"
	"storebench/results"
	"storebench/results/cause"
	"storebench/results/measure"
	"storebench/results/system"
)

func TestDurabilityLimitsVerdict(t *testing.T) {
	enough := times(5, runtest.Latencies(runtest.Ops(1000, time.Millisecond)))
	tooFew := times(1, runtest.Latencies(runtest.Ops(10, time.Millisecond)))
	for _, tt := range []struct {
		name, fsType, option string
		rounds               []measure.Round
		want                 results.Status
		firstProblem         string
	}{
		{"block device", "ext4", "", enough, results.Pass, ""},
		{"object store", "fuse.s3fs", "", enough, results.Fail, results.RuleDurable},
		{"network", "nfs4", "hard", enough, results.Warn, results.RuleSupported},
		{"network, inconclusive latency", "nfs4", "hard", tooFew, results.Inconclusive, results.RuleSupported},
		{"nobarrier", "ext4", "nobarrier", enough, results.Fail, results.RuleDurable},
	} {
		run := runtest.New(t, tt.rounds, "disk_write.p99 < 10ms")
		run.Volume.FileSystem, run.Volume.MountOptions = tt.fsType, []string{tt.option}
		run.Volume.Durability = system.ClassifyMount(tt.fsType, run.Volume.MountOptions)
		v, first := Run(run), ""
		if problems := v.Problems(); len(problems) > 0 {
			first = problems[0].Name
		}
		if v.Status != tt.want || first != tt.firstProblem {
			t.Errorf("%s: %v because of %q, want %v because of %q", tt.name, v.Status, first, tt.want, tt.firstProblem)
		}
		if v.Durability != run.Volume.Durability || v.NoopSyncTested {
			t.Errorf("%s: durability %+v, no-op fsync tested %v; want that of the volume, untested", tt.name, v.Durability, v.NoopSyncTested)
		}
	}
}

func TestNoopSyncMakesDurabilitySuspect(t *testing.T) {
	if got := Run(syncRun(t, 2*time.Microsecond, 8*time.Microsecond)).Durability; got.State != system.DurabilitySuspect {
		t.Errorf("got %+v, want %s", got, system.DurabilitySuspect)
	}
}

func TestIncidentOnThinVolumeNamesPool(t *testing.T) {
	for _, kind := range []results.IncidentKind{results.Stalled, results.VolumeError, results.Full} {
		run := runtest.New(t, times(5, latencies(ops(1000, ms))), "disk_write.p99 < 10ms")
		run.Volume.ThinPool, run.Incidents = &system.ThinPoolInfo{}, []results.Incident{{Kind: kind}}
		if f := Run(run).Problems()[0]; f.Cause == nil || f.Cause.Name != cause.ThinPool || !strings.Contains(f.Advice(), "lvs") {
			t.Errorf("%s: cause %+v, fix %q", kind, f.Cause, f.Advice())
		}
	}
}
