package render

import (
	"fmt"
	"strings"

	"storebench/internal/metrics"
	"storebench/internal/units"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/cause"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

// thresholdTitle names the statistic and the subject of a threshold, such as "block write, p99 (orders)".
func thresholdTitle(f evaluate.Finding) string {
	title := f.Metric().Title()
	if f.Threshold.Stat.Name != profiles.StatValue {
		title += ", " + f.Threshold.Stat.String()
	}
	return withDetail(title, f.Subject)
}

// formatObserved formats the value of a threshold's finding. A lower bound begins with ">". The share of a
// capacity that is a lower bound is itself an upper bound, and begins with "at most".
func formatObserved(f evaluate.Finding) string {
	if f.Value == nil {
		return missing
	}
	value := formatMetric(f.Metric(), *f.Value, f.Threshold.BaseUnit())
	switch {
	case f.ValueKind == evaluate.UpperBound:
		return "at most " + value
	case f.ValueKind == evaluate.LowerBound, f.Reason == evaluate.Hung:
		return "> " + value
	}
	return value
}

// describeObserved returns the observed value for use in a sentence. If only lost operations caused the miss,
// it describes them instead, because the value would appear to pass.
func describeObserved(f evaluate.Finding) string {
	if missedByLoss(f) {
		return f.Readings.Merged().DescribeLost()
	}
	return formatObserved(f)
}

// missedByLoss reports whether a threshold was missed only because operations failed or did not finish.
func missedByLoss(f evaluate.Finding) bool {
	valuePasses := isMeasuredThreshold(f) && f.Threshold.Passes(*f.Value)
	return valuePasses && isFault(f) && f.Readings.Merged().Lost() > 0
}

// formatThreshold formats the operator and the value of a threshold, such as "< 4 s".
func formatThreshold(t profiles.Threshold) string {
	return fmt.Sprintf("%s %s", t.Op, formatThresholdValue(t.Metric, t.Value, t.BaseUnit()))
}

// thresholdReasons explains why a threshold has its outcome, the deciding reason first.
func thresholdReasons(run *results.Run, f evaluate.Finding) []string {
	const within = "within the threshold, but "
	samples := f.Readings.Merged()
	var reason string
	switch {
	case f.Outcome == evaluate.Skipped:
		reason = "its step was skipped"
	case f.Reason == evaluate.NoDemand:
		reason = "no data: the workload did not run, so its demand is unknown"
	case f.Outcome == evaluate.NotMeasured:
		reason = "no data: no round measured this metric"
	case f.Reason == evaluate.TooFewSamples:
		needed := measure.MinSamples(f.Threshold.Stat.Quantile)
		got := samples.Count() + samples.Lost()
		reason = fmt.Sprintf("not enough data: %v needs %s samples, got %s",
			f.Threshold.Stat, units.Comma(needed), units.Comma(got))
	case f.Reason == evaluate.Unfinished:
		reason = samples.DescribeLost() + " within a timeout that is shorter than the threshold"
	case f.Reason == evaluate.GeneratorLimited:
		reason = "the load generator, not the volume, limited the rate to less than the threshold needs"
	case f.Reason == evaluate.WarmCache:
		reason = within + "the page cache may have been warm: " + describeCache(f.Readings)
	case f.Reason == evaluate.MissingRounds:
		plannedRounds := f.Bound
		reason = within + fmt.Sprintf("measured in only %d of %.0f rounds", len(f.Readings), plannedRounds)
	case f.Reason == evaluate.Saturated:
		reason = "requests queue even with a warm cache, so the wait may be far longer"
	case f.Reason == evaluate.UnknownQueue:
		reason = "that is the wait behind a long queue, and the queue of this volume is unknown"
	case f.Reason == evaluate.Hung:
		reason = within + "the volume hung for longer than any completed write shows"
	default:
		return measuredReasons(run, f)
	}
	return []string{reason}
}

// measuredReasons explains the outcome of a threshold that had enough data. The first reason states on which
// side of the threshold the value is. The others add what affected the value, such as lost operations.
func measuredReasons(run *results.Run, f evaluate.Finding) []string {
	t := f.Threshold
	missed := len(f.Missed) > 0
	reasons := []string{describeSideOfThreshold(f)}
	if f.Reason == evaluate.RateDropped {
		earlierMedian := f.Bound
		unit := t.Stat.Unit(f.Readings[0].Metric.Unit())
		reasons = append(reasons, fmt.Sprintf("the last rounds count, since they fell from a median of %s: "+
			"a cache filled or a burst credit ran out", formatValue(earlierMedian, unit)))
	}
	countsLostOperations := !t.Stat.PerRound()
	if lost := f.Readings.Merged().DescribeLost(); lost != "" && countsLostOperations {
		reasons = append(reasons, lost+", which counts against the threshold")
	}
	if missed && t.Stat.Name == profiles.StatMax {
		reasons = append(reasons, stallReasons(f.Readings)...)
	}
	if f.Reason == evaluate.CPUContention && !run.ChecksCluster() {
		reasons = append(reasons, "the cause may be CPU contention on the host, not the volume")
	}
	return reasons
}

// describeSideOfThreshold returns a text such as "above the threshold in 2 of 3 rounds".
func describeSideOfThreshold(f evaluate.Finding) string {
	missed := len(f.Missed) > 0
	if !missed {
		return "within the threshold"
	}
	text := "above the threshold"
	if f.Threshold.Op.HigherIsBetter() {
		text = "below the threshold"
	}
	hasValuePerRound := !f.Metric().Is(metrics.Derived)
	if len(f.Readings) > 1 && hasValuePerRound {
		text += fmt.Sprintf(" in %d of %d rounds", len(f.Missed), len(f.Readings))
	}
	return text
}

// describeCache explains why the page cache may have been warm. It describes the first reading whose cache
// was not known to be cold, and there must be such a reading.
func describeCache(readings measure.Readings) string {
	warm := readings.Where(func(r measure.Reading) bool { return !r.System.Cache.Cold() })
	cache := warm[0].System.Cache
	if cache.Unknown != "" {
		return cache.Unknown
	}
	return fmt.Sprintf("%s of %s pages were still cached", units.Comma(cache.Resident), units.Comma(cache.Pages))
}

// stallReasons returns one reason, with the share of the time that was stalled and the longest stalls. It
// returns nil if there were no stalls.
func stallReasons(readings measure.Readings) []string {
	var longest []string
	stalledSeconds := 0.0
	for _, s := range readings.Stalls() {
		stalledSeconds += s.Seconds
		if len(longest) < maxListed {
			longest = append(longest, fmt.Sprintf("%.1f s at %s", s.Seconds, s.Begin.UTC().Format("15:04:05.0 UTC")))
		}
	}
	if len(longest) == 0 {
		return nil
	}
	share := min(1, stalledSeconds/readings.Elapsed())
	return []string{fmt.Sprintf("stalled %.0f%% of the time: %s", 100*share, strings.Join(longest, ", "))}
}

// undecidedFix returns what the user can do so that a run decides the threshold of f. It returns "" if the
// threshold passed or was skipped.
func undecidedFix(run *results.Run, f evaluate.Finding) string {
	lacksRounds := f.Outcome == evaluate.NotMeasured || f.Reason == evaluate.MissingRounds
	lacksData := lacksRounds || f.Reason == evaluate.TooFewSamples
	switch {
	case f.Outcome == evaluate.Passed, f.Outcome == evaluate.Skipped:
		return ""
	case f.Reason == evaluate.Saturated:
		return "fix the overload first"
	case f.Reason == evaluate.UnknownQueue:
		return "run the check where /sys/block shows the volume's device, use " + fasterVolume(run) +
			", or relax the threshold if the block writes of a soak are fast"
	case run.StoppedEarly && lacksData:
		return "use --fail-fast=false"
	case f.Reason == evaluate.NoDemand:
		return "use a profile with the workload step, and do not skip it"
	case f.Reason == evaluate.TooFewSamples, f.Reason == evaluate.Unfinished,
		lacksRounds && run.HasIncident(results.OutOfTime):
		return "use a longer --duration"
	case f.Reason == evaluate.GeneratorLimited:
		return "use a machine with faster or more CPUs"
	case f.Reason == evaluate.WarmCache:
		return fixes[cause.FileSystem]
	case f.Reason == evaluate.Hung:
		return incidentTexts[results.Stalled].fix
	}
	return "see why its step did not finish, with --verbose"
}
