package compare

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"storebench/internal/testutil/runtest"
	"storebench/results"
	"storebench/results/measure"
)

// compareWithGate compares two sides with a regression threshold of 20%.
func compareWithGate(t *testing.T, base, changed []Source) *Comparison {
	t.Helper()
	c, err := New(Sides(base, changed), Options{Reference: "base", Threshold: new(.2)})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// withSteal returns an edit that sets the CPU steal share of every round.
func withSteal(steal float64) func(*results.Run) {
	return func(run *results.Run) {
		for i := range run.Steps[0].Measurements[0].Rounds {
			run.Steps[0].Measurements[0].Rounds[i].Context.CPU = &measure.CPU{Steal: steal}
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
		for _, r := range run.Steps[0].Measurements[0].Rounds {
			r.Distribution.Censor(4, 4, 9000)
		}
	}
	ioError := func(run *results.Run) {
		run.Incidents = []results.Incident{{Kind: results.VolumeError, Step: "fsync", At: run.Started, Detail: "EIO"}}
	}
	base := side(1, 5, 10)
	for _, test := range []struct {
		name          string
		base, changed []Source
		outcome       Outcome // of fsync.p50
		status        results.Status
	}{
		{"equal", base, side(1, 5, 10), Unchanged, results.Pass},
		{"faster", base, side(1, 5, 5), Better, results.Pass},
		{"twice as slow", base, side(1, 5, 20), Worse, results.Fail},
		{"slower in some rounds", base, sources(newRun(t, "x", append(latencies(3, 10), latencies(2, 20)...))), Unchanged, results.Pass},
		{"below the threshold", side(2, 5, 10), side(2, 5, 11), Worse, results.Pass},
		{"within the noise of single runs", base, side(1, 5, 15), Inconclusive, results.Inconclusive},
		{"same ratio with two runs per side", side(2, 3, 10), side(2, 3, 15), Worse, results.Fail},
		{"too few rounds", base, side(1, 4, 20), Inconclusive, results.Inconclusive},
		{"few rounds against many", side(1, 3, 10), side(1, 10, 20), Worse, results.Fail},
		{"few rounds that overlap", base, side(1, 2, 10), Unchanged, results.Pass},
		{"few rounds far apart", base, side(1, 2, 50), Worse, results.Fail},
		{"one round equally far apart", base, side(1, 1, 50), Inconclusive, results.Inconclusive},
		{"CPU contention in the new run", base, side(1, 5, 30, withSteal(.3)), Inconclusive, results.Inconclusive},
		{"slower than contention explains", base, side(1, 5, 400, withSteal(.3)), Worse, results.Fail},
		{"CPU contention in both runs", side(1, 5, 10, withSteal(.3)), side(1, 5, 30, withSteal(.3)), Worse, results.Fail},
		{"timeouts count as slow", base, side(1, 5, 10, timedOut), Worse, results.Fail},
		{"a step is missing", side(1, 5, 10, addExtraStep), side(1, 5, 10), Unchanged, results.Inconclusive},
		{"an I/O error", base, side(1, 5, 10, ioError), Unchanged, results.Inconclusive},
	} {
		c := compareWithGate(t, test.base, test.changed)
		got := c.ChangesWhere(func(x Change) bool { return x.ID == "fsync.p50" })[0]
		if got.Outcome != test.outcome || *c.Status != test.status {
			t.Errorf("%s: got %s and %s, want %s and %s", test.name, got.Outcome, c.Status, test.outcome, test.status)
		}
	}
}

func TestReferenceAmongMany(t *testing.T) {
	group := func(name string, ms float64) Group {
		return Group{Name: name, Runs: sources(newRun(t, name, latencies(5, ms)))}
	}
	o := Options{Reference: "b", Threshold: new(.2)}
	c, err := New([]Group{group("a", 5), group("b", 10), group("c", 30)}, o)
	if err != nil || c.Candidates[0].Name != "b" || *c.Status != results.Fail || c.Changes[0].Candidate != "c" {
		t.Errorf("got %+v, %v; want a regression of c", c, err)
	}
	c, err = New([]Group{group("a", 5), group("b", 10), {Name: "none"}}, o)
	if err != nil || *c.Status != results.Inconclusive {
		t.Errorf("got %+v, %v; a candidate without a result must not pass", c, err)
	}
	if _, err = New([]Group{group("a", 5), {Name: "b"}}, o); !errors.Is(err, ErrNothingInCommon) {
		t.Errorf("a reference without a result: %v", err)
	}
}

func TestDirection(t *testing.T) {
	for _, test := range []struct {
		unit       measure.Unit
		thresholds []string
		want       Outcome // of a larger value
	}{
		{measure.Seconds, nil, Worse},
		{measure.BytesPerSecond, nil, Better},
		{measure.Count, nil, Changed},
		{measure.Count, []string{"disk_write < 30"}, Worse},
		{measure.Bytes, []string{"disk_write > 3B"}, Better},
	} {
		side := func(id string, values ...float64) []Source {
			run := runtest.New(t, runtest.Values(values...), test.thresholds...)
			run.ID, run.Steps[0].Measurements[0].Unit = id, test.unit
			return sources(run)
		}
		if got := compareWithGate(t, side("a", 1, 2, 3, 4, 5), side("b", 11, 12, 13, 14, 15)).Changes[0].Outcome; got != test.want {
			t.Errorf("%s %q: got %s, want %s", test.unit, test.thresholds, got, test.want)
		}
	}
}

// Measurements match by their labels, and the harness's own delays are not compared.
func TestMatching(t *testing.T) {
	with := func(label string) func(*results.Run) {
		return func(run *results.Run) {
			m := run.Steps[0].Measurements[0]
			own, delay := m, m
			own.Labels, delay.Metric, delay.Kind = map[string]string{"kind": label}, "delay", measure.Harness
			run.Steps[0].Measurements = []measure.Measurement{m, own, delay}
		}
	}
	c := compareWithGate(t, sources(newRun(t, "a", latencies(1, 1), with("x"))), sources(newRun(t, "b", latencies(1, 1), with("y"))))
	if len(c.Changes) != 2 {
		t.Errorf("got %+v, want p50 and p99 of the unlabeled measurement", c.Changes)
	}
}

func TestAdjustPValues(t *testing.T) {
	changes := []Change{{P: new(.01)}, {P: new(.04)}, {P: new(.03)}, {P: new(.005)}, {P: new(.9)}, {}}
	adjustPValues(changes)
	for i, want := range []float64{.025, .05, .05, .025, .9} { // p × tests ÷ rank, capped by the next higher
		if got := *changes[i].AdjustedP; math.Abs(got-want) > 1e-9 {
			t.Errorf("p = %v is adjusted to %v, want %v", *changes[i].P, got, want)
		}
	}
}

// With both sides drawn from one distribution, at most 1 in 20 comparisons may find a change.
func TestFalseAlarms(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	draw := func(id string) []Source {
		run := newRun(t, id, nil)
		for i := range 40 {
			values := make([]float64, MinRounds)
			for k := range values {
				values[k] = 1 + random.ExpFloat64()
			}
			run.Steps[0].Measurements = append(run.Steps[0].Measurements, measure.Measurement{Metric: fmt.Sprint("m", i), ID: fmt.Sprint("m", i), Unit: measure.Seconds, Rounds: runtest.Values(values...)})
		}
		return sources(run)
	}
	const comparisons = 200
	alarms := 0
	for range comparisons {
		if slices.ContainsFunc(compareWithGate(t, draw("a"), draw("b")).Changes, func(x Change) bool { return x.Outcome != Unchanged }) {
			alarms++
		}
	}
	if alarms > comparisons/20 {
		t.Errorf("%d of %d comparisons found a change", alarms, comparisons)
	}
}
