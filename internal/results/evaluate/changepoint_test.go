package evaluate

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/results/measure"
	"storebench/internal/testutil/runtest"
	"storebench/internal/text/units"
)

// closedLoopRun returns a run with closed-loop rounds of 1 s, 10 s apart. latency takes the seconds
// since the start of the run and of the round.
func closedLoopRun(t *testing.T, rounds int, latency func(run, round float64) time.Duration) *results.Run {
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
		syncs := measure.Latency(metrics.Fsync, recorder.Distribution())
		all = append(all, measure.NewRound(begin.Add(units.FromSeconds(start)), at, measure.SystemStats{}, syncs))
	}
	run := runOf(t, all, "fsync.p50 < 10s")
	run.Started = begin
	return run
}

// soakRun returns a soak run with one round per minute and the autocorrelated noise of a shared disk.
func soakRun(t *testing.T, minutes int, seed uint64, latency func(minute float64) time.Duration) *results.Run {
	t.Helper()
	rng := rand.New(rand.NewPCG(seed, 7))
	begin := time.Date(2026, 1, 2, 3, 0, 0, 0, time.UTC)
	var all []measure.Round
	var traffic []results.Traffic
	noise := 0.0
	for i := range minutes {
		noise = 0.7*noise + 0.3*rng.NormFloat64()
		distribution := runtest.Record(func(shard *measure.Shard) {
			for n := range 100 {
				at := float64(n) / 10
				took := time.Duration(float64(latency(float64(i)+at/60)) * math.Exp(noise+0.4*rng.NormFloat64()))
				shard.Record(time.Duration(at*float64(time.Second))+took, took)
			}
		})
		start := begin.Add(time.Duration(i) * time.Minute)
		writes := measure.Latency(metrics.BlockWrite, distribution)
		all = append(all, measure.NewRound(start, 10*time.Second, measure.SystemStats{}, writes))
		traffic = append(traffic, results.Traffic{At: float64(60 * (i + 1)), Operations: uint64(1000 * (i + 1)), Bytes: uint64(i+1) << 20})
	}
	run := thresholdRun(t, "block_write.p90 < 100ms", all)
	run.Started, run.Ended, run.Traffic = begin, begin.Add(time.Duration(minutes)*time.Minute), traffic
	run.Profile.Soak = true
	return run
}

// slowDuring returns a latency function that yields slow in [begin, end), and otherwise 2 ms.
func slowDuring(slow time.Duration, begin, end float64) func(float64) time.Duration {
	return func(minute float64) time.Duration {
		if begin <= minute && minute < end {
			return slow
		}
		return 2 * ms
	}
}

// never is a time after the end of any test run.
const never = 1e9

// slowBetween returns a latency function for closedLoopRun: 12 ms between two seconds of the run, and otherwise 2 ms.
func slowBetween(begin, end float64) func(run, round float64) time.Duration {
	return func(run, _ float64) time.Duration { return slowDuring(12*ms, begin, end)(run) }
}

func TestChangePointInShortRun(t *testing.T) {
	inRound := func(begin float64) func(_, round float64) time.Duration {
		return func(_, round float64) time.Duration { return slowDuring(12*ms, begin, never)(round) }
	}
	measuring := func(metric metrics.Metric) func(*results.Run) {
		return func(run *results.Run) {
			run.Steps[0].Metrics[0], run.Thresholds[0].Metric = metric, metric
			for _, r := range run.Rounds {
				r.Measurements[0].Metric = metric
			}
		}
	}
	steal := func(fractions ...float64) func(*results.Run) {
		return func(run *results.Run) {
			for i, fraction := range fractions {
				run.Rounds[i].System.CPU = &measure.CPU{Steal: fraction}
			}
		}
	}
	for _, tt := range []struct {
		name    string
		latency func(run, round float64) time.Duration
		change  func(*results.Run)
		at      float64 // second; 0 if there is no change point
	}{
		{"between rounds", slowBetween(15, never), nil, 15},
		{"within a round", slowBetween(20.5, never), nil, 20.5},
		{"the credit refills between rounds", inRound(.4), nil, 0},
		{"the credit partly refills", func(run, round float64) time.Duration {
			return min(slowBetween(15, never)(run, 0), inRound(.2)(0, round))
		}, nil, 20},
		{"under constant CPU contention", slowBetween(15, never), steal(.3, .3, .3, .3, .3), 15},
		{"in the last round of two steps", slowBetween(35, never), func(run *results.Run) {
			other := closedLoopRun(t, 5, slowBetween(35, never))
			measuring(metrics.DirSync)(other)
			runtest.AddStep(run, "dir-sync", other.Rounds...)
		}, 35},

		{"in the last round of one step", slowBetween(35, never), nil, 0},
		{"one slow round", slowBetween(20, 25), nil, 0},
		{"slow at first", slowBetween(0, 15), nil, 0},
		{"only twice as slow", func(run, _ float64) time.Duration { return slowDuring(4*ms, 15, never)(run) }, nil, 0},
		{"under a millisecond", func(run, _ float64) time.Duration { return slowDuring(18*ms, 15, never)(run) / 20 }, nil, 0},
		{"open loop", slowBetween(15, never), measuring(metrics.BlockWrite), 0},
		{"the canary", slowBetween(15, never), measuring(metrics.IOStall), 0},
	} {
		run, want := closedLoopRun(t, 5, tt.latency), results.Pass
		if tt.change != nil {
			tt.change(run)
		}
		if tt.at != 0 {
			want = results.Warn
		}
		v := Run(run)
		slowdown := slowdownFinding(v).Slowdown
		switch {
		case v.MeasuredStatus() != want:
			t.Errorf("%s: %v (%+v), want %v", tt.name, v.MeasuredStatus(), slowdown, want)
		case tt.at == 0:
		case slowdown == nil || math.Abs(slowdown.At-tt.at) > 1:
			t.Errorf("%s: %+v, want a slowdown at %v s", tt.name, slowdown, tt.at)
		}
	}
}

// slowdownFinding returns the finding of RuleSlowdown, or the zero value.
func slowdownFinding(v Verdict) Finding {
	for _, f := range v.Findings {
		if f.Rule == RuleSlowdown {
			return f
		}
	}
	return Finding{}
}

func TestChangePointInSoak(t *testing.T) {
	for _, tt := range []struct {
		name    string
		minutes int
		latency func(float64) time.Duration
		at      float64 // minute; 0 if there is no change point
		want    results.Status
	}{
		{"one hour", 60, slowDuring(20*ms, 40, never), 40, results.Warn},
		{"half an hour", 30, slowDuring(20*ms, 20, never), 20, results.Warn},
		{"only the last 40 minutes of six hours fail", 360, slowDuring(98*ms, 320, never), 320, results.Fail},
		{"a stall at the end", 60, slowDuring(3*time.Second, 58, never), 0, 0},
		{"a stall every ten minutes", 60, func(minute float64) time.Duration { return slowDuring(3*time.Second, 9, 10)(math.Mod(minute, 10)) }, 0, 0},
		{"a backup that ends", 120, slowDuring(40*ms, 50, 70), 0, 0},
		{"only twice as slow", 60, slowDuring(4*ms, 30, never), 0, 0},
	} {
		run := soakRun(t, tt.minutes, 1, tt.latency)
		f := slowdownFinding(Run(run))
		switch p := f.Slowdown; {
		case (p == nil) != (tt.at == 0):
			t.Errorf("%s: change point %+v", tt.name, p)
		case p == nil:
		case math.Abs(p.At/60-tt.at) > 1 || math.Abs(float64(p.Traffic.Operations)/1000-tt.at) > 1:
			t.Errorf("%s: at %.0f s after %+v", tt.name, p.At, p.Traffic)
		case f.Outcome.Status() != tt.want || (len(p.Failures) > 0) != (tt.want == fail):
			t.Errorf("%s: %v with %d failures, want %v", tt.name, f.Outcome, len(p.Failures), tt.want)
		}
	}
}

func TestChangePointFalseAlarms(t *testing.T) {
	alarms := 0
	for seed := range uint64(100) {
		if _, found := findSlowdown(soakRun(t, 30, seed, slowDuring(0, never, never))); found {
			alarms++
		}
	}
	if alarms > 1 {
		t.Errorf("%d change points in 100 runs of noise", alarms)
	}
}

// A slowdown that CPU contention can explain is neither blamed on the volume nor passed.
func TestSlowdownUnderCPUContention(t *testing.T) {
	for _, steal := range [][]float64{{0, 0, .4, .4, .4}, {.6, .6, .96, .96, .96}} {
		run := closedLoopRun(t, 5, slowBetween(15, never))
		for i := range run.Rounds {
			run.Rounds[i].System.CPU = &measure.CPU{Steal: steal[i]}
		}
		problems := Run(run).Problems()
		if len(problems) != 1 || problems[0].Outcome != Undecided || !problems[0].LimitedByCPUs() {
			t.Errorf("steal time %v: %+v, want an undecided slowdown", steal, problems)
		}
	}
}

// Beside two busy loops, the fsync latency of a healthy volume rose from 0.5 to 2.4 ms.
func TestSlowdownWithinSchedulerTick(t *testing.T) {
	latency := func(run, round float64) time.Duration { return slowBetween(15, never)(run, round) / 5 }
	for steal, want := range map[float64]Outcome{0: Warned, .25: Undecided} {
		run := closedLoopRun(t, 5, latency)
		for i := range run.Rounds {
			run.Rounds[i].System.CPU = &measure.CPU{Steal: steal}
		}
		problems := Run(run).Problems()
		if len(problems) != 1 || problems[0].Outcome != want {
			t.Errorf("constant steal time of %v: %+v, want one slowdown that is %v", steal, problems, want)
		}
	}
}

// The volume may recover, so a change point must not end a run early.
func TestChangePointIsNoEarlyFailure(t *testing.T) {
	run := closedLoopRun(t, 5, slowBetween(25, never))
	run.Thresholds = runOf(t, nil, "fsync.p50 < 10ms").Thresholds
	if failure, _ := CertainFailure(run.Whole()); failure || Run(run).Status != results.Fail {
		t.Errorf("early failure %v, verdict %v; want none, fail", failure, Run(run).Status)
	}
}

// Two 30-minute recordings on a very busy machine, reduced to one step. The simulated disk
// (credit 41000 then iops 100) reported when its credit ran out.
func TestChangePointInRecordedSoaks(t *testing.T) {
	const credit = 41000
	for name, at := range map[string]float64{"credit-1349s": 1349, "credit-1057s": 1057} {
		s, found := findSlowdown(runtest.Read(t, "testdata/"+name+".json.zst"))
		if !found || math.Abs(s.At/at-1) > .05 || math.Abs(float64(s.Traffic.Operations)/credit-1) > .1 {
			t.Errorf("%s: change point at %.0f s after %+v", name, s.At, s.Traffic)
		}
	}
}
