package engine

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"storebench/probes"
	"storebench/profiles"
	"storebench/results"
)

// plan is what a run will do.
type plan struct {
	asked    []askedStep // all steps of the profile
	steps    []*plannedStep
	skipped  []string       // names of the profile's steps that the user left out
	needless []string       // and of those that the workload does next to nothing of
	need     probes.Need    // of all rounds on the volume
	target   probes.Need    // of all rounds on each further target
	peer     probes.Need    // of the largest round, of a server elsewhere than on the volume
	bench    *results.Bench // nil where none was asked for
	search   *results.Plan  // the same
	notes    []string       // caveats of the plan
	// incidents are those of steps that an earlier run measured.
	incidents []results.Incident
}

// checks says whether the profile's own steps are run, and no benchmark or search.
func (p *plan) checks() bool { return p.bench == nil && p.search == nil }

// askedStep is a step of the profile with its probe, which is looked up once for the plan.
type askedStep struct {
	profiles.Step
	probe probes.Probe // with its defaults
}

// plannedStep is one variant of a step with all its parameters in force.
type plannedStep struct {
	results.Step
	probe   probes.Probe
	done    int           // rounds so far
	first   time.Time     // when the first of them began
	longest time.Duration // of its rounds so far, with their preparation
	left    string        // the directory of the last round, where it was cut
	suspect bool          // its rounds so far break a limit, and are too few to be sure
	stopped bool          // no further round: it was cut, met an error, or has no time left
}

// newPlan expands a profile's steps into variants and checks every name and
// value, so that a typo is found before anything is written.
func newPlan(o Options) (*plan, error) {
	p := &plan{}
	for _, step := range o.Profile.Steps {
		probe, err := probes.New(step.Probe)
		if err != nil {
			return nil, usagef("step %s: %w", step.Name, err)
		}
		if _, can := probe.(*probes.Canary); step.Beside && !can {
			return nil, usagef("step %s: only the probe canary runs beside the rounds of others", step.Name)
		}
		p.asked = append(p.asked, askedStep{step, probe})
	}
	scale := p.scale(o)
	for _, step := range p.asked {
		if !chosen(o, step.Step) {
			p.skipped = append(p.skipped, step.Name)
			continue
		}
		if step.Informative && step.Set[slotsParameter] != "" && len(o.Slots) > 0 {
			continue // it stands in for slots that are now known
		}
		variants, err := expand(o, step, scale)
		if err != nil {
			return nil, fmt.Errorf("step %s: %w", step.Name, err)
		}
		if step.Beside && len(variants) > 1 {
			return nil, usagef("step %s runs beside others, once: give each of its parameters one value", step.Name)
		}
		if step.needless(o, variants) {
			p.needless = append(p.needless, step.Name)
			continue
		}
		variants = p.runnable(o, step.Name, variants)
		if len(variants) == 0 {
			p.skipped = append(p.skipped, step.Name)
		}
		p.steps = append(p.steps, variants...)
	}
	if err := p.check(o); err != nil {
		return nil, err
	}
	return p, nil
}

// runnable leaves out the variants of a step that cannot run as things are.
func (p *plan) runnable(o Options, step string, variants []*plannedStep) []*plannedStep {
	if o.BesideLiveData {
		variants = slices.DeleteFunc(variants, func(s *plannedStep) bool { return !s.probe.Info().Gentle })
	}
	why := ""
	variants = slices.DeleteFunc(variants, func(s *plannedStep) bool {
		info := s.probe.Info()
		switch {
		case info.Unfit != "":
			why = info.Unfit
		case info.Linked && o.Server.Program != "":
			why = "only the linked-in nats-server supports it, and --nats-server names another"
		default:
			return false
		}
		return true
	})
	if why != "" {
		p.notes = append(p.notes, fmt.Sprintf("step %s was left out%s: %s", step, inPart(variants), why))
	}
	return variants
}

// inPart says that some variants of a step are left.
func inPart(left []*plannedStep) string {
	if len(left) == 0 {
		return ""
	}
	return " in part"
}

// slots are the values of max_concurrent_io that the run is judged at. Those that
// a server of a Raft group has whatever was asked for are not among them.
func (p *plan) slots(o Options) []int {
	var all []int
	for _, s := range p.steps {
		value := s.Parameters[slotsParameter]
		if o.Server.Slots > 0 && s.Raft && !slices.Contains(o.Slots, value) {
			continue
		}
		n, err := strconv.Atoi(value)
		if err == nil && !s.Informative && !slices.Contains(all, n) {
			all = append(all, n)
		}
	}
	slices.Sort(all)
	return all
}

// check refuses a plan with nothing to do, and overrides and globs that reach
// no step: they are typos.
func (p *plan) check(o Options) error {
	if err := checkGlobs(o); err != nil {
		return err
	}
	if err := p.checkOverrides(o); err != nil {
		return err
	}
	if canary := p.watching(); canary != nil && len(p.steps) == 1 {
		return usagef("step %s runs beside the rounds of others: choose one of those as well", canary.Name)
	}
	if len(p.steps) == 0 && len(p.needless) > 0 {
		return usagef("no step is left to run: the workload does next to nothing of what %s measures", strings.Join(p.needless, ", "))
	}
	if len(p.steps) == 0 {
		return usagef("%s", strings.Join(append([]string{"no step is left to run"}, p.notes...), "; "))
	}
	p.addNeeds(o)
	p.tellUnused(o)
	return p.checkTargets(o)
}

// tellUnused notes what was said of servers that the plan does not have.
func (p *plan) tellUnused(o Options) {
	if o.MemoryDir != "" && p.inMemory(o) == 0 {
		p.notes = append(p.notes, "--memory-dir is not used: no chosen step has a server without a volume")
	}
	if o.Server.Program != "" && !p.raft() {
		p.notes = append(p.notes, "--nats-server is not used: no chosen step has a Raft group")
		return
	}
	if p.overrulesSlots(o) {
		p.notes = append(p.notes, fmt.Sprintf("nats-server %s does not take max_concurrent_io: the steps with a Raft group run once, with its own default of %d slots", o.Server.Version, o.Server.Slots))
	}
}

// Validate checks every probe, parameter and limit of a profile.
func Validate(p *profiles.Profile) error {
	if _, err := CheckLimits(p.Limits); err != nil {
		return err
	}
	if _, err := CheckFigures(p.Figures); err != nil {
		return err
	}
	_, err := newPlan(Options{Profile: p, CPUs: 1})
	return err
}
