package evaluate

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
)

// newFinding is what a limit says of a step before anything is known.
func newFinding(limit *profiles.Limit, step results.Step) results.Finding {
	subject := profiles.Subject{Step: limit.Labels["step"], Probe: limit.Probe, Metric: limit.Metric, Labels: limit.Labels}
	if step.Name != "" {
		subject = step.Subject(measure.Measurement{Metric: limit.Metric})
	}
	metric := profiles.MetricOf(subject)
	title := metric.Title
	if limit.Stat.Name != profiles.StatValue && limit.Stat.Name != profiles.StatRate {
		title += ", " + limit.Stat.String()
	}
	return results.Finding{
		ID: metric.ThresholdID(limit.Stat), Metric: metric.ID,
		Name: limit.Text, Limit: limit, Title: step.Fill(cmp.Or(limit.Title, title)), Topic: cmp.Or(step.Topic, limit.Probe),
		Step: step.Title(), Asked: step.Asked, Meaning: limit.Why,
	}
}

// newFindingOf is what a limit says of one of a step's measurements before anything is known.
func newFindingOf(limit *profiles.Limit, step results.Step, m measure.Measurement) results.Finding {
	f := newFinding(limit, step)
	f.Labels, f.Unit, f.OfMemory, f.Measured = step.LabelsOf(m), limit.Stat.Unit(m.Unit), m.Kind == measure.Memory, measure.Elapsed(m.Rounds)
	f.Watched = m.Kind == measure.Watch
	if f.Title != "" && hasSeveral(step, m.Metric) {
		f.Title += " (" + strings.Join(slices.Sorted(maps.Values(m.Labels)), ", ") + ")"
	}
	return f
}

// disambiguate adds to titles that several steps share what tells the step from the others:
// its variant where they have a name in common, else its title. titles and steps belong
// together by index.
func disambiguate(titles, steps []string) []string {
	of := map[string][]string{}
	for i, title := range titles {
		if !slices.Contains(of[title], steps[i]) {
			of[title] = append(of[title], steps[i])
		}
	}
	apart := slices.Clone(titles)
	for i, title := range titles {
		if all := of[title]; len(all) > 1 {
			apart[i] += " (" + strings.TrimPrefix(steps[i], nameInCommon(all)) + ")"
		}
	}
	return apart
}

// nameInCommon is the name, and the space behind it, that all titles of steps begin with;
// empty where they differ.
func nameInCommon(titles []string) string {
	name, _, _ := strings.Cut(titles[0], " ")
	name += " "
	if slices.ContainsFunc(titles, func(title string) bool { return !strings.HasPrefix(title, name) }) {
		return ""
	}
	return name
}

// nameSteps puts the step into titles that findings of several steps share.
func nameSteps(all []results.Finding) {
	var titles, steps []string
	for _, f := range all {
		titles, steps = append(titles, f.Title), append(steps, f.Step)
	}
	for i, title := range disambiguate(titles, steps) {
		if all[i].Limit != nil {
			all[i].Title = title
		}
	}
}

// hasSeveral says whether a step has more than one measurement of a metric, which their own
// labels tell apart.
func hasSeveral(s results.Step, metric string) bool {
	n := 0
	for _, m := range s.Measurements {
		if m.Metric == metric {
			n++
		}
	}
	return n > 1
}
