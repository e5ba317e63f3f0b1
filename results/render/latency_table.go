package render

import (
	"fmt"
	"slices"
	"strings"

	"storebench/internal/metrics"
	"storebench/internal/page"
	"storebench/internal/units"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

// operation is a row of the latency table.
type operation struct {
	title    string
	readings measure.Readings
	finding  *evaluate.Finding // nil without a threshold
}

// operations returns a row for each operation and stream group that was measured or has a threshold.
func (r Check) operations() (operations []operation) {
	findings := r.rowFindings()
	for _, d := range metrics.Definitions() {
		if !d.Metric.Is(metrics.Operation) {
			continue
		}
		readings := r.Run.Rounds.Readings(d.Metric)
		subjects := readings.Subjects()
		for _, f := range findings {
			if f.Metric() == d.Metric && !slices.Contains(subjects, f.Subject) {
				subjects = append(subjects, f.Subject)
			}
		}
		for _, subject := range subjects {
			op := operation{title: r.operationTitle(d.Metric, subject), readings: readings.Of(subject)}
			ofThisRow := func(f evaluate.Finding) bool { return f.Metric() == d.Metric && f.Subject == subject }
			if i := slices.IndexFunc(findings, ofThisRow); i >= 0 {
				op.finding = &findings[i]
			}
			operations = append(operations, op)
		}
	}
	return operations
}

// operationTitle names an operation, followed in parentheses by its stream group or by how it was measured. A
// star marks an operation that ran under the workload.
func (r Check) operationTitle(m metrics.Metric, subject string) string {
	step := r.Run.StepOf(m)
	underWorkload := step.Measures(metrics.Backlog) || step.Measures(metrics.WriteFullStateSync)
	switch {
	case underWorkload:
		return withDetail(m.Title(), subject) + "*"
	case m == metrics.LastChecksum:
		return withDetail(m.Title(), "encrypted")
	case subject != "":
		return withDetail(m.Title(), subject)
	case runsTestCluster(step) && r.ranReducedLoad(step):
		return withDetail(m.Title(), "reduced load")
	case runsTestCluster(step) && len(step.Load.Streams) == 1:
		return withDetail(m.Title(), fmt.Sprint("R", step.Load.Streams[0].Replicas))
	}
	return m.Title()
}

// runsTestCluster reports whether a step puts a load on a test cluster. step.Load is then set.
func runsTestCluster(step results.Step) bool { return step.Load != nil }

// ranReducedLoad reports whether the test cluster of a step ran less than the workload.
func (r Check) ranReducedLoad(step results.Step) bool {
	w := r.Run.Workload
	return step.Load.Rate() < w.Rate() || step.Load.ConsumerCount() < w.ConsumerCount()
}

// latencyPart returns the latency table, in milliseconds.
func (r Check) latencyPart() page.Part {
	p := page.Part{
		Columns:      []string{"LATENCY (ms)", "#p50", "#p99", "#p99.9", "#max", "#samples", "threshold"},
		KeepTogether: true,
	}
	if r.Verdict.Has(evaluate.RulePlatform) { // no threshold was evaluated, so that column has no header
		p.Columns[len(p.Columns)-1] = ""
	}
	operations := r.operations()
	for _, op := range operations {
		symbol := " "
		var status, threshold string
		if f := op.finding; f != nil {
			symbol = symbols[outcomeLabel(f.Outcome)]
			status = f.Outcome.Status().String()
			threshold = latencyThresholdCell(*f.Threshold)
		}
		row := []string{symbol + " " + op.title}
		row = append(row, percentileCells(op.readings.Percentiles())...)
		row = append(row, threshold)
		p.Rows = append(p.Rows, row)
		p.RowStatus = append(p.RowStatus, status)
	}
	p.Footnote = strings.Join(r.latencyFootnotes(operations), " ")
	return p
}

// latencyThresholdCell formats a threshold, such as "p99 < 10". A time is in milliseconds without the unit,
// like the rest of the latency table.
func latencyThresholdCell(t profiles.Threshold) string {
	if t.BaseUnit() == units.Seconds {
		return fmt.Sprintf("%s %s %.9g", t.Stat, t.Op, t.Value*1e3)
	}
	return fmt.Sprintf("%s %s", t.Stat, formatThreshold(t))
}

// latencyFootnotes returns the sentences below the latency table.
func (r Check) latencyFootnotes(operations []operation) (footnotes []string) {
	ran := func(step results.Step) bool { return len(r.Run.Rounds.OfStep(step.Name)) > 0 }
	if step := r.Run.WorkloadStep(); ran(step) {
		load := "the workload"
		reduced := step.Fraction > 0 && step.Fraction < 1
		if reduced {
			load = fmt.Sprintf("%.2g%% of the workload", 100*step.Fraction)
		}
		footnotes = append(footnotes, "* Under "+load+".")
	}
	if step := r.Run.StepOf(metrics.PublishAck); runsTestCluster(step) && ran(step) {
		footnotes = append(footnotes, fmt.Sprintf("Acks are from test servers on this machine, at %s with %s.",
			formatRate(step.Load.Rate()), units.Plural(step.Load.ConsumerCount(), "consumer")))
	}
	if lost := describeLostOperations(operations); lost != "" {
		footnotes = append(footnotes, "Counted as the slowest (>): "+lost+".")
	}
	hasAckObjective := slices.ContainsFunc(r.Run.Thresholds, func(t profiles.Threshold) bool {
		return t.Metric == metrics.PublishAck && t.Stat.Name != profiles.StatMax
	})
	if r.Run.ChecksCluster() && !hasAckObjective {
		footnotes = append(footnotes, "To test a latency objective, add it: --threshold 'publish_ack.p99<50ms'.")
	}
	if n := r.Run.Concurrency; n > 1 {
		footnotes = append(footnotes, fmt.Sprintf("Concurrency of fsync, lastChecksum and WriteFullState: %d.", n))
	}
	return footnotes
}

// describeLostOperations lists the rows in which operations failed or did not finish, or returns "".
func describeLostOperations(operations []operation) string {
	var items []string
	for _, op := range operations {
		if lost := op.readings.Merged().DescribeLost(); lost != "" {
			items = append(items, "in "+strings.TrimSuffix(op.title, "*")+", "+lost)
		}
	}
	return strings.Join(items, "; ")
}
