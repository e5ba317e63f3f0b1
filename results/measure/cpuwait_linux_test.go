package measure

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

// idleMachine holds the /proc and /sys files of a machine without CPU contention.
var idleMachine = map[string]string{
	"proc/stat":                        "cpu  10 0 10 900 0 0 0 100 0 0\ncpu0 5 0 5 450 0 0 0 50 0 0\ncpu1 5 0 5 450 0 0 0 50 0 0\nintr 1\n",
	"proc/self/cgroup":                 "0::/pod\n",
	"sys/fs/cgroup/cgroup.controllers": "cpu",
	"sys/fs/cgroup/pod/cpu.stat":       "throttled_usec 1000000\n",
	"proc/self/task/7/schedstat":       "5 1000000000 9\n",
	"proc/self/task/8/schedstat":       "5 2000000000 9\n",
	"proc/self/task/999/status":        "no schedstat",
}

// The growth of the counters between two samples belongs to the slice between them.
func TestCPUWaitFromKernelCounters(t *testing.T) {
	kernel := fakeMachine(t, idleMachine)
	start := time.Now()
	s := newJitterMonitor(machineAt(kernel), start)
	for name, text := range map[string]string{
		"stat":                            "cpu  10 0 10 900 0 0 0 108 0 0\ncpu0 5 0 5 450 0 0 0 54 0 0\ncpu1 5 0 5 450 0 0 0 54 0 0\n",
		"../sys/fs/cgroup/pod/cpu.stat":   "throttled_usec 1020000\n",
		"self/task/7/schedstat":           "5 1030000000 9\n",
		"self/task/8/schedstat":           "5 2010000000 9\n",
		"../proc/self/task/999/unrelated": "",
	} {
		if err := os.WriteFile(filepath.Join(kernel.Proc, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	s.sampleCounters(3)
	if current := s.between(start.Add(410*time.Millisecond), start.Add(450*time.Millisecond)).Slices; len(current) != 1 || current[0].Steal < 0.039 {
		t.Errorf("current slice is %+v, want the previous slice's counters", current)
	}
	s.sampleCounters(4) // nothing grew
	s.addDelay(start.Add(590*time.Millisecond), start.Add(630*time.Millisecond))
	s.addDelay(start.Add(700*time.Millisecond), start.Add(700*time.Millisecond+100*time.Microsecond)) // within idleDelay
	want := &CPUWait{
		Width: 0.1, Sources: []string{"steal", "quota", "threads", "jitter"},
		Slices: []CPUWaitSlice{
			{Index: 1, Steal: 0.04, Throttled: 0.02, RunQueueDelay: 0.03},
			{Index: 3, Delay: 0.01, MaxDelay: 0.04}, {Index: 4, Delay: 0.03, MaxDelay: 0.04},
		},
	}
	got := s.between(start.Add(210*time.Millisecond), start.Add(2*time.Second))
	if diff := cmp.Diff(want, got, cmpopts.EquateApprox(0, 1e-9), cmpopts.IgnoreFields(CPUWait{}, "Start")); diff != "" {
		t.Error(diff)
	}
	round := start.Add(300 * time.Millisecond)
	for _, span := range []struct{ from, to, want float64 }{{0, 0.1, 0.04}, {0.1, 0.2, 0}, {0.25, 0.35, 0.04}, {5, 6, 0}, {0, 10, 0.08}} {
		if at := got.sum(round, span.from, span.to, CPUWaitSlice.wait); at < span.want-1e-9 || at > span.want+1e-9 {
			t.Errorf("%v s of CPU wait from %v to %v, want %v", at, span.from, span.to, span.want)
		}
	}
}

// A counter that cannot be read is left out of Sources.
func TestCPUWaitWithMissingCounters(t *testing.T) {
	for name, tt := range map[string]struct {
		exclude string
		want    []string
	}{
		"no stat":      {"proc/stat", []string{"quota", "threads", "jitter"}},
		"no cgroup":    {"proc/self/cgroup", []string{"steal", "threads", "jitter"}},
		"no schedstat": {"proc/self/task", []string{"steal", "quota", "jitter"}},
	} {
		t.Run(name, func(t *testing.T) {
			kernel := fakeMachine(t, idleMachine)
			if err := os.RemoveAll(filepath.Join(filepath.Dir(kernel.Proc), tt.exclude)); err != nil {
				t.Fatal(err)
			}
			s := newJitterMonitor(machineAt(kernel), time.Now())
			s.sampleCounters(0)
			got := s.between(s.start, s.start.Add(time.Second))
			if diff := cmp.Diff(tt.want, got.Sources); diff != "" || len(got.Slices) > 0 {
				t.Errorf("%s, slices %+v", diff, got.Slices)
			}
		})
	}
	kernel := fakeMachine(t, nil)
	if got := newJitterMonitor(machineAt(kernel), time.Now()).between(time.Now(), time.Now()); got != nil {
		t.Errorf("got %+v without any counters, want nil", got)
	}
}

func TestStartJitterMonitor(t *testing.T) {
	if got := StartContext(nil).Stop(); got.CPUWait != nil {
		t.Errorf("%+v without a monitor", got.CPUWait)
	}
	stop := StartJitterMonitor(VolumeServers{}, nil)
	StartJitterMonitor(VolumeServers{}, nil)() // a second one is a no-op
	c := StartContext(nil)
	nanosleep(250 * time.Millisecond)
	if got := c.Stop().CPUWait; got == nil || got.Width != 0.1 || len(got.Sources) < 2 {
		t.Errorf("CPU wait %+v", got)
	}
	stop()
	if got := StartContext(nil).Stop(); got.CPUWait != nil {
		t.Errorf("%+v after the monitor stopped", got.CPUWait)
	}
}

// A slow device is recorded even without CPU wait. It is stalled only if requests were in flight
// for a whole slice.
func TestSlowDeviceWithoutCPUWait(t *testing.T) {
	start := time.Now()
	s := newJitterMonitor(machineAt(fakeMachine(t, idleMachine)), start)
	s.slice(1).DeviceLatency = .005
	s.slice(2).DeviceLatency = .0005
	if w := s.between(start, start.Add(time.Second)); len(w.Slices) != 1 || w.Slices[0].DeviceLatency != .005 || w.hasWaits() || w.frequent() {
		t.Errorf("slices %+v, want the slow one, without CPU wait", w.Slices)
	}
	none, one := []*deviceCounters{{}}, []*deviceCounters{{inFlight: 1}}
	if begun, all := maxRequestLatency(none, one, .1), maxRequestLatency(one, one, .1); begun != 0 || all != .1 {
		t.Errorf("a request that began in the slice took %v s, and one from before %v s; want 0 and 0.1", begun, all)
	}
}

// A pause is a long gap in which the process neither ran nor waited for a CPU.
func TestLongestPause(t *testing.T) {
	for name, tt := range map[string]struct {
		gap               time.Duration
		waited, own       float64
		before            float64 // waited in the slice before
		noSchedstat, want bool
	}{
		"paused":                          {gap: 5 * time.Second, waited: .3, own: .1, want: true},
		"brief gap":                       {gap: time.Second},
		"CPU wait":                        {gap: 5 * time.Second, waited: 4},
		"CPU wait during the last sample": {gap: 5 * time.Second, before: 4},
		"computing":                       {gap: 5 * time.Second, own: 4},
		"no schedstat":                    {gap: 5 * time.Second, noSchedstat: true},
	} {
		s := newJitterMonitor(machineAt(fakeMachine(t, idleMachine)), time.Now())
		s.ended.RunQueueDelay = tt.before
		now := waitCounters{at: s.last.at.Add(tt.gap), own: tt.own, threads: map[string]float64{"7": 1 + tt.waited}}
		if tt.noSchedstat {
			now.threads = nil
		}
		if got := s.maxPauseUntil(now); (got == tt.gap) != tt.want {
			t.Errorf("%s: pause of %v", name, got)
		}
	}
	s := newJitterMonitor(machineAt(fakeMachine(t, idleMachine)), time.Now())
	activeMonitor.Store(s)
	defer activeMonitor.Store(nil)
	s.last.at = s.last.at.Add(-time.Hour)
	first := LongestPause()
	s.sampleCounters(0)
	if first < time.Hour || LongestPause() < time.Hour {
		t.Errorf("pause of %v before the monitor's next sample and %v after it, want an hour", first, LongestPause())
	}
}
