package running

import (
	"context"
	"fmt"
	"math"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"storebench/internal/engine/runner"
	"storebench/internal/nats/jsload"
	"storebench/internal/probes/activity"
	"storebench/internal/probes/load"
	"storebench/internal/results"
)

// On a live account the load stops if one ack or get takes maxLiveAck, or if the mean latency of one second
// exceeds both minSlowAck and liveSlowdown times the mean of the fastest second.
const (
	maxLiveAck   = time.Second
	minSlowAck   = 50 * time.Millisecond
	liveSlowdown = 5
)

// warmup returns the time at the start of the load that is not measured.
func (c *check) warmup() time.Duration {
	if c.req.AllowLive {
		return rampTime
	}
	return warmupTime
}

// measure runs the workload and the probes, and adds their measurements to the run.
//
//	| warm-up | round 0 | round 1 | ... | last round | drain |
//	          ^ c.rounds.start
//	          |<------------ c.duration ------------>|
func (c *check) measure(ctx context.Context) error {
	watching, stop := context.WithCancel(ctx)
	var watchers sync.WaitGroup
	started := func(now time.Time) {
		c.rounds = newSchedule(now, c.warmup(), c.duration)
		c.watchServers(watching, &watchers)
		watchers.Go(func() { c.supervise(watching) })
		if c.req.ObserveLive != nil {
			watchers.Go(func() { c.meter.Watch(watching, c.req.ObserveLive) })
		}
	}
	var loads []loadFunc
	for _, g := range c.groups {
		if g.Rate > 0 {
			loads = append(loads, func(awaitStart awaitStartFunc) error { return c.publishAll(ctx, g, awaitStart) })
		}
		if g.GetRate > 0 {
			loads = append(loads, func(awaitStart awaitStartFunc) error { return c.getAll(ctx, g, awaitStart) })
			watchers.Go(func() { g.keepSeeded(watching) })
		}
	}
	err := runTogether(loads, started)
	if loadStarted := !c.rounds.start.IsZero(); loadStarted {
		sinceWarmup := max(0, time.Since(c.rounds.start))
		c.run.Cluster.Seconds = min(sinceWarmup, c.duration).Seconds()
	}
	c.drain()
	stop()
	watchers.Wait()
	c.run.Cluster.MaxAckPending = int(c.consumers.MaxAckPending.Load())
	c.record()
	return err
}

// loadFunc runs the publishes or the gets of one group. It calls awaitStart when it is ready to send.
type loadFunc func(awaitStart awaitStartFunc) error

// awaitStartFunc blocks until every load is ready, and returns their common start time.
type awaitStartFunc func() time.Time

// runTogether runs the loads concurrently, and returns the first error. It calls started once with their start
// time, before any of them sends a request.
//
// The loads share one schedule of rounds. If one started later than the others, its last requests would be due
// after the last round, and would count neither as answered nor as lost.
func runTogether(loads []loadFunc, started func(time.Time)) error {
	var preparing sync.WaitGroup
	preparing.Add(len(loads))
	start := sync.OnceValue(func() time.Time {
		now := time.Now()
		started(now)
		return now
	})
	var running errgroup.Group
	for _, run := range loads {
		running.Go(func() error {
			ready := sync.OnceFunc(preparing.Done)
			defer ready() // a load that fails before its start must not block the others
			return run(func() time.Time {
				ready()
				preparing.Wait()
				return start()
			})
		})
	}
	return running.Wait()
}

// drain waits up to drainTime for the outstanding deliveries. It also waits after an abort, because messages
// in flight would otherwise count as lost.
func (c *check) drain() {
	deadline := time.Now().Add(drainTime)
	for c.backlog() > 0 && time.Now().Before(deadline) {
		time.Sleep(10 * time.Millisecond)
	}
}

// publishAll runs the publishes of one group. It calls awaitStart before the first publish.
func (c *check) publishAll(ctx context.Context, g *group, awaitStart awaitStartFunc) error {
	acks := c.meter.Counter(activity.Messages, g.BatchSize())
	stopMeter := acks.Start()
	defer stopMeter()
	publish := func(n int64, due time.Time) { c.publish(g, n, due, acks) }
	return c.runOpenLoop(ctx, g.PublishRate(), &g.ack, awaitStart, publish)
}

// runOpenLoop calls send rate times per second, with the number of the request and the time at which it was
// due. On a live account, the rate rises gradually. Requests that were never sent are added to latency.
func (c *check) runOpenLoop(
	ctx context.Context, rate float64, latency *series, awaitStart awaitStartFunc, send func(n int64, due time.Time),
) error {
	// There are enough workers to keep the rate even if every request times out.
	inFlight := math.Ceil(rate * jsload.PublishTimeout.Seconds())
	config := load.Config{
		AwaitStart: awaitStart,
		Workers:    int(min(maxInFlight, inFlight)),
		Pacer:      load.Open{Rate: rate},
		Warmup:     c.warmup(),
		Duration:   c.duration,
		Grace:      jsload.PublishTimeout + time.Second,
		// send records the latencies, by round.
		CountOnly: true,
	}
	if c.req.AllowLive {
		config.Pacer = load.Ramp{Rate: rate, Time: rampTime}
	}
	out, err := load.RunRequests(ctx, config, func(n int64, due time.Time) error {
		send(n, due)
		return nil // a worker would stop after repeated errors
	})
	if err == nil {
		latency.addUnsent(&c.rounds, out.Unsent+out.Unfinished)
	}
	return err
}

// publish sends publish n of a group, and records its latency from the time at which it was due.
func (c *check) publish(g *group, n int64, due time.Time, acks activity.Counter) {
	if c.req.AllowLive {
		slow := time.AfterFunc(maxLiveAck, func() { c.stopLiveLoad("acks", "one took over "+maxLiveAck.String()) })
		defer slow.Stop()
	}
	target, firstMessage := c.layout.Locate(g.index, n)
	leader := c.streams[target.Index].leader.Load()
	ack, err := c.publisher.Send(g.index, n)
	if jsload.IsRejection(err) {
		c.stopForRejection(err)
	} else if err != nil && c.req.AllowLive {
		c.stopLiveLoad("acks", err.Error())
	}
	g.ack.add(&c.rounds, due, time.Since(due), err)
	c.totals.publishes.add(&c.rounds, due, err)
	if leader != nil {
		leader.ack.add(&c.rounds, due, time.Since(due), err)
	}
	if err != nil {
		return
	}
	acks.Add(target.Index, time.Since(due))
	if g.GetRate > 0 {
		g.gets.getters[target.Position].Stored(firstMessage, ack)
	}
}

// backlog returns the deliveries that are still due for the acknowledged messages.
func (c *check) backlog() (due int64) {
	for _, g := range c.groups {
		due += c.backlogOf(g)
	}
	return due
}

func (c *check) backlogOf(g *group) int64 {
	return max(0, c.publisher.Deliveries(g.index)-g.delivered.Load())
}

// supervise reports progress every second. It aborts the load if storage runs out, if
// a live account slows down, or, with FailFast, a while after the first failed request.
func (c *check) supervise(ctx context.Context) {
	var sinceFailure time.Duration
	for range ticks(ctx, time.Second) {
		remaining := time.Until(c.rounds.start) + c.duration + drainTime
		c.req.Observe(runner.Progress{Step: "workload", Round: 1, Rounds: 1, Remaining: remaining})
		if !c.publisher.Clients[0].Conn().IsConnected() {
			c.totals.disconnected += time.Second
		}
		acks := c.totals.publishes.lap()
		gets := c.totals.gets.lap()
		failed := c.totals.publishes.firstError() != nil || c.totals.gets.firstError() != nil
		if failed {
			sinceFailure += time.Second
		}
		c.guardStorage(ctx, failed)
		switch {
		case c.req.AllowLive && acks.slowedDown():
			c.stopLiveLoad("acks", acks.describeRise())
		case c.req.AllowLive && gets.slowedDown():
			c.stopLiveLoad("gets", gets.describeRise())
		case c.req.FailFast && sinceFailure > roundLength:
			// One round is long enough for an election, and for the probes to show the cause.
			c.abort(errFailFast)
		}
	}
}

// stopLiveLoad ends the load on a live account, with an incident that has the rate reached so far.
// requests is "acks" or "gets".
func (c *check) stopLiveLoad(requests, reason string) {
	rampLeft := time.Until(c.rounds.start).Seconds() / rampTime.Seconds()
	fraction := min(1, 1-rampLeft) // of the full rate
	reached := fmt.Sprintf("%.0f msg/s", fraction*c.run.Workload.Rate())
	if rate := c.run.Workload.GetRate(); rate > 0 {
		reached += fmt.Sprintf(" and %.0f gets/s", fraction*rate)
	}
	err := fmt.Errorf("%s slowed down at %s: %s", requests, reached, reason)
	c.abort(incident{err, results.LiveImpact})
}
