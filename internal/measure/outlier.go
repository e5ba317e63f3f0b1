package measure

import (
	"math"
	"slices"

	"gonum.org/v1/gonum/stat"
)

// LeastForOutliers is how many values it takes to call one of them an outlier.
const LeastForOutliers = 5

// Outliers returns the indexes of the values that do not belong to the others, the furthest
// first: at most a quarter of all. Where all come from one normal distribution it names any
// with a probability of about level; a test shows at most one and a half times that.
//
// It is the generalised extreme Studentised deviate test (Rosner, Technometrics 25, 1983),
// which finds several outliers where one hides another. Values that differ by factors, such
// as latencies, belong on a logarithmic scale.
func Outliers(values []float64, level float64) []int {
	n := len(values)
	if n < LeastForOutliers {
		return nil
	}
	left := make([]int, n)
	for i := range left {
		left[i] = i
	}
	var removed []int
	outliers := 0
	for range max(1, n/4) {
		at, deviate := furthest(values, left)
		removed = append(removed, left[at])
		if deviate > criticalDeviate(len(left), level) {
			outliers = len(removed)
		}
		left = slices.Delete(left, at, at+1)
	}
	return removed[:outliers]
}

// furthest is which of some values lies furthest from their mean, in standard deviations.
func furthest(values []float64, of []int) (at int, deviate float64) {
	var some []float64
	for _, i := range of {
		some = append(some, values[i])
	}
	mean, deviation := stat.MeanStdDev(some, nil)
	for i, x := range some {
		if d := math.Abs(x-mean) / deviation; d > deviate {
			at, deviate = i, d
		}
	}
	return at, deviate
}

// criticalDeviate is what the furthest of n values exceeds by chance with that probability.
func criticalDeviate(n int, level float64) float64 {
	free := float64(n - 2)
	t := studentT(free, Confidence(1-level/float64(2*n)))
	return float64(n-1) * t / math.Sqrt((free+t*t)*float64(n))
}
