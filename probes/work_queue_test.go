package probes

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"storebench/internal/load"
)

// queueStream opens a work queue of 50 messages of 64 KiB, 64 per block.
func queueStream(t *testing.T) *streams {
	t.Helper()
	p := defaultStreams()
	p.Streams, p.Concurrency, p.MessageSize, p.WorkQueue = 1, 1, 64<<10, 50
	return openStreams(t, p)
}

// blockBytes returns the total size of a store's blocks.
func blockBytes(t *testing.T, dir string) (bytes int64) {
	t.Helper()
	blocks, err := filepath.Glob(filepath.Join(dir, "msgs", "*.blk"))
	if err != nil || len(blocks) == 0 {
		t.Fatalf("blocks %v, %v", blocks, err)
	}
	for _, block := range blocks {
		info, err := os.Stat(block)
		if err != nil {
			t.Fatal(err)
		}
		bytes += info.Size()
	}
	return bytes
}

// A queue keeps its length, empty blocks are deleted, and sparse ones are compacted.
func TestWorkQueueRemoves(t *testing.T) {
	s := queueStream(t)
	const messages = 1000
	for range messages {
		if err := s.storeAndAck(0); err != nil {
			t.Fatal(err)
		}
	}
	state := s.stores[0].State()
	if state.Msgs != 50 || state.LastSeq != messages+50 {
		t.Errorf("Msgs, LastSeq = %d, %d, want 50, %d", state.Msgs, state.LastSeq, messages+50)
	}
	if state.LastSeq-state.FirstSeq+1 == state.Msgs {
		t.Error("no interior deletes: messages were removed in order")
	}
	size := blockBytes(t, s.stores[0].Dir())
	if written := int64(messages * 64 << 10); size > written/2 {
		t.Errorf("blocks take %d bytes, want at most half of the %d written", size, written)
	}
	if err := s.stores[0].SyncBlocks(); err != nil {
		t.Fatal(err)
	}
	if after := blockBytes(t, s.stores[0].Dir()); after > size {
		t.Errorf("blocks take %d bytes after a sync, want at most %d", after, size)
	}
}

// In open loop, messages are removed at the rate at which they are stored.
func TestWorkQueueKeepsItsLength(t *testing.T) {
	s := queueStream(t)
	stored, err := s.run(t.Context(), func(int) load.Config {
		return load.Config{Workers: 1, Pacer: load.Open{Rate: 200}, Duration: 200 * time.Millisecond, Grace: time.Minute}
	})
	if err != nil {
		t.Fatal(err)
	}
	if stored[0].Done != 40 || s.removals[0].Done != 40 {
		t.Errorf("%d stored and %d removed, want 40 each", stored[0].Done, s.removals[0].Done)
	}
	if got := s.stores[0].State().Msgs; got != 50 {
		t.Errorf("the queue has %d messages, want 50", got)
	}
}

func TestMidpointPacer(t *testing.T) {
	b := midpointPacer{load.Open{Rate: 10}}
	for n, want := range []time.Duration{50 * time.Millisecond, 150 * time.Millisecond} {
		if at, ok := b.Due(int64(n)); !ok || at != want {
			t.Errorf("Due(%d) = %v, %v, want %v", n, at, ok, want)
		}
	}
}

// With sync=always, the queue is prefilled without fsyncs and then reopened with them.
func TestWorkQueueSyncsAlways(t *testing.T) {
	p := defaultStreams()
	p.Streams, p.Concurrency, p.WorkQueue, p.Sync, p.Cipher = 1, 1, 50, "always", "aes"
	s := openStreams(t, p)
	if !s.stores[0].Config().SyncAlways {
		t.Error("the stream does not sync each message")
	}
	for range 60 {
		if err := s.storeAndAck(0); err != nil {
			t.Fatal(err)
		}
	}
	if state := s.stores[0].State(); state.Msgs != 50 || state.LastSeq != 110 {
		t.Errorf("Msgs, LastSeq = %d, %d, want 50, 110", state.Msgs, state.LastSeq)
	}
}
