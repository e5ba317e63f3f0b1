package probes

import (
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

// consume makes the consumers, which the two servers that are there lead, and begins to
// read.
func (c *catchup) consume(ctx context.Context) (*readers, error) {
	reading, cancel := context.WithCancel(ctx)
	r := &readers{policy: ackPolicies[c.AckPolicy], cancel: cancel}
	for i := range min(c.Consumers, maxConnections) {
		nc, err := c.cluster.Connect([]int{witness, survivor}[i%2], false)
		if err != nil {
			r.stop()
			return nil, err
		}
		r.connections = append(r.connections, nc)
	}
	read := make([]func(context.Context), c.Consumers)
	bounded, done := context.WithTimeoutCause(ctx, c.consumerTime(), fmt.Errorf("%d consumers were not made within %v: ask for fewer", c.Consumers, c.consumerTime()))
	defer done()
	var making errgroup.Group
	making.SetLimit(maxMaking)
	for i := range read {
		making.Go(func() (err error) {
			read[i], err = c.makeConsumer(bounded, r, i)
			return err
		})
	}
	if err := making.Wait(); err != nil {
		r.stop()
		return nil, err
	}
	for _, read := range read {
		r.ended.Go(func() { read(reading) })
	}
	return r, nil
}

var ackPolicies = map[string]jetstream.AckPolicy{
	"explicit": jetstream.AckExplicitPolicy, "all": jetstream.AckAllPolicy, "none": jetstream.AckNonePolicy,
}

// makeConsumer makes a consumer and returns what reads from it until its context ends.
func (c *catchup) makeConsumer(ctx context.Context, r *readers, i int) (read func(context.Context), err error) {
	js, err := jetstream.New(r.connections[i%len(r.connections)], jetstream.WithDefaultTimeout(raftWait))
	if err != nil {
		return nil, err
	}
	config := jetstream.ConsumerConfig{Durable: consumerName(i), AckPolicy: r.policy}
	if c.Delivery == "push" {
		config.DeliverSubject, config.FlowControl, config.IdleHeartbeat = nats.NewInbox(), true, 5*time.Second
	}
	err = untilLed(ctx, func() error {
		if c.Delivery == "push" {
			consumer, err := js.CreateOrUpdatePushConsumer(ctx, c.names[0], config)
			read = func(ctx context.Context) { r.listen(ctx, consumer) }
			return err
		}
		consumer, err := js.CreateOrUpdateConsumer(ctx, c.names[0], config)
		read = func(ctx context.Context) { r.pull(ctx, consumer, c.PullBatch) }
		return err
	})
	if err != nil {
		if ctx.Err() != nil {
			err = context.Cause(ctx)
		}
		return nil, fmt.Errorf("create a consumer: %w", err)
	}
	return read, nil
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

// count is how many messages came so far.
func (r *readers) count() int64 { return r.messages.Load() }

// stop ends the readers. It may be called again.
func (r *readers) stop() {
	r.cancel()
	for _, nc := range r.connections {
		nc.Close()
	}
	r.ended.Wait()
}
