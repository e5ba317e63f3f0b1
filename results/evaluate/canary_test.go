package evaluate

import (
	"slices"
	"strings"
	"testing"
	"time"

	"storebench/results"
	"storebench/results/measure"
)

// The canary reveals slow periods that the fsync step misses. Cases ending in "open" are undecided.
func TestCanary(t *testing.T) {
	stolen := canaryRounds(14, 2, 1)
	for i := 1; i <= 2; i++ {
		held := &measure.CPUWait{Start: stolen[i].Start, Width: .1, Sources: []string{"steal"}}
		for slice := range 10 {
			held.Slices = append(held.Slices, measure.CPUWaitSlice{Index: slice, Steal: .09})
		}
		stolen[i].Context = measure.Context{CPU: &measure.CPU{Steal: .9, Busy: 1}, CPUWait: held}
	}
	// seen is the same with a device that took so long for a request just then.
	seen := func(request float64) []measure.Round {
		rounds := slices.Clone(stolen)
		for i := range rounds {
			c := &rounds[i].Context
			c.Device = &measure.Device{Name: "sda"}
			if c.CPUWait == nil {
				c.CPUWait = &measure.CPUWait{Start: rounds[i].Start, Width: .1, Sources: []string{"steal"}}
			} else {
				held := *c.CPUWait
				held.Slices, c.CPUWait = slices.Clone(held.Slices), &held
				for j := range held.Slices {
					held.Slices[j].DeviceLatency = request
				}
			}
		}
		return rounds
	}
	unseen := seen(.0005)
	for i := range unseen {
		unseen[i].Context.CPUWait = nil
	}
	stalls := canaryRounds(28, 0, .1) // of 1.5 s, in which it sees more than in all other seconds
	for i := 3; i < len(stalls); i += 7 {
		stalls[i].Distribution, stalls[i].Elapsed = latencies(ops(750, 750*ms)).Distribution, 1.5
	}
	setBack := canaryRounds(14, 0, 1) // the machine's clock, by an hour
	for i := range setBack[7:] {
		setBack[7+i].Start = setBack[7+i].Start.Add(-time.Hour)
	}
	for _, tt := range []struct {
		name  string
		kind  measure.Kind
		limit string
		watch []measure.Round
		want  results.Status
	}{
		{"slow for two of 14 seconds", measure.FileSync, "disk.write p99 < 10ms", canaryRounds(14, 2, 1), results.Warn},
		{"never slow", measure.FileSync, "disk.write p99 < 10ms", canaryRounds(14, 0, 1), results.Pass},
		{"slow at first, as blocks are that nobody used before", measure.FileSync, "disk.write p99 < 10ms", canaryRounds(14, 2, 1)[1:], results.Pass},
		{"slow all of the time, as no first use is", measure.FileSync, "disk.write p99 < 10ms", canaryRounds(14, 13, 1)[1:], results.Warn},
		{"slow for most of the time", measure.FileSync, "disk.write p99 < 10ms", canaryRounds(14, 10, 1)[1:], results.Warn},
		{"never slow, and the clock was set back", measure.FileSync, "disk.write p99 < 10ms", setBack, results.Pass},
		{"slow while CPUs were missing: open", measure.FileSync, "disk.write p99 < 10ms", stolen, results.Warn},
		{"the same, and the device was fast", measure.FileSync, "disk.write p99 < 10ms", seen(.0005), results.Pass},
		{"the same, and nobody saw when they were missing: open", measure.FileSync, "disk.write p99 < 10ms", unseen, results.Warn},
		{"the same, and the device was slow: open", measure.FileSync, "disk.write p99 < 10ms", seen(.02), results.Warn},
		{"slow for a second of 60, looked at for a third of the time: open", measure.FileSync, "disk.write p99 < 10ms", canaryRounds(60, 1, .3), results.Warn},
		{"a median, slow for a third of the time", measure.FileSync, "disk.write p50 < 10ms", canaryRounds(14, 5, 1), results.Pass},
		{"a median, slow for most of the time: open", measure.FileSync, "disk.write p50 < 10ms", canaryRounds(14, 12, 1), results.Inconclusive},
		{"a median, and stalls in a fifth of the time", measure.FileSync, "disk.write p50 < 10ms", stalls, results.Pass},
		{"no flushes", measure.Latency, "disk.write p99 < 10ms", canaryRounds(14, 2, 1), results.Pass},
		{"nobody watched", measure.FileSync, "disk.write p99 < 10ms", nil, results.Pass},
	} {
		run := withCanary(runOf(t, times(5, latencies(ops(1000, ms))), tt.limit), tt.watch)
		run.Steps[0].Measurements[0].Kind = tt.kind
		f := Run(run).Findings[0]
		if f.Status != tt.want || f.Name != tt.limit || f.Undecided != strings.HasSuffix(tt.name, "open") {
			t.Errorf("%s: %s of %s: %s, undecided %v (%s), want %s", tt.name, f.Name, f.Step, f.Status, f.Undecided, f.Reason(), tt.want)
		}
		if tt.want != results.Pass && !strings.Contains(f.Reason(), "between the steps") {
			t.Errorf("%s: the reason does not say when: %s", tt.name, f.Reason())
		}
	}
}

// canaryRounds returns one round per second, each of the given duration. After the first, slow
// rounds have writes of 50 ms.
func canaryRounds(all, slow int, looked float64) (rounds []measure.Round) {
	for i := range all {
		took := 2 * ms
		if 0 < i && i <= slow {
			took = 50 * ms
		}
		r := latencies(ops(50, took))
		r.Start, r.Elapsed = started.Add(time.Duration(i)*time.Second), looked
		rounds = append(rounds, r)
	}
	return rounds
}

// withCanary makes the run's measurement an fsync, and adds a canary step.
func withCanary(run *results.Run, rounds []measure.Round) *results.Run {
	run.Steps[0].Measurements[0].Kind = measure.FileSync
	run.Steps = append(run.Steps, results.Step{Name: "canary", Probe: "canary", Background: true, Measurements: []measure.Measurement{
		{Metric: "write", Unit: measure.Seconds, Kind: measure.Canary, Rounds: rounds},
	}})
	return run
}

// Three fsyncs decide no median, and the canary confirms only what they suggest.
func TestCanaryMedianNeedsBoth(t *testing.T) {
	for own, canary := range map[time.Duration]time.Duration{400 * ms: ms, ms: 400 * ms} {
		run := withCanary(runOf(t, times(3, latencies(ops(1, own))), "disk.write p50 < 150ms"), times(10, latencies(ops(20, canary))))
		if got := Run(run).Status; got != results.Inconclusive {
			t.Errorf("fsyncs of %v, canary writes of %v: %v", own, canary, got)
		}
	}
}
