package render

import (
	"cmp"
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

// thresholdTitle names what a threshold bounds, such as "block write, p99 (orders)".
func thresholdTitle(f evaluate.Finding) string {
	title := f.Metric().Title()
	if f.Threshold.Stat.Name != profiles.StatValue {
		title += ", " + f.Threshold.Stat.String()
	}
	return withDetail(title, f.Subject)
}

// formatObserved formats the value of a threshold's finding; a lower bound begins with ">".
func formatObserved(f evaluate.Finding) string {
	if f.Value == nil {
		return missing
	}
	value := formatMetric(f.Metric(), *f.Value, f.Threshold.BaseUnit())
	switch {
	case f.AtLeast && f.Metric().Is(metrics.Share):
		return "at most " + value
	case f.AtLeast, f.Reason == evaluate.Hung:
		return "> " + value
	}
	return value
}

// describeObserved is formatObserved for a sentence, in which a value within the threshold cannot explain a miss.
func describeObserved(f evaluate.Finding) string {
	if missedByLoss(f) {
		return f.Readings.Merged().DescribeLost()
	}
	return formatObserved(f)
}

// missedByLoss reports whether a threshold was missed only because operations failed or did not finish.
func missedByLoss(f evaluate.Finding) bool {
	within := f.Threshold != nil && f.Value != nil && f.Threshold.Passes(*f.Value)
	return within && isFault(f) && f.Readings.Merged().Lost() > 0
}

// formatThreshold formats the bound of a threshold, such as "< 4 s".
func formatThreshold(t profiles.Threshold) string {
	return fmt.Sprintf("%s %s", t.Op, formatThresholdValue(t.Metric, t.Value, t.BaseUnit()))
}

// thresholdReasons says why a threshold has its outcome.
func thresholdReasons(run *results.Run, f evaluate.Finding) []string {
	all, within := f.Readings.Merged(), "within the threshold, but "
	var reason string
	switch {
	case f.Outcome == evaluate.Skipped:
		reason = "its step was skipped"
	case f.Reason == evaluate.NoDemand:
		reason = "no data: the workload did not run, so its demand is unknown"
	case f.Outcome == evaluate.NotMeasured:
		reason = "no data: no round measured this metric"
	case f.Reason == evaluate.TooFewSamples:
		reason = fmt.Sprintf("not enough data: %v needs %s samples, got %s", f.Threshold.Stat,
			units.Comma(measure.MinSamples(f.Threshold.Stat.Quantile)), units.Comma(all.Count()+all.Lost()))
	case f.Reason == evaluate.Unfinished:
		reason = all.DescribeLost() + " within a timeout that is shorter than the threshold"
	case f.Reason == evaluate.GeneratorLimited:
		reason = "the load generator, not the volume, limited the rate to less than the threshold needs"
	case f.Reason == evaluate.WarmCache:
		reason = within + "the page cache may have been warm: " + describeCache(f.Readings)
	case f.Reason == evaluate.MissingRounds:
		reason = within + fmt.Sprintf("measured in only %d of %.0f rounds", len(f.Readings), f.Bound)
	case f.Reason == evaluate.Saturated:
		reason = "requests queue even with a warm cache, so the wait may be far longer"
	case f.Reason == evaluate.Hung:
		reason = within + "the volume hung for longer than any completed write shows"
	default:
		return comparisonReasons(run, f)
	}
	return []string{reason}
}

// comparisonReasons describes a pass or a miss.
func comparisonReasons(run *results.Run, f evaluate.Finding) []string {
	t, missed := f.Threshold, len(f.Missed) > 0
	reasons := []string{"within the threshold"}
	if missed && t.Op.HigherIsBetter() {
		reasons[0] = "below the threshold"
	} else if missed {
		reasons[0] = "above the threshold"
	}
	if missed && len(f.Readings) > 1 && f.Uses == nil {
		reasons[0] += fmt.Sprintf(" in %d of %d rounds", len(f.Missed), len(f.Readings))
	}
	if f.Reason == evaluate.RateDropped {
		unit := t.Stat.Unit(f.Readings[0].Metric.Unit())
		reasons = append(reasons, fmt.Sprintf("the last rounds count, since they fell from a median of %s: "+
			"a cache filled or a burst credit ran out", formatValue(f.Bound, unit)))
	}
	if lost := f.Readings.Merged().DescribeLost(); lost != "" && !t.Stat.PerRound() {
		reasons = append(reasons, lost+", which counts against the threshold")
	}
	if missed && t.Stat.Name == profiles.StatMax {
		reasons = append(reasons, stallReasons(f.Readings)...)
	}
	if f.Reason == evaluate.CPUContention && run.Cluster == nil {
		reasons = append(reasons, "the cause may be CPU contention on the host, not the volume")
	}
	return reasons
}

// describeCache says why the first of the readings that had to be cold may not have been.
func describeCache(readings measure.Readings) string {
	c := readings.Where(func(r measure.Reading) bool { return !r.System.Cache.Cold() })[0].System.Cache
	return cmp.Or(c.Unknown,
		fmt.Sprintf("%s of %s pages were still cached", units.Comma(c.Resident), units.Comma(c.Pages)))
}

// stallReasons returns the longest stalls and their share of the time, or nil if there are none.
func stallReasons(readings measure.Readings) []string {
	var longest []string
	stalled := 0.0
	for _, s := range readings.Stalls() {
		if stalled += s.Seconds; len(longest) < maxListed {
			longest = append(longest, fmt.Sprintf("%.1f s at %s", s.Seconds, s.Begin.UTC().Format("15:04:05.0 UTC")))
		}
	}
	if len(longest) == 0 {
		return nil
	}
	share := min(1, stalled/readings.Elapsed())
	return []string{fmt.Sprintf("stalled %.0f%% of the time: %s", 100*share, strings.Join(longest, ", "))}
}

// undecidedFix returns what would let a run decide a threshold, or "" if it passed or was skipped.
func undecidedFix(run *results.Run, f evaluate.Finding) string {
	lacksRounds := f.Outcome == evaluate.NotMeasured || f.Reason == evaluate.MissingRounds
	switch {
	case f.Outcome == evaluate.Passed, f.Outcome == evaluate.Skipped:
		return ""
	case f.Reason == evaluate.Saturated:
		return "fix the overload first"
	case run.StoppedEarly && (lacksRounds || f.Reason == evaluate.TooFewSamples):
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
