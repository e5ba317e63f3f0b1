package runner

import (
	"reflect"
	"slices"
	"time"

	"storebench/internal/probes"
	"storebench/internal/results"
)

// ProbeStep is a probe with the number and the length of its rounds. A probes.Canary needs neither: it runs
// alongside the rounds of all other steps.
type ProbeStep struct {
	Name     string // unique in a run
	Probe    probes.Probe
	Rounds   int
	Duration time.Duration // the time for which a round measures
	Warmup   time.Duration // the time for which the load runs before Duration
	// Setup is the time that a round needs on a healthy volume to prepare, in addition to roundOverhead.
	Setup time.Duration
	// Shrink lets a probes.Fitter adapt to the machine and the volume.
	Shrink bool
	// Final makes a soak run the step's rounds only once, back to back and straight after the last round of the
	// workload, when that has spent the volume's burst credit.
	Final bool
	// Saturates marks a step that measures a capacity. Each of its rounds is longer than the one before, and so narrows
	// the measure.SustainedRate. A run on several volumes also runs it on some of them alone; see Runner.NextAlone.
	Saturates bool
}

// IsCanary reports whether s is the canary, which has no rounds of its own. It makes small synced writes
// during the rounds of the other steps, to detect stalls that their probes do not measure.
func (s ProbeStep) IsCanary() bool {
	_, is := s.Probe.(*probes.Canary)
	return is
}

// Describe returns what a result file records about s.
func (s ProbeStep) Describe() results.Step {
	info := s.Probe.Info()
	return results.Step{
		Name: s.Name, Metrics: info.Metrics, Rounds: s.Rounds, Seconds: s.Duration.Seconds(),
		Fraction: info.Fraction, LimitedBy: info.LimitedBy, Load: info.Load,
	}
}

// Fit adapts the step's probe to limits, and returns the adapted step with a caveat for the report, or "".
// The step is returned unchanged unless Shrink is set and its probe is a probes.Fitter.
func (s ProbeStep) Fit(limits probes.Limits) (fitted ProbeStep, caveat string) {
	if _, adapts := s.Probe.(probes.Fitter); !adapts || !s.Shrink {
		return s, ""
	}
	s.Probe = cloneProbe(s.Probe) // Fitter.Fit modifies the probe, which the caller still uses
	limits.Time = s.Warmup + s.Duration
	caveat = s.Probe.(probes.Fitter).Fit(limits)
	return s, caveat
}

// cloneProbe returns a shallow copy of a probe, which must be a pointer to a struct.
func cloneProbe(probe probes.Probe) probes.Probe {
	original := reflect.ValueOf(probe).Elem()
	clone := reflect.New(original.Type())
	clone.Elem().Set(original)
	return clone.Interface().(probes.Probe)
}

// saturationFactors are the lengths of the rounds of a step that Saturates, as multiples of its Duration.
var saturationFactors = []time.Duration{1, 4, 8}

// durationOf returns the time for which a round, counted from 1, measures.
func (s ProbeStep) durationOf(round int) time.Duration {
	if !s.Saturates {
		return s.Duration
	}
	return s.Duration * saturationFactors[min(round, len(saturationFactors))-1]
}

// measuringTime returns how long a round, counted from 1, warms up and measures on a healthy volume.
func (s ProbeStep) measuringTime(round int) time.Duration { return s.Warmup + s.durationOf(round) }

// roundTime returns how long a round, counted from 1, takes on a healthy volume.
func (s ProbeStep) roundTime(round int) time.Duration {
	return roundOverhead + s.Setup + s.measuringTime(round)
}

// PlannedTime returns how long the steps take on a healthy volume, and the part of that in which they
// warm up and measure.
func PlannedTime(steps []ProbeStep) (total, measuring time.Duration) {
	total = cleanupTime
	for _, s := range steps {
		for round := 1; round <= s.Rounds; round++ {
			total += s.roundTime(round)
			measuring += s.measuringTime(round)
		}
	}
	return total, measuring
}

// step is a ProbeStep with the state of its rounds.
type step struct {
	ProbeStep
	roundsStarted int
	maxRoundTime  time.Duration // the duration of its longest round, including setup
	stopped       bool          // no more rounds: it was aborted, failed, or ran out of time
	peakMemory    int64         // the peak RSS of its workers, in bytes
}

func newSteps(steps []ProbeStep) (all []*step) {
	for _, s := range steps {
		all = append(all, &step{ProbeStep: s})
	}
	return all
}

// expectedTime returns how long a round, counted from 1, will take: as measured if all rounds are alike, or else as
// planned. The setup of a round takes crowding times as long as on a machine of its own.
func (s *step) expectedTime(round int, crowding float64) time.Duration {
	if s.maxRoundTime > 0 && !s.Saturates {
		return s.maxRoundTime
	}
	return time.Duration(max(1, crowding)*float64(roundOverhead+s.Setup)) + s.measuringTime(round)
}

func (s *step) runsCluster() bool { return s.Probe.Info().RunsCluster() }

// stepNamed returns the step with a name, which must exist.
func (r *session) stepNamed(name string) *step {
	return r.steps[slices.IndexFunc(r.steps, func(s *step) bool { return s.Name == name })]
}

// canary returns the step that runs alongside the rounds of all others, or nil.
func (r *session) canary() *step {
	for _, s := range r.steps {
		if s.IsCanary() {
			return s
		}
	}
	return nil
}
