package checkreport

// This file has the table that explains a verdict: a row for each situation, and for each other problem.

import (
	"fmt"
	"slices"
	"strings"

	"storebench/internal/profiles/metrics"
	"storebench/internal/report/page"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/results/evaluate"
	"storebench/internal/text/units"
)

const (
	SituationsTitle = "Situations"
	steadyLoad      = "steady load"
)

// SituationNames name the rows.
var SituationNames = map[capacity.SituationKind]string{
	capacity.SteadyIOPS:       steadyLoad,
	capacity.SteadyThroughput: steadyLoad,
	capacity.WritebackBurst:   "burst of writeback",
	capacity.Failover:         "a server fails",
	capacity.Replacement:      "a server is replaced",
	capacity.ServerMemory:     "server memory",
}

// ProblemRow is a problem that is no situation, and has no row among the latencies.
type ProblemRow struct {
	evaluate.Finding
	// where names the volumes that have it, unless all do.
	where string
}

// ProblemRows returns the rowFindings that did not pass, the worst first.
func (r Builder) ProblemRows() (rows []ProblemRow) {
	for _, f := range slices.SortedStableFunc(slices.Values(r.rowFindings()), evaluate.BySeverity) {
		if f.IsProblem() {
			rows = append(rows, ProblemRow{Finding: f})
		}
	}
	return rows
}

// SituationsPart returns the table, with a row for each of the problems that is no situation.
func (r Builder) SituationsPart(problems []ProblemRow) page.Part {
	p := page.Part{Title: SituationsTitle, Columns: []string{"Situation", "#needs", "#has", "#used"}, KeepTogether: true}
	switch {
	case r.Situations.Pooled > 0:
		p.Columns[0] = fmt.Sprintf("Situation, %d volumes", r.Situations.Pooled)
		p.Title += fmt.Sprintf(", as totals of the %d volumes that share a limit", r.Situations.Pooled)
	case r.Run.Together():
		p.Columns[0] = "Situation, worst volume"
		p.Title += ", each on its worst volume"
	}
	for _, s := range r.Situations.Rows {
		var outcome page.CheckResult
		switch {
		case s.Finding != nil:
			outcome = r.OutcomeOf(*s.Finding)
		case s.Kind == capacity.ServerMemory && s.Has > 0:
			outcome = page.Passed
		case s.Kind == capacity.ServerMemory && r.Verdict.Status > results.Warn: // another volume would need another amount
			continue
		}
		needs, has := FormatSituation(s)
		addSituationRow(&p, outcome, s.Used(), r.remarkOn(s), SituationNames[s.Kind], needs, has, prose.FormatKnownUtilization(s.Used()))
	}
	for _, row := range problems {
		if r.Situations.Of(row.Finding) == nil && row.Rule != evaluate.RuleRehearsal { // which has a table of its own
			needs, has := FormatProblem(row.Finding)
			remark := row.where
			if has == "" || !row.IsFault() {
				remark = strings.TrimSpace(string(row.Outcome) + " " + row.where)
			}
			addSituationRow(&p, r.OutcomeOf(row.Finding), 0, remark, prose.FindingTitle(row.Finding), needs, has, "")
		}
	}
	if blamed := r.Situations.Of(r.LeadingFinding()); blamed != nil && blamed.Kind != capacity.ServerMemory && blamed.Finding.IsFault() {
		p.Footnote = "Unlike the Fix, the needs have no margin"
	}
	p.Footnote = prose.Sentences(p.Footnote, r.describeRestartTimes(problems))
	if r.hasTwoParts() {
		p.Abridged = withoutRows(p, isInAnswer)
	}
	return p
}

// isInAnswer reports whether the lines Load and Replace have all that matters of a row.
func isInAnswer(name string, outcome page.CheckResult) bool {
	return name == SituationNames[capacity.ServerMemory] || name == SituationNames[capacity.Replacement] && outcome == page.Passed
}

// withoutRows returns a copy of a table of situations without some of its rows.
func withoutRows(all page.Part, omit func(name string, outcome page.CheckResult) bool) *page.Part {
	p := page.Part{Title: all.Title, Columns: all.Columns, Footnote: all.Footnote, KeepTogether: true}
	for i, row := range all.Rows {
		if !omit(row[0], all.Outcomes[i]) {
			addSituationRow(&p, all.Outcomes[i], all.Bars[i], all.Remarks[i], row...)
		}
	}
	return &p
}

func addSituationRow(p *page.Part, outcome page.CheckResult, used float64, remark string, cells ...string) {
	p.Rows = append(p.Rows, cells)
	p.Outcomes = append(p.Outcomes, outcome)
	p.Bars = append(p.Bars, used)
	p.Remarks = append(p.Remarks, remark)
}

// FormatSituation returns the cells of the amounts. Those of a throughput say whether it is for writes or for reads,
// because the volume may have more of one.
func FormatSituation(s capacity.Situation) (needs, has string) {
	if s.Needs == 0 && s.Finding != nil {
		return FormatProblem(*s.Finding)
	}
	if s.Needs == 0 {
		return "", ""
	}
	needs = FormatAmount(s.Kind, s.Needs)
	switch s.Kind {
	case capacity.WritebackBurst:
		needs = "write " + needs
	case capacity.Replacement:
		needs = "read " + needs
	}
	switch {
	case s.Has == 0:
	case s.Kind == capacity.ServerMemory:
		has = FormatAmount(s.Kind, s.Has)
	case s.Kind.Utilization() == metrics.IOPSUtilization:
		has = prose.FormatCount(s.Has)
	default:
		has = units.Number(s.Has / 1e6)
	}
	if s.AtLeast {
		has = "≥ " + has
	}
	return needs, has
}

// FormatAmount formats an amount of the resource of a situation, with its unit.
func FormatAmount(kind capacity.SituationKind, amount float64) string {
	if kind == capacity.ServerMemory {
		return prose.FormatBytes(int64(amount))
	}
	return prose.FormatCapacity(kind.Utilization(), amount)
}

// FormatProblem returns the threshold and the value of a finding, if it has those.
func FormatProblem(f evaluate.Finding) (needs, has string) {
	switch {
	case f.IsThreshold():
		return prose.FormatThreshold(*f.Threshold), prose.FormatObserved(f)
	case f.Rule == evaluate.RuleSpace, f.Rule == evaluate.RuleMemory && f.Reason != evaluate.LowGoMemLimit:
		return prose.FormatBytes(int64(f.Bound)), prose.FormatBytes(int64(*f.Value))
	}
	return "", ""
}

// remarkOn returns what clients notice of a situation, or what its figures do not show.
func (r Builder) remarkOn(s capacity.Situation) string {
	f := s.Finding
	switch {
	case s.Kind == capacity.ServerMemory:
		return remarkOnMemory(s)
	case f == nil:
		return ""
	case s.Kind == capacity.Failover:
		return "to elect leaders"
	case f.Wait != nil && f.Wait.Ahead > 0 && f.IsProblem():
		return "a backlog"
	case !s.Kind.IsSteady() && f.Reason == evaluate.RateUncertain && f.Bound > *f.Value:
		return "may wait " + prose.FormatMetric(f.Metric(), f.Bound, units.Seconds)
	case !s.Kind.IsSteady():
		return "acks ≤ " + prose.FormatMetric(f.Metric(), *f.Value, units.Seconds)
	case f.Reason == evaluate.RateUncertain:
		return "may be " + prose.FormatUtilization(f.Bound)
	case f.IsFault() && f.Threshold.Passes(s.Used()): // only the total does
		return "one volume " + prose.FormatUtilization(*f.Value)
	case f.IsFault() && s.Used() < 1:
		return "threshold " + units.FormatValue(f.Threshold.Value, units.Ratio)
	}
	return ""
}

// remarkOnMemory returns the condition under which a server needs the memory.
func remarkOnMemory(s capacity.Situation) string {
	switch {
	case s.Finding != nil && s.Finding.Reason == evaluate.LowGoMemLimit:
		return "as GOMEMLIMIT"
	case s.Finding != nil && s.Finding.Reason == evaluate.LacksGoMemLimit:
		return "without GOMEMLIMIT"
	case s.Run.Workload.Replicated() && !s.Run.Workload.SizeKnown():
		return "for big streams"
	}
	return "with GOMEMLIMIT"
}

// describeRestartTimes returns how long a start takes, except for the times among the problems.
// It returns "" unless the size of the store is known.
func (r Builder) describeRestartTimes(problems []ProblemRow) string {
	isProblem := func(m metrics.Metric) bool {
		return slices.ContainsFunc(problems, func(row ProblemRow) bool { return row.Metric() == m })
	}
	if r.recovery == nil || r.recovery.AfterCrash == 0 || r.Verdict.Status > results.Warn {
		return ""
	}
	var times []string
	add := func(m metrics.Metric, format string, seconds float64) {
		if seconds > 0 && !isProblem(m) {
			times = append(times, fmt.Sprintf(format, prose.FormatWholeSeconds(max(1, seconds))))
		}
	}
	add(metrics.Startup, "%s to start", r.recovery.Start)
	add(metrics.CrashRecovery, "%s after a crash", r.recovery.AfterCrash)
	return prose.Sentences(prose.WithPrefix("A server takes ", page.JoinNames(times)))
}
