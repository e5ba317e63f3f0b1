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
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"storebench/internal/cmderr"
	"storebench/internal/engine"
	"storebench/internal/engine/runner"
	"storebench/internal/load"
	"storebench/internal/nats/jsload"
	"storebench/internal/nats/monitor"
	"storebench/internal/sys/volume"
	"storebench/results"
	"storebench/results/measure"
)

const (
	// MinDuration gives each of minRounds a sample of every probe.
	MinDuration = 10 * time.Second
	// minRounds is what a comparison with a baseline needs, and roundLength the usual length of one.
	minRounds, roundLength = 5, 10 * time.Second
	// quickDuration is that of the profile quick.
	quickDuration = 20 * time.Second
	// warmupTime is not measured. On a live account it is rampTime, over which the load rises.
	warmupTime, rampTime = 2 * time.Second, 20 * time.Second
	// drainTime is how long consumers may take for the last messages.
	drainTime = 2 * time.Second
	// maxInFlight limits the unacknowledged publishes. Further ones wait, which counts as latency.
	maxInFlight = 1 << 15
	// pullBatch is the default of the Go client's Consume.
	pullBatch = 500
)

// On a live account the load stops if one ack takes maxLiveAck, or if the mean of one second exceeds both
// minSlowAck and liveSlowdown times the mean of the fastest second.
const (
	maxLiveAck   = time.Second
	minSlowAck   = 50 * time.Millisecond
	liveSlowdown = 5
)

var (
	errFailed = errors.New("stopped early because publishes failed; use --fail-fast=false to run to the end")
	errSetup  = errors.New("timed out")
)

// incident is an error that ends the load, and becomes an incident of the run.
type incident struct {
	error
	kind results.IncidentKind
}

// Options are the settings that only the check of a cluster has.
type Options struct {
	Thresholds []string // added to the built-in ones
	// MaxFootprint limits the bytes that the run stores on one server; 0 is DefaultFootprint.
	MaxFootprint measure.Size
}

// check is one run.
type check struct {
	Options
	req   engine.Request
	run   *results.Run
	w     jsload.Workload
	login monitor.Login
	abort context.CancelCauseFunc

	js        jetstream.JetStream // for the API and the probes, which must not queue behind the workload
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

// Check runs the workload of req on a cluster. It uses the workload, MaxDuration, AllowLive, FailFast, Baseline,
// Observe and the recorded fields of req. An error means that the load did not run; a cluster that is slow or
// stops responding is a result.
func Check(ctx context.Context, login monitor.Login, req engine.Request, opts Options) (*results.Run, error) {
	c := &check{Options: opts, req: req, login: login, servers: map[string]*server{}}
	if err := c.plan(); err != nil {
		return nil, err
	}
	running, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	c.abort = abort
	defer c.disconnect()
	if err := c.connect(running); err != nil {
		return nil, err
	}
	err := c.setUp(running)
	if err == nil {
		c.req.Observe(runner.Progress{Note: fmt.Sprintf("Footprint: up to %s on each server, Raft logs included. The servers could reserve %s.",
			measure.Size(c.run.Cluster.Footprint).Human(), measure.Size(c.reserve).Human())})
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
		c.run.Interrupted = true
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
	if req.Baseline != nil && !c.run.Interrupted {
		req.Baseline.Apply(c.run)
	}
	return c.run, nil
}

func (c *check) addIncident(kind results.IncidentKind, err error) {
	c.run.Incidents = append(c.run.Incidents, results.Incident{Kind: kind, At: time.Now().UTC(), Detail: err.Error()})
}

// plan fills in what is known before connecting.
func (c *check) plan() error {
	req, w := &c.req, c.req.Profile.Workload
	switch {
	case req.MaxDuration > 0:
	case req.Profile.Soak:
		req.MaxDuration = time.Duration(req.Profile.MaxDuration)
	case req.Profile.Name == "quick":
		req.MaxDuration = quickDuration
	default:
		req.MaxDuration = w.SyncPeriod() + roundLength
	}
	if req.MaxDuration < MinDuration {
		return cmderr.Usagef("--duration %v: expected at least %v for a cluster", req.MaxDuration, MinDuration)
	}
	if w.Rate*req.MaxDuration.Seconds() < float64(2*w.Streams*max(1, w.AtomicBatch)) {
		return cmderr.Usagef("--rate %g does not reach all %d streams in %v: raise it, or --duration", w.Rate, w.Streams, req.MaxDuration)
	}
	c.w = engine.Clients(w)
	token := rand.Text()[:8]
	c.w.Name, c.w.Subject, c.w.PullBatch = namePrefix+token, subjectOf(token), pullBatch
	c.w.Stream.Metadata = map[string]string{ownerKey: token}
	c.w.Stream.MaxAge, c.w.Consumer.InactiveThreshold = min(cmp.Or(c.w.Stream.MaxAge, maxAge), maxAge), maxAge
	now := time.Now().UTC()
	c.run = &results.Run{
		Schema: results.Schema, Rules: results.Rules, Tool: req.Tool, ID: volume.NewRunID("", now), Started: now, Labels: req.Labels, Host: req.Host,
		Cluster: &results.Cluster{Servers: []string{}}, MaxDuration: req.MaxDuration.Seconds(), Notes: req.Notes,
	}
	if err := describe(c.run, w); err != nil {
		return err
	}
	if err := engine.ApplyThresholds(c.run, c.Thresholds); err != nil || req.Baseline == nil {
		return err
	}
	return cmderr.AsUsage(req.Baseline.CheckCompatible(c.run))
}

// connect opens one connection each for the API, the publishers and the consumers.
func (c *check) connect(ctx context.Context) (err error) {
	c.publisher = jsload.NewPublisher(c.w, make([]byte, c.req.Profile.Workload.MessageSize))
	c.publisher.Timestamps = true
	_, _ = rand.Read(c.publisher.Payload) // incompressible; it never fails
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
	nc := c.js.Conn()
	c.run.Cluster.Version, c.addresses = nc.ConnectedServerVersion(), nc.Servers()
	if u, err := url.Parse(nc.ConnectedUrl()); err == nil {
		c.run.Volume.Path = u.Scheme + "://" + u.Host // without credentials
	}
	return nil
}

// clients returns the clients that connect has opened. The first is nil if it could open none.
func (c *check) clients() []jetstream.JetStream {
	return slices.Concat([]jetstream.JetStream{c.js}, c.publisher.Clients, c.consumers.Clients)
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
	rate := c.w.PublishRate()
	config := load.Config{
		Workers: int(min(maxInFlight, math.Ceil(rate*jsload.PublishTimeout.Seconds()))),
		Pacer:   load.Open{Rate: rate}, Warmup: c.warmup(), Duration: c.req.MaxDuration, Grace: jsload.PublishTimeout + time.Second, Clock: load.NewTimerClock(),
	}
	if c.req.AllowLive {
		config.Pacer = load.Ramp{Rate: rate, Time: rampTime}
	}
	watching, stop := context.WithCancel(ctx)
	var watchers sync.WaitGroup
	var begin time.Time
	config.Started = func(now time.Time) {
		begin, c.rounds = now, newSchedule(now, config.Warmup, config.Duration)
		c.watchServers(watching, &watchers)
		watchers.Go(func() { c.supervise(watching) })
	}
	out, err := load.Run(ctx, config, func(_ int, n int64) error {
		due, _ := config.Pacer.Due(n)
		c.publish(n, begin.Add(due))
		return nil // a worker would stop after repeated errors
	})
	c.run.Cluster.Seconds = min(max(0, time.Since(c.rounds.start)), config.Duration).Seconds()
	if err == nil {
		c.totals.addUnsent(&c.rounds, out.Missed+out.Unfinished)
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

// publish sends publish n, and records its latency from the time at which it was due.
func (c *check) publish(n int64, due time.Time) {
	if c.req.AllowLive {
		slow := time.AfterFunc(maxLiveAck, func() { c.stopLiveLoad("one took over " + maxLiveAck.String()) })
		defer slow.Stop()
	}
	index, _ := c.publisher.Locate(n)
	leader := c.streams[index].leader.Load()
	ack, err := c.publisher.Publish(n)
	if jsload.IsRejection(err) {
		c.stopForRejection(err)
	} else if err != nil && c.req.AllowLive {
		c.stopLiveLoad(err.Error())
	}
	c.totals.addPublish(&c.rounds, due, err)
	if leader != nil {
		leader.ack.add(&c.rounds, due, time.Since(due), err)
	}
	if err == nil && c.w.EraseRate > 0 {
		go c.publisher.Erase(n, ack)
	}
}

// backlog returns the deliveries that are still due for the acknowledged messages.
func (c *check) backlog() int64 {
	return max(0, c.publisher.Deliveries.Load()-c.consumers.Delivered.Load())
}

// supervise reports progress and samples the backlog every second, and ends the load when it must not
// or need not continue.
func (c *check) supervise(ctx context.Context) {
	fastest, failedFor := time.Duration(math.MaxInt64/liveSlowdown), time.Duration(0)
	for range ticks(ctx, time.Second) {
		c.req.Observe(runner.Progress{Step: "workload", Round: 1, Rounds: 1, Remaining: time.Until(c.rounds.start) + c.req.MaxDuration + drainTime})
		if slices.ContainsFunc(c.publisher.Clients, func(js jetstream.JetStream) bool { return !js.Conn().IsConnected() }) {
			c.totals.disconnected += time.Second
		}
		mean, failed := c.totals.lap(c.backlog())
		if mean > 0 {
			fastest = min(fastest, mean)
		}
		if failed {
			failedFor += time.Second
		}
		c.guardStorage(ctx, failed)
		switch {
		case c.req.AllowLive && mean > max(minSlowAck, liveSlowdown*fastest):
			c.stopLiveLoad(fmt.Sprintf("their mean rose from %v to %v", fastest.Round(100*time.Microsecond), mean.Round(time.Millisecond)))
		case c.req.FailFast && failedFor > roundLength: // long enough for an election, and for the probes to show the cause
			c.abort(errFailed)
		}
	}
}

// stopLiveLoad ends the load on a live account, and notes the rate that it had reached.
func (c *check) stopLiveLoad(why string) {
	share := min(1, 1-time.Until(c.rounds.start).Seconds()/rampTime.Seconds())
	c.abort(incident{fmt.Errorf("acks slowed down at %.0f msg/s: %s", share*c.w.Rate, why), results.LiveImpact})
}
