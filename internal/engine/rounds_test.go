package engine

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"storebench/results"
	"storebench/results/evaluate"
	"storebench/results/system"
)

// A round that ends in an error is recorded with its cause, and no run without data passes.
func TestRoundErrors(t *testing.T) {
	for _, test := range []struct {
		name     string
		err      error
		incident results.IncidentKind
		verdict  results.Status
		halts    bool // no other step runs afterwards
	}{
		{"hang", errNoAnswer, results.Stalled, results.Fail, true},
		{"timeout under CPU contention", excused(errNoAnswer, 0.98), results.ToolError, results.Inconclusive, true},
		{"blocked in the kernel under CPU contention", excused(fmt.Errorf("%w: %w", errNoAnswer, errBlocked), 0.98), results.Stalled, results.Fail, true},
		{"I/O error", &workerError{Kind: kindVolume, Text: "input/output error"}, results.VolumeError, results.Fail, false},
		{"no space", &workerError{Kind: kindSpace, Text: "no space left on device"}, results.Full, results.Inconclusive, true},
		{"crash", errors.New("panic"), results.ToolError, results.Inconclusive, false},
		{"budget ended in the round", errNoTimeLeft, results.Cut, results.Inconclusive, false},
		{"budget ended before the cluster formed", errNoTimeToForm, results.OutOfTime, results.Inconclusive, false},
	} {
		t.Run(test.name, func(t *testing.T) {
			req := Request{Options: Options{Profile: loaded(t, "quick"), CPUs: 2}}
			synctest.Test(t, func(t *testing.T) {
				rounds := 0
				run, err := Simulate(t.Context(), req, system.Volume{}, func(context.Context, Round) error {
					rounds++
					time.Sleep(time.Second)
					return test.err
				})
				must(t, err)
				if len(run.Incidents) == 0 || run.Incidents[0].Kind != test.incident {
					t.Errorf("incidents %+v, want %s", run.Incidents, test.incident)
				}
				if got := evaluate.Run(run).Status; got != test.verdict {
					t.Errorf("verdict %v, want %v", got, test.verdict)
				}
				if (rounds == 1) != test.halts || rounds > len(run.Steps) {
					t.Errorf("%d rounds of %d steps; want the run halted: %v", rounds, len(run.Steps), test.halts)
				}
			})
		})
	}
}
