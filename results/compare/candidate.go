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
	// Verdict is that of the rounds of all Runs together, and at best Incomplete if one of them
	// skipped steps or was interrupted. It is nil without runs.
	Verdict *results.Status `json:"verdict"`
	// FileSystem and Durability are those of the least durable of Runs.
	FileSystem string                 `json:"file_system,omitempty"`
	Durability system.DurabilityState `json:"durability,omitempty"`
	// Headroom is that of the scarcest resource, or nil if it was not measured.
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
	// Unmatched are the metrics and steps that were measured for only one of this candidate and the reference.
	Unmatched []string `json:"unmatched,omitempty"`

	// Merged has the rounds of all Runs, and Findings are its evaluation.
	Merged   *results.Run       `json:"-"`
	Findings []evaluate.Finding `json:"-"`
}

// byRank orders candidates from best to worst: by the evidence against their durability, then by
// verdict, then by headroom. Candidates without a verdict come last.
func byRank(a, b *Candidate) int {
	verdict := func(c *Candidate) results.Status { return *cmp.Or(c.Verdict, new(results.Fail+1)) }
	risk := func(c *Candidate) int {
		if c.Verdict == nil {
			return math.MaxInt
		}
		return c.Durability.Risk()
	}
	return cmp.Or(
		cmp.Compare(risk(a), risk(b)),
		cmp.Compare(verdict(a), verdict(b)),
		cmp.Compare(b.ratio(), a.ratio()),
		cmp.Compare(b.margin(), a.margin()),
	)
}

// ratio returns the headroom for sorting; an unknown one is the lowest.
func (c *Candidate) ratio() float64 {
	if c.Headroom == nil {
		return 0
	}
	return c.Headroom.Ratio
}

// margin returns the margin of the worst problem for sorting; an unknown one is the lowest.
func (c *Candidate) margin() float64 {
	if c.Problem != nil {
		if margin, known := c.Problem.Margin(); known {
			return margin
		}
	}
	return 0
}

// Sustains reports whether the candidate is known to sustain its workload.
func (c *Candidate) Sustains() bool { return c.Verdict != nil && *c.Verdict <= results.Warn }

// Fails reports whether the candidate is known not to sustain its workload.
func (c *Candidate) Fails() bool { return c.Verdict != nil && *c.Verdict == results.Fail }

// recommend sets the status of a ranking and picks its first candidate if that qualifies.
func (c *Comparison) recommend() {
	c.Status = new(results.Inconclusive)
	switch {
	case len(c.Candidates) == 0:
	case !slices.ContainsFunc(c.Candidates, func(c *Candidate) bool { return !c.Fails() }):
		c.Status = new(results.Fail)
	case c.Candidates[0].Sustains() && !c.MixedWorkloads:
		c.Status, c.Recommended = c.Candidates[0].Verdict, c.Candidates[0].Name
		best := c.Candidates[0]
		for _, other := range c.Candidates[1:] {
			if !other.Sustains() {
				continue
			}
			sameOutcome := *other.Verdict == *best.Verdict && other.Durability.Risk() == best.Durability.Risk()
			if sameOutcome && runNoise*other.ratio() >= best.ratio() {
				best.Tied, other.Tied = true, true
			}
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
	var v evaluate.Verdict
	best := results.Pass
	for i, run := range runsOf(c.Runs) {
		c.Merged, v = run, evaluate.Run(run)
		c.Runs[i].Verdict, c.CPUContention = new(v.Status), max(c.CPUContention, run.Rounds.CPULost())
		if i == 0 || v.Durability.Risk() > c.Durability.Risk() {
			c.FileSystem, c.Durability = run.Volume.FileSystem, v.Durability
		}
		if run.HasIncident(results.Interrupted) || len(run.SkippedSteps()) > 0 {
			best = results.Incomplete
		}
	}
	if len(c.Runs) > 1 {
		c.Merged, v = evaluate.Merged(runsOf(c.Runs))
	}
	c.Verdict, c.Headroom, c.Findings = new(max(v.Status, best)), v.Headroom, v.Findings
	if problems := v.Problems(); len(problems) > 0 {
		c.Problem = &problems[0]
	}
	c.Metrics = map[metrics.Metric]measure.Percentiles{}
	for _, metric := range c.Merged.Rounds.Metrics() {
		if metric.Is(metrics.Operation) {
			c.Metrics[metric] = c.Merged.Rounds.Readings(metric).Percentiles()
		}
	}
}
