package capacity_test

import (
	"math"
	"testing"

	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/testutil/runtest"
	"storebench/internal/text/units"
)

// Each value is the CPU time of a real server that recovers 400 MB, divided by the CPUs that its streams can use. It is
// the median of three starts. The page cache was cold, except in the last two rows.
func TestRecoveryAgreesWithRealServers(t *testing.T) {
	for _, tt := range []struct {
		streams           int
		size              units.Size
		keys              int
		none, aes, chacha float64
	}{
		{streams: 1, size: 1 << 10, none: 0.27, aes: 0.51, chacha: 2.36},
		{streams: 4, size: 1 << 10, none: 0.15, aes: 0.3, chacha: 1.27},
		{streams: 1, size: 128, none: 0.37, aes: 0.59, chacha: 2.4},
		{streams: 1, size: 128, keys: 2_083_333, none: 1.89, aes: 2.2, chacha: 3.93},
	} {
		for cipher, real := range map[string]float64{"": tt.none, workload.CipherAES: tt.aes, workload.CipherChaCha: tt.chacha} {
			g := workload.StreamGroup{Count: tt.streams, Size: tt.size, Replicas: 1, Keys: tt.keys, Stored: 400e6}
			w := workload.Workload{Server: workload.Server{Cipher: cipher}, Streams: []workload.StreamGroup{g}}
			got := capacity.RestartOn(w, math.MaxInt32, 1e15).CrashRecovery
			if got < real/1.4 || got > real*1.4 {
				t.Errorf("%+v with cipher %q: %.2f s, want about %.2f s", g, cipher, got, real)
			}
		}
	}
}

// Each of the two streams has a million messages, and gets 100 new ones per second.
func TestReplacementCountsTheFsyncsOfOlderServers(t *testing.T) {
	g := workload.StreamGroup{Count: 2, Rate: 200, Size: 936, Replicas: 3, Stored: 2e9}
	const cpuSeconds = 20
	for _, tt := range []struct {
		server workload.Server
		want   float64
	}{
		{workload.Server{SyncInterval: workload.SyncAlways, FsyncPerMessage: true}, 1e6 / (500 - 100)},
		{workload.Server{SyncInterval: workload.SyncAlways}, cpuSeconds},
		{workload.Server{FsyncPerMessage: true}, cpuSeconds},
	} {
		w := workload.Workload{Server: tt.server, Streams: []workload.StreamGroup{g}}
		if got := w.LeastReplacementSeconds(workload.TypicalFsyncSeconds); math.Abs(got/tt.want-1) > 0.02 {
			t.Errorf("%+v: %.1f s, want %.1f s", tt.server, got, tt.want)
		}
	}
}

// Every trial of this plan warns of the crash recovery, down to 1 msg/s.
func TestSavedPlanWithFixedWarning(t *testing.T) {
	plan := runtest.ReadFile(t, "testdata/plan-with-slow-recovery.json.zst").Plan
	v, c := capacity.OfPlan(plan)
	if v.Status != results.Warn || rateOf(c.Recommended) != 1000 || !c.RecommendedAtLeast || c.MachineLimit != "" {
		t.Errorf("%v with %+v, limited by %q; want a warning and at least 1,000 msg/s", v.Status, c.Recommended, c.MachineLimit)
	}
	if f := capacity.ForecastOfPlan(plan, v, c); f == nil || f.RunsOut == nil {
		t.Errorf("the forecast is %+v, want one in which the volume runs out", f)
	}
}
