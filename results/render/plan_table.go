package render

import (
	"cmp"
	"strings"

	"storebench/internal/metrics"
	"storebench/internal/page"
	"storebench/internal/units"
	"storebench/results"
	"storebench/results/capacity"
)

// trialColumns are the headers of trialCells.
var trialColumns = []string{"verdict", "#IOPS", "#throughput", "#write", "#election", "limited by"}

// shortMetricNames has the short names of metrics in the "limited by" column. Other metrics keep their own
// name.
var shortMetricNames = map[metrics.Metric]string{
	metrics.IOPSShare:          "IOPS",
	metrics.ThroughputShare:    "throughput",
	metrics.WritebackWait:      "writeback",
	metrics.BlockWrite:         "write",
	metrics.WriteFullStateSync: "WriteFullState",
	metrics.StreamUtilization:  "serial fsyncs",
}

// trialCells returns the verdict of a trial, its shares, its max latencies, and what it did not pass.
func trialCells(t capacity.Trial) []string {
	return []string{
		statusLabel(t.Status),
		formatOptional(shareOf(t, metrics.IOPSShare), units.Ratio),
		formatOptional(shareOf(t, metrics.ThroughputShare), units.Ratio),
		maxLatencyCell(t.Run, metrics.BlockWrite),
		maxLatencyCell(t.Run, metrics.Election),
		notPassedCell(t),
	}
}

// maxLatencyCell formats the max of the latency m. A lower bound begins with ">".
func maxLatencyCell(run *results.Run, m metrics.Metric) string {
	p := run.Rounds.Readings(m).Percentiles()
	if p.Max == nil {
		return missing
	}
	text := formatMetric(m, *p.Max, units.Seconds)
	const maxQuantile = 1
	if p.LowerBound(maxQuantile) {
		return ">" + text
	}
	return text
}

// notPassedCell lists the metrics and rules that a trial did not pass, or the resource of the test machine that made it
// inconclusive. A timeout is listed only if it is the sole problem, because a missed threshold already shows what
// timed out.
func notPassedCell(t capacity.Trial) string {
	if t.Status == results.Inconclusive && t.MachineLimit != "" {
		return machineLimitNames[t.MachineLimit]
	}
	var names []string
	for _, f := range t.Problems {
		if f.IsIncident(results.Aborted) && len(t.Problems) > 1 {
			continue
		}
		name := cmp.Or(shortMetricNames[f.Metric()], string(f.Metric()), f.ID())
		names = append(names, withDetail(name, f.Subject))
	}
	return strings.Join(unique(names), ", ")
}

// shareOf returns a share of a trial, or nil if that was not measured.
func shareOf(t capacity.Trial, m metrics.Metric) *float64 {
	if share, ok := t.Shares[m]; ok {
		return &share
	}
	return nil
}

// trialsPart returns the table of the trials. It is empty if only the plan's check ran.
func (r Plan) trialsPart() page.Part {
	trials := r.Capacity.Trials
	if len(trials) < 2 {
		return page.Part{}
	}
	p := page.Part{Title: "Trials", KeepTogether: true, Columns: append([]string{"#msg/s"}, trialColumns...)}
	ran := r.trialDuration()
	if r.Run.Workload.Replicated() {
		ran += ", and then a failover"
	}
	p.Footnote = "The row at the workload's rate is a full check. Each other trial ran the same streams and consumers " +
		"for " + ran + ". IOPS and throughput are the shares of the volume that it used, and the times are maxima."
	for _, t := range trials {
		p.Rows = append(p.Rows, append([]string{formatCount(t.Rate)}, trialCells(t)...))
		p.RowStatus = append(p.RowStatus, t.Status.String())
	}
	return p
}

// syncPart compares the sync modes at the workload as given.
func (r Plan) syncPart(atWorkload string) page.Part {
	p := page.Part{
		Title: "Sync modes" + atWorkload, KeepTogether: true, Columns: append([]string{"sync"}, trialColumns...),
		Footnote: "With sync_interval: always, a power loss costs no acknowledged message. " +
			"Otherwise it can cost those of the last interval, if it hits a majority of the replicas.",
	}
	for _, t := range r.Capacity.SyncModes {
		p.Rows = append(p.Rows, append([]string{t.SyncInterval.String()}, trialCells(t)...))
		p.RowStatus = append(p.RowStatus, t.Status.String())
	}
	return p
}
