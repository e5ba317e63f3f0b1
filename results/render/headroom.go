package render

import (
	"fmt"
	"slices"
	"strings"

	"storebench/internal/page"
	"storebench/results"
	"storebench/results/measure"
)

// resourceNames maps each resource to its display name.
var resourceNames = map[results.Resource]string{
	results.WriteIOPS: "write IOPS", results.Throughput: "write throughput", results.SyncedMessages: "synced publish rate", results.Space: "space",
	results.WriteLatency: "block write latency", results.ElectionTime: "election time", results.RestartTime: "restart time", results.RecoveryTime: "crash recovery time",
}

// formatAmount formats an amount of a resource with its unit.
func formatAmount(r results.Resource, x float64) string {
	switch r {
	case results.WriteIOPS:
		return formatCount(x) + " write IOPS"
	case results.Throughput:
		return formatValue(x, measure.BytesPerSecond)
	case results.SyncedMessages:
		return formatCount(x) + " synced msg/s"
	}
	return formatBytes(int64(x))
}

func formatCount(x float64) string { return measure.FormatValue(x, measure.Count) }

// describeHeadroom returns a text such as "1.2× headroom: requires 430 write IOPS, volume delivers 500".
func describeHeadroom(h *results.Headroom) string {
	if h == nil {
		return ""
	}
	if h.IsTime() {
		return fmt.Sprintf("%s headroom: %s is %s, and must be under %s", formatFactor(h.Ratio), resourceNames[h.Resource], formatMeasured(*h), formatRequired(*h))
	}
	verb, supply := "delivers", formatCount(h.Measured)
	switch h.Resource {
	case results.Throughput:
		supply = formatAmount(h.Resource, h.Measured)
	case results.Space:
		verb, supply = "has", formatAmount(h.Resource, h.Measured)+" free"
	}
	if h.AtLeast {
		supply = "at least " + supply
	}
	return fmt.Sprintf("%s headroom: requires %s, volume %s %s", formatFactor(h.Ratio), formatAmount(h.Resource, h.Required), verb, supply)
}

// describeDemand returns a text such as "438 write IOPS, 3.6 MB/s (writeback 9.8), 8 fsync/s (device counters)",
// or "" if d is nil.
func describeDemand(d *results.Demand) string {
	if d == nil {
		return ""
	}
	source := "device counters"
	if d.Source == measure.SourceProcess {
		source = "process counts"
	}
	text := fmt.Sprintf("%s write IOPS, %s (writeback %s), %s fsync/s (%s)", formatCount(d.WriteIOPS),
		formatValue(d.MeanThroughput, measure.BytesPerSecond), measure.Number(d.Throughput/1e6), formatCount(d.Fsyncs), source)
	if d.Fraction < 1 {
		text += fmt.Sprintf(", scaled up from %.2g%% of the workload, limited by %s", 100*d.Fraction, limitNames[d.LimitedBy])
	}
	return text
}

// limitNames has the display name of each resource that can limit the share of a workload that runs.
var limitNames = map[string]string{
	"CPUs": "this machine's CPUs", "memory": "this machine's memory", "space": "free space", "setup-time": "the setup time", "none": "--set",
	"size": "this machine's memory or free space",
}

// formatResource formats an amount of the resource of h, in one unit whatever its size.
func formatResource(h results.Headroom, x float64) string {
	switch {
	case h.Resource == results.WriteLatency:
		return formatCount(x*1e3) + " ms"
	case h.Resource == results.RecoveryTime:
		return formatCount(x/60) + " min"
	case h.IsTime():
		return formatCount(x) + " s"
	case h.Resource == results.WriteIOPS:
		return formatCount(x)
	case h.Resource == results.SyncedMessages:
		return formatCount(x) + " msg/s"
	}
	return formatAmount(h.Resource, x)
}

func formatRequired(h results.Headroom) string { return formatResource(h, h.Required) }

func formatMeasured(h results.Headroom) string {
	if h.AtLeast {
		return "at least " + formatResource(h, h.Measured)
	}
	return formatResource(h, h.Measured)
}

// headroomPart compares the required and the measured value of each resource.
func headroomPart(v results.Verdict) page.Part {
	p := page.Part{Title: "Headroom by resource", Columns: []string{"resource", "#required", "#measured", "#headroom", "#limit"}, KeepTogether: true}
	for _, h := range v.Resources {
		required, limit := formatRequired(h), missing
		if h.IsTime() {
			required = "< " + required
		}
		if h.Limit > 0 {
			limit = formatFactor(h.Limit)
		}
		p.Rows = append(p.Rows, []string{resourceNames[h.Resource], required, formatMeasured(h), formatFactor(h.Ratio), limit})
		p.RowStatus = append(p.RowStatus, h.Status.String())
	}
	p.Rest = "Required is what the workload needs to pass. Headroom is how far it can grow and still pass, and at the limit it fails. Both are extrapolated from its measurements"
	if v.Capacity != nil {
		p.Rest += ", and corrected where a trial shows otherwise"
	}
	p.Rest += ". The required throughput is a multiple of the writeback demand, because the kernel writes up to 30 s of data at once and fsync waits for that."
	var omitted []string
	for _, f := range v.Findings {
		if f.Unit != measure.Seconds || len(v.Resources) == 0 {
			continue
		}
		listed := slices.ContainsFunc(v.Resources, func(h results.Headroom) bool { return string(h.Resource) == f.Metric })
		if !listed && f.Observed != nil && f.ID != measure.BlockWrite+".max" {
			omitted = append(omitted, resourceNames[results.Resource(f.Metric)])
		}
	}
	if omitted = unique(omitted); len(omitted) > 0 {
		p.Rest += " Left out due to CPU contention: " + strings.Join(omitted, ", ") + "."
	}
	return p
}
