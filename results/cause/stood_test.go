package cause

import (
	"testing"

	"storebench/results/measure"
)

// TestStoodStill: a stall of the device is its own, however quick it is on average; one that is too short explains nothing.
func TestStoodStill(t *testing.T) {
	for stood, want := range map[float64]Name{0.3: Device, 0.11: Unknown, 0.001: Unknown} {
		round := measure.Round{Elapsed: 6, Context: measure.Context{
			Device:   &measure.Device{Name: "sda", Busy: 0.25, WriteSeconds: 0.0007, FlushSeconds: 0.0002},
			Withheld: &measure.Withheld{Width: 0.1, Slices: []measure.WithheldSlice{{Index: 7, Threads: 0.002, Request: stood}}},
		}}
		if got := Find(Case{Rounds: []measure.Round{round}, Seconds: 0.28}); got.Name != want {
			t.Errorf("requests of %v s at one moment: %+v, want %s", stood, got, want)
		}
	}
}

// TestBlocked: a write that stood still beside an idle device is put down to neither, unless it was seen that nothing waited for one.
func TestBlocked(t *testing.T) {
	idle := &measure.Device{Name: "sda", Busy: 0.01, WriteSeconds: 0.0007}
	for name, test := range map[string]struct {
		around measure.Context
		want   Name
	}{
		"nothing waits":       {measure.Context{Device: idle, Pressure: &measure.Pressure{}}, Blocked},
		"a request stood":     {measure.Context{Device: idle, Pressure: &measure.Pressure{}, Withheld: &measure.Withheld{Slices: []measure.WithheldSlice{{Request: 2.9}}}}, Device},
		"a step wrote before": {measure.Context{Device: &measure.Device{Name: "sda", Busy: 0.13}, Pressure: &measure.Pressure{IO: 0.17}}, Blocked},
		"tasks wait":          {measure.Context{Device: idle, Pressure: &measure.Pressure{IO: 0.9}}, Throttle},
		"nobody saw if":       {measure.Context{Device: idle}, Unknown},
		"no device is seen":   {measure.Context{Pressure: &measure.Pressure{}}, Unknown},
	} {
		c := Case{Rounds: []measure.Round{{Elapsed: 3, Context: test.around}}, Kind: measure.Watch, Longest: true, Seconds: 3}
		if got := Find(c); got.Name != test.want {
			t.Errorf("%s: %+v, want %s", name, got, test.want)
		}
		c.Held = "a cgroup lets this run do no more"
		if got := Find(c); got.Name == Blocked {
			t.Errorf("%s, at a limit: %+v", name, got)
		}
	}
}
