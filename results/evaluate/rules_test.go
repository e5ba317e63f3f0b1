package evaluate

import (
	"slices"
	"testing"
	"time"

	"storebench/results"
	"storebench/results/measure"
	"storebench/results/system"
)

// scenario is a run whose verdict depends on one rule.
type scenario struct {
	run           *results.Run
	with, without results.Status
}

// TestRules evaluates the scenario of each confounder and run rule with and without the rule.
func TestRules(t *testing.T) {
	const pass, warn, inconclusive, fail = results.Pass, results.Warn, results.Inconclusive, results.Fail
	const p99 = "disk.write p99 < 10ms"
	fast := func() measure.Round { return latencies(ops(1000, ms)) }
	edit := func(run *results.Run, change func(*results.Run)) *results.Run { change(run); return run }
	healthy := func(change func(*results.Run)) *results.Run { return edit(runOf(t, times(3, fast()), p99), change) }
	repeat := func(r measure.Round, c measure.Context, threshold string) *results.Run {
		return runOf(t, times(3, withContext(r, c)), threshold)
	}
	scenarios := map[string]scenario{
		"CPU contention":  {runOf(t, times(3, contendedRound(5, 10, 20*ms, 0, 0)), p99), pass, fail},
		"warm page cache": {repeat(fast(), measure.Context{Cache: &measure.Cache{Pages: 10, Resident: 3}}, p99), inconclusive, pass},
		"files cached with metadata": {repeat(latencies(ops(2, 900*ms)), measure.Context{
			Cache: &measure.Cache{Pages: 100, InMetadata: 600}, Device: &measure.Device{Reads: 32, ReadSeconds: .5},
		}, "disk.write max < 10s"), inconclusive, pass},
		"missing rounds":     {runOf(t, []measure.Round{fast(), latencies(), fast()}, p99), inconclusive, pass},
		"histogram overflow": {runOf(t, times(3, withLost(fast(), func(d *measure.Distribution) { d.Clamped = 1 })), p99), inconclusive, pass},
		"growing backlog":    {openLoopRun(t, func(due time.Duration) time.Duration { return due }), inconclusive, pass},
		// Only the request for more rounds differs.
		"short timeout": {runOf(t, times(3, withLost(fast(), func(d *measure.Distribution) { d.Censor(1, 4, 1) })), "disk.write max < 10s"), inconclusive, inconclusive},
		"host shortage": {repeat(latencies(ops(1000, 50*ms)), measure.Context{Pressure: &measure.Pressure{Memory: .6}}, p99), inconclusive, fail},
		"hang": {edit(runOf(t, times(3, fast()), "disk.write max < 2s"), func(run *results.Run) {
			run.Steps[0].Measurements[0].Kind, run.Incidents = measure.Canary, []results.Incident{{Kind: results.Stalled}}
		}), fail, fail},
		"canary tail":   {withCanary(runOf(t, times(5, fast()), p99), canaryRounds(14, 2, 1)), warn, pass},
		"canary median": {withCanary(runOf(t, times(3, latencies(ops(1, 400*ms))), "disk.write p50 < 150ms"), times(10, latencies(ops(20, 400*ms)))), fail, inconclusive},

		"durability":   {healthy(func(run *results.Run) { run.Volume.Durability.State = system.NotDurable }), fail, pass},
		"incidents":    {healthy(func(run *results.Run) { run.Incidents = []results.Incident{{Kind: results.VolumeError}} }), fail, pass},
		"no-op fsync":  {syncRun(t, 2*time.Microsecond, 8*time.Microsecond), warn, pass},
		"change point": {closedLoopRun(t, 5, slowBetween(15, never)), warn, pass},
		"space":        {healthy(func(run *results.Run) { run.Profile.Workload.Stored, run.Volume.SizeBytes = 1<<30, 1<<30 }), fail, pass},
	}
	for _, name := range ruleNames() {
		s, ok := scenarios[name]
		if delete(scenarios, name); !ok {
			t.Errorf("rule %q has no scenario", name)
			continue
		}
		with, without := Run(s.run), withoutRule(name).run(s.run)
		if with.Status != s.with || without.Status != s.without {
			t.Errorf("%s: %v with the rule and %v without, want %v and %v", name, with.Status, without.Status, s.with, s.without)
		}
		threshold := func(v results.Verdict) results.Finding {
			return v.Findings[slices.IndexFunc(v.Findings, func(f results.Finding) bool { return f.Threshold != nil })]
		}
		if a, b := threshold(with), threshold(without); with.Status == without.Status && a.Status == b.Status && a.Undecided == b.Undecided {
			t.Errorf("%s: the rule has no effect on its scenario", name)
		}
		isConfounder := slices.ContainsFunc(confounders, func(c confounder) bool { return c.name == name })
		if got := threshold(with).Confounders; isConfounder && !slices.Equal(got, []string{name}) {
			t.Errorf("%s: the finding names the confounders %q", name, got)
		}
	}
	for name := range scenarios {
		t.Errorf("scenario %q has no rule", name)
	}
}

func ruleNames() (names []string) {
	for _, c := range confounders {
		names = append(names, c.name)
	}
	for _, r := range runRules {
		names = append(names, r.name)
	}
	return names
}

// withoutRule returns an evaluator with the named confounder or run rule disabled.
func withoutRule(name string) evaluator {
	e := newEvaluator(measure.Final)
	e.confounders = slices.DeleteFunc(slices.Clone(confounders), func(c confounder) bool { return c.name == name })
	e.runRules = slices.DeleteFunc(slices.Clone(runRules), func(r runRule) bool { return r.name == name })
	return e
}

// openLoopRun returns a run at 1,000 operations per second whose latency depends on when they are due.
func openLoopRun(t *testing.T, latency func(due time.Duration) time.Duration) *results.Run {
	const roundDuration = 1400 * ms
	recorder := measure.NewRecorder(1, 2*roundDuration)
	for due := time.Duration(0); due < roundDuration; due += ms {
		recorder.Shard(0).Record(due+latency(due), latency(due))
	}
	run := runOf(t, times(3, measure.Round{Elapsed: (roundDuration + latency(roundDuration)).Seconds(), Distribution: recorder.Distribution()}), "disk.write max < 2s")
	run.Steps[0].Loop = measure.OpenLoop
	return run
}

func TestGrowingBacklog(t *testing.T) {
	for _, tt := range []struct {
		name    string
		latency func(due time.Duration) time.Duration
		want    results.Status
	}{
		{"10% overload", func(due time.Duration) time.Duration { return 70*ms + due/10 }, results.Inconclusive},
		{"slow but steady", func(time.Duration) time.Duration { return 300 * ms }, results.Pass},
		{"slow at first", func(due time.Duration) time.Duration { return max(ms, 200*ms-due/2) }, results.Pass},
		{"slow at the end", func(due time.Duration) time.Duration { return max(ms, due-1200*ms) }, results.Pass},
	} {
		if f := Run(openLoopRun(t, tt.latency)).Findings[0]; f.Status != tt.want {
			t.Errorf("%s: %v (%s), want %v", tt.name, f.Status, f.Reason(), tt.want)
		}
	}
}
