package planreport

import (
	"strings"

	"storebench/internal/profiles/metrics"
	"storebench/internal/report/page"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
)

// trialColumns are the headers of trialCells.
var trialColumns = []string{"verdict", "#IOPS used", "#throughput used", "limited by"}

// trialCells returns the verdict of a trial, its utilization, and what it did not pass.
func trialCells(t capacity.Trial) []string {
	return []string{
		prose.StatusLabel(t.Status),
		utilizationCell(t, metrics.IOPSUtilization),
		utilizationCell(t, metrics.ThroughputUtilization),
		notPassedCell(t),
	}
}

// notPassedCell lists the metrics and rules that a trial did not pass, or the resource of the test machine that made it
// inconclusive. A timeout is listed only if it is the sole problem, because a threshold already shows what
// timed out.
func notPassedCell(t capacity.Trial) string {
	if t.LimitedByMachine() {
		return t.MachineLimit.Title()
	}
	var names []string
	for _, f := range t.Problems {
		if f.IsIncident(results.Aborted) && len(t.Problems) > 1 {
			continue
		}
		names = append(names, prose.WithDetail(f.Check().Title, f.Scope))
	}
	return strings.Join(prose.Unique(names), ", ")
}

func utilizationCell(t capacity.Trial, m metrics.Metric) string {
	if used, measured := t.Utilizations[m]; measured {
		return prose.FormatUtilization(used)
	}
	return prose.Missing
}

// trialsPart returns the table of the trials.
func (r planBuilder) trialsPart() page.Part {
	p := page.Part{
		Title: "All trials", KeepTogether: true, Columns: append([]string{"#msg/s"}, trialColumns...),
		Visibility: page.FoldedOnPages,
	}
	ran := r.trialDuration()
	if r.Run.Workload.Replicated() {
		ran += ", and then a failover"
	}
	p.Footnote = "Your load got a full check. Each other trial ran the same streams and consumers for " + ran + "."
	if len(capacity.Standing(r.Capacity.Trials)) < len(r.Capacity.Trials) {
		p.Footnote += " A warning of one slow operation does not count if the same load then passed."
	}
	for _, t := range r.Capacity.Trials {
		p.Rows = append(p.Rows, append([]string{prose.FormatCount(t.Rate)}, trialCells(t)...))
		p.RowStatus = append(p.RowStatus, t.Status.String())
	}
	return p
}

// syncPart compares the sync modes at the workload as given.
func (r planBuilder) syncPart() page.Part {
	p := page.Part{
		Title: "Sync modes at your load", KeepTogether: true, Columns: append([]string{"sync"}, trialColumns...),
		Footnote: "With sync_interval: always, a power loss costs no acknowledged message. " +
			"Otherwise it can cost those of the last interval, if it hits a majority of the replicas.",
	}
	for _, t := range r.Capacity.SyncModes {
		p.Rows = append(p.Rows, append([]string{t.SyncInterval.String()}, trialCells(t)...))
		p.RowStatus = append(p.RowStatus, t.Status.String())
	}
	return p
}
