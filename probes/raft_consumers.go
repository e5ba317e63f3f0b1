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
	policy      jetstream.AckPolicy
	messages    atomic.Int64
	cancel      context.CancelFunc
	wg          sync.WaitGroup
	connections []*nats.Conn
}

const (
	// ackEvery is the number of messages per acknowledgement with ack-policy=all.
	ackEvery                             = 100
	maxConnections, maxConcurrentCreates = 64, 8
)

// consumerConfig describes the consumers that consume creates.
type consumerConfig struct {
	count         int
	servers       []int // the clients connect to these in turn
	ackPolicy     jetstream.AckPolicy
	deliverPolicy jetstream.DeliverPolicy
	push          bool
	pullBatch     int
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
	c := &consumerClients{policy: cfg.ackPolicy, cancel: cancel}
	for i := range min(cfg.count, maxConnections) {
		nc, err := rc.cluster.Connect(cfg.servers[i%len(cfg.servers)], false)
		if err != nil {
			c.stop()
			return nil, err
		}
		c.connections = append(c.connections, nc)
	}
	timeout := consumeTimeout(cfg.count)
	ctx, done := context.WithTimeoutCause(ctx, timeout, fmt.Errorf("creating %d consumers timed out after %v; reduce consumers", cfg.count, timeout))
	defer done()
	loops := make([]func(context.Context), cfg.count)
	var group errgroup.Group
	group.SetLimit(maxConcurrentCreates)
	for i := range loops {
		group.Go(func() (err error) {
			loops[i], err = c.createConsumer(ctx, cfg, rc.names[i%len(rc.names)], i)
			return err
		})
	}
	if err := group.Wait(); err != nil {
		c.stop()
		return nil, fmt.Errorf("create a consumer: %w", cmp.Or(context.Cause(ctx), err))
	}
	for _, loop := range loops {
		c.wg.Go(func() { loop(readCtx) })
	}
	return c, nil
}

// createConsumer creates consumer i and returns its read loop.
func (c *consumerClients) createConsumer(ctx context.Context, cfg consumerConfig, stream string, i int) (loop func(context.Context), err error) {
	js, err := jetstream.New(c.connections[i%len(c.connections)], jetstream.WithDefaultTimeout(requestTimeout))
	if err != nil {
		return nil, err
	}
	config := jetstream.ConsumerConfig{Durable: consumerName(i), AckPolicy: cfg.ackPolicy, DeliverPolicy: cfg.deliverPolicy}
	if cfg.push {
		config.DeliverSubject, config.FlowControl, config.IdleHeartbeat = nats.NewInbox(), true, 5*time.Second
	}
	err = retryUntilLeader(ctx, func() error {
		if cfg.push {
			consumer, err := js.CreateOrUpdatePushConsumer(ctx, stream, config)
			loop = func(ctx context.Context) { c.push(ctx, consumer) }
			return err
		}
		consumer, err := js.CreateOrUpdateConsumer(ctx, stream, config)
		loop = func(ctx context.Context) { c.pull(ctx, consumer, cfg.pullBatch) }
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
	if c.policy == jetstream.AckExplicitPolicy || c.policy == jetstream.AckAllPolicy && number%ackEvery == 0 {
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
