package engine

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"storebench/internal/cmderr"
	"storebench/internal/engine/runner"
	"storebench/probes"
	"storebench/profiles"
	"storebench/results"
)

// Criteria are the user's changes to what a profile requires.
type Criteria struct {
	Workload    map[string]string // values by dimension; see ApplyWorkload
	Thresholds  []string          // values of --threshold
	MemoryLimit string            // a size, for the peak memory of a catch-up
	FailOnWarn  bool
}

// ApplyCriteria resolves the profile's conditions, adapts its thresholds to the server and the
// workload, and adds the user's. Call it after ApplyServer, and after setting req.Set.
func (req *Request) ApplyCriteria(c Criteria) (err error) {
	profile := req.Profile
	profile.Resolve(c.FailOnWarn)
	if req.Original != nil { // a condition alone is not a change
		req.Original.Resolve(c.FailOnWarn)
	}
	supported, notes := supportedThresholds(profile.Thresholds, req.Server)
	req.Notes = append(req.Notes, notes...)
	if profile.Thresholds, err = checkThresholds(supported); err == nil && len(c.Workload) > 0 {
		req.WorkloadText, err = ApplyWorkload(profile, c.Workload)
	}
	if err != nil || len(c.Thresholds) == 0 && c.MemoryLimit == "" {
		return err
	}
	steps, err := allSteps(req.Options)
	if err != nil {
		return err
	}
	added := c.Thresholds // these do not scale with the workload
	if c.MemoryLimit != "" {
		if !slices.ContainsFunc(steps, func(s results.Step) bool { return s.Probe == "catchup" }) {
			return cmderr.Usagef("--memory-limit: expected a --profile with the catchup probe, such as incident-catchup")
		}
		added = append(slices.Clone(added), "catchup.peak value < "+c.MemoryLimit)
	}
	profile.Thresholds, err = WithThresholds(profile.Thresholds, added, steps)
	return err
}

// WithThresholds applies the values of --threshold to the thresholds of a run with the given steps.
func WithThresholds(limits []profiles.Threshold, thresholds []string, steps []results.Step) ([]profiles.Threshold, error) {
	limits, err := checkThresholds(limits)
	if err != nil {
		return nil, err
	}
	var evaluated []profiles.Step
	for _, s := range steps {
		if !s.Informative {
			evaluated = append(evaluated, profiles.Step{Name: s.Name, Probe: s.Probe, Set: s.Parameters})
		}
	}
	for _, text := range thresholds {
		if limits, err = withThreshold(limits, text, evaluated); err != nil {
			return nil, cmderr.Usagef("--threshold %q: %w", text, err)
		}
	}
	return limits, nil
}

func withThreshold(limits []profiles.Threshold, text string, steps []profiles.Step) ([]profiles.Threshold, error) {
	t, err := profiles.ParseOverride(text)
	if err != nil {
		return nil, err
	}
	t.Threshold.Why = "set with --threshold"
	if t.Metric == "" { // the long form may leave out the probe's metric
		if t.Threshold, err = checkThreshold(t.Threshold); err != nil {
			return nil, err
		}
	}
	if limits, err = t.Apply(limits, steps); err != nil {
		return nil, err
	}
	for i := range limits {
		if limits[i], err = checkThreshold(limits[i]); err != nil {
			return nil, err
		}
	}
	return limits, nil
}

// checkThresholds rejects thresholds with an unknown probe, metric, label or unit. It returns them
// with default metrics filled in and label values in canonical form.
func checkThresholds(limits []profiles.Threshold) ([]profiles.Threshold, error) {
	checked := make([]profiles.Threshold, 0, len(limits))
	for _, limit := range limits {
		full, err := checkThreshold(limit)
		if err != nil {
			return nil, cmderr.Usagef("limit %q: %w", limit, err)
		}
		checked = append(checked, full)
	}
	return checked, nil
}

// hasThreshold reports whether a threshold that satisfies match may apply to s.
func hasThreshold(s *runner.Step, thresholds []profiles.Threshold, match func(profiles.Threshold) bool) bool {
	return !s.Informative && slices.ContainsFunc(thresholds, func(l profiles.Threshold) bool {
		return match(l) && l.MayMatch(profiles.Step{Name: s.Name, Probe: s.Probe, Set: s.Parameters})
	})
}

// supportedThresholds drops the thresholds that cannot be evaluated with server, with a note for each.
func supportedThresholds(limits []profiles.Threshold, server Server) (kept []profiles.Threshold, notes []string) {
	for _, limit := range limits {
		why := server.unsupported(limit)
		if why == "" {
			kept = append(kept, limit)
			continue
		}
		notes = append(notes, fmt.Sprintf("the limit %s is not judged: %s", limit, why))
	}
	return kept, notes
}

// unsupported returns why a threshold cannot be evaluated with s, or "". For example, a quiet log
// proves nothing about pauses shorter than those that the server logs.
func (s Server) unsupported(limit profiles.Threshold) string {
	switch {
	case s.Program == "":
		return ""
	case limit.Bound < probes.LogsFrom.Seconds() && onMetric(limit, func(i probes.Info) []string { return i.Logged }):
		return fmt.Sprintf("nats-server logs only pauses of %v and more; only the one linked in can log shorter ones", probes.LogsFrom)
	case s.PicksSuccessor && (limit.Metric == probes.LeadersMoved || limit.Metric == probes.SteppedDown):
		return fmt.Sprintf("nats-server %s picks the new leader itself, so this cannot be timed", s.Version)
	case s.NoRaftz && onMetric(limit, func(i probes.Info) []string { return i.Raftz }):
		return fmt.Sprintf("nats-server %s has no /raftz, which shows how far its Raft groups are", s.Version)
	}
	return ""
}

// onMetric reports whether a threshold is on one of the metrics that the function selects.
func onMetric(limit profiles.Threshold, metrics func(probes.Info) []string) bool {
	probe, err := probes.New(limit.Probe)
	return err == nil && slices.Contains(metrics(probe.Info()), limit.Metric)
}

// checkThreshold is checkThresholds for one threshold.
func checkThreshold(limit profiles.Threshold) (profiles.Threshold, error) {
	limit, metric, err := checkSelection(limit, limit.Title)
	if err != nil {
		return limit, err
	}
	limit.Text = limit.String() // a result file is rejected if the text and the fields differ
	return limit, limit.CheckUnit(metric.Unit)
}

// checkFigures validates and completes figures as checkThresholds does thresholds.
func checkFigures(figures []profiles.KeyMetric) ([]profiles.KeyMetric, error) {
	var checked []profiles.KeyMetric
	for _, f := range figures {
		of, _, err := checkSelection(f.Of, f.Title)
		if err != nil {
			return nil, cmderr.Usagef("figure %q: %w", f.Title, err)
		}
		f.Of = of
		checked = append(checked, f)
	}
	return checked, nil
}

// checkSelection validates the probe, metric and labels of a threshold or figure, and the
// placeholders in its title.
func checkSelection(limit profiles.Threshold, title string) (profiles.Threshold, probes.Metric, error) {
	probe, err := probes.New(limit.Probe)
	if err != nil {
		return limit, probes.Metric{}, fmt.Errorf("%w%s", err, didYouMean(limit.Probe, probes.Names()))
	}
	metric, err := metricOf(probe.Info(), limit.Metric)
	if err != nil {
		return limit, metric, err
	}
	limit.Metric = metric.Name
	for _, name := range profiles.Placeholders(title) {
		if _, has := probes.Value(probe, name); !has {
			return limit, metric, fmt.Errorf("%w parameter %q of probe %s in the title %q", probes.ErrUnknown, name, limit.Probe, title)
		}
	}
	limit.Labels, err = canonicalLabels(limit.Labels, probe)
	return limit, metric, err
}

func metricOf(info probes.Info, name string) (probes.Metric, error) {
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
	return probes.Metric{}, fmt.Errorf("%w metric %q of probe %s%s (it has: %s)",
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
			return nil, fmt.Errorf("%w label %q of probe %s%s (it has: step, %s)",
				probes.ErrUnknown, name, probe.Info().Name, didYouMean(name, known), strings.Join(slices.Sorted(slices.Values(known)), ", "))
		}
		var err error
		if canonical[name], err = probes.Canonical(probe, name, value); err != nil {
			return nil, err
		}
	}
	return canonical, nil
}
