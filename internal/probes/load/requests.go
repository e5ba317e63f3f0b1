package load

import (
	"context"
	"time"
)

// RunRequests is Run for the clients of real servers, which publish or get in an open loop. send receives the time at
// which request n was due, so that it can record the latency in its own way.
func RunRequests(ctx context.Context, cfg Config, send func(n int64, due time.Time) error) (Tally, error) {
	awaitStart := cfg.AwaitStart
	if awaitStart == nil {
		awaitStart = time.Now
	}
	var start time.Time
	cfg.AwaitStart = func() time.Time {
		start = awaitStart()
		return start
	}
	return Run(ctx, cfg, func(_ int, n int64) error {
		offset, _ := cfg.Pacer.Due(n) // Run starts only the operations that the pacer schedules
		return send(n, start.Add(offset))
	})
}
