package render

import (
	"fmt"
	"slices"

	"storebench/internal/page"
	"storebench/results"
	"storebench/results/measure"
)

// benchConclusions returns what a benchmark shows. Every number in them is in a table.
func benchConclusions(matrices []results.Matrix) (sentences []string) {
	sentences = []string{semaphoreConclusion(matrices), cpuConclusion(matrices)}
	for _, m := range matrices {
		for _, s := range m.Scaling {
			sentences = append(sentences, scalingConclusion(m, s))
		}
	}
	return slices.DeleteFunc(sentences, func(s string) bool { return s == "" })
}

// semaphoreConclusion states whether the size of the I/O semaphore mattered. If so, the largest effect is
// the evidence.
func semaphoreConclusion(matrices []results.Matrix) string {
	m := results.MostAffected(matrices)
	if m == nil {
		if slices.ContainsFunc(matrices, func(m results.Matrix) bool { return len(m.Values(results.SemaphoreAxis)) == 1 }) {
			return "Only one I/O semaphore size was measured. To test whether it matters, add `--io-semaphore 4,4096`."
		}
		return ""
	}
	e := m.Semaphore
	small, large := e.Small.At[results.SemaphoreAxis], e.Large.At[results.SemaphoreAxis]
	evidence := fmt.Sprintf("%s is %s with %s, and %s with %s", withDetail("the mean latency of "+benchTitle(*m), cellName(*m, e.Small, results.SemaphoreAxis)),
		describeMean(e.Small), small, describeMean(e.Large), large)
	switch {
	case e.Small.Latency.Count == 0:
		return "Whether the I/O semaphore size matters is inconclusive: cells of " + benchTitle(*m) + " were not measured."
	case e.Outcome == results.SemaphoreMatters:
		return fmt.Sprintf("The I/O semaphore size matters: %s. Keep `max_concurrent_io` at %s or more; it defaults to 4096 from nats-server 2.12.14 and 2.14.4.", evidence, large)
	case e.Outcome == results.SemaphoreInconclusive:
		return fmt.Sprintf("Whether the I/O semaphore size matters is inconclusive: %s, but the rounds show no repeated wait for the semaphore. Rerun with more `--rounds`.", evidence)
	}
	return fmt.Sprintf("The I/O semaphore size does not matter to a server at this concurrency. Rows may differ, but not by enough to delay Raft: "+
		"no mean latency is both %d× as long and %s longer with %s than with %s.",
		results.MinSemaphoreFactor, formatValue(results.MinSemaphoreDelay, measure.Seconds), small, large)
}

// describeMean formats a cell's mean latency.
func describeMean(c results.Cell) string {
	if c.Mean == nil || c.Latency.Incomplete > 0 {
		return "unknown (timeouts)"
	}
	return formatMillis(*c.Mean) + " ms"
}

// cpuConclusion names the operations whose cells are mostly CPU-bound.
func cpuConclusion(matrices []results.Matrix) string {
	var names []string
	for _, m := range matrices {
		bound := slices.DeleteFunc(slices.Clone(m.Cells), func(c results.Cell) bool { return !c.CPUBound })
		if 2*len(bound) > len(m.Cells) {
			names = append(names, benchTitle(m))
		}
	}
	if names == nil {
		return ""
	}
	return "The CPUs, not the volume, limited " + page.JoinNames(names) + " (rows marked *)."
}

// scalingConclusion states the throughput at the two ends of a load axis.
func scalingConclusion(m results.Matrix, s results.Scaling) string {
	at := func(c results.Cell) string {
		value := cellThroughput(m, c)
		switch {
		case c.Latency.Incomplete > 0:
			value = "timeouts"
		case m.Unit == measure.PerSecond:
			value += " ops/s"
		}
		return fmt.Sprintf("%s at %s %s", value, s.Parameter, c.At[s.Parameter])
	}
	return fmt.Sprintf("%s: %s, %s.", withDetail(benchTitle(m), cellName(m, s.Highest, s.Parameter, results.SemaphoreAxis)), at(s.Lowest), at(s.Highest))
}
