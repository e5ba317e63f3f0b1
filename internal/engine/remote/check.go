// Package remote checks a running cluster as an ordinary JetStream client. It runs the workload on streams
// of its own, probes each server meanwhile, and removes what it created.
package remote

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"math"
	"net/url"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/errgroup"

	"storebench/internal/activity"
	"storebench/internal/cmderr"
	"storebench/internal/engine"
	"storebench/internal/engine/runner"
	"storebench/internal/load"
	"storebench/internal/nats/jsload"
	"storebench/internal/nats/monitor"
	"storebench/internal/units"
	"storebench/profiles"
	"storebench/profiles/workload"
	"storebench/results"
)

const (
	// MinDuration gives each of minRounds a sample of every probe.
	MinDuration = 10 * time.Second
	// minRounds is what a comparison with a baseline needs, and roundLength the usual length of one.
	minRounds, roundLength = 5, 10 * time.Second
	// quickDuration is that of a screening profile, such as quick.
	quickDuration = 20 * time.Second
	// warmupTime is not measured. On a live account it is rampTime, over which the load rises.
	warmupTime, rampTime = 2 * time.Second, 20 * time.Second
	// drainTime is how long consumers may take for the last messages.
	drainTime = 2 * time.Second
	// maxInFlight limits the unanswered publishes or gets of a group. Further ones wait, which counts as latency.
	maxInFlight = 1 << 15
	// pullBatch is the default of the Go client's Consume.
	pullBatch = 500
)

// On a live account the load stops if one ack or get takes maxLiveAck, or if the mean of one second exceeds both
// minSlowAck and liveSlowdown times the mean of the fastest second.
const (
	maxLiveAck   = time.Second
	minSlowAck   = 50 * time.Millisecond
	liveSlowdown = 5
)

var (
	errFailed = errors.New("stopped early because requests failed; use --fail-fast=false to run to the end")
	errSetup  = errors.New("timed out")
)

// incident is an error that ends the load, and becomes an incident of the run.
type incident struct {
	error
	kind results.IncidentKind
}

// check is one run.
type check struct {
	req engine.Request
	// maxFootprint limits the bytes that the run stores on one server; 0 is DefaultFootprint.
	maxFootprint units.Size
	login        monitor.Login
	run          *results.Run
	abort        context.CancelCauseFunc
	duration     time.Duration  // of the measured load
	meter        activity.Meter // of acknowledged messages

	// token is random. It is part of name and subject, with which those of all streams begin.
	token, name, subject string
	layout               jsload.Layout
	groups               []*group
	placement            *jetstream.Placement

	js        jetstream.JetStream // for the API and the probes, which must not queue behind the workload
	getClient jetstream.JetStream // nil if the workload has no gets
	publisher *jsload.Publisher
	consumers jsload.Consumers
	streams   []*stream // of the workload
	servers   map[string]*server
	addresses []string // URLs of the servers that the client knows
	created   []string // streams that may exist
	leftover  error    // why one of them may appear after its removal
	reserve   int64    // bytes that each server must be able to reserve

	mu     sync.Mutex // guards what the watchers of the streams update
	rounds schedule
	totals totals
}

// group is a stream group of the workload, with its measurements.
type group struct {
	workload.StreamGroup
	index    int
	maxBytes int64 // of each stream; see fitFootprint

	ack, delivery series
	gets          gets
	delivered     atomic.Int64
	leadersLost   int // guarded by check.mu
}

// Check runs the workload of req on a cluster, and stores at most maxFootprint on each server; 0 is
// DefaultFootprint. The cluster has thresholds of its own, to which those of the profile and the user are added. An
// error means that the load did not run; a cluster that is slow or stops responding is a result.
func Check(
	ctx context.Context, login monitor.Login, req engine.Request, maxFootprint units.Size,
) (*results.Run, error) {
	c, err := newCheck(req, maxFootprint)
	if err != nil {
		return nil, err
	}
	c.login = login
	running, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	c.abort = abort
	defer c.disconnect()
	if err := c.connect(running); err != nil {
		return nil, err
	}
	err = c.setUp(running)
	if err == nil {
		err = c.seedStreams(running)
	}
	if err == nil {
		note := fmt.Sprintf("Footprint: up to %s on each server, Raft logs included. The servers could reserve %s.",
			units.Size(c.run.Cluster.Footprint).Human(), units.Size(c.reserve).Human())
		c.req.Observe(runner.Progress{Note: note})
		err = c.measure(running)
	}
	// A request fails on a closed connection before the handler of that connection reports why.
	for _, js := range c.clients() {
		if js.Conn().IsClosed() {
			abort(closedError(js.Conn()))
		}
	}
	err = cmp.Or(context.Cause(running), err)
	c.consumers.Stop()
	c.req.Observe(runner.Progress{Step: "removing the streams"})
	if left := cmp.Or(removeStreams(ctx, c.js, c.created), c.leftover); left != nil {
		c.req.Observe(runner.Progress{Note: "storebench: " + left.Error()})
		c.addIncident(results.ToolError, left)
	}
	var stop incident
	switch {
	case err == nil:
	case ctx.Err() != nil && c.run.Cluster.Seconds > 0:
		c.addIncident(results.Interrupted, errors.New("the load had not ended"))
	case errors.Is(err, errFailed):
		c.run.Notes = append(c.run.Notes, err.Error())
	case errors.As(err, &stop):
		c.addIncident(stop.kind, stop)
	case errors.Is(err, errSetup):
		c.addIncident(results.Unresponsive, err)
	default:
		return nil, err
	}
	c.run.Ended = time.Now().UTC()
	if req.Baseline != nil {
		req.Baseline.Apply(c.run)
	}
	return c.run, nil
}

func (c *check) addIncident(kind results.IncidentKind, err error) {
	c.run.Incidents = append(c.run.Incidents, results.Incident{Kind: kind, At: time.Now().UTC(), Detail: err.Error()})
}

// newCheck returns a check with what is known before connecting.
func newCheck(req engine.Request, maxFootprint units.Size) (*check, error) {
	w := req.Profile.Workload
	c := &check{req: req, maxFootprint: maxFootprint, duration: req.Duration, servers: map[string]*server{}}
	switch {
	case c.duration > 0:
	case req.Profile.Soak:
		c.duration = time.Duration(req.Profile.Duration)
	case profiles.Screening(req.Profile.Duration):
		c.duration = quickDuration
	default:
		c.duration = w.Server.SyncInterval.Period() + roundLength
	}
	if c.duration < MinDuration {
		return nil, cmderr.Usagef("--duration %v: expected at least %v for a cluster", c.duration, MinDuration)
	}
	reachesItsStreams := func(g workload.StreamGroup) bool {
		return g.PublishRate()*c.duration.Seconds() >= float64(2*g.Count)
	}
	if !slices.ContainsFunc(w.Streams, reachesItsStreams) {
		return nil, cmderr.Usagef("--rate %g does not reach all %d streams in %v: raise it, or --duration",
			w.Rate(), w.StreamCount(), c.duration)
	}
	c.token = rand.Text()[:8]
	c.name, c.subject = namePrefix+c.token, subjectOf(c.token)
	c.layout = jsload.NewLayout(w, c.name, c.subject)
	for i, g := range w.Streams {
		c.groups = append(c.groups, &group{StreamGroup: g, index: i})
	}
	c.publisher = jsload.NewPublisher(c.layout)
	c.publisher.Timestamps, c.consumers.PullBatch, c.consumers.InactiveThreshold = true, pullBatch, maxAge

	var err error
	if c.run, err = newRun(req, c.duration); err == nil && req.Baseline != nil {
		err = req.Baseline.CheckCompatible(c.run)
	}
	return c, cmderr.AsUsage(err)
}

// connect opens one connection each for the API, the publishers, the consumers and any gets.
func (c *check) connect(ctx context.Context) (err error) {
	if c.js, err = connect(ctx, c.login, c.abort); err != nil {
		return err
	}
	for _, clients := range []*[]jetstream.JetStream{&c.publisher.Clients, &c.consumers.Clients} {
		js, err := connect(ctx, c.login, c.abort)
		if err != nil {
			return err
		}
		*clients = append(*clients, js)
	}
	if c.run.Workload.GetRate() > 0 {
		c.getClient, err = connect(ctx, c.login, c.abort)
		if err != nil {
			return err
		}
	}
	nc := c.js.Conn()
	c.run.Cluster.Version, c.addresses = nc.ConnectedServerVersion(), nc.Servers()
	if u, err := url.Parse(nc.ConnectedUrl()); err == nil {
		c.run.Volume.Path = u.Scheme + "://" + u.Host // without credentials
	}
	return nil
}

// clients returns the clients that connect has opened. The first is nil if it could open none.
func (c *check) clients() []jetstream.JetStream {
	all := slices.Concat([]jetstream.JetStream{c.js}, c.publisher.Clients, c.consumers.Clients)
	if c.getClient != nil {
		all = append(all, c.getClient)
	}
	return all
}

func (c *check) disconnect() {
	for _, js := range c.clients() {
		if js != nil {
			js.Conn().Close()
		}
	}
}

// warmup returns the time at the start of the load that is not measured.
func (c *check) warmup() time.Duration {
	if c.req.AllowLive {
		return rampTime
	}
	return warmupTime
}

// measure runs the workload and the probes, and adds their measurements to the run.
func (c *check) measure(ctx context.Context) error {
	watching, stop := context.WithCancel(ctx)
	var watchers sync.WaitGroup
	var first sync.Once
	started := func(now time.Time) {
		first.Do(func() {
			c.rounds = newSchedule(now, c.warmup(), c.duration)
			c.watchServers(watching, &watchers)
			watchers.Go(func() { c.supervise(watching) })
			if c.req.ObserveLive != nil {
				watchers.Go(func() { c.meter.Watch(watching, c.req.ObserveLive) })
			}
		})
	}
	var loads errgroup.Group
	for _, g := range c.groups {
		if g.Rate > 0 {
			loads.Go(func() error { return c.publishAll(ctx, g, started) })
		}
		if g.GetRate > 0 {
			loads.Go(func() error { return c.getAll(ctx, g, started) })
			watchers.Go(func() { g.keepSeeded(watching) })
		}
	}
	err := loads.Wait()
	if !c.rounds.start.IsZero() {
		c.run.Cluster.Seconds = min(max(0, time.Since(c.rounds.start)), c.duration).Seconds()
	}
	// Even a run that was stopped drains, or messages in flight would count as lost.
	for end := time.Now().Add(drainTime); c.backlog() > 0 && time.Now().Before(end); {
		time.Sleep(10 * time.Millisecond)
	}
	stop()
	watchers.Wait()
	c.run.Cluster.MaxAckPending = int(c.consumers.MaxAckPending.Load())
	c.record()
	return err
}

// publishAll runs the publishes of one group. It calls started before the first.
func (c *check) publishAll(ctx context.Context, g *group, started func(time.Time)) error {
	acks := c.meter.Counter(activity.Messages, g.BatchSize())
	defer acks.Start()()
	publish := func(n int64, due time.Time) { c.publish(g, n, due, acks) }
	return c.runOpenLoop(ctx, g.PublishRate(), &g.ack, started, publish)
}

// runOpenLoop calls send at a rate, which rises gradually on a live account. It adds the requests that were never
// sent to latency.
func (c *check) runOpenLoop(
	ctx context.Context, rate float64, latency *series, started func(time.Time), send func(n int64, due time.Time),
) error {
	config := load.Config{
		Workers: int(min(maxInFlight, math.Ceil(rate*jsload.PublishTimeout.Seconds()))),
		Pacer:   load.Open{Rate: rate},
		Warmup:  c.warmup(), Duration: c.duration, Grace: jsload.PublishTimeout + time.Second,
	}
	if c.req.AllowLive {
		config.Pacer = load.Ramp{Rate: rate, Time: rampTime}
	}
	var begin time.Time
	config.Started = func(now time.Time) {
		begin = now
		started(now)
	}
	out, err := load.Run(ctx, config, func(_ int, n int64) error {
		due, _ := config.Pacer.Due(n)
		send(n, begin.Add(due))
		return nil // a worker would stop after repeated errors
	})
	if err == nil {
		latency.addUnsent(&c.rounds, out.Missed+out.Unfinished)
	}
	return err
}

// publish sends publish n of a group, and records its latency from the time at which it was due.
func (c *check) publish(g *group, n int64, due time.Time, acks activity.Counter) {
	if c.req.AllowLive {
		slow := time.AfterFunc(maxLiveAck, func() { c.stopLiveLoad("acks", "one took over "+maxLiveAck.String()) })
		defer slow.Stop()
	}
	to, first := c.layout.Locate(g.index, n)
	leader := c.streams[to.Index].leader.Load()
	ack, err := c.publisher.Publish(g.index, n)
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
	if err == nil {
		acks.Add(to.Index, time.Since(due))
	}
	if err == nil && g.GetRate > 0 {
		g.gets.getters[to.Position].Stored(first, ack)
	}
	if err == nil && g.EraseRate > 0 {
		go c.publisher.Erase(g.index, n, ack)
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

// supervise reports progress and samples the backlog every second, and ends the load when it must not
// or need not continue.
func (c *check) supervise(ctx context.Context) {
	var failedFor time.Duration
	for range ticks(ctx, time.Second) {
		remaining := time.Until(c.rounds.start) + c.duration + drainTime
		c.req.Observe(runner.Progress{Step: "workload", Round: 1, Rounds: 1, Remaining: remaining})
		if !c.publisher.Clients[0].Conn().IsConnected() {
			c.totals.disconnected += time.Second
		}
		c.totals.backlog = append(c.totals.backlog, float64(c.backlog()))
		acks := c.totals.publishes.lap()
		gets := c.totals.gets.lap()
		failed := c.totals.publishes.firstError() != nil || c.totals.gets.firstError() != nil
		if failed {
			failedFor += time.Second
		}
		c.guardStorage(ctx, failed)
		switch {
		case c.req.AllowLive && acks.slowedDown():
			c.stopLiveLoad("acks", acks.describeRise())
		case c.req.AllowLive && gets.slowedDown():
			c.stopLiveLoad("gets", gets.describeRise())
		case c.req.FailFast && failedFor > roundLength:
			// That is long enough for an election, and for the probes to show the cause.
			c.abort(errFailed)
		}
	}
}

// stopLiveLoad ends the load on a live account, and notes the rate that it had reached.
func (c *check) stopLiveLoad(what, why string) {
	share := min(1, 1-time.Until(c.rounds.start).Seconds()/rampTime.Seconds())
	reached := fmt.Sprintf("%.0f msg/s", share*c.run.Workload.Rate())
	if rate := c.run.Workload.GetRate(); rate > 0 {
		reached += fmt.Sprintf(" and %.0f gets/s", share*rate)
	}
	err := fmt.Errorf("%s slowed down at %s: %s", what, reached, why)
	c.abort(incident{err, results.LiveImpact})
}
