package results

import (
	"math"
	"slices"
)

// Knee is the saturation point along an axis: the value above which more load brings
// little more throughput.
type Knee struct {
	Parameter string `json:"parameter"`
	Cell      Cell   `json:"cell"`
	// Saturated is false if throughput still scales at the largest value, which Cell then has.
	Saturated bool `json:"saturated"`
	// Significant reports whether the confidence intervals agree with Saturated.
	Significant bool `json:"significant"`
}

// loadAxes are the parameters that set the amount of load.
var loadAxes = []string{ConcurrencyAxis, "groups", "streams", "consumers", RateAxis}

// scaling is the exponent by which throughput must follow the load to count as scaling:
// twice the load must bring 19% more.
//
// The knee thus maximizes throughput⁴/load, a variant of Kleinrock's power ("Power and
// deterministic rules of thumb for probabilistic problems in computer communications",
// ICC 1979). His exponent of 0.5 would put the knee of a file system with group commit
// at one writer.
const scaling = .25

// knees finds the knee along each load axis. It uses the largest I/O semaphore, so that
// the knee is the volume's.
func (g *grid) knees() (all []Knee) {
	sizes := g.Values(SemaphoreAxis)
	for _, axis := range g.Axes {
		if !slices.Contains(loadAxes, axis.Parameter) {
			continue
		}
		for _, line := range g.lines(axis.Parameter) {
			largest := len(sizes) == 0 || line[0].At[SemaphoreAxis] == sizes[len(sizes)-1]
			if len(line) > 1 && largest && (!line[0].paced || axis.Parameter == RateAxis) {
				all = append(all, findKnee(axis.Parameter, line))
			}
		}
	}
	return all
}

func findKnee(parameter string, line []gridCell) Knee {
	// gain is by how much a's throughput exceeds what scaling from b requires, as a logarithm.
	gain := func(a, b gridCell) (mean, low float64) {
		x, _ := quantity(a.At[parameter])
		y, _ := quantity(b.At[parameter])
		mean, interval := logRatio(a.rates, b.rates)
		required := scaling * math.Log(x/y)
		return mean - required, interval.Low - required
	}
	top, last := 0, len(line)-1
	for i := range line {
		if mean, _ := gain(line[i], line[top]); mean > 0 {
			top = i
		}
	}
	rival := last
	if top == last {
		rival--
	}
	_, low := gain(line[top], line[rival])
	return Knee{Parameter: parameter, Cell: line[top].Cell, Saturated: top < last, Significant: low > 0}
}

// SemaphoreEffect compares a cell in which operations waited for the I/O semaphore with
// the same load at the largest semaphore size.
type SemaphoreEffect struct {
	Queued Cell `json:"queued"`
	// Larger is nil if Queued has the largest size that was measured.
	Larger *Cell `json:"larger,omitempty"`
	// Limited reports whether Larger was significantly faster. Only then does the
	// benchmark support a recommendation, which is Larger's size.
	Limited bool `json:"limited"`
}

// leastEffect is the smallest speedup that counts as an effect of the semaphore's size,
// and leastWait the share of the latency that the semaphore must account for.
const (
	leastEffect = 1.1
	leastWait   = .1
)

// semaphoreEffect returns the effect with the longest semaphore wait, preferring those
// that limited the operation. It returns nil if no operation waited.
func (g *grid) semaphoreEffect() (worst *SemaphoreEffect) {
	for _, line := range g.lines(SemaphoreAxis) {
		largest := line[len(line)-1]
		for i, c := range line {
			if !c.queued || c.SemaphoreWait == nil {
				continue
			}
			e := &SemaphoreEffect{Queued: c.Cell}
			if i < len(line)-1 {
				e.Larger, e.Limited = &largest.Cell, semaphoreLimited(c, largest)
			}
			if worst == nil || e.Limited && !worst.Limited || e.Limited == worst.Limited && *c.SemaphoreWait > *worst.Queued.SemaphoreWait {
				worst = e
			}
		}
	}
	return worst
}

// semaphoreLimited reports whether the semaphore made small significantly slower than large.
func semaphoreLimited(small, large gridCell) bool {
	if large.Latency.Incomplete > 0 || small.Mean != nil && *small.SemaphoreWait < leastWait**small.Mean {
		return false
	}
	exceeds := func(a, b []float64) bool {
		mean, interval := logRatio(a, b)
		return mean > math.Log(leastEffect) && interval.Low > 0
	}
	// A cell that timed out has no further rounds to compare.
	return small.Latency.Incomplete > 0 || exceeds(large.rates, small.rates) || exceeds(small.means, large.means)
}
