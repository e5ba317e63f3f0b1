package engine

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"storebench/internal/cmderr"
	"storebench/internal/engine/runner"
	"storebench/probes"
	"storebench/profiles"
	"storebench/results"
)

// semaphoreParameter names the probe parameter for the I/O semaphore size. Its values may also be
// server versions.
const semaphoreParameter = "io-semaphore"

// checkOverrides rejects an override for a probe that the profile does not use, or for a
// parameter that none of its probes has.
func (p *plan) checkOverrides(o Options) error {
	for _, ov := range o.Set {
		matched := false
		for _, s := range p.specs {
			if ov.Probe != "" && ov.Probe != s.Probe {
				continue
			}
			if s.hasParameter(ov.Parameter) {
				matched = true
			} else if ov.Probe != "" {
				return cmderr.AsUsage(probes.Set(s.probe, ov.Parameter, ov.Value))
			}
		}
		if !matched {
			return cmderr.Usagef("profile %s has no step of %s with parameter %q (see storebench probes show PROBE)", o.Profile.Name, ov.probeText(), ov.Parameter)
		}
	}
	return nil
}

// hasParameter reports whether the step's probe has a parameter.
func (s stepSpec) hasParameter(parameter string) bool {
	_, has := probes.Value(s.probe, parameter)
	return has
}

// probeText names the probe that o applies to, for error messages.
func (o Override) probeText() string {
	if o.Probe == "" {
		return "any probe"
	}
	return fmt.Sprintf("probe %q", o.Probe)
}

// ignoresSemaphores reports whether the cluster's server has a fixed semaphore size other than those requested.
func (p *plan) ignoresSemaphores(o Options) bool {
	if o.Server.FixedSemaphore == 0 {
		return false
	}
	requested := slices.Clone(o.Semaphores)
	for _, ov := range o.Set {
		if ov.Parameter == semaphoreParameter {
			requested = append(requested, ov.Value)
		}
	}
	for _, s := range p.specs {
		if value, has := s.Set[semaphoreParameter]; has && s.probe.Info().Raft {
			requested = append(requested, value)
		}
	}
	fixed := strconv.Itoa(o.Server.FixedSemaphore)
	return slices.ContainsFunc(requested, func(value string) bool { return value != fixed })
}

// expand returns a step for each combination of the spec's parameter values.
func expand(o Options, s stepSpec, scale float64) ([]*runner.Step, error) {
	set, named, err := s.parameters(o)
	if err != nil {
		return nil, err
	}
	var variants []*runner.Step
	for _, values := range (profiles.Step{Set: set}).Variants() {
		variant, err := newStep(o, s, scale, values, named)
		if err != nil {
			return nil, cmderr.AsUsage(err)
		}
		if slices.ContainsFunc(variants, func(other *runner.Step) bool { return maps.Equal(other.Parameters, variant.Parameters) }) {
			continue // two spellings of one value
		}
		variants = append(variants, variant)
	}
	nameVariants(variants, slices.Sorted(maps.Keys(set)))
	return variants, nil
}

// notApplicable reports whether the workload hardly uses the operation that a step measures.
// Overrides can make a step applicable, but not the reverse.
func (s stepSpec) notApplicable(o Options, variants []*runner.Step) bool {
	needed := func(s *runner.Step) bool { return !s.Info().NotApplicable }
	if slices.ContainsFunc(variants, needed) {
		return false
	}
	o.Set = nil
	requested, err := expand(o, s, 1)
	return err == nil && !slices.ContainsFunc(requested, needed)
}

// nameVariants names the variants of a step by the parameters in which they differ.
func nameVariants(variants []*runner.Step, names []string) {
	for _, name := range names {
		differs := slices.ContainsFunc(variants, func(s *runner.Step) bool { return s.Parameters[name] != variants[0].Parameters[name] })
		for _, s := range variants {
			if differs {
				s.Variant = strings.TrimSpace(s.Variant + " " + name + "=" + s.Parameters[name])
			}
		}
	}
}

// parameters merges, in increasing priority, the values of the workload, the step, the user and
// the server. Those in named become labels; the workload's do not, since all steps share them.
func (s stepSpec) parameters(o Options) (set map[string]string, named map[string]bool, err error) {
	set, named = map[string]string{}, map[string]bool{}
	for name, value := range workloadParameters(o.Profile.Workload, s.probe) {
		if s.hasParameter(name) {
			set[name] = value
		}
	}
	assign := func(name, value string) { set[name], named[name] = value, true }
	for name, value := range s.Set {
		assign(name, value)
	}
	if len(o.Semaphores) > 0 && s.hasParameter(semaphoreParameter) {
		assign(semaphoreParameter, strings.Join(o.Semaphores, ","))
	}
	for _, ov := range o.Set {
		if ov.appliesTo(s) {
			assign(ov.Parameter, ov.Value)
		}
	}
	if o.AllowLive {
		for name, value := range s.probe.Info().RateLimitParams {
			assign(name, value)
		}
	}
	if o.Server.FixedSemaphore > 0 && s.probe.Info().Raft {
		set[semaphoreParameter] = strconv.Itoa(o.Server.FixedSemaphore)
	}
	if value, has := set[semaphoreParameter]; has {
		if set[semaphoreParameter], err = resolveSemaphores(value, o.CPUs); err != nil {
			return nil, nil, err
		}
	}
	return set, named, nil
}

// resolveSemaphores replaces the nats-server versions in a list of semaphore sizes with their defaults.
func resolveSemaphores(list string, cpus int) (string, error) {
	var values []string
	for value := range strings.SplitSeq(list, ",") {
		size, _, err := probes.ParseSemaphore(strings.TrimSpace(value), cpus)
		if err != nil {
			return "", cmderr.AsUsage(err)
		}
		values = append(values, strconv.Itoa(size))
	}
	return strings.Join(values, ","), nil
}

// canaryRound is the duration of a round in which only the canary runs. Such rounds are added only
// while the canary's thresholds are undecided.
const canaryRound = time.Second

// newStep returns a step with a new probe, which validates the values.
func newStep(o Options, s stepSpec, scale float64, values map[string]string, named map[string]bool) (*runner.Step, error) {
	probe, err := probes.NewWith(s.Probe, values)
	if err != nil {
		return nil, err
	}
	probes.Adjust(probe)
	labels, parameters := map[string]string{}, map[string]string{}
	for _, parameter := range probes.Parameters(probe) { // in canonical form
		parameters[parameter.Name] = parameter.Value
		if named[parameter.Name] {
			labels[parameter.Name] = parameter.Value
		}
	}
	semaphore, _ := strconv.Atoi(parameters[semaphoreParameter]) // 0 if it has none
	writers, _ := strconv.Atoi(parameters[publishersParameter])
	info := probe.Info()
	duration := scaleDuration(s.Duration, scale)
	rounds := max(1, int(math.Round(float64(s.RoundsOf(o.Profile))*roundsFactor(o))))
	if s.Background {
		duration, rounds = canaryRound, 0
	}
	return &runner.Step{Instance: probe, Step: results.Step{
		Name: s.Name, Probe: s.Probe, Labels: labels, Parameters: parameters,
		Topic: info.Topic, Load: probes.DescribeLoad(probe), Raft: info.Raft, Loop: probes.LoopOf(probe), Semaphore: semaphore,
		Writers:     writers,
		Metrics:     info.Expected(),
		Informative: s.Informative, Background: s.Background, Note: semaphoreNote(s.Step, o.CPUs),
		Rounds: rounds, Duration: duration, Warmup: scaleDuration(s.Warmup, min(scale, 1)),
	}}, nil
}

// semaphoreNote explains the semaphore size of a step that gives it as a server version.
func semaphoreNote(s profiles.Step, cpus int) string {
	_, note, err := probes.ParseSemaphore(s.Set[semaphoreParameter], cpus)
	if err != nil {
		return "" // it is not a version
	}
	return note
}
