package engine

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"storebench/internal/engine/runner"
	"storebench/probes"
	"storebench/results"
)

// schedule returns the result of a run in virtual time, and the titles of its rounds. Each round
// takes its planned time, measures nothing, and ends with outcome.
func schedule(t *testing.T, req Request, outcome error) (run *results.Run, rounds []string) {
	t.Helper()
	return scheduleWith(t, req, func(runner.Driver) {}, func(*runner.Step) error { return outcome })
}

// scheduleWith is like schedule, but lets the test adjust the driver and decide how each round ends.
func scheduleWith(t *testing.T, req Request, adjust func(runner.Driver), end func(*runner.Step) error) (run *results.Run, rounds []string) {
	t.Helper()
	req.CPUs = 2
	synctest.Test(t, func(t *testing.T) {
		r, driver, err := newRunner(req)
		must(t, err)
		r.Execute = func(_ context.Context, s *runner.Step) error {
			rounds = append(rounds, s.Title())
			time.Sleep(s.Warmup + s.Duration + runner.RoundOverhead)
			return end(s)
		}
		adjust(driver)
		driver.Schedule(t.Context(), r)
		run = r.Result()
		driver.Finish(run)
	})
	return run, rounds
}

// A benchmark visits every cell once before it repeats any.
func TestBenchDriver(t *testing.T) {
	bench := &Bench{Probes: []string{"fsync"}, Vary: parseOverrides("concurrency=1,2,4"), Rounds: 2}
	run, rounds := schedule(t, Request{Mode: bench, Options: Options{Profile: testProfile()}}, nil)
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
	run, rounds := schedule(t, Request{Options: Options{Profile: soak}}, probes.ErrAborted)
	if len(rounds) != 71 || len(run.Incidents) > 0 { // 71 rounds of 50 s fit into an hour with its cleanup
		t.Errorf("soak: %d rounds, incidents %+v", len(rounds), run.Incidents)
	}
	run, rounds = schedule(t, Request{Options: Options{Profile: check}}, probes.ErrAborted)
	if len(rounds) != 1 || len(run.Incidents) != 1 || run.Incidents[0].Kind != results.Aborted {
		t.Errorf("check: %d rounds, incidents %+v", len(rounds), run.Incidents)
	}
}
