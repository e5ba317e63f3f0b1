package load

import (
	"context"
	"math"
	"time"
)

// Forever calls send rate times per second until ctx is done, even if every call takes until its timeout. It measures nothing.
func Forever(ctx context.Context, rate float64, timeout time.Duration, send func(n int64, due time.Time)) {
	const (
		maxInFlight = 16384
		forever     = 24 * time.Hour
	)
	if rate == 0 {
		return
	}
	workers := min(maxInFlight, 1+math.Ceil(rate*timeout.Seconds()))
	config := Config{Workers: int(workers), Pacer: Open{Rate: rate}, Duration: forever, CountOnly: true}
	// The only error is that ctx has ended.
	_, _ = RunRequests(ctx, config, func(n int64, due time.Time) error {
		send(n, due)
		return nil // a worker would stop after repeated errors
	})
}
