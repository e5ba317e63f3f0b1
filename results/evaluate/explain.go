package evaluate

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/cause"
	"storebench/results/measure"
)

// maxListed is how many stalls, parts or log lines a finding lists.
const maxListed = 3

// explain is stage 4: it turns an outcome into a finding, with reasons, cause and fix.
func explain(o outcome) results.Finding {
	f := newFinding(o.threshold, o.step)
	if o.origin != nil { // few writes make this "percentile" their maximum, so it is not called fsync latency
		f.ID, f.Title = profiles.IOStall+".recurring", "recurring stalls between steps"
	} else if f.Title != "" && repeatsMetric(o.step, o.m.Metric) {
		f.Title += " (" + strings.Join(slices.Sorted(maps.Values(o.m.Labels)), ", ") + ")"
	}
	f.Labels, f.Unit, f.MeasuredSeconds = o.step.LabelsOf(o.m), o.unit(), measure.Elapsed(o.m.Rounds)
	f.IsMemory, f.FromCanary = o.m.Kind == measure.Memory, o.m.Kind == measure.Canary

	f.Observed, f.Low, f.High = o.value, results.Finite(o.interval.Low), results.Finite(o.interval.High)
	f.AtLeast, f.Excluded, f.EffectiveSamples, f.NoData = o.atLeast, o.excluded, o.effective, o.rounds == 0
	f.Margin = results.Margin(o.threshold, o.value, o.atLeast)

	f.Status, f.Undecided = o.reported()
	f.Confounders = o.changedBy
	if o.compared == results.Fail {
		f.Log, f.Fix = measure.TopLogLines(o.violatingRounds(), maxListed), partsFix(o.step.PartsOf(o.m))
	}
	o = withCause(o)
	if o.cause != nil && o.cause.Name == cause.CPU {
		if needed := cpusNeeded(o.run, o.m.Rounds); needed > 0 {
			o, f.Fix = o.withNote("a CPU quota throttled this step, which needs at least %.1f CPUs", needed), quotaFix(o.run)
		}
	}
	f.Cause, f.Reasons, f.Contended = o.cause, o.reasons(), o.onlyContended()
	return f
}

// onlyContended reports whether a warn-level threshold is undecided because of CPU contention,
// without any evidence against the volume.
func (o outcome) onlyContended() bool {
	if o.threshold.Level != profiles.LevelWarn || o.status != results.Inconclusive || o.value == nil || o.compared == results.Pass {
		return false
	}
	// The servers and clients of a Raft step always compete for CPUs, and their waits are not recorded.
	contended := o.step.Raft || measure.MeanCPULost(o.m.Rounds) >= measure.CPUContentionLow
	if o.compared == results.Fail || o.violates() && !o.step.Raft {
		contended = o.cause != nil && o.cause.Name == cause.CPU
	}
	againstVolume := o.violates() && (o.ownEvidence().text != "" || cause.DeviceEvidence(o.violatingRounds()) != nil)
	return contended && !o.atLeast && !againstVolume
}

// newFinding returns the parts of a finding that do not depend on a measurement.
func newFinding(threshold *profiles.Threshold, step results.Step) results.Finding {
	subject := profiles.Subject{Step: threshold.Labels["step"], Probe: threshold.Probe, Metric: threshold.Metric, Labels: threshold.Labels}
	if step.Name != "" {
		subject = step.Subject(measure.Measurement{Metric: threshold.Metric})
	}
	metric := profiles.MetricOf(subject)
	title := metric.Title
	if !timeBased(threshold.Stat) {
		title += ", " + threshold.Stat.String()
	}
	return results.Finding{
		ID: metric.ThresholdID(threshold.Stat), Metric: metric.ID,
		Name: threshold.Text, Threshold: threshold, Title: step.ExpandTitle(cmp.Or(threshold.Title, title)), Topic: cmp.Or(step.Topic, threshold.Probe),
		Step: step.Title(), Load: step.Load, Impact: threshold.Rationale,
	}
}

// noData returns the finding of a threshold without a measurement.
func noData(threshold *profiles.Threshold, step results.Step, reason string) results.Finding {
	f := newFinding(threshold, step)
	f.Status, f.NoData, f.Reasons = results.Inconclusive, true, []string{"no data: " + reason}
	return f
}

// reasons returns the deciding reason, followed by details.
func (o outcome) reasons() []string {
	if o.reason != "" {
		return slices.Concat([]string{o.reason}, o.notes, o.m.Warnings)
	}
	all := []string{describeComparison(o)}
	if o.beforeDrop > 0 {
		all = append(all, fmt.Sprintf("it was %s until a cache filled or a burst credit ran out; only the later rounds count", o.format(o.beforeDrop)))
	}
	if lost := o.lost.DescribeLost(); lost != "" {
		all = append(all, lost+", which counts against the threshold")
	}
	if o.compared != results.Pass && o.threshold.Stat.Name == profiles.StatMax {
		all = append(all, describeStalls(o.m.Rounds)...)
	}
	return slices.Concat(all, o.notes, o.m.Warnings)
}

// describeComparison describes the comparison with the threshold, before any confounder.
func describeComparison(o outcome) string {
	var text string
	switch rounds := measure.Plural(o.rounds, "round"); {
	case o.rounds == 0:
		return "no data: no round measured this metric"
	case o.compared != results.Inconclusive:
		text = describeDecided(o.threshold, o.compared)
	case o.threshold.Stat.Name == profiles.StatQuantile:
		text = fmt.Sprintf("not enough data: %.2f%% of operations exceeded the threshold (95%% CI %.2f to %.2f%%; %.2f%% allowed); effective sample size %.0f",
			100*o.share, 100*o.shareInterval.Low, 100*o.shareInterval.High, 100*(1-o.threshold.Stat.Quantile), o.effective)
	case o.perRound():
		text = "the slowest operation did not finish"
	default:
		text = "not enough data: the threshold is inside the 95% CI over " + rounds
	}
	if o.perRound() {
		text += " in the worst of " + measure.Plural(o.rounds, "round")
	}
	return text
}

// describeDecided returns the reason for a clear pass or failure.
func describeDecided(threshold *profiles.Threshold, status results.Status) string {
	switch {
	case status == results.Pass:
		return "within the threshold"
	case threshold.Op.HigherIsBetter():
		return "below the threshold"
	}
	return "above the threshold"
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

// withCause returns o with the cause of a failure, or with what could decide an undecided
// threshold. If the host is the cause, it adds any evidence against the volume.
func withCause(o outcome) outcome {
	switch lost := measure.MeanCPULost(o.m.Rounds); {
	case o.cause != nil:
	case o.status == results.Fail:
		o.cause = new(findCause(o))
	case o.undecided && lost < measure.CPUContentionLow:
		o = o.withNote("try a longer --duration")
	case o.undecided:
		contention := fmt.Sprintf("CPU contention %.0f%% of the time", 100*lost)
		o = o.withNote("try a longer --duration or an idle machine (%s)", contention)
		if lost >= measure.CPUContentionHigh { // CPU waits come in clusters, which shrinks the effective sample size
			o.cause = &cause.Cause{Name: cause.CPU, Evidence: []string{contention}}
		}
	}
	if o.cause == nil || !o.cause.IsHostContention() {
		return o
	}
	against := cause.DeviceEvidence(o.violatingRounds())
	if text := o.ownEvidence().text; o.cause.Name == cause.CPU && text != "" {
		against = slices.Insert(against, 0, text)
	}
	if len(against) > 0 {
		o.cause = &cause.Cause{Name: o.cause.Name, Evidence: append(slices.Clip(o.cause.Evidence), "signs of a slow volume: "+strings.Join(against, ", "))}
	}
	return o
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
