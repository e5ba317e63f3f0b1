package render

import (
	"fmt"
	"slices"
	"strings"

	"storebench/internal/metrics"
	"storebench/internal/page"
	"storebench/internal/units"
	"storebench/profiles/workload"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

// resourceNames maps each resource to its display name.
var resourceNames = map[metrics.Metric]string{
	metrics.IOPSShare:          "IOPS",
	metrics.ThroughputShare:    "throughput",
	metrics.PublishRate:        "synced publish rate",
	metrics.BlockWrite:         "block write latency",
	metrics.Election:           "election time",
	metrics.StreamUtilization:  "serial fsyncs",
	metrics.WriteFullStateSync: "WriteFullState during sync",
	metrics.Startup:            "start-up time",
	metrics.CrashRecovery:      "crash recovery time",
	metrics.Get:                "get latency",
	evaluate.StorageLimit:      "storage limit",
	evaluate.FreeSpace:         "space",
	metrics.WritebackWait:      "wait behind writeback",
	metrics.WarmupWait:         "warm-up wait",
}

// describeHeadroom returns a text such as "at most 3.00× (an estimate). With the same streams, warnings start near
// 3,000 msg/s (throughput), or earlier". It is an upper bound, because a latency can grow faster than the rate, and a server
// can run out of CPUs. describeHeadroom returns "" if the run has no headroom, and a lower load may not help.
func (r Check) describeHeadroom() string {
	h := r.Verdict.Headroom
	switch {
	case h == nil && r.missedUnderLoad():
		return "unknown. storebench plan finds the load that this volume sustains."
	case h == nil:
		return ""
	}
	misses := "warnings"
	switch {
	case h.Limit == h.Ratio: // the first threshold to be missed fails the run
		misses = "failures"
	case slices.ContainsFunc(r.Verdict.With(evaluate.Warned, evaluate.Undecided), r.remainsAtAnyLoad):
		misses = "further warnings"
	}
	const digits = 3
	w := r.Run.Workload.Scaled(h.Ratio)
	rates := formatRate(units.RoundSignificant(w.Rate(), digits))
	if w.GetRate() > 0 {
		rates += " and " + formatCount(units.RoundSignificant(w.GetRate(), digits)) + " gets/s"
	}
	resource := resourceNames[h.Resource]
	if h.Subject != "" {
		resource += " in " + h.Subject
	}
	summary := "at most " + formatFactor(h.Ratio) + " (an estimate)"
	if h.Ratio < 1 {
		summary = "none"
	}
	return fmt.Sprintf("%s. With the same streams, %s start near %s (%s), or earlier.", summary, misses, rates, resource)
}

// missedUnderLoad reports whether the most severe problem of a volume is a threshold that a lower load may pass.
func (r Check) missedUnderLoad() bool {
	problems := r.Verdict.Problems()
	if len(problems) == 0 || r.Run.ChecksCluster() {
		return false
	}
	f := problems[0]
	return isFault(f) && (f.AboutClients() || f.AboutShortage())
}

func (r Check) remainsAtAnyLoad(f evaluate.Finding) bool { return !evaluate.DependsOnLoad(r.Run, f) }

// describeDemand returns a text such as "442 IOPS, 3.2 MB/s written, 1.1 MB/s read", or "" if d is nil. It
// adds the fsync rate only if the messages of w wait for fsyncs. Otherwise, fsyncs are too rare to count in
// one run.
func describeDemand(d *evaluate.Demand, w workload.Workload) string {
	if d == nil {
		return ""
	}
	text := fmt.Sprintf("%s IOPS, %s written, %s read", formatCount(d.WriteIOPS+d.ReadIOPS),
		formatValue(d.WriteThroughput, units.BytesPerSecond), formatValue(d.ReadThroughput, units.BytesPerSecond))
	if dependsOnFsyncs(w) {
		text += ", " + formatCount(d.Fsyncs) + " fsync/s"
	}
	if d.Fraction < 1 {
		text += fmt.Sprintf(" (%.2g%% of the workload ran and was scaled up, limited by %s)",
			100*d.Fraction, machineLimitNames[d.LimitedBy])
	}
	return text
}

// dependsOnFsyncs reports whether the messages, erases or atomic batches of w wait for fsyncs.
func dependsOnFsyncs(w workload.Workload) bool { return w.WaitsForFsync() || w.SerialFsyncs() > 0 }

// machineLimitNames has the display name of each resource of the test machine that can limit how much of a
// workload runs.
var machineLimitNames = map[measure.Resource]string{
	measure.ResourceCPUs:      "this machine's CPUs",
	measure.ResourceMemory:    "this machine's memory",
	measure.ResourceSpace:     "free space",
	measure.ResourceSetupTime: "the setup time",
}

// machineLimitFixes has the way to run more of a workload, for each resource in machineLimitNames.
var machineLimitFixes = map[measure.Resource]string{
	measure.ResourceCPUs:      "rerun on a machine with more CPUs",
	measure.ResourceMemory:    "rerun on a machine with more memory",
	measure.ResourceSpace:     "use a volume with more free space",
	measure.ResourceSetupTime: "check fewer consumers",
}

// isShareHeadroom reports whether the resource of h is a share: the workload's demand divided by a capacity.
func isShareHeadroom(h evaluate.Headroom) bool { return h.Unit == units.Ratio }

// formatHeadroomRatio formats the headroom as a factor, which is an upper bound if operations timed out.
func formatHeadroomRatio(h evaluate.Headroom) string {
	if h.TimedOut() {
		return "<" + strings.TrimPrefix(formatFactor(h.Ratio), "<")
	}
	return formatFactor(h.Ratio)
}

// formatRequired formats what the resource of h needs to pass.
func formatRequired(h evaluate.Headroom) string {
	if h.Resource == metrics.PublishRate {
		return formatRate(h.Required)
	}
	return formatThresholdValue(h.Resource, h.Required, h.Unit)
}

// formatMeasured formats the measured value of the resource of h, and marks a value that is only a bound.
func formatMeasured(h evaluate.Headroom) string {
	value := formatMetric(h.Resource, h.Measured, h.Unit)
	if h.Resource == metrics.PublishRate {
		value = formatRate(h.Measured)
	}
	switch {
	case h.AtLeast && h.Resource.Is(metrics.Derived): // the capacity is a lower bound, so this is an upper bound
		return "at most " + value
	case h.AtLeast:
		return "at least " + value
	}
	return value
}

// headroomPart compares the required and the measured value of each resource.
func headroomPart(v evaluate.Verdict) page.Part {
	p := page.Part{
		Title: "Headroom by resource", Columns: []string{"resource", "#required", "#measured", "#headroom", "#limit"},
		KeepTogether: true,
	}
	for _, h := range v.Resources {
		required := formatRequired(h)
		lowerIsBetter := h.IsTime() || isShareHeadroom(h)
		if lowerIsBetter {
			required = "< " + required
		}
		limit := missing
		canFail := h.Limit > 0 // some resources can only warn
		if canFail {
			limit = formatFactor(h.Limit)
		}
		name := withDetail(resourceNames[h.Resource], h.Subject)
		p.Rows = append(p.Rows, []string{name, required, formatMeasured(h), formatHeadroomRatio(h), limit})
		p.RowStatus = append(p.RowStatus, h.Status.String())
	}
	p.Footnote = "Required is what the workload needs to pass. Headroom is the multiple of its rates, with the same " +
		"streams and consumers, up to which a resource passes; at the limit it fails. Both are estimates for the " +
		"volume alone: servers may run out of CPUs first. storebench plan runs higher rates."
	return p
}
