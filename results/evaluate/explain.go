package evaluate

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/cause"
	"storebench/results/measure"
)

// maxListed is how many stalls, parts or log lines a finding lists.
const maxListed = 3

// explain turns an outcome into a finding, with reasons, cause and fix.
func explain(o outcome) results.Finding {
	f := newFinding(o.threshold, o.step)
	if o.m.Title != "" { // it has the parameters that the step ran with
		f.Title = statTitle(o.m.Title, o.threshold.Stat)
	}
	if repeatsMetric(o.step, o.m.Metric) {
		f.Title += " (" + strings.Join(slices.Sorted(maps.Values(o.m.Labels)), ", ") + ")"
	}
	f.Labels, f.Unit, f.MeasuredSeconds = o.step.LabelsOf(o.m), o.unit(), measure.Elapsed(o.m.Rounds)
	f.IsMemory = o.m.Kind == measure.Memory

	f.Observed, f.AtLeast = o.value, o.atLeast
	f.Margin = results.Margin(o.threshold, o.value, o.atLeast && !o.threshold.Op.HigherIsBetter())
	f.Status, f.Code, f.NoData = o.status, o.code, o.code == results.NotMeasured
	f.Undecided = o.code == results.TooFewSamples || o.code == results.CPUContention
	if o.threshold.Level == profiles.LevelWarn && o.status != results.Pass && !f.NoData {
		f.Status, f.Undecided = results.Warn, o.status == results.Inconclusive
		f.Contended = o.cause != nil && o.cause.Name == cause.CPU
	}

	f.Cause, f.Fix, f.Reasons = o.cause, findFix(o), o.reasons()
	if o.missed() {
		f.Log = measure.TopLogLines(o.violatingRounds(), maxListed)
	}
	return f
}

// missed reports whether the value is beyond the bound, whatever the cause.
func (o outcome) missed() bool { return o.status == results.Fail || o.code == results.CPUContention }

// newFinding returns the parts of a finding that do not depend on a measurement.
func newFinding(threshold *profiles.Threshold, step results.Step) results.Finding {
	title := threshold.Metric
	for _, m := range step.Metrics {
		if m.ID == threshold.Metric {
			title = cmp.Or(m.Title, title)
		}
	}
	return results.Finding{
		ID: threshold.ID(), Metric: threshold.Metric,
		Name: threshold.Text, Threshold: threshold, Title: statTitle(title, threshold.Stat), Topic: step.Topic,
		Step: step.Title(), Load: step.Load, Impact: threshold.Rationale,
	}
}

// noData returns the finding of a threshold without a measurement.
func noData(threshold *profiles.Threshold, step results.Step, reason string) results.Finding {
	f := newFinding(threshold, step)
	f.Status, f.Code, f.NoData = results.Inconclusive, results.NotMeasured, true
	f.Reasons = []string{"no data: " + reason}
	return f
}

// reasons returns the deciding reason, followed by details.
func (o outcome) reasons() []string {
	var all []string
	switch o.code {
	case results.NotMeasured:
		all = []string{"no data: no round measured this metric"}
	case results.TooFewSamples:
		all = []string{"not enough data: " + o.detail, "try a longer --duration"}
	case results.Unfinished:
		all = o.describeTimeout()
	case results.GeneratorLimited:
		all = []string{"the load generator, not the volume, limited the rate to less than the threshold"}
	case results.WarmCache, results.MissingRounds, results.Hung:
		all = []string{"within the threshold, but " + o.detail}
	default:
		all = o.describeComparison()
	}
	if o.code == results.CPUContention && o.run.Cluster == nil {
		all = append(all, "the cause may be CPU contention on the host, not the volume: rerun on an idle machine")
	}
	return append(all, o.m.Warnings...)
}

// describeComparison describes a pass or a miss.
func (o outcome) describeComparison() []string {
	text := "within the threshold"
	if o.missed() && o.threshold.Op.HigherIsBetter() {
		text = "below the threshold"
	} else if o.missed() {
		text = "above the threshold"
	}
	if rounds, _ := o.measuredRounds(); len(rounds) > 1 && worstRoundDecides(o.threshold, o.unit()) {
		text += " in the worst of " + measure.Plural(len(rounds), "round")
	}
	all := []string{text}
	if o.detail != "" {
		all = append(all, o.detail)
	}
	if timeBased(o.threshold.Stat) { // a rate counts completed operations only
		return all
	}
	if lost := measure.MergedRounds(o.m.Rounds).DescribeLost(); lost != "" {
		all = append(all, lost+", which counts against the threshold")
	}
	if o.missed() && o.threshold.Stat.Name == profiles.StatMax {
		all = append(all, describeStalls(o.m.Rounds)...)
	}
	return all
}

// describeTimeout describes operations that were abandoned before they reached the bound, and how
// to let them run longer.
func (o outcome) describeTimeout() []string {
	pooled := measure.MergedRounds(o.m.Rounds)
	text := pooled.DescribeLost()
	if n := len(pooled.Censored); n > 0 && pooled.Censored[n-1].Seconds < o.threshold.Value {
		timeout := duration(pooled.Censored[n-1].Seconds).Round(100 * time.Millisecond)
		text += fmt.Sprintf(" within the timeout of %s, which is shorter than the threshold", timeout)
	}
	if o.m.TimeoutParam == "" {
		return []string{text}
	}
	return []string{text, fmt.Sprintf("check --set %s.%s=%v raises the timeout", o.step.Probe, o.m.TimeoutParam, duration(o.threshold.Value))}
}

// duration converts seconds to a time.Duration.
func duration(seconds float64) time.Duration {
	return time.Duration(math.Round(seconds * float64(time.Second)))
}

// describeStalls returns the longest stalls and their share of the time, or nil if there are none.
func describeStalls(rounds []measure.Round) []string {
	var longest []string
	stalled := 0.0
	for _, s := range measure.StallPeriods(rounds) {
		stalled += s.Seconds
		if len(longest) < maxListed {
			longest = append(longest, fmt.Sprintf("%.1f s at %s", s.Seconds, s.Begin.UTC().Format("15:04:05.0 UTC")))
		}
	}
	if len(longest) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("stalled %.0f%% of the time: %s", 100*min(1, stalled/measure.Elapsed(rounds)), strings.Join(longest, ", "))}
}

// repeatsMetric reports whether a step has several measurements of a metric, with different labels.
func repeatsMetric(step results.Step, metric string) bool {
	n := 0
	for _, m := range step.Measurements {
		if m.Metric == metric {
			n++
		}
	}
	return n > 1
}

// withDistinctTitles adds the step to the titles that thresholds of several steps share.
func withDistinctTitles(findings []results.Finding) []results.Finding {
	var titles, steps []string
	for _, f := range findings {
		titles, steps = append(titles, f.Title), append(steps, f.Step)
	}
	findings = slices.Clone(findings)
	for i, title := range disambiguate(titles, steps) {
		if findings[i].Threshold != nil {
			findings[i].Title = title
		}
	}
	return findings
}

// disambiguate appends steps[i] to titles[i] if other steps share that title. If those are all
// variants of one step, it appends only the variant.
func disambiguate(titles, steps []string) []string {
	stepsOf := map[string][]string{}
	for i, title := range titles {
		if !slices.Contains(stepsOf[title], steps[i]) {
			stepsOf[title] = append(stepsOf[title], steps[i])
		}
	}
	distinct := slices.Clone(titles)
	for i, title := range titles {
		all := stepsOf[title]
		if len(all) < 2 {
			continue
		}
		name, _, _ := strings.Cut(all[0], " ")
		suffix := steps[i]
		if !slices.ContainsFunc(all, func(step string) bool { return !strings.HasPrefix(step, name+" ") }) {
			suffix = strings.TrimPrefix(suffix, name+" ")
		}
		distinct[i] += " (" + suffix + ")"
	}
	return distinct
}
