//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/errgroup"

	"storebench/internal/nats/jsload"
	"storebench/internal/nats/testcluster"
	"storebench/internal/probes/load"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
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
	// inPhase writes all files back at the same times, as after a load has started on all streams at once.
	inPhase bool
	// singleDeliveries makes consumers take one message at a time and never poll, as the cost model assumes.
	singleDeliveries bool
	// agedBuckets replaces random values of each KV bucket beforehand, so that its blocks are being compacted.
	agedBuckets bool
	// duration is the time for which a steady load is planned; 0 is loadTime and a failover.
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
	behind    map[int]*pacedConsumer // by the consumer's index
	start     time.Time              // set when started is closed
	started   chan struct{}

	mu    sync.Mutex
	stats loadStats
	// lastAcked is, per stream, when the newest acknowledged message was due to be sent,
	// and lastDelivered, per consumer, when it last received a message.
	lastAcked, lastDelivered []time.Time
}

// loadStats counts the messages since the start of a load.
type loadStats struct {
	Acked, Failed int
	// Due are the deliveries that the acknowledged messages call for. A consumer that lags gets as many old ones.
	Due, Delivered int
	// MaxAck is the max latency of a publish, from when it was due. MaxAckAt is that time, since the start.
	MaxAck, MaxAckAt time.Duration
	// MaxAcks has the max latency of the publishes that were due in each second since the start.
	MaxAcks []time.Duration
}

// recordAck adds the latency of a publish that was due at a time since the start.
func (s *loadStats) recordAck(due, latency time.Duration) {
	if latency > s.MaxAck {
		s.MaxAck = latency
		s.MaxAckAt = due
	}
	second := int(due / time.Second)
	for len(s.MaxAcks) <= second {
		s.MaxAcks = append(s.MaxAcks, 0)
	}
	s.MaxAcks[second] = max(s.MaxAcks[second], latency)
}

// timedOut reports whether a publish failed, or was acknowledged later than a client waits.
func (s loadStats) timedOut() bool { return s.Failed > 0 || s.MaxAck >= results.WarnPromise.Ack }

// startLoad creates the consumers and starts the workload, with clients on the given servers. It runs
// until Close. ready, if not nil, is called when everything is set up, just before the first publish.
func (c *cluster) startLoad(ctx context.Context, servers []int, ready func() error) (*runningLoad, error) {
	w := c.workload
	layout := c.workload.layout()
	l := &runningLoad{
		lastAcked: make([]time.Time, w.StreamCount()), lastDelivered: make([]time.Time, w.ConsumerCount()),
		behind: map[int]*pacedConsumer{}, started: make(chan struct{}),
	}
	ctx, l.stop = context.WithCancel(ctx)
	for s := range w.StreamCount() {
		js, err := c.client(ctx, servers[s%len(servers)])
		if err != nil {
			return nil, errors.Join(err, l.Close())
		}
		l.consumers.Clients = append(l.consumers.Clients, js)
	}
	l.placeConsumers(w, layout)
	l.consumers.Observe = func(c jsload.Consumer, _ []byte) { l.received(ctx, c) }
	switch {
	case !w.singleDeliveries:
		l.consumers.PullBatch = 100
	case len(l.behind) > 0: // only a pull consumer can set its own pace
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
	l.start = time.Now()
	close(l.started)
	publisher := jsload.NewPublisher(layout, l.consumers.Clients...)
	publisher.EraseDelay = eraseDelay
	for group, g := range w.Streams {
		if g.Rate > 0 {
			l.clients.Go(func() { l.publish(ctx, layout, publisher, group) })
		}
	}
	for i := range w.churners {
		s := i % w.StreamCount()
		l.clients.Go(func() { churn(ctx, l.consumers.Clients[s], layout.Streams[s].Name, i) })
	}
	return l, nil
}

// pacedConsumer reads old messages. Only its own client uses it.
type pacedConsumer struct {
	rate     float64 // deliveries per second
	received int
}

// placeConsumers makes consumers start after the prefilled messages, or at their cursor.
func (l *runningLoad) placeConsumers(w clusterLoad, layout jsload.Layout) {
	starts := map[int]uint64{}
	for _, s := range layout.Streams {
		content := w.content(s)
		for _, c := range s.Consumers {
			if content.Prefill == 0 {
				continue
			}
			starts[c.Index] = uint64(content.Prefill) + 1
			if cursor := content.Cursors[c.Audience]; cursor.Rate > 0 {
				peers := slices.DeleteFunc(slices.Clone(s.Consumers), func(p jsload.Consumer) bool { return p.Audience != c.Audience })
				fraction := s.Group.Consumers[c.Audience].EffectiveFanout() / float64(len(peers))
				starts[c.Index] = cursor.Start
				l.behind[c.Index] = &pacedConsumer{rate: cursor.Rate * min(1, fraction)}
			}
			if s.Group.Config.Retention == workload.RetentionWorkQueue { // it accepts no start sequence
				starts[c.Index] = 0
			}
		}
	}
	l.consumers.From = func(_ *jsload.Stream, c jsload.Consumer) uint64 { return starts[c.Index] }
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

// publish runs the open loop of a group, with enough workers that no message waits for one, until ctx ends.
func (l *runningLoad) publish(ctx context.Context, layout jsload.Layout, publisher *jsload.Publisher, group int) {
	g := layout.Workload.Streams[group]
	config := load.Config{
		Workers:   1 + int(g.PublishRate()*jsload.PublishTimeout.Seconds()),
		Pacer:     load.Open{Rate: g.PublishRate()},
		Duration:  24 * time.Hour,
		CountOnly: true,
	}
	_, _ = load.RunRequests(ctx, config, func(n int64, due time.Time) error { // it ends with the error of ctx
		stream, first := layout.Locate(group, n)
		_, err := publisher.Send(group, n)
		latency := time.Since(due)
		l.mu.Lock()
		defer l.mu.Unlock()
		l.stats.recordAck(due.Sub(l.start), latency)
		if err != nil {
			l.stats.Failed++
			return nil // a worker would stop after repeated errors
		}
		l.stats.Acked++
		l.stats.Due += stream.CountReaders(stream.Slot(first)) * int(g.BatchSize())
		if due.After(l.lastAcked[stream.Index]) {
			l.lastAcked[stream.Index] = due
		}
		return nil
	})
}

// received counts a delivery. A consumer of old messages then waits until its next one is due.
func (l *runningLoad) received(ctx context.Context, c jsload.Consumer) {
	l.mu.Lock()
	l.stats.Delivered++
	l.lastDelivered[c.Index] = time.Now()
	l.mu.Unlock()
	if paced := l.behind[c.Index]; paced != nil {
		select {
		case <-l.started:
			paced.received++
			_ = sleep(ctx, time.Until(l.start.Add(units.FromSeconds(float64(paced.received)/paced.rate))))
		case <-ctx.Done():
		}
	}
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
	stats := l.stats
	stats.MaxAcks = slices.Clone(stats.MaxAcks)
	return stats
}

// resetStats discards the statistics so far.
func (l *runningLoad) resetStats() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stats = loadStats{}
}

// activeSince reports whether every stream has acknowledged a message sent after t, and
// whether every consumer has received a message after t.
func (l *runningLoad) activeSince(t time.Time) (streams, consumers bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return !slices.ContainsFunc(l.lastAcked, t.After), !slices.ContainsFunc(l.lastDelivered, t.After)
}
