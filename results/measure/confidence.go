package measure

import (
	"math"
	"slices"

	"github.com/montanaflynn/stats"
	"gonum.org/v1/gonum/stat/distuv"
)

// Confidence is the one-sided confidence level of an interval, 0 to 1.
type Confidence float64

const (
	// Final is the level of a verdict: 97.5% per side, or a 95% interval.
	Final Confidence = 0.975
	// Early is the level of an interim analysis, after which a run may stop. At 99.9% per side,
	// even twenty of them add so little error that the final analysis needs no correction
	// (Haybittle, British Journal of Radiology 44, 1971; Peto and others, British Journal of Cancer
	// 34, 1976).
	Early Confidence = 0.999
)

// Interval is a confidence interval in the unit of its statistic. An unknown end is infinite.
type Interval struct{ Low, High float64 }

// unbounded is the interval of a statistic with too little data.
var unbounded = Interval{math.Inf(-1), math.Inf(1)}

// MinSamples returns how many independent operations, all within a threshold, show that the
// q-quantile is within it: the smallest n with qⁿ ≤ 0.025. It is 368 for p99 and 3688 for p99.9.
func MinSamples(q float64) int {
	switch {
	case q >= 1 || math.IsNaN(q):
		return math.MaxInt
	case q <= 0:
		return 1
	}
	return max(1, int(math.Ceil(math.Log(1-float64(Final))/math.Log(q))))
}

// FractionAbove estimates the fraction of operations that take longer than threshold seconds. It
// returns the Clopper-Pearson interval (Biometrika 26, 1934) on the effective sample size, that
// size, and the observed fraction. The low end counts the operations that certainly exceed the
// threshold; the high end and observed count those that possibly do (all lost ones). Without
// operations it returns the interval 0 to 1, size 0 and NaN.
//
// The interval cannot account for bursts so rare that no round saw one. docs/methodology.md
// quantifies that.
func FractionAbove(rounds []*Distribution, threshold float64, level Confidence) (fraction Interval, effective, observed float64) {
	above, total := countAbove(rounds, threshold)
	if total == 0 {
		return Interval{0, 1}, 0, math.NaN()
	}
	observed = above / total
	effective, burst := effectiveSize(rounds, threshold)
	certain := 0.0
	for _, d := range rounds {
		if d != nil {
			certain += float64(d.certainlyAbove(threshold))
		}
	}
	return fractionInterval(min(certain, above)/total, observed, burst/total, effective, level), effective, observed
}

// FractionOfTime is FractionAbove for operations that cover the whole time, so that no burst is
// missed. The variance then comes from the differences between successive slices (von Neumann and
// others, Annals of Mathematical Statistics 12, 1941).
func FractionOfTime(rounds []*Distribution, threshold float64, level Confidence) (fraction Interval, effective, observed float64) {
	above, total := countAbove(rounds, threshold)
	if total == 0 {
		return Interval{0, 1}, 0, math.NaN()
	}
	observed = above / total
	all, squares := clusters(rounds, nearestEdge(rounds, threshold), 1), 0.0
	n, prev := 0.0, math.NaN()
	for _, c := range all {
		if c.total == 0 {
			continue
		}
		n++
		if cur := c.above / c.total; math.IsNaN(prev) {
			prev = cur
		} else {
			squares, prev = squares+(cur-prev)*(cur-prev), cur
		}
	}
	effective = n
	if variance := squares / 2 / n / n; observed > 0 && observed < 1 && variance > 0 {
		effective = observed * (1 - observed) / variance
	}
	return fractionInterval(observed, observed, 0, effective, level), effective, observed
}

// fractionInterval returns the interval of a fraction observed between low and high. The upper end
// allows for one more burst, given as a fraction of all operations.
func fractionInterval(low, high, burst, effective float64, level Confidence) Interval {
	return Interval{
		BinomialInterval(low*effective, effective, level).Low,
		BinomialInterval(min(high+burst, 1)*effective, effective, level).High,
	}
}

// BinomialInterval returns the Clopper-Pearson interval for k of n, which need not be integers.
func BinomialInterval(k, n float64, level Confidence) Interval {
	i := Interval{0, 1}
	if k > 0 {
		i.Low = distuv.Beta{Alpha: k, Beta: n - k + 1}.Quantile(1 - float64(level))
	}
	if k < n {
		i.High = distuv.Beta{Alpha: k + 1, Beta: n - k}.Quantile(float64(level))
	}
	return i
}

// QuantileInterval returns the interval of the q-quantile (0 to 1) in seconds, for display. Its
// ends are the observed quantiles at the ends of the fraction's interval. An end with too few
// samples is unbounded.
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
	effective, burst := effectiveSize(rounds, quantile(q))
	fraction := fractionInterval(1-q, 1-q, burst/total, effective, Final)
	i := Interval{quantile(1 - fraction.High), quantile(1 - fraction.Low)}
	if effective < float64(MinSamples(q)) {
		i.High = unbounded.High
	}
	if effective < float64(MinSamples(1-q)) {
		i.Low = 0 // latencies are not negative
	}
	return i
}

// minLogStdDev is the minimum assumed standard deviation of the log rate between rounds: a factor
// of 3, as recorded on shared machines.
var minLogStdDev = math.Log(3)

// MeanLowerBound returns a lower confidence bound on the mean of per-round rates. It works on
// logarithms, because rates vary by factors and a linear interval of a few rounds would reach 0. It
// returns 0 for fewer than two rates, or if one is 0.
func MeanLowerBound(rates []float64, level Confidence) float64 {
	logarithms := make([]float64, len(rates))
	for i, x := range rates {
		logarithms[i] = math.Log(x)
	}
	deviation, err := stats.StandardDeviationSample(logarithms)
	if err != nil || len(rates) < 2 || slices.Min(rates) <= 0 {
		return 0
	}
	return math.Exp(Mean(logarithms) - distuv.UnitNormal.Quantile(float64(level))*max(deviation, minLogStdDev)/math.Sqrt(float64(len(rates))))
}

// MeanInterval returns Student's t interval for the mean of per-round values. It is unbounded for
// fewer than two.
func MeanInterval(values []float64, level Confidence) Interval {
	deviation, err := stats.StandardDeviationSample(values)
	if err != nil || len(values) < 2 {
		return unbounded
	}
	mean, n := Mean(values), float64(len(values))
	half := studentT(n-1, level) * deviation / math.Sqrt(n)
	return Interval{mean - half, mean + half}
}

// PredictionInterval returns the normal prediction interval for one more value (Hahn and Meeker,
// Statistical Intervals, 1991). The level is 99.9% per side, because a run tests many measurements
// at once. It is unbounded for fewer than two values.
func PredictionInterval(values []float64) Interval {
	deviation, err := stats.StandardDeviationSample(values)
	if err != nil || len(values) < 2 {
		return unbounded
	}
	mean, n := Mean(values), float64(len(values))
	half := studentT(n-1, 0.999) * deviation * math.Sqrt(1+1/n)
	return Interval{mean - half, mean + half}
}

// studentT returns the critical value of Student's t distribution with df degrees of freedom.
func studentT(df float64, level Confidence) float64 {
	return distuv.StudentsT{Mu: 0, Sigma: 1, Nu: df}.Quantile(float64(level))
}
