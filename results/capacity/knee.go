package capacity

import (
	"math"
	"slices"

	"storebench/results"
)

// loadAxes are the parameters that set the amount of load.
var loadAxes = []string{results.ConcurrencyAxis, "groups", "streams", "consumers", results.RateAxis}

// scalingExponent is the exponent by which throughput must follow the load to count as scaling:
// twice the load must bring 19% more.
//
// The knee thus maximizes throughput⁴/load, a variant of Kleinrock's power ("Power and
// deterministic rules of thumb for probabilistic problems in computer communications",
// ICC 1979). His exponent of 0.5 would put the knee of a file system with group commit
// at one writer.
const scalingExponent = .25

// knees finds the knee along each load axis. It uses the largest I/O semaphore, so that
// the knee is the volume's.
func (g *grid) knees() (all []results.Knee) {
	sizes := g.Values(results.SemaphoreAxis)
	for _, axis := range g.Axes {
		if !slices.Contains(loadAxes, axis.Parameter) {
			continue
		}
		for _, line := range g.lines(axis.Parameter) {
			largest := len(sizes) == 0 || line[0].At[results.SemaphoreAxis] == sizes[len(sizes)-1]
			canSaturate := !line[0].openLoop || axis.Parameter == results.RateAxis
			if len(line) > 1 && largest && canSaturate {
				all = append(all, findKnee(axis.Parameter, line))
			}
		}
	}
	return all
}

// findKnee returns the saturation point among cells that differ only in parameter.
func findKnee(parameter string, line []gridCell) results.Knee {
	// gain is by how much a's throughput exceeds what scaling from b requires, as a logarithm.
	gain := func(a, b gridCell) (mean, low float64) {
		x, _ := results.ParseQuantity(a.At[parameter])
		y, _ := results.ParseQuantity(b.At[parameter])
		mean, interval := logRatio(a.rates, b.rates)
		required := scalingExponent * math.Log(x/y)
		return mean - required, interval.Low - required
	}
	top, last := 0, len(line)-1
	for i := range line {
		if mean, _ := gain(line[i], line[top]); mean > 0 {
			top = i
		}
	}
	runnerUp := last
	if top == last {
		runnerUp--
	}
	_, low := gain(line[top], line[runnerUp])
	return results.Knee{Parameter: parameter, Cell: line[top].Cell, Saturated: top < last, Significant: low > 0}
}

// minSpeedup is the smallest speedup that counts as an effect of the semaphore's size,
// and minWaitShare the share of the latency that the semaphore must account for.
const (
	minSpeedup   = 1.1
	minWaitShare = .1
)

// semaphoreEffect returns the effect with the longest semaphore wait, preferring those
// that limited the operation. It returns nil if no operation waited.
func (g *grid) semaphoreEffect() (worst *results.SemaphoreEffect) {
	for _, line := range g.lines(results.SemaphoreAxis) {
		largest := line[len(line)-1]
		for i, c := range line {
			if !c.queued || c.SemaphoreWait == nil {
				continue
			}
			e := &results.SemaphoreEffect{Queued: c.Cell}
			if i < len(line)-1 {
				e.Larger, e.Limited = &largest.Cell, semaphoreLimited(c, largest)
			}
			if worst == nil || isWorseEffect(e, worst) {
				worst = e
			}
		}
	}
	return worst
}

// semaphoreLimited reports whether the semaphore made small significantly slower than large.
func semaphoreLimited(small, large gridCell) bool {
	if large.Latency.Incomplete > 0 || small.Mean != nil && *small.SemaphoreWait < minWaitShare**small.Mean {
		return false
	}
	exceeds := func(a, b []float64) bool {
		mean, interval := logRatio(a, b)
		return mean > math.Log(minSpeedup) && interval.Low > 0
	}
	// A cell that timed out has no further rounds to compare.
	return small.Latency.Incomplete > 0 || exceeds(large.rates, small.rates) || exceeds(small.means, large.means)
}

// isWorseEffect reports whether a is worse than b: a limit outranks mere queuing, and then the
// longer wait decides.
func isWorseEffect(a, b *results.SemaphoreEffect) bool {
	if a.Limited != b.Limited {
		return a.Limited
	}
	return *a.Queued.SemaphoreWait > *b.Queued.SemaphoreWait
}
