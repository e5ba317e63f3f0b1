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

// readers are the clients of the consumers. They are in this process, so that their
// memory is no server's.
type readers struct {
	policy      jetstream.AckPolicy
	messages    atomic.Int64
	cancel      context.CancelFunc
	ended       sync.WaitGroup
	connections []*nats.Conn
}

const (
	// ackEvery is how many messages one acknowledgement is for with the policy all.
	ackEvery = 100
	// maxConnections is how many the readers share at most, and maxMaking how many
	// consumers are made at once.
	maxConnections, maxMaking = 64, 8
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
func consumeTimeout(n int) time.Duration { return raftWait + time.Duration(n)*500*time.Millisecond }

// consume creates consumers, spread over the streams, and starts reading from them.
func (g *raftGroup) consume(ctx context.Context, cfg consumerConfig) (*readers, error) {
	readCtx, cancel := context.WithCancel(ctx)
	r := &readers{policy: cfg.ackPolicy, cancel: cancel}
	for i := range min(cfg.count, maxConnections) {
		nc, err := g.cluster.Connect(cfg.servers[i%len(cfg.servers)], false)
		if err != nil {
			r.stop()
			return nil, err
		}
		r.connections = append(r.connections, nc)
	}
	timeout := consumeTimeout(cfg.count)
	ctx, done := context.WithTimeoutCause(ctx, timeout, fmt.Errorf("%d consumers were not made within %v: ask for fewer", cfg.count, timeout))
	defer done()
	loops := make([]func(context.Context), cfg.count)
	var group errgroup.Group
	group.SetLimit(maxMaking)
	for i := range loops {
		group.Go(func() (err error) {
			loops[i], err = r.createConsumer(ctx, cfg, g.names[i%len(g.names)], i)
			return err
		})
	}
	if err := group.Wait(); err != nil {
		r.stop()
		return nil, fmt.Errorf("create a consumer: %w", cmp.Or(context.Cause(ctx), err))
	}
	for _, loop := range loops {
		r.ended.Go(func() { loop(readCtx) })
	}
	return r, nil
}

// createConsumer creates consumer i and returns its read loop.
func (r *readers) createConsumer(ctx context.Context, cfg consumerConfig, stream string, i int) (loop func(context.Context), err error) {
	js, err := jetstream.New(r.connections[i%len(r.connections)], jetstream.WithDefaultTimeout(raftWait))
	if err != nil {
		return nil, err
	}
	config := jetstream.ConsumerConfig{Durable: consumerName(i), AckPolicy: cfg.ackPolicy, DeliverPolicy: cfg.deliverPolicy}
	if cfg.push {
		config.DeliverSubject, config.FlowControl, config.IdleHeartbeat = nats.NewInbox(), true, 5*time.Second
	}
	err = untilLed(ctx, func() error {
		if cfg.push {
			consumer, err := js.CreateOrUpdatePushConsumer(ctx, stream, config)
			loop = func(ctx context.Context) { r.listen(ctx, consumer) }
			return err
		}
		consumer, err := js.CreateOrUpdateConsumer(ctx, stream, config)
		loop = func(ctx context.Context) { r.pull(ctx, consumer, cfg.pullBatch) }
		return err
	})
	return loop, err
}

// pull asks for so many messages at a time until ctx ends. While the consumer has no
// leader it gets nothing, which its rate shows.
func (r *readers) pull(ctx context.Context, consumer jetstream.Consumer, batch int) {
	for taken := 0; ctx.Err() == nil; {
		messages, err := consumer.Fetch(batch, jetstream.FetchMaxWait(time.Second))
		if err != nil {
			_ = wait(ctx, 100*time.Millisecond) // the loop ends with ctx
			continue
		}
		for m := range messages.Messages() {
			taken++
			r.take(m, taken)
		}
	}
}

// listen takes what the server sends until ctx ends.
func (r *readers) listen(ctx context.Context, consumer jetstream.PushConsumer) {
	taken := 0
	subscription, err := consumer.Consume(func(m jetstream.Msg) {
		taken++
		r.take(m, taken)
	})
	if err != nil { // the connection has ended
		return
	}
	<-ctx.Done()
	subscription.Stop()
}

// take acknowledges a consumer's so manieth message as the policy asks. What is not
// acknowledged comes again.
func (r *readers) take(m jetstream.Msg, number int) {
	if r.policy == jetstream.AckExplicitPolicy || r.policy == jetstream.AckAllPolicy && number%ackEvery == 0 {
		_ = m.Ack()
	}
	r.messages.Add(1)
}

// stop ends the readers. It may be called again.
func (r *readers) stop() {
	r.cancel()
	for _, nc := range r.connections {
		nc.Close()
	}
	r.ended.Wait()
}
