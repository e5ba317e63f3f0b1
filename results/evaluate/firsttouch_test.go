package evaluate

import (
	"testing"
	"time"

	"storebench/results"
	"storebench/results/measure"
)

func TestFirstTouch(t *testing.T) {
	round := func(d time.Duration) measure.Round { return latencies(ops(100, d)) }
	rounds := func(all ...time.Duration) (rs []measure.Round) {
		for _, d := range all {
			rs = append(rs, round(d))
		}
		return rs
	}
	tests := []struct {
		name   string
		rounds []measure.Round
		want   bool
	}{
		{"slow at first", rounds(20*ms, 2*ms, 2100*time.Microsecond, 1900*time.Microsecond, 2*ms), true},
		{"the same throughout", rounds(2*ms, 2*ms, 2100*time.Microsecond, 1900*time.Microsecond, 2*ms), false},
		{"fast at first", rounds(1*ms, 20*ms, 21*ms, 19*ms, 20*ms), false},
		{"slower at first, and so are others", rounds(20*ms, 2*ms, 15*ms, 3*ms, 9*ms), false},
		{"a little slower than rounds that hardly differ", rounds(2400*time.Microsecond, 2*ms, 2*ms, 2*ms, 2*ms), false},
		{"too few later rounds to have a noise", rounds(20*ms, 2*ms, 2*ms), false},
		{"a round without operations", append(rounds(20*ms, 2*ms, 2*ms, 2*ms), latencies()), false},
		{"values", values(20, 2, 2, 2, 2), false},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			run := runOf(t, tt.rounds, "disk.write max < 1h")
			got := Run(run).FirstTouch
			if (len(got) == 1) != tt.want || len(got) > 1 {
				t.Fatalf("%+v, want one: %v", got, tt.want)
			}
			if !tt.want {
				return
			}
			if f := got[0]; f.Step != "disk" || f.Metric != "write" || f.First < .0195 || f.First > .0205 || f.Later < .0019 || f.Later > .0021 || f.Most <= f.Later || f.Most >= f.First {
				t.Errorf("%+v", f)
			}
		})
	}
}

// TestFirstTouchAndMaximum: what only the first use of blocks made long does not fail a volume, and a stall
// in the first round does. The canary tells them apart.
func TestFirstTouchAndMaximum(t *testing.T) {
	restart := func(first time.Duration) (rs []measure.Round) {
		for _, d := range []time.Duration{first, 1900 * ms, 2000 * ms, 2100 * ms, 2000 * ms} {
			rs = append(rs, latencies(ops(1, d)))
		}
		return rs
	}
	stalled := func(rounds []measure.Round) []measure.Round {
		rounds[0] = latencies(ops(500, 2*ms), ops(1, 12*time.Second))
		return rounds
	}
	slower := append([]measure.Round{latencies(ops(500, 3*ms), ops(1, 16*time.Second))}, times(4, latencies(ops(500, 1900*time.Microsecond)))...)
	failed := restart(6 * time.Second)
	failed[0].Distribution.Failed++
	seen := &measure.Device{Name: "vdb", Writes: 21, Flushes: 21}
	for _, tt := range []struct {
		name   string
		rounds []measure.Round
		canary time.Duration   // its longest write; 0 is none
		device *measure.Device // as the canary saw it
		want   results.Status
	}{
		{"many slow reads", restart(12 * time.Second), 110 * ms, seen, results.Pass},
		{"the volume stood still", restart(12 * time.Second), 9 * time.Second, seen, results.Fail},
		{"nobody watched", restart(12 * time.Second), 0, nil, results.Fail},
		{"the canary looks away while a step measures, for it sees no device", restart(12 * time.Second), 110 * ms, nil, results.Fail},
		{"nor does it see one that counts nothing", restart(12 * time.Second), 110 * ms, &measure.Device{Name: "dm-0"}, results.Fail},
		{"one slow operation of many", stalled(restart(0)), 110 * ms, seen, results.Fail},
		{"one slow operation of many that were a little slower", slower, 110 * ms, seen, results.Fail},
		{"an operation failed", failed, 110 * ms, seen, results.Fail},
		{"slow later, too", append(restart(12*time.Second), latencies(ops(1, 11*time.Second))), 110 * ms, seen, results.Fail},
	} {
		run := runOf(t, tt.rounds, "disk.write max < 10s")
		if tt.canary > 0 {
			run.Steps = append(run.Steps, results.Step{Name: "canary", Probe: "canary", Beside: true, Measurements: []measure.Measurement{
				{Metric: "write", Unit: measure.Seconds, Rounds: []measure.Round{
					around(latencies(ops(20, 5*ms), ops(1, tt.canary)), measure.Context{Device: tt.device}),
				}},
			}})
		}
		if f := Run(run).Findings[0]; f.Status != tt.want {
			t.Errorf("%s: %s (%s), want %s", tt.name, f.Status, f.Reason(), tt.want)
		}
	}
}
