package engine

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"storebench/internal/cmderr"
	"storebench/probes"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
)

// Criteria are the user's changes to what a profile requires.
type Criteria struct {
	Workload    map[string]string // values by flag name; see ApplyWorkload
	Thresholds  []string          // values of --threshold
	MemoryLimit string            // a size, for the peak memory of a catch-up
}

// ApplyCriteria resolves the profile's conditions, adapts its thresholds to the server and the
// workload, and adds the user's. Call it after ApplyServer, and after setting req.Set.
func (req *Request) ApplyCriteria(c Criteria) (err error) {
	profile := req.Profile
	if err := ApplyWorkload(&profile.Workload, c.Workload); err != nil {
		return err
	}
	req.unresolved, req.criteria = new(*profile), c
	if profile.Thresholds, err = applicableThresholds(req.Options); err != nil {
		return err
	}
	profile.Resolve()
	steps, err := evaluatedVariants(req.Options, profile.Steps)
	if err != nil {
		return err
	}
	supported, notes := supportedThresholds(profile.Thresholds, steps, req.Server)
	req.Notes = append(req.Notes, notes...)

	added, measured := c.Thresholds, expectedMetrics(steps)
	if c.MemoryLimit != "" {
		if !hasMetric(measured, measure.CatchupMemory) {
			return cmderr.Usagef("--memory-limit: expected a --profile with the catchup probe, such as incident-catchup")
		}
		added = append(slices.Clone(added), measure.CatchupMemory+" < "+c.MemoryLimit)
	}
	profile.Thresholds, err = overrideThresholds(supported, added, measured)
	profile.Resolve() // for thresholds that are relative to the demand
	return err
}

// forWorkload returns the options that the same flags would give a check of w.
func (req Request) forWorkload(w profiles.Workload) (Options, error) {
	req.Profile, req.Notes = new(*cmp.Or(req.unresolved, req.Profile)), nil
	req.Profile.Workload, req.criteria.Workload = w, nil
	req.Set = slices.DeleteFunc(slices.Clone(req.Set), func(o Override) bool { return o.Probe == "" && o.Parameter == "sync" }) // w has it
	err := req.ApplyCriteria(req.criteria)
	return req.Options, err
}

// ApplyThresholds applies the values of --threshold to a saved run, and to the trials of a plan.
func ApplyThresholds(run *results.Run, overrides []string) (err error) {
	var measured []measure.Metric
	for _, s := range run.Steps {
		if !s.Informative {
			measured = append(measured, s.Metrics...)
		}
	}
	if run.Profile.Thresholds, err = overrideThresholds(run.Profile.Thresholds, overrides, measured); err != nil || run.Plan == nil {
		return err
	}
	for i, t := range run.Plan.Trials {
		if run.Plan.Trials[i].Thresholds, err = overrideThresholds(t.Thresholds, overrides, measured); err != nil {
			return err
		}
	}
	return nil
}

// overrideThresholds applies the values of --threshold, which replace or add to thresholds.
func overrideThresholds(thresholds []profiles.Threshold, overrides []string, measured []measure.Metric) ([]profiles.Threshold, error) {
	for _, text := range overrides {
		t, err := profiles.ParseThreshold(text)
		if err == nil {
			err = t.Check(measured)
		}
		if err != nil {
			return nil, cmderr.Usagef("--threshold %q: %w", text, err)
		}
		t.Rationale = "set with --threshold"
		thresholds = profiles.Override(thresholds, t)
	}
	return thresholds, nil
}

// applicableThresholds returns the profile's thresholds without those that are inherited and not
// measured, and those whose metric does not exist for this workload. Any other that is not measured is
// an error. One that only a parameter flag keeps from being measured stays, so that the run cannot pass.
func applicableThresholds(o Options) ([]profiles.Threshold, error) {
	var active, inactive []profiles.Step
	for _, s := range o.Profile.Steps {
		if s.When.Holds(o.Profile.Workload) {
			active = append(active, s)
		} else {
			inactive = append(inactive, s)
		}
	}
	withFlags, err := evaluatedVariants(o, active)
	if err != nil {
		return nil, err
	}
	// A step may be valid only with the flags, or only with the workload of its condition.
	o.Set, o.Semaphores = nil, nil
	asWritten, _ := evaluatedVariants(o, active)
	otherWorkloads, _ := evaluatedVariants(o, inactive)

	measured := expectedMetrics(slices.Concat(withFlags, asWritten))
	declared := slices.Concat(withFlags, otherWorkloads)
	kept := make([]profiles.Threshold, 0, len(o.Profile.Thresholds))
	for _, t := range o.Profile.Thresholds {
		_, _, isDeclared := findMetric(declared, t.Metric)
		optional := t.Inherited || isDeclared
		if optional && !hasMetric(measured, t.Metric) {
			continue
		}
		if err := t.Check(measured); err != nil {
			return nil, cmderr.Usagef("threshold %q: %w", t, err)
		}
		kept = append(kept, t)
	}
	return kept, nil
}

// evaluatedVariants describes each variant of those steps that are not informative, whether they are selected or not.
func evaluatedVariants(o Options, steps []profiles.Step) (all []probes.Info, err error) {
	for _, step := range steps {
		if step.Informative {
			continue
		}
		spec, err := newStepSpec(step)
		if err != nil {
			return all, err
		}
		variants, err := expand(o, spec, 1)
		if err != nil {
			return all, fmt.Errorf("step %s: %w", step.Name, err)
		}
		for _, v := range variants {
			all = append(all, v.Info())
		}
	}
	return all, nil
}

// skippedMetrics returns the IDs of the metrics that the named steps would have measured for the verdict.
func skippedMetrics(o Options, names []string) (ids []string) {
	skipped := slices.DeleteFunc(slices.Clone(o.Profile.Steps), func(s profiles.Step) bool { return !slices.Contains(names, s.Name) })
	variants, _ := evaluatedVariants(o, skipped) // applicableThresholds reports the error
	for _, m := range expectedMetrics(variants) {
		ids = append(ids, m.ID)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

func expectedMetrics(steps []probes.Info) (all []measure.Metric) {
	for _, info := range steps {
		all = append(all, info.Expected()...)
	}
	return all
}

func hasMetric(metrics []measure.Metric, id string) bool {
	return slices.ContainsFunc(metrics, func(m measure.Metric) bool { return m.ID == id })
}

// findMetric returns the first step that declares a metric with the given ID, absent or not, and
// its name for it.
func findMetric(steps []probes.Info, id string) (step probes.Info, name string, found bool) {
	for _, info := range steps {
		for _, m := range info.Metrics {
			if info.MetricID(m) == id {
				return info, m.Name, true
			}
		}
	}
	return probes.Info{}, "", false
}

// supportedThresholds drops the thresholds that cannot be evaluated with server, with a note for each.
func supportedThresholds(thresholds []profiles.Threshold, steps []probes.Info, server Server) (kept []profiles.Threshold, notes []string) {
	for _, threshold := range thresholds {
		reason := server.unsupportedReason(threshold, steps)
		if reason == "" {
			kept = append(kept, threshold)
			continue
		}
		notes = append(notes, fmt.Sprintf("threshold %s was not evaluated: %s", threshold, reason))
	}
	return kept, notes
}

// unsupportedReason returns why a threshold cannot be evaluated with s, or "". For example, a quiet log
// proves nothing about pauses shorter than those that the server logs.
func (s Server) unsupportedReason(threshold profiles.Threshold, steps []probes.Info) string {
	step, metric, _ := findMetric(steps, threshold.Metric)
	switch {
	case s.Program == "":
		return ""
	case threshold.Value < probes.MinLoggedPause.Seconds() && slices.Contains(step.LogMetrics, metric):
		return fmt.Sprintf("nats-server logs only pauses of %v or longer; shorter ones need the embedded server", probes.MinLoggedPause)
	case s.PicksSuccessor && metric == probes.LeadersMoved:
		return fmt.Sprintf("nats-server %s ignores the preferred leader, so leader transfer cannot be timed", s.Version)
	case s.NoRaftz && slices.Contains(step.RaftzMetrics, metric):
		return fmt.Sprintf("nats-server %s has no /raftz endpoint to report Raft progress", s.Version)
	}
	return ""
}

// lookupMetric returns the probe's metric with the given name, or its first if name is empty.
func lookupMetric(info probes.Info, name string) (probes.Metric, error) {
	if name == "" {
		return info.Metrics[0], nil
	}
	var known []string
	for _, m := range info.Metrics {
		if m.Name == name {
			return m, nil
		}
		known = append(known, m.Name)
	}
	return probes.Metric{}, fmt.Errorf("%w metric %q of probe %s%s (available: %s)",
		probes.ErrUnknown, name, info.Name, didYouMean(name, known), strings.Join(known, ", "))
}
