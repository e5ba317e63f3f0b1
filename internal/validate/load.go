//go:build linux

package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"math"
	mathrand "math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"storebench/internal/nats/natscluster"
	"storebench/profiles"
)

// workload is the load on a cluster. Streams have three replicas. Each consumer reads its
// own subjects, so each message is delivered once.
type workload struct {
	kind       string // a profiles.Kind; empty is a stream with limits retention
	keys       int    // of all KV buckets together
	streams    int
	consumers  int     // of all streams together; at least one per stream
	rate       float64 // msg/s of all streams together
	churners   int     // clients that keep creating and deleting a consumer
	size       int     // bytes per message; 0 is 1 KiB
	publishers int     // messages in flight; 0 is unlimited
	maxBytes   int64
}

const ackTimeout = 5 * time.Second

// stream returns the name of the stream of consumer i.
func (w workload) stream(i int) string { return fmt.Sprintf("ORDERS-%d", i%w.streams) }

// subject returns a subject of consumer i, which belongs to stream(i). In a KV bucket it is a random key.
func (w workload) subject(i int) string {
	return fmt.Sprintf("%s.%d.%d", w.stream(i), i, mathrand.IntN(max(1, w.keys/w.consumers)))
}

// filter returns the filter subject of consumer i.
func (w workload) filter(i int) string { return fmt.Sprintf("%s.%d.*", w.stream(i), i) }

// watches reports whether the consumers are KV watchers, which their clients create.
func (w workload) watches() bool { return w.kind == profiles.KindKV }

// streamConfig returns the settings of stream s.
func (w workload) streamConfig(s int) jetstream.StreamConfig {
	config := jetstream.StreamConfig{Name: w.stream(s), Subjects: []string{w.stream(s) + ".>"}, Replicas: natscluster.Size, MaxBytes: w.maxBytes}
	switch w.kind {
	case profiles.KindWorkQueue:
		config.Retention = jetstream.WorkQueuePolicy
	case profiles.KindKV:
		config.MaxMsgsPerSubject = 1
	}
	return config
}

func consumerName(i int) string { return fmt.Sprintf("worker-%d", i) }

// client returns a JetStream client of one server. It is closed when ctx ends.
func (c *cluster) client(ctx context.Context, server int) (jetstream.JetStream, error) {
	nc, err := c.Connect(server, false, nats.RetryOnFailedConnect(true), nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {}))
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, nc.Close)
	return jetstream.New(nc)
}

// createStreams creates the workload's streams and consumers.
func (c *cluster) createStreams(ctx context.Context) error {
	js, err := c.client(ctx, 1)
	if err != nil {
		return err
	}
	w := c.workload
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(8)
	for s := range w.streams {
		group.Go(func() error {
			err := retry(ctx, func(ctx context.Context) error {
				_, err := js.CreateStream(ctx, w.streamConfig(s))
				return err
			})
			if w.watches() {
				return err
			}
			for i := s; err == nil && i < w.consumers; i += w.streams {
				err = retry(ctx, func(ctx context.Context) error {
					_, err := js.CreateConsumer(ctx, w.stream(s), jetstream.ConsumerConfig{Durable: consumerName(i), FilterSubject: w.filter(i)})
					return err
				})
			}
			return err
		})
	}
	return group.Wait()
}

// retry repeats a request until it succeeds or ctx ends. A new cluster rejects requests until its
// servers have discovered each other and new streams.
func retry(ctx context.Context, request func(context.Context) error) error {
	for {
		attempt, cancel := context.WithTimeout(ctx, 10*time.Second)
		err := request(attempt)
		cancel()
		if err == nil || sleep(ctx, 250*time.Millisecond) != nil {
			return err
		}
	}
}

// load is a running workload.
type load struct {
	stop    context.CancelFunc
	clients sync.WaitGroup

	mu    sync.Mutex
	stats loadStats
	// lastAcked is, per stream, when the newest acknowledged message was due to be sent,
	// and lastDelivered, per consumer, when it last received a message.
	lastAcked, lastDelivered []time.Time
}

// loadStats counts the messages since the start of a load.
type loadStats struct {
	acked, failed, delivered int
	maxLatency               time.Duration // of a publish ack, from when the message was due
}

// startLoad starts the workload with clients on the given servers. It runs until Close.
func (c *cluster) startLoad(ctx context.Context, servers []int) (*load, error) {
	w := c.workload
	l := &load{lastAcked: make([]time.Time, w.streams), lastDelivered: make([]time.Time, w.consumers)}
	ctx, l.stop = context.WithCancel(ctx)
	clients := make([]jetstream.JetStream, w.streams)
	for s := range clients {
		var err error
		if clients[s], err = c.client(ctx, servers[s%len(servers)]); err != nil {
			l.stop()
			return nil, err
		}
	}
	l.clients.Go(func() { l.publish(ctx, clients, w) })
	for i := range w.consumers {
		read := l.consume
		if w.watches() {
			read = l.watch
		}
		l.clients.Go(func() { read(ctx, clients[i%w.streams], w, i) })
	}
	for i := range w.churners {
		l.clients.Go(func() { churn(ctx, clients[i%w.streams], w.stream(i), i) })
	}
	return l, nil
}

// Close stops the load.
func (l *load) Close() error {
	l.stop()
	l.clients.Wait()
	return nil
}

// publish is an open loop: it sends each message when it is due, however many are pending.
func (l *load) publish(ctx context.Context, clients []jetstream.JetStream, w workload) {
	payload := make([]byte, cmp.Or(w.size, 1<<10))
	_, _ = rand.Read(payload) // incompressible; it never fails
	inFlight := semaphore.NewWeighted(int64(cmp.Or(w.publishers, math.MaxInt32)))
	start, interval := time.Now(), time.Duration(float64(time.Second)/w.rate)
	for n := 0; ; n++ {
		due := start.Add(time.Duration(n) * interval)
		if sleep(ctx, time.Until(due)) != nil {
			return
		}
		consumer := n % w.consumers
		stream := consumer % w.streams
		l.clients.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, ackTimeout)
			defer cancel()
			err := inFlight.Acquire(ctx, 1)
			if err == nil {
				_, err = clients[stream].Publish(ctx, w.subject(consumer), payload)
				inFlight.Release(1)
			}
			l.mu.Lock()
			defer l.mu.Unlock()
			if err != nil {
				l.stats.failed++
				return
			}
			l.stats.acked++
			l.stats.maxLatency = max(l.stats.maxLatency, time.Since(due))
			if due.After(l.lastAcked[stream]) {
				l.lastAcked[stream] = due
			}
		})
	}
}

// consume fetches and acknowledges the messages of consumer i. Errors are expected while
// the cluster has a fault, and show as missing deliveries.
func (l *load) consume(ctx context.Context, js jetstream.JetStream, w workload, i int) {
	var consumer jetstream.Consumer
	err := retry(ctx, func(ctx context.Context) (err error) {
		consumer, err = js.Consumer(ctx, w.stream(i), consumerName(i))
		return err
	})
	for err == nil && sleep(ctx, 10*time.Millisecond) == nil {
		batch, err := consumer.Fetch(100, jetstream.FetchMaxWait(2*time.Second))
		if err != nil {
			continue
		}
		for m := range batch.Messages() {
			_ = m.Ack()
			meta, err := m.Metadata()
			l.received(i, err == nil && meta.NumDelivered == 1)
		}
	}
}

// watch receives the messages of consumer i as a KV watcher does: with an ordered push consumer, which
// the client creates again if its server is lost.
func (l *load) watch(ctx context.Context, js jetstream.JetStream, w workload, i int) {
	legacy, _ := js.Conn().JetStream()           // it fails only for invalid options
	_ = retry(ctx, func(context.Context) error { // a failure shows as missing deliveries
		_, err := legacy.Subscribe(w.filter(i), func(*nats.Msg) { l.received(i, true) }, nats.BindStream(w.stream(i)), nats.OrderedConsumer())
		return err
	})
}

// received counts a delivery to consumer i.
func (l *load) received(i int, first bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if first {
		l.stats.delivered++
	}
	l.lastDelivered[i] = time.Now()
}

// churn creates and deletes consumers, which loads the meta group.
func churn(ctx context.Context, js jetstream.JetStream, stream string, id int) {
	for n := 0; ctx.Err() == nil; n++ {
		request, cancel := context.WithTimeout(ctx, 10*time.Second)
		name := fmt.Sprintf("visitor-%d-%d", id, n)
		_, err := js.CreateConsumer(request, stream, jetstream.ConsumerConfig{Durable: name})
		if err == nil {
			err = js.DeleteConsumer(request, stream, name)
		}
		cancel()
		if err != nil {
			_ = sleep(ctx, time.Second) // the loop checks ctx
		}
	}
}

// snapshot returns a copy of the statistics.
func (l *load) snapshot() loadStats {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.stats
}

// activeSince reports whether every stream has acknowledged a message sent after t, and
// whether every consumer has received a message after t.
func (l *load) activeSince(t time.Time) (streams, consumers bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return !slices.ContainsFunc(l.lastAcked, t.After), !slices.ContainsFunc(l.lastDelivered, t.After)
}
