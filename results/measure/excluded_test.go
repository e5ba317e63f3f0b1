package measure

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"
)

var asideStart = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

// roundOf makes a round of operations: when each ended in seconds, and how many
// milliseconds it took.
func roundOf(w *CPUWait, operations ...[2]float64) Round {
	r := NewRecorder(1, 10*time.Second)
	for _, o := range operations {
		r.Shard(0).Record(time.Duration(o[0]*1e9), time.Duration(o[1]*1e6))
	}
	return Round{Start: asideStart, Elapsed: 10, Distribution: r.Distribution(), Context: Context{CPUWait: w}}
}

func TestUndisturbed(t *testing.T) {
	withheld := func(slices ...CPUWaitSlice) *CPUWait {
		return &CPUWait{Start: asideStart, Width: .1, Slices: slices, Seen: []string{"steal", "sentinel"}}
	}
	for _, tt := range []struct {
		name        string
		round       Round
		kept, aside int64
		beyond      int64 // of those that are kept, at 10 ms
	}{
		{"slow and quick ones of a disturbed slice", roundOf(withheld(CPUWaitSlice{Index: 20, Late: .02, Latest: .02}), [2]float64{2.05, 1}, [2]float64{2.06, 15}, [2]float64{5, 1}, [2]float64{5, 15}), 2, 2, 1},
		{"too little was withheld", roundOf(withheld(CPUWaitSlice{Index: 20, Late: .0009, Latest: .0009}), [2]float64{2.05, 1}, [2]float64{2.05, 15}), 2, 0, 1},
		{"slow ones that are so by themselves", roundOf(withheld(CPUWaitSlice{Index: 20, Late: .004, Latest: .004}), [2]float64{2.05, 1}, [2]float64{2.06, 25}), 1, 1, 1},
		{"less than a tenth of a long one's time", roundOf(withheld(CPUWaitSlice{Index: 20, Steal: .1}), [2]float64{2.05, 1}, [2]float64{2.05, 1200}), 1, 1, 1},
		{"much of a long one's time, before the slice in which it ended", roundOf(withheld(CPUWaitSlice{Index: 19, Quota: .1}, CPUWaitSlice{Index: 18, Quota: .1}), [2]float64{2.05, 1}, [2]float64{2.05, 205}), 0, 2, 0},
		{"a quota, while the device itself was too slow", roundOf(withheld(CPUWaitSlice{Index: 20, Quota: .06, Request: .008}), [2]float64{2.05, 20}), 1, 0, 1},
		{"the hypervisor, which slows the device as well", roundOf(withheld(CPUWaitSlice{Index: 20, Steal: .06, Request: .008}), [2]float64{2.05, 20}), 0, 1, 0},
		{"threads that waited often for a little", roundOf(withheld(CPUWaitSlice{Index: 20, Threads: .09}), [2]float64{2.05, 15}), 1, 0, 1},
		{"nothing was withheld", roundOf(withheld(), [2]float64{2.05, 15}), 1, 0, 1},
		{"nothing was observed", roundOf(nil, [2]float64{2.05, 15}), 1, 0, 1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			kept, aside := tt.round.Undisturbed(.01)
			if kept.Count() != tt.kept || aside.Operations != tt.aside || kept.CountAbove(.01) != tt.beyond {
				t.Errorf("%d kept, %d of them beyond, %+v set aside; want %d, %d and %d operations", kept.Count(), kept.CountAbove(.01), aside, tt.kept, tt.beyond, tt.aside)
			}
		})
	}
	r := roundOf(withheld(CPUWaitSlice{Index: 20, Late: .02, Latest: .02}), [2]float64{2.05, 1}, [2]float64{5, 15})
	r.Distribution.Failed = 3
	if kept, _ := r.Undisturbed(.01); kept.Failed != 3 {
		t.Errorf("%d failed operations are kept, want 3: no machine makes them fail", kept.Failed)
	}
	long := roundOf(withheld(CPUWaitSlice{Index: 14, Quota: .1}, CPUWaitSlice{Index: 15, Quota: .1}, CPUWaitSlice{Index: 16, Quota: .1}, CPUWaitSlice{Index: 20, Late: .004, Latest: .004}), [2]float64{2.05, 1}, [2]float64{2.05, 1200})
	if kept, _ := long.Undisturbed(.01); kept.Count() != 1 || kept.Max() < 1 {
		t.Errorf("%d are kept, want the long one, which a quarter of its time does not explain", kept.Count())
	}
	if kept, _ := long.Undisturbed(0); kept.Count() != 1 || kept.Max() > .01 {
		t.Errorf("without a bound %d are kept, want the short one", kept.Count())
	}
}

// A machine that disturbs a third of the time must not make a volume pass whose own
// share of slow operations is beyond what a limit allows, nor one fail whose share is
// far below it.
func TestUndisturbedCoverage(t *testing.T) {
	const runs, bound, seed = 150, .01, 12
	random := rand.New(rand.NewPCG(seed, 1))
	for _, tt := range []struct {
		own                float64 // share of operations that the volume makes slow
		leastPass          float64 // of the runs
		mostPass, mostFail float64
	}{{.012, 0, .04, 1}, {.0005, .5, 1, .04}} {
		passed, failed := 0, 0
		for range runs {
			var kept []*Distribution
			for range 5 {
				d, _ := noisyRound(random, tt.own).Undisturbed(bound)
				kept = append(kept, d)
			}
			switch share, _, _ := FractionAbove(kept, bound, Final); {
			case share.High <= .01:
				passed++
			case share.Low > .01:
				failed++
			}
		}
		t.Logf("own share %.2f %%: %d of %d pass, %d fail", 100*tt.own, passed, runs, failed)
		if pass, fail := float64(passed)/runs, float64(failed)/runs; pass < tt.leastPass || pass > tt.mostPass || fail > tt.mostFail {
			t.Errorf("own share %.2f %%: %.3f pass, %.3f fail; %.3f to %.3f may pass and at most %.3f fail", 100*tt.own, pass, fail, tt.leastPass, tt.mostPass, tt.mostFail)
		}
	}
}

// noisyRound is 2 s of 200 operations a second of which the volume makes a share slow, on
// a machine that withholds its CPUs in a third of the slices and delays one in ten
// operations by that.
func noisyRound(random *rand.Rand, own float64) Round {
	w := &CPUWait{Start: asideStart, Width: .1, Seen: []string{"sentinel"}}
	r := NewRecorder(1, 2*time.Second)
	for index := range 20 {
		disturbed := random.Float64() < 1./3
		if disturbed {
			late := .02 + .02*random.Float64()
			w.Slices = append(w.Slices, CPUWaitSlice{Index: index, Late: late, Latest: late})
		}
		for i := range 20 {
			took := 1 + 2*random.Float64()
			if random.Float64() < own {
				took += 15
			}
			if disturbed && random.Float64() < .1 {
				took += 20 * random.Float64()
			}
			r.Shard(0).Record(time.Duration(index)*100*time.Millisecond+time.Duration(5*i)*time.Millisecond, time.Duration(took*1e6))
		}
	}
	return Round{Start: asideStart, Elapsed: 2, Distribution: r.Distribution(), Context: Context{CPUWait: w}}
}

// TestVolumesOwnCPU: while the volume's own servers use the CPUs, a late thread is their doing.
func TestVolumesOwnCPU(t *testing.T) {
	for _, tt := range []struct {
		slice      CPUWaitSlice
		held, most float64
	}{
		{CPUWaitSlice{Late: .08, Latest: .08}, .08, .08},
		{CPUWaitSlice{Late: .08, Latest: .08, Threads: .1, Volume: .75}, .02, .025},
		{CPUWaitSlice{Late: .08, Latest: .08, Volume: 1}, 0, 0},
		{CPUWaitSlice{Late: .08, Latest: .08, Steal: .05, Volume: 1}, .05, .05}, // which is the host's
	} {
		if held, most := tt.slice.held(), tt.slice.most(); math.Abs(held-tt.held) > 1e-9 || math.Abs(most-tt.most) > 1e-9 {
			t.Errorf("%+v: %v and %v withheld, want %v and %v", tt.slice, held, most, tt.held, tt.most)
		}
	}
	busy := Context{CPU: &CPU{Busy: 1, Own: .1}, Pressure: &Pressure{CPU: .8}}
	before := busy.CPULost()
	busy.CPU.Volume = .9
	if lost := busy.CPULost(); before < .7 || lost > 1e-9 {
		t.Errorf("%v of the CPUs lost, and %v where the volume's servers used them", before, lost)
	}
}

// TestQuiet: the time in which the machine withheld its CPUs is no part of a rate.
func TestQuiet(t *testing.T) {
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
		r.Context.CPUWait.Slices = append(r.Context.CPUWait.Slices, CPUWaitSlice{Index: index, Late: .06, Latest: .06})
	}
	quiet, aside := r.LowContentionSlices()
	if rate := quiet.Distribution.Rate(quiet.Elapsed); math.Abs(rate-1000) > 1e-6 || aside.Slices != 4 || aside.Operations != 18 || aside.Of != 618 {
		t.Errorf("%v operations a second in %v s, %+v set aside; want 1000 in 0.6 s", rate, quiet.Elapsed, aside)
	}
	r.Context.CPUWait = nil
	if same, aside := r.LowContentionSlices(); same.Distribution != r.Distribution || same.Elapsed != 1 || aside != (Excluded{}) {
		t.Errorf("%+v set aside where nothing was observed", aside)
	}
	for share, there := range map[float64]bool{.05: true, .2: false} {
		value := Round{Value: new(1.0), Context: Context{CPU: &CPU{Steal: share}}}
		if quiet, _ := value.LowContentionSlices(); (quiet.Value != nil) != there || value.Value == nil {
			t.Errorf("with %.0f %% of the CPUs stolen a single value is %v", 100*share, quiet.Value)
		}
	}
}
