package storedir

import (
	"errors"
	"io"
	"slices"
	"time"
)

// Slowdown holds the median latencies of the first and the last 20 block reads that reached the
// device. Verification stops when the last is both twice the first and 10 ms above it, so that it
// does not starve a running server.
type Slowdown struct {
	Initial time.Duration `json:"initial_latency"`
	Final   time.Duration `json:"final_latency"`
}

const (
	// blockReadSize is the size of one read. Readahead is disabled, so that each read measures the device.
	blockReadSize = 128 << 10
	// cachedLatency is the latency below which a read is assumed to hit the page cache.
	cachedLatency = 100 * time.Microsecond
	latencyWindow = 20
	// minSlowdown exceeds the variation of a healthy disk, and is the latency budget of a replicated write.
	minSlowdown = 10 * time.Millisecond
)

var errSlowdown = errors.New("reads became slow")

// latencyMonitor compares the latest reads with the first ones.
type latencyMonitor struct {
	initial time.Duration // zero until the first window is full
	window  []time.Duration
}

// observe adds the latency of a read, and returns nil unless reads have become slow.
func (m *latencyMonitor) observe(latency time.Duration) *Slowdown {
	if latency < cachedLatency {
		return nil
	}
	if m.window = append(m.window, latency); len(m.window) < latencyWindow {
		return nil
	}
	m.window = m.window[len(m.window)-latencyWindow:]
	median := slices.Sorted(slices.Values(m.window))[latencyWindow/2]
	if m.initial == 0 {
		m.initial, m.window = median, nil
	} else if median > max(2*m.initial, m.initial+minSlowdown) {
		return &Slowdown{m.initial, median}
	}
	return nil
}

// throttledReader enforces Options.MaxRead, and fails with errSlowdown when reads become slow.
type throttledReader struct {
	*reader
	in io.Reader
}

func (t throttledReader) Read(p []byte) (int, error) {
	if err := t.ctx.Err(); err != nil {
		return 0, err
	}
	deep, rate, limit := t.store.Deep, t.opts.MaxRead, blockReadSize
	if deep.Slowdown != nil {
		return 0, errSlowdown
	}
	if rate > 0 {
		limit = int(min(rate, blockReadSize)) // keeps each pause under a second
	}
	start := time.Now()
	n, err := t.in.Read(p[:min(len(p), limit)])
	if n > 0 {
		deep.Slowdown = t.latency.observe(time.Since(start))
	}
	t.blockBytes += int64(n)
	t.progress()
	if rate > 0 {
		due := t.store.ReadAt.Add(time.Duration(float64(t.blockBytes) / float64(rate) * float64(time.Second)))
		select {
		case <-time.After(time.Until(due)):
		case <-t.ctx.Done():
		}
	}
	return n, err
}
