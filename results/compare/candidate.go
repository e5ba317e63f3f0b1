package compare

import (
	"cmp"
	"math"
	"runtime"
	"slices"

	"golang.org/x/sync/errgroup"

	"storebench/internal/metrics"
	"storebench/results"
	"storebench/results/evaluate"
	"storebench/results/measure"
	"storebench/results/system"
)

// Candidate is an evaluated group of runs.
type Candidate struct {
	Group
	// Verdict comes from the rounds of all Runs together. It is at best Incomplete if any run
	// skipped steps or was interrupted. It is nil without runs.
	Verdict *results.Status `json:"verdict"`
	// FileSystem and Durability come from the least durable of Runs.
	FileSystem string                 `json:"file_system,omitempty"`
	Durability system.DurabilityState `json:"durability,omitempty"`
	// Headroom is the headroom of the scarcest resource, or nil if it was not measured.
	Headroom *evaluate.Headroom `json:"headroom"`
	// Tied reports that the candidate has the same verdict as the first of a ranking, and a
	// headroom within 10% of it. It is set on the first, too.
	Tied bool `json:"tied,omitempty"`
	// Problem is the most severe finding that did not pass.
	Problem *evaluate.Finding `json:"problem,omitempty"`
	// Metrics has the latencies of a check's latency table by metric, over all Runs.
	Metrics map[metrics.Metric]measure.Percentiles `json:"metrics,omitempty"`
	// CPUContention is the fraction of CPU time that was unavailable in the most affected run.
	CPUContention float64 `json:"cpu_contention,omitempty"`
	// Unmatched are the metrics and steps that were measured for only one of this candidate and the
	// reference.
	Unmatched []string `json:"unmatched,omitempty"`

	// Merged has the rounds of all Runs, and Findings are its evaluation.
	Merged   *results.Run       `json:"-"`
	Findings []evaluate.Finding `json:"-"`
}

// byRank orders candidates from best to worst: by the evidence against their durability, then by verdict, by
// headroom, and by the margin of their worst problem. Candidates without a verdict come last.
func byRank(a, b *Candidate) int {
	verdict := func(c *Candidate) results.Status {
		if !c.HasResult() {
			return results.Fail + 1 // worse than any verdict
		}
		return *c.Verdict
	}
	risk := func(c *Candidate) int {
		if !c.HasResult() {
			return math.MaxInt
		}
		return c.Durability.Risk()
	}
	return cmp.Or(
		cmp.Compare(risk(a), risk(b)),
		cmp.Compare(verdict(a), verdict(b)),
		cmp.Compare(b.headroomRatio(), a.headroomRatio()),
		cmp.Compare(b.problemMargin(), a.problemMargin()),
	)
}

// headroomRatio returns the headroom for sorting; an unknown one is the lowest.
func (c *Candidate) headroomRatio() float64 {
	if c.Headroom == nil {
		return 0
	}
	return c.Headroom.Ratio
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
	case best.Sustains() && !c.MixedWorkloads:
		c.Status = best.Verdict
		c.Recommended = best.Name
		markTies(best, c.Candidates[1:])
	}
}

// markTies sets Tied on the candidates that are as good as best within the noise between runs, and on best if
// there are any.
func markTies(best *Candidate, others []*Candidate) {
	for _, other := range others {
		if !other.Sustains() {
			continue
		}
		sameOutcome := *other.Verdict == *best.Verdict && other.Durability.Risk() == best.Durability.Risk()
		withinNoise := runNoise*other.headroomRatio() >= best.headroomRatio()
		if sameOutcome && withinNoise {
			best.Tied = true
			other.Tied = true
		}
	}
}

// evaluateAll evaluates the candidates concurrently.
func evaluateAll(candidates []*Candidate) {
	var workers errgroup.Group
	workers.SetLimit(runtime.GOMAXPROCS(0))
	for _, c := range candidates {
		workers.Go(func() error {
			c.evaluate()
			return nil
		})
	}
	_ = workers.Wait() // no worker fails
}

// evaluate sets the verdict, headroom and metrics from the candidate's runs.
func (c *Candidate) evaluate() {
	if len(c.Runs) == 0 {
		return
	}
	var v evaluate.Verdict // of the only run, or of all runs together
	bestPossible := results.Pass
	for i, run := range runsOf(c.Runs) {
		v = evaluate.Run(run)
		c.Runs[i].Verdict = new(v.Status)
		c.CPUContention = max(c.CPUContention, run.Rounds.CPULost())
		if i == 0 || v.Durability.Risk() > c.Durability.Risk() {
			c.FileSystem = run.Volume.FileSystem
			c.Durability = v.Durability
		}
		if run.HasIncident(results.Interrupted) || len(run.SkippedSteps()) > 0 {
			bestPossible = results.Incomplete
		}
	}
	c.Merged = c.Runs[0].Run
	if len(c.Runs) > 1 {
		c.Merged, v = evaluate.Merged(runsOf(c.Runs))
	}
	c.Verdict = new(max(v.Status, bestPossible))
	c.Headroom = v.Headroom
	c.Findings = v.Findings
	if problems := v.Problems(); len(problems) > 0 {
		c.Problem = &problems[0]
	}
	c.Metrics = operationLatencies(c.Merged.Rounds)
}

// operationLatencies returns the percentiles of each metric in rounds that is the latency of an operation.
func operationLatencies(rounds measure.Rounds) map[metrics.Metric]measure.Percentiles {
	latencies := map[metrics.Metric]measure.Percentiles{}
	for _, metric := range rounds.Metrics() {
		if metric.Is(metrics.Operation) {
			latencies[metric] = rounds.Readings(metric).Percentiles()
		}
	}
	return latencies
}
