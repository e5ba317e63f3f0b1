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
	// MinDuration is the shortest measured load. It gives each of minRounds a sample of every probe.
	MinDuration = 10 * time.Second
	// minRounds is the number of rounds that a comparison with a baseline needs.
	minRounds = 5
	// roundLength is the usual length of a round.
	roundLength = 10 * time.Second
	// quickDuration is the measured time of a screening profile, such as quick.
	quickDuration = 20 * time.Second
	// warmupTime is the unmeasured time at the start of the load.
	warmupTime = 2 * time.Second
	// rampTime replaces warmupTime on a live account. The load rises to its full rate during this time.
	rampTime = 20 * time.Second
	// drainTime is how long consumers may take for the last messages.
	drainTime = 2 * time.Second
	// maxInFlight limits the unanswered publishes or gets of a group. Further requests wait, and the wait
	// counts as latency.
	maxInFlight = 1 << 15
	// pullBatch is the messages per pull request. It is the default of the Go client's Consume.
	pullBatch = 500
)

// On a live account the load stops if one ack or get takes maxLiveAck, or if the mean latency of one second
// exceeds both minSlowAck and liveSlowdown times the mean of the fastest second.
const (
	maxLiveAck   = time.Second
	minSlowAck   = 50 * time.Millisecond
	liveSlowdown = 5
)

var (
	errFailFast     = errors.New("stopped early because requests failed; use --fail-fast=false to run to the end")
	errSetupTimeout = errors.New("timed out")
)

// incident is an error that ends the load, and becomes an incident of the run.
type incident struct {
	error
	kind results.IncidentKind
}

// check holds the state of one run against a cluster.
type check struct {
	req engine.Request
	// maxFootprint limits the bytes that the run stores on one server; 0 is DefaultFootprint.
	maxFootprint units.Size
	login        monitor.Login
	run          *results.Run
	abort        context.CancelCauseFunc
	duration     time.Duration  // of the measured load
	meter        activity.Meter // of acknowledged messages

	token     string // random; it identifies the run
	name      string // prefix of the names of the run's streams, with the token
	subject   string // prefix of their subjects, with the token
	layout    jsload.Layout
	groups    []*group
	placement *jetstream.Placement

	js        jetstream.JetStream // for the API and the probes, which must not queue behind the workload
	getClient jetstream.JetStream // nil if the workload has no gets
	publisher *jsload.Publisher
	consumers jsload.Consumers
	streams   []*stream // of the workload
	servers   map[string]*server
	addresses []string // URLs of the servers that the client knows
	created   []string // streams that may exist
	leftover  error    // set if a stream may still appear after its removal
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
// DefaultFootprint. It evaluates built-in thresholds for clusters, plus those of the profile and the user. An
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

	err = c.setUpAndMeasure(running)
	c.abortIfClosed()
	stopCause := cmp.Or(context.Cause(running), err)
	c.tearDown(ctx)
	if err := c.recordStop(ctx, stopCause); err != nil {
		return nil, err
	}
	c.run.Ended = time.Now().UTC()
	if req.Baseline != nil {
		req.Baseline.Apply(c.run)
	}
	return c.run, nil
}

// setUpAndMeasure creates the streams and consumers, reports their footprint, and runs the load.
func (c *check) setUpAndMeasure(ctx context.Context) error {
	if err := c.setUp(ctx); err != nil {
		return err
	}
	if err := c.seedStreams(ctx); err != nil {
		return err
	}
	note := fmt.Sprintf("Footprint: up to %s on each server, Raft logs included. The servers could reserve %s.",
		units.Size(c.run.Cluster.Footprint).Human(), units.Size(c.reserve).Human())
	c.req.Observe(runner.Progress{Note: note})
	return c.measure(ctx)
}

// tearDown stops the consumers and removes the streams, even if ctx is done. A stream that may remain
// becomes an incident.
func (c *check) tearDown(ctx context.Context) {
	c.consumers.Stop()
	c.req.Observe(runner.Progress{Step: "removing the streams"})
	removeErr := removeStreams(ctx, c.js, c.created)
	if err := cmp.Or(removeErr, c.leftover); err != nil {
		c.req.Observe(runner.Progress{Note: "storebench: " + err.Error()})
		c.addIncident(results.ToolError, err)
	}
}

// recordStop adds the cause of an early stop to the run, as an incident or a note. Any cause that is not a
// result of the check is returned instead. ctx is done if the user has interrupted the check.
func (c *check) recordStop(ctx context.Context, cause error) error {
	var stop incident
	switch {
	case cause == nil:
	case ctx.Err() != nil && c.run.Cluster.Seconds > 0:
		c.addIncident(results.Interrupted, errors.New("the load had not ended"))
	case errors.Is(cause, errFailFast):
		c.run.Notes = append(c.run.Notes, cause.Error())
	case errors.As(cause, &stop):
		c.addIncident(stop.kind, stop)
	case errors.Is(cause, errSetupTimeout):
		c.addIncident(results.Unresponsive, cause)
	default:
		return cause
	}
	return nil
}

func (c *check) addIncident(kind results.IncidentKind, err error) {
	c.run.Incidents = append(c.run.Incidents, results.Incident{Kind: kind, At: time.Now().UTC(), Detail: err.Error()})
}

// measuredDuration returns the length of the load after its warm-up. By default, it covers one periodic sync.
func measuredDuration(req engine.Request) time.Duration {
	switch {
	case req.Duration > 0:
		return req.Duration
	case req.Profile.Soak:
		return time.Duration(req.Profile.Duration)
	case profiles.Screening(req.Profile.Duration):
		return quickDuration
	}
	return req.Profile.Workload.Server.SyncInterval.Period() + roundLength
}

// newCheck validates req, and returns a check that has not connected yet. Its errors are usage errors.
func newCheck(req engine.Request, maxFootprint units.Size) (*check, error) {
	w := req.Profile.Workload
	c := &check{req: req, maxFootprint: maxFootprint, duration: measuredDuration(req), servers: map[string]*server{}}
	if c.duration < MinDuration {
		return nil, cmderr.Usagef("--duration %v: expected at least %v for a cluster", c.duration, MinDuration)
	}
	publishesTwicePerStream := func(g workload.StreamGroup) bool {
		return g.PublishRate()*c.duration.Seconds() >= float64(2*g.Count)
	}
	if !slices.ContainsFunc(w.Streams, publishesTwicePerStream) {
		return nil, cmderr.Usagef("--rate %g does not reach all %d streams in %v: raise it, or --duration",
			w.Rate(), w.StreamCount(), c.duration)
	}
	c.token = rand.Text()[:8]
	c.name = namePrefix + c.token
	c.subject = subjectOf(c.token)
	c.layout = jsload.NewLayout(w, c.name, c.subject)
	for i, g := range w.Streams {
		c.groups = append(c.groups, &group{StreamGroup: g, index: i})
	}
	c.publisher = jsload.NewPublisher(c.layout)
	c.publisher.Timestamps = true
	c.consumers.PullBatch = pullBatch
	c.consumers.InactiveThreshold = maxAge

	var err error
	c.run, err = newRun(req, c.duration)
	if err == nil && req.Baseline != nil {
		err = req.Baseline.CheckCompatible(c.run)
	}
	return c, cmderr.AsUsage(err)
}

// connect opens one connection each for the API, the publishers, the consumers and any gets.
func (c *check) connect(ctx context.Context) error {
	var err error
	c.js, err = connect(ctx, c.login, c.abort)
	if err != nil {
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
	c.run.Cluster.Version = nc.ConnectedServerVersion()
	c.addresses = nc.Servers()
	if u, err := url.Parse(nc.ConnectedUrl()); err == nil {
		c.run.Volume.Path = u.Scheme + "://" + u.Host // without credentials
	}
	return nil
}

// clients returns the clients that connect has opened. The first is nil if it could open none.
func (c *check) clients() []jetstream.JetStream {
	clients := slices.Concat([]jetstream.JetStream{c.js}, c.publisher.Clients, c.consumers.Clients)
	if c.getClient != nil {
		clients = append(clients, c.getClient)
	}
	return clients
}

// abortIfClosed aborts the check with the server's reason if it has closed a connection. A request on such a
// connection fails before the connection's handler reports that reason.
func (c *check) abortIfClosed() {
	for _, js := range c.clients() {
		if js.Conn().IsClosed() {
			c.abort(closedError(js.Conn()))
		}
	}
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
//
//	| warm-up | round 0 | round 1 | ... | last round | drain |
//	          ^ c.rounds.start
//	          |<------------ c.duration ------------>|
func (c *check) measure(ctx context.Context) error {
	watching, stop := context.WithCancel(ctx)
	var watchers sync.WaitGroup
	// The first load to start fixes the schedule of the rounds, and starts the watchers.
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

// drain waits up to drainTime for the outstanding deliveries. It also waits after an abort, because messages
// in flight would otherwise count as lost.
func (c *check) drain() {
	deadline := time.Now().Add(drainTime)
	for c.backlog() > 0 && time.Now().Before(deadline) {
		time.Sleep(10 * time.Millisecond)
	}
}

// publishAll runs the publishes of one group. It calls started before the first publish.
func (c *check) publishAll(ctx context.Context, g *group, started func(time.Time)) error {
	acks := c.meter.Counter(activity.Messages, g.BatchSize())
	stopMeter := acks.Start()
	defer stopMeter()
	publish := func(n int64, due time.Time) { c.publish(g, n, due, acks) }
	return c.runOpenLoop(ctx, g.PublishRate(), &g.ack, started, publish)
}

// runOpenLoop calls send rate times per second, with the number of the request and the time at which it was
// due. On a live account, the rate rises gradually. Requests that were never sent are added to latency.
func (c *check) runOpenLoop(
	ctx context.Context, rate float64, latency *series, started func(time.Time), send func(n int64, due time.Time),
) error {
	// There are enough workers to keep the rate even if every request times out.
	inFlight := math.Ceil(rate * jsload.PublishTimeout.Seconds())
	config := load.Config{
		Workers:  int(min(maxInFlight, inFlight)),
		Pacer:    load.Open{Rate: rate},
		Clock:    load.NewTimerClock(),
		Warmup:   c.warmup(),
		Duration: c.duration,
		Grace:    jsload.PublishTimeout + time.Second,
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
	target, firstMessage := c.layout.Locate(g.index, n)
	leader := c.streams[target.Index].leader.Load()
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
	if err != nil {
		return
	}
	acks.Add(target.Index, time.Since(due))
	if g.GetRate > 0 {
		g.gets.getters[target.Position].Stored(firstMessage, ack)
	}
	if g.EraseRate > 0 {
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

// supervise reports progress and samples the backlog every second. It aborts the load if storage runs out, if
// a live account slows down, or, with FailFast, a while after the first failed request.
func (c *check) supervise(ctx context.Context) {
	var sinceFailure time.Duration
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
	share := min(1, 1-rampLeft) // of the full rate
	reached := fmt.Sprintf("%.0f msg/s", share*c.run.Workload.Rate())
	if rate := c.run.Workload.GetRate(); rate > 0 {
		reached += fmt.Sprintf(" and %.0f gets/s", share*rate)
	}
	err := fmt.Errorf("%s slowed down at %s: %s", requests, reached, reason)
	c.abort(incident{err, results.LiveImpact})
}
