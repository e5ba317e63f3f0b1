package rehearsal

// This file has the clients, which run on the host of the director and connect to its server.

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"storebench/internal/nats/jsload"
	"storebench/internal/nats/testcluster"
	"storebench/internal/probes/activity"
	"storebench/internal/probes/blocking"
	"storebench/internal/probes/load"
	"storebench/internal/sys/randdata"
)

const (
	// setupConcurrency is the number of streams that are created or changed at a time.
	setupConcurrency = 16
	pullBatch        = 256
)

// clients publish, consume and get.
type clients struct {
	plan      *plan
	cluster   *testcluster.Cluster
	js        jetstream.JetStream
	consumers jsload.Consumers
	publisher *jsload.Publisher
	getters   []*jsload.Getter // by stream; nil for one without gets
	acks      *ackLog

	stopped  atomic.Bool
	inFlight sync.RWMutex // held for reading by each publish
}

// close ends all connections.
func (c *clients) close() {
	c.consumers.Stop()
	if c.js != nil {
		c.js.Conn().Close()
	}
}

// eachStream calls do for all streams.
func (c *clients) eachStream(ctx context.Context, do func(context.Context, *stream) error) error {
	ctx, cancel := context.WithTimeout(ctx, jsload.CreateTimeout(len(c.plan.streams))+setupTimeout)
	defer cancel()
	return blocking.ForEach(ctx, len(c.plan.streams), setupConcurrency, func(i int) error { return do(ctx, c.plan.streams[i]) })
}

// configOf returns the settings of s. If it deletes its oldest messages, a number of them stands in for its real limit.
func (c *clients) configOf(s *stream, messages int64) jetstream.StreamConfig {
	config := s.JetStreamConfig()
	if c.plan.servers > 1 {
		config.Placement = &jetstream.Placement{Tags: []string{s.tag()}}
	}
	if s.Group.DeletesOldest() {
		config.MaxMsgs = max(messages, s.Group.BatchSize())
	}
	return config
}

// createStreams creates the streams on the messages that the hosts have written.
func (c *clients) createStreams(ctx context.Context) (err error) {
	c.js, err = c.cluster.JetStream(0, jsload.RequestTimeout)
	if err != nil {
		return err
	}
	return c.eachStream(ctx, func(ctx context.Context, s *stream) error {
		if err := jsload.CreateStream(ctx, c.js, c.configOf(s, s.messages())); err != nil {
			return fmt.Errorf("create a stream with %d replicas: %w", s.Group.Replicas, err)
		}
		return nil
	})
}

// publishLast completes the streams. A Raft group without any entry may take no snapshot, and a new server would then not
// learn of the other messages.
func (c *clients) publishLast(ctx context.Context) error {
	return c.eachStream(ctx, func(ctx context.Context, s *stream) error {
		if s.last == 0 {
			return nil
		}
		return jsload.Retry(ctx, func(ctx context.Context) error {
			_, err := c.js.Publish(ctx, s.subjectOf(s.last), randdata.New(int(s.Group.Size)))
			return err
		})
	})
}

// prepare moves the leaders into place, and creates the consumers.
func (c *clients) prepare(ctx context.Context, cluster string) error {
	c.getters = make([]*jsload.Getter, len(c.plan.streams))
	err := c.eachStream(ctx, func(ctx context.Context, s *stream) (err error) {
		if s.Group.Replicated() {
			leader := testcluster.ServerName(cluster, s.leader)
			_, err = testcluster.MoveStreamLeader(ctx, c.js.Conn(), jetstream.DefaultAPIPrefix, s.Name, leader)
		}
		if err != nil || s.Group.GetRate == 0 {
			return err
		}
		c.getters[s.Index] = jsload.NewGetter(c.js, s.Stream, c.configOf(s, s.messages()))
		return jsload.Retry(ctx, func(context.Context) error { return c.getters[s.Index].Seed(0) })
	})
	if err != nil {
		return err
	}
	js, err := c.cluster.JetStream(0, jsload.RequestTimeout)
	if err != nil {
		return err
	}
	c.consumers.Clients = []jetstream.JetStream{js}
	c.consumers.PullBatch = pullBatch
	c.consumers.From = func(s *jsload.Stream, consumer jsload.Consumer) uint64 {
		return c.plan.streams[s.Index].startOf(consumer)
	}
	c.consumers.Pace = func(s *jsload.Stream, consumer jsload.Consumer) float64 {
		return c.plan.streams[s.Index].paceOf(s.Group.Consumers[consumer.Audience])
	}
	ctx, cancel := context.WithTimeout(ctx, jsload.CreateTimeout(c.plan.Workload.ConsumerCount())+setupTimeout)
	defer cancel()
	return c.consumers.Start(ctx, c.plan.Layout)
}

// startLoad publishes and gets at the rates of the workload, until stopLoad is called or ctx is done.
func (c *clients) startLoad(ctx context.Context, meter *activity.Meter) {
	c.consumers.StartPacing()
	c.publisher = jsload.NewPublisher(c.plan.Layout, c.js)
	for i, g := range c.plan.Workload.Streams {
		counter := meter.Counter(activity.Messages, g.BatchSize())
		context.AfterFunc(ctx, counter.Start())
		go load.Forever(ctx, g.PublishRate(), jsload.PublishTimeout, func(n int64, due time.Time) { c.publish(i, n, due, counter) })
		first, _ := c.plan.Locate(i, 0)
		go load.Forever(ctx, g.GetRate, jsload.PublishTimeout, func(n int64, _ time.Time) {
			_ = c.getters[first.Index+int(n%int64(g.Count))].Get() // gets are a load, and no promise is about them
		})
	}
}

// publish sends publish n of a group, and records its latency from the time at which it was due.
func (c *clients) publish(group int, n int64, due time.Time, counter activity.Counter) {
	c.inFlight.RLock()
	defer c.inFlight.RUnlock()
	if c.stopped.Load() {
		return
	}
	s, first := c.plan.Locate(group, n)
	ack, err := c.publisher.Send(group, n)
	var sequence uint64
	if err == nil {
		sequence, err = jsload.AckSequence(ack)
	}
	c.acks.add(s, due, time.Now(), sequence, err)
	if err != nil {
		return
	}
	counter.Add(s.Index, time.Since(due))
	if getter := c.getters[s.Index]; getter != nil {
		getter.Stored(first, ack)
	}
}

// stopLoad returns once the last publish has its answer.
func (c *clients) stopLoad() {
	c.stopped.Store(true)
	c.inFlight.Lock()
	defer c.inFlight.Unlock()
}

// awaitAPI waits until the meta group has a leader.
func (c *clients) awaitAPI(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, setupTimeout)
	defer cancel()
	return jsload.Retry(ctx, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, time.Second) // a request during an election gets no answer
		defer cancel()
		_, err := c.js.AccountInfo(ctx)
		return err
	})
}

// timeColdLoads lowers the limits of the full streams by less than a block, so that they reach their next block at times
// that are spread over a period. A light load would otherwise meet no cold block during a short copy, although it meets many
// during a long one. It returns the last sequence before that block for each stream that deletes its way towards one.
func (c *clients) timeColdLoads(ctx context.Context, now survey, from, to time.Duration) (map[*stream]int64, error) {
	if !c.plan.Workload.MeetsColdBlocks() { // not even during a copy of the real size
		return nil, nil
	}
	var mu sync.Mutex
	ends := map[*stream]int64{}
	err := c.eachStream(ctx, func(ctx context.Context, s *stream) error {
		state := now.fullest(s)
		if !s.Group.DeletesOldest() || !s.isCold() || int64(state.Messages) < 2*s.perBlock() || s.rate() == 0 {
			return nil
		}
		end := s.endOfBlock(int64(state.First))
		mu.Lock()
		ends[s] = end
		mu.Unlock()
		if publishesMeanwhile := s.rate() * (to - from).Seconds(); publishesMeanwhile < 2 {
			// Too slow to be timed. The stream still counts as one that should have met a cold block.
			return nil
		}
		_, phase := math.Modf(float64(s.Index+1) * math.Sqrt2)
		after := from.Seconds() + phase*(to-from).Seconds()
		excess := end - int64(state.First) - int64(s.rate()*after)
		if excess <= 0 {
			return nil
		}
		return jsload.CreateStream(ctx, c.js, c.configOf(s, int64(state.Messages)-excess))
	})
	if errors.Is(err, context.DeadlineExceeded) {
		err = fmt.Errorf("change the limits of the streams: %w", err)
	}
	return ends, err
}
