package engine

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"storebench/internal/nats/natsfs"
	"storebench/probes"
	"storebench/profiles"
	"storebench/results"
)

// slotsParameter is the one parameter whose values may be server versions.
const slotsParameter = "io-semaphore"

// statesParameter is that of probes in which consumers write their states.
const statesParameter = "updates-per-second"

// checkOverrides refuses an override for a probe that the profile does not use
// or a parameter that no probe of it has.
func (p *plan) checkOverrides(o Options) error {
	for _, ov := range o.Set {
		reached := false
		for _, s := range p.asked {
			if ov.Probe != "" && ov.Probe != s.Probe {
				continue
			}
			if s.has(ov.Parameter) {
				reached = true
			} else if ov.Probe != "" {
				return usage(probes.Set(s.probe, ov.Parameter, ov.Value))
			}
		}
		if !reached {
			return usagef("profile %s has no step of %s with parameter %q (storebench probes show PROBE names them)", o.Profile.Name, ov.probeWords(), ov.Parameter)
		}
	}
	return nil
}

// has says whether the step's probe has a parameter.
func (s askedStep) has(parameter string) bool {
	_, has := probes.Value(s.probe, parameter)
	return has
}

func (o Override) probeWords() string {
	if o.Probe == "" {
		return "any probe"
	}
	return fmt.Sprintf("probe %q", o.Probe)
}

// overrulesSlots says whether other slots were asked for than the servers of a Raft
// group have.
func (p *plan) overrulesSlots(o Options) bool {
	if o.Server.Slots == 0 {
		return false
	}
	asked := slices.Clone(o.Slots)
	for _, ov := range o.Set {
		if ov.Parameter == slotsParameter {
			asked = append(asked, ov.Value)
		}
	}
	for _, s := range p.asked {
		if value, has := s.Set[slotsParameter]; has && s.probe.Info().Raft {
			asked = append(asked, value)
		}
	}
	own := strconv.Itoa(o.Server.Slots)
	return slices.ContainsFunc(asked, func(value string) bool { return value != own })
}

// expand makes a planned step for each combination of the values that a
// step's parameters have.
func expand(o Options, s askedStep, scale float64) ([]*plannedStep, error) {
	set, named, err := s.parameters(o)
	if err != nil {
		return nil, err
	}
	var variants []*plannedStep
	for _, values := range (profiles.Step{Set: set}).Variants() {
		variant, err := newStep(o, s, scale, values, named)
		if err != nil {
			return nil, usage(err)
		}
		if slices.ContainsFunc(variants, func(other *plannedStep) bool { return maps.Equal(other.Parameters, variant.Parameters) }) {
			continue // the same value in two spellings
		}
		variants = append(variants, variant)
	}
	nameVariants(variants, slices.Sorted(maps.Keys(set)))
	return variants, nil
}

// needless says whether the workload does next to nothing of what a step measures. What --set makes of the step
// changes nothing of that, but it runs where that gives it something to do.
func (s askedStep) needless(o Options, variants []*plannedStep) bool {
	needed := func(s *plannedStep) bool { return !s.probe.Info().Needless }
	if slices.ContainsFunc(variants, needed) {
		return false
	}
	o.Set = nil
	asked, err := expand(o, s, 1)
	return err == nil && !slices.ContainsFunc(asked, needed)
}

// nameVariants tells the variants of a step apart by the parameters in which
// they differ.
func nameVariants(variants []*plannedStep, names []string) {
	for _, name := range names {
		differs := slices.ContainsFunc(variants, func(s *plannedStep) bool { return s.Parameters[name] != variants[0].Parameters[name] })
		for _, s := range variants {
			if differs {
				s.Variant = strings.TrimSpace(s.Variant + " " + name + "=" + s.Parameters[name])
			}
		}
	}
}

// parameters gathers a step's parameters: the workload's, then the step's,
// then what the user says, then what its server has in any case. named are those
// that label its measurements: all but the workload's, which the whole run shares.
func (s askedStep) parameters(o Options) (set map[string]string, named map[string]bool, err error) {
	set, named = map[string]string{}, map[string]bool{}
	for name, value := range workload(o.Profile.Workload, o.Judged) {
		if s.has(name) && (name != publishersParameter || publishes(s.probe)) {
			set[name] = value
		}
	}
	assign := func(name, value string) { set[name], named[name] = value, true }
	for name, value := range s.Set {
		assign(name, value)
	}
	if len(o.Slots) > 0 && s.has(slotsParameter) {
		assign(slotsParameter, strings.Join(o.Slots, ","))
	}
	for _, ov := range o.Set {
		if (ov.Probe == "" || ov.Probe == s.Probe) && s.has(ov.Parameter) {
			assign(ov.Parameter, ov.Value)
		}
	}
	if o.BesideLiveData {
		for name, value := range s.probe.Info().Gently {
			assign(name, value)
		}
	}
	if o.Server.Slots > 0 && s.probe.Info().Raft {
		set[slotsParameter] = strconv.Itoa(o.Server.Slots)
	}
	if value, has := set[slotsParameter]; has {
		if set[slotsParameter], err = resolveSlots(value, o.CPUs); err != nil {
			return nil, nil, err
		}
	}
	return set, named, nil
}

// manyPublishers are those of a workload whose messages share flushes, where it names no number: as many
// as raft-propose has. Of fewer, few come at once.
const manyPublishers = 64

// workload names the parameters that all probes take from the profile's
// workload, on a nats-server of a version.
func workload(w profiles.Workload, version string) map[string]string {
	set := map[string]string{
		"rate":         strconv.FormatFloat(w.Rate, 'f', -1, 64),
		"message-size": w.MessageSize.String(),
		"streams":      strconv.Itoa(w.Streams),
		"consumers":    strconv.Itoa(w.Consumers),
		"replicas":     strconv.Itoa(cmp.Or(w.Replicas, profiles.Replicas)),
		"flushes":      "own",
		"groups":       strconv.Itoa(w.RaftGroups()),
		"sync":         w.Sync,
		"cipher":       w.Cipher,
		"compression":  w.Compression,
	}
	set[statesParameter] = strconv.FormatFloat(max(0.01, w.StateWrites()), 'g', 3, 64)
	if w.Slots > 0 {
		set[slotsParameter] = strconv.Itoa(w.Slots)
	}
	if w.Sync == "always" && w.Replicated() && (version == "" || natsfs.SharesFlushes(version)) {
		set["flushes"], w.Publishers = "shared", cmp.Or(w.Publishers, manyPublishers)
	}
	if w.Publishers > 0 {
		set[publishersParameter] = strconv.Itoa(w.Publishers)
	}
	return set
}

// resolveSlots turns versions of nats-server in a list of slots into numbers.
func resolveSlots(list string, cpus int) (string, error) {
	var values []string
	for value := range strings.SplitSeq(list, ",") {
		slots, _, err := probes.SlotsOf(strings.TrimSpace(value), cpus)
		if err != nil {
			return "", usage(err)
		}
		values = append(values, strconv.Itoa(slots))
	}
	return strings.Join(values, ","), nil
}

// newStep sets the values on a probe of its own, which checks them.
func newStep(o Options, s askedStep, scale float64, values map[string]string, named map[string]bool) (*plannedStep, error) {
	probe, err := probes.With(s.Probe, values)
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
	slots, _ := strconv.Atoi(parameters[slotsParameter]) // 0 where it has none
	writers, _ := strconv.Atoi(parameters[publishersParameter])
	info := probe.Info()
	duration := scaled(s.Duration, scale)
	if s.Beside {
		duration = canaryAlone
	}
	return &plannedStep{probe: probe, Step: results.Step{
		Name: s.Name, Probe: s.Probe, Labels: labels, Parameters: parameters,
		Topic: info.Topic, Asked: probes.Asked(probe), Raft: info.Raft, Loop: probes.LoopOf(probe), Slots: slots,
		Writers: writers, Shared: parameters["flushes"] == "shared", Busy: info.Busy,
		Informative: s.Informative, Beside: s.Beside, Note: slotsNote(s.Step, o.CPUs),
		Rounds: roundsOf(o, s.Step), Duration: duration, Warmup: scaled(s.Warmup, min(scale, 1)),
	}}, nil
}

// slotsNote says whose slots a step has that names a server's version.
func slotsNote(s profiles.Step, cpus int) string {
	_, note, err := probes.SlotsOf(s.Set[slotsParameter], cpus)
	if err != nil {
		return "" // it names none
	}
	return note
}
