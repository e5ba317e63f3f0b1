package engine

import (
	"fmt"
	"maps"
	"math"
	"reflect"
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
			if probes.Has(s.probe, ov.Parameter) {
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

// appliesTo reports whether ov sets a parameter of s's probe.
func (ov Override) appliesTo(s stepSpec) bool {
	return (ov.Probe == "" || ov.Probe == s.Probe) && probes.Has(s.probe, ov.Parameter)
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
	settings := s.settings(o, o.Set)
	all, err := s.parse(o, settings)
	if err != nil {
		return nil, err
	}
	names := slices.Sorted(maps.Keys(settings))
	var variants []*runner.Step
	for _, probe := range all {
		if o.AllowLive {
			probes.LimitRate(probe)
		}
		probes.Adjust(probe)
		variants = addVariant(variants, newStep(o, s, scale, probe, names))
	}
	nameVariants(variants, names)
	return variants, nil
}

// addVariant appends s unless its probe is already there, as with two spellings of one value.
func addVariant(variants []*runner.Step, s *runner.Step) []*runner.Step {
	same := func(other *runner.Step) bool {
		return s.Name == other.Name && reflect.DeepEqual(s.Instance, other.Instance)
	}
	if slices.ContainsFunc(variants, same) {
		return variants
	}
	return append(variants, s)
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

// settings returns the parameters that the step, --io-semaphore and the overrides set, in increasing
// priority. Each value is a comma-separated list.
func (s stepSpec) settings(o Options, overrides []Override) map[string]string {
	settings := map[string]string{}
	maps.Copy(settings, s.Set)
	if len(o.Semaphores) > 0 && probes.Has(s.probe, semaphoreParameter) {
		settings[semaphoreParameter] = strings.Join(o.Semaphores, ",")
	}
	for _, ov := range overrides {
		if ov.appliesTo(s) {
			settings[ov.Parameter] = ov.Value
		}
	}
	return settings
}

// parse returns a probe for each combination of the values in settings, with its other parameters from
// the workload. From here on, parameters are typed; their text is only displayed.
func (s stepSpec) parse(o Options, settings map[string]string) (all []probes.Probe, err error) {
	load, settings := probeLoad(o.Profile.Workload), maps.Clone(settings)
	if o.Server.FixedSemaphore > 0 && s.probe.Info().Raft {
		load.Semaphore = o.Server.FixedSemaphore
		delete(settings, semaphoreParameter)
	}
	if list, has := settings[semaphoreParameter]; has {
		if settings[semaphoreParameter], err = resolveSemaphores(list, o.CPUs); err != nil {
			return nil, err
		}
	}
	for _, values := range (profiles.Step{Set: settings}).Variants() {
		probe, err := probes.ForLoad(s.Probe, load, values)
		if err != nil {
			return nil, cmderr.AsUsage(err)
		}
		all = append(all, probe)
	}
	return all, nil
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

// newStep returns the step that runs probe. The parameters in labels are those that the profile or
// the user set; the workload's are not, since all steps share them.
func newStep(o Options, s stepSpec, scale float64, probe probes.Probe, labels []string) *runner.Step {
	step := &runner.Step{Instance: probe, Step: results.Step{
		Name: s.Name, Probe: s.Probe, Labels: map[string]string{},
		Informative: s.Informative, Background: s.Background, Note: semaphoreNote(s.Step, o.CPUs),
		Rounds:   max(1, int(math.Round(float64(s.RoundsOf(o.Profile))*roundsFactor(o)))),
		Duration: scaleDuration(s.Duration, scale), Warmup: scaleDuration(s.Warmup, min(scale, 1)),
	}}
	if s.Background {
		step.Duration, step.Rounds = canaryRound, 0
	}
	for _, name := range labels {
		step.Labels[name] = ""
	}
	step.Describe()
	return step
}

// semaphoreNote explains the semaphore size of a step that gives it as a server version.
func semaphoreNote(s profiles.Step, cpus int) string {
	_, note, err := probes.ParseSemaphore(s.Set[semaphoreParameter], cpus)
	if err != nil {
		return "" // it is not a version
	}
	return note
}
