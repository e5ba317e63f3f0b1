package measure

import "math/bits"

// Both histograms are log-linear, with 1 ns buckets in the first two octaves. The coarse one of a
// time slice has 8 buckets per octave, a resolution of 6 to 12%. The fine one of a shard has 1024,
// which are the bins of an HDR histogram with 3 significant figures.
const (
	coarseBits    = 3
	coarseBuckets = 320
	fineBits      = 10
	fineBuckets   = 33 << fineBits // up to maxLatency
)

// coarseIndex returns the bucket of a latency of 0 to maxLatency nanoseconds.
func coarseIndex(nanos int64) int { return logLinear(nanos, coarseBits) }

// coarseFloor returns the lowest latency of a bucket in nanoseconds.
func coarseFloor(index int) int64 { return logLinearFloor(index, coarseBits) }

// fineIndex returns the fine bucket of a latency in nanoseconds.
func fineIndex(nanos int64) int { return logLinear(nanos, fineBits) }

// fineFloor returns the lowest latency of a fine bucket in nanoseconds.
func fineFloor(index int) int64 { return logLinearFloor(index, fineBits) }

// logLinear returns the bucket of nanos in a histogram with 2^octaveBits buckets per octave.
func logLinear(nanos int64, octaveBits int) int {
	shift := max(bits.Len64(uint64(nanos))-(octaveBits+1), 0)
	return shift<<octaveBits + int(nanos>>shift)
}

// logLinearFloor is the inverse of logLinear: it returns the lowest value of a bucket.
func logLinearFloor(index, octaveBits int) int64 {
	shift := max(index>>octaveBits-1, 0)
	return int64(index-shift<<octaveBits) << shift
}
