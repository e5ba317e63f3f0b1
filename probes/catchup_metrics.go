package probes

import (
	"context"
	"fmt"
	"time"

	"storebench/internal/nats/natscluster"
	"storebench/internal/nats/serverlog"
	"storebench/results/measure"
)

// tell records how the catch-up went.
func (c *catchup) tell(missed, caught uint64, done bool) {
	current := once("current", c.began, c.took, c.around, done)
	speed := float64(caught) / c.took.Seconds()
	if !done {
		text := fmt.Sprintf("%s of %s had come when the catch-up ended", measure.Size(caught).Human(), measure.Size(missed).Human())
		if left := float64(missed - min(missed, caught)); speed > 0 && left > 0 {
			text += fmt.Sprintf("; at that speed the rest takes %v", time.Duration(left/speed*float64(time.Second)).Round(time.Second))
		}
		current.Warnings = append(current.Warnings, text)
	}
	c.found = append(c.found, current,
		single("speed", measure.BytesPerSecond, c.began, c.took, c.around, speed),
		single("missed", measure.Bytes, c.began, c.took, c.around, float64(missed)),
		single("catchups", measure.Count, c.began, c.took, c.around, float64(c.catchups())),
		c.errors())
}

// catchups is how often the server was given what it missed, as those that gave it say:
// nats-server up to 2.12.4 does not say so of itself.
func (c *catchup) catchups() int {
	return c.cluster.Node(witness).CatchupsDone(c.began) + c.cluster.Node(survivor).CatchupsDone(c.began)
}

// catchupErrors are the lines that say that a catch-up did not go as it should. After
// most of them it begins again.
var catchupErrors = map[serverlog.Kind]bool{
	serverlog.CatchupStalled: true, serverlog.CatchupAborted: true, serverlog.CatchupFailed: true, serverlog.RaftCatchupFailed: true, serverlog.StreamReset: true,
}

// errors counts those lines, and has them beside it.
func (c *catchup) errors() measure.Measurement {
	around, lines := c.around, 0
	around.Log = nil
	for _, l := range c.logLines(c.began) {
		if !catchupErrors[l.Kind] {
			continue
		}
		if lines++; lines <= measure.MaxLog {
			around.Log = append(around.Log, l.told())
		}
	}
	return single("errors", measure.Count, c.began, c.took, around, float64(lines))
}

// tellReads records what the leader read while the other server got so many bytes.
func (c *catchup) tellReads(read natscluster.Reads, caught uint64) {
	if read.Files <= 0 || caught == 0 {
		return // unknown here, or it had all in memory
	}
	c.found = append(c.found,
		single("leader_read", measure.Bytes, c.began, c.took, c.around, float64(read.Files)),
		single("leader_read_device", measure.Bytes, c.began, c.took, c.around, float64(read.Device)),
		single("read_amplification", measure.Count, c.began, c.took, c.around, float64(read.Files)/float64(caught)))
}

// releaseTime is how long Go's runtime has to give memory back that was freed. It does so in
// the background, with a hundredth of a processor.
const releaseTime = 10 * time.Second

// settle waits without load, and records what memory the servers have kept, and what they
// keep once they were made to collect their garbage.
func (c *catchup) settle(ctx context.Context) error {
	if c.Settle == 0 || c.behind {
		return nil
	}
	if err := wait(ctx, c.Settle-time.Since(c.began.Add(c.took))); err != nil {
		return err
	}
	c.tellMemory("settled")
	for range 2 { // a pool gives up what it holds in the second collection
		for _, n := range c.cluster.Nodes() {
			if err := n.CollectGarbage(ctx); err != nil {
				return fmt.Errorf("have a server collect its garbage: %w", err)
			}
		}
	}
	if err := wait(ctx, min(c.Settle, releaseTime)); err != nil {
		return err
	}
	c.tellMemory("released")
	return nil
}

// tellMemory records the memory that each server has now.
func (c *catchup) tellMemory(metric string) {
	for i, n := range c.cluster.Nodes() {
		if bytes := n.Memory().Resident; bytes > 0 {
			m := single(metric, measure.Bytes, c.began, time.Since(c.began), measure.Context{}, float64(bytes))
			m.Labels = map[string]string{"server": serverNames[i]}
			c.found = append(c.found, m)
		}
	}
}
