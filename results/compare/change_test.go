package compare

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"testing"

	"storebench/internal/metrics"
	"storebench/internal/testutil/runtest"
	"storebench/results"
	"storebench/results/measure"
)

// compareWithGate compares two sides with a regression threshold of 20%.
func compareWithGate(t *testing.T, base, changed []Source) *Comparison {
	t.Helper()
	for _, s := range slices.Concat(base, changed) {
		if s.Run.StepOf(metrics.Backlog).Name == "" { // some runs are compared more than once
			runtest.Complete(s.Run)
		}
	}
	c, err := New(Sides(base, changed), Options{Reference: "base", Threshold: new(.2)})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// withSteal returns an edit that sets the CPU steal share of every round.
func withSteal(steal float64) func(*results.Run) {
	return func(run *results.Run) {
		for i := range run.Rounds {
			run.Rounds[i].System.CPU = &measure.CPU{Steal: steal}
		}
	}
}

func TestRegressionGate(t *testing.T) {
	ids := 0
	side := func(runs, rounds int, ms float64, edits ...func(*results.Run)) (all []Source) {
		for range runs {
			ids++
			all = append(all, sources(newRun(t, fmt.Sprint(ids), latencies(rounds, ms), edits...))...)
		}
		return all
	}
	timedOut := func(run *results.Run) {
		for _, r := range run.Rounds.Readings(metrics.Fsync) {
			r.Latency.Censor(4, 4, 9000)
		}
	}
	withIncident := func(kind results.IncidentKind) func(*results.Run) {
		return func(run *results.Run) {
			run.Incidents = []results.Incident{{Kind: kind, Step: "fsync", At: run.Started}}
		}
	}
	ioError := withIncident(results.VolumeError)
	addReads := func(run *results.Run) { run.Rounds[0].Add(measure.Value(metrics.ReadThroughput, 1e9)) }
	regressed := func(run *results.Run) { run.Baseline = &results.Baseline{Status: results.Fail} }
	base, noisy := side(1, 3, 10), sources(newRun(t, "noisy", slices.Concat(latencies(1, 5), latencies(1, 15), latencies(1, 40))))
	drifting := func(ms float64) []Source { return slices.Concat(side(1, 3, .7*ms), side(1, 3, ms), side(1, 3, 1.4*ms)) }
	for _, test := range []struct {
		name          string
		base, changed []Source
		outcome       results.ChangeOutcome // of fsync.p50
		status        results.Status
	}{
		{"equal", base, side(1, 3, 10), results.WithinNoise, results.Pass},
		{"faster", base, side(1, 3, 5), results.Better, results.Pass},
		{"twice as slow", base, side(1, 3, 20), results.Worse, results.Fail},
		{"just above the threshold", base, side(1, 3, 12.2), results.Worse, results.Fail},
		{"just below the threshold", base, side(1, 3, 11.8), results.Worse, results.Pass},
		{"a small change between single runs", base, side(1, 3, 10.8), results.WithinNoise, results.Pass},
		{"a small change between three runs per side", side(3, 3, 10), side(3, 3, 10.8), results.Worse, results.Pass},
		{"one slow round", base, sources(newRun(t, "x", append(latencies(2, 10), latencies(1, 40)...))),
			results.WithinNoise, results.Pass},
		{"above the threshold in noisy rounds", base, noisy, results.WithinNoise, results.Inconclusive},
		{"above the threshold in noisy runs", drifting(10), drifting(14), results.WithinNoise, results.Inconclusive},
		{"one round after an early stop", base, side(1, 1, 50), results.Worse, results.Fail},
		{"one round on each side", side(1, 1, 10), side(1, 1, 50), results.NoiseUnknown, results.Inconclusive},
		{"a tool error", base, side(1, 3, 10, withIncident(results.ToolError)), results.WithinNoise,
			results.Inconclusive},
		{"an interrupt", base, side(1, 3, 10, markInterrupted), results.WithinNoise, results.Inconclusive},
		{"both skip a step", side(1, 3, 10, addSkippedStep), side(1, 3, 10, addSkippedStep), results.WithinNoise,
			results.Inconclusive},
		{"a metric is missing", side(1, 3, 10, addReads), side(1, 3, 10), results.WithinNoise, results.Inconclusive},
		{"an I/O error after a failed base", side(1, 3, 2000), side(1, 3, 2000, ioError), results.WithinNoise,
			results.Fail},
		{"an earlier regression", base, side(1, 3, 10, regressed), results.WithinNoise, results.Pass},
		{"CPU contention in the new run", base, side(1, 3, 30, withSteal(.3)), results.Contended, results.Inconclusive},
		{"CPU contention in both runs", side(1, 3, 10, withSteal(.3)), side(1, 3, 30, withSteal(.3)), results.Worse,
			results.Fail},
		{"timeouts count as slow", base, side(1, 3, 10, timedOut), results.Worse, results.Fail},
		{"a step is missing", side(1, 3, 10, addExtraStep), side(1, 3, 10), results.WithinNoise, results.Inconclusive},
		{"an I/O error", base, side(1, 3, 10, ioError), results.WithinNoise, results.Fail},
	} {
		c := compareWithGate(t, test.base, test.changed)
		if got := c.Changes[0]; got.Outcome != test.outcome || *c.Status != test.status {
			t.Errorf("%s: got %s and %s, want %s and %s", test.name, got.Outcome, c.Status, test.outcome, test.status)
		}
	}
}

// Two equal runs that measured only fsyncs do not pass the gate.
func TestGateNeedsEvidence(t *testing.T) {
	group := func(name string) Group { return Group{Name: name, Runs: sources(newRun(t, name, latencies(5, 10)))} }
	c, err := New([]Group{group("a"), group("b")}, Options{Reference: "a", Threshold: new(.2)})
	if err != nil || *c.Status != results.Inconclusive {
		t.Errorf("got %+v, %v; want inconclusive", c, err)
	}
}

func TestReferenceAmongMany(t *testing.T) {
	group := func(name string, ms float64) Group {
		return Group{Name: name, Runs: sources(newRun(t, name, latencies(5, ms)))}
	}
	o := Options{Reference: "b", Threshold: new(.2)}
	c, err := New([]Group{group("a", 5), group("b", 10), group("c", 30)}, o)
	if err != nil {
		t.Fatal(err)
	}
	var regressed []string
	for _, change := range c.Changes {
		if *change.Status == results.Fail {
			regressed = append(regressed, change.Candidate)
		}
	}
	if c.Candidates[0].Name != "b" || *c.Status != results.Fail || !slices.Equal(regressed, []string{"c"}) {
		t.Errorf("got %+v, want a regression of c", c)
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

// rateRun returns a run with a round of write IOPS for each value.
func rateRun(t *testing.T, id string, values ...float64) []Source {
	run := runtest.Empty(t)
	run.ID = id
	runtest.AddStep(run, "write-iops", runtest.Values(metrics.WriteIOPS, values...)...)
	return sources(run)
}

// The threshold of a rate is a fraction of the base.
func TestGateOnRates(t *testing.T) {
	for iops, want := range map[float64]results.Status{2000: results.Pass, 810: results.Pass, 790: results.Fail} {
		if c := compareWithGate(t, rateRun(t, "a", 990, 1000, 1010), rateRun(t, "b", iops-9, iops, iops+9)); *c.Status != want {
			t.Errorf("from 1000 to %v IOPS: got %s, want %s", iops, c.Status, want)
		}
	}
}

// A change just beyond the printed smallest one is detected, and one just short of it is not.
func TestDetectable(t *testing.T) {
	change := func(factor float64) results.Change {
		return changesBetween("b", rateRun(t, "a", 900, 1000, 1100), rateRun(t, "b", 900*factor, 1000*factor, 1100*factor))[0]
	}
	// The logarithms have a deviation of 0.1004, so the margin is 2.776 × 0.1004 × √(2/3) = 0.2276.
	detectable := *change(1).Detectable
	if want := 1 - math.Exp(-0.2276); math.Abs(detectable-want) > 0.001 {
		t.Fatalf("detectable change = %.4f, want %.4f", detectable, want)
	}
	below, above := change(1.01-detectable), change(0.99-detectable)
	if below.Outcome != results.WithinNoise || above.Outcome != results.Worse {
		t.Errorf("outcomes around the detectable change: %s and %s", below.Outcome, above.Outcome)
	}
}

func TestComparedMetrics(t *testing.T) {
	for file, want := range map[string][]string{
		"check":   {"fsync.p50", "write_iops", "write_throughput", "read_throughput"},
		"cluster": {"publish_ack.p50", "erase.p50 (nats-0)", "erase.p50 (nats-1)", "erase.p50 (nats-2)"},
	} {
		side := sources(runtest.Read(t, "../../docs/samples/"+file+".json.zst"))
		var got []string
		for _, c := range changesBetween("new", side, side) {
			got = append(got, c.Name)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: compared %q, want %q", file, got, want)
		}
	}
}

// Noise in a rate that the CPUs limit does not break a build, but a clear drop does.
func TestGateOnCPUBoundRate(t *testing.T) {
	for _, test := range []struct {
		own  float64
		iops []float64
		want results.Status
	}{
		{0.35, []float64{23800, 24800, 36500}, results.Pass},
		{0.1, []float64{23800, 24800, 36500}, results.Inconclusive},
		{0.35, []float64{15000, 15100, 15200}, results.Fail},
	} {
		changed := rateRun(t, "b", test.iops...)
		for i := range test.iops {
			changed[0].Run.Rounds[i].System.CPU = &measure.CPU{Busy: test.own, Own: test.own}
		}
		if c := compareWithGate(t, rateRun(t, "a", 26100, 32700, 34200), changed); *c.Status != test.want {
			t.Errorf("%+v: got %s", test, c.Status)
		}
	}
}
