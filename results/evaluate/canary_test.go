package evaluate

import (
	"slices"
	"strings"
	"testing"
	"time"

	"storebench/results"
	"storebench/results/measure"
)

// TestBetween: a volume that is slow only while no step measures it has slow flushes all the same. Where they are
// too few to matter had the volume been fast in all other time, or where a lack of CPU may explain them, they are a doubt.
func TestBetween(t *testing.T) {
	// laps are those of a canary, of which so many after the first say that each write took 50 ms.
	laps := func(all, slow int, looked float64) (rounds []measure.Round) {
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
	stolen := laps(14, 2, 1)
	for i := 1; i <= 2; i++ {
		held := &measure.Withheld{Start: stolen[i].Start, Width: .1, Seen: []string{"steal"}}
		for slice := range 10 {
			held.Slices = append(held.Slices, measure.WithheldSlice{Index: slice, Steal: .09})
		}
		stolen[i].Context = measure.Context{CPU: &measure.CPU{Steal: .9, Busy: 1}, Withheld: held}
	}
	// seen is the same with a device that took so long for a request just then.
	seen := func(request float64) []measure.Round {
		rounds := slices.Clone(stolen)
		for i := range rounds {
			c := &rounds[i].Context
			c.Device = &measure.Device{Name: "sda"}
			if c.Withheld == nil {
				c.Withheld = &measure.Withheld{Start: rounds[i].Start, Width: .1, Seen: []string{"steal"}}
			} else {
				held := *c.Withheld
				held.Slices, c.Withheld = slices.Clone(held.Slices), &held
				for j := range held.Slices {
					held.Slices[j].Request = request
				}
			}
		}
		return rounds
	}
	unseen := seen(.0005)
	for i := range unseen {
		unseen[i].Context.Withheld = nil
	}
	stalls := laps(28, 0, .1) // of 1.5 s, in which it sees more than in all other seconds
	for i := 3; i < len(stalls); i += 7 {
		stalls[i].Distribution, stalls[i].Elapsed = latencies(ops(750, 750*ms)).Distribution, 1.5
	}
	setBack := laps(14, 0, 1) // the machine's clock, by an hour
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
		{"slow for two of 14 seconds", measure.FileSync, "disk.write p99 < 10ms", laps(14, 2, 1), results.Warn},
		{"never slow", measure.FileSync, "disk.write p99 < 10ms", laps(14, 0, 1), results.Pass},
		{"slow at first, as blocks are that nobody used before", measure.FileSync, "disk.write p99 < 10ms", laps(14, 2, 1)[1:], results.Pass},
		{"slow all of the time, as no first use is", measure.FileSync, "disk.write p99 < 10ms", laps(14, 13, 1)[1:], results.Warn},
		{"slow for most of the time", measure.FileSync, "disk.write p99 < 10ms", laps(14, 10, 1)[1:], results.Warn},
		{"never slow, and the clock was set back", measure.FileSync, "disk.write p99 < 10ms", setBack, results.Pass},
		{"slow while CPUs were missing: open", measure.FileSync, "disk.write p99 < 10ms", stolen, results.Warn},
		{"the same, and the device was fast", measure.FileSync, "disk.write p99 < 10ms", seen(.0005), results.Pass},
		{"the same, and nobody saw when they were missing: open", measure.FileSync, "disk.write p99 < 10ms", unseen, results.Warn},
		{"the same, and the device was slow: open", measure.FileSync, "disk.write p99 < 10ms", seen(.02), results.Warn},
		{"slow for a second of 60, looked at for a third of the time: open", measure.FileSync, "disk.write p99 < 10ms", laps(60, 1, .3), results.Warn},
		{"a median, slow for a third of the time", measure.FileSync, "disk.write p50 < 10ms", laps(14, 5, 1), results.Pass},
		{"a median, slow for most of the time: open", measure.FileSync, "disk.write p50 < 10ms", laps(14, 12, 1), results.Inconclusive},
		{"a median, and stalls in a fifth of the time", measure.FileSync, "disk.write p50 < 10ms", stalls, results.Pass},
		{"no flushes", measure.Latency, "disk.write p99 < 10ms", laps(14, 2, 1), results.Pass},
		{"nobody watched", measure.FileSync, "disk.write p99 < 10ms", nil, results.Pass},
	} {
		run := runOf(t, times(5, latencies(ops(1000, ms))), tt.limit)
		run.Steps[0].Measurements[0].Kind = tt.kind
		run.Steps = append(run.Steps, results.Step{Name: "canary", Probe: "canary", Beside: true, Measurements: []measure.Measurement{
			{Metric: "write", Unit: measure.Seconds, Kind: measure.Watch, Rounds: tt.watch},
		}})
		f := Run(run).Findings[0]
		if f.Status != tt.want || f.Name != tt.limit || f.Step != "disk" || f.Undecided != strings.HasSuffix(tt.name, "open") {
			t.Errorf("%s: %s of %s: %s, undecided %v (%s), want %s", tt.name, f.Name, f.Step, f.Status, f.Undecided, f.Reason(), tt.want)
		}
		if tt.want != results.Pass && !strings.Contains(f.Reason(), "between the measurements") {
			t.Errorf("%s: the reason does not say when: %s", tt.name, f.Reason())
		}
	}
}

// TestSeconded: three flushes of 400 ms decide no median. With a canary that waited as long they do.
func TestSeconded(t *testing.T) {
	for _, tt := range []struct {
		own, canary time.Duration
		want        results.Status
	}{{400 * ms, 400 * ms, results.Fail}, {400 * ms, ms, results.Inconclusive}, {ms, 400 * ms, results.Inconclusive}} {
		run := runOf(t, times(3, latencies(ops(1, tt.own))), "disk.write p50 < 150ms")
		run.Steps[0].Measurements[0].Kind = measure.FileSync
		run.Steps = append(run.Steps, results.Step{Name: "canary", Probe: "canary", Beside: true, Measurements: []measure.Measurement{
			{Metric: "write", Unit: measure.Seconds, Kind: measure.Watch, Rounds: times(10, latencies(ops(20, tt.canary)))},
		}})
		if v := Run(run); v.Status != tt.want {
			t.Errorf("flushes of %v, a canary's of %v: %s, want %s", tt.own, tt.canary, v.Status, tt.want)
		}
	}
}
