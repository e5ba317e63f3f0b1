package compare

import (
	"cmp"
	"math"
	"runtime"
	"slices"

	"golang.org/x/sync/errgroup"

	"storebench/results"
	"storebench/results/evaluate"
	"storebench/results/measure"
	"storebench/results/system"
)

// Candidate is an evaluated group of runs.
type Candidate struct {
	Group
	// Verdict is that of the rounds of all Runs together, and at best Incomplete if one of them
	// skipped steps or was interrupted. It is nil without runs, or if one is not a check.
	Verdict *results.Status `json:"verdict"`
	// FileSystem and Durability are those of the least durable of Runs.
	FileSystem string            `json:"file_system,omitempty"`
	Durability system.Durability `json:"durability,omitzero"`
	// Headroom is that of the scarcest resource, or nil if it was not measured.
	Headroom *results.Headroom `json:"headroom"`
	// Tied reports that the candidate has the same verdict as the first of a ranking, and a
	// headroom within 10% of it. It is set on the first, too.
	Tied bool `json:"tied,omitempty"`
	// Problem is the most severe finding that did not pass.
	Problem *results.Finding `json:"problem,omitempty"`
	// Metrics has the latencies of a check's latency table by metric ID, over all Runs.
	Metrics map[string]results.Percentiles `json:"metrics,omitempty"`
	// CPUContention is the fraction of CPU time that was unavailable in the most affected run.
	CPUContention float64 `json:"cpu_contention,omitempty"`
	// Unmatched are the metrics and steps that were measured for only one of this candidate and the reference.
	Unmatched []string `json:"unmatched,omitempty"`
}

// byRank orders candidates from best to worst: by the evidence against their durability, then by
// verdict, then by headroom. Candidates without a verdict come last.
func byRank(a, b *Candidate) int {
	verdict := func(c *Candidate) results.Status { return *cmp.Or(c.Verdict, new(results.Fail+1)) }
	risk := func(c *Candidate) int {
		if c.Verdict == nil {
			return math.MaxInt
		}
		return c.Durability.State.Risk()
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
	if c.Problem == nil || c.Problem.Margin == nil {
		return 0
	}
	return *c.Problem.Margin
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
			sameOutcome := *other.Verdict == *best.Verdict && other.Durability.State.Risk() == best.Durability.State.Risk()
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
	runs := runsOf(c.Runs)
	for _, run := range runs {
		c.CPUContention = max(c.CPUContention, measure.MeanCPULost(run.Rounds()))
	}
	if len(runs) == 0 {
		return
	}
	if slices.ContainsFunc(runs, func(run *results.Run) bool { return run.Kind() == results.Benchmarking }) {
		c.Reason = "a benchmark has no verdict"
		return
	}
	var all results.Document
	best := results.Pass
	for i, run := range runs {
		all = evaluate.Document(run)
		c.Runs[i].Verdict = new(all.Verdict.Status)
		if d := all.Verdict.Durability; i == 0 || d.State.Risk() > c.Durability.State.Risk() {
			c.FileSystem, c.Durability = run.Volume.FileSystem, d
		}
		if run.Interrupted || all.Verdict.Status == results.Incomplete || len(all.Verdict.Skipped) > 0 {
			best = results.Incomplete
		}
	}
	if len(runs) > 1 {
		all.Run, all.Verdict = evaluate.Merged(runs)
	}
	all.Verdict.Status = max(all.Verdict.Status, best)
	c.Verdict, c.Headroom = new(all.Verdict.Status), all.Verdict.Headroom
	if problems := all.Verdict.Problems(); len(problems) > 0 {
		c.Problem = &problems[0]
	}
	c.Metrics = map[string]results.Percentiles{}
	for _, op := range all.Operations() {
		if op.Count > 0 {
			c.Metrics[op.ID] = op.Percentiles
		}
	}
}
