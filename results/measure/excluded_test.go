package measure

import (
	"math"
	"testing"
	"time"
)

var roundStart = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

// roundOf builds a round from pairs of end time in seconds and latency in milliseconds.
func roundOf(w *CPUWait, operations ...[2]float64) Round {
	r := NewRecorder(1, 10*time.Second)
	for _, o := range operations {
		r.Shard(0).Record(time.Duration(o[0]*1e9), time.Duration(o[1]*1e6))
	}
	return Round{Start: roundStart, Elapsed: 10, Distribution: r.Distribution(), Context: Context{CPUWait: w}}
}

func TestUncontended(t *testing.T) {
	cpuWait := func(slices ...CPUWaitSlice) *CPUWait {
		return &CPUWait{Start: roundStart, Width: .1, Slices: slices, Sources: []string{"steal", "jitter"}}
	}
	for _, tt := range []struct {
		name           string
		round          Round
		kept, excluded int64
		above          int64 // of those that are kept, at 10 ms
	}{
		{"slow and fast operations in a contended slice", roundOf(cpuWait(CPUWaitSlice{Index: 20, Delay: .02, MaxDelay: .02}), [2]float64{2.05, 1}, [2]float64{2.06, 15}, [2]float64{5, 1}, [2]float64{5, 15}), 2, 2, 1},
		{"CPU wait too short", roundOf(cpuWait(CPUWaitSlice{Index: 20, Delay: .0009, MaxDelay: .0009}), [2]float64{2.05, 1}, [2]float64{2.05, 15}), 2, 0, 1},
		{"slow even without the CPU wait", roundOf(cpuWait(CPUWaitSlice{Index: 20, Delay: .004, MaxDelay: .004}), [2]float64{2.05, 1}, [2]float64{2.06, 25}), 1, 1, 1},
		{"wait under a tenth of a long operation", roundOf(cpuWait(CPUWaitSlice{Index: 20, Steal: .1}), [2]float64{2.05, 1}, [2]float64{2.05, 1200}), 1, 1, 1},
		{"long wait in the earlier slices of a long operation", roundOf(cpuWait(CPUWaitSlice{Index: 19, Throttled: .1}, CPUWaitSlice{Index: 18, Throttled: .1}), [2]float64{2.05, 1}, [2]float64{2.05, 205}), 0, 2, 0},
		{"throttled while the device was slow", roundOf(cpuWait(CPUWaitSlice{Index: 20, Throttled: .06, DeviceLatency: .008}), [2]float64{2.05, 20}), 1, 0, 1},
		{"steal, which also slows the device", roundOf(cpuWait(CPUWaitSlice{Index: 20, Steal: .06, DeviceLatency: .008}), [2]float64{2.05, 20}), 0, 1, 0},
		{"many short run-queue delays", roundOf(cpuWait(CPUWaitSlice{Index: 20, RunQueueDelay: .09}), [2]float64{2.05, 15}), 1, 0, 1},
		{"no CPU wait", roundOf(cpuWait(), [2]float64{2.05, 15}), 1, 0, 1},
		{"CPU waits not observed", roundOf(nil, [2]float64{2.05, 15}), 1, 0, 1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			kept, excluded := tt.round.Uncontended(.01)
			if kept.Count() != tt.kept || excluded.Operations != tt.excluded || kept.CountAbove(.01) != tt.above {
				t.Errorf("%d kept, %d above the threshold, %+v excluded; want %d, %d and %d operations", kept.Count(), kept.CountAbove(.01), excluded, tt.kept, tt.above, tt.excluded)
			}
		})
	}
	r := roundOf(cpuWait(CPUWaitSlice{Index: 20, Delay: .02, MaxDelay: .02}), [2]float64{2.05, 1}, [2]float64{5, 15})
	r.Distribution.Failed = 3
	if kept, _ := r.Uncontended(.01); kept.Failed != 3 {
		t.Errorf("%d failed operations are kept, want 3: contention does not cause errors", kept.Failed)
	}
	long := roundOf(cpuWait(CPUWaitSlice{Index: 14, Throttled: .1}, CPUWaitSlice{Index: 15, Throttled: .1}, CPUWaitSlice{Index: 16, Throttled: .1}, CPUWaitSlice{Index: 20, Delay: .004, MaxDelay: .004}), [2]float64{2.05, 1}, [2]float64{2.05, 1200})
	if kept, _ := long.Uncontended(.01); kept.Count() != 1 || kept.Max() < 1 {
		t.Errorf("%d are kept, want the long one, which a quarter of its time does not explain", kept.Count())
	}
	if kept, _ := long.Uncontended(0); kept.Count() != 1 || kept.Max() > .01 {
		t.Errorf("without a threshold %d are kept, want the short one", kept.Count())
	}
}

// Delays caused by the volume's own servers are not contention.
func TestVolumeCPUIsNotContention(t *testing.T) {
	for _, tt := range []struct {
		slice            CPUWaitSlice
		systemWait, wait float64
	}{
		{CPUWaitSlice{Delay: .08, MaxDelay: .08}, .08, .08},
		{CPUWaitSlice{Delay: .08, MaxDelay: .08, RunQueueDelay: .1, VolumeShare: .75}, .02, .025},
		{CPUWaitSlice{Delay: .08, MaxDelay: .08, VolumeShare: 1}, 0, 0},
		{CPUWaitSlice{Delay: .08, MaxDelay: .08, Steal: .05, VolumeShare: 1}, .05, .05}, // steal always counts
	} {
		if systemWait, wait := tt.slice.systemWait(), tt.slice.wait(); math.Abs(systemWait-tt.systemWait) > 1e-9 || math.Abs(wait-tt.wait) > 1e-9 {
			t.Errorf("%+v: systemWait %v and wait %v, want %v and %v", tt.slice, systemWait, wait, tt.systemWait, tt.wait)
		}
	}
	busy := Context{CPU: &CPU{Busy: 1, Own: .1}, Pressure: &Pressure{CPU: .8}}
	before := busy.CPULost()
	busy.CPU.Volume = .9
	if lost := busy.CPULost(); before < .7 || lost > 1e-9 {
		t.Errorf("CPULost() = %v for unrelated load and %v for the volume's servers, want at least 0.7 and 0", before, lost)
	}
}

// Contended slices do not count toward a rate.
func TestLowContentionSlices(t *testing.T) {
	start := time.Now()
	recorder := NewRecorder(1, time.Second)
	for index := range 10 {
		n := 100
		if index >= 4 && index < 8 { // nothing ends in the last of them
			n = 3 * (7 - index)
		}
		for i := range n {
			recorder.Shard(0).Record(time.Duration(index)*100*time.Millisecond+time.Duration(i)*time.Microsecond, time.Microsecond)
		}
	}
	r := Round{Start: start, Elapsed: 1, Distribution: recorder.Distribution(), Context: Context{CPUWait: &CPUWait{Start: start, Width: .1}}}
	for index := 4; index < 8; index++ {
		r.Context.CPUWait.Slices = append(r.Context.CPUWait.Slices, CPUWaitSlice{Index: index, Delay: .06, MaxDelay: .06})
	}
	quiet, excluded := r.LowContentionSlices()
	if rate := quiet.Distribution.Rate(quiet.Elapsed); math.Abs(rate-1000) > 1e-6 || excluded.Slices != 4 || excluded.Operations != 18 || excluded.Total != 618 {
		t.Errorf("%v operations per second in %v s, %+v excluded; want 1000 in 0.6 s", rate, quiet.Elapsed, excluded)
	}
	r.Context.CPUWait = nil
	if same, excluded := r.LowContentionSlices(); same.Distribution != r.Distribution || same.Elapsed != 1 || excluded != (Excluded{}) {
		t.Errorf("%+v excluded without CPU wait data", excluded)
	}
	for share, kept := range map[float64]bool{.05: true, .2: false} {
		value := Round{Value: new(1.0), Context: Context{CPU: &CPU{Steal: share}}}
		if quiet, _ := value.LowContentionSlices(); (quiet.Value != nil) != kept || value.Value == nil {
			t.Errorf("with %.0f%% steal, Value = %v", 100*share, quiet.Value)
		}
	}
}
