package capacity

// This file compares what each situation in the life of a cluster needs with what a check has measured. It only explains
// the findings of package evaluate, and decides nothing. Unlike Requirements, its needs have no margin.

import (
	"cmp"
	"slices"

	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
)

// SituationKind is a situation, and the resource that it takes.
type SituationKind int

// The kinds, in the order of a report.
const (
	SteadyIOPS       SituationKind = iota
	SteadyThroughput               // for the workload's mix of reads and writes
	WritebackBurst                 // write throughput
	Failover                       // no amounts, because the election is measured
	Replacement                    // read throughput
	ServerMemory                   // bytes, during a catch-up if streams are replicated
)

// situationMetrics has the metric whose thresholds judge each kind. A rule judges the memory.
var situationMetrics = map[SituationKind]metrics.Metric{
	SteadyIOPS:       metrics.IOPSUtilization,
	SteadyThroughput: metrics.ThroughputUtilization,
	WritebackBurst:   metrics.WritebackWait,
	Failover:         metrics.Election,
	Replacement:      metrics.ReplacementWait,
}

// Judges reports whether f is a finding on the situation.
func (k SituationKind) Judges(f evaluate.Finding) bool {
	if k == ServerMemory {
		return f.Rule == evaluate.RuleMemory
	}
	return f.Metric() == situationMetrics[k]
}

// Utilization returns the metric of the resource that the situation takes, or "" if it has none.
func (k SituationKind) Utilization() metrics.Metric {
	switch k {
	case SteadyIOPS:
		return metrics.IOPSUtilization
	case SteadyThroughput, WritebackBurst, Replacement:
		return metrics.ThroughputUtilization
	case Failover, ServerMemory:
	}
	return ""
}

// IsSteady reports whether the situation is the steady load.
func (k SituationKind) IsSteady() bool { return k == SteadyIOPS || k == SteadyThroughput }

// Situation is a row of the table that explains a verdict.
type Situation struct {
	Kind SituationKind
	// Needs is what the steady load causes, or what any other situation takes to stay within its strictest threshold. Has is
	// what was measured, or the user's limit on the memory. Each is 0 if it is unknown.
	Needs, Has float64
	// AtLeast marks Has as a lower bound.
	AtLeast bool
	// Finding is the worst one on the situation, or nil. Run is that of its volume.
	Finding *evaluate.Finding
	Run     *results.Run
}

// Used returns the fraction of Has that is needed, or 0 if either is unknown.
func (s Situation) Used() float64 {
	if s.Has == 0 {
		return 0
	}
	return s.Needs / s.Has
}

// Situations are the situations of a check that it has data on.
type Situations struct {
	Rows []Situation
	// Pooled is the number of volumes on a shared limit, whose totals the rows have. If it is 0, each row is that of its
	// worst volume.
	Pooled int
}

// Of returns the row that f is a finding on, or nil.
func (s Situations) Of(f evaluate.Finding) *Situation {
	i := slices.IndexFunc(s.Rows, func(row Situation) bool { return row.Kind.Judges(f) && row.Finding != nil })
	if i < 0 {
		return nil
	}
	return &s.Rows[i]
}

// SituationsOf returns the situations of the volumes of a check, of which worst decides. combined is nil for a single volume.
func SituationsOf(worst evaluate.Judged, volumes []evaluate.Judged, combined []evaluate.CombinedCapacity) (s Situations) {
	pool := poolOf(worst.Run, volumes, combined)
	s.Pooled = len(pool)
	for kind := SteadyIOPS; kind <= ServerMemory; kind++ {
		// A replacement already has the whole backend.
		addsUp := pool != nil && (kind.IsSteady() || kind == WritebackBurst)
		rows := situationsOn(volumes, kind)
		switch {
		case kind == ServerMemory:
			rows = situationsOn([]evaluate.Judged{worst}, kind)
		case addsUp:
			rows = situationsOn(pool, kind)
		}
		if rows == nil {
			continue
		}
		row := slices.MinFunc(rows, worstSituationFirst)
		if addsUp {
			row = row.withTotalOf(rows, len(pool))
		}
		s.Rows = append(s.Rows, row)
	}
	return s
}

// poolOf returns the volumes that share a limit with that of a run, including that, or nil.
func poolOf(run *results.Run, volumes []evaluate.Judged, combined []evaluate.CombinedCapacity) []evaluate.Judged {
	for _, c := range combined {
		if slices.Contains(c.SharedBy, run.Name) {
			isOutside := func(v evaluate.Judged) bool { return !slices.Contains(c.SharedBy, v.Run.Name) }
			return slices.DeleteFunc(slices.Clone(volumes), isOutside)
		}
	}
	return nil
}

func worstSituationFirst(a, b Situation) int {
	status := func(s Situation) results.Status {
		if s.Finding == nil {
			return results.Pass
		}
		return s.Finding.Outcome.Status()
	}
	byAmounts := cmp.Or(cmp.Compare(status(b), status(a)), cmp.Compare(b.Used(), a.Used()), cmp.Compare(b.Needs, a.Needs))
	if byAmounts != 0 || a.Finding == nil || b.Finding == nil {
		return byAmounts
	}
	return evaluate.BySeverity(*a.Finding, *b.Finding)
}

// withTotalOf returns s with the sums of the rows of some number of volumes. It has no amounts unless each volume has.
func (s Situation) withTotalOf(rows []Situation, volumes int) Situation {
	s.Needs = 0
	s.Has = 0
	if len(rows) < volumes || slices.ContainsFunc(rows, func(row Situation) bool { return row.Has == 0 }) {
		return s
	}
	for _, row := range rows {
		s.Needs += row.Needs
		s.Has += row.Has
		s.AtLeast = s.AtLeast || row.AtLeast
	}
	return s
}

// situationsOn returns a kind of situation on each volume that has data on it.
func situationsOn(volumes []evaluate.Judged, kind SituationKind) (rows []Situation) {
	hasFailed := slices.ContainsFunc(volumes, func(v evaluate.Judged) bool { return v.Verdict.Status == results.Fail })
	for _, v := range volumes {
		if v.Run.ChecksCluster() || !v.Run.Host.Qualifies() {
			continue
		}
		s := Situation{Kind: kind, Run: v.Run}
		findings := slices.DeleteFunc(slices.Clone(v.Verdict.Findings), func(f evaluate.Finding) bool {
			return !kind.Judges(f) || f.Value == nil
		})
		// A run that has failed does not go on to decide whether a warning is a failure too.
		if hasFailed && slices.ContainsFunc(findings, evaluate.Finding.IsFault) {
			findings = slices.DeleteFunc(findings, func(f evaluate.Finding) bool { return !f.IsFault() })
		}
		if len(findings) > 0 {
			s.Finding = new(slices.MinFunc(findings, evaluate.BySeverity))
		}
		s.setAmounts(v.Verdict)
		if s.Finding != nil || s.Needs > 0 {
			rows = append(rows, s)
		}
	}
	return rows
}

// setAmounts sets Needs, Has and AtLeast, as far as the run shows them.
func (s *Situation) setAmounts(v evaluate.Verdict) {
	run := s.Run
	seconds := strictestThreshold(run, situationMetrics[s.Kind])
	switch {
	case s.Kind == ServerMemory:
		s.setMemory(v)
	case s.Kind.IsSteady() && v.Demand != nil:
		uses := evaluate.Uses(run, *v.Demand, situationMetrics[s.Kind])
		if evaluate.TotalUtilization(uses) > 0 {
			s.Needs, s.Has = evaluate.Finding{Uses: uses}.NeededAndMeasured()
			s.AtLeast = slices.ContainsFunc(uses, func(u evaluate.Use) bool { return u.Capacity.AtLeast })
		}
	case s.Finding != nil && s.Finding.Wait != nil && seconds > 0:
		s.Needs = s.Finding.Wait.RateFor(seconds)
		s.Has = s.Finding.Wait.Throughput
		s.AtLeast = s.Finding.ValueKind == evaluate.UpperBound
	}
}

// setMemory sets the amounts of ServerMemory. Without a limit of the user's, only a replacement is worth a row.
func (s *Situation) setMemory(v evaluate.Verdict) {
	server := s.Run.Workload.Server
	if server.HasMemoryLimit() {
		s.Has = float64(server.Memory)
	}
	switch {
	case s.Finding != nil && s.Finding.Reason == evaluate.LowGoMemLimit:
		s.Needs = s.Finding.Bound
		s.Has = float64(server.GoMemLimit)
	case s.Finding != nil && s.Finding.Reason == evaluate.LacksGoMemLimit:
		s.Needs = evaluate.MemoryNeedOf(s.Run).Catchup.WithoutGoMemLimit
	case s.Finding != nil, v.Demand != nil && (server.HasMemoryLimit() || evaluate.ReplacementOf(s.Run) != nil):
		s.Needs = evaluate.MemoryNeedOf(s.Run).Catchup.WithGoMemLimit
	}
}

// strictestThreshold returns the lowest value of the run's thresholds on a metric, or 0 if it has none.
func strictestThreshold(run *results.Run, metric metrics.Metric) (lowest float64) {
	for _, t := range run.Thresholds {
		if t.Metric == metric && (lowest == 0 || t.Value < lowest) {
			lowest = t.Value
		}
	}
	return lowest
}
