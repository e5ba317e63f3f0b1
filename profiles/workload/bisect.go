package workload

import (
	"math"
)

// The range of the times that the model searches, in seconds.
const shortestTime, longestTime = 1e-9, 1e15

// Bisect returns the lowest x between low and high from which holds is true, to six digits, or high if there is
// none. Both bounds must be positive.
func Bisect(low, high float64, holds func(x float64) bool) float64 {
	const precision = 1e-6
	for high > low*(1+precision) {
		middle := math.Sqrt(low * high)
		if holds(middle) {
			high = middle
		} else {
			low = middle
		}
	}
	return high
}
