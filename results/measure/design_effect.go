package measure

import (
	"math"

	"github.com/montanaflynn/stats"
)

// minExceedances is the number of slow operations needed to estimate how they cluster.
const minExceedances = 10

// effectiveSize returns the effective sample size (Kish, Survey Sampling, 1965) for the fraction of
// operations above threshold seconds, and the largest burst as a number of operations in excess of
// the mean.
//
// The length of bursts is unknown, so it tries clusters of 1, 2, 4 … slices up to whole rounds, and
// uses the size with the largest variance.
//
// With fewer than minExceedances slow operations, it also estimates the clustering halfway to the
// threshold: at the geometric mean of the threshold and the median p90.
func effectiveSize(rounds []*Distribution, threshold float64) (effective, burst float64) {
	above, total := countAbove(rounds, threshold)
	effect, edge := 1.0, nearestEdge(rounds, threshold)
	for span := 1; span <= maxSlices; span *= 2 {
		if e, largest := designEffect(clusters(rounds, edge, span), 1); e > effect {
			effect, burst = e, largest
		}
	}
	if above < minExceedances {
		halfway := math.Sqrt(typicalP90(rounds) * threshold)
		e, _ := designEffect(clusters(rounds, nearestEdge(rounds, halfway), 1), 0)
		effect = max(effect, e)
	}
	return max(total/effect, min(total, 1)), burst
}

// designEffect returns the variance of the slow fraction relative to independent operations, and
// the excess of the worst cluster over the mean. The variance is that of the ratio estimator
// (Cochran, Sampling Techniques, 1977, chapter 6). A few bursts underestimate it, so the worst
// cluster is added again with worstWeight, as in Fay and Feuer (Statistics in Medicine 16, 1997).
// Both results are 0 if no or all operations are slow.
func designEffect(all []cluster, worstWeight float64) (effect, worst float64) {
	sum := sumOf(all)
	if len(all) < 2 || sum.above == 0 || sum.above == sum.total {
		return 0, 0
	}
	share, squares := sum.above/sum.total, 0.0
	for _, c := range all {
		e := c.above - share*c.total
		squares += e * e
		worst = max(worst, e)
	}
	n := float64(len(all))
	return (squares*n/(n-1) + worstWeight*worst*worst) / (sum.above * (1 - share)), worst
}

// typicalP90 returns the median of the rounds' p90, which one slow round cannot raise. It returns 0
// without operations.
func typicalP90(rounds []*Distribution) float64 {
	var all []float64
	for _, d := range rounds {
		if d != nil && d.Count() > 0 {
			all = append(all, d.Quantile(0.9))
		}
	}
	if len(all) == 0 {
		return 0
	}
	median, _ := stats.Median(all) // fails only without values
	return median
}

// cluster counts the operations of adjacent slices.
type cluster struct{ total, above float64 }

// clusters groups the slices of each round, span at a time, and counts the operations in bucket
// edge or above. Lost operations have no timestamp. They go to the last cluster of their round,
// since a hang loses them together.
func clusters(rounds []*Distribution, edge, span int) []cluster {
	var all []cluster
	for _, d := range rounds {
		if d == nil || d.Count()+d.Lost() == 0 {
			continue
		}
		run, c := 0, cluster{}
		for _, s := range d.slices {
			if next := s.index / span; next != run {
				if c.total > 0 {
					all = append(all, c)
				}
				run, c = next, cluster{}
			}
			c.total += float64(s.count)
			c.above += float64(s.above(edge))
		}
		lost := float64(d.Lost())
		all = append(all, cluster{c.total + lost, c.above + lost})
	}
	return all
}

// countAbove returns the number of operations above threshold seconds, and the total.
func countAbove(rounds []*Distribution, threshold float64) (above, total float64) {
	for _, d := range rounds {
		if d != nil {
			above += float64(d.CountAbove(threshold) + d.Lost())
			total += float64(d.Count() + d.Lost())
		}
	}
	return above, total
}

// nearestEdge returns the edge of the coarse bucket containing threshold that best reproduces the
// count above threshold. It avoids an edge with all operations on one side.
func nearestEdge(rounds []*Distribution, threshold float64) int {
	nanos := int64(min(max(threshold*1e9, 0), float64(maxLatency)))
	below := coarseIndex(nanos)
	above, total := countAbove(rounds, threshold)
	best, distance := below, math.Inf(1)
	for _, edge := range []int{below, below + 1} {
		s := sumOf(clusters(rounds, edge, 1))
		diff := math.Abs(s.above - above)
		if s.above == 0 || s.above == s.total {
			diff += total
		}
		if diff < distance {
			best, distance = edge, diff
		}
	}
	return best
}

// sumOf returns the total counts of all clusters.
func sumOf(all []cluster) (sum cluster) {
	for _, c := range all {
		sum.total += c.total
		sum.above += c.above
	}
	return sum
}
