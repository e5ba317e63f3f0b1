package comparereport

import (
	"fmt"
	"slices"

	"storebench/internal/report/benchreport"
	"storebench/internal/report/page"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/compare"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/measure"
)

// answer says which candidate to choose and what that costs, or why there is none. Any failure comes first, and gives
// the comparison its status.
func (c benchComparisonBuilder) answer() (status string, lines page.Lines) {
	failed, unfinished := c.failures()
	if len(failed) > 0 {
		status = results.Fail.String()
	}
	lines.Add(prose.StatusLabel(results.Fail), prose.Sentences(failed...))
	lines.Add("Unfinished", prose.Sentences(unfinished...))
	lines.Add("Unsafe", prose.Sentences(c.unsafe()...))

	reason := c.largestGap(func(g compare.Gap) bool { return c.Fastest == "" || g.Faster == c.Fastest })
	if c.Fastest == "" {
		lines.Add("Result", prose.Sentences(c.whyNoChoice(), describeGap(reason)))
	} else {
		lines.Add("Choose", prose.Sentences(c.Fastest, describeGap(reason)))
	}
	if reason != nil {
		lines.Add("But", describeGap(c.largestGap(func(g compare.Gap) bool { return g.Slower == reason.Faster })))
	}
	return status, lines
}

// largestGap returns the largest of the wanted gaps between eligible candidates, or nil.
func (c benchComparisonBuilder) largestGap(wanted func(compare.Gap) bool) *compare.Gap {
	eligible := c.Eligible()
	for _, g := range c.gaps {
		if wanted(g) && slices.Contains(eligible, g.Faster) && slices.Contains(eligible, g.Slower) {
			return &g
		}
	}
	return nil
}

// whyNoChoice says why no candidate is the fastest.
func (c benchComparisonBuilder) whyNoChoice() string {
	eligible := c.Eligible()
	switch {
	case len(eligible) == 0:
		return "No volume can be chosen"
	case len(eligible) == 1:
		return "That leaves only " + eligible[0] + ", which a check must still qualify"
	case c.Unequal != nil:
		return "No volume can be chosen, because " + summarizeDifferences(c.Unequal)
	case slices.ContainsFunc(c.Candidates, compare.Group.Unfinished):
		return "No volume can be chosen until every benchmark has run to its end"
	case c.largestGap(func(compare.Gap) bool { return true }) != nil:
		return "No volume is clearly the fastest"
	case c.rowsWithoutSpread() == len(c.Rows):
		return "A single round cannot tell a difference from noise. Run the benchmarks with --rounds 3 or more"
	}
	return "The latencies of " + page.JoinNames(eligible) + " differ by no more than their noise"
}

// failureParts returns the cause and the fix of each benchmark that failed.
func (c benchComparisonBuilder) failureParts() (parts []page.Part) {
	for _, g := range c.Candidates {
		for _, s := range g.Runs {
			if f := benchreport.FailureOf(s.Bench); f != nil {
				parts = append(parts, page.Part{Title: prose.WithScope(g.Name, f.Headline()), Lines: f.Lines()})
			}
		}
	}
	return parts
}

// failures returns the headlines of the benchmarks whose volumes failed, and of the others that ended early. Each
// follows the names of all candidates that have it.
func (c benchComparisonBuilder) failures() (failed, unfinished []string) {
	type failure struct {
		name string
		*benchreport.Failure
	}
	var all []failure
	for _, g := range c.Candidates {
		for _, s := range g.Runs {
			if f := benchreport.FailureOf(s.Bench); f != nil {
				all = append(all, failure{g.Name, f})
			}
		}
	}
	for _, same := range results.GroupBy(all, func(f failure) string { return f.Headline() }) {
		var names []string
		for _, f := range same {
			names = append(names, f.name)
		}
		text := prose.WithScope(page.JoinNames(prose.Unique(names)), same[0].Headline())
		if same[0].Finding.Outcome == evaluate.Failed {
			failed = append(failed, text)
		} else {
			unfinished = append(unfinished, text)
		}
	}
	return failed, unfinished
}

// unsafe names the candidates that may lose data.
func (c benchComparisonBuilder) unsafe() (texts []string) {
	for _, g := range c.Candidates {
		for _, s := range g.Runs {
			if d := s.Run.Volume.Durability; d.State.AtRisk() {
				texts = append(texts, prose.WithDetail(g.Name+" may lose data", "durability: "+d.State.Label()+prose.WithPrefix("; ", d.Reason)))
			}
		}
	}
	return prose.Unique(texts)
}

// contention names the candidates whose latencies a busy machine has inflated.
func (c benchComparisonBuilder) contention() (texts []string) {
	for _, g := range c.Candidates {
		for _, s := range g.Runs {
			if cpu := s.Run.Rounds.CPUUse(); cpu.Limit() == measure.CPUsContended {
				texts = append(texts, fmt.Sprintf("CPU contention %.0f%% of the time inflated the latencies of %s.", 100*cpu.Lost, g.Name))
			}
		}
	}
	return prose.Unique(texts)
}
