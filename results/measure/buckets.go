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

func fineIndex(nanos int64) int { return logLinear(nanos, fineBits) }

func fineFloor(index int) int64 { return logLinearFloor(index, fineBits) }

func logLinear(nanos int64, perOctave int) int {
	shift := max(bits.Len64(uint64(nanos))-(perOctave+1), 0)
	return shift<<perOctave + int(nanos>>shift)
}

func logLinearFloor(index, perOctave int) int64 {
	shift := max(index>>perOctave-1, 0)
	return int64(index-shift<<perOctave) << shift
}
