package runner

import (
	"strings"
	"testing"
	"time"

	"storebench/internal/probes"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/system"
)

// Steps reuse each other's space, apart from the canary. The memory directory holds one cluster at a time.
func TestFootprint(t *testing.T) {
	const mib = 1 << 20
	fake := func(bytes, files int64) fakeProbe {
		f := probes.Footprint{Bytes: bytes, Files: files}
		return fakeProbe{info: probes.Info{Footprint: f, PeerFootprint: f}}
	}
	steps := newSteps([]ProbeStep{
		{Probe: new(fake(mib, 30))}, {Probe: new(fake(2*mib, 10))}, {Probe: new(fake(4*mib, 5))}, {Probe: &probes.Canary{}},
	})
	for role, want := range map[role]probes.Footprint{
		rolePrimary: new(probes.Canary).Info().Footprint.Plus(probes.Footprint{Bytes: 4 * mib, Files: 30}),
		roleMemory:  {Bytes: 2 * 4 * mib, Files: 2 * 30},
	} {
		if got := footprint(role, steps); got != want {
			t.Errorf("role %d: %+v, want %+v", role, got, want)
		}
	}
}

// catchupStep returns a step whose stream has 9 GB.
func catchupStep(shrink bool) ProbeStep {
	w := workload.Workload{Streams: []workload.StreamGroup{{Count: 1, Rate: 1000, Size: 1024, Replicas: 3}}}
	probe := &probes.Catchup{Workload: w, DefaultStored: 9e9}
	return ProbeStep{Name: "catchup", Probe: probe, Rounds: 1, Duration: time.Hour, Shrink: shrink}
}

// A step shrinks to the free space beyond the reserve, with a note, but only if it may.
func TestFitSteps(t *testing.T) {
	const usable, reserve = 1 << 30, 4 << 30
	for _, shrink := range []bool{true, false} {
		r := newTestSession(Runner{Reserve: Reserve{Bytes: reserve}}, "/disk", catchupStep(shrink))
		r.result.Volume.AvailableBytes = usable + reserve
		before := r.primary().need.Bytes
		r.fitSteps(Limits(&r.result.Recording, r.Reserve))
		after, notes := r.primary().need.Bytes, r.result.Notes
		if !shrink {
			if after != before || len(notes) > 0 {
				t.Errorf("a fixed step needs %d bytes, want %d; notes %q", after, before, notes)
			}
			continue
		}
		if before <= usable || after > usable {
			t.Errorf("the step needs %d bytes before and %d after, want it to shrink to %d", before, after, usable)
		}
		if len(notes) != 1 || !strings.HasPrefix(notes[0], "catchup: ") || !strings.Contains(notes[0], "of 8.4 GiB") {
			t.Errorf("notes %q", notes)
		}
	}
}

func TestStepsShareANote(t *testing.T) {
	second := catchupStep(true)
	second.Name = "second"
	r := newTestSession(Runner{}, "/disk", catchupStep(true), second)
	r.fitSteps(probes.Limits{Volume: 1 << 30})
	if notes := r.result.Notes; len(notes) != 1 || !strings.HasPrefix(notes[0], "catchup, second: ") {
		t.Errorf("notes %q, want one for both steps", notes)
	}
}

func TestMinimumFootprint(t *testing.T) {
	if fixed := MinimumFootprint([]ProbeStep{catchupStep(false)}); fixed.Bytes < 9e9 {
		t.Errorf("a stream of 9 GB needs %+v", fixed)
	}
	steps := []ProbeStep{catchupStep(true)}
	if least := MinimumFootprint(steps); least.Bytes > 1<<30 {
		t.Errorf("the smallest stream needs %+v", least)
	}
	if size := steps[0].Probe.Info().Load.Stored(); size != 9e9 {
		t.Errorf("the caller's stream shrank to %v", size)
	}
}

func TestLimits(t *testing.T) {
	for fileSystem, inMemory := range map[string]int{"tmpfs": peerServers, "ext4": 0} {
		got := Limits(&results.Recording{
			Host:        system.Host{CPUs: 8, Limits: &system.Limits{CPUs: 1.5}},
			Volume:      system.Volume{SizeBytes: 1000 << 20, AvailableBytes: 600 << 20, ThinPool: &system.ThinPoolInfo{}},
			TestCluster: &results.TestCluster{Peers: &system.Volume{FileSystem: fileSystem, AvailableBytes: 221}},
		}, Reserve{Fraction: 0.1})
		want := probes.Limits{Volume: 499 << 20, Memory: got.Memory, CPUs: 1.5, ServersInMemory: inMemory, Thin: true}
		if inMemory > 0 {
			want.PeerSpace = 100
		}
		if got != want {
			t.Errorf("peers on %s: %+v, want %+v", fileSystem, got, want)
		}
	}
}

// A step grows into half of the spare space.
func TestGrowSteps(t *testing.T) {
	const mib = 1 << 20
	throughput := ProbeStep{Name: "throughput", Probe: &probes.Throughput{}, Shrink: true}
	for spare, want := range map[int64]int64{-64 * mib: 0, 0: 0, 200 * mib: 100 * mib, 1 << 40: 480 * mib} {
		r := newTestSession(Runner{}, "/disk", throughput)
		before := r.fileSystemFootprint(r.primary()).Bytes
		r.fitSteps(probes.Limits{Volume: before + spare})
		if got := r.fileSystemFootprint(r.primary()).Bytes - before; got != want {
			t.Errorf("with %d spare bytes, the run grew by %d, want %d", spare, got, want)
		}
	}
}
