package probes

import (
	"context"
	"sync/atomic"
	"time"
)

// storeSyncPause is the pause between the syncs of a storeSyncer.
const storeSyncPause = 500 * time.Millisecond

// storeSyncer keeps syncing the volume while a server catches up. A store that fits into the page cache would otherwise be
// copied at the speed of the memory, whereas the kernel holds the copy of a large store to the speed of the volume. A
// single sync at the end would understate that speed, because the volume would be idle during the copy.
type storeSyncer struct {
	received atomic.Uint64 // stream bytes that the server holds; the caller updates it
	written  atomic.Uint64 // the part of received that is known to be on the volume

	finishing chan struct{}
	done      chan struct{}
	err       error // valid once done is closed
}

// startStoreSyncer calls sync again and again in the background, until finish is called, ctx is done or sync fails.
func startStoreSyncer(ctx context.Context, sync func() error) *storeSyncer {
	s := &storeSyncer{finishing: make(chan struct{}), done: make(chan struct{})}
	go func() {
		defer close(s.done)
		s.err = s.run(ctx, sync)
	}()
	return s
}

func (s *storeSyncer) run(ctx context.Context, sync func() error) error {
	for isLast := false; !isLast; {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-s.finishing:
			isLast = true
		case <-time.After(storeSyncPause):
		}
		// A sync covers only what was received before it began.
		received := s.received.Load()
		if err := sync(); err != nil {
			return err
		}
		s.written.Store(received)
	}
	return nil
}

// finish waits until all that has been received is on the volume, or until ctx is done.
func (s *storeSyncer) finish(ctx context.Context) error {
	close(s.finishing)
	select {
	case <-s.done:
		return s.err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// awaitExit waits for the last sync of a storeSyncer whose context is done. It returns ErrAborted if that sync outlasts
// the grace period.
func (s *storeSyncer) awaitExit() error {
	select {
	case <-s.done:
		return nil
	case <-time.After(grace):
		return ErrAborted
	}
}
