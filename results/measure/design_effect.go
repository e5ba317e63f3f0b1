package measure

import (
	"math"

	"github.com/montanaflynn/stats"
)

// fewExceed is below how many slow operations these say too little themselves about how
// they come in bursts.
const fewExceed = 10

// evidence returns what rounds say of the share of operations beyond bound seconds: how many
// independent operations they are worth (Kish, Survey Sampling, 1965), and the largest burst
// that they met, in operations beyond the mean share.
//
// Nobody knows how long a burst lasts. So slices, runs of 2, 4, 8 … slices and whole rounds are
// each taken as the units that are independent, and those count of which the variance is greatest.
//
// Where fewer than 10 operations exceed, those that came halfway to the bound tell how slow
// operations come in bursts: halfway from the p90 of the middle round, by their geometric mean.
func evidence(rounds []*Distribution, bound float64) (effective, burst float64) {
	beyond, total := tally(rounds, bound)
	effect, edge := 1.0, nearestEdge(rounds, bound)
	for span := 1; span <= maxSlices; span *= 2 {
		if e, largest := designEffect(clusters(rounds, edge, span), 1); e > effect {
			effect, burst = e, largest
		}
	}
	if beyond < fewExceed {
		halfway := math.Sqrt(typicalP90(rounds) * bound)
		e, _ := designEffect(clusters(rounds, nearestEdge(rounds, halfway), 1), 0)
		effect = max(effect, e)
	}
	return max(total/effect, min(total, 1)), burst
}

// designEffect returns by how much the variance of the share that exceeds is greater than that
// of independent operations, and by how many operations the worst cluster exceeds the mean share.
// The variance is the ratio estimator's (Cochran, Sampling Techniques, 1977, chapter 6). From a
// few bursts it is too small by chance, so the worst cluster counts again, as in the interval of
// Fay and Feuer (Statistics in Medicine 16, 1997). Both are 0 where none or all exceed.
func designEffect(all []cluster, again float64) (effect, worst float64) {
	sum := sumOf(all)
	if len(all) < 2 || sum.beyond == 0 || sum.beyond == sum.total {
		return 0, 0
	}
	share, squares := sum.beyond/sum.total, 0.0
	for _, c := range all {
		e := c.beyond - share*c.total
		squares += e * e
		worst = max(worst, e)
	}
	n := float64(len(all))
	return (squares*n/(n-1) + again*worst*worst) / (sum.beyond * (1 - share)), worst
}

// typicalP90 is the median of the rounds' own p90, so that one slow round does
// not hide behind its own slowness. It is 0 without any operation.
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

// cluster is operations that were measured close together.
type cluster struct{ total, beyond float64 }

// clusters returns the runs of span slices of every round. Operations without a latency have
// no time either; they count to the last run of their round, since a volume that hangs
// loses them together.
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
			c.beyond += float64(s.beyond(edge))
		}
		lost := float64(d.Lost())
		all = append(all, cluster{c.total + lost, c.beyond + lost})
	}
	return all
}

// tally counts the operations beyond bound and all.
func tally(rounds []*Distribution, bound float64) (beyond, total float64) {
	for _, d := range rounds {
		if d != nil {
			beyond += float64(d.CountAbove(bound) + d.Lost())
			total += float64(d.Count() + d.Lost())
		}
	}
	return beyond, total
}

// nearestEdge returns the edge of the coarse histogram's bucket about a latency
// beyond which the share of operations is nearest to the share beyond the
// latency itself. An edge that parts none from none is avoided.
func nearestEdge(rounds []*Distribution, bound float64) int {
	nanos := int64(min(max(bound*1e9, 0), float64(maxLatency)))
	below := coarseIndex(nanos)
	beyond, total := tally(rounds, bound)
	best, distance := below, math.Inf(1)
	for _, edge := range []int{below, below + 1} {
		s := sumOf(clusters(rounds, edge, 1))
		apart := math.Abs(s.beyond - beyond)
		if s.beyond == 0 || s.beyond == s.total {
			apart += total
		}
		if apart < distance {
			best, distance = edge, apart
		}
	}
	return best
}

func sumOf(all []cluster) (sum cluster) {
	for _, c := range all {
		sum.total += c.total
		sum.beyond += c.beyond
	}
	return sum
}
