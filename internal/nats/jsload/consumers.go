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

	"storebench/internal/profiles/workload"
)

// Consumers are the clients that read the consumers of a workload. Set the fields, then call Start.
type Consumers struct {
	// Clients are used in turn: consumer i uses number i%len(Clients). Stop closes their connections.
	Clients []jetstream.JetStream
	// Concurrency is how many consumers are created at a time; 0 is 8.
	Concurrency int
	// PullBatch is the messages per pull request; 0 selects push consumers.
	PullBatch int
	// Unfiltered makes each consumer read its whole stream.
	Unfiltered bool
	// From, if set, returns the stream sequence at which a consumer starts; 0 is the oldest message.
	From func(*Stream, Consumer) uint64
	// Pace, if set, returns the stream sequences per second at which a consumer reads old messages, or 0 if it takes messages
	// as they come. Only a pull consumer can keep a pace, and it begins when StartPacing is called.
	Pace func(*Stream, Consumer) float64
	// InactiveThreshold is the idle time after which the servers remove a consumer; 0 is never.
	InactiveThreshold time.Duration
	// Observe, if set, is called for the first delivery of each message to each consumer.
	Observe func(c Consumer, payload []byte)
	// Delivered counts those deliveries.
	Delivered atomic.Int64
	// Rejected, if set, is called with the server's reason for each pull request that it rejects.
	Rejected func(error)
	// MaxAckPending is the value that the servers gave the consumers' max_ack_pending; 0 if they have none.
	MaxAckPending atomic.Int64

	reading context.Context
	cancel  context.CancelFunc
	loops   sync.WaitGroup

	pacing    chan struct{} // closed by StartPacing
	mu        sync.Mutex
	paceStart time.Time
	schedules map[string]*schedule // by the name of the consumer
}

// CreateTimeout returns the time to allow for creating n consumers.
func CreateTimeout(n int) time.Duration {
	return RequestTimeout + time.Duration(n)*500*time.Millisecond
}

// Start creates the consumers of l before ctx is done, and reads from them until Stop, which must
// also be called after an error.
func (c *Consumers) Start(ctx context.Context, l Layout) error {
	c.reading, c.cancel = context.WithCancel(context.Background())
	c.pacing = make(chan struct{})
	c.schedules = map[string]*schedule{}
	group, groupCtx := errgroup.WithContext(ctx)
	group.SetLimit(cmp.Or(c.Concurrency, 8))
	for _, stream := range l.Streams {
		for _, consumer := range stream.Consumers {
			if groupCtx.Err() != nil {
				break
			}
			group.Go(func() error {
				return Retry(groupCtx, func(ctx context.Context) error { return c.start(ctx, stream, consumer) })
			})
		}
	}
	if err := group.Wait(); err != nil || ctx.Err() != nil {
		return fmt.Errorf("create %d consumers: %w", l.Workload.ConsumerCount(), cmp.Or(context.Cause(ctx), err))
	}
	return nil
}

// start creates a consumer and starts reading from it.
func (c *Consumers) start(ctx context.Context, s *Stream, reader Consumer) error {
	js := c.Clients[reader.Index%len(c.Clients)]
	receive := c.receiver(reader)
	config := reader.JetStreamConfig()
	config.InactiveThreshold = c.InactiveThreshold
	if c.Unfiltered {
		config.FilterSubject = ""
	}
	if c.From != nil {
		config.OptStartSeq = c.From(s, reader)
		if config.OptStartSeq > 0 {
			config.DeliverPolicy = jetstream.DeliverByStartSequencePolicy
		}
	}
	switch {
	case reader.Config == workload.Watcher():
		// A KV watcher is an ordered push consumer, which the client creates again if its server is lost.
		legacy, err := js.Conn().JetStream(nats.APIPrefix(APIPrefix(js)))
		if err == nil {
			count := func(m *nats.Msg) { c.count(reader, m.Data) }
			options := []nats.SubOpt{nats.BindStream(s.Name), nats.OrderedConsumer()}
			if config.OptStartSeq > 0 {
				options = append(options, nats.StartSequence(config.OptStartSeq))
			}
			_, err = legacy.Subscribe(config.FilterSubject, count, options...)
		}
		return err
	case c.PullBatch > 0:
		consumer, err := js.CreateOrUpdateConsumer(ctx, s.Name, config)
		if err == nil {
			c.MaxAckPending.Store(int64(max(0, consumer.CachedInfo().Config.MaxAckPending)))
			c.loops.Go(func() { c.pull(consumer, c.scheduleOf(s, reader), receive) })
		}
		return err
	}
	config.DeliverSubject = js.Conn().NewInbox()
	config.FlowControl = true
	config.IdleHeartbeat = workload.HeartbeatInterval
	consumer, err := js.CreateOrUpdatePushConsumer(ctx, s.Name, config)
	if err == nil {
		_, err = consumer.Consume(receive)
	}
	return err
}

// transientPullErrors end a pull request while a server or a leader is being replaced.
var transientPullErrors = []error{
	jetstream.ErrConsumerLeadershipChanged, jetstream.ErrServerShutdown, nats.ErrNoResponders,
}

// pull fetches batches until Stop. While the consumer has no leader it receives nothing. pace may be nil.
func (c *Consumers) pull(consumer jetstream.Consumer, pace *schedule, receive jetstream.MessageHandler) {
	maxBatch := cmp.Or(consumer.CachedInfo().Config.MaxRequestBatch, c.PullBatch)
	size := min(c.PullBatch, maxBatch)
	if pace != nil {
		size = min(size, pace.batchSize())
	}
	for c.awaitTurn(pace) {
		batch, err := consumer.Fetch(size, jetstream.FetchMaxWait(time.Second))
		if err == nil {
			for m := range batch.Messages() {
				receive(m)
				pace.count()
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

// receiver returns the handler of a consumer, which acknowledges messages as the policy requires. A
// failed acknowledgement only causes a redelivery.
func (c *Consumers) receiver(reader Consumer) jetstream.MessageHandler {
	return func(m jetstream.Msg) {
		if reader.Config.AckPolicy != workload.AckNone {
			_ = m.Ack()
		}
		if meta, err := m.Metadata(); err == nil && meta.NumDelivered == 1 {
			c.count(reader, m.Data())
		}
	}
}

func (c *Consumers) count(consumer Consumer, payload []byte) {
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
