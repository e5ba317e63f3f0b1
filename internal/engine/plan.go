package engine

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"storebench/internal/cmderr"
	"storebench/internal/engine/runner"
	"storebench/probes"
	"storebench/profiles"
)

// plan is a profile expanded into the steps of a run.
type plan struct {
	specs   []stepSpec // all steps of the profile
	steps   []*runner.Step
	skipped []string // names of the steps that the user skipped
	notes   []string // caveats
}

// stepSpec is a step as the profile defines it.
type stepSpec struct {
	profiles.Step
	probe probes.Probe // with its defaults
}

func newStepSpec(step profiles.Step) (stepSpec, error) {
	probe, err := probes.New(step.Probe)
	if err != nil {
		return stepSpec{}, cmderr.Usagef("step %s: %w", step.Name, err)
	}
	return stepSpec{step, probe}, nil
}

// newPlan expands a profile's steps into variants and checks every name and
// value, so that a typo is found before anything is written.
func newPlan(o Options) (*plan, error) {
	p, err := newScaledPlan(o, 1)
	if err != nil || o.MaxDuration <= 0 {
		return p, err
	}
	return newScaledPlan(o, p.durationFactor(o))
}

// newScaledPlan is newPlan with the length of the rounds multiplied by scale.
func newScaledPlan(o Options, scale float64) (*plan, error) {
	p := &plan{}
	for _, step := range o.Profile.Steps {
		spec, err := newStepSpec(step)
		if err != nil {
			return nil, err
		}
		if _, watches := spec.probe.(probes.Watcher); step.Background && !watches {
			return nil, cmderr.Usagef("step %s: probe %s cannot run in the background", step.Name, step.Probe)
		}
		p.specs = append(p.specs, spec)
	}
	for _, step := range p.specs {
		if !isSelected(o, step.Step) {
			p.skipped = append(p.skipped, step.Name)
			continue
		}
		if step.Informative && step.Set[semaphoreParameter] != "" && len(o.Semaphores) > 0 {
			continue // it covers a semaphore size that is now known
		}
		variants, err := expand(o, step, scale)
		if err != nil {
			return nil, fmt.Errorf("step %s: %w", step.Name, err)
		}
		if step.Background && len(variants) > 1 {
			return nil, cmderr.Usagef("step %s runs in the background: each of its parameters must have a single value", step.Name)
		}
		variants = p.filterRunnable(o, step.Name, variants)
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

// filterRunnable drops the variants of a step that cannot run with these options, and notes why.
func (p *plan) filterRunnable(o Options, step string, variants []*runner.Step) []*runner.Step {
	if o.AllowLive {
		variants = slices.DeleteFunc(variants, func(s *runner.Step) bool { return !s.Info().RateLimited })
	}
	reason := ""
	variants = slices.DeleteFunc(variants, func(s *runner.Step) bool {
		invalid := s.Info().InvalidReason
		if invalid != "" {
			reason = invalid
		}
		return invalid != ""
	})
	switch {
	case reason == "":
	case len(variants) == 0:
		p.notes = append(p.notes, fmt.Sprintf("step %s was skipped: %s", step, reason))
	default:
		p.notes = append(p.notes, fmt.Sprintf("step %s was partly skipped: %s", step, reason))
	}
	return variants
}

// evaluatedSemaphores returns the I/O semaphore sizes that the verdict is for. It omits the fixed size of
// the cluster's server unless the user chose that too.
func (p *plan) evaluatedSemaphores(o Options) []int {
	var all []int
	for _, s := range p.steps {
		imposed := o.Server.FixedSemaphore > 0 && s.Raft
		if imposed && !slices.Contains(o.Semaphores, strconv.Itoa(s.Semaphore)) {
			continue
		}
		if s.Semaphore > 0 && !s.Informative {
			all = append(all, s.Semaphore)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// check rejects an empty plan, and overrides and globs that match no step, since those are typos.
func (p *plan) check(o Options) error {
	if err := checkGlobs(o); err != nil {
		return err
	}
	if err := p.checkOverrides(o); err != nil {
		return err
	}
	if canary := runner.CanaryOf(p.steps); canary != nil && len(p.steps) == 1 {
		return cmderr.Usagef("step %s runs in the background: select at least one other step", canary.Name)
	}
	if len(p.steps) == 0 {
		return cmderr.Usagef("%s", strings.Join(append([]string{"no steps to run"}, p.notes...), "; "))
	}
	p.noteUnused(o)
	return nil
}

// noteUnused notes the cluster options that have no effect.
func (p *plan) noteUnused(o Options) {
	if o.MemoryDir != "" && !runner.UsesCluster(p.steps) {
		p.notes = append(p.notes, "--memory-dir is ignored: no selected step runs a cluster")
	}
	if o.Server.Program != "" && !runner.UsesCluster(p.steps) {
		p.notes = append(p.notes, "--nats-server is ignored: no selected step runs a cluster")
		return
	}
	if p.ignoresSemaphores(o) {
		p.notes = append(p.notes, fmt.Sprintf("nats-server %s does not support max_concurrent_io: cluster steps run once, with its fixed I/O semaphore size of %d", o.Server.Version, o.Server.FixedSemaphore))
	}
}

// clusterSteps returns the names of the steps that run a cluster.
func (p *plan) clusterSteps() []string {
	var names []string
	for _, s := range p.steps {
		if s.Raft && !slices.Contains(names, s.Name) {
			names = append(names, s.Name)
		}
	}
	return names
}

// Validate returns a usage error if a profile has an invalid probe, parameter or threshold.
func Validate(p *profiles.Profile) error {
	o := Options{Profile: p, CPUs: 1}
	if _, err := newPlan(o); err != nil {
		return err
	}
	_, err := applicableThresholds(o)
	return err
}
