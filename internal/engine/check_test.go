package engine

import (
	"context"
	"slices"
	"testing"
	"time"

	"storebench/internal/engine/runner"
	"storebench/profiles"
	"storebench/results"
)

// scheduleProfile has two short steps of three rounds around a long one. It measures for 50 s.
func scheduleProfile() *profiles.Profile {
	const second = profiles.Duration(time.Second)
	p := testProfile()
	p.Rounds, p.Planned, p.MaxDuration = 3, 60*second, 90*second
	p.Steps = []profiles.Step{
		{Name: "first", Probe: "fsync", Duration: second},
		{Name: "long", Probe: "vote-write", Duration: 40 * second, Warmup: 4 * second, Rounds: 1},
		{Name: "last", Probe: "write-iops", Duration: second},
	}
	return p
}

// The first set has the profile's order, and every step gets exactly its planned rounds.
func TestFixedSchedule(t *testing.T) {
	run, rounds := schedule(t, Request{Options: Options{Profile: scheduleProfile()}}, nil)
	if len(rounds) != 7 || !slices.Equal(rounds[:3], []string{"first", "long", "last"}) || len(run.Incidents) > 0 {
		t.Fatalf("rounds %q, incidents %+v", rounds, run.Incidents)
	}
	for set := range slices.Chunk(rounds[3:], 2) {
		if !slices.Contains(set, "first") || !slices.Contains(set, "last") {
			t.Errorf("set %q, want one round of each short step", set)
		}
	}
}

func TestFailFast(t *testing.T) {
	for _, test := range []struct {
		name         string
		certainAfter int // rounds
		rounds       int
		long         time.Duration // duration and warm-up of the long step
		early        bool
	}{
		{"before the first round", 0, 3, briefRound, true},
		{"after the first round", 1, 3, briefRound, true},
		{"after the long round", 2, 3, 44 * time.Second, true},
		{"in the second set", 4, 4, 44 * time.Second, true},
		{"after the last round", 7, 7, 44 * time.Second, false},
	} {
		t.Run(test.name, func(t *testing.T) {
			done := 0
			certainFailure := func(*results.Run) *results.Finding {
				if done < test.certainAfter {
					return nil
				}
				return &results.Finding{Status: results.Fail}
			}
			run, rounds := scheduleWith(t, Request{Options: Options{Profile: scheduleProfile()}},
				func(d runner.Driver) { d.(*checkDriver).certainFailure = certainFailure },
				func(*runner.Step) error { done++; return nil })
			if len(rounds) != test.rounds || !slices.Equal(rounds[:3], []string{"first", "long", "last"}) {
				t.Errorf("rounds %q, want %d, and one of each step", rounds, test.rounds)
			}
			if long := run.Step("long"); long.Warmup+long.Duration != test.long {
				t.Errorf("the long step took %v, want %v", long.Warmup+long.Duration, test.long)
			}
			if noted := len(run.Notes) > 0; noted != test.early || len(run.Incidents) > 0 {
				t.Errorf("notes %q, incidents %+v; want an early end: %v", run.Notes, run.Incidents, test.early)
			}
		})
	}
}

// No cluster is started once a failure is certain.
func TestFailFastSkipsCluster(t *testing.T) {
	r, _, err := newRunner(Request{Options: Options{Profile: scheduleProfile(), CPUs: 2}})
	must(t, err)
	r.Steps[1].Raft = true
	r.Execute = func(context.Context, *runner.Step) error { return nil }
	runUnmeasuredBriefly(t.Context(), r)
	for _, s := range r.Steps {
		if ran := s.Done > 0; ran == s.Raft {
			t.Errorf("step %s had %d rounds", s.Title(), s.Done)
		}
	}
}

// Every round fits into the time limit, whatever its length and the number of variants.
func TestTimeLimit(t *testing.T) {
	three := []string{"4", "16", "4096"}
	for _, test := range []struct {
		name       string
		limit      time.Duration
		semaphores []string
		rounds     int
		long       time.Duration // duration of the long step
	}{
		{"default", 0, nil, 7, 40 * time.Second},
		{"variants", 0, three, 9, 40 * time.Second},
		{"shorter", 35 * time.Second, nil, 7, 20 * time.Second},
		{"below max-duration", 85 * time.Second, nil, 7, 56 * time.Second},
		{"above max-duration", 560 * time.Second, nil, 7, 360 * time.Second},
		{"variants within a limit", 96600 * time.Millisecond, three, 9, 20 * time.Second},
	} {
		t.Run(test.name, func(t *testing.T) {
			run, rounds := schedule(t, Request{Options: Options{Profile: scheduleProfile(), MaxDuration: test.limit, Semaphores: test.semaphores}}, nil)
			if len(rounds) != test.rounds || len(run.Incidents) > 0 {
				t.Errorf("rounds %q, incidents %+v; want %d rounds", rounds, run.Incidents, test.rounds)
			}
			if got := run.Steps[1].Duration; got != test.long {
				t.Errorf("the long step measures for %v, want %v", got, test.long)
			}
		})
	}
}
