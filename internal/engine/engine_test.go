package engine

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"storebench/internal/engine/runner"
	"storebench/results"
	"storebench/results/system"
)

// simulate returns the result of a run in virtual time, and the titles of its rounds. Each round
// takes its planned time, measures nothing, and is aborted if abort is set.
func simulate(t *testing.T, req Request, abort bool) (run *results.Run, rounds []string) {
	t.Helper()
	req.CPUs = 2
	synctest.Test(t, func(t *testing.T) {
		var err error
		run, err = Simulate(t.Context(), req, system.Volume{}, func(_ context.Context, round runner.SimulatedRound) error {
			rounds = append(rounds, round.Step.Title())
			time.Sleep(round.Step.Duration)
			if abort {
				round.Abort()
			}
			return nil
		})
		must(t, err)
	})
	return run, rounds
}

// A benchmark visits every cell once before it repeats any.
func TestBenchDriver(t *testing.T) {
	bench := &Bench{Probes: []string{"fsync"}, Vary: parseOverrides("concurrency=1,2,4"), Rounds: 2}
	run, rounds := simulate(t, Request{Mode: bench, Options: Options{Profile: testProfile()}}, false)
	if len(rounds) != 6 || run.Bench == nil || run.Bench.Operations[0].Metric != "fdatasync" {
		t.Fatalf("rounds %q, matrix %+v", rounds, run.Bench)
	}
	for set := range slices.Chunk(rounds, 3) {
		if len(slices.Compact(slices.Sorted(slices.Values(set)))) != 3 {
			t.Errorf("a cell is repeated in %q", set)
		}
	}
}

// An aborted round ends its step in a check. A soak continues until the time limit.
func TestAbortedRounds(t *testing.T) {
	soak, check := soakProfile(), soakProfile()
	check.Soak = false
	run, rounds := simulate(t, Request{Options: Options{Profile: soak}}, true)
	if len(rounds) != 71 || len(run.Incidents) > 0 { // 71 rounds of 50 s fit into an hour with its cleanup
		t.Errorf("soak: %d rounds, incidents %+v", len(rounds), run.Incidents)
	}
	run, rounds = simulate(t, Request{Options: Options{Profile: check}}, true)
	if len(rounds) != 1 || len(run.Incidents) != 1 || run.Incidents[0].Kind != results.Aborted {
		t.Errorf("check: %d rounds, incidents %+v", len(rounds), run.Incidents)
	}
}
