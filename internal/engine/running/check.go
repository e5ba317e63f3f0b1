// Package running checks a running cluster as an ordinary JetStream client. It runs the workload on streams
// of its own, probes each server meanwhile, and removes what it created.
package running

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"storebench/internal/engine"
	"storebench/internal/engine/runner"
	"storebench/internal/nats/jsload"
	"storebench/internal/nats/monitor"
	"storebench/internal/probes/activity"
	"storebench/internal/profiles"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/text/cmderr"
	"storebench/internal/text/units"
)

const (
	// MinDuration is the shortest measured load. It gives each of minRounds a sample of every probe.
	MinDuration = 10 * time.Second
	// minRounds is the number of rounds whose median a comparison with a baseline uses.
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
	// maxFootprint limits the run's footprint, which is the bytes that it stores on one server. It is 0 without
	// --max-footprint; DefaultFootprint then applies.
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
	// maxConsumers is the account's limit for each stream, if positive. A stream cannot have a higher one.
	maxConsumers int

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
	case ctx.Err() != nil && c.hasMeasured():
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

// hasMeasured reports whether the load ran beyond its warm-up. It is false until the load has ended.
func (c *check) hasMeasured() bool { return c.run.Cluster.Seconds > 0 }

func (c *check) addIncident(kind results.IncidentKind, err error) {
	c.run.Incidents = append(c.run.Incidents, results.Incident{Kind: kind, At: time.Now().UTC(), Detail: err.Error()})
}

// measuredDuration returns the length of the load after its warm-up. By default, that is the server's sync
// interval plus one round, so that the load covers one periodic sync.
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
	return c, cmderr.AsUsage(err)
}
