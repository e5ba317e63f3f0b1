package compare

import (
	"cmp"
	"math"
	"runtime"
	"slices"

	"golang.org/x/sync/errgroup"

	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/measure"
	"storebench/internal/results/system"
)

// Candidate is an evaluated group of runs.
type Candidate struct {
	Group
	// Verdict is that of the worst of Runs, like Utilization, Problem and Metrics. It is nil without runs.
	Verdict *results.Status `json:"verdict"`
	// FileSystem and Durability come from the least durable of Runs.
	FileSystem string                 `json:"file_system,omitempty"`
	Durability system.DurabilityState `json:"durability,omitempty"`
	// Utilization is the highest of the Utilizations, or nil if none was measured.
	Utilization  *Utilization  `json:"utilization"`
	Utilizations []Utilization `json:"-"`
	// Tied reports that the candidate and the first of a ranking are too close to call. It is set on the first, too.
	Tied bool `json:"tied,omitempty"`
	// Problem is the most severe finding that did not pass.
	Problem *evaluate.Finding `json:"problem,omitempty"`
	// Metrics has the latencies of a check's latency table by metric.
	Metrics map[metrics.Metric]measure.Percentiles `json:"metrics,omitempty"`
	// CPUContention is the fraction of CPU time that was unavailable in the most affected run.
	CPUContention float64 `json:"cpu_contention,omitempty"`
	// ReportedGate is the Gate of the group.
	ReportedGate *results.ReportedGate `json:"gate,omitempty"`

	// Worst is the run that decides, and Findings are its evaluation.
	Worst    SavedRun           `json:"-"`
	Findings []evaluate.Finding `json:"-"`

	entries   []Entry                    // one for each of Runs
	latencies map[metrics.Metric]Latency // the distributions behind Metrics
}

// Utilization is the fraction of a volume's resource that the workload uses.
type Utilization struct {
	Metric metrics.Metric `json:"metric"`
	Value  float64        `json:"value"`
	// AtMost marks an upper bound: storebench itself may have limited the test of the capacity.
	AtMost bool `json:"at_most,omitempty"`
	// Uses are the demands and capacities behind Value. Only IOPS and throughput have them.
	Uses []evaluate.Use `json:"-"`
}

// utilizationsOf returns each utilization that a run has measured, the highest first. demand may be nil.
func utilizationsOf(run *results.Run, demand *evaluate.MeasuredDemand) (all []Utilization) {
	for _, metric := range []metrics.Metric{metrics.IOPSUtilization, metrics.ThroughputUtilization, metrics.StreamUtilization} {
		value := evaluate.ValueOf(run, metric)
		if value == nil {
			continue
		}
		u := Utilization{Metric: metric, Value: *value}
		if demand != nil {
			u.Uses = evaluate.Uses(run, *demand, metric)
		}
		u.AtMost = slices.ContainsFunc(u.Uses, func(use evaluate.Use) bool { return use.Capacity.AtLeast })
		all = append(all, u)
	}
	slices.SortStableFunc(all, func(a, b Utilization) int { return cmp.Compare(b.Value, a.Value) })
	return all
}

// UtilizationOf returns one of the Utilizations, or nil if it was not measured.
func (c *Candidate) UtilizationOf(metric metrics.Metric) *Utilization {
	for _, u := range c.Utilizations {
		if u.Metric == metric {
			return &u
		}
	}
	return nil
}

// byRank orders candidates from best to worst: by the evidence against their durability, and then by byResult.
// Candidates without a verdict come last.
func byRank(a, b *Candidate) int {
	risk := func(c *Candidate) int {
		if !c.HasResult() {
			return math.MaxInt
		}
		return c.Durability.Risk()
	}
	return cmp.Or(cmp.Compare(risk(a), risk(b)), byResult(a, b))
}

// byResult orders candidates from best to worst: by verdict, regression and utilization, and by the margin of their worst problem.
func byResult(a, b *Candidate) int {
	verdict := func(c *Candidate) results.Status {
		if !c.HasResult() {
			return results.Fail + 1 // worse than any verdict
		}
		return *c.Verdict
	}
	regressions := func(c *Candidate) int {
		if c.Regressed() {
			return 1
		}
		return 0
	}
	return cmp.Or(
		cmp.Compare(verdict(a), verdict(b)),
		cmp.Compare(regressions(a), regressions(b)),
		cmp.Compare(a.utilization(), b.utilization()),
		cmp.Compare(b.problemMargin(), a.problemMargin()),
	)
}

// utilization returns the utilization for sorting; an unknown one is the highest.
func (c *Candidate) utilization() float64 {
	if c.Utilization == nil {
		return math.Inf(1)
	}
	return c.Utilization.Value
}

// problemMargin returns the margin of the worst problem for sorting; an unknown one is the lowest.
func (c *Candidate) problemMargin() float64 {
	if c.Problem != nil {
		if margin, known := c.Problem.Margin(); known {
			return margin
		}
	}
	return 0
}

// HasResult reports whether the candidate has a run, and therefore a Verdict.
func (c *Candidate) HasResult() bool { return c.Verdict != nil }

// Sustains reports whether the candidate is known to sustain its workload.
func (c *Candidate) Sustains() bool { return c.HasResult() && *c.Verdict <= results.Warn }

// Fails reports whether the candidate is known not to sustain its workload.
func (c *Candidate) Fails() bool { return c.HasResult() && *c.Verdict == results.Fail }

// RegressionGate returns the gate of the candidate, or else that of a saved run which it failed. It may be nil.
func (c *Candidate) RegressionGate() *results.Gate {
	gate := c.Gate
	for _, s := range c.Runs {
		if gate == nil && s.Run.Gate != nil && s.Run.Gate.Status == results.Fail {
			gate = s.Run.Gate
		}
	}
	return gate
}

// Regressed reports whether the candidate has failed its RegressionGate.
func (c *Candidate) Regressed() bool {
	gate := c.RegressionGate()
	return gate != nil && gate.Status == results.Fail
}

// recommend sets the status of a ranking and picks its first candidate if that qualifies.
func (c *Comparison) recommend() {
	c.Status = new(results.Inconclusive)
	if len(c.Candidates) == 0 {
		return
	}
	best := c.Candidates[0]
	allFail := !slices.ContainsFunc(c.Candidates, func(candidate *Candidate) bool { return !candidate.Fails() })
	switch {
	case allFail:
		c.Status = new(results.Fail)
	case best.Sustains() && c.Unequal == nil:
		c.Status = best.Verdict
		c.Recommended = best.Name
		markTies(best, c.Candidates[1:])
	}
}

// markTies sets Tied on the candidates that could rank above best in another run, and on best if there are any.
func markTies(best *Candidate, others []*Candidate) {
	for _, other := range others {
		if !other.Sustains() || other.Durability.Risk() != best.Durability.Risk() || other.Regressed() && !best.Regressed() {
			continue
		}
		mayBeLower := other.Utilization != nil && other.Utilization.AtMost
		closeUtilization := mayBeLower || other.utilization() <= runNoise*best.utilization()
		closeVerdict := *other.Verdict == *best.Verdict || warnsByChance(other, best)
		if closeUtilization && closeVerdict {
			best.Tied = true
			other.Tied = true
		}
	}
}

// warnsByChance reports whether the noise between runs can explain why one candidate warned and another passed. That
// is so if one of the two came close to each threshold that warned.
func warnsByChance(warned, passed *Candidate) bool {
	isClose := func(f evaluate.Finding) bool {
		margin, known := f.Margin()
		return known && margin > 1/runNoise && margin < runNoise
	}
	for _, warning := range warned.Findings {
		barelyPassed := func(f evaluate.Finding) bool { return f.ID() == warning.ID() && isClose(f) }
		if warning.IsProblem() && !isClose(warning) && !slices.ContainsFunc(passed.Findings, barelyPassed) {
			return false
		}
	}
	return true
}

// inParallel calls do with each index below count, on all CPUs.
func inParallel(count int, do func(i int)) {
	var workers errgroup.Group
	workers.SetLimit(runtime.GOMAXPROCS(0))
	for i := range count {
		workers.Go(func() error {
			do(i)
			return nil
		})
	}
	_ = workers.Wait() // no worker fails
}

// evaluate sets the verdict, utilization and metrics from the worst of the candidate's runs.
func (c *Candidate) evaluate() {
	if len(c.Runs) == 0 {
		return
	}
	var each []*Candidate
	for i, s := range c.Runs {
		alone := candidateOf(s)
		each = append(each, alone)
		c.Runs[i].Verdict = alone.Verdict
		c.entries = append(c.entries, alone.entries...)
		c.CPUContention = max(c.CPUContention, s.Run.Rounds.CPUUse().Lost)
	}
	// The ID breaks ties, so that the order of the runs never matters.
	slices.SortStableFunc(each, func(a, b *Candidate) int { return cmp.Compare(a.Worst.ID, b.Worst.ID) })

	leastDurable := slices.MaxFunc(each, byRank)
	c.FileSystem = leastDurable.Worst.Run.Volume.FileSystem
	c.Durability = leastDurable.Durability

	worst := slices.MaxFunc(each, byResult)
	c.Worst = worst.Worst
	c.Verdict = worst.Verdict
	c.Utilization = worst.Utilization
	c.Utilizations = worst.Utilizations
	c.Problem = worst.Problem
	c.Findings = worst.Findings
	c.setLatencies()
}

// candidateOf evaluates a single run without its gate, so that it can be ranked.
func candidateOf(s SavedRun) *Candidate {
	gate := s.Run.Gate
	s.Run = s.Run.WithoutGate()
	entry, v := entryWithoutGate(s.Run.Whole(), s.File)
	entry.Gate = gate // a regressed run is no baseline
	c := &Candidate{
		Worst: s, Verdict: new(v.Status), Durability: v.Durability, Utilizations: utilizationsOf(s.Run, v.Demand),
		Findings: v.Findings, entries: []Entry{entry},
	}
	if len(c.Utilizations) > 0 {
		c.Utilization = &c.Utilizations[0]
	}
	if problems := v.Problems(); len(problems) > 0 {
		c.Problem = &problems[0]
	}
	return c
}

// setLatencies sets the latency of each operation that the worst run has measured. The rounds of the other runs count
// toward its spread. The operations of volumes that were tested together are pooled.
func (c *Candidate) setLatencies() {
	var all measure.Rounds
	for _, s := range c.Runs {
		all = append(all, roundsOfAllVolumes(s.Run)...)
	}
	worst := roundsOfAllVolumes(c.Worst.Run)
	c.Metrics = map[metrics.Metric]measure.Percentiles{}
	c.latencies = map[metrics.Metric]Latency{}
	for _, metric := range worst.Metrics() {
		if metric.Is(metrics.Operation) {
			l := newLatency(c.Name, metric, worst, all)
			c.latencies[metric] = l
			c.Metrics[metric] = l.Percentiles
		}
	}
}

func roundsOfAllVolumes(run *results.Run) (rounds measure.Rounds) {
	for _, one := range run.Whole().Volumes {
		rounds = append(rounds, one.Rounds...)
	}
	return rounds
}
