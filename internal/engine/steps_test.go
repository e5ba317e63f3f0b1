package engine

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"storebench/internal/probes"
	"storebench/internal/profiles"
	"storebench/internal/profiles/workload"
)

// allSteps is a line of a profile with every step.
var allSteps = "steps: [" + strings.Join(StepNames(), ", ") + "]"

// --allow-live bounds the fsyncs of all writers together, and never raises their rate.
func TestFsyncRate(t *testing.T) {
	for _, tt := range []struct {
		profile     string
		concurrency int
		rate, live  float64
	}{
		{"raft", 0, 200, 100},
		{"raft", 8, 1600, 100},
		{"quick", 1024, 204_800, 100},
		{"soak", 1, 20, 20},
		{"soak", 4, 80, 80},
		{"soak", 64, 1280, 100},
	} {
		for live, want := range map[bool]float64{false: tt.rate, true: tt.live} {
			req := newRequest(t, tt.profile)
			req.Concurrency, req.AllowLive = tt.concurrency, live
			if got := stepNamed(t, mustPrepare(t, req).Steps, "fsync").Probe.(*probes.Fsync).Rate; got != want {
				t.Errorf("%s, concurrency %d, live %v: %g/s, want %g", tt.profile, tt.concurrency, live, got, want)
			}
		}
	}
}

func TestHeavyWorkloadIsSkippedBesideLiveData(t *testing.T) {
	req := newRequest(t, profiles.Default)
	req.AllowLive, req.Profile.Workload.Streams[0].Rate = true, 50_000
	if got := namesOf(mustPrepare(t, req).Steps); !slices.Equal(got, []string{"fsync"}) {
		t.Errorf("steps %q, want only fsync", got)
	}
}

func TestStepParameters(t *testing.T) {
	stores := func(server workload.Server, streams int) probes.Stores {
		return probes.Stores{Server: server, Streams: streams, Size: 1024}
	}
	for _, cipher := range []string{"", workload.CipherAES} {
		req := newRequest(t, profiles.Default, allSteps, severalGroups)
		server := &req.Profile.Workload.Server
		req.Concurrency, server.Cipher, server.Semaphore = 8, cipher, 16
		encrypted, plain := *server, *server
		plain.Cipher = ""
		if cipher == "" {
			encrypted.Cipher = workload.CipherChaCha
		}
		steps := mustPrepare(t, req).Steps
		for name, want := range map[string]probes.Probe{
			"fsync":                  &probes.Fsync{Size: probes.SmallWrite, Concurrency: 8, Rate: 1600},
			"last-checksum":          &probes.LastChecksum{Server: encrypted, Concurrency: 8, BlockSize: 4 << 20},
			"write-full-state":       &probes.WriteFullState{Stores: stores(*server, 8), Subjects: 500},
			"write-full-state-stall": &probes.WriteFullStateStall{Stores: stores(plain, 4)},
		} {
			if diff := cmp.Diff(want, stepNamed(t, steps, name).Probe); diff != "" {
				t.Errorf("%s with cipher %q (-want +got):\n%s", name, cipher, diff)
			}
		}
	}
}

// Each step under load gets all groups at their full size, in a copy that it may shrink.
func TestStepsGetTheWholeWorkload(t *testing.T) {
	req := newRequest(t, profiles.Default, allSteps, severalGroups)
	w := &req.Profile.Workload
	w.Server.SyncInterval, w.Streams[0].Count, w.Streams[1].Stored = workload.SyncAlways, 33931, 24<<30
	want, c := w.Clone(), mustPrepare(t, req)
	for _, name := range []string{"workload", "cluster", "publish-rate", "catchup"} {
		s := stepNamed(t, c.Steps, name)
		if diff := cmp.Diff(want, workloadOf(s)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
		s.Probe.(probes.Fitter).Fit(probes.Limits{Volume: 1 << 20, Memory: 1 << 20, CPUs: 1})
	}
	if diff := cmp.Diff(want, c.Run.Workload); diff != "" {
		t.Errorf("the run's workload after its steps have shrunk (-want +got):\n%s", diff)
	}
}

func TestStepsHaveDistinctKnownMetrics(t *testing.T) {
	req := newRequest(t, profiles.Default, allSteps, syncAlways)
	req.Skip = []string{"workload"} // which would take the failover
	steps := mustPrepare(t, req).Run.Steps
	if len(steps) != len(stepKinds) {
		t.Fatalf("%d steps, want %d", len(steps), len(stepKinds))
	}
	for _, s := range steps {
		for i, m := range s.Metrics {
			if m.Order() < 0 || slices.Contains(s.Metrics[:i], m) {
				t.Errorf("step %s: metric %s is unknown or repeated", s.Name, m)
			}
		}
	}
}
