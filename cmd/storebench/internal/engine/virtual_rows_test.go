package engine

import (
	"slices"
	"testing"

	"storebench/internal/virtual"
	"storebench/results"
)

// TestVirtualRows has volumes that verdicts were wrong about, or must not be. Each is met at several moments
// of its trouble.
func TestVirtualRows(t *testing.T) {
	if !alone() {
		t.Skip("it computes for long: -run TestVirtualRows runs it")
	}
	const moments = 5
	spells := func(every, lasts float64) virtual.Spells { return virtual.Spells{Every: every, Lasts: lasts} }
	for _, row := range []struct {
		name, profile string
		trouble       func(*virtual.Volume, *virtual.Machine)
		right         results.Status
		wrong         int // of so many moments, as of 22 December 2026; it may only get less
	}{
		{"what most people have: 3,000 IOPS, 125 MB/s", "raft", func(v *virtual.Volume, _ *virtual.Machine) {
			v.Commit.Median, v.IOPS, v.Bandwidth = 2e-3, 3000, 125e6
		}, results.Pass, 0},
		{"12 ms longer for 0.4 s in every 2 s, with 8 burners a CPU just then", syncAlways, func(v *virtual.Volume, m *virtual.Machine) {
			v.Slow, v.More = spells(2, 0.4), 0.012
			m.Busy, m.Burners = v.Slow, 8
		}, results.Fail, 0},
		{"stalls of 2.5 s every 20 s", "quick", func(v *virtual.Volume, _ *virtual.Machine) { v.Stalls = spells(20, 2.5) }, results.Fail, 0},
		{"the same, and no device is seen", "quick", func(v *virtual.Volume, m *virtual.Machine) {
			v.Stalls, m.Shown.Device = spells(20, 2.5), false
		}, results.Fail, 0},
		{"stalls of 0.4 s every 5 s, of which a writer that waits meets each once", "quick", func(v *virtual.Volume, _ *virtual.Machine) {
			v.Stalls = spells(5, 0.4)
		}, results.Warn, 0},
		{"stalls of 0.3 s every 10 s", syncAlways, func(v *virtual.Volume, _ *virtual.Machine) { v.Stalls = spells(10, 0.3) }, results.Fail, 0},
		{"stalls of 3 s every 40 s, with a burner a CPU", "raft", func(v *virtual.Volume, m *virtual.Machine) {
			v.Stalls, m.Burners = spells(40, 3), 1
		}, results.Fail, 0},
		{"5 MB/s after 100 MB", "raft", func(v *virtual.Volume, _ *virtual.Machine) { v.Bandwidth, v.Cache = 5e6, 100e6 }, results.Fail, 0},
		{"20 ms longer for a fifth of the time", "raft", func(v *virtual.Volume, _ *virtual.Machine) {
			v.Slow, v.More = spells(5, 1), 0.02
		}, results.Warn, 0},
		{"40 times slower for 3 s, by first touch", "quick", func(v *virtual.Volume, _ *virtual.Machine) {
			v.Touched, v.FirstTimes = 3, 40
		}, results.Pass, 0},
		{"the same with sync always", syncAlways, func(v *virtual.Volume, _ *virtual.Machine) {
			v.Touched, v.FirstTimes = 3, 40
		}, results.Pass, 0},
		{"200 times slower for 5 s, by first touch", "raft", func(v *virtual.Volume, _ *virtual.Machine) {
			v.Touched, v.FirstTimes = 5, 200
		}, results.Pass, 0},
		{"20 ms longer for an eighth of the time, above the device, with burners that nobody saw", "quick", func(v *virtual.Volume, m *virtual.Machine) {
			v.Slow, v.More, v.Above = spells(4, 0.5), 0.02, true
			m.Busy, m.Burners, m.Shown.Sentinel = spells(16, 12), 2, false
		}, results.Warn, 0},
		{"70 % of the CPUs stolen, and not counted", "quick", func(_ *virtual.Volume, m *virtual.Machine) {
			m.Steal, m.Turn, m.Hidden = 0.7, 0.01, true
		}, results.Pass, 3},
	} {
		t.Run(row.name, func(t *testing.T) {
			p, wrong := virtualProfileOf(row.profile), 0
			for i := range moments {
				v, m := healthy()
				row.trouble(v, m)
				v.Seed, m.Seed = uint64(i), uint64(i)
				for _, s := range []*virtual.Spells{&v.Slow, &v.Stalls, &m.Busy} {
					s.First = soon*float64(i)/moments - s.Every // so that each run meets one
				}
				one := answerOf(t, p, uint64(i), v, m)
				if one.right != row.right || one.distance == 1 {
					t.Fatalf("right is %v by a factor of %v, want %v", one.right, one.distance, row.right)
				}
				t.Log(one)
				if one.answer.wrong() {
					wrong++
				}
			}
			if wrong > row.wrong {
				t.Errorf("%d of %d verdicts are wrong, and %d were", wrong, moments, row.wrong)
			}
		})
	}
}

// healthy are a volume and a machine without trouble that show all.
func healthy() (*virtual.Volume, *virtual.Machine) {
	return &virtual.Volume{Commit: virtual.Law{Kind: "lognormal", Median: 1e-3, Spread: 0.1}, Times: 1, Bandwidth: 5e8, Read: 1e-3},
		&virtual.Machine{Shown: virtual.Shown{Pressure: true, Sentinel: true, Device: true}}
}

// TestVirtualStallAnywhere: a single stall of 2.6 s fails a volume in whichever step it begins, also where no
// device is seen. The storm with all I/O slots is left out there: a canary would wait behind it on any volume.
func TestVirtualStallAnywhere(t *testing.T) {
	if !alone() {
		t.Skip("it computes for long: -run TestVirtualStallAnywhere runs it")
	}
	raft := virtualProfileOf("raft")
	for _, device := range []bool{true, false} {
		v, m := healthy()
		m.Shown.Device = device
		calm, _ := virtualRun(t, raft, 1, v, m)
		if status := results.Judge(calm).Status; status != results.Pass {
			t.Fatalf("without a stall the verdict is %v", status)
		}
		for _, step := range calm.Steps {
			if step.Beside || !device && step.Name == "election-storm" {
				continue
			}
			second := step.Measurements[0].Rounds[1].Start.Sub(calm.Started).Seconds()
			v.Stalls = virtual.Spells{First: second + 0.01, Every: 1000, Lasts: 2.6}
			if run, _ := virtualRun(t, raft, 1, v, m); results.Judge(run).Status != results.Fail {
				t.Errorf("a stall in %s, device seen: %v: the verdict is %v", step.Title(), device, results.Judge(run).Status)
			}
		}
	}
}

// TestVirtualShortStallAnywhere: a single stall of 0.7 s, a twentieth of a run, is no pass in whichever step it begins.
// The periodic sync is left out: it has nothing in flight between its syncs, and its own flush may take as long.
func TestVirtualShortStallAnywhere(t *testing.T) {
	quick := virtualProfileOf("quick")
	v, m := healthy()
	calm, _ := virtualRun(t, quick, 1, v, m)
	for _, step := range calm.Steps {
		if step.Beside || step.Name == "block-sync" {
			continue
		}
		second := step.Measurements[0].Rounds[1].Start.Sub(calm.Started).Seconds()
		v.Stalls = virtual.Spells{First: second + 0.01, Every: 1000, Lasts: 0.7}
		if run, _ := virtualRun(t, quick, 1, v, m); results.Judge(run).Status != results.Warn {
			t.Errorf("a stall in %s: the verdict is %v", step.Title(), results.Judge(run).Status)
		}
	}
}

// TestVirtualCanaryLooksLonger: the canary gets rounds of its own where a slow flush was seen, and the step that has met its
// limit gets none. One short stall then passes, and many warn.
func TestVirtualCanaryLooksLonger(t *testing.T) {
	quick := virtualProfileOf("quick")
	for _, row := range []struct {
		name   string
		every  float64 // seconds from one stall to the next; 0 for none
		longer bool
		want   results.Status
	}{{"no stall", 0, false, results.Pass}, {"one stall", 1000, true, results.Pass}, {"a stall every 1.3 s", 1.3, true, results.Warn}} {
		t.Run(row.name, func(t *testing.T) {
			v, m := healthy()
			calm, _ := virtualRun(t, quick, 1, v, m)
			if row.every > 0 { // while the second sync is prepared, where the canary alone looks
				second := calm.Step("block-sync").Measurements[0].Rounds[1].Start.Sub(calm.Started).Seconds()
				v.Stalls = virtual.Spells{First: second - 0.16, Every: row.every, Lasts: 0.06}
			}
			run, _ := virtualRun(t, quick, 1, v, m)
			if status, longer := results.Judge(run).Status, run.Step("canary").Extended; status != row.want || longer != row.longer {
				t.Errorf("the verdict is %v, the canary looked longer: %v; want %v, %v", status, longer, row.want, row.longer)
			}
			if row.want == results.Pass && run.Step("fsync").Extended {
				t.Error("fsync got further rounds")
			}
		})
	}
}

func virtualProfileOf(name string) virtualProfile {
	return virtualProfiles[slices.IndexFunc(virtualProfiles, func(p virtualProfile) bool { return p.name == name })]
}
