package runner

import (
	"errors"
	"strings"
	"testing"

	"storebench/internal/cmderr"
	"storebench/probes"
	"storebench/profiles/workload"
	"storebench/results"
	"storebench/results/system"
)

// busyStep returns the workload of the README, whose worker has peaked at 1,798 MiB.
func busyStep(shrink bool) Step {
	w := workload.Workload{Streams: []workload.StreamGroup{{
		Count: 20, Rate: 5000, Size: 2048, Replicas: 3, Consumers: []workload.ConsumerGroup{{Count: 100}},
	}}}
	return Step{Name: "workload", Probe: &probes.Workload{Replay: probes.Replay{Workload: w}}, Shrink: shrink}
}

func TestEstimateMemory(t *testing.T) {
	const mib = 1 << 20
	within := func(limit int64) probes.Limits {
		return probes.Limits{Memory: roundMemory(limit), ServersInMemory: peerServers}
	}
	cluster := Step{Probe: &fakeProbe{info: probes.Info{
		Memory: 10 * mib, ServerMemory: 100 * mib, PeerFootprint: probes.Footprint{Bytes: 50 * mib},
	}}}
	for limit, fits := range map[int64]bool{0: true, 64 * mib: false, 337 * mib: false, 338 * mib: true} {
		want := memoryEstimate{need: 384 * mib, fits: fits}
		if got := estimateMemory([]Step{cluster}, within(limit)); got != want {
			t.Errorf("limit of %d MiB: %+v, want %+v", limit/mib, got, want)
		}
	}
	for _, shrink := range []bool{true, false} {
		got := estimateMemory([]Step{busyStep(shrink)}, within(512*mib))
		if got.fits != shrink || got.need < 1798*mib || got.need > 2*1798*mib {
			t.Errorf("shrink %v: %+v, want once to twice the measured peak", shrink, got)
		}
	}
}

// With too little memory, a step either shrinks with a warning or is refused. Both state the same need.
func TestCheckMemory(t *testing.T) {
	limits := probes.Limits{Memory: roundMemory(512 << 20)}
	need := "needs " + formatSize(MemoryNeed([]Step{busyStep(true)})) + " of memory"

	r := newTestSession(Runner{}, "/disk", busyStep(false))
	r.fitSteps(limits)
	err := r.checkMemory()
	if !cmderr.IsUsage(err) || !strings.Contains(err.Error(), need) || !strings.Contains(err.Error(), "raise the memory limit") {
		t.Errorf("error %v, want a usage error with %q and the fix", err, need)
	}

	r = newTestSession(Runner{}, "/disk", busyStep(true))
	r.fitSteps(limits)
	must(t, r.checkMemory())
	requireNote(t, r, need)
}

// Memory is blamed only if a process was killed while the kernel counted an OOM kill.
func TestExplainKill(t *testing.T) {
	r := newTestSession(Runner{Host: results.Host{Limits: &system.Limits{Memory: 512 << 20}}}, "/disk")
	r.memoryEstimate.need = 448 << 20
	killed := errors.New("workload: worker exited unexpectedly (signal: killed)")
	got := r.explainKill(killed, 1)
	if !errors.Is(got, errOutOfMemory) || !strings.Contains(got.Error(), "512 MiB") || !strings.Contains(got.Error(), "448 MiB") {
		t.Errorf("error %v, want the limit and the need", got)
	}
	for err, oomKills := range map[error]int64{killed: 0, probes.ErrAborted: 1, nil: 1} {
		if got := r.explainKill(err, oomKills); got != err {
			t.Errorf("%v with %d OOM kills became %v", err, oomKills, got)
		}
	}
}
