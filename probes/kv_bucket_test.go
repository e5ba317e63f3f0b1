package probes

import (
	"testing"
	"time"
)

// bucketStream is a KV bucket with 3 values of each of 20 keys.
func bucketStream(t *testing.T, change func(*streamParams)) *streams {
	t.Helper()
	p := defaultStreams()
	p.Streams, p.Concurrency, p.Keys, p.History = 1, 1, 20, 3
	change(&p)
	return openStreams(t, p)
}

// A bucket keeps the newest values of every key, whichever of its messages they are.
func TestBucketKeepsItsHistory(t *testing.T) {
	s := bucketStream(t, func(*streamParams) {})
	const turns = 1000
	for range turns {
		if err := s.turn(0); err != nil {
			t.Fatal(err)
		}
	}
	state := s.stores[0].State()
	if state.Msgs != 60 || state.LastSeq != turns+60 {
		t.Errorf("the bucket has %d values, the last is %d; want 60 and %d", state.Msgs, state.LastSeq, turns+60)
	}
	if state.LastSeq-state.FirstSeq+1 == state.Msgs {
		t.Error("the bucket has no hole: its values went in order")
	}
}

// A purge leaves the newest value of its key.
func TestBucketIsPurged(t *testing.T) {
	s := bucketStream(t, func(p *streamParams) { p.PurgeEvery = 1 })
	for range 1000 {
		if err := s.turn(0); err != nil {
			t.Fatal(err)
		}
	}
	if got := s.stores[0].State().Msgs; got != 20 {
		t.Errorf("the bucket has %d values, want one of each key", got)
	}
}

// Values that are too old go, also those that no newer one replaces. Without that the
// test does not end.
func TestBucketForgets(t *testing.T) {
	s := bucketStream(t, func(p *streamParams) { p.History, p.TTL = 64, 100*time.Millisecond })
	filled := s.stores[0].State().LastSeq
	for s.stores[0].State().FirstSeq <= filled {
		if err := s.buckets[0].set(s.stores[0], 0, s.payload); err != nil {
			t.Fatal(err)
		}
	}
}
