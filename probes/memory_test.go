package probes

import (
	"math/rand/v2"
	"runtime"
	"testing"
	"time"

	"storebench/results/measure"
)

// A round with much in memory takes no more than it said and not far less.
func TestMemoryIsSaid(t *testing.T) {
	states := func(pending int) Probe {
		p := &ConsumerState{Rate: 100, consumerParams: consumerParams{Consumers: 2, Updates: 2, Pending: pending}, streamParams: defaultStreams()}
		p.Streams, p.Concurrency = 1, 1
		return p
	}
	keys := func(keys int) Probe {
		p := &BlockWrite{Mode: "open", Rate: 100, Burst: 1, streamParams: defaultStreams()}
		p.Streams, p.Concurrency, p.MessageSize, p.Keys = 1, 1, 16, keys
		return p
	}
	for what, p := range map[string][2]Probe{
		"messages that wait": {states(0), states(100_000)},
		"keys of a bucket":   {keys(0), keys(25_000)},
	} {
		least, _ := heapOf(t, p[0])
		most, _ := heapOf(t, p[1])
		if took, said := most-least, p[1].Info().Memory; took > said || took < said/10 {
			t.Errorf("%s took %d bytes of memory, said are %d", what, took, said)
		}
	}
}

// Each write of a consumer is of its whole state.
func TestStatesAreWritten(t *testing.T) {
	p := &ConsumerState{Rate: 100, consumerParams: consumerParams{Consumers: 1, Updates: 10, Pending: 10_000}, streamParams: defaultStreams()}
	_, measured := heapOf(t, p)
	writes, written := measured[0].Rounds[0], measured[len(measured)-1].Rounds[0]
	each := *written.Value * writes.Elapsed / float64(writes.Distribution.Count()) / 10_000
	if each < 4 || each > 20 {
		t.Errorf("a write has %v bytes for each message that waits", each)
	}
}

// heapOf runs a round, and returns the largest heap.
func heapOf(t *testing.T, p Probe) (heap int64, measured []measure.Measurement) {
	t.Helper()
	runtime.GC()
	runtime.GC() // what the round before left in a sync.Pool outlives one
	done, largest := make(chan struct{}), make(chan int64)
	go func() {
		var stats runtime.MemStats
		for most := uint64(0); ; {
			runtime.ReadMemStats(&stats)
			most = max(most, stats.HeapInuse)
			select {
			case <-done:
				largest <- int64(most)
				return
			case <-time.After(2 * time.Millisecond):
			}
		}
	}()
	measured, err := p.Run(t.Context(), &Env{Dir: t.TempDir(), Duration: 300 * time.Millisecond, Rand: rand.New(rand.NewPCG(1, 2))})
	close(done)
	heap = <-largest
	if err != nil {
		t.Fatal(err)
	}
	return heap, measured
}
