//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/errgroup"

	"storebench/internal/nats/jsload"
	"storebench/internal/nats/testcluster"
	"storebench/internal/probes/load"
	"storebench/internal/profiles/workload"
	"storebench/internal/text/units"
)

// clusterLoad is the load on a cluster.
type clusterLoad struct {
	workload.Workload
	churners int // clients that keep creating and deleting a consumer
	// steady starts the streams full and out of phase, and keeps their old blocks cold; see prefill.
	steady bool
	// wholeStreams fills steady streams to their limits. Otherwise they hold only as much as their I/O needs.
	wholeStreams bool
	// creationPause is the time between the creation of one stream and the next.
	creationPause time.Duration
	// singleDeliveries makes consumers take one message at a time and never poll, as the cost model assumes.
	singleDeliveries bool
	// agedBuckets replaces random values of each KV bucket beforehand, so that its blocks are being compacted.
	agedBuckets bool
	// duration is the time for which a steady load is planned; 0 is usualLoadTime.
	duration time.Duration
}

// evenLoad returns a load of 1 KiB messages on empty, replicated streams.
func evenLoad(streams, consumers, churners int, rate float64, maxBytes units.Size) clusterLoad {
	g := workload.StreamGroup{Count: streams, Rate: rate, Size: 1 << 10, Replicas: testcluster.Size}
	g.Config.MaxBytes = maxBytes
	g.FirstConsumers().Count = consumers
	return clusterLoad{Workload: workload.Workload{Streams: []workload.StreamGroup{g}}, churners: churners}
}

func (w clusterLoad) withSyncAlways() clusterLoad {
	w.Server.SyncInterval = workload.SyncAlways
	return w
}

// layout returns the streams and consumers of the load.
func (w clusterLoad) layout() jsload.Layout { return jsload.NewLayout(w.Workload, "ORDERS", "orders") }

// client returns a JetStream client of one server. It is closed when ctx ends.
func (c *cluster) client(ctx context.Context, server int) (jetstream.JetStream, error) {
	ignoreErrors := nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {})
	staying := func(o *nats.Options) error {
		o.IgnoreDiscoveredServers = true
		return nil
	}
	nc, err := c.Connect(server, false, nats.RetryOnFailedConnect(true), ignoreErrors, staying)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, nc.Close)
	return jetstream.New(nc)
}

// creationSeed selects the order in which the streams of a cluster's workload are created.
const creationSeed = 1

// createStreams creates the workload's streams. Those of a cluster's workload are created one by one in random order,
// and nats-server places them.
func (c *cluster) createStreams(ctx context.Context) error {
	js, err := c.client(ctx, 1)
	if err != nil {
		return err
	}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(8)
	streams := c.workload.layout().Streams
	describesOneServer := c.workload.Servers <= 1
	if !describesOneServer {
		group.SetLimit(1)
		random := rand.New(rand.NewPCG(creationSeed, 0))
		random.Shuffle(len(streams), func(i, j int) { streams[i], streams[j] = streams[j], streams[i] })
	}
	for _, s := range streams {
		group.Go(func() error {
			config := s.JetStreamConfig()
			config.Duplicates = time.Duration(s.Group.Config.DuplicateWindow)
			if describesOneServer && !s.Group.Replicated() {
				config.Placement = &jetstream.Placement{Tags: []string{c.Node(0).Name}}
			}
			if limit := c.workload.content(s).Limit; limit > 0 && !s.Group.StaysInPageCache() {
				config.MaxMsgs = limit
				config.MaxAge = 0
			}
			if err := sleep(ctx, c.workload.creationPause); err != nil {
				return err
			}
			return jsload.Retry(ctx, func(ctx context.Context) error {
				_, err := js.CreateStream(ctx, config)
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
	acked     atomic.Int64
}

// loadStats counts the messages since the start of a load.
type loadStats struct{ Acked, Delivered int64 }

// startLoad creates the consumers and starts the workload, with clients on the given servers. It runs
// until Close. ready, if not nil, is called when everything is set up, just before the first publish.
func (c *cluster) startLoad(ctx context.Context, servers []int, ready func() error) (*runningLoad, error) {
	w := c.workload
	layout := c.workload.layout()
	l := &runningLoad{}
	ctx, l.stop = context.WithCancel(ctx)
	for s := range w.StreamCount() {
		js, err := c.client(ctx, servers[s%len(servers)])
		if err != nil {
			return nil, errors.Join(err, l.Close())
		}
		l.consumers.Clients = append(l.consumers.Clients, js)
	}
	hasPace := l.placeConsumers(w, layout)
	switch {
	case !w.singleDeliveries:
		l.consumers.PullBatch = 100
	case hasPace: // only a pull consumer can set its own pace
		l.consumers.PullBatch = 1
	}
	setup, cancel := context.WithTimeout(ctx, setupTimeout)
	defer cancel()
	err := l.consumers.Start(setup, layout)
	if err == nil && ready != nil {
		err = ready()
	}
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	l.consumers.StartPacing()
	publisher := jsload.NewPublisher(layout, l.consumers.Clients...)
	publisher.EraseDelay = eraseDelay
	for group, g := range w.Streams {
		publish := func(n int64, _ time.Time) {
			if _, err := publisher.Send(group, n); err == nil {
				l.acked.Add(1)
			}
		}
		l.clients.Go(func() { load.Forever(ctx, g.PublishRate(), jsload.PublishTimeout, publish) })
	}
	for i := range w.churners {
		s := i % w.StreamCount()
		l.clients.Go(func() { churn(ctx, l.consumers.Clients[s], layout.Streams[s].Name, i) })
	}
	return l, nil
}

// placeConsumers makes consumers start after the prefilled messages, or at their cursor. It reports whether any has one.
func (l *runningLoad) placeConsumers(w clusterLoad, layout jsload.Layout) (hasPace bool) {
	starts := map[int]uint64{}
	paces := map[int]float64{}
	for _, s := range layout.Streams {
		content := w.content(s)
		for _, c := range s.Consumers {
			if content.Prefill == 0 {
				continue
			}
			starts[c.Index] = uint64(content.Prefill) + 1
			if cursor := content.Cursors[c.Audience]; cursor.Rate > 0 {
				starts[c.Index] = cursor.Start
				paces[c.Index] = cursor.Rate
			}
			if s.Group.Config.Retention == workload.RetentionWorkQueue { // it accepts no start sequence
				starts[c.Index] = 0
			}
		}
	}
	l.consumers.From = func(_ *jsload.Stream, c jsload.Consumer) uint64 { return starts[c.Index] }
	l.consumers.Pace = func(_ *jsload.Stream, c jsload.Consumer) float64 { return paces[c.Index] }
	return len(paces) > 0
}

// Close stops the load.
func (l *runningLoad) Close() error {
	l.stop()
	l.consumers.Stop()
	l.clients.Wait()
	return nil
}

// eraseDelay lets a replicated stream write a message to its file before the message is erased. That takes up to
// maxFlushWait in nats-server's filestore.go.
const eraseDelay = 8 * time.Millisecond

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

// snapshot returns the statistics.
func (l *runningLoad) snapshot() loadStats {
	return loadStats{l.acked.Load(), l.consumers.Delivered.Load()}
}

// resetStats discards the statistics so far.
func (l *runningLoad) resetStats() {
	l.acked.Store(0)
	l.consumers.Delivered.Store(0)
}
