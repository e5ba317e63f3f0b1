package probes

import (
	"context"
	"fmt"
	"time"

	"storebench/internal/nats/jsload"
	"storebench/internal/probes/activity"
	"storebench/internal/probes/load"
)

// maxInFlight limits the unacknowledged publishes of an open loop. It allows a lag of 256 in
// each of four stalled streams.
const maxInFlight = 1024

// openLoop returns the configuration of a load that publishes to a group at its rate.
func (rc *raftCluster) openLoop(group int, warmup, duration time.Duration) load.Config {
	g := rc.spec.Streams[group]
	return load.Config{
		Workers:  max(1, maxInFlight/len(rc.spec.Streams)),
		Pacer:    load.Open{Rate: g.PublishRate()},
		Warmup:   warmup,
		Duration: duration,
		Grace:    grace,
		Counter:  rc.env.Meter.Counter(activity.Messages, g.BatchSize()),
	}
}

// startConsumers creates the layout's consumers, and starts c reading from them. It opens up to
// maxConnections, which go to the given servers in turn. The clients run in this process, so their memory is
// not counted as a server's. raftCluster.close stops them.
func (rc *raftCluster) startConsumers(
	ctx context.Context, c *jsload.Consumers, maxConnections int, servers ...int,
) error {
	rc.consumers = c
	count := rc.spec.ConsumerCount()
	for i := range min(count, maxConnections) {
		js, err := rc.cluster.JetStream(servers[i%len(servers)], requestTimeout)
		if err != nil {
			return err
		}
		c.Clients = append(c.Clients, js)
	}
	timeout := jsload.CreateTimeout(count)
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, fmt.Errorf("%w after %v", errRequestTimeout, timeout))
	defer cancel()
	return c.Start(ctx, rc.layout)
}

// publishWarnings returns the caveats for the result of a publish load. It resets the count of failed
// deletes.
func (rc *raftCluster) publishWarnings(out load.Tally) (warnings []string) {
	if rc.spec.WaitsForFsync() && rc.spec.Replicated() {
		warnings = append(warnings, "the followers stored in memory; with three such volumes, "+
			"a publish also waits for a follower's fsync and takes about twice as long")
	}
	if out.FirstError != nil {
		warnings = append(warnings,
			fmt.Sprintf("%d of %d publishes failed; first error: %v", out.Failed, out.Done+out.Failed, out.FirstError))
	}
	if failed := rc.publisher.FailedErases.Swap(0); failed > 0 {
		warnings = append(warnings,
			fmt.Sprintf("%d erasing deletes got no response within %v", failed, jsload.PublishTimeout))
	}
	return warnings
}
