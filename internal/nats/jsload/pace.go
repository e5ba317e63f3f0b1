package jsload

// This file keeps the consumers of old messages to their Pace. They follow a fixed schedule, and so make up for a pause.

import (
	"sync/atomic"
	"time"

	"storebench/internal/text/units"
)

// schedule is the progress of a consumer with a pace.
type schedule struct {
	rate     float64 // messages per second
	received atomic.Int64
}

// scheduleOf returns a new schedule for a consumer, or nil if it has no pace.
func (c *Consumers) scheduleOf(s *Stream, reader Consumer) *schedule {
	if c.Pace == nil || c.Pace(s, reader) == 0 {
		return nil
	}
	pace := &schedule{rate: c.Pace(s, reader) / float64(s.audiences[reader.Audience].partitions)}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.schedules[reader.Name] = pace
	return pace
}

func (s *schedule) batchSize() int {
	const batchesPerSecond = 10
	return 1 + int(s.rate/batchesPerSecond)
}

// count notes a delivery. s may be nil.
func (s *schedule) count() {
	if s != nil {
		s.received.Add(1)
	}
}

// StartPacing lets the consumers that have a Pace begin. Call it once, after Start.
func (c *Consumers) StartPacing() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.paceStart = time.Now()
	close(c.pacing)
}

// awaitTurn waits until the next message of a consumer is due, which without a schedule is at once. It returns false after Stop.
func (c *Consumers) awaitTurn(s *schedule) bool {
	if s == nil {
		return c.reading.Err() == nil
	}
	select {
	case <-c.pacing:
	case <-c.reading.Done():
		return false
	}
	due := c.paceStart.Add(units.FromSeconds(float64(s.received.Load()) / s.rate))
	select {
	case <-time.After(time.Until(due)):
	case <-c.reading.Done():
	}
	return c.reading.Err() == nil
}

// Overdue returns the messages that each consumer with a Pace should have received some seconds ago, by its name.
func (c *Consumers) Overdue() map[string]int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	overdue := map[string]int64{}
	if c.paceStart.IsZero() {
		return overdue
	}
	elapsed := time.Since(c.paceStart) - PublishTimeout
	for name, s := range c.schedules {
		overdue[name] = max(0, int64(s.rate*elapsed.Seconds())-s.received.Load())
	}
	return overdue
}
