package probes

import (
	"math"
	"time"
)

// batchTime is how long the files that Throughput writes at once should take. A slow volume thus gets one at a time, and
// its queue never looks like a stall.
const batchTime = 250 * time.Millisecond

// batchSizer chooses how many files Throughput writes at once.
//
// A backend divides its throughput among its volumes in proportion to their batches, so volumes that are tested together
// must come to the same size. Otherwise one that is ahead by chance would stay ahead, and the others would look slow.
type batchSizer struct {
	limit    int
	together bool
	size     float64 // the mean number of files
	owed     float64 // the fraction of a file by which the batches so far have fallen short of size
}

func newBatchSizer(limit int, together bool) batchSizer {
	return batchSizer{limit: limit, together: together, size: 1}
}

// next returns the number of files in the next batch.
func (b *batchSizer) next() int {
	files, owed := math.Modf(b.size + b.owed)
	b.owed = owed
	return int(files)
}

// adapt sets the size, given that a batch of some files took elapsed.
func (b *batchSizer) adapt(files int, elapsed time.Duration) {
	growth := batchTime.Seconds() / elapsed.Seconds()
	size := math.Floor(float64(files) * growth)
	if b.together { // all wait equally long for a backend, so the root evens out their sizes
		size = math.Sqrt(b.size) * growth
	}
	b.size = max(1, min(size, float64(b.limit)))
}
