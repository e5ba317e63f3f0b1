package render

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"storebench/internal/metrics"
	"storebench/internal/page"
	"storebench/internal/units"
	"storebench/results"
	"storebench/results/capacity"
)

// trialColumns are the headers of trialCells.
var trialColumns = []string{"verdict", "#IOPS", "#throughput", "#write", "#election", "not passed"}

// trialColumnOf has the headers that differ from the name of their metric.
var trialColumnOf = map[metrics.Metric]string{
	metrics.IOPSShare: "IOPS", metrics.ThroughputShare: "throughput", metrics.BlockWrite: "write",
	metrics.TotalThroughputShare: "throughput", metrics.StreamUtilization: "serial fsyncs",
}

// trialCells returns the verdict of a trial, its shares, its max latencies, and what it did not pass.
func trialCells(t capacity.Trial) []string {
	cells := []string{strings.ToUpper(t.Status.String())}
	if t.Status == results.Inconclusive && t.MachineLimit != "" {
		cells[0] = string(t.MachineLimit)
	}
	throughput := cmp.Or(shareOf(t, metrics.TotalThroughputShare), shareOf(t, metrics.ThroughputShare))
	for _, share := range []*float64{shareOf(t, metrics.IOPSShare), throughput} {
		cells = append(cells, formatOptional(share, units.Ratio))
	}
	for _, m := range []metrics.Metric{metrics.BlockWrite, metrics.Election} {
		switch p := t.Run.Rounds.Readings(m).Percentiles(); {
		case p.Max == nil:
			cells = append(cells, missing)
		case p.LowerBound(1):
			cells = append(cells, ">"+formatMetric(m, *p.Max, units.Seconds))
		default:
			cells = append(cells, formatMetric(m, *p.Max, units.Seconds))
		}
	}
	var names []string
	for _, f := range t.Problems {
		if !f.IsIncident(results.Aborted) || len(t.Problems) == 1 { // the threshold shows what timed out
			names = append(names, withDetail(cmp.Or(trialColumnOf[f.Metric()], string(f.Metric()), f.ID()), f.Subject))
		}
	}
	return append(cells, strings.Join(unique(names), ", "))
}

// shareOf returns a share of a trial, or nil if that was not measured.
func shareOf(t capacity.Trial, m metrics.Metric) *float64 {
	if share, ok := t.Shares[m]; ok {
		return &share
	}
	return nil
}

// trialsPart lists the trials.
func (r Plan) trialsPart() page.Part {
	trials := r.Capacity.Trials
	if len(trials) < 2 {
		return page.Part{}
	}
	p := page.Part{Title: "Trials", KeepTogether: true, Columns: append([]string{"#msg/s"}, trialColumns...)}
	p.Rest = fmt.Sprintf("Each trial ran the whole workload, scaled to its rate, for %s s, and then a failover. "+
		"IOPS and throughput are the shares of the volume that it used, and the times are maxima. "+
		"Warnings about the idle volume do not count here.",
		formatCount(r.plan.Trials[0].Run.StepOf(metrics.Backlog).Seconds))
	for _, t := range trials {
		p.Rows = append(p.Rows, append([]string{formatCount(t.Rate)}, trialCells(t)...))
		p.RowStatus = append(p.RowStatus, t.Status.String())
	}
	if slices.ContainsFunc(trials, func(t capacity.Trial) bool { return t.MachineLimit != "" }) {
		p.Rest += " If this machine ran out of CPUs, memory or space, that stands in place of the verdict."
	}
	return p
}

// syncPart compares the sync modes at the workload as given.
func (r Plan) syncPart(atWorkload string) page.Part {
	p := page.Part{
		Title: "Sync modes" + atWorkload, KeepTogether: true, Columns: append([]string{"sync"}, trialColumns...),
		Rest: "With sync_interval: always, a power loss costs no acknowledged message. " +
			"Otherwise it can cost those of the last interval, if it hits a majority of the replicas.",
	}
	for _, t := range r.Capacity.SyncModes {
		p.Rows = append(p.Rows, append([]string{t.SyncInterval.String()}, trialCells(t)...))
		p.RowStatus = append(p.RowStatus, t.Status.String())
	}
	return p
}
