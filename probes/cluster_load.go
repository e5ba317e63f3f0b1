package probes

import (
	"context"
	"fmt"

	"github.com/nats-io/nats.go/jetstream"

	"storebench/internal/load"
	"storebench/internal/nats/jsload"
)

// schedDelayHelp is the help text of the cluster probes' _sched_delay metrics.
const schedDelayHelp = "scheduling delay of the load generator, excluded from other metrics (open loop)"

// maxInFlight limits the unacknowledged publishes of an open loop. It allows a lag of 256 in
// each of four stalled streams.
const maxInFlight = 1024

// newPublishClock returns the clock of a publish load. The precise clock sleeps in the kernel and
// holds a P, which the goroutines that read the acknowledgements need.
func newPublishClock() load.Clock { return load.NewTimerClock() }

// openLoop returns a pacer of publishes at the configured message rate.
func (rc *raftCluster) openLoop() load.Pacer { return load.Open{Rate: rc.spec.clients().PublishRate()} }

// connect returns a JetStream client of one server.
func (rc *raftCluster) connect(server int) (jetstream.JetStream, error) {
	nc, err := rc.cluster.Connect(server, false)
	if err != nil {
		return nil, err
	}
	return jetstream.New(nc, jetstream.WithDefaultTimeout(requestTimeout))
}

// consume creates the consumers of w and reads from them over at most the given number of connections,
// to the servers in turn. The clients run in this process, so their memory is not counted as a server's.
func (rc *raftCluster) consume(ctx context.Context, w jsload.Workload, connections int, servers ...int) (*jsload.Consumers, error) {
	c := &jsload.Consumers{}
	for i := range min(w.Consumers, connections) {
		js, err := rc.connect(servers[i%len(servers)])
		if err != nil {
			c.Stop()
			return nil, err
		}
		c.Clients = append(c.Clients, js)
	}
	timeout := jsload.CreateTimeout(w.Consumers)
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, fmt.Errorf("%w after %v", errRequestTimeout, timeout))
	defer cancel()
	if err := c.Start(ctx, w); err != nil {
		c.Stop()
		return nil, err
	}
	return c, nil
}
