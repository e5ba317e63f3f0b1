package evaluate

import (
	"slices"
	"strings"
	"testing"
	"time"

	"storebench/results"
	"storebench/results/measure"
)

// The canary reveals slow periods that the fsync step misses. Cases ending in "undecided" are undecided.
func TestCanary(t *testing.T) {
	stolen := canaryRounds(14, 2, 1)
	for i := 1; i <= 2; i++ {
		wait := &measure.CPUWait{Start: stolen[i].Start, Width: .1, Sources: []string{"steal"}}
		for slice := range 10 {
			wait.Slices = append(wait.Slices, measure.CPUWaitSlice{Index: slice, Steal: .09})
		}
		stolen[i].Context = measure.Context{CPU: &measure.CPU{Steal: .9, Busy: 1}, CPUWait: wait}
	}
	// withDevice returns stolen with the given device latency during the steal.
	withDevice := func(request float64) []measure.Round {
		rounds := slices.Clone(stolen)
		for i := range rounds {
			c := &rounds[i].Context
			c.Device = &measure.Device{Name: "sda"}
			if c.CPUWait == nil {
				c.CPUWait = &measure.CPUWait{Start: rounds[i].Start, Width: .1, Sources: []string{"steal"}}
			} else {
				wait := *c.CPUWait
				wait.Slices, c.CPUWait = slices.Clone(wait.Slices), &wait
				for j := range wait.Slices {
					wait.Slices[j].DeviceLatency = request
				}
			}
		}
		return rounds
	}
	untimed := withDevice(.0005)
	for i := range untimed {
		untimed[i].Context.CPUWait = nil
	}
	stalls := canaryRounds(28, 0, .1) // the 1.5 s stalls yield more samples than all other rounds
	for i := 3; i < len(stalls); i += 7 {
		stalls[i].Distribution, stalls[i].Elapsed = latencies(ops(750, 750*ms)).Distribution, 1.5
	}
	clockStep := canaryRounds(14, 0, 1) // the clock steps back by an hour
	for i := range clockStep[7:] {
		clockStep[7+i].Start = clockStep[7+i].Start.Add(-time.Hour)
	}
	for _, tt := range []struct {
		name      string
		kind      measure.Kind
		threshold string
		canary    []measure.Round
		want      results.Status
	}{
		{"slow for two of 14 seconds", measure.FileSync, "disk.write p99 < 10ms", canaryRounds(14, 2, 1), results.Warn},
		{"never slow", measure.FileSync, "disk.write p99 < 10ms", canaryRounds(14, 0, 1), results.Pass},
		{"slow first touch", measure.FileSync, "disk.write p99 < 10ms", canaryRounds(14, 2, 1)[1:], results.Pass},
		{"always slow", measure.FileSync, "disk.write p99 < 10ms", canaryRounds(14, 13, 1)[1:], results.Warn},
		{"mostly slow", measure.FileSync, "disk.write p99 < 10ms", canaryRounds(14, 10, 1)[1:], results.Warn},
		{"never slow, clock stepped back", measure.FileSync, "disk.write p99 < 10ms", clockStep, results.Pass},
		{"slow under CPU contention: undecided", measure.FileSync, "disk.write p99 < 10ms", stolen, results.Warn},
		{"CPU contention with a fast device", measure.FileSync, "disk.write p99 < 10ms", withDevice(.0005), results.Pass},
		{"CPU contention without wait timestamps: undecided", measure.FileSync, "disk.write p99 < 10ms", untimed, results.Warn},
		{"CPU contention with a slow device: undecided", measure.FileSync, "disk.write p99 < 10ms", withDevice(.02), results.Warn},
		{"slow for 1 s of 60 at 30% coverage: undecided", measure.FileSync, "disk.write p99 < 10ms", canaryRounds(60, 1, .3), results.Warn},
		{"median, slow a third of the time", measure.FileSync, "disk.write p50 < 10ms", canaryRounds(14, 5, 1), results.Pass},
		{"median, mostly slow: undecided", measure.FileSync, "disk.write p50 < 10ms", canaryRounds(14, 12, 1), results.Inconclusive},
		{"median, stalled a fifth of the time", measure.FileSync, "disk.write p50 < 10ms", stalls, results.Pass},
		{"not an fsync metric", measure.Latency, "disk.write p99 < 10ms", canaryRounds(14, 2, 1), results.Pass},
		{"no canary data", measure.FileSync, "disk.write p99 < 10ms", nil, results.Pass},
	} {
		run := withCanary(runOf(t, times(5, latencies(ops(1000, ms))), tt.threshold), tt.canary)
		run.Steps[0].Measurements[0].Kind = tt.kind
		f := Run(run).Findings[0]
		if f.Status != tt.want || f.Name != tt.threshold || f.Undecided != strings.HasSuffix(tt.name, "undecided") {
			t.Errorf("%s: %s of %s: %s, undecided %v (%s), want %s", tt.name, f.Name, f.Step, f.Status, f.Undecided, f.Reason(), tt.want)
		}
		if tt.want != results.Pass && !strings.Contains(f.Reason(), "between steps") {
			t.Errorf("%s: reason %q does not mention the canary's writes", tt.name, f.Reason())
		}
	}
}

// canaryRounds returns n rounds, one per second, each lasting elapsed seconds. Rounds 1 to slow have
// writes of 50 ms, the others of 2 ms.
func canaryRounds(n, slow int, elapsed float64) (rounds []measure.Round) {
	for i := range n {
		took := 2 * ms
		if 0 < i && i <= slow {
			took = 50 * ms
		}
		r := latencies(ops(50, took))
		r.Start, r.Elapsed = started.Add(time.Duration(i)*time.Second), elapsed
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

// Three fsyncs cannot decide a median, and the canary confirms only what they suggest.
func TestCanaryMedianNeedsBoth(t *testing.T) {
	for own, canary := range map[time.Duration]time.Duration{400 * ms: ms, ms: 400 * ms} {
		run := withCanary(runOf(t, times(3, latencies(ops(1, own))), "disk.write p50 < 150ms"), times(10, latencies(ops(20, canary))))
		if got := Run(run).Status; got != results.Inconclusive {
			t.Errorf("fsyncs of %v, canary writes of %v: status = %v, want inconclusive", own, canary, got)
		}
	}
}
