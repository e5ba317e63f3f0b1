package checkreport

import (
	"fmt"
	"slices"
	"strings"

	"storebench/internal/profiles/metrics"
	"storebench/internal/report"
	"storebench/internal/report/page"
	"storebench/internal/report/prose"
	"storebench/internal/text/units"
)

// operationRow returns the row of an operation. It pools all stream groups, unless one of them has a problem: it then
// shows only the worst group.
func (r Builder) operationRow(m metrics.Metric) report.LatencyRow {
	readings := r.Run.Rounds.Readings(m)
	var scope string
	if f := r.worstOf(m); f != nil && f.IsProblem() && f.Scope != "" {
		scope = f.Scope
		readings = readings.Of(scope)
	}
	return report.LatencyRow{
		Name: prose.WithDetail(m.Title(), scope), Note: m.Help(),
		Percentiles: r.Verdict.Percentiles(readings, m, scope), Latencies: readings.Merged(),
		Series: slices.Index(report.Operations(), m),
	}
}

// LatencyPart returns a row for each operation that was measured or has a threshold.
func (r Builder) LatencyPart() page.Part {
	p := page.Part{
		Title: latencyTitle, Columns: []string{"Latency (ms)", "#p50", "#p99", "#max", "threshold"},
		KeepTogether: true,
	}
	var lost []string
	for _, m := range report.Operations() {
		row := r.operationRow(m)
		f := r.worstOf(m)
		switch {
		case f != nil:
			report.AddLatencyRow(&p, row, report.LatencyThresholdCell(*f.Threshold))
			p.Outcomes = append(p.Outcomes, r.OutcomeOf(*f))
			if f.Threshold.BaseUnit() == units.Seconds {
				p.Histograms[len(p.Histograms)-1].Threshold = f.Threshold.Value
			}
		case row.Latencies.Attempted() > 0:
			report.AddLatencyRow(&p, row, "")
			p.Outcomes = append(p.Outcomes, "")
		}
		lost = append(lost, prose.WithPrefix(row.Name+": ", row.Latencies.DescribeLost()))
	}
	p.Footnote = prose.Sentences(prose.WithPrefix("A > marks a lower bound. ", strings.Join(prose.Unique(lost), "; ")), r.describeReducedAcks())
	return p
}

// describeReducedAcks states the load of the test servers, if they measured acks at less than the workload.
func (r Builder) describeReducedAcks() string {
	load := r.Run.StepOf(metrics.PublishAck).Load
	w := r.Run.Workload
	if load == nil || !ranTestCluster(r.Run) || load.Rate() >= w.Rate() && load.ConsumerCount() >= w.ConsumerCount() {
		return ""
	}
	return fmt.Sprintf("The acks are from test servers, at only %s with %s",
		prose.FormatRate(load.Rate()), units.Plural(load.ConsumerCount(), "consumer"))
}

// histogramsPart returns the histograms of latencyPart without the numbers, which leaves them more room.
func (r Builder) histogramsPart() page.Part {
	var rows []report.LatencyRow
	for _, m := range report.Operations() {
		rows = append(rows, r.operationRow(m))
	}
	return report.HistogramsOnly("Latency histograms", rows)
}

// measurementsPart returns every measurement, and what each operation is.
func (r Builder) measurementsPart() page.Part {
	p := report.NewMeasurementsPart("All measurements")
	report.AddMeasurements(&p, r.Run, func(metrics.Metric) bool { return false })
	for _, m := range r.Run.Rounds.Metrics() {
		if m.Is(metrics.Operation) {
			p.Lines.Add(m.Title(), m.Help())
		}
	}
	return p
}
