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

// contendedRound returns 2 s at 500 operations per second. The slices in [from, until) have a CPU
// wait of 30 ms, and every fifth operation in them takes late. Of the others, one in oneIn takes slow.
func contendedRound(from, until int, delayed, slow time.Duration, oneIn int) measure.Round {
	recorder := measure.NewRecorder(1, 2*time.Second)
	w := &measure.CPUWait{Start: started, Width: .1, Sources: []string{"steal", "jitter"}}
	for index := range 20 {
		contended := index >= from && index < until
		if contended {
			w.Slices = append(w.Slices, measure.CPUWaitSlice{Index: index, Delay: .03, MaxDelay: .03})
		}
		for i := range 50 {
			took := ms
			if contended && i%5 == 0 {
				took = delayed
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

// withCPUPressure returns r with the given CPU pressure.
func withCPUPressure(share float64, r measure.Round) measure.Round {
	r.Context.Pressure = &measure.Pressure{CPU: share}
	return r
}

// Excluding samples under CPU contention neither fails a fast volume nor passes a slow one.
func TestQuantileUnderContention(t *testing.T) {
	for _, tt := range []struct {
		name      string
		round     measure.Round
		want      results.Status
		undecided bool
		reason    string // substring
	}{
		{"slow only under contention", contendedRound(5, 10, 20*ms, 0, 0), results.Pass, false,
			"within the threshold; 900 of 3,000 operations are excluded: this process waited 0.45 s for a CPU; including them, p99 is 20 ms"},
		{"also slow without contention", contendedRound(5, 10, 20*ms, 20*ms, 10), results.Fail, false, "above the threshold"},
		{"always slow, constant contention", contendedRound(0, 20, 100*ms, 100*ms, 1), results.Fail, false, "above the threshold"},
		{"constant contention", contendedRound(0, 20, 20*ms, 0, 0), results.Inconclusive, true, "may be CPU contention on the host"},
		{"latency exceeds the CPU wait", contendedRound(5, 10, 200*ms, 0, 0), results.Fail, false, "above the threshold"},
		{"latency exceeds the CPU wait, 40% CPU pressure", withCPUPressure(.4, contendedRound(5, 10, 200*ms, 0, 0)), results.Fail, false, "above the threshold"},
		{"latency exceeds the CPU wait, 50% CPU pressure", withCPUPressure(.5, contendedRound(5, 10, 200*ms, 0, 0)), results.Inconclusive, true, "may be CPU contention on the host"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			f := Run(runOf(t, []measure.Round{tt.round, tt.round, tt.round}, "disk.write p99 < 10ms")).Findings[0]
			if f.Status != tt.want || f.Undecided != tt.undecided || !strings.Contains(f.Reason(), tt.reason) {
				t.Errorf("%s (undecided %v): %s; want %s, %v, %q", f.Status, f.Undecided, f.Reason(), tt.want, tt.undecided, tt.reason)
			}
			if f.Status == results.Fail && f.Cause.Name == cause.CPU {
				t.Errorf("unexpected cause %v", f.Cause)
			}
		})
	}
}

// In an open loop, a CPU wait explains the backlog right after it, and nothing else.
func TestBacklogAfterCPUWait(t *testing.T) {
	for _, tt := range []struct {
		name, threshold string
		openLoop        bool
		slowAt          int // slice index; slices 2 to 9 have CPU waits
		want            results.Status
	}{
		{"just after", "disk.write p99 < 10ms", true, 12, results.Inconclusive},
		{"long after", "disk.write p99 < 10ms", true, 30, results.Fail},
		{"closed loop", "disk.write p99 < 10ms", false, 12, results.Fail},
		{"max latency", "disk.write max < 10ms", true, 12, results.Fail},
	} {
		recorder := measure.NewRecorder(1, 4*time.Second)
		w := &measure.CPUWait{Start: started, Width: .1, Sources: []string{"jitter"}}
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
		run := runOf(t, times(10, round), tt.threshold)
		if tt.openLoop {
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
		name     string
		request  time.Duration
		software bool
		want     results.Status
	}{
		{"fast device", ms, false, results.Pass},
		{"moderately slow device", 3 * ms, false, results.Inconclusive},
		{"slow device", 15 * ms, false, results.Fail},
		{"fast software device", ms, true, results.Pass},
		{"slow software device", 15 * ms, true, results.Inconclusive},
	} {
		t.Run(tt.name, func(t *testing.T) {
			round := contendedRound(5, 10, 20*ms, 0, 0)
			round.Context.CPUWait.SoftwareDevice = tt.software
			for i := range round.Context.CPUWait.Slices {
				round.Context.CPUWait.Slices[i].DeviceLatency = tt.request.Seconds()
			}
			f := Run(runOf(t, []measure.Round{round, round, round}, "disk.write p99 < 10ms")).Findings[0]
			if f.Status != tt.want {
				t.Errorf("%s: %s; want %s", f.Status, f.Reason(), tt.want)
			}
			if found := f.Cause != nil && strings.Contains(strings.Join(f.Cause.Evidence, "; "), "signs of a slow volume: the device was slow at the same time"); found != (f.Status == results.Inconclusive) {
				t.Errorf("unexpected cause %v", f.Cause)
			}
		})
	}
}

// A rate uses the time without CPU contention, if that is at least half.
func TestRateUnderContention(t *testing.T) {
	round := func(contended int, otherwise int64) measure.Round { // 2 s, with 10 operations in each contended slice
		recorder := measure.NewRecorder(1, 2*time.Second)
		w := &measure.CPUWait{Start: started, Width: .1, Sources: []string{"jitter"}}
		for index := range 20 {
			n := otherwise
			if index < contended {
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
		reason string // substring
	}{
		{"slow only under contention", round(8, 120), results.Pass, "within the threshold; 240 of 4,560 operations are excluded: this process waited 1.92 s for a CPU; including them, rate is 760/s"},
		{"also slow without contention", round(8, 80), results.Fail, "below the threshold"},
		{"contention over half of the time", round(12, 120), results.Inconclusive, "may be CPU contention on the host"},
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
func TestMaxUnderContention(t *testing.T) {
	during := measure.CPUWaitSlice{Index: 49, Steal: .06, Delay: .05, MaxDelay: .05}
	for _, tt := range []struct {
		name   string
		wait   measure.CPUWaitSlice
		change func(*measure.Round)
		want   results.Status
		cause  cause.Name
	}{
		{"CPU wait during the operation", during, nil, results.Inconclusive, cause.CPU},
		{"CPU wait at another time", measure.CPUWaitSlice{Index: 20, Steal: .1}, nil, results.Fail, cause.Unknown},
		{"CPU wait too short", measure.CPUWaitSlice{Index: 49, Steal: .04, Delay: .04, MaxDelay: .04, RunQueueDelay: .03}, nil, results.Fail, cause.Unknown},
		{"another operation hung", during, func(r *measure.Round) { r.Distribution.Censor(10, 3, 1) }, results.Fail, cause.Unknown},
		{"another operation failed", during, func(r *measure.Round) { r.Distribution.Failed = 1 }, results.Fail, cause.Unknown},
		{"another operation timed out below the threshold", during, func(r *measure.Round) { r.Distribution.Censor(10, 0.05, 1) }, results.Inconclusive, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			recorder := measure.NewRecorder(1, 10*time.Second)
			recorder.Shard(0).Record(time.Second, ms)
			recorder.Shard(0).Record(5*time.Second, 150*ms) // from 4.85 s to 5 s
			r := measure.Round{Start: started, Elapsed: 10, Distribution: recorder.Distribution(), Context: measure.Context{
				CPU:     &measure.CPU{Steal: .1}, // the average alone would explain it
				CPUWait: &measure.CPUWait{Start: started, Width: .1, Slices: []measure.CPUWaitSlice{tt.wait}, Sources: []string{"steal"}},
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
		name              string
		kind              measure.Kind
		delayed, maxDelay float64 // total per slice, and the longest
		untimed           bool
		want              results.Status
		lost              float64 // by other programs
		steal             float64
	}{
		{"short delays", measure.Canary, .02, .01, false, results.Fail, .3, 0},
		{"long delays", measure.Canary, .05, .2, false, results.Inconclusive, .3, 0},
		{"no wait timestamps", measure.Canary, 0, 0, true, results.Inconclusive, .3, 0},
		{"not the canary", "", .02, .01, false, results.Inconclusive, .3, 0},
		{"80% CPU pressure", measure.Canary, .02, .01, false, results.Inconclusive, .8, 0},
		{"40% steal", measure.Canary, .002, .001, false, results.Inconclusive, 0, .4},
	} {
		t.Run(tt.name, func(t *testing.T) {
			recorder := measure.NewRecorder(1, 3*time.Second)
			recorder.Shard(0).Record(2600*ms, 2500*ms)
			r := measure.Round{Start: started, Elapsed: 3, Distribution: recorder.Distribution(), Context: measure.Context{
				CPU: &measure.CPU{Busy: 1, Steal: tt.steal}, Pressure: &measure.Pressure{CPU: tt.lost},
			}}
			if !tt.untimed {
				r.Context.CPUWait = &measure.CPUWait{Start: started, Width: .1, Sources: []string{"jitter"}}
				for i := range 30 {
					r.Context.CPUWait.Slices = append(r.Context.CPUWait.Slices, measure.CPUWaitSlice{Index: i, Delay: tt.delayed, MaxDelay: tt.maxDelay})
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

func TestCaveatCPUWait(t *testing.T) {
	for _, wait := range []*measure.CPUWait{nil, {Start: started, Width: .1, Sources: []string{"steal"}}} {
		r := latencies(ops(1000, ms))
		r.Context.CPUWait = wait
		found := strings.Contains(strings.Join(Caveats(runOf(t, []measure.Round{r}, "disk.write p99 < 10ms")), "\n"), "CPU waits of this process")
		if found != (wait == nil) {
			t.Errorf("CPU waits observed: %v, caveat listed: %v", wait != nil, found)
		}
	}
}

// Without a CPU wait, the host is not the cause of a latency equal to the threshold.
func TestNoCPUWait(t *testing.T) {
	fast := latencies(ops(1000, ms))
	fast.Context.CPUWait = &measure.CPUWait{Start: started, Width: .1, Sources: []string{"steal"}}
	if f := Run(runOf(t, times(3, fast), "disk.write max < 1ms")).Findings[0]; f.Status != results.Fail || f.Cause.IsHostContention() {
		t.Errorf("%s by %v", f.Status, f.Cause)
	}
}

// With too few samples and a fifth of the CPU time lost, the cause is CPU.
func TestUndecidedUnderContention(t *testing.T) {
	few, delayed := ops(20, ms), ops(1, 50*ms)
	for _, c := range []struct {
		name   string
		rounds [][]runtest.Batch
		steal  float64
		want   *cause.Cause
	}{
		{"few samples, low steal", [][]runtest.Batch{{few}}, 0.19, nil},
		{"few samples, high steal", [][]runtest.Batch{{few}}, 0.2, &cause.Cause{Name: cause.CPU, Evidence: []string{"CPU contention 20% of the time"}}},
		{"one slow sample, low steal", [][]runtest.Batch{{few, delayed}, {few}}, 0.1, nil},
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
	stats := measure.Context{CPU: &measure.CPU{Steal: .05}, CPUWait: &measure.CPUWait{
		Start: started, Width: .1, Sources: []string{"steal"}, Slices: []measure.CPUWaitSlice{{Index: 3, Steal: .05}},
	}}
	stalled := withContext(withLost(latencies(), func(d *measure.Distribution) { d.Censor(1, 1, 4) }), stats)
	empty, slow := withContext(measure.Round{Start: started, Elapsed: 1}, stats), withContext(latencies(ops(1000, 50*ms)), stats)
	for _, tt := range []struct {
		threshold string
		rounds    []measure.Round
	}{
		{"disk.write rate > 1000/s", times(2, stalled)},
		{"disk.write p99 < 10ms", []measure.Round{slow, empty, slow}},
	} {
		if f := Run(runOf(t, tt.rounds, tt.threshold)).Findings[0]; f.Status != results.Fail {
			t.Errorf("%s: %s (%s), want fail", tt.threshold, f.Status, f.Reason())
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
	if found := strings.Join(Caveats(run), "\n"); !strings.Contains(found, "a cache larger than 128 MiB") {
		t.Errorf("caveats = %q, want one about a 128 MiB cache", found)
	}
}

// CPU waits of the worker's own threads count even if the jitter monitor saw none.
func TestRunQueueDelay(t *testing.T) {
	r := contendedRound(5, 10, 20*ms, 0, 0)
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
	delayed := contendedRound(5, 10, 20*ms, 0, 0)
	r := delayed
	w := *delayed.Context.CPUWait
	w.Slices = slices.Clone(w.Slices)
	for i := range w.Slices {
		w.Slices[i].MaxDelay = .002 // many short ones
	}
	r.Context.CPUWait = &w
	run := runOf(t, []measure.Round{r, r, r}, "disk.write p99 < 10ms")
	if f, _ := EarlyFailure(run, run.Steps[0]); f == nil {
		t.Error("no early failure without the other step")
	}
	run.Steps = append(run.Steps, results.Step{Name: "other", Probe: "other", Measurements: []measure.Measurement{
		{Metric: "write", Unit: measure.Seconds, Rounds: []measure.Round{delayed}},
	}})
	if f := Run(run).Findings[0]; f.Status == results.Fail {
		t.Errorf("%s: %s", f.Status, f.Reason())
	}
	if f, _ := EarlyFailure(run, run.Steps[0]); f != nil {
		t.Errorf("unexpected early failure: %s", f.Reason())
	}
}

// Slices without a CPU are excluded from a rate, unless the device was slow in them.
func TestRateWithoutCPU(t *testing.T) {
	for _, tt := range []struct {
		name      string
		completed int // operations completed in each contended slice
		request   float64
		want      results.Status
	}{
		{"no completions", 0, 0, results.Pass},
		{"one completion", 1, 0, results.Pass},
		{"no completions, slow device", 0, .4, results.Inconclusive},
		{"one completion, slow device", 1, .4, results.Inconclusive},
	} {
		recorder, w := measure.NewRecorder(1, time.Second), &measure.CPUWait{Start: started, Width: .1, Sources: []string{"steal"}}
		for slice := range 10 {
			n := 150
			if slice < 4 {
				n = tt.completed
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
func TestFsyncUnderContention(t *testing.T) {
	software := withCPUPressure(.9, contendedRound(5, 10, 200*ms, 0, 0))
	software.Context.CPUWait.SoftwareDevice = true
	untimed := func(flush time.Duration) measure.Round {
		r := contendedRound(5, 10, 20*ms, 0, 0)
		r.Context.CPUWait, r.Context.Device = nil, &measure.Device{Name: "vdb", Busy: 1, FlushSeconds: flush.Seconds()}
		return r
	}
	for _, tt := range []struct {
		name  string
		round measure.Round
		want  results.Status
	}{
		{"slower than any wait explains", withCPUPressure(.9, contendedRound(5, 10, 200*ms, 0, 0)), results.Fail},
		{"slower than any wait explains, software device", software, results.Inconclusive},
		{"untimed waits, fast device", untimed(2 * ms), results.Inconclusive},
		{"untimed waits, slow device", untimed(8 * ms), results.Fail},
	} {
		run := runOf(t, times(5, tt.round), "disk.write p99 < 10ms")
		run.Steps[0].Measurements[0].Kind = measure.FileSync
		if v := Run(run); v.Status != tt.want {
			t.Errorf("%s: %s: %s; want %s", tt.name, v.Status, v.Findings[0].Reason(), tt.want)
		}
	}
}
