package jsload

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/errgroup"
)

// Consumers are the clients that read the consumers of a workload. Set the fields, then call Start.
type Consumers struct {
	// Clients are used in turn: consumer i uses number i%len(Clients). Stop closes their connections.
	Clients []jetstream.JetStream
	// Concurrency is how many consumers are created at a time; 0 is 8.
	Concurrency int
	// Observe, if set, is called for the first delivery of each message to each consumer.
	Observe func(consumer int, payload []byte)
	// Delivered counts those deliveries.
	Delivered atomic.Int64
	// Rejected, if set, is called with the server's reason for each pull request that it rejects.
	Rejected func(error)
	// MaxAckPending is the value that the servers gave the consumers' max_ack_pending; 0 if they have none.
	MaxAckPending atomic.Int64

	w       Workload
	reading context.Context
	cancel  context.CancelFunc
	loops   sync.WaitGroup
}

// CreateTimeout returns the time to allow for creating n consumers.
func CreateTimeout(n int) time.Duration {
	return RequestTimeout + time.Duration(n)*500*time.Millisecond
}

// ConsumerName returns the name of consumer i.
func ConsumerName(i int) string { return fmt.Sprintf("consumer-%d", i) }

// Start creates the consumers of w before ctx is done, and reads from them until Stop, which must
// also be called after an error.
func (c *Consumers) Start(ctx context.Context, w Workload) error {
	c.w = w
	c.reading, c.cancel = context.WithCancel(context.Background())
	routes := w.routings()
	group, groupCtx := errgroup.WithContext(ctx)
	group.SetLimit(cmp.Or(c.Concurrency, 8))
	for i := 0; i < w.Consumers && groupCtx.Err() == nil; i++ {
		config := w.Consumer
		config.Durable = ConsumerName(i)
		if !w.Unfiltered {
			config.FilterSubject, _ = routes[i%w.Streams].Filter(i / w.Streams)
		}
		group.Go(func() error {
			return Retry(groupCtx, func(ctx context.Context) error { return c.start(ctx, i, config) })
		})
	}
	if err := group.Wait(); err != nil || ctx.Err() != nil {
		return fmt.Errorf("create %d consumers: %w", w.Consumers, cmp.Or(context.Cause(ctx), err))
	}
	return nil
}

// start creates consumer i and starts reading from it.
func (c *Consumers) start(ctx context.Context, i int, config jetstream.ConsumerConfig) error {
	js, stream, receive := c.Clients[i%len(c.Clients)], c.w.StreamName(i%c.w.Streams), c.receiver(i)
	switch {
	case config.AckPolicy == jetstream.AckNonePolicy && config.MemoryStorage && config.Replicas == 1:
		// A KV watcher is an ordered push consumer, which the client creates again if its server is lost.
		legacy, err := js.Conn().JetStream(nats.APIPrefix(APIPrefix(js)))
		if err == nil {
			_, err = legacy.Subscribe(config.FilterSubject, func(m *nats.Msg) { c.count(i, m.Data) }, nats.BindStream(stream), nats.OrderedConsumer())
		}
		return err
	case c.w.PullBatch > 0:
		consumer, err := js.CreateOrUpdateConsumer(ctx, stream, config)
		if err == nil {
			c.MaxAckPending.Store(int64(max(0, consumer.CachedInfo().Config.MaxAckPending)))
			c.loops.Go(func() { c.pull(consumer, receive) })
		}
		return err
	}
	config.DeliverSubject, config.FlowControl, config.IdleHeartbeat = js.Conn().NewInbox(), true, 5*time.Second
	consumer, err := js.CreateOrUpdatePushConsumer(ctx, stream, config)
	if err == nil {
		_, err = consumer.Consume(receive)
	}
	return err
}

// transientPullErrors end a pull request while a server or a leader is being replaced.
var transientPullErrors = []error{jetstream.ErrConsumerLeadershipChanged, jetstream.ErrServerShutdown, nats.ErrNoResponders}

// pull fetches batches until Stop. While the consumer has no leader it receives nothing.
func (c *Consumers) pull(consumer jetstream.Consumer, receive jetstream.MessageHandler) {
	size := min(c.w.PullBatch, cmp.Or(consumer.CachedInfo().Config.MaxRequestBatch, c.w.PullBatch))
	for c.reading.Err() == nil {
		batch, err := consumer.Fetch(size, jetstream.FetchMaxWait(time.Second))
		if err == nil {
			for m := range batch.Messages() {
				receive(m)
			}
			err = batch.Error()
			if err != nil && c.Rejected != nil && !slices.Contains(transientPullErrors, err) {
				c.Rejected(fmt.Errorf("pull: %w", err))
			}
		}
		if err != nil {
			pause(c.reading)
		}
	}
}

// receiver returns the handler of consumer i, which acknowledges messages as the policy requires. A
// failed acknowledgement only causes a redelivery.
func (c *Consumers) receiver(i int) jetstream.MessageHandler {
	received := 0
	return func(m jetstream.Msg) {
		if received++; c.w.Consumer.AckPolicy != jetstream.AckNonePolicy && received%max(1, c.w.AckEvery) == 0 {
			_ = m.Ack()
		}
		if meta, err := m.Metadata(); err == nil && meta.NumDelivered == 1 {
			c.count(i, m.Data())
		}
	}
}

func (c *Consumers) count(consumer int, payload []byte) {
	c.Delivered.Add(1)
	if c.Observe != nil {
		c.Observe(consumer, payload)
	}
}

// Stop closes the clients and waits for them. It is idempotent.
func (c *Consumers) Stop() {
	if c.cancel != nil {
		c.cancel()
	}
	for _, js := range c.Clients {
		js.Conn().Close()
	}
	c.loops.Wait()
}
