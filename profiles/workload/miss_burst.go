package workload

// Real gets miss the cache at random, so their block loads queue at times, well below the volume's throughput. The
// publishes of a stream wait until its queue of gets is empty. This file models the burst of misses that causes the
// longest such pause.

import "math"

// missBurstDeviations is the excess of misses in a burst, in standard deviations. With 3, the acks of real servers
// took up to 2.5 times the pause of the burst, but the thresholds on block writes allow only for a factor of 2.
// docs/validation/demand.md has the runs.
const missBurstDeviations = 4

// BurstMisses returns how many of the first gets of a burst miss the cache, given the mean share of misses from 0 to 1.
// The count of independent misses has a binomial distribution.
func BurstMisses(gets, missRatio float64) float64 {
	mean := gets * missRatio
	deviation := math.Sqrt(mean * (1 - missRatio))
	return min(gets, mean+missBurstDeviations*deviation)
}

// MissBurstBytes returns the most bytes that the gets of one stream read from the volume in a burst of some seconds. It
// is 0 if no get misses the cache.
func (w Workload) MissBurstBytes(seconds float64) (bytes float64) {
	for i, reads := range w.RandomReads() {
		gets := seconds * reads.Gets / float64(w.Streams[i].Count)
		bytes = max(bytes, BurstMisses(gets, reads.MissRatio)*reads.BlockBytes)
	}
	return bytes
}

// HasUncachedGets reports whether any get reads from the volume once the page cache is warm.
func (w Workload) HasUncachedGets() bool { return w.MissBurstBytes(1) > 0 }
