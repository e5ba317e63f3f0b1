package probes

import (
	"slices"
	"testing"
	"time"
)

// The backend has one queue, so each batch waits for all. One volume starts with a larger batch.
func TestVolumesOfOneBackendWriteEqually(t *testing.T) {
	for _, perFile := range []time.Duration{5 * time.Millisecond, 20 * time.Millisecond, 42 * time.Millisecond, time.Second} {
		sizers := slices.Repeat([]batchSizer{newBatchSizer(8, true)}, 3)
		sizers[0].size = 3
		written := make([]int, len(sizers))
		for range 100 {
			batches := make([]int, len(sizers))
			var elapsed time.Duration
			for i := range sizers {
				batches[i] = sizers[i].next()
				written[i] += batches[i]
				elapsed += time.Duration(batches[i]) * perFile
			}
			for i := range sizers {
				sizers[i].adapt(batches[i], elapsed)
			}
		}
		if 100*slices.Max(written) > 105*slices.Min(written) {
			t.Errorf("at %v per file, the volumes wrote %v files", perFile, written)
		}
	}
}
