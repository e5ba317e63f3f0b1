package probes

import (
	"os"
	"testing"
	"time"

	"storebench/internal/nats/jsload"
)

// A full stream deletes one old message for each new one, and all of its old blocks but the first are evicted.
func TestEmulationStartsFull(t *testing.T) {
	t.Parallel()
	e := emulateUntilStored(t, OneGroup(func(g *group, _ *server) { g.Rate, g.Count, g.Consumers = 100, 1, nil }), 20)
	s := e.streams[0]
	eventually(t, e, "the deletions", func() bool {
		passed, _ := s.coldBytes()
		deleted := int64(s.store.State().FirstSeq) - 1 - s.steady.Skipped
		return deleted == s.stored.Load() && passed == deleted*s.RecordSize()
	})
	evicted := (s.steady.Prefill-s.steady.Dirty)*s.RecordSize() - s.blockSize
	if got := e.cache.Pages * int64(os.Getpagesize()); e.cache.Unknown == "" && (got < evicted || got > evicted+1<<20) {
		t.Errorf("%d bytes were evicted, want %d", got, evicted)
	}
}

// A volume that is too slow for the prefill gets no pass from a stream that is not cold.
func TestPrefillDeadline(t *testing.T) {
	t.Parallel()
	e := emulateUntilStored(t, OneGroup(func(g *group, _ *server) { g.Rate, g.Count, g.Consumers = 100, 1, nil }), 1)
	late := &prefiller{deadline: time.Now().Add(-time.Second)}
	s := newEmulatedStream(e, jsload.NewLayout(e.workload, "LATE", "late").Streams[0])
	if err := s.fillOld(t.Context(), late); err != nil || late.cache.Cold() {
		t.Errorf("cache %+v, error %v; want one that is not known to be cold", late.cache, err)
	}
}
