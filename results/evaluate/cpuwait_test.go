package evaluate

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"storebench/internal/testutil/runtest"
	"storebench/results"
	"storebench/results/cause"
	"storebench/results/measure"
)

// disturbedRound returns 2 s at 500 operations per second. The slices in [from, until) have a CPU
// wait of 30 ms, and every fifth operation in them takes late. Of the others, one in oneIn takes slow.
func disturbedRound(from, until int, late, slow time.Duration, oneIn int) measure.Round {
	recorder := measure.NewRecorder(1, 2*time.Second)
	w := &measure.CPUWait{Start: started, Width: .1, Sources: []string{"steal", "sentinel"}}
	for index := range 20 {
		disturbed := index >= from && index < until
		if disturbed {
			w.Slices = append(w.Slices, measure.CPUWaitSlice{Index: index, Delay: .03, MaxDelay: .03})
		}
		for i := range 50 {
			took := ms
			if disturbed && i%5 == 0 {
				took = late
			} else if oneIn > 0 && i%oneIn == 0 {
				took = slow
			}
			recorder.Shard(0).Record(time.Duration(index)*100*ms+time.Duration(2*i)*ms, took)
		}
	}
	return measure.Round{Start: started, Elapsed: 2, Distribution: recorder.Distribution(), Context: measure.Context{
		CPU: &measure.CPU{Busy: 1}, Pressure: &measure.Pressure{CPU: .15}, CPUWait: w,
	}}
}

// starved returns r with the given CPU pressure.
func starved(share float64, r measure.Round) measure.Round {
	r.Context.Pressure = &measure.Pressure{CPU: share}
	return r
}

// Excluding samples under CPU contention neither blames a fast volume nor excuses a slow one.
func TestDisturbed(t *testing.T) {
	for _, tt := range []struct {
		name      string
		round     measure.Round
		want      results.Status
		undecided bool
		reason    string // a part of it
	}{
		{"slow while it was disturbed", disturbedRound(5, 10, 20*ms, 0, 0), results.Pass, false,
			"met; 900 of 3,000 operations are excluded: this process waited 0.45 s for a CPU; including them, p99 is 20 ms"},
		{"slow at other times, too", disturbedRound(5, 10, 20*ms, 20*ms, 10), results.Fail, false, "above the threshold"},
		{"slow throughout, on a machine that disturbs throughout", disturbedRound(0, 20, 100*ms, 100*ms, 1), results.Fail, false, "above the threshold"},
		{"disturbed throughout", disturbedRound(0, 20, 20*ms, 0, 0), results.Inconclusive, true, "cannot say whether the volume or the CPU"},
		{"slow for longer than was withheld", disturbedRound(5, 10, 200*ms, 0, 0), results.Fail, false, "above the threshold"},
		{"slow for longer, on a machine that lost much", starved(.4, disturbedRound(5, 10, 200*ms, 0, 0)), results.Fail, false, "above the threshold"},
		{"slow for longer, on a machine that lost half", starved(.5, disturbedRound(5, 10, 200*ms, 0, 0)), results.Inconclusive, true, "cannot say whether the volume or the CPU"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			f := Run(runOf(t, []measure.Round{tt.round, tt.round, tt.round}, "disk.write p99 < 10ms")).Findings[0]
			if f.Status != tt.want || f.Undecided != tt.undecided || !strings.Contains(f.Reason(), tt.reason) {
				t.Errorf("%s (undecided %v): %s; want %s, %v, %q", f.Status, f.Undecided, f.Reason(), tt.want, tt.undecided, tt.reason)
			}
			if f.Status == results.Fail && f.Cause.Name == cause.CPU {
				t.Errorf("cause %v", f.Cause)
			}
		})
	}
}

// In an open loop, a CPU wait explains the backlog right after it, and nothing else.
func TestBacklogAfterCPUWait(t *testing.T) {
	for _, tt := range []struct {
		name, limit string
		atRate      bool
		slowAt      int // the slice; CPUs are missing in 2 to 9
		want        results.Status
	}{
		{"just after", "disk.write p99 < 10ms", true, 12, results.Inconclusive},
		{"long after", "disk.write p99 < 10ms", true, 30, results.Fail},
		{"without a queue", "disk.write p99 < 10ms", false, 12, results.Fail},
		{"the longest", "disk.write max < 10ms", true, 12, results.Fail},
	} {
		recorder := measure.NewRecorder(1, 4*time.Second)
		w := &measure.CPUWait{Start: started, Width: .1, Sources: []string{"sentinel"}}
		for index := range 40 {
			if 2 <= index && index < 10 {
				w.Slices = append(w.Slices, measure.CPUWaitSlice{Index: index, Delay: .1, MaxDelay: .8})
				continue
			}
			took := ms
			if index == tt.slowAt || index == tt.slowAt+1 {
				took = 50 * ms
			}
			for i := range 50 {
				recorder.Shard(0).Record(time.Duration(index)*100*ms+time.Duration(2*i)*ms, took)
			}
		}
		round := measure.Round{Start: started, Elapsed: 4, Distribution: recorder.Distribution(), Context: measure.Context{CPUWait: w}}
		run := runOf(t, times(10, round), tt.limit)
		if tt.atRate {
			run.Steps[0].Loop = measure.OpenLoop
		}
		if f := Run(run).Findings[0]; f.Status != tt.want {
			t.Errorf("%s: %s: %s; want %s", tt.name, f.Status, f.Reason(), tt.want)
		}
	}
}

// A device that is slow exactly during CPU contention never passes. A hardware device fails.
func TestSlowDeviceUnderContention(t *testing.T) {
	for _, tt := range []struct {
		name    string
		request time.Duration
		served  bool
		want    results.Status
	}{
		{"a quick device", ms, false, results.Pass},
		{"a device that leaves room for a wait", 3 * ms, false, results.Inconclusive},
		{"a slow device", 15 * ms, false, results.Fail},
		{"a quick device that a program serves", ms, true, results.Pass},
		{"a slow device that a program serves", 15 * ms, true, results.Inconclusive},
	} {
		t.Run(tt.name, func(t *testing.T) {
			round := disturbedRound(5, 10, 20*ms, 0, 0)
			round.Context.CPUWait.SoftwareDevice = tt.served
			for i := range round.Context.CPUWait.Slices {
				round.Context.CPUWait.Slices[i].DeviceLatency = tt.request.Seconds()
			}
			f := Run(runOf(t, []measure.Round{round, round, round}, "disk.write p99 < 10ms")).Findings[0]
			if f.Status != tt.want {
				t.Errorf("%s: %s; want %s", f.Status, f.Reason(), tt.want)
			}
			if told := f.Cause != nil && strings.Contains(strings.Join(f.Cause.Evidence, "; "), "against the volume: its device was slow at the same time"); told != (f.Status == results.Inconclusive) {
				t.Errorf("cause %v", f.Cause)
			}
		})
	}
}

// A rate uses the time without CPU contention, if that is at least half.
func TestRateDisturbed(t *testing.T) {
	round := func(disturbed int, otherwise int64) measure.Round { // 2 s, with 10 operations in each disturbed slice
		recorder := measure.NewRecorder(1, 2*time.Second)
		w := &measure.CPUWait{Start: started, Width: .1, Sources: []string{"sentinel"}}
		for index := range 20 {
			n := otherwise
			if index < disturbed {
				n = 10
				w.Slices = append(w.Slices, measure.CPUWaitSlice{Index: index, Delay: .08, MaxDelay: .08})
			}
			for i := range n {
				recorder.Shard(0).Record(time.Duration(index)*100*ms+time.Duration(i)*time.Microsecond, time.Microsecond)
			}
		}
		return measure.Round{Start: started, Elapsed: 2, Distribution: recorder.Distribution(), Context: measure.Context{
			CPU: &measure.CPU{Busy: 1}, Pressure: &measure.Pressure{CPU: .1}, CPUWait: w,
		}}
	}
	for _, tt := range []struct {
		name   string
		round  measure.Round
		want   results.Status
		reason string // a part of it
	}{
		{"slow while it was disturbed", round(8, 120), results.Pass, "met; 240 of 4,560 operations are excluded: this process waited 1.92 s for a CPU; including them, rate is 760/s"},
		{"slow at other times, too", round(8, 80), results.Fail, "below the threshold"},
		{"disturbed for more than half of the time", round(12, 120), results.Inconclusive, "cannot say whether the volume or the CPU"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			f := Run(runOf(t, []measure.Round{tt.round, tt.round, tt.round}, "disk.write rate > 1000/s")).Findings[0]
			if f.Status != tt.want || !strings.Contains(f.Reason(), tt.reason) {
				t.Errorf("%s: %s; want %s, %q", f.Status, f.Reason(), tt.want, tt.reason)
			}
		})
	}
}

// Only CPU waits during the slowest operation can explain a maximum.
func TestLongestDisturbed(t *testing.T) {
	during := measure.CPUWaitSlice{Index: 49, Steal: .06, Delay: .05, MaxDelay: .05}
	for _, tt := range []struct {
		name     string
		withheld measure.CPUWaitSlice
		change   func(*measure.Round)
		want     results.Status
		cause    cause.Name
	}{
		{"withheld while it was under way", during, nil, results.Inconclusive, cause.CPU},
		{"withheld at another time", measure.CPUWaitSlice{Index: 20, Steal: .1}, nil, results.Fail, cause.Unknown},
		{"too little was withheld", measure.CPUWaitSlice{Index: 49, Steal: .04, Delay: .04, MaxDelay: .04, RunQueueDelay: .03}, nil, results.Fail, cause.Unknown},
		{"one more never ended", during, func(r *measure.Round) { r.Distribution.Censor(10, 3, 1) }, results.Fail, cause.Unknown},
		{"one more failed", during, func(r *measure.Round) { r.Distribution.Failed = 1 }, results.Fail, cause.Unknown},
		{"one more was given up before the bound", during, func(r *measure.Round) { r.Distribution.Censor(10, 0.05, 1) }, results.Inconclusive, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			recorder := measure.NewRecorder(1, 10*time.Second)
			recorder.Shard(0).Record(time.Second, ms)
			recorder.Shard(0).Record(5*time.Second, 150*ms) // from 4.85 s to 5 s
			r := measure.Round{Start: started, Elapsed: 10, Distribution: recorder.Distribution(), Context: measure.Context{
				CPU:     &measure.CPU{Steal: .1}, // by the mean it would be excused
				CPUWait: &measure.CPUWait{Start: started, Width: .1, Slices: []measure.CPUWaitSlice{tt.withheld}, Sources: []string{"steal"}},
			}}
			if tt.change != nil {
				tt.change(&r)
			}
			f := Run(runOf(t, []measure.Round{r}, "disk.write max < 100ms")).Findings[0]
			if f.Status != tt.want || tt.cause != "" && f.Cause.Name != tt.cause {
				t.Errorf("%s by %v: %s; want %s, %q", f.Status, f.Cause, f.Reason(), tt.want, tt.cause)
			}
		})
	}
}

// An average loss of CPU time does not explain a canary write that hardly waited.
func TestStallUnderContention(t *testing.T) {
	for _, tt := range []struct {
		name       string
		kind       measure.Kind
		late, once float64 // in each slice, and at most
		unseen     bool
		want       results.Status
		lost       float64 // by other programs
		steal      float64
	}{
		{"short delays", measure.Canary, .02, .01, false, results.Fail, .3, 0},
		{"long ones", measure.Canary, .05, .2, false, results.Inconclusive, .3, 0},
		{"nobody saw when", measure.Canary, 0, 0, true, results.Inconclusive, .3, 0},
		{"another operation", "", .02, .01, false, results.Inconclusive, .3, 0},
		{"most of the CPUs lost", measure.Canary, .02, .01, false, results.Inconclusive, .8, 0},
		{"one CPU taken by the hypervisor", measure.Canary, .002, .001, false, results.Inconclusive, 0, .4},
	} {
		t.Run(tt.name, func(t *testing.T) {
			recorder := measure.NewRecorder(1, 3*time.Second)
			recorder.Shard(0).Record(2600*ms, 2500*ms)
			r := measure.Round{Start: started, Elapsed: 3, Distribution: recorder.Distribution(), Context: measure.Context{
				CPU: &measure.CPU{Busy: 1, Steal: tt.steal}, Pressure: &measure.Pressure{CPU: tt.lost},
			}}
			if !tt.unseen {
				r.Context.CPUWait = &measure.CPUWait{Start: started, Width: .1, Sources: []string{"sentinel"}}
				for i := range 30 {
					r.Context.CPUWait.Slices = append(r.Context.CPUWait.Slices, measure.CPUWaitSlice{Index: i, Delay: tt.late, MaxDelay: tt.once})
				}
			}
			run := runOf(t, []measure.Round{r}, "disk.write max < 2s")
			run.Steps[0].Measurements[0].Kind = tt.kind
			if f := Run(run).Findings[0]; f.Status != tt.want {
				t.Errorf("%s by %v: %s; want %s", f.Status, f.Cause, f.Reason(), tt.want)
			}
		})
	}
}

func TestCaveatWithheld(t *testing.T) {
	for _, withheld := range []*measure.CPUWait{nil, {Start: started, Width: .1, Sources: []string{"steal"}}} {
		r := latencies(ops(1000, ms))
		r.Context.CPUWait = withheld
		told := strings.Contains(strings.Join(Caveats(runOf(t, []measure.Round{r}, "disk.write p99 < 10ms")), "\n"), "when this process waited for a CPU")
		if told != (withheld == nil) {
			t.Errorf("observed %v, and it is told: %v", withheld != nil, told)
		}
	}
}

// Without a CPU wait, the host is not the cause of a latency equal to the threshold.
func TestNoCPUWait(t *testing.T) {
	fast := latencies(ops(1000, ms))
	fast.Context.CPUWait = &measure.CPUWait{Start: started, Width: .1, Sources: []string{"steal"}}
	if f := Run(runOf(t, times(3, fast), "disk.write max < 1ms")).Findings[0]; f.Status != results.Fail || f.Cause.OfHost() {
		t.Errorf("%s by %v", f.Status, f.Cause)
	}
}

// With too few samples and a fifth of the CPU time lost, the cause is CPU.
func TestOpenOnABusyMachine(t *testing.T) {
	few, late := ops(20, ms), ops(1, 50*ms)
	for _, c := range []struct {
		name   string
		rounds [][]runtest.Batch
		steal  float64
		want   *cause.Cause
	}{
		{"few, and little is lost", [][]runtest.Batch{{few}}, 0.19, nil},
		{"few, and much is lost", [][]runtest.Batch{{few}}, 0.2, &cause.Cause{Name: cause.CPU, Evidence: []string{"CPU contention 20% of the time"}}},
		{"one is late, and little is lost", [][]runtest.Batch{{few, late}, {few}}, 0.1, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			var rounds []measure.Round
			for _, all := range c.rounds {
				r := latencies(all...)
				r.Context.CPU = &measure.CPU{Steal: c.steal}
				rounds = append(rounds, r)
			}
			f := Run(runOf(t, rounds, "disk.write p99 < 10ms")).Findings[0]
			if !f.Undecided || f.Status != results.Inconclusive {
				t.Fatalf("%s: %s", f.Status, f.Reason())
			}
			if diff := cmp.Diff(c.want, f.Cause); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

// A short CPU wait does not explain a round that stalled throughout.
func TestStalledRound(t *testing.T) {
	held := measure.Context{CPU: &measure.CPU{Steal: .05}, CPUWait: &measure.CPUWait{
		Start: started, Width: .1, Sources: []string{"steal"}, Slices: []measure.CPUWaitSlice{{Index: 3, Steal: .05}},
	}}
	stands := around(lost(latencies(), func(d *measure.Distribution) { d.Censor(1, 1, 4) }), held)
	empty, slow := around(measure.Round{Start: started, Elapsed: 1}, held), around(latencies(ops(1000, 50*ms)), held)
	for _, tt := range []struct {
		limit  string
		rounds []measure.Round
	}{
		{"disk.write rate > 1000/s", times(2, stands)},
		{"disk.write p99 < 10ms", []measure.Round{slow, empty, slow}},
	} {
		if f := Run(runOf(t, tt.rounds, tt.limit)).Findings[0]; f.Status != results.Fail {
			t.Errorf("%s: %s (%s), want fail", tt.limit, f.Status, f.Reason())
		}
	}
}

// The bytes of a round count once.
func TestCaveatCache(t *testing.T) {
	r := latencies(ops(100, ms))
	r.Context.Device = &measure.Device{Name: "vdb", WrittenBytes: 64 << 20}
	later := r
	later.Start = r.Start.Add(time.Minute)
	run := runOf(t, []measure.Round{r, later}, "disk.write p99 < 10ms")
	run.Steps[0].Measurements = append(run.Steps[0].Measurements, measure.Measurement{Metric: "flush", Unit: measure.Seconds, Rounds: []measure.Round{r, later}})
	run.Steps = append(run.Steps, results.Step{Name: "canary", Background: true, Measurements: run.Steps[0].Measurements})
	if told := strings.Join(Caveats(run), "\n"); !strings.Contains(told, "a cache of more than 128 MiB") {
		t.Errorf("it says %s", told)
	}
}

// CPU waits of the worker's own threads count even if the jitter monitor saw none.
func TestWaitOfOwnThreads(t *testing.T) {
	r := disturbedRound(5, 10, 20*ms, 0, 0)
	for i := range r.Context.CPUWait.Slices[1:] {
		s := &r.Context.CPUWait.Slices[1+i]
		s.RunQueueDelay, s.Delay, s.MaxDelay = s.Delay, 0, 0
	}
	if f := Run(runOf(t, []measure.Round{r, r, r}, "disk.write p99 < 10ms")).Findings[0]; f.Status != results.Inconclusive {
		t.Errorf("%s: %s", f.Status, f.Reason())
	}
}

// Scheduling delays seen in another step prevent an early failure too.
func TestEarlyFailureWithDelaysElsewhere(t *testing.T) {
	delayed := disturbedRound(5, 10, 20*ms, 0, 0)
	r := delayed
	w := *delayed.Context.CPUWait
	w.Slices = slices.Clone(w.Slices)
	for i := range w.Slices {
		w.Slices[i].MaxDelay = .002 // many short ones
	}
	r.Context.CPUWait = &w
	run := runOf(t, []measure.Round{r, r, r}, "disk.write p99 < 10ms")
	if f, _ := EarlyFailure(run, run.Steps[0]); f == nil {
		t.Error("it is not certain without another step")
	}
	run.Steps = append(run.Steps, results.Step{Name: "other", Probe: "other", Measurements: []measure.Measurement{
		{Metric: "write", Unit: measure.Seconds, Rounds: []measure.Round{delayed}},
	}})
	if f := Run(run).Findings[0]; f.Status == results.Fail {
		t.Errorf("%s: %s", f.Status, f.Reason())
	}
	if f, _ := EarlyFailure(run, run.Steps[0]); f != nil {
		t.Errorf("certain: %s", f.Reason())
	}
}

// Slices without a CPU are excluded from a rate, unless the device was slow in them.
func TestRateWithoutCPU(t *testing.T) {
	for _, tt := range []struct {
		name    string
		ended   int // in each tenth of a second without a CPU
		request float64
		want    results.Status
	}{
		{"nothing ended", 0, 0, results.Pass},
		{"one operation ended", 1, 0, results.Pass},
		{"nothing ended, and the device was slow", 0, .4, results.Inconclusive},
		{"one operation ended, and the device was slow", 1, .4, results.Inconclusive},
	} {
		recorder, w := measure.NewRecorder(1, time.Second), &measure.CPUWait{Start: started, Width: .1, Sources: []string{"steal"}}
		for slice := range 10 {
			n := 150
			if slice < 4 {
				n = tt.ended
				w.Slices = append(w.Slices, measure.CPUWaitSlice{Index: slice, Steal: .09, DeviceLatency: tt.request})
			}
			for i := range n {
				recorder.Shard(0).Record(time.Duration(slice)*100*ms+time.Duration(i+1)*ms/2, ms/2)
			}
		}
		r := measure.Round{Start: started, Elapsed: 1, Distribution: recorder.Distribution(), Context: measure.Context{
			CPU: &measure.CPU{Busy: .5, Steal: .36}, CPUWait: w, Device: &measure.Device{Name: "vdb", Busy: .5, FlushSeconds: tt.request / 4},
		}}
		if f := Run(runOf(t, times(5, r), "disk.write rate > 1000/s")).Findings[0]; f.Status != tt.want {
			t.Errorf("%s: %s (%s), want %s", tt.name, f.Status, f.Reason(), tt.want)
		}
	}
}

// Only their own CPU waits explain sequential fsyncs, not an average.
func TestFlushesOnABusyMachine(t *testing.T) {
	served := starved(.9, disturbedRound(5, 10, 200*ms, 0, 0))
	served.Context.CPUWait.SoftwareDevice = true
	unseen := func(flush time.Duration) measure.Round {
		r := disturbedRound(5, 10, 20*ms, 0, 0)
		r.Context.CPUWait, r.Context.Device = nil, &measure.Device{Name: "vdb", Busy: 1, FlushSeconds: flush.Seconds()}
		return r
	}
	for _, tt := range []struct {
		name  string
		round measure.Round
		want  results.Status
	}{
		{"slower than any wait explains", starved(.9, disturbedRound(5, 10, 200*ms, 0, 0)), results.Fail},
		{"the same where a program serves the device", served, results.Inconclusive},
		{"waits not seen, a quick device", unseen(2 * ms), results.Inconclusive},
		{"waits not seen, a slow device", unseen(8 * ms), results.Fail},
	} {
		run := runOf(t, times(5, tt.round), "disk.write p99 < 10ms")
		run.Steps[0].Measurements[0].Kind = measure.FileSync
		if v := Run(run); v.Status != tt.want {
			t.Errorf("%s: %s: %s; want %s", tt.name, v.Status, v.Findings[0].Reason(), tt.want)
		}
	}
}
