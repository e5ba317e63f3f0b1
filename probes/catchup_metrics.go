package probes

import (
	"context"
	"fmt"
	"time"

	"storebench/internal/nats/natscluster"
	"storebench/internal/nats/serverlog"
	"storebench/results/measure"
)

// recordResult records the duration and speed of the catch-up. missed and received are in bytes.
func (c *catchupRound) recordResult(missed, received uint64, done bool) {
	current := singleOpMetric("current", c.start, c.elapsed, c.stats, done)
	speed := float64(received) / c.elapsed.Seconds()
	if !done {
		text := fmt.Sprintf("received %s of %s before the catch-up was stopped", measure.Size(received).Human(), measure.Size(missed).Human())
		if left := float64(missed - min(missed, received)); speed > 0 && left > 0 {
			text += fmt.Sprintf("; the rest would take %v at that rate", time.Duration(left/speed*float64(time.Second)).Round(time.Second))
		}
		current.Warnings = append(current.Warnings, text)
	}
	c.results = append(c.results, current,
		valueMetric("speed", measure.BytesPerSecond, c.start, c.elapsed, c.stats, speed),
		valueMetric("missed", measure.Bytes, c.start, c.elapsed, c.stats, float64(missed)),
		valueMetric("catchups", measure.Count, c.start, c.elapsed, c.stats, float64(c.countCatchups())),
		c.countErrors())
}

// countCatchups counts the catch-ups that the other two servers logged. Up to nats-server 2.12.4,
// the receiver does not log them.
func (c *catchupRound) countCatchups() int {
	return c.cluster.Node(witness).CatchupsDone(c.start) + c.cluster.Node(bystander).CatchupsDone(c.start)
}

// catchupErrors are the log events of a failed catch-up. Most of them make it start over.
var catchupErrors = map[serverlog.Kind]bool{
	serverlog.CatchupFailed: true, serverlog.RaftCatchupFailed: true,
}

// countErrors counts the catchupErrors and attaches their log lines.
func (c *catchupRound) countErrors() measure.Measurement {
	stats, lines := c.stats, 0
	stats.Log = nil
	for _, l := range c.logLines(c.start) {
		if !catchupErrors[l.Kind] {
			continue
		}
		if lines++; lines <= measure.MaxLogLines {
			stats.Log = append(stats.Log, l.logLine())
		}
	}
	return valueMetric("errors", measure.Count, c.start, c.elapsed, stats, float64(lines))
}

// recordReads records how much the leader read to send the received bytes.
func (c *catchupRound) recordReads(read natscluster.Reads, received uint64) {
	if read == (natscluster.Reads{}) || received == 0 {
		return // no I/O statistics, or nothing to relate them to
	}
	read.Files = max(0, read.Files) // it is a difference of two counters, which is about 0 if all was served from memory
	c.results = append(c.results,
		valueMetric("leader_read", measure.Bytes, c.start, c.elapsed, c.stats, float64(read.Files)),
		valueMetric("leader_read_device", measure.Bytes, c.start, c.elapsed, c.stats, float64(read.Device)),
		valueMetric("read_amplification", measure.Count, c.start, c.elapsed, c.stats, float64(read.Files)/float64(received)))
}

// scavengeTime is the time given to the Go runtime to return freed memory. Its background scavenger
// uses 1% of a CPU.
const scavengeTime = 10 * time.Second

// measureSettled records the servers' memory after an idle period, and again after a forced GC.
func (c *catchupRound) measureSettled(ctx context.Context) error {
	if c.SettleTime == 0 || c.timedOut {
		return nil
	}
	if err := sleep(ctx, c.SettleTime-time.Since(c.start.Add(c.elapsed))); err != nil {
		return err
	}
	c.recordMemory("settled")
	for range 2 { // a sync.Pool is emptied by the second GC
		for _, n := range c.cluster.Nodes() {
			if err := n.CollectGarbage(ctx); err != nil {
				return fmt.Errorf("force garbage collection: %w", err)
			}
		}
	}
	if err := sleep(ctx, min(c.SettleTime, scavengeTime)); err != nil {
		return err
	}
	c.recordMemory("released")
	return nil
}

// recordMemory records the current resident memory of each server under metric.
func (c *catchupRound) recordMemory(metric string) {
	for i, n := range c.cluster.Nodes() {
		if bytes := n.Memory().Resident; bytes > 0 {
			m := valueMetric(metric, measure.Bytes, c.start, time.Since(c.start), measure.Context{}, float64(bytes))
			m.Labels = map[string]string{"server": serverNames[i]}
			c.results = append(c.results, m)
		}
	}
}
