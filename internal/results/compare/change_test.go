package compare

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/results/measure"
	"storebench/internal/testutil/runtest"
	"storebench/internal/text/units"
)

func TestRule(t *testing.T) {
	const ms = 1e-3
	fsync := Value{ID: "fsync.p50", Unit: units.Seconds, Harmless: harmlessMedian}
	tail := Value{ID: "block_write.p99", Unit: units.Seconds, Harmless: harmlessTail, Tail: true}
	iops := Value{ID: "write_iops", Unit: units.PerSecond, Harmless: 20_000}
	one := func(x float64) []float64 { return []float64{x} }
	for _, test := range []struct {
		name      string
		metric    Value
		baseline  []float64
		now       float64
		threshold *float64
		want      results.ChangeOutcome
	}{
		{"unchanged", iops, one(3000), 2500, nil, results.WithinNoise},
		{"more IOPS", iops, one(3000), 4000, nil, results.Better},
		{"just over half the IOPS", iops, one(3000), 1510, nil, results.Worse},
		{"half the IOPS", iops, one(3000), 1500, nil, results.Regressed},
		{"no IOPS", iops, one(3000), 0, nil, results.Regressed},
		{"IOPS that are still ample", iops, one(200_000), 21_000, nil, results.Worse},
		{"IOPS that are no longer ample", iops, one(200_000), 19_000, nil, results.Regressed},
		{"one outlier in the baseline", iops, []float64{200, 3000, 3100}, 1400, nil, results.Regressed},
		{"a harmless latency", fsync, one(0.3 * ms), 1.9 * ms, nil, results.Worse},
		{"a latency that matters", fsync, one(0.3 * ms), 2.1 * ms, nil, results.Regressed},
		{"a latency just short of the factor", fsync, one(10 * ms), 19.9 * ms, nil, results.Worse},
		{"the noise of a tail", tail, one(2 * ms), 3.5 * ms, nil, results.WithinNoise},
		{"a harmless tail", tail, one(2 * ms), 49 * ms, nil, results.Worse},
		{"a tail that matters", tail, one(2 * ms), 51 * ms, nil, results.Regressed},

		{"ample IOPS beyond the percentage", iops, one(200_000), 150_000, new(.2), results.Regressed},
		{"a rate just beyond the percentage", iops, one(1000), 790, new(.2), results.Regressed},
		{"a rate just within the percentage", iops, one(1000), 810, new(.2), results.WithinNoise},
		{"a rate within a loose percentage", iops, one(1000), 450, new(.6), results.Worse},
		{"a small latency beyond the percentage", fsync, one(0.3 * ms), 0.37 * ms, new(.2), results.Regressed},
		{"a latency within a loose percentage", fsync, one(10 * ms), 25 * ms, new(2.), results.Worse},
		{"a harmless tail beyond the percentage", tail, one(2 * ms), 9 * ms, new(.2), results.Worse},
		{"a tail that matters, with a percentage", tail, one(2 * ms), 200 * ms, new(.2), results.Regressed},
		{"a tail within a loose percentage", tail, one(40 * ms), 100 * ms, new(2.), results.Worse},
	} {
		with := func(x float64) []Value {
			v := test.metric
			v.Value = x
			return []Value{v}
		}
		var baseline []Entry
		for _, x := range test.baseline {
			baseline = append(baseline, Entry{Values: with(x)})
		}
		if got := changesFrom(baseline, with(test.now), test.threshold); len(got) != 1 || got[0].Outcome != test.want {
			t.Errorf("%s: got %+v, want %s", test.name, got, test.want)
		}
	}
}

// compareWithGate compares two sides with a regression threshold of 20%.
func compareWithGate(t *testing.T, base, changed []SavedRun) *Comparison {
	t.Helper()
	for _, s := range slices.Concat(base, changed) {
		if s.Run.StepOf(metrics.Backlog).Name == "" { // some runs are compared more than once
			runtest.Complete(s.Run)
		}
	}
	c, err := New(Sides(base, changed), Options{Reference: "base", Gated: true, Threshold: new(.2)})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// withSteal returns an edit that sets the CPU steal fraction of every round.
func withSteal(steal float64) func(*results.Run) {
	return func(run *results.Run) {
		for i := range run.Rounds {
			run.Rounds[i].System.CPU = &measure.CPU{Steal: steal}
		}
	}
}

func withIncident(kind results.IncidentKind) func(*results.Run) {
	return func(run *results.Run) {
		run.Incidents = []results.Incident{{Kind: kind, Step: "fsync", At: run.Started}}
	}
}

func TestGateOnTwoSides(t *testing.T) {
	ids := 0
	side := func(ms float64, edits ...func(*results.Run)) []SavedRun {
		ids++
		return sources(newRun(t, fmt.Sprint(ids), latencies(3, ms), edits...))
	}
	timedOut := func(run *results.Run) {
		for _, r := range run.Rounds.Readings(metrics.Fsync) {
			r.Latency.Censor(4, 4, 9000)
		}
	}
	regressed := func(run *results.Run) {
		run.Gate = &results.Gate{Status: results.Fail, Changes: []results.Change{{Outcome: results.Regressed}}}
	}
	base := side(10)
	erratic := sources(newRun(t, "erratic", slices.Concat(latencies(1, 5), latencies(1, 15), latencies(1, 400))))
	for _, test := range []struct {
		name          string
		base, changed []SavedRun
		want          results.Status
	}{
		{"equal", base, side(10), results.Pass},
		{"faster", base, side(5), results.Pass},
		{"just above the threshold", base, side(12.2), results.Fail},
		{"just below the threshold", base, side(11.8), results.Pass},
		{"an erratic run is not forgiven", base, erratic, results.Fail},
		{"one slow run of three", base, slices.Concat(side(10), side(30), side(10)), results.Pass},
		{"timeouts count as slow", base, side(10, timedOut), results.Fail},
		{"a tool error", base, side(10, withIncident(results.ToolError)), results.Inconclusive},
		{"an interrupt", base, side(10, markInterrupted), results.Inconclusive},
		{"an I/O error", base, side(10, withIncident(results.VolumeError)), results.Fail},
		{"both skip a step", side(10, addSkippedStep), side(10, addSkippedStep), results.Inconclusive},
		{"another workload", base, side(10, changeWorkload), results.Pass},
		{"slower with another workload", base, side(20, changeWorkload), results.Fail},
		{"a regression from another history", base, side(10, regressed), results.Pass},
		{"CPU contention in the new run", base, side(30, withSteal(.3)), results.Inconclusive},
		{"a disturbed base", side(10, withSteal(.3)), side(10), results.Inconclusive},
		{"a disturbed run is left out of the base", slices.Concat(base, side(90, withSteal(.3))), side(20), results.Fail},
		{"a regressed run is left out of the base", slices.Concat(base, side(90, regressed)), side(20), results.Fail},
		{"a base that exceeded a threshold", side(2000), side(10), results.Pass},
		{"a base with an I/O error", side(10, withIncident(results.VolumeError)), side(10), results.Inconclusive},
		{"both fail", side(2000), side(2000), results.Fail},
	} {
		if c := compareWithGate(t, test.base, test.changed); *c.Status != test.want {
			t.Errorf("%s: got %s, want %s", test.name, c.Status, test.want)
		}
	}
}

// Two equal runs that measured only fsyncs do not pass the gate.
func TestGateNeedsEvidence(t *testing.T) {
	group := func(name string) Group { return Group{Name: name, Runs: sources(newRun(t, name, latencies(5, 10)))} }
	c, err := New([]Group{group("a"), group("b")}, Options{Reference: "a", Gated: true})
	if err != nil || *c.Status != results.Inconclusive {
		t.Errorf("got %+v, %v; want inconclusive", c, err)
	}
}

func TestReferenceAmongMany(t *testing.T) {
	group := func(name string, ms float64) Group {
		return Group{Name: name, Runs: sources(runtest.Complete(newRun(t, name, latencies(5, ms))))}
	}
	regressedIn := func(c *Comparison) (names []string) {
		for _, candidate := range c.Candidates[1:] {
			if hasRegression(candidate.Gate.Changes) {
				names = append(names, candidate.Name)
			}
		}
		return names
	}
	o := Options{Reference: "b", Gated: true}
	c, err := New([]Group{group("a", 5), group("b", 10), group("c", 30)}, o)
	if err != nil || c.Candidates[0].Name != "b" || *c.Status != results.Fail || !slices.Equal(regressedIn(c), []string{"c"}) {
		t.Errorf("got %+v, %v; want a regression of c", c, err)
	}
	c, err = New([]Group{group("b", 10), group("c", 30)}, Options{Reference: "b"})
	if err != nil || c.Status != nil || regressedIn(c) != nil {
		t.Errorf("got %+v, %v; without a gate, a slower volume is no regression", c, err)
	}
	c, err = New([]Group{group("a", 5), group("b", 10), {Name: "none"}}, o)
	if err != nil || *c.Status != results.Inconclusive {
		t.Errorf("got %+v, %v; a candidate without a result must not pass", c, err)
	}
	_, err = New([]Group{group("a", 5), {Name: "b"}}, o)
	if !errors.Is(err, ErrNothingInCommon) {
		t.Errorf("a reference without a result: %v", err)
	}
}

// A rate that the probe's own CPU use may have limited is no exception to the user's percentage.
func TestGateOnCPUBoundRate(t *testing.T) {
	rateRun := func(id string, values ...float64) []SavedRun {
		run := runtest.Empty(t)
		run.ID = id
		runtest.AddStep(run, "write-iops", runtest.Values(metrics.WriteIOPS, values...)...)
		for i := range values {
			run.Rounds[i].System.CPU = &measure.CPU{Busy: 0.35, Own: 0.35}
		}
		return sources(run)
	}
	c := compareWithGate(t, rateRun("a", 14_000, 32_700, 34_200), rateRun("b", 15_000, 15_100, 15_200))
	if *c.Status != results.Fail {
		t.Errorf("got %s, want a failure", c.Status)
	}
}

func TestComparedMetrics(t *testing.T) {
	for file, want := range map[string][]string{
		"check":   {"fsync.p50", "block_write.p99", "fsync_slowdown", "write_iops", "write_throughput", "read_throughput"},
		"cluster": {"publish_ack.p50", "erase.p50 (nats-0)", "erase.p50 (nats-1)", "erase.p50 (nats-2)"},
	} {
		var got []string
		for _, v := range NewEntry(runtest.Read(t, "../../../docs/samples/"+file+".json.zst").Whole(), "").Values {
			got = append(got, v.Name)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: compared %q, want %q", file, got, want)
		}
	}
}

// The load generator of a fast disk varies by more than a typical percentage, but not twofold.
func TestLowerBoundNeedsTwofoldLoss(t *testing.T) {
	for iops, want := range map[float64]results.ChangeOutcome{66_000: results.Worse, 3000: results.Regressed} {
		v := Value{Unit: units.PerSecond, Value: iops, AtLeast: true}
		if got := changeOf(v, 100_000, new(0.2)).Outcome; got != want {
			t.Errorf("at least %v IOPS: %s, want %s", iops, got, want)
		}
	}
}
