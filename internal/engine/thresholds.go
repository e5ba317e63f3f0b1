package engine

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"storebench/internal/cmderr"
	"storebench/probes"
	"storebench/profiles"
	"storebench/results"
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
	profile.Resolve()
	if req.Original != nil { // a condition alone is not a change
		req.Original.Resolve()
	}
	supported, notes := supportedThresholds(profile.Thresholds, req.Server)
	req.Notes = append(req.Notes, notes...)
	profile.Thresholds, err = checkThresholds(supported)
	if err != nil || len(c.Thresholds) == 0 && c.MemoryLimit == "" {
		return err
	}
	steps, err := allSteps(req.Options)
	if err != nil {
		return err
	}
	added := c.Thresholds
	if c.MemoryLimit != "" {
		if !slices.ContainsFunc(steps, func(s results.Step) bool { return s.Probe == "catchup" }) {
			return cmderr.Usagef("--memory-limit: expected a --profile with the catchup probe, such as incident-catchup")
		}
		added = append(slices.Clone(added), "catchup.peak value < "+c.MemoryLimit)
	}
	profile.Thresholds, err = WithThresholds(profile.Thresholds, added, steps)
	profile.Resolve() // for thresholds that are relative to the demand
	return err
}

// WithThresholds applies the values of --threshold to the thresholds of a run with the given steps.
func WithThresholds(thresholds []profiles.Threshold, overrides []string, steps []results.Step) ([]profiles.Threshold, error) {
	thresholds, err := checkThresholds(thresholds)
	if err != nil {
		return nil, err
	}
	var evaluated []profiles.Step
	for _, s := range steps {
		if !s.Informative {
			evaluated = append(evaluated, profiles.Step{Name: s.Name, Probe: s.Probe, Set: s.Parameters})
		}
	}
	for _, text := range overrides {
		if thresholds, err = withThreshold(thresholds, text, evaluated); err != nil {
			return nil, cmderr.Usagef("--threshold %q: %w", text, err)
		}
	}
	return thresholds, nil
}

// withThreshold applies one value of --threshold, which replaces or adds to thresholds.
func withThreshold(thresholds []profiles.Threshold, text string, steps []profiles.Step) ([]profiles.Threshold, error) {
	t, err := profiles.ParseOverride(text)
	if err != nil {
		return nil, err
	}
	t.Threshold.Rationale = "set with --threshold"
	if t.Metric == "" { // the long form may omit the probe's metric
		if t.Threshold, err = checkThreshold(t.Threshold); err != nil {
			return nil, err
		}
	}
	if thresholds, err = t.Apply(thresholds, steps); err != nil {
		return nil, err
	}
	for i := range thresholds {
		if thresholds[i], err = checkThreshold(thresholds[i]); err != nil {
			return nil, err
		}
	}
	return thresholds, nil
}

// checkThresholds rejects thresholds with an unknown probe, metric, label or unit. It returns them
// with default metrics filled in and label values in canonical form.
func checkThresholds(thresholds []profiles.Threshold) ([]profiles.Threshold, error) {
	checked := make([]profiles.Threshold, 0, len(thresholds))
	for _, threshold := range thresholds {
		full, err := checkThreshold(threshold)
		if err != nil {
			return nil, cmderr.Usagef("threshold %q: %w", threshold, err)
		}
		checked = append(checked, full)
	}
	return checked, nil
}

// supportedThresholds drops the thresholds that cannot be evaluated with server, with a note for each.
func supportedThresholds(thresholds []profiles.Threshold, server Server) (kept []profiles.Threshold, notes []string) {
	for _, threshold := range thresholds {
		reason := server.unsupportedReason(threshold)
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
func (s Server) unsupportedReason(threshold profiles.Threshold) string {
	switch {
	case s.Program == "":
		return ""
	case threshold.Value < probes.MinLoggedPause.Seconds() && usesMetric(threshold, func(i probes.Info) []string { return i.LogMetrics }):
		return fmt.Sprintf("nats-server logs only pauses of %v or longer; shorter ones need the embedded server", probes.MinLoggedPause)
	case s.PicksSuccessor && (threshold.Metric == probes.LeadersMoved || threshold.Metric == probes.SteppedDown):
		return fmt.Sprintf("nats-server %s ignores the preferred leader, so leader transfer cannot be timed", s.Version)
	case s.NoRaftz && usesMetric(threshold, func(i probes.Info) []string { return i.RaftzMetrics }):
		return fmt.Sprintf("nats-server %s has no /raftz endpoint to report Raft progress", s.Version)
	}
	return ""
}

// usesMetric reports whether a threshold is on one of the metrics that the function selects.
func usesMetric(threshold profiles.Threshold, metrics func(probes.Info) []string) bool {
	probe, err := probes.New(threshold.Probe)
	return err == nil && slices.Contains(metrics(probe.Info()), threshold.Metric)
}

// checkThreshold is checkThresholds for one threshold.
func checkThreshold(threshold profiles.Threshold) (profiles.Threshold, error) {
	threshold, metric, err := checkSelector(threshold, threshold.Title)
	if err != nil {
		return threshold, err
	}
	threshold.Text = threshold.String() // a result file is rejected if the text and the fields differ
	return threshold, threshold.CheckUnit(metric.Unit)
}

// checkKeyMetrics validates and completes key metrics as checkThresholds does thresholds.
func checkKeyMetrics(keyMetrics []profiles.KeyMetric) ([]profiles.KeyMetric, error) {
	var checked []profiles.KeyMetric
	for _, m := range keyMetrics {
		selector, _, err := checkSelector(m.Selector, m.Title)
		if err != nil {
			return nil, cmderr.Usagef("key metric %q: %w", m.Title, err)
		}
		m.Selector = selector
		checked = append(checked, m)
	}
	return checked, nil
}

// checkSelector validates the probe, metric and labels of a threshold or key metric, and the
// placeholders in its title.
func checkSelector(threshold profiles.Threshold, title string) (profiles.Threshold, probes.Metric, error) {
	probe, err := probes.New(threshold.Probe)
	if err != nil {
		return threshold, probes.Metric{}, fmt.Errorf("%w%s", err, didYouMean(threshold.Probe, probes.Names()))
	}
	metric, err := lookupMetric(probe.Info(), threshold.Metric)
	if err != nil {
		return threshold, metric, err
	}
	threshold.Metric = metric.Name
	for _, name := range profiles.Placeholders(title) {
		if _, has := probes.Value(probe, name); !has {
			return threshold, metric, fmt.Errorf("%w parameter %q of probe %s in the title %q", probes.ErrUnknown, name, threshold.Probe, title)
		}
	}
	threshold.Labels, err = canonicalLabels(threshold.Labels, probe)
	return threshold, metric, err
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

// canonicalLabels normalizes label values, so that {size=2KiB} equals {size=2048B}.
func canonicalLabels(labels map[string]string, probe probes.Probe) (map[string]string, error) {
	canonical := maps.Clone(labels)
	for name, value := range labels {
		if name == "step" || strings.ContainsAny(value, "*?[") {
			continue
		}
		if _, has := probes.Value(probe, name); !has {
			var known []string
			for _, p := range probes.Parameters(probe) {
				known = append(known, p.Name)
			}
			return nil, fmt.Errorf("%w label %q of probe %s%s (available: step, %s)",
				probes.ErrUnknown, name, probe.Info().Name, didYouMean(name, known), strings.Join(slices.Sorted(slices.Values(known)), ", "))
		}
		var err error
		if canonical[name], err = probes.Canonical(probe, name, value); err != nil {
			return nil, err
		}
	}
	return canonical, nil
}
