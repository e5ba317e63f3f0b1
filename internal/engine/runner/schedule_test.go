package runner

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"storebench/internal/engine/worker"
	"storebench/internal/probes"
	"storebench/internal/results"
)

// scheduleSteps returns the canary, and two short steps of three rounds around a long one. They measure
// for 50 s.
func scheduleSteps() []ProbeStep {
	return []ProbeStep{
		{Name: "canary", Probe: &probes.Canary{}},
		{Name: "first", Probe: &fakeProbe{}, Rounds: 3, Duration: time.Second},
		{Name: "long", Probe: &fakeProbe{}, Rounds: 1, Duration: 40 * time.Second, Warmup: 4 * time.Second},
		{Name: "last", Probe: &fakeProbe{}, Rounds: 3, Duration: time.Second},
	}
}

// simulate schedules the steps in virtual time, and returns the step of each round. A round takes its
// planned time, and ends with the error of outcome if that is not nil.
func simulate(t *testing.T, config Runner, steps []ProbeStep, outcome func(*step) error) (r *session, rounds []string) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		r = newSession(config, steps)
		r.execute = func(_ context.Context, s *step) error {
			rounds = append(rounds, s.Name)
			time.Sleep(s.roundTime(s.roundsStarted))
			if outcome == nil {
				return nil
			}
			return outcome(s)
		}
		r.schedule(t.Context())
		if left := time.Until(r.deadline); left < cleanupTime {
			t.Errorf("the rounds left %v for the cleanup", left)
		}
	})
	return r, rounds
}

func count(rounds []string, name string) (n int) {
	for _, step := range rounds {
		if step == name {
			n++
		}
	}
	return n
}

// The first set has the given order, and every step gets exactly its planned rounds.
func TestFixedSchedule(t *testing.T) {
	r, rounds := simulate(t, Runner{TimeLimit: time.Hour}, scheduleSteps(), nil)
	if len(rounds) != 7 || !slices.Equal(rounds[:3], []string{"first", "long", "last"}) || len(r.result.Incidents) > 0 {
		t.Fatalf("rounds %q, incidents %+v", rounds, r.result.Incidents)
	}
	for set := range slices.Chunk(rounds[3:], 2) {
		if !slices.Contains(set, "first") || !slices.Contains(set, "last") {
			t.Errorf("set %q, want one round of each short step", set)
		}
	}
}

// The planned time is enough for every round. With less, a step that lacks rounds has an incident.
func TestTimeLimit(t *testing.T) {
	planned, measuring := PlannedTime(scheduleSteps())
	if measuring != 50*time.Second {
		t.Errorf("the steps measure for %v, want 50s", measuring)
	}
	for _, test := range []struct {
		name              string
		limit             time.Duration
		rounds, incidents int
	}{
		{"planned", planned, 7, 0},
		{"too short for the last round", planned - time.Millisecond, 6, 1},
		{"too short for the long step", 30 * time.Second, 6, 1},
		{"too short for any round", 2 * time.Second, 0, 3},
	} {
		t.Run(test.name, func(t *testing.T) {
			r, rounds := simulate(t, Runner{TimeLimit: test.limit}, scheduleSteps(), nil)
			incidents := r.result.Incidents
			other := slices.ContainsFunc(incidents, func(in results.Incident) bool {
				return in.Kind != results.OutOfTime
			})
			if len(rounds) != test.rounds || len(incidents) != test.incidents || other {
				t.Errorf("rounds %q, incidents %+v; want %d and %d", rounds, incidents, test.rounds, test.incidents)
			}
		})
	}
}

// No round starts once a failure is certain.
func TestFailFast(t *testing.T) {
	for certainAfter := range 8 {
		done := 0
		failed := func(*Result) (bool, string) { return done >= certainAfter, "" }
		r, rounds := simulate(t, Runner{TimeLimit: time.Hour, Failed: failed}, scheduleSteps(), func(*step) error {
			done++
			return nil
		})
		if len(rounds) != certainAfter || len(r.result.Incidents) > 0 {
			t.Errorf("rounds %q and incidents %+v, want %d rounds", rounds, r.result.Incidents, certainAfter)
		}
	}
}

// A suspected failure is settled before a long step starts, and with no more than the planned rounds.
func TestSuspectedFailureComesFirst(t *testing.T) {
	failed := func(*Result) (bool, string) { return false, "first" }
	_, rounds := simulate(t, Runner{TimeLimit: time.Hour, Failed: failed}, scheduleSteps(), nil)
	if want := []string{"first", "first", "first", "long", "last", "last", "last"}; !slices.Equal(rounds, want) {
		t.Errorf("rounds %q, want %q", rounds, want)
	}
}

func TestUndecidedStepIsRepeated(t *testing.T) {
	planned, _ := PlannedTime(scheduleSteps())
	twoMore := planned + 2*scheduleSteps()[1].roundTime(1)
	for limit, want := range map[time.Duration]int{time.Hour: 8, twoMore: 5} {
		calls := 0
		undecided := func(*Result) []string {
			calls++
			if calls > 5 {
				return nil
			}
			return []string{"first", "canary"}
		}
		r, rounds := simulate(t, Runner{TimeLimit: limit, Undecided: undecided}, scheduleSteps(), nil)
		if count(rounds, "first") != want || len(rounds) != want+4 || len(r.result.Incidents) > 0 {
			t.Errorf("within %v: rounds %q and incidents %+v, want %d of the first step", limit, rounds, r.result.Incidents, want)
		}
	}
}

// A soak fills its time limit with rounds in the planned proportion, even if all of them are aborted.
func TestSoak(t *testing.T) {
	steps := []ProbeStep{
		{Name: "often", Probe: &fakeProbe{}, Rounds: 10, Duration: 50*time.Second - roundOverhead},
		{Name: "rarely", Probe: &fakeProbe{}, Rounds: 1, Duration: 100*time.Second - roundOverhead},
	}
	for _, test := range []struct {
		name          string
		limit         time.Duration
		err           error
		often, rarely int
	}{
		{"as planned", 10 * time.Minute, nil, 10, 1},
		{"longer", time.Hour, nil, 60, 6},
		{"shorter", 5 * time.Minute, nil, 4, 1},
		{"writes in flight", time.Hour, probes.ErrAborted, 60, 6},
		{"overruns", time.Hour, errTimeLimit, 60, 6},
	} {
		t.Run(test.name, func(t *testing.T) {
			config := Runner{TimeLimit: test.limit + cleanupTime, Soak: true}
			r, rounds := simulate(t, config, steps, func(*step) error { return test.err })
			often, rarely := count(rounds, "often"), count(rounds, "rarely")
			if often != test.often || rarely != test.rarely || len(r.result.Incidents) > 0 {
				t.Errorf("%d and %d rounds, want %d and %d; incidents %+v",
					often, rarely, test.often, test.rarely, r.result.Incidents)
			}
		})
	}
}

// A soak needs one round of each step, and ends when the volume hangs.
func TestSoakIncidents(t *testing.T) {
	r, rounds := simulate(t, Runner{TimeLimit: 30 * time.Second, Soak: true}, scheduleSteps(), nil)
	if in := r.result.Incidents; len(in) != 1 || in[0].Kind != results.OutOfTime || in[0].Step != "long" {
		t.Errorf("rounds %q, incidents %+v; want the long step out of time", rounds, in)
	}
	hang := func(*step) error { return worker.ErrTimeout }
	r, rounds = simulate(t, Runner{TimeLimit: time.Hour, Soak: true}, scheduleSteps(), hang)
	if len(rounds) != 1 || !r.result.HasIncident(results.Stalled) {
		t.Errorf("rounds %q, incidents %+v; want one round and a stall", rounds, r.result.Incidents)
	}
}

// An interrupt between two rounds ends the run with one incident.
func TestInterrupt(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	r := newSession(Runner{TimeLimit: time.Hour}, scheduleSteps())
	r.execute = func(context.Context, *step) error { cancel(); return nil }
	r.schedule(ctx)
	if in := r.result.Incidents; r.rounds != 1 || len(in) != 1 || in[0].Kind != results.Interrupted {
		t.Errorf("%d rounds, incidents %+v", r.rounds, in)
	}
}

// The estimate of the remaining time includes a round that is starting.
func TestProgressRemaining(t *testing.T) {
	var estimates, ends []time.Time
	observe := func(p Progress) {
		estimates, ends = append(estimates, time.Now().Add(p.Remaining)), append(ends, time.Now())
	}
	simulate(t, Runner{TimeLimit: time.Hour, Observe: observe}, scheduleSteps(), nil)
	if len(estimates) != 14 {
		t.Fatalf("%d events, want two for each of 7 rounds", len(estimates))
	}
	for i, estimate := range estimates {
		if off := estimate.Sub(ends[len(ends)-1]); off != 0 {
			t.Errorf("the estimate of event %d is off by %v", i, off)
		}
	}
}

// loadProbe stands in for the workload.
type loadProbe struct{ fakeProbe }

func (*loadProbe) Info() probes.Info { return probes.Info{MeasuresDemand: true} }

// Nothing lets a burst credit refill between the workload and the final steps.
func TestSoakEndsWithFinalSteps(t *testing.T) {
	steps := []ProbeStep{
		{Name: "iops", Probe: &fakeProbe{}, Rounds: 2, Duration: time.Second, Final: true},
		{Name: "bytes", Probe: &fakeProbe{}, Rounds: 2, Duration: time.Second, Final: true},
		{Name: "load", Probe: &loadProbe{}, Rounds: 60, Duration: 45 * time.Second},
		{Name: "light", Probe: &fakeProbe{}, Rounds: 60, Duration: 10 * time.Second},
	}
	want := []string{"load", "iops", "iops", "bytes", "bytes"}
	for minutes := range 30 {
		config := Runner{Soak: true, TimeLimit: time.Duration(minutes+4) * time.Minute, FinalTime: 4 * time.Minute}
		r, rounds := simulate(t, config, steps, nil)
		end := rounds[slices.Index(rounds, "iops")-1:]
		if !slices.Equal(end, want) || count(rounds, "load") < minutes || count(rounds, "light") == 0 || r.result.Incidents != nil {
			t.Errorf("%d minutes: rounds %q, incidents %+v", minutes, rounds, r.result.Incidents)
		}
	}
}

func TestSaturationsGetLonger(t *testing.T) {
	s := ProbeStep{Rounds: 1, Duration: 3 * time.Second, Saturates: true}
	got := []time.Duration{s.durationOf(1), s.durationOf(2), s.durationOf(3)}
	if want := []time.Duration{3 * time.Second, 12 * time.Second, 24 * time.Second}; !slices.Equal(got, want) {
		t.Errorf("the rounds last %v, want %v", got, want)
	}
}
