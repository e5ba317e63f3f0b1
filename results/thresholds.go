package results

import (
	"cmp"
	"math"
	"slices"

	"storebench/profiles"
	"storebench/results/measure"
)

// BySeverity orders findings with the most important first: by status, then durability, then rules
// about the run (a hang explains every slow operation), then a shortage of capacity (which explains
// a backlog and high latencies), then decided before inconclusive, then by margin. A durability
// warning precedes everything inconclusive, since no repeated run can remove it.
func BySeverity(a, b Finding) int {
	status := func(f Finding) Status {
		if f.AboutDurability() {
			return max(f.Status, Inconclusive)
		}
		return f.Status
	}
	rank := func(f Finding) int {
		switch {
		case f.AboutDurability():
			return -1
		case f.Threshold == nil && (f.Status != Inconclusive || f.Fix != ""):
			return 0
		case f.Contended:
			return 4
		case f.Status == Warn && f.Undecided:
			return 3
		case f.isShortfall():
			return 1
		}
		return 2
	}
	margin := func(f Finding) float64 {
		if f.Margin == nil {
			return math.Inf(1)
		}
		return *f.Margin
	}
	return cmp.Or(cmp.Compare(status(b), status(a)), cmp.Compare(rank(a), rank(b)), cmp.Compare(b.Status, a.Status), cmp.Compare(margin(a), margin(b)))
}

// isShortfall reports whether a measured capacity is below its threshold.
func (f Finding) isShortfall() bool {
	if f.Threshold == nil || f.Observed == nil {
		return false
	}
	return f.Threshold.Op.HigherIsBetter() && !f.Threshold.Passes(*f.Observed)
}

// Problems returns the findings that did not pass, the most important first.
func (v Verdict) Problems() []Finding {
	all := slices.DeleteFunc(slices.Clone(v.Findings), func(f Finding) bool { return f.Status == Pass || f.Contended })
	slices.SortStableFunc(all, BySeverity)
	return all
}

// ThresholdResult is the outcome of all findings with the same ID: the warn and the fail level of a
// statistic, over all steps that measured it.
type ThresholdResult struct {
	Finding // the most severe one
	// Warn and Fail are the bounds of the two levels in the base unit, nil if there is none.
	Warn, Fail *float64
}

// reportOrder is the order of the metrics in a report. Others follow in the order of the profile.
var reportOrder = []string{
	measure.Fsync, measure.BlockWrite, measure.LastChecksum, measure.WriteFullState, measure.WriteFullStateSync, measure.PublishAck,
	measure.WorkloadBacklog, measure.WriteIOPS, measure.WriteThroughput, measure.PublishRate,
	measure.Election, measure.Restart, measure.CrashRecovery, measure.IOStall,
}

// Thresholds returns one entry for each threshold ID that was evaluated, in report order.
func (v Verdict) Thresholds() []ThresholdResult {
	evaluated := slices.DeleteFunc(slices.Clone(v.Findings), func(f Finding) bool { return f.ID == "" })
	var all []ThresholdResult
	for _, group := range GroupBy(evaluated, func(f Finding) string { return f.ID }) {
		t := ThresholdResult{Finding: slices.MinFunc(group, BySeverity)}
		for _, f := range append(group, t.Finding) { // of several bounds at a level, the deciding one
			if f.Threshold.Level == profiles.LevelWarn {
				t.Warn = &f.Threshold.Value
			} else {
				t.Fail = &f.Threshold.Value
			}
		}
		all = append(all, t)
	}
	order := func(t ThresholdResult) int {
		if i := slices.Index(reportOrder, t.Metric); i >= 0 {
			return i
		}
		return len(reportOrder)
	}
	slices.SortStableFunc(all, func(a, b ThresholdResult) int { return cmp.Compare(order(a), order(b)) })
	return all
}

// Operation is the latency of one operation: a row of a report's latency table.
type Operation struct {
	ID, Title string
	Percentiles
	// Step and Measurement are the source of the row; both are zero if it was not measured.
	// Of several variants of a step it is the one with the most severe finding.
	Step        Step
	Measurement measure.Measurement
	Variants    int
	// Finding is the most severe one on that measurement, nil if no threshold applies.
	Finding *Finding
}

// operations are the rows of the latency table.
var operations = []struct {
	id, title string
	always    bool // it has a row even if it was not measured
}{
	{measure.Fsync, "fsync", true},
	{measure.BlockWrite, "block write", true},
	{measure.LastChecksum, "lastChecksum", true},
	{measure.WriteFullState, "WriteFullState", true},
	{measure.WriteFullStateSync, "WriteFullState in sync", false},
	{measure.PublishAck, "publish ack", false},
	{measure.Delivery, "delivery", false},
}

// OperationTitle returns the title of a metric of the latency table, and "" for any other.
func OperationTitle(id string) string {
	for _, row := range operations {
		if row.id == id {
			return row.title
		}
	}
	return ""
}

// IsOperation reports whether the metric with the given ID belongs in the latency table.
func IsOperation(id string) bool { return OperationTitle(id) != "" }

// Operations returns the four filestore operations, measured or not, and then WriteFullState
// during a periodic sync and the publish ack if they were measured. A running cluster has only what
// was measured.
func (d Document) Operations() (all []Operation) {
	for _, row := range operations {
		if op := d.operation(row.id); row.always && d.Cluster == nil || op.Variants > 0 {
			all = append(all, op)
		}
	}
	return all
}

func (d Document) operation(id string) Operation {
	op := Operation{ID: id, Title: OperationTitle(id)}
	findings := slices.DeleteFunc(slices.Clone(d.Verdict.Findings), func(f Finding) bool { return f.Metric != id })
	if len(findings) > 0 {
		op.Finding = new(slices.MinFunc(findings, BySeverity))
	}
	for step, m := range d.Measurements() {
		if step.Informative || m.ID != id {
			continue
		}
		if op.Variants++; op.Variants == 1 || op.Finding != nil && op.Finding.Step == step.Title() {
			op.Step, op.Measurement, op.Percentiles = step, m, PercentilesOf(m.Rounds)
		}
	}
	return op
}
