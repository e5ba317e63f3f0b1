package compare

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/measure"
	"storebench/internal/results/system"
	"storebench/internal/testutil/runtest"
)

// nightly makes the runs of a nightly job, and keeps their history.
type nightly struct {
	t    *testing.T
	runs []*results.Run
}

// measure returns the next run, with a speed; see withSpeed.
func (n *nightly) measure(speed float64, edits ...func(*results.Run)) *results.Run {
	edits = slices.Insert(edits, 0, withSpeed(n.t, speed))
	run := newRun(n.t, fmt.Sprint(len(n.runs)), latencies(3, 1), edits...)
	run.Started = run.Started.Add(time.Duration(len(n.runs)) * time.Hour)
	n.runs = append(n.runs, run)
	return run
}

func (n *nightly) history() *History {
	var entries []Entry
	for _, run := range slices.Backward(n.runs) { // the order of the files does not matter
		entries = append(entries, NewEntry(run.Whole(), ""))
	}
	return NewHistory(entries)
}

// night runs a check that measures the same each time, and returns its last run.
func (n *nightly) night(speed float64, edits ...func(*results.Run)) *results.Run {
	history := n.history()
	first := n.measure(speed, edits...)
	if !history.Apply(first.Whole(), nil) {
		return first
	}
	second := n.measure(speed, edits...)
	history.Apply(second.Whole(), first.Whole())
	return second
}

func verdictOf(run *results.Run) results.Status { return evaluate.Run(run).Status }

func warnOnFsync(t *testing.T, expression string) func(*results.Run) {
	return func(run *results.Run) {
		run.Thresholds = append(run.Thresholds, runtest.Threshold(t, expression, profiles.LevelWarn))
	}
}

func TestSecondRun(t *testing.T) {
	type measurement struct {
		speed float64
		edits []func(*results.Run)
	}
	with := func(speed float64, edits ...func(*results.Run)) *measurement { return &measurement{speed, edits} }
	disturbed := withSteal(0.3)
	moreCPUs := func(run *results.Run) { run.Host.CPUs = 8 }
	slowFsyncs := func(run *results.Run) {
		for _, r := range run.Rounds.Readings(metrics.Fsync) {
			*r.Latency = *runtest.Distribution(runtest.Ops(1000, 9*time.Millisecond))
		}
	}
	for _, test := range []struct {
		name          string
		first, second *measurement // second is nil if the check must not repeat
		want          results.Status
	}{
		{"unchanged", with(15), nil, results.Pass},
		{"worse", with(11), nil, results.Pass},
		{"confirmed", with(7), with(8), results.Fail},
		{"refuted", with(7), with(15), results.Pass},
		{"refuted, but the first run warned", with(7, warnOnFsync(t, "fsync.p50 < 1us")), with(15), results.Warn},
		{"disturbed", with(15, disturbed), with(15), results.Pass},
		{"disturbed twice", with(15, disturbed), with(15, disturbed), results.Pass},
		{"disturbed and refuted", with(7, disturbed), with(15), results.Pass},
		{"disturbed and confirmed", with(7, disturbed), with(7), results.Fail},
		{"regressed twice, and disturbed twice", with(7, disturbed), with(7, disturbed), results.Inconclusive},
		{"regressed only in the second run", with(15, disturbed), with(7), results.Inconclusive},
		{"the second run has another kind of node", with(7), with(7, moreCPUs), results.Inconclusive},
		{"each run regressed in another metric", with(7), with(15, slowFsyncs), results.Inconclusive},
		{"a failure is final", with(0.05), nil, results.Fail},
		{"a disturbed failure is final", with(15, disturbed, withIncident(results.VolumeError)), nil, results.Fail},
		{"interrupted", with(7, markInterrupted), nil, results.Inconclusive},
	} {
		n := &nightly{t: t}
		n.night(16)
		history := n.history()
		run := n.measure(test.first.speed, test.first.edits...)
		if repeat := history.Apply(run.Whole(), nil); repeat != (test.second != nil) {
			t.Errorf("%s: repeat = %v", test.name, repeat)
			continue
		}
		if test.second != nil {
			first := run
			run = n.measure(test.second.speed, test.second.edits...)
			if history.Apply(run.Whole(), first.Whole()) || run.Gate.FirstRun.ID != first.ID {
				t.Errorf("%s: the second run must be the last, and name the first: %+v", test.name, run.Gate)
			}
		}
		if got := verdictOf(run); got != test.want {
			t.Errorf("%s: %s, want %s; gate %+v", test.name, got, test.want, run.Gate)
		}
	}
}

// A job that is killed between its two runs has not passed.
func TestUnconfirmedRegressionIsInconclusive(t *testing.T) {
	n := &nightly{t: t}
	n.night(16)
	history := n.history()
	run := n.measure(7)
	history.Apply(run.Whole(), nil)
	if got := verdictOf(run); got != results.Inconclusive {
		t.Errorf("got %s", got)
	}
}

func TestOnlyGoodRunsAreABaseline(t *testing.T) {
	for name, test := range map[string]struct {
		edit func(*results.Run)
		good bool
	}{
		"passed":    {func(*results.Run) {}, true},
		"warned":    {warnOnFsync(t, "fsync.p50 < 1us"), true},
		"undecided": {warnOnFsync(t, "fsync.p99.999 < 1s"), true},
		"exceeded a threshold": {func(run *results.Run) {
			run.Thresholds = append(run.Thresholds, runtest.Threshold(t, "fsync.p50 < 1us", profiles.LevelFail))
		}, true},
		"skipped a step":  {addSkippedStep, false},
		"stopped early":   {func(run *results.Run) { run.StoppedEarly = true }, false},
		"was not durable": {func(run *results.Run) { run.Volume.Durability.State = system.NotDurable }, false},
		"disturbed":       {withSteal(0.3), false},
		"lost the CPUs in the compared rounds": {func(run *results.Run) {
			withSteal(0)(run)
			for _, m := range shortStepMetrics {
				for _, r := range run.Rounds.Readings(m) {
					r.System.CPU.Steal = 0.21
				}
			}
			if lost := run.Rounds.CPUUse().Lost; lost >= 0.2 {
				t.Fatalf("the whole run lost %v", lost)
			}
		}, false},
		"failed":       {withIncident(results.VolumeError), false},
		"inconclusive": {withIncident(results.ToolError), false},
		"interrupted":  {markInterrupted, false},
	} {
		n := &nightly{t: t}
		n.night(16, test.edit)
		if run := n.night(7); (run.Gate.Baseline.Good > 0) != test.good || (verdictOf(run) == results.Fail) != test.good {
			t.Errorf("after a run that %s: %s with %+v", name, verdictOf(run), run.Gate.Baseline)
		}
	}
}

func TestLastingRegressionStaysRed(t *testing.T) {
	n := &nightly{t: t}
	n.night(16)
	for night := range 2 * BaselineRuns {
		if got := verdictOf(n.night(7)); got != results.Fail {
			t.Fatalf("night %d: %s", night, got)
		}
	}
	if got := verdictOf(n.night(16)); got != results.Pass {
		t.Errorf("after the repair: %s", got)
	}
}

// An earlier release may have passed a regressed run, for example because it started a new baseline.
func TestOverlookedRegressionIsNoBaseline(t *testing.T) {
	for name, test := range map[string]struct {
		saved results.Gate
		want  results.Status
	}{
		"overlooked":                 {results.Gate{}, results.Fail},
		"within the user's fraction": {results.Gate{Threshold: new(0.9)}, results.Pass},
	} {
		n := &nightly{t: t}
		n.night(16)
		for range 3 {
			n.measure(7).Gate = &test.saved
		}
		if got := verdictOf(n.night(7)); got != test.want {
			t.Errorf("%s: %s, want %s", name, got, test.want)
		}
	}
}

// A loss of 4% a night never shows against the latest runs.
func TestSlowDecay(t *testing.T) {
	n := &nightly{t: t}
	for night := range 22 {
		run := n.night(16 * math.Pow(0.96, float64(night)))
		// The first runs have the median of night 3, and 0.96 to the 17th power is the first below a half.
		fromFirstRuns := slices.ContainsFunc(run.Gate.Changes, func(c results.Change) bool { return c.Initial })
		if failed := verdictOf(run) == results.Fail; failed != (night >= 20) || failed != fromFirstRuns {
			t.Errorf("night %d: %s with %+v", night, verdictOf(run), run.Gate.Changes)
		}
	}
}

func TestImprovementRaisesTheBaseline(t *testing.T) {
	n := &nightly{t: t}
	for _, speed := range []float64{8, 16} {
		for range BaselineRuns {
			n.night(speed)
		}
	}
	if got := verdictOf(n.night(8)); got != results.Fail {
		t.Errorf("back at the first level: %s", got)
	}
}

func TestEachVolumeHasItsOwnBaseline(t *testing.T) {
	n := &nightly{t: t}
	elsewhere := func(run *results.Run) { run.Volume.Path = "/mnt" }
	n.night(16, withLabels("storage-class", "fast", "commit", "1"))
	n.night(4, withLabels("storage-class", "slow", "commit", "1"))
	n.night(2)
	for _, test := range []struct {
		run  *results.Run
		good int
		want results.Status
	}{
		{n.night(4, withLabels("storage-class", "slow", "commit", "2"), elsewhere), 1, results.Pass},
		{n.night(4, withLabels("storage-class", "fast", "commit", "2")), 1, results.Fail},
		{n.night(2), 1, results.Pass},
		{n.night(2, elsewhere), 0, results.Pass},
	} {
		if test.run.Gate.Baseline.Good != test.good || verdictOf(test.run) != test.want {
			t.Errorf("run %s: %s with %+v", test.run.ID, verdictOf(test.run), test.run.Gate.Baseline)
		}
	}
}

func TestComparableRuns(t *testing.T) {
	for change, test := range map[string]struct {
		edit       func(*results.Run)
		comparable bool
	}{
		"{kernel none 6.13}":    {func(run *results.Run) { run.Host.Kernel = "6.13" }, true},
		"{storebench test 2.0}": {func(run *results.Run) { run.Tool.Version = "2.0" }, true},
		"{cgroup I/O limit none": {func(run *results.Run) {
			run.Host.Limits = &system.Limits{IO: []system.IOLimit{{Device: "vda"}}}
		}, true},
		"{profile version 0 2}":    {func(run *results.Run) { run.Profile.Version = 2 }, true},
		"{CPU count 0 8}":          {func(run *results.Run) { run.Host.CPUs = 8 }, false},
		"{--concurrency 1 8}":      {func(run *results.Run) { run.Concurrency = 8 }, true},
		"{streams.rate 1000 5000}": {changeWorkload, true},
		"{streams[1].rate none 5}": {addGroup(5), true},
		"retention none workqueue}": {func(run *results.Run) {
			run.Workload.Streams[0].Config.Retention = workload.RetentionWorkQueue
		}, true},
	} {
		n := &nightly{t: t}
		n.night(16)
		run := n.night(7, test.edit)
		b := run.Gate.Baseline
		if (b.Comparable == 1) != test.comparable || !strings.Contains(fmt.Sprint(b.Changed), change) {
			t.Errorf("%s: got %+v", change, b)
		}
		if (verdictOf(run) == results.Pass) == test.comparable {
			t.Errorf("%s: %s", change, verdictOf(run))
		}
	}
}

// A latency is compared only with runs that measured it under the same load.
func TestValuesNeedTheSameLoad(t *testing.T) {
	for omitted, edit := range map[string]func(*results.Run){
		"fsync.p50":       func(run *results.Run) { run.Concurrency = 8 },
		"block_write.p99": changeWorkload,
	} {
		history := NewHistory([]Entry{NewEntry(runtest.Night(t, "../../..", "gp3", 0, 1).Whole(), "")})
		run := runtest.Night(t, "../../..", "gp3", 24, 1)
		edit(run)
		history.Apply(run.Whole(), nil)
		if changes := run.Gate.Changes; len(changes) != 4 || indexOfChange(changes, omitted) >= 0 {
			t.Errorf("got %+v, want every value but %s", changes, omitted)
		}
		if got := run.Gate.NotCompared; !slices.Equal(got, []string{omitted}) {
			t.Errorf("the gate says that it did not compare %v, want %s", got, omitted)
		}
	}
}

func TestTrend(t *testing.T) {
	n := &nightly{t: t}
	for _, speed := range []float64{16, 7, 16, 7, 6} {
		n.measure(speed, withLabels("class", "b")) // not made for a history
	}
	n.night(16, withLabels("class", "a"))
	runs := append(slices.Clone(n.runs), n.runs[0]) // with a copy
	slices.Reverse(runs)
	trend := NewTrend(sources(runs...), results.Tool{})

	var got []string
	for _, v := range trend.Volumes {
		for _, e := range v.Runs {
			got = append(got, fmt.Sprint(v.Name, e.ID, " ", e.Regressed()))
		}
	}
	if want := []string{"a5 false", "b0 false", "b1 true", "b2 false", "b3 true", "b4 true"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if first, found := trend.Volumes[1].RegressedSince(); !found || first.ID != "3" {
		t.Errorf("regressed since run %q, want 3", first.ID)
	}
	if _, found := trend.Volumes[0].RegressedSince(); found {
		t.Error("a volume with one run has regressed")
	}
}

func TestGateSeesSlowPeriods(t *testing.T) {
	slowFor := func(part time.Duration) func(*results.Run) {
		return func(run *results.Run) {
			runtest.AddFsyncsUnderLoad(run, 40*time.Second, runtest.SlowPeriods(30*time.Millisecond, part, 3*time.Second))
		}
	}
	n := &nightly{t: t}
	n.night(100, slowFor(0))
	if gate := n.night(100, slowFor(0)).Gate; gate.Status != results.Pass || gate.NotCompared != nil {
		t.Errorf("an unchanged volume: %+v", gate)
	}
	gate := n.night(100, slowFor(time.Second)).Gate
	if got := gate.Regressions(); gate.Status != results.Fail || len(got) != 1 || got[0].ID != string(metrics.FsyncSlowdown) {
		t.Errorf("a neighbor that writes in bursts: %+v", gate)
	}
}

// The short rounds of earlier runs may have measured saved credit.
func TestSteadyRateStartsNewBaseline(t *testing.T) {
	steady := func(run *results.Run) {
		for _, r := range run.Rounds.Readings(metrics.WriteIOPS) {
			r.Round.Measurements[0].Saturation = &measure.Saturation{Seconds: 3}
		}
	}
	n := &nightly{t: t}
	n.night(30)
	gate := n.night(10, steady).Gate
	if !slices.Equal(gate.NotCompared, []string{"write_iops"}) || gate.Status != results.Pass || len(gate.Changes) == 0 {
		t.Errorf("got %+v, want all values but the IOPS to keep their baseline", gate)
	}
	if gate := n.night(4, steady).Gate; gate.Status != results.Fail {
		t.Errorf("got %+v, want a regression from the first steady rate", gate)
	}
}
