package measure

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

var idle = map[string]string{
	"proc/stat":                        "cpu  10 0 10 900 0 0 0 100 0 0\ncpu0 5 0 5 450 0 0 0 50 0 0\ncpu1 5 0 5 450 0 0 0 50 0 0\nintr 1\n",
	"proc/self/cgroup":                 "0::/pod\n",
	"sys/fs/cgroup/cgroup.controllers": "cpu",
	"sys/fs/cgroup/pod/cpu.stat":       "throttled_usec 1000000\n",
	"proc/self/task/7/schedstat":       "5 1000000000 9\n",
	"proc/self/task/8/schedstat":       "5 2000000000 9\n",
	"proc/self/task/999/never-has":     "one",
}

// What the kernel counts between two readings belongs to the slice between them.
func TestWithheldFromTheKernelsCounters(t *testing.T) {
	kernel := fakeMachine(t, idle)
	start := time.Now()
	s := newJitterMonitor(machineAt(kernel), start)
	for name, text := range map[string]string{
		"stat":                              "cpu  10 0 10 900 0 0 0 108 0 0\ncpu0 5 0 5 450 0 0 0 54 0 0\ncpu1 5 0 5 450 0 0 0 54 0 0\n",
		"../sys/fs/cgroup/pod/cpu.stat":     "throttled_usec 1020000\n",
		"self/task/7/schedstat":             "5 1030000000 9\n",
		"self/task/8/schedstat":             "5 2010000000 9\n",
		"../proc/self/task/999/never-asked": "",
	} {
		if err := os.WriteFile(filepath.Join(kernel.Proc, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	s.read(3)
	if going := s.between(start.Add(410*time.Millisecond), start.Add(450*time.Millisecond)).Slices; len(going) != 1 || going[0].Steal < 0.039 {
		t.Errorf("of a slice that is under way %+v was withheld, want as much as in the one before", going)
	}
	s.read(4) // nothing grew
	s.late(start.Add(590*time.Millisecond), start.Add(630*time.Millisecond))
	s.late(start.Add(700*time.Millisecond), start.Add(700*time.Millisecond+100*time.Microsecond)) // punctual
	want := &CPUWait{
		Width: 0.1, Seen: []string{"steal", "quota", "threads", "sentinel"},
		Slices: []CPUWaitSlice{
			{Index: 1, Steal: 0.04, Quota: 0.02, Threads: 0.03},
			{Index: 3, Late: 0.01, Latest: 0.04}, {Index: 4, Late: 0.03, Latest: 0.04},
		},
	}
	got := s.between(start.Add(210*time.Millisecond), start.Add(2*time.Second))
	if diff := cmp.Diff(want, got, cmpopts.EquateApprox(0, 1e-9), cmpopts.IgnoreFields(CPUWait{}, "Start")); diff != "" {
		t.Error(diff)
	}
	if all, n := got.Between(start, 0, 10); n != 3 || all < 0.0799 || all > 0.0801 {
		t.Errorf("%v s withheld in %d slices, want 0.08 in 3", all, n)
	}
	round := start.Add(300 * time.Millisecond)
	for _, span := range []struct{ from, to, want float64 }{{0, 0.1, 0.04}, {0.1, 0.2, 0}, {0.25, 0.35, 0.04}, {5, 6, 0}} {
		if at, _ := got.Between(round, span.from, span.to); at < span.want-1e-9 || at > span.want+1e-9 {
			t.Errorf("%v s withheld from %v to %v, want %v", at, span.from, span.to, span.want)
		}
	}
}

// Each figure that cannot be read is missing, and none is made up for it.
func TestWithheldWithoutTheKernelsFigures(t *testing.T) {
	for name, row := range map[string]struct {
		without string
		want    []string
	}{
		"no stat":      {"proc/stat", []string{"quota", "threads", "sentinel"}},
		"no cgroup":    {"proc/self/cgroup", []string{"steal", "threads", "sentinel"}},
		"no schedstat": {"proc/self/task", []string{"steal", "quota", "sentinel"}},
	} {
		t.Run(name, func(t *testing.T) {
			kernel := fakeMachine(t, idle)
			if err := os.RemoveAll(filepath.Join(filepath.Dir(kernel.Proc), row.without)); err != nil {
				t.Fatal(err)
			}
			s := newJitterMonitor(machineAt(kernel), time.Now())
			s.read(0)
			got := s.between(s.start, s.start.Add(time.Second))
			if diff := cmp.Diff(row.want, got.Seen); diff != "" || len(got.Slices) > 0 {
				t.Errorf("%s, slices %+v", diff, got.Slices)
			}
		})
	}
	kernel := fakeMachine(t, nil)
	if got := newJitterMonitor(machineAt(kernel), time.Now()).between(time.Now(), time.Now()); got != nil {
		t.Errorf("%+v withheld where nothing can be read", got)
	}
}

func TestSentinelOfThisProcess(t *testing.T) {
	if got := StartContext(nil).Stop(); got.CPUWait != nil {
		t.Errorf("%+v without a sentinel", got.CPUWait)
	}
	stop := StartJitterMonitor(Servers{}, nil)
	StartJitterMonitor(Servers{}, nil)() // a second one neither watches nor ends the first
	c := StartContext(nil)
	nap(250 * time.Millisecond)
	if got := c.Stop().CPUWait; got == nil || got.Width != 0.1 || len(got.Seen) < 2 {
		t.Errorf("withheld %+v", got)
	}
	stop()
	if got := StartContext(nil).Stop(); got.CPUWait != nil {
		t.Errorf("%+v after the sentinel's end", got.CPUWait)
	}
}

// A slow device is told also where nothing was withheld. It stands still only where requests were in flight for all of a slice.
func TestSlowDeviceOnAQuietMachine(t *testing.T) {
	start := time.Now()
	s := newJitterMonitor(machineAt(fakeMachine(t, idle)), start)
	s.slice(1).Request = .005
	s.slice(2).Request = .0005
	if w := s.between(start, start.Add(time.Second)); len(w.Slices) != 1 || w.Slices[0].Request != .005 || w.any() || w.often() {
		t.Errorf("slices %+v, want the slow one, in which nothing was withheld", w.Slices)
	}
	none, one := []*deviceCounters{{}}, []*deviceCounters{{inFlight: 1}}
	if begun, all := slowest(none, one, .1), slowest(one, one, .1); begun != 0 || all != .1 {
		t.Errorf("a request that began in the slice took %v s, and one from before %v s; want 0 and 0.1", begun, all)
	}
}

// A process was stopped where a long time has passed in which it neither computed nor waited for a CPU.
func TestStopped(t *testing.T) {
	for name, row := range map[string]struct {
		gap          time.Duration
		waited, own  float64
		before       float64 // waited in the slice before
		unseen, want bool
	}{
		"paused":                 {gap: 5 * time.Second, waited: .3, own: .1, want: true},
		"for a moment":           {gap: time.Second},
		"without a CPU":          {gap: 5 * time.Second, waited: 4},
		"the same, in a reading": {gap: 5 * time.Second, before: 4},
		"computing":              {gap: 5 * time.Second, own: 4},
		"threads are not seen":   {gap: 5 * time.Second, unseen: true},
	} {
		s := newJitterMonitor(machineAt(fakeMachine(t, idle)), time.Now())
		s.ended.Threads = row.before
		now := withheldCounters{at: s.last.at.Add(row.gap), own: row.own, threads: map[string]float64{"7": 1 + row.waited}}
		if row.unseen {
			now.threads = nil
		}
		if got := s.stopped(now); (got == row.gap) != row.want {
			t.Errorf("%s: stopped for %v", name, got)
		}
	}
	s := newJitterMonitor(machineAt(fakeMachine(t, idle)), time.Now())
	theSentinel.Store(s)
	defer theSentinel.Store(nil)
	s.last.at = s.last.at.Add(-time.Hour)
	first := LongestPause()
	s.read(0)
	if first < time.Hour || LongestPause() < time.Hour {
		t.Errorf("stopped for %v before the sentinel has run again, and for %v after it", first, LongestPause())
	}
}
