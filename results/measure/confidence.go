package measure

import (
	"math"
	"slices"

	"github.com/montanaflynn/stats"
	"gonum.org/v1/gonum/stat/distuv"
)

// Confidence is how sure one wants to be on each side of an interval, 0 to 1.
type Confidence float64

const (
	// Final is that of a verdict: 97.5 % a side, so that an interval has 95 %.
	Final Confidence = 0.975
	// Early is that of a look at a run which ends when all of its limits are decided. A
	// run that is looked at again and again ends by chance at some time; at 99.9 % a side
	// even twenty such looks add so little to the error of the final one that this need
	// not be corrected (Haybittle, British Journal of Radiology 44, 1971; Peto and others,
	// British Journal of Cancer 34, 1976).
	Early Confidence = 0.999
)

// Interval is what a figure lies in with 95 % confidence (97.5 % on each side).
// An end that is not known is infinite. Its unit is the figure's.
type Interval struct{ Low, High float64 }

// unbounded is the interval of a figure that nothing is known of.
var unbounded = Interval{math.Inf(-1), math.Inf(1)}

// MinSamples returns how many independent operations, none of them beyond,
// show that at most the share 1-q lies beyond a bound: the least n with
// qⁿ ≤ 0.025. It is 368 for p99 and 3688 for p99.9, and 1 for q ≤ 0.025.
func MinSamples(q float64) int {
	switch {
	case q >= 1 || math.IsNaN(q):
		return math.MaxInt
	case q <= 0:
		return 1
	}
	return max(1, int(math.Ceil(math.Log(1-float64(Final))/math.Log(q))))
}

// FractionAbove returns what share of operations takes longer than bound seconds:
// the interval (Clopper and Pearson, Biometrika 26, 1934, on the effective
// number of operations), that number, and the share observed. Failed and missed
// operations count as beyond, and those that were given up as Exceeding has it: its low
// end counts what certainly is beyond, its high end and the share what possibly is.
// Without any operation the interval is 0 to 1, the effective number 0 and the observed
// share NaN.
//
// The interval speaks for what the rounds met. Of slow operations that come in bursts so
// rare that no round met one it knows nothing, whatever their share: docs/statistics.md says
// how often that is.
func FractionAbove(rounds []*Distribution, bound float64, sure Confidence) (share Interval, effective, observed float64) {
	beyond, total := tally(rounds, bound)
	if total == 0 {
		return Interval{0, 1}, 0, math.NaN()
	}
	observed = beyond / total
	effective, burst := evidence(rounds, bound)
	certain := 0.0
	for _, d := range rounds {
		if d != nil {
			n, _ := d.Exceeding(bound)
			certain += float64(n)
		}
	}
	return shareInterval(min(certain, beyond)/total, observed, burst/total, effective, sure), effective, observed
}

// FractionOfTime is FractionAbove of operations that follow each other all of the time, so that no burst is
// missed between them. Only how the share changes from one slice to the next leaves it open then (von
// Neumann and others, Annals of Mathematical Statistics 12, 1941).
func FractionOfTime(rounds []*Distribution, bound float64, sure Confidence) (share Interval, effective, observed float64) {
	beyond, total := tally(rounds, bound)
	if total == 0 {
		return Interval{0, 1}, 0, math.NaN()
	}
	observed = beyond / total
	all, changes := clusters(rounds, nearestEdge(rounds, bound), 1), 0.0
	n, before := 0.0, math.NaN()
	for _, c := range all {
		if c.total == 0 {
			continue
		}
		n++
		if now := c.beyond / c.total; math.IsNaN(before) {
			before = now
		} else {
			changes, before = changes+(now-before)*(now-before), now
		}
	}
	effective = n
	if spread := changes / 2 / n / n; observed > 0 && observed < 1 && spread > 0 {
		effective = observed * (1 - observed) / spread
	}
	return shareInterval(observed, observed, 0, effective, sure), effective, observed
}

// shareInterval is the interval of a share that lies between two observed ones. Its high end
// allows for one more burst like the largest that was met, which is as much of all operations.
func shareInterval(least, most, burst, effective float64, sure Confidence) Interval {
	return Interval{
		BinomialInterval(least*effective, effective, sure).Low,
		BinomialInterval(min(most+burst, 1)*effective, effective, sure).High,
	}
}

// BinomialInterval is Clopper and Pearson's interval of a share of which k of n
// were seen; they need not be whole.
func BinomialInterval(k, n float64, sure Confidence) Interval {
	i := Interval{0, 1}
	if k > 0 {
		i.Low = distuv.Beta{Alpha: k, Beta: n - k + 1}.Quantile(1 - float64(sure))
	}
	if k < n {
		i.High = distuv.Beta{Alpha: k + 1, Beta: n - k}.Quantile(float64(sure))
	}
	return i
}

// QuantileInterval returns the interval of the quantile q (0 to 1) in seconds,
// for display. It is read off the observed quantiles at the ends of the
// interval of the share; an end that too few operations support is infinite.
func QuantileInterval(rounds []*Distribution, q float64) Interval {
	all := Merged(rounds)
	total := float64(all.Count() + all.Lost())
	if total == 0 || !(q > 0 && q < 1) {
		return unbounded
	}
	quantile := func(q float64) float64 { // the lost operations are infinitely slow
		value, lost := all.QuantileOfAll(q)
		if lost {
			return math.Inf(1)
		}
		return value
	}
	effective, burst := evidence(rounds, quantile(q))
	share := shareInterval(1-q, 1-q, burst/total, effective, Final)
	i := Interval{quantile(1 - share.High), quantile(1 - share.Low)}
	if effective < float64(MinSamples(q)) {
		i.High = unbounded.High
	}
	if effective < float64(MinSamples(1-q)) {
		i.Low = 0 // no operation takes less
	}
	return i
}

// usualSpread is the standard deviation of the logarithm of rates from round to round, which is taken where few rounds
// show less: a factor of 3, as on machines that others use as well (recorded runs).
var usualSpread = math.Log(3)

// MeanLowerBound is below the mean of rates, one a round, as sure as it is to be. Rates differ by factors, so it goes by their
// logarithms: a plain interval of few rounds reaches down to 0, however large all of them are. It is 0 for less than two
// values, and where one of them is.
func MeanLowerBound(rates []float64, sure Confidence) float64 {
	logarithms := make([]float64, len(rates))
	for i, x := range rates {
		logarithms[i] = math.Log(x)
	}
	deviation, err := stats.StandardDeviationSample(logarithms)
	if err != nil || len(rates) < 2 || slices.Min(rates) <= 0 {
		return 0
	}
	return math.Exp(Mean(logarithms) - distuv.UnitNormal.Quantile(float64(sure))*max(deviation, usualSpread)/math.Sqrt(float64(len(rates))))
}

// MeanInterval returns the interval of the mean of values, one a round, by
// Student's t. A single value says nothing of the spread: its interval is
// infinite.
func MeanInterval(values []float64, sure Confidence) Interval {
	deviation, err := stats.StandardDeviationSample(values)
	if err != nil || len(values) < 2 {
		return unbounded
	}
	mean, n := Mean(values), float64(len(values))
	half := studentT(n-1, sure) * deviation / math.Sqrt(n)
	return Interval{mean - half, mean + half}
}

// NextInterval is where one more of such values lies, with 99.9 % confidence a
// side: many measurements of a run are asked at once, and few may be wrong. It is
// infinite for less than two values. It is the prediction interval of a normal
// distribution (Hahn and Meeker, Statistical Intervals, 1991).
func NextInterval(values []float64) Interval {
	deviation, err := stats.StandardDeviationSample(values)
	if err != nil || len(values) < 2 {
		return unbounded
	}
	mean, n := Mean(values), float64(len(values))
	half := studentT(n-1, 0.999) * deviation * math.Sqrt(1+1/n)
	return Interval{mean - half, mean + half}
}

func studentT(freedom float64, sure Confidence) float64 {
	return distuv.StudentsT{Mu: 0, Sigma: 1, Nu: freedom}.Quantile(float64(sure))
}
