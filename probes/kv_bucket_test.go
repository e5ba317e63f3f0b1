package probes

import (
	"testing"
	"time"
)

// bucketStream opens a KV bucket with 20 keys and a history of 3.
func bucketStream(t *testing.T, change func(*streamParams)) *streams {
	t.Helper()
	p := defaultStreams()
	p.Streams, p.Concurrency, p.Keys, p.History = 1, 1, 20, 3
	change(&p)
	return openStreams(t, p)
}

func TestBucketHistory(t *testing.T) {
	s := bucketStream(t, func(*streamParams) {})
	const puts = 1000
	for range puts {
		if err := s.storeAndAck(0); err != nil {
			t.Fatal(err)
		}
	}
	state := s.stores[0].State()
	if state.Msgs != 60 || state.LastSeq != puts+60 {
		t.Errorf("Msgs, LastSeq = %d, %d, want 60, %d", state.Msgs, state.LastSeq, puts+60)
	}
	if state.LastSeq-state.FirstSeq+1 == state.Msgs {
		t.Error("no interior deletes: values were removed in order")
	}
}

// A purge keeps the newest value of its key.
func TestBucketPurge(t *testing.T) {
	s := bucketStream(t, func(p *streamParams) { p.PurgeEvery = 1 })
	for range 1000 {
		if err := s.storeAndAck(0); err != nil {
			t.Fatal(err)
		}
	}
	if got := s.stores[0].State().Msgs; got != 20 {
		t.Errorf("Msgs = %d, want one per key", got)
	}
}

// Values expire even if nothing replaces them. The test hangs otherwise.
func TestBucketTTL(t *testing.T) {
	s := bucketStream(t, func(p *streamParams) { p.History, p.TTL = 64, 100*time.Millisecond })
	filled := s.stores[0].State().LastSeq
	for s.stores[0].State().FirstSeq <= filled {
		if err := s.buckets[0].set(s.stores[0], 0, s.payload); err != nil {
			t.Fatal(err)
		}
	}
}
