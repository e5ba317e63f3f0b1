package engine

import (
	"time"

	"storebench/profiles"
)

// scale shrinks the rounds to a budget that is too short for them, and stretches them
// to one that is longer than the profile's: a longer look. In between they keep their
// length, and what is left is for limits that are undecided after them. Steps
// of a Raft group that the user leaves out give their time back: they are a good
// part of it, whatever else is asked. A profile that plans little time for its steps
// has less to give: what is left of it is at least what the chosen steps measure.
func (p *plan) scale(o Options) float64 {
	if o.Budget <= 0 {
		return 1
	}
	if o.Profile.Steady {
		return float64(o.Budget) / float64(o.Profile.Budget) / turnsOf(o)
	}
	if longest := time.Duration(o.Profile.Budget); o.Budget > longest {
		return float64(o.Budget) / float64(longest)
	}
	left, least := o.Profile.PlannedTime(), time.Duration(0)
	for _, s := range p.asked {
		rounds, measuring := time.Duration(s.RoundsOf(o.Profile)), time.Duration(s.Duration+s.Warmup)
		switch {
		case chosen(o, s.Step):
			least += rounds * (measuring + overhead)
		case s.probe.Info().Raft:
			left -= rounds * (measuring + raftOverhead)
		}
	}
	return min(1, float64(o.Budget)/float64(max(left, least)))
}

// raftOverhead is what a round with a Raft group costs on a sound volume besides
// its measuring time: three servers that find each other, their streams.
const raftOverhead = 2500 * time.Millisecond

func scaled(d profiles.Duration, scale float64) time.Duration {
	return time.Duration(float64(d) * scale).Round(time.Millisecond)
}

// timeFor says whether the budget has room for a round of a step.
func (e *engine) timeFor(s *plannedStep) bool {
	return time.Until(e.deadline)-closing >= max(s.Duration+s.Warmup+overhead, e.longestOf(s))
}

// longestOf is how long a round of a step took so far. Of a cell of a benchmark that
// had none yet its sisters tell.
func (e *engine) longestOf(s *plannedStep) time.Duration {
	longest := s.longest
	if !e.plan.checks() && s.done == 0 {
		for _, sister := range e.plan.steps {
			if e.plan.bench == nil || sister.Probe == s.Probe {
				longest = max(longest, sister.longest)
			}
		}
	}
	return longest
}
