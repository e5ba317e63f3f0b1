package probes

import (
	"context"
	"runtime"
	"testing"
	"time"

	"storebench/internal/profiles/workload"
	"storebench/internal/testutil/workloadtest"
)

// Info.Memory is an upper bound for the keys of a KV bucket, and within a factor of ten.
func TestDeclaredMemory(t *testing.T) {
	bucket := func(keys int) Probe {
		return &Workload{Emulation: Emulation{Workload: workloadtest.OneGroup(func(g *workload.StreamGroup, _ *workload.Server) {
			g.Rate, g.Count, g.Consumers, g.Size, g.Keys, g.Config.MaxMsgsPerSubject = 100, 1, nil, 16, keys, 1
		})}}
	}
	base, large := peakHeap(t, bucket(1)), bucket(50_000)
	if used, declared := peakHeap(t, large)-base, large.Info().Memory; used > declared || used < declared/10 {
		t.Errorf("used %d bytes of memory, declared %d", used, declared)
	}
}

// peakHeap runs a round and returns the peak heap size.
func peakHeap(t *testing.T, p Probe) int64 {
	t.Helper()
	runtime.GC()
	runtime.GC() // a sync.Pool survives one GC
	ctx, stop := context.WithCancel(t.Context())
	result := make(chan int64, 1)
	go func() {
		var stats runtime.MemStats
		for peak := uint64(0); ; {
			runtime.ReadMemStats(&stats)
			peak = max(peak, stats.HeapInuse)
			select {
			case <-ctx.Done():
				result <- int64(peak)
				return
			case <-time.After(2 * time.Millisecond):
			}
		}
	}()
	runBriefly(t, p)
	stop()
	return <-result
}
