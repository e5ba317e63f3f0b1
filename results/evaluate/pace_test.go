package evaluate

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"storebench/results"
	"storebench/results/measure"
)

// paced is a run of one step with rounds of 1 s, 10 s apart, whose operations
// take what latency says of the seconds since the start of the run and of the
// round.
func paced(t *testing.T, rounds int, latency func(run, round float64) time.Duration) *results.Run {
	t.Helper()
	var all []measure.Round
	begin := time.Date(2026, 1, 2, 3, 4, 0, 0, time.UTC)
	for i := range rounds {
		recorder, start := measure.NewRecorder(1, time.Second), float64(10*i)
		at := time.Duration(0)
		for at < time.Second {
			took := latency(start+at.Seconds(), at.Seconds())
			at += took
			recorder.Shard(0).Record(at, took)
		}
		all = append(all, measure.Round{
			Start: begin.Add(time.Duration(start) * time.Second), Elapsed: at.Seconds(), Distribution: recorder.Distribution(),
		})
	}
	run := runOf(t, all, "disk.write p50 < 10s")
	run.Started = begin
	return run
}

func TestPace(t *testing.T) {
	fast, slow := 2*ms, 12*ms
	slowDuring := func(slowFrom, slowTo float64) func(run, _ float64) time.Duration {
		return func(run, _ float64) time.Duration {
			if run >= slowFrom && run < slowTo {
				return slow
			}
			return fast
		}
	}
	const for5 = 100.0
	tests := []struct {
		name    string
		latency func(run, round float64) time.Duration
		says    string // a part of the reason; empty: no finding
	}{
		{"even", slowDuring(for5, for5), ""},
		{"a credit that ends between rounds", slowDuring(15, for5), "write of disk got 6 times slower at 03:04:20 UTC, 20 s into the run"},
		{"a credit that ends in a round", slowDuring(20.5, for5), "20 s into the run"},
		{"a credit that ends in the last round is one step's alone", slowDuring(40.5, for5), ""},
		{"a stall of one round", slowDuring(20, 25), ""},
		{"slow at first", slowDuring(0, 15), ""},
		{"slower, but not by much", func(run, _ float64) time.Duration {
			if run > 15 {
				return 2 * fast
			}
			return fast
		}, ""},
		{"much slower, and still in no time", func(run, _ float64) time.Duration {
			if run > 15 {
				return 900 * time.Microsecond
			}
			return 100 * time.Microsecond
		}, ""},
		{"a credit that fills up between rounds", func(_, round float64) time.Duration {
			if round > 0.4 {
				return slow
			}
			return fast
		}, "0.4 s into each round"},
		{"a round that ends while a long operation is under way", func(_, round float64) time.Duration {
			if round > 0.997 {
				return slow
			}
			return fast
		}, ""},
		{"what is quicker but for the last tenth of a second", func(_, round float64) time.Duration {
			if round > 0.9 {
				return slow
			}
			return fast
		}, ""},
		{"a credit that fills up a little between rounds", func(run, round float64) time.Duration {
			if run > 15 && round > 0.2 {
				return slow
			}
			return fast
		}, "and stayed so"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			v := Run(paced(t, 5, tt.latency))
			reason := ""
			for _, f := range v.Findings {
				if f.Name == "the volume keeps its pace" {
					reason = f.Reason()
				}
			}
			if (reason != "") != (tt.says != "") || !strings.Contains(reason, tt.says) {
				t.Errorf("reason %q, want %q", reason, tt.says)
			}
			if want := map[bool]results.Status{true: results.Pass, false: results.Warn}[tt.says == ""]; v.Status != want {
				t.Errorf("verdict %s, want %s", v.Status, want)
			}
		})
	}
}

// What is slow while the machine lacks CPUs is no volume's change of pace. Nor is one slow round
// where nothing is known of those after it.
func TestPaceOfAStarvedMachine(t *testing.T) {
	for name, tt := range map[string]struct {
		until   float64 // from 15 s on it is slow
		starved int     // from this round on
	}{"slow in the starved rounds": {100, 2}, "slow in one round before them": {25, 3}} {
		t.Run(name, func(t *testing.T) {
			run := paced(t, 5, func(run, _ float64) time.Duration {
				if run > 15 && run < tt.until {
					return 12 * ms
				}
				return 2 * ms
			})
			rounds := run.Steps[0].Measurements[0].Rounds
			for i := tt.starved; i < len(rounds); i++ {
				rounds[i].Context.CPU = &measure.CPU{Steal: 0.4}
			}
			if v := Run(run); v.Status != results.Pass {
				t.Errorf("verdict %s, want pass: %v", v.Status, v.Findings)
			}
		})
	}
}

// A rate that is given hides what the volume could do, and so do the steps beside which a canary writes.
func TestPaceOfWhatOthersSet(t *testing.T) {
	for name, set := range map[string]func(*results.Step){
		"a given rate": func(s *results.Step) { s.Loop = measure.AtRate }, "a canary": func(s *results.Step) { s.Beside = true },
	} {
		run := paced(t, 5, func(run, _ float64) time.Duration {
			if run > 15 {
				return 12 * ms
			}
			return 2 * ms
		})
		set(&run.Steps[0])
		if v := Run(run); v.Status != results.Pass {
			t.Errorf("%s: verdict %s, want pass: %v", name, v.Status, v.Findings)
		}
	}
}

// TestPaceAfterwards: a server runs for longer than a burst credit lasts, so what comes after the change
// must keep the limits, though the whole run does.
func TestPaceAfterwards(t *testing.T) {
	for text, want := range map[string]results.Status{"disk.write p50 < 10ms": results.Fail, "disk.write p50 < 20ms": results.Warn} {
		run := paced(t, 5, func(run, _ float64) time.Duration {
			if run > 25 {
				return 12 * ms
			}
			return 2 * ms
		})
		run.Profile.Limits = runOf(t, nil, text).Profile.Limits
		certain, _ := EarlyFailure(run, run.Steps[0])
		if v := Run(run); v.Status != want || certain != nil {
			t.Errorf("%s: %s, want %s; certain: %v", text, v.Status, want, certain)
		}
	}
}

// Of a long run only some moments are tried as the change. The one that is told is slow all the same, and not the
// end of the round before.
func TestPaceOfALongRun(t *testing.T) {
	for _, slowFrom := range []float64{200, 210, 220} {
		run := paced(t, 41, func(run, _ float64) time.Duration {
			if run >= slowFrom {
				return 12 * ms
			}
			return 2 * ms
		})
		if f, want := pace(run), fmt.Sprintf(" %.0f s into the run", slowFrom); len(f) != 1 || !strings.Contains(f[0].Reason(), want) {
			t.Errorf("findings %v, want one with %q", f, want)
		}
	}
}
