package probes

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/errgroup"
)

// consumerClients read from consumers. They run in this process, so their memory is not counted as
// a server's.
type consumerClients struct {
	ackEvery    int
	messages    atomic.Int64
	cancel      context.CancelFunc
	wg          sync.WaitGroup
	connections []*nats.Conn
}

const maxConcurrentCreates = 8

// consumerConfig describes the consumers that consume creates.
type consumerConfig struct {
	count       int
	settings    jetstream.ConsumerConfig // without name, filter and delivery subject
	filtered    bool                     // each consumer reads its partition of the stream's routing
	connections int                      // at most
	servers     []int                    // the clients connect to these in turn
	ackEvery    int                      // messages per acknowledgement; 0: none
	pullBatch   int                      // messages per pull request; 0: push consumers
}

// workloadConsumers describes the consumers of the cluster's workload. Push consumers need the least
// CPU.
func (rc *raftCluster) workloadConsumers() consumerConfig {
	s := rc.spec
	cfg := consumerConfig{
		count: s.Consumers, filtered: true, connections: 1, servers: []int{witness},
		settings: jetstream.ConsumerConfig{AckPolicy: ackPolicies[s.AckPolicy], MemoryStorage: s.ConsumerStorage == "memory", Replicas: s.ConsumerReplicas},
	}
	if s.AckPolicy != "none" {
		cfg.ackEvery = 1
	}
	return cfg
}

var ackPolicies = map[string]jetstream.AckPolicy{
	"explicit": jetstream.AckExplicitPolicy, "all": jetstream.AckAllPolicy, "none": jetstream.AckNonePolicy,
}

// consumeTimeout is the time allowed to create n consumers.
func consumeTimeout(n int) time.Duration {
	return requestTimeout + time.Duration(n)*500*time.Millisecond
}

// consume creates consumers, spread over the streams, and starts reading from them.
func (rc *raftCluster) consume(ctx context.Context, cfg consumerConfig) (*consumerClients, error) {
	readCtx, cancel := context.WithCancel(ctx)
	c := &consumerClients{ackEvery: cfg.ackEvery, cancel: cancel}
	for i := range min(cfg.count, cfg.connections) {
		nc, err := rc.cluster.Connect(cfg.servers[i%len(cfg.servers)], false)
		if err != nil {
			c.stop()
			return nil, err
		}
		c.connections = append(c.connections, nc)
	}
	timeout := consumeTimeout(cfg.count)
	ctx, done := context.WithTimeoutCause(ctx, timeout, fmt.Errorf("%w after %v", errRequestTimeout, timeout))
	defer done()
	loops := make([]func(context.Context), cfg.count)
	var group errgroup.Group
	group.SetLimit(maxConcurrentCreates)
	for i := range loops {
		group.Go(func() (err error) {
			stream, config := i%len(rc.names), cfg.settings
			config.Durable = consumerName(i)
			if cfg.filtered {
				config.FilterSubject, _ = rc.routes[stream].filter(i / len(rc.names))
			}
			loops[i], err = c.createConsumer(ctx, c.connections[i%len(c.connections)], rc.names[stream], config, cfg.pullBatch)
			return err
		})
	}
	if err := group.Wait(); err != nil {
		c.stop()
		return nil, fmt.Errorf("create %d consumers: %w", cfg.count, cmp.Or(context.Cause(ctx), err))
	}
	for _, loop := range loops {
		c.wg.Go(func() { loop(readCtx) })
	}
	return c, nil
}

// createConsumer creates a consumer and returns its read loop. It is a push consumer if pullBatch
// is 0.
func (c *consumerClients) createConsumer(ctx context.Context, nc *nats.Conn, stream string, config jetstream.ConsumerConfig, pullBatch int) (loop func(context.Context), err error) {
	js, err := jetstream.New(nc, jetstream.WithDefaultTimeout(requestTimeout))
	if err != nil {
		return nil, err
	}
	if pullBatch == 0 {
		config.DeliverSubject, config.FlowControl, config.IdleHeartbeat = nats.NewInbox(), true, 5*time.Second
	}
	err = retryUntilLeader(ctx, func() error {
		if pullBatch == 0 {
			consumer, err := js.CreateOrUpdatePushConsumer(ctx, stream, config)
			loop = func(ctx context.Context) { c.push(ctx, consumer) }
			return err
		}
		consumer, err := js.CreateOrUpdateConsumer(ctx, stream, config)
		loop = func(ctx context.Context) { c.pull(ctx, consumer, pullBatch) }
		return err
	})
	return loop, err
}

// pull fetches batches until ctx is done. While the consumer has no leader it receives nothing,
// which lowers the measured rate.
func (c *consumerClients) pull(ctx context.Context, consumer jetstream.Consumer, batch int) {
	for received := 0; ctx.Err() == nil; {
		messages, err := consumer.Fetch(batch, jetstream.FetchMaxWait(time.Second))
		if err != nil {
			_ = sleep(ctx, 100*time.Millisecond) // the loop checks ctx
			continue
		}
		for m := range messages.Messages() {
			received++
			c.ack(m, received)
		}
	}
}

// push receives messages until ctx is done.
func (c *consumerClients) push(ctx context.Context, consumer jetstream.PushConsumer) {
	received := 0
	subscription, err := consumer.Consume(func(m jetstream.Msg) {
		received++
		c.ack(m, received)
	})
	if err != nil { // the connection is closed
		return
	}
	<-ctx.Done()
	subscription.Stop()
}

// ack counts a consumer's message, numbered from 1, and acknowledges it as the policy requires. A
// failed acknowledgement only causes a redelivery.
func (c *consumerClients) ack(m jetstream.Msg, number int) {
	if c.ackEvery > 0 && number%c.ackEvery == 0 {
		_ = m.Ack()
	}
	c.messages.Add(1)
}

// stop closes the clients and waits for them. It is idempotent.
func (c *consumerClients) stop() {
	c.cancel()
	for _, nc := range c.connections {
		nc.Close()
	}
	c.wg.Wait()
}
