//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/errgroup"

	"storebench/internal/load"
	"storebench/internal/nats/jsload"
	"storebench/internal/nats/natscluster"
	"storebench/profiles/workload"
	"storebench/results/measure"
)

// clusterLoad is the load on a cluster. Streams have three replicas. Each consumer reads its
// own subjects, so each message is delivered once.
type clusterLoad struct {
	kind      string // a workload.Kind; empty is a stream with limits retention
	keys      int    // of all KV buckets together
	streams   int
	consumers int     // of all streams together; at least one per stream
	rate      float64 // msg/s of all streams together
	churners  int     // clients that keep creating and deleting a consumer
	size      int     // bytes per message; 0 is 1 KiB
	maxBytes  int64
}

// layout returns the streams and consumers of the load.
func (w clusterLoad) layout() jsload.Layout {
	g := workload.StreamGroup{
		Count: w.streams, Rate: w.rate, Size: measure.Size(cmp.Or(w.size, 1<<10)), Replicas: natscluster.Size, Keys: w.keys,
	}
	g.SetKind(w.kind)
	g.Config.MaxBytes, g.FirstConsumers().Count = measure.Size(w.maxBytes), w.consumers
	return jsload.NewLayout(workload.Workload{Streams: []workload.StreamGroup{g}}, "ORDERS", "orders")
}

// watches reports whether the consumers are KV watchers.
func (w clusterLoad) watches() bool { return w.kind == workload.KindKV }

// client returns a JetStream client of one server. It is closed when ctx ends.
func (c *cluster) client(ctx context.Context, server int) (jetstream.JetStream, error) {
	nc, err := c.Connect(server, false, nats.RetryOnFailedConnect(true), nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {}))
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, nc.Close)
	return jetstream.New(nc)
}

// createStreams creates the workload's streams.
func (c *cluster) createStreams(ctx context.Context) error {
	js, err := c.client(ctx, 1)
	if err != nil {
		return err
	}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(8)
	for _, s := range c.workload.layout().Streams {
		group.Go(func() error {
			return jsload.Retry(ctx, func(ctx context.Context) error {
				_, err := js.CreateStream(ctx, s.JetStreamConfig())
				return err
			})
		})
	}
	return group.Wait()
}

// runningLoad is a running workload.
type runningLoad struct {
	consumers jsload.Consumers
	stop      context.CancelFunc
	clients   sync.WaitGroup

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

// startLoad creates the consumers and starts the workload, with clients on the given servers. It runs
// until Close.
func (c *cluster) startLoad(ctx context.Context, servers []int) (*runningLoad, error) {
	w, layout := c.workload, c.workload.layout()
	l := &runningLoad{lastAcked: make([]time.Time, w.streams), lastDelivered: make([]time.Time, w.consumers)}
	ctx, l.stop = context.WithCancel(ctx)
	for s := range w.streams {
		js, err := c.client(ctx, servers[s%len(servers)])
		if err != nil {
			return nil, errors.Join(err, l.Close())
		}
		l.consumers.Clients = append(l.consumers.Clients, js)
	}
	l.consumers.Observe, l.consumers.PullBatch = l.received, 100
	setup, cancel := context.WithTimeout(ctx, setupTimeout)
	defer cancel()
	if err := l.consumers.Start(setup, layout); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	l.clients.Go(func() { l.publish(ctx, layout) })
	for i := range c.workload.churners {
		l.clients.Go(func() { churn(ctx, l.consumers.Clients[i%w.streams], layout.Streams[i%w.streams].Name, i) })
	}
	return l, nil
}

// Close stops the load.
func (l *runningLoad) Close() error {
	l.stop()
	l.consumers.Stop()
	l.clients.Wait()
	return nil
}

// publish runs an open loop with enough workers that no message waits for one, until ctx ends.
func (l *runningLoad) publish(ctx context.Context, layout jsload.Layout) {
	publisher, rate := jsload.NewPublisher(layout, jsload.RandomPayload, l.consumers.Clients...), layout.Workload.Rate()
	var start time.Time
	pacer := load.Open{Rate: rate}
	config := load.Config{Workers: 1 + int(rate*jsload.PublishTimeout.Seconds()), Pacer: pacer, Duration: 24 * time.Hour, Clock: load.NewTimerClock()}
	config.Started = func(now time.Time) { start = now }
	_, _ = load.Run(ctx, config, func(_ int, n int64) error { // it ends with the error of ctx
		offset, _ := pacer.Due(n)
		stream, _ := layout.Locate(0, n)
		_, err := publisher.Publish(0, n)
		l.mu.Lock()
		defer l.mu.Unlock()
		if due := start.Add(offset); err != nil {
			l.stats.failed++
		} else {
			l.stats.acked++
			l.stats.maxLatency = max(l.stats.maxLatency, time.Since(due))
			if due.After(l.lastAcked[stream.Index]) {
				l.lastAcked[stream.Index] = due
			}
		}
		return nil // a worker would stop after repeated errors
	})
}

// received counts a delivery.
func (l *runningLoad) received(c jsload.Consumer, _ []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stats.delivered++
	l.lastDelivered[c.Index] = time.Now()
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
func (l *runningLoad) snapshot() loadStats {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.stats
}

// activeSince reports whether every stream has acknowledged a message sent after t, and
// whether every consumer has received a message after t.
func (l *runningLoad) activeSince(t time.Time) (streams, consumers bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return !slices.ContainsFunc(l.lastAcked, t.After), !slices.ContainsFunc(l.lastDelivered, t.After)
}
