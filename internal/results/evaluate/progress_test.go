package evaluate

import (
	"testing"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/results/measure"
	"storebench/internal/results/system"
)

func TestCertainFailure(t *testing.T) {
	slow := latencies(ops(1000, 50*ms))
	contended := withSystem(slow, measure.SystemStats{CPU: &measure.CPU{Steal: .5}})
	for _, tt := range []struct {
		name, threshold    string
		rounds             []measure.Round
		planned            int
		certain, suspected bool
	}{
		{"not started", "fsync.max < 10ms", nil, 5, false, false},
		{"passes", "fsync.max < 1s", one(slow), 5, false, false},
		{"first round", "fsync.max < 10ms", one(slow), 5, true, false},
		{"CPU contention", "fsync.max < 10ms", one(contended), 1, false, false},
		{"first round", "backlog < 1s", values(metrics.Backlog, 2), 5, true, false},
		{"second round", "fsync.p99 < 10ms", times(2, slow), 5, false, true},
		{"last round", "fsync.p99 < 10ms", times(2, slow), 2, true, false},
		{"first round", "write_iops > 400/s", values(metrics.WriteIOPS, 100), 5, false, true},
		{"last round", "write_iops > 400/s", values(metrics.WriteIOPS, 100, 100), 2, true, false},
		{"one slow round", "write_iops > 400/s", values(metrics.WriteIOPS, 900, 100), 2, false, false},
	} {
		run := thresholdRun(t, tt.threshold, tt.rounds)
		run.Steps[0].Rounds = tt.planned
		certain, suspect := CertainFailure(run.Whole())
		if certain != tt.certain || (suspect == run.Steps[0].Name) != tt.suspected {
			t.Errorf("%s, %s: certain %v, suspect %q", tt.threshold, tt.name, certain, suspect)
		}
		run.Thresholds[0].Level = profiles.LevelWarn
		if certain, suspect := CertainFailure(run.Whole()); certain || suspect != "" {
			t.Errorf("%s, %s: a failure at level warn", tt.threshold, tt.name)
		}
	}
	run := runOf(t, nil)
	run.Volume.Durability.State = system.NotDurable
	if certain, _ := CertainFailure(run.Whole()); !certain {
		t.Error("no certain failure of a volume that is not durable")
	}
}

func TestUndecidedSteps(t *testing.T) {
	few := latencies(ops(89, ms))
	contended := withSystem(latencies(ops(1000, 50*ms)), measure.SystemStats{CPU: &measure.CPU{Steal: .5}})
	for _, tt := range []struct {
		name, threshold string
		rounds          []measure.Round
		want            int
	}{
		{"too few samples", "fsync.p99 < 10ms", one(few), 1},
		{"enough samples", "fsync.p99 < 10ms", times(2, few), 0},
		{"samples out of reach", "fsync.p99.9 < 10ms", one(latencies(ops(2, ms))), 0},
		{"CPU contention", "fsync.p99 < 10ms", one(contended), 1},
		{"lasting CPU contention", "fsync.p99 < 10ms", times(2, contended), 0},
		{"a maximum", "fsync.max < 10ms", one(contended), 0},
	} {
		for _, level := range []profiles.Level{profiles.LevelWarn, profiles.LevelFail} {
			run := thresholdRun(t, tt.threshold, tt.rounds)
			run.Steps[0].Rounds, run.Steps[0].Seconds = 1, 1
			run.Thresholds[0].Level = level
			if got := UndecidedSteps(run.Whole()); len(got) != tt.want {
				t.Errorf("%s at level %s: steps %q, want %d", tt.name, level, got, tt.want)
			}
		}
	}
}
