package probes

import (
	"context"
	"errors"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// slowSync returns a sync that takes a fixed time.
func slowSync(d time.Duration) func() error {
	return func() error {
		time.Sleep(d)
		return nil
	}
}

// Bytes that arrive during a sync need another one.
func TestStoreSyncerCoversLateBytes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		s := startStoreSyncer(t.Context(), slowSync(10*time.Second))
		s.received.Store(1)
		time.Sleep(time.Second)
		s.received.Store(2)
		err := s.finish(t.Context())
		if elapsed := time.Since(start); err != nil || s.written.Load() != 2 || elapsed != storeSyncPause+20*time.Second {
			t.Errorf("wrote %d bytes in %v, error %v; want 2 bytes in two syncs", s.written.Load(), elapsed, err)
		}
	})
}

// After a timeout, the bytes in the page cache do not count as written.
func TestStoreSyncerTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeoutCause(t.Context(), time.Minute, errCatchupTimeout)
		defer cancel()
		s := startStoreSyncer(ctx, slowSync(time.Hour))
		s.received.Store(1)
		if err := s.finish(ctx); !errors.Is(err, errCatchupTimeout) || s.written.Load() != 0 {
			t.Errorf("wrote %d bytes, error %v; want none and a timeout", s.written.Load(), err)
		}
		if err := s.awaitExit(); !errors.Is(err, ErrAborted) {
			t.Errorf("awaitExit() = %v while a sync is in flight", err)
		}
		<-s.done
	})
}

func TestStoreSyncerReportsErrors(t *testing.T) {
	s := startStoreSyncer(t.Context(), func() error { return syscall.EIO })
	if err := s.finish(t.Context()); !errors.Is(err, syscall.EIO) {
		t.Errorf("finish() = %v, want EIO", err)
	}
}
