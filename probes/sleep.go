package probes

import (
	"context"
	"time"
)

// sleep waits for d. It returns the cause of ctx if ctx is done first.
func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(d):
		return nil
	}
}
