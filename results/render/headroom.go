package render

import (
	"fmt"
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
	metrics.IOPSShare:            "IOPS",
	metrics.ThroughputShare:      "throughput",
	metrics.PublishRate:          "synced publish rate",
	metrics.BlockWrite:           "block write latency",
	metrics.Election:             "election time",
	metrics.StreamUtilization:    "serial fsyncs",
	metrics.WriteFullStateSync:   "WriteFullState during sync",
	metrics.Startup:              "start-up time",
	metrics.CrashRecovery:        "crash recovery time",
	evaluate.FreeSpace:           "space",
	metrics.TotalThroughputShare: "throughput with random reads",
	metrics.WarmupWait:           "warm-up wait",
}

// describeHeadroom returns a text such as "3× headroom (an estimate for the volume alone): election time is
// …". It returns "" if h is nil.
func describeHeadroom(h *evaluate.Headroom) string {
	if h == nil {
		return ""
	}
	text := formatHeadroomRatio(*h) + " headroom (an estimate for the volume alone)"
	if h.Subject != "" {
		text += " in " + h.Subject
	}
	return text + ": " + describeResourceUse(*h)
}

// describeResourceUse compares the measured value of a resource with the value at which it misses a
// threshold.
func describeResourceUse(h evaluate.Headroom) string {
	required := formatRequired(h)
	measured := formatMeasured(h)
	misses := "warnings"
	if h.Limit == h.Ratio { // the first threshold to be missed fails the run
		misses = "failures"
	}
	switch {
	case h.Saturation && h.Measured >= 1:
		return "the workload already uses all of the volume's IOPS, so more load makes fsyncs queue"
	case h.Saturation:
		return fmt.Sprintf("the workload uses %s of the volume's IOPS, and fsyncs queue from %s", measured, required)
	case h.Resource == metrics.StreamUtilization:
		return fmt.Sprintf("a stream is busy with fsyncs %s of the time, and %s start at %s", measured, misses, required)
	case h.Resource == metrics.TotalThroughputShare:
		return fmt.Sprintf("at that size and with the same memory, the workload uses %s of the throughput, and %s start",
			required, misses)
	case h.Resource == metrics.WarmupWait:
		return fmt.Sprintf("at that size, requests wait %s during a warm-up, and %s start", required, misses)
	case h.IsTime():
		return fmt.Sprintf("%s is %s, and %s start at %s", resourceNames[h.Resource], measured, misses, required)
	case h.Resource == evaluate.FreeSpace:
		return fmt.Sprintf("the workload needs %s, and the volume has %s free", required, measured)
	case isShareHeadroom(h):
		return fmt.Sprintf("the workload uses %s of the volume's %s, and %s start at %s",
			measured, resourceNames[h.Resource], misses, required)
	}
	return fmt.Sprintf("the workload needs %s, and the volume delivers %s", required, measured)
}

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
	measure.ResourceCPUs:      "use a machine with more CPUs",
	measure.ResourceMemory:    "use a machine with more memory",
	measure.ResourceSpace:     "use a volume with more free space",
	measure.ResourceSetupTime: "check fewer consumers",
}

// isShareHeadroom reports whether the resource of h is a share: the workload's demand divided by a capacity.
func isShareHeadroom(h evaluate.Headroom) bool { return h.Unit == units.Ratio }

// formatHeadroomRatio formats the headroom as a factor, which is an upper bound if operations timed out.
func formatHeadroomRatio(h evaluate.Headroom) string {
	if h.IsTime() && h.AtLeast {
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
	case h.AtLeast && isShareHeadroom(h): // the capacity is a lower bound, so its share is an upper bound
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
	p.Footnote = "Required is what the workload needs to pass. Headroom is how far it can grow and still pass, " +
		"and at the limit it fails. Both are estimates for the volume alone: servers may run out of CPUs first. " +
		"storebench plan runs higher loads."
	return p
}
