package measure

import (
	"math"

	"github.com/montanaflynn/stats"
	"gonum.org/v1/gonum/stat/distuv"
)

// Confidence is the one-sided confidence level of an interval, 0 to 1.
type Confidence float64

// Final is the level of reported intervals: 97.5% per side, or a 95% interval.
const Final Confidence = 0.975

// Interval is a confidence interval in the unit of its statistic. An unknown end is infinite.
type Interval struct{ Low, High float64 }

// unbounded is the interval of a statistic with too little data.
var unbounded = Interval{math.Inf(-1), math.Inf(1)}

// MinSamples returns how many samples the q-quantile (0 to 1, exclusive) needs to have one above it:
// 100 for p99.
func MinSamples(q float64) int64 { return int64(math.Round(1 / (1 - q))) }

// FractionAbove returns the 95% interval of the fraction of operations that take longer than
// threshold seconds. An operation that was abandoned before the threshold counts only for the high
// end.
func (d *Distribution) FractionAbove(threshold float64) Interval {
	total := d.Count() + d.Lost()
	return Interval{
		Low:  binomialInterval(d.CertainlyAbove(threshold), total).Low,
		High: binomialInterval(d.CountAbove(threshold)+d.Lost(), total).High,
	}
}

// binomialInterval returns the 95% Clopper-Pearson interval (Biometrika 26, 1934) for k of n.
func binomialInterval(k, n int64) Interval {
	i := Interval{0, 1}
	if k > 0 {
		i.Low = distuv.Beta{Alpha: float64(k), Beta: float64(n - k + 1)}.Quantile(1 - float64(Final))
	}
	if k < n {
		i.High = distuv.Beta{Alpha: float64(k + 1), Beta: float64(n - k)}.Quantile(float64(Final))
	}
	return i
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
