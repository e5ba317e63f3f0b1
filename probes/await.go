package probes

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"
)

// await calls fn and returns its error. If ctx is done first, await returns the cause and leaves fn running,
// since fn may be blocked on the disk.
func await(ctx context.Context, fn func() error) error {
	done := make(chan error, 1)
	go func() { done <- fn() }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// forEach calls fn(0) to fn(n-1), at most limit at a time, and returns the first error. An error does not
// stop the other calls. If ctx is done, it returns without waiting for the calls in progress, which may be
// blocked on the disk.
func forEach(ctx context.Context, n, limit int, fn func(i int) error) error {
	return await(ctx, func() error {
		var group errgroup.Group
		group.SetLimit(limit)
		for i := range n {
			group.Go(func() error {
				if ctx.Err() != nil {
					return context.Cause(ctx)
				}
				return fn(i)
			})
		}
		return group.Wait()
	})
}

// sleep waits for d. It returns the cause of ctx if ctx is done first.
func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(d):
		return nil
	}
}
