package probes

import (
	"context"
	"math/rand/v2"
	"runtime"
	"testing"
	"time"

	"storebench/results/measure"
)

// Info.Memory is an upper bound, and within a factor of ten.
func TestDeclaredMemory(t *testing.T) {
	states := func(pending int) Probe {
		p := &ConsumerState{Rate: 100, Parts: "together", consumerParams: consumerParams{Consumers: 2, Updates: 2, Pending: pending}, streamParams: defaultStreams()}
		p.Streams, p.Concurrency = 1, 1
		return p
	}
	keys := func(keys int) Probe {
		p := &BlockWrite{Mode: "open", Rate: 100, Burst: 1, streamParams: defaultStreams()}
		p.Streams, p.Concurrency, p.MessageSize, p.Keys = 1, 1, 16, keys
		return p
	}
	for what, p := range map[string][2]Probe{
		"pending messages": {states(0), states(100_000)},
		"KV keys":          {keys(0), keys(25_000)},
	} {
		base, peak := peakHeap(t, p[0]), peakHeap(t, p[1])
		if used, declared := peak-base, p[1].Info().Memory; used > declared || used < declared/10 {
			t.Errorf("%s used %d bytes of memory, declared %d", what, used, declared)
		}
	}
}

// Each write contains the consumer's whole state.
func TestConsumerStateSize(t *testing.T) {
	t.Parallel()
	p := &ConsumerState{Rate: 100, Parts: "together", consumerParams: consumerParams{Consumers: 1, Updates: 10, Pending: 10_000}, streamParams: defaultStreams()}
	measured := runBriefly(t, p)
	writes, written := measured[0].Rounds[0], measured[len(measured)-1].Rounds[0]
	each := *written.Value * writes.Elapsed / float64(writes.Distribution.Count()) / 10_000
	if each < 4 || each > 20 {
		t.Errorf("state size = %v bytes per pending message, want 4 to 20", each)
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

// runBriefly runs a 300 ms round, which must succeed.
func runBriefly(t *testing.T, p Probe) []measure.Measurement {
	t.Helper()
	measured, err := p.Run(t.Context(), &Env{Dir: t.TempDir(), Duration: 300 * time.Millisecond, Rand: rand.New(rand.NewPCG(1, 2))})
	if err != nil {
		t.Fatal(err)
	}
	return measured
}
