package runner

import (
	"reflect"
	"time"

	"storebench/probes"
	"storebench/results"
)

// Step is a probe with the number and the length of its rounds. A probes.Canary needs neither: it runs
// alongside the rounds of all other steps.
type Step struct {
	Name     string // unique in a run
	Probe    probes.Probe
	Rounds   int
	Duration time.Duration // for which a round measures
	Warmup   time.Duration // before that
	// Setup is the time that a round needs on a healthy volume beyond what every round does.
	Setup time.Duration
	// Shrink lets a probes.Fitter adapt to the machine and the volume.
	Shrink bool
}

// Describe returns what a result file records about s.
func (s Step) Describe() results.Step {
	info := s.Probe.Info()
	return results.Step{
		Name: s.Name, Metrics: info.Metrics, Rounds: s.Rounds, Seconds: s.Duration.Seconds(),
		Fraction: info.Fraction, LimitedBy: info.LimitedBy, Load: info.Load,
	}
}

// Fit returns s with a copy of its probe that is adapted to limits, if it may and can adapt, and a caveat
// for the report or "".
func (s Step) Fit(limits probes.Limits) (_ Step, caveat string) {
	if _, adapts := s.Probe.(probes.Fitter); !adapts || !s.Shrink {
		return s, ""
	}
	original := reflect.ValueOf(s.Probe).Elem()
	clone := reflect.New(original.Type())
	clone.Elem().Set(original)
	s.Probe = clone.Interface().(probes.Probe)
	limits.Time = s.Warmup + s.Duration
	return s, s.Probe.(probes.Fitter).Fit(limits)
}

// roundTime returns how long a round takes on a healthy volume.
func (s Step) roundTime() time.Duration { return roundOverhead + s.Setup + s.Warmup + s.Duration }

// PlannedTime returns how long the steps take on a healthy volume, and the part of that in which they
// warm up and measure.
func PlannedTime(steps []Step) (total, measuring time.Duration) {
	total = cleanupTime
	for _, s := range steps {
		total += time.Duration(s.Rounds) * s.roundTime()
		measuring += time.Duration(s.Rounds) * (s.Warmup + s.Duration)
	}
	return total, measuring
}

// step is a Step with the state of its rounds.
type step struct {
	Step
	done         int           // rounds started
	maxRoundTime time.Duration // of its rounds, including setup
	stopped      bool          // no more rounds: it was aborted, failed, or ran out of time
	peakMemory   int64         // of its workers, in bytes
}

func newSteps(steps []Step) (all []*step) {
	for _, s := range steps {
		all = append(all, &step{Step: s})
	}
	return all
}

func (s *step) runsCluster() bool { return s.Probe.Info().RunsCluster() }

func (s *step) isCanary() bool {
	_, is := s.Probe.(*probes.Canary)
	return is
}

// canary returns the step that runs alongside the rounds of all others, or nil.
func (r *session) canary() *step {
	for _, s := range r.steps {
		if s.isCanary() {
			return s
		}
	}
	return nil
}
