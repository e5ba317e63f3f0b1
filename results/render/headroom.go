package render

import (
	"fmt"

	"storebench/internal/page"
	"storebench/results"
	"storebench/results/measure"
)

// resourceNames maps each resource to its display name.
var resourceNames = map[results.Resource]string{
	results.WriteIOPS: "write IOPS", results.Throughput: "write throughput", results.SyncedMessages: "fsync rate", results.Space: "space",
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

// describeHeadroom returns a text such as "1.2× headroom: needs 430 write IOPS, volume delivers 500".
func describeHeadroom(h *results.Headroom) string {
	if h == nil {
		return ""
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
	return fmt.Sprintf("%s headroom: needs %s, volume %s %s", formatFactor(h.Ratio), formatAmount(h.Resource, h.Required), verb, supply)
}

// describeDemand returns a text such as "438 write IOPS, 3.6 MB/s, 8 fsync/s (device counters)", or ""
// if d is nil.
func describeDemand(d *results.Demand) string {
	if d == nil {
		return ""
	}
	source := "device counters"
	if d.Source == measure.SourceProcess {
		source = "process counts"
	}
	text := fmt.Sprintf("%s write IOPS, %s, %s fsync/s (%s)", formatCount(d.WriteIOPS), formatValue(d.MeanThroughput, measure.BytesPerSecond), formatCount(d.Fsyncs), source)
	if d.Fraction < 1 {
		text += fmt.Sprintf(", scaled up from %.2g%% of the workload, limited by %s", 100*d.Fraction, limitNames[d.LimitedBy])
	}
	return text
}

// limitNames has the display name of each resource that can limit the share of a workload that runs.
var limitNames = map[string]string{
	"CPUs": "this machine's CPUs", "memory": "this machine's memory", "space": "free space", "setup-time": "the setup time", "none": "--set",
}

// headroomPart compares demand and capacity for each resource.
func headroomPart(v results.Verdict) page.Part {
	p := page.Part{Title: "Demand and capacity", Columns: []string{"resource", "#required", "#measured", "#headroom", "#warn below", "#fail below"}, KeepTogether: true}
	factor := func(ratio float64) string {
		if ratio > 0 {
			return fmt.Sprintf("%g×", ratio)
		}
		return ""
	}
	for _, h := range v.Resources {
		amount := func(x float64) string {
			if h.Unit == measure.PerSecond {
				if h.Resource == results.SyncedMessages {
					return formatCount(x) + " msg/s"
				}
				return formatCount(x)
			}
			return formatAmount(h.Resource, x)
		}
		measured := amount(h.Measured)
		if h.AtLeast {
			measured = "at least " + measured
		}
		p.Rows = append(p.Rows, []string{resourceNames[h.Resource], amount(h.Required), measured, formatFactor(h.Ratio), factor(h.WarnBelow), factor(h.FailBelow)})
		p.RowStatus = append(p.RowStatus, h.Status.String())
	}
	return p
}
