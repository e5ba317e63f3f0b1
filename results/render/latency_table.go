package render

import (
	"cmp"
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
func (r Check) operations() (all []operation) {
	rows := r.rowFindings()
	for _, d := range metrics.Definitions() {
		if !d.Metric.Is(metrics.Operation) {
			continue
		}
		readings := r.Run.Rounds.Readings(d.Metric)
		subjects := readings.Subjects()
		for _, f := range rows {
			if f.Metric() == d.Metric && !slices.Contains(subjects, f.Subject) {
				subjects = append(subjects, f.Subject)
			}
		}
		for _, subject := range subjects {
			op := operation{title: r.operationTitle(d.Metric, subject), readings: readings.Of(subject)}
			own := func(f evaluate.Finding) bool { return f.Metric() == d.Metric && f.Subject == subject }
			if i := slices.IndexFunc(rows, own); i >= 0 {
				op.finding = &rows[i]
			}
			all = append(all, op)
		}
	}
	return all
}

// operationTitle names an operation with its stream group. A star marks one that ran under the workload.
func (r Check) operationTitle(m metrics.Metric, subject string) string {
	switch step := r.Run.StepOf(m); {
	case step.Measures(metrics.Backlog), step.Measures(metrics.WriteFullStateSync):
		return withDetail(m.Title(), subject) + "*"
	case m == metrics.LastChecksum:
		subject = "encrypted"
	case step.Load != nil && subject == "" && r.ranReducedLoad(step):
		subject = "reduced load"
	case step.Load != nil && len(step.Load.Streams) == 1:
		subject = cmp.Or(subject, fmt.Sprint("R", step.Load.Streams[0].Replicas))
	}
	return withDetail(m.Title(), subject)
}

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
	var lost []string
	for _, op := range r.operations() {
		if text := op.readings.Merged().DescribeLost(); text != "" {
			lost = append(lost, "in "+strings.TrimSuffix(op.title, "*")+", "+text)
		}
		symbol, status, threshold := " ", "", ""
		if f := op.finding; f != nil {
			t := f.Threshold
			symbol, status = symbols[outcomeLabel(f.Outcome)], f.Outcome.Status().String()
			if threshold = fmt.Sprintf("%s %s", t.Stat, formatThreshold(*t)); t.BaseUnit() == units.Seconds {
				threshold = fmt.Sprintf("%s %s %.9g", t.Stat, t.Op, t.Value*1e3)
			}
		}
		row := slices.Concat([]string{symbol + " " + op.title}, percentileCells(op.readings.Percentiles()))
		p.Rows, p.RowStatus = append(p.Rows, append(row, threshold)), append(p.RowStatus, status)
	}
	var footnotes []string
	if step := r.Run.StepOf(metrics.Backlog); len(r.Run.Rounds.OfStep(step.Name)) > 0 {
		load := "the workload"
		if step.Fraction > 0 && step.Fraction < 1 {
			load = fmt.Sprintf("%.2g%% of the workload", 100*step.Fraction)
		}
		footnotes = append(footnotes, "* Under "+load+".")
	}
	if step := r.Run.StepOf(metrics.PublishAck); step.Load != nil && len(r.Run.Rounds.OfStep(step.Name)) > 0 {
		footnotes = append(footnotes, fmt.Sprintf("Acks are from 3 test servers on this machine, at %s with %s.",
			formatRate(step.Load.Rate()), units.Plural(step.Load.ConsumerCount(), "consumer")))
	}
	if lost != nil {
		footnotes = append(footnotes, "Counted as the slowest (>): "+strings.Join(lost, "; ")+".")
	}
	boundsPercentile := func(t profiles.Threshold) bool {
		return t.Metric == metrics.PublishAck && t.Stat.Name != profiles.StatMax
	}
	if r.Run.Cluster != nil && !slices.ContainsFunc(r.Run.Thresholds, boundsPercentile) {
		footnotes = append(footnotes, "To test a latency objective, add it: --threshold 'publish_ack.p99<50ms'.")
	}
	if r.Verdict.Has(evaluate.RulePlatform) {
		p.Columns[len(p.Columns)-1] = ""
	}
	if n := r.Run.Concurrency; n > 1 {
		footnotes = append(footnotes, fmt.Sprintf("Concurrency of fsync, lastChecksum and WriteFullState: %d.", n))
	}
	p.Rest = strings.Join(footnotes, " ")
	return p
}
