package compare

import "storebench/results"

// RequireAll turns a ranking into a gate that every candidate must pass: its status becomes that of
// the worst candidate instead of the best.
func (c *Comparison) RequireAll() {
	for _, candidate := range c.Candidates {
		c.Status = new(max(*c.Status, candidate.GateStatus()))
	}
}

// GateStatus returns the candidate's verdict, or at best Inconclusive if any of its results is missing.
func (c *Candidate) GateStatus() results.Status {
	switch {
	case c.Verdict == nil:
		return results.Inconclusive
	case c.Reason != "":
		return max(*c.Verdict, results.Inconclusive)
	}
	return *c.Verdict
}
