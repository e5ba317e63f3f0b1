package render

import (
	"fmt"
	"slices"
	"strings"

	"storebench/internal/page"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

// resourceNames maps each resource to its display name.
var resourceNames = map[measure.Metric]string{
	measure.IOPSShare: "IOPS", measure.ThroughputShare: "throughput", measure.PublishRate: "synced publish rate",
	measure.BlockWrite: "block write latency", measure.Election: "election time", measure.Restart: "restart time",
	measure.Startup: "start-up time", measure.CrashRecovery: "crash recovery time", evaluate.FreeSpace: "space",
}

// describeHeadroom returns a text such as "3× headroom: restart time is 1.67 s, and must be under 5 s".
func describeHeadroom(h *evaluate.Headroom) string {
	if h == nil {
		return ""
	}
	lead := withDetail(formatFactor(h.Ratio)+" headroom", h.Subject)
	required, measured := formatResource(*h, h.Required), formatMeasured(*h)
	switch {
	case h.IsTime():
		return fmt.Sprintf("%s: %s is %s, and must be under %s", lead, resourceNames[h.Resource], measured, required)
	case h.Resource == evaluate.FreeSpace:
		return fmt.Sprintf("%s: requires %s, volume has %s free", lead, required, measured)
	case h.Unit == measure.Ratio:
		return fmt.Sprintf("%s: the workload uses %s of the volume's %s, and passes up to %s",
			lead, measured, resourceNames[h.Resource], required)
	}
	return fmt.Sprintf("%s: requires %s, volume delivers %s", lead, required, measured)
}

// describeDemand returns a text such as "442 IOPS, 3.2 MB/s written, 1.1 MB/s read, 8 fsync/s", or "" if d is nil.
func describeDemand(d *evaluate.Demand) string {
	if d == nil {
		return ""
	}
	text := fmt.Sprintf("%s IOPS, %s written, %s read, %s fsync/s", formatCount(d.WriteIOPS+d.ReadIOPS),
		formatValue(d.WriteThroughput, measure.BytesPerSecond), formatValue(d.ReadThroughput, measure.BytesPerSecond),
		formatCount(d.Fsyncs))
	if d.Fraction < 1 {
		text += fmt.Sprintf(", scaled up from %.2g%% of the workload, limited by %s",
			100*d.Fraction, limitNames[d.LimitedBy])
	}
	return text
}

// limitNames has the display name of each resource that can limit the share of a workload that runs.
var limitNames = map[measure.Resource]string{
	measure.ResourceCPUs: "this machine's CPUs", measure.ResourceMemory: "this machine's memory",
	measure.ResourceSpace: "free space", measure.ResourceSetupTime: "the setup time",
}

// formatResource formats an amount of the resource of h, in one unit whatever its size.
func formatResource(h evaluate.Headroom, x float64) string {
	switch {
	case h.Resource == measure.BlockWrite:
		return formatCount(x*1e3) + " ms"
	case h.Resource == measure.Startup, h.Resource == measure.CrashRecovery:
		return formatLongTime(x)
	case h.IsTime():
		return formatCount(x) + " s"
	case h.Resource == measure.PublishRate:
		return formatRate(x)
	}
	return formatValue(x, h.Unit)
}

func formatMeasured(h evaluate.Headroom) string {
	switch {
	case h.AtLeast && h.Unit == measure.Ratio:
		return "at most " + formatResource(h, h.Measured)
	case h.AtLeast:
		return "at least " + formatResource(h, h.Measured)
	}
	return formatResource(h, h.Measured)
}

// headroomPart compares the required and the measured value of each resource.
func headroomPart(v evaluate.Verdict) page.Part {
	p := page.Part{
		Title: "Headroom by resource", Columns: []string{"resource", "#required", "#measured", "#headroom", "#limit"},
		KeepTogether: true,
	}
	for _, h := range v.Resources {
		required, ratio, limit := formatResource(h, h.Required), formatFactor(h.Ratio), missing
		if h.IsTime() || h.Unit == measure.Ratio {
			required = "< " + required
		}
		if h.Limit > 0 {
			limit = formatFactor(h.Limit)
		}
		if h.IsTime() && h.AtLeast { // operations timed out
			ratio = "<" + strings.TrimPrefix(ratio, "<")
		}
		name := withDetail(resourceNames[h.Resource], h.Subject)
		p.Rows = append(p.Rows, []string{name, required, formatMeasured(h), ratio, limit})
		p.RowStatus = append(p.RowStatus, h.Status.String())
	}
	p.Rest = "Required is what the workload needs to pass. Headroom is how far it can grow and still pass, " +
		"and at the limit it fails. Both are extrapolated from its measurements."
	listed := func(m measure.Metric) bool {
		return slices.ContainsFunc(v.Resources, func(h evaluate.Headroom) bool { return h.Resource == m })
	}

	var omitted []string
	for _, f := range v.Findings {
		isTime := f.Metric().Unit() == measure.Seconds && f.ID() != "block_write.max" // which is never listed
		if !listed(f.Metric()) && isTime && f.Value != nil {
			omitted = append(omitted, resourceNames[f.Metric()])
		}
	}
	if omitted = unique(omitted); len(omitted) > 0 {
		p.Rest += " Left out due to CPU contention: " + strings.Join(omitted, ", ") + "."
	}
	return p
}
