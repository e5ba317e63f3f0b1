package engine

import (
	"slices"

	"storebench/internal/measure"
	"storebench/internal/virtual"
	"storebench/profiles"
	"storebench/results"
)

// everyFlush and everySeldom are how far apart the moments lie, in seconds, at which a truth asks a volume.
// Neither divides the period of a spell.
const everyFlush, everySeldom = 4.9973e-3, 0.09973

// truths say what is true of a volume, by probe and metric, for a run of so many seconds:
//
//   - a flush: how long one takes that becomes due at any moment and waits for no other; of several
//     writers, the commit that is under way and the next;
//   - a message with sync always: how long it takes from when it is due, at the rate of the workload over all
//     of the time, with a follower's flush where it has replicas; in the default mode it waits for no volume;
//   - a consumer's state: how long one takes while all consumers write theirs;
//   - a state file, a storm and a restart: how long one takes that begins at any moment; a periodic sync, which
//     goes through the streams one after the other: how long it holds one of them at most;
//   - what a second holds: how many there would be had this step all of the time; bytes count once a cache is full.
var truths = map[string]func(v *virtual.Volume, s *plannedStep, lasts float64) virtual.Truth{
	"fsync.fdatasync": func(v *virtual.Volume, s *plannedStep, lasts float64) virtual.Truth {
		return v.Each(lasts, everyFlush, func(d *virtual.Disk, t float64) float64 {
			for range min(2, int(s.number("concurrency"))) {
				t = d.Commit(t)
			}
			return t
		})
	},
	"canary.write": func(v *virtual.Volume, _ *plannedStep, lasts float64) virtual.Truth {
		return v.Each(lasts, everyFlush, (*virtual.Disk).Commit)
	},
	"fsync.throughput": func(v *virtual.Volume, _ *plannedStep, lasts float64) virtual.Truth {
		bare := *v
		bare.Cache = 0
		return virtual.Truth{Rate: bare.Fastest(lasts, 1, sequential).Rate * flushEvery}
	},
	"block-write.store": func(v *virtual.Volume, s *plannedStep, lasts float64) virtual.Truth {
		streams, always, shared := int(s.number("streams")), s.Parameters["sync"] == "always", s.Parameters["flushes"] == "shared"
		switch {
		case s.Parameters["mode"] == "closed" && shared:
			truth := v.Fastest(lasts, streams, func(d *virtual.Disk, t float64) float64 { return d.Commit(t) + v.Follower(t, lasts) })
			return virtual.Truth{Rate: truth.Rate * s.number("concurrency") / float64(streams)}
		case s.Parameters["mode"] == "closed" && always:
			return v.Fastest(lasts, streams, (*virtual.Disk).Commit)
		case s.Parameters["mode"] == "closed":
			return virtual.Truth{Rate: float64(streams) / storesFast}
		case always:
			return v.Stores(lasts, s.number("rate"), streams, shared)
		}
		return virtual.Truth{Latencies: []float64{stores}}
	},
	"consumer-state.write": func(v *virtual.Volume, s *plannedStep, lasts float64) virtual.Truth {
		return v.States(lasts, int(s.number("consumers")), 1/s.number(statesParameter))
	},
	"block-sync.store_outside_sync": func(*virtual.Volume, *plannedStep, float64) virtual.Truth {
		return virtual.Truth{Latencies: []float64{stores}}
	},
	"block-sync.stall": seldom(func(d *virtual.Disk, s *plannedStep, t float64) float64 {
		longest, next := 0.0, t
		for range int(s.number("streams")) {
			locked, end := d.Sync(next, s.dirty())
			longest, next = max(longest, end-locked), end
		}
		return t + longest
	}),
	"full-state.during": seldom(func(d *virtual.Disk, s *plannedStep, t float64) float64 { return d.State(t, s.number("dirty")) }),
	"full-state.alone": func(v *virtual.Volume, _ *plannedStep, lasts float64) virtual.Truth {
		return v.Each(lasts, everySeldom, stateAlone)
	},
	"last-checksum.cold": func(v *virtual.Volume, s *plannedStep, lasts float64) virtual.Truth {
		return v.Each(lasts, everySeldom, func(d *virtual.Disk, t float64) float64 { return d.Read(t, s.number("block-size")) })
	},
	"recovery.restart": seldom(func(d *virtual.Disk, _ *plannedStep, t float64) float64 { return d.Restart(t) }),
	"term-vote.election": seldom(func(d *virtual.Disk, s *plannedStep, t float64) float64 {
		return d.Storm(t, s.number("groups"))
	}),
}

func seldom(op func(d *virtual.Disk, s *plannedStep, t float64) float64) func(*virtual.Volume, *plannedStep, float64) virtual.Truth {
	return func(v *virtual.Volume, s *plannedStep, lasts float64) virtual.Truth {
		truth := v.Each(lasts, everySeldom, func(d *virtual.Disk, t float64) float64 { return op(d, s, t) })
		truth.Seldom = true
		return truth
	}
}

// right is what is right of a limit on a step.
type right struct {
	limit    *profiles.Limit
	step     string
	holds    bool
	distance float64 // of the truth from the limit, one of virtual.Distances or 1
}

// rights are those of all limits of a run that lasted so many seconds.
func rights(v *virtual.Volume, p *plan, limits []profiles.Limit, lasts float64) (all []right) {
	known := map[string]virtual.Truth{}
	for i := range limits {
		limit := &limits[i]
		for _, s := range p.steps {
			if s.Informative || !s.measures(limit) {
				continue
			}
			metric := limit.Probe + "." + limit.Metric
			truth, is := known[s.Title()+metric]
			if !is {
				truth = truths[metric](v.Settled(), s, lasts)
				known[s.Title()+metric] = truth
			}
			r := right{limit: limit, step: s.Title()}
			switch limit.Stat.Name {
			case profiles.StatQuantile:
				r.holds, r.distance = truth.Within(limit.Bound, 1-limit.Stat.Quantile)
			case profiles.StatMax:
				r.holds, r.distance = truth.Within(limit.Bound, 0)
			default:
				r.holds, r.distance = truth.Over(limit.Bound)
			}
			all = append(all, r)
		}
	}
	return all
}

// measures says whether a limit is about something that a step measured, or would have, had the run not ended before it.
func (s *plannedStep) measures(limit *profiles.Limit) bool {
	if limit.Probe == "full-state" && (limit.Metric == "alone") != (s.Parameters["mode"] == "alone") {
		return false
	}
	if len(s.Measurements) == 0 && (limit.Metric != "throughput" || s.Parameters["pattern"] == "sequential") {
		return limit.MayMatch(profiles.Step{Name: s.Name, Probe: s.Probe, Set: s.Parameters})
	}
	return slices.ContainsFunc(s.Measurements, func(m measure.Measurement) bool {
		return limit.Matches(profiles.Subject{Step: s.Name, Probe: s.Probe, Metric: m.Metric, Labels: s.Parameters})
	})
}

// rightStatus is the verdict that is right, and how far the truth is from another one: one limit that is
// clearly broken is enough to fail, and all must clearly hold to pass.
func rightStatus(all []right) (status results.Status, distance float64) {
	status, distance = results.Pass, virtual.Distances[0]
	for _, level := range []profiles.Level{profiles.LevelFail, profiles.LevelWarn} {
		broken := 0.0
		for _, r := range all {
			if r.limit.Level == level && !r.holds {
				broken = max(broken, r.distance)
			}
		}
		if broken > 0 && level == profiles.LevelFail {
			return results.Fail, broken
		}
		if broken > 0 {
			return results.Warn, min(distance, broken)
		}
		for _, r := range all {
			if r.limit.Level == level {
				distance = min(distance, r.distance)
			}
		}
	}
	return status, distance
}

// answer is how a verdict stands to the truth.
type answer string

const (
	correct       answer = "right"
	undecided     answer = "undecided"
	falsePass     answer = "false pass"
	falseFail     answer = "false fail"
	falseWarning  answer = "false warning"
	missedWarning answer = "missed warning"
)

// answers are all of them, in the order of the table.
var answers = []answer{correct, undecided, falsePass, falseFail, falseWarning, missedWarning}

func (a answer) wrong() bool { return a != correct && a != undecided }

// answered holds a verdict against the right one. What a rule without a limit warns of, such as a change of
// pace, is no answer.
func answered(v results.Verdict, right results.Status) answer {
	said, open := results.Pass, false // a warning may become none
	for _, f := range v.Findings {
		switch {
		case f.Status != results.Warn || f.Limit != nil && !f.Undecided:
			said = max(said, f.Status)
		case f.Limit != nil:
			open = true
		}
	}
	switch {
	case said == results.Inconclusive:
		return undecided
	case said != right && said == results.Fail:
		return falseFail
	case said != right && right == results.Fail:
		return falsePass
	case said == results.Pass && open:
		return undecided
	case said == right:
		return correct
	case right == results.Warn:
		return missedWarning
	}
	return falseWarning
}

// of is how a finding stands to what is right of its limit.
func (r right) of(f results.Finding) answer {
	switch {
	case f.Undecided || f.Status == results.Inconclusive:
		return undecided
	case r.holds == (f.Status == results.Pass):
		return correct
	case r.holds:
		return falseFail
	}
	return falsePass
}

// word is the truth.
func (r right) word() string {
	if r.holds {
		return "holds"
	}
	return "broken"
}

// finding is that of a limit on a step.
func (r right) finding(v results.Verdict) (results.Finding, bool) {
	i := slices.IndexFunc(v.Findings, func(f results.Finding) bool {
		return f.Limit != nil && f.Limit.Text == r.limit.Text && f.Step == r.step
	})
	if i < 0 {
		return results.Finding{}, false
	}
	return v.Findings[i], true
}
