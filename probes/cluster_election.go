package probes

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats.go"
	"golang.org/x/sync/errgroup"

	"storebench/internal/load"
	"storebench/internal/nats/jsload"
	"storebench/results/measure"
)

// RaftElection measures how long a real cluster takes to replace a leader.
type RaftElection struct {
	placementParams
	Rate float64 `param:"rate" min:"0.1" max:"1000000" help:"total msg/s"`
	writerParams
}

var _ = register(func() Probe {
	p := &RaftElection{placementParams: defaultPlacement(), Rate: 1000, writerParams: defaultWriters()}
	p.Concurrency, p.MaxBytes = 64, 8<<20
	return p
})

func (p *RaftElection) spec() clusterSpec {
	return plainStreams(p.placementParams, p.Rate, p.writerParams)
}

const (
	// electionTimeout is how long a round waits for a leader: three times maxElectionTimeout.
	electionTimeout = 27 * time.Second
	// survivor is the server that is neither on the volume nor killed.
	survivor = 2
)

// SteppedDown is the metric for a leader transfer to the server on the volume.
const SteppedDown = "stepped_down"

func (p *RaftElection) takeLoad(l Load) {
	p.writerParams.takeLoad(l)
	p.Rate = l.capped().Rate
}

func (p *RaftElection) traits() Traits { return p.writerTraits(measure.OpenLoop) }

// Info implements Probe.
func (p *RaftElection) Info() Info {
	return p.spec().info(Info{
		Name:    "raft-election",
		Topic:   "elections",
		Summary: "failover time after a leader steps down or is killed, in a 3-node cluster",
		Why:     "A stream without a leader rejects publishes. Followers detect a dead leader after 4 to 9 s, and each vote is a durable write. With one server down, every election needs the vote of the server on this volume.",
		Metrics: []Metric{
			{Name: SteppedDown, ID: "stepdown", Title: "failover after a leader steps down", Unit: measure.Seconds, Help: "per stream, time from a leader transfer request until the server on the volume acknowledges a publish"},
			{Name: "killed", ID: "failover", Title: "failover after a leader is killed", Unit: measure.Seconds, Help: "time from killing the leader until every stream acknowledges a publish, including 4 to 9 s of failure detection"},
			{Name: "rejoined", Unit: measure.Seconds, Help: "time from the restart of the killed server until it is current"},
		},
		Overhead: 2*electionTimeout + p.StartupTimeout + requestTimeout,
	})
}

// Run implements Probe. Regardless of Placement, another server leads first, so that killing it makes
// the server on the volume vote. Messages are published throughout, and the elections start after
// the warm-up and duration.
func (p *RaftElection) Run(ctx context.Context, env *Env) ([]measure.Measurement, error) {
	return p.spec().withRaft(ctx, env, witness, nil, func(ctx context.Context, rc *raftCluster) ([]measure.Measurement, error) {
		if err := rc.connectToSurvivor(); err != nil {
			return nil, err
		}
		e := &electionRound{rc: rc, sampler: env.StartSampler(rc.pids()...), start: time.Now()}
		loadCtx, stop := context.WithCancel(ctx)
		defer stop()
		var publishers errgroup.Group
		publishers.Go(func() error {
			return rc.publishUntil(loadCtx, p.Concurrency, env.Warmup+env.Duration+p.Info().Overhead)
		})
		err := e.run(ctx, env.Warmup+env.Duration)
		stop()
		err = errors.Join(err, publishers.Wait())
		stats := e.sampler.Stop()
		for i := range e.results {
			e.results[i].Rounds[0].Context = stats
		}
		return e.results, err
	})
}

// connectToSurvivor moves the client off the server that will be killed.
func (rc *raftCluster) connectToSurvivor() error {
	js, err := rc.connect(survivor)
	if err != nil {
		return err
	}
	rc.js.Conn().Close()
	rc.js, rc.publisher.Clients[0] = js, js
	return nil
}

// publishUntil publishes until ctx is done or limit has passed. It ignores publish errors, which
// are expected while there is no leader.
func (rc *raftCluster) publishUntil(ctx context.Context, publishers int, limit time.Duration) error {
	_, err := load.Run(ctx, load.Config{Workers: publishers, Pacer: rc.openLoop(), Duration: limit, Clock: newPublishClock()}, func(_ int, n int64) error {
		_, _ = rc.publisher.Publish(n)
		return nil
	})
	if ctx.Err() != nil {
		return nil // the normal way to stop
	}
	return err
}

// electionRound is a running round of RaftElection.
type electionRound struct {
	rc      *raftCluster
	start   time.Time
	sampler *measure.ContextSampler
	results []measure.Measurement
}

// run waits for delay, counts the unprovoked elections, and then forces elections.
func (e *electionRound) run(ctx context.Context, delay time.Duration) error {
	if err := sleep(ctx, delay); err != nil {
		return err
	}
	e.results = append(e.results, e.rc.leaderLosses(ctx, e.start, time.Since(e.start), measure.Context{})...)
	if err := e.killAndRestart(ctx); err != nil {
		return err
	}
	return e.stepDown(ctx)
}

// record adds the measurement of one operation, censored unless done.
func (e *electionRound) record(metric string, elapsed time.Duration, done bool) {
	e.results = append(e.results, singleOpMetric(metric, e.start, elapsed, measure.Context{}, done))
}

// killAndRestart kills the witness, which leads all streams, and restarts it.
func (e *electionRound) killAndRestart(ctx context.Context) error {
	rc := e.rc
	rc.savedPeaks = rc.peakMemory()
	e.sampler.RemoveProcess(rc.pids()[witness])
	begin := time.Now()
	if err := rc.cluster.Node(witness).Kill(ctx); err != nil {
		return err
	}
	err := rc.eachStream(func(i int) error { return rc.publishUntilAcked(ctx, i) })
	e.record("killed", time.Since(begin), err == nil)
	if err := rc.cluster.Node(witness).Restart(); err != nil {
		return err
	}
	e.sampler.AddProcess(rc.pids()[witness])
	begin = time.Now()
	timeoutCtx, cancel := context.WithTimeout(ctx, rc.spec.StartupTimeout)
	defer cancel()
	_, err = rc.cluster.WaitFormed(timeoutCtx)
	if err != nil && ctx.Err() == nil && !errors.Is(timeoutCtx.Err(), context.DeadlineExceeded) {
		return err
	}
	e.record("rejoined", time.Since(begin), err == nil)
	return context.Cause(ctx)
}

// stepDown times the transfer of every stream to the server on the volume. It first moves them
// away, since the last election may have left some there.
func (e *electionRound) stepDown(ctx context.Context) error {
	rc := e.rc
	err := withRequestTimeout(ctx, func(ctx context.Context) error {
		return rc.eachStream(func(i int) error {
			_, err := rc.cluster.SetStreamLeader(ctx, rc.js.Conn(), rc.names[i], survivor)
			return err
		})
	})
	if err != nil {
		return fmt.Errorf("move leaders off the volume before the step-down test: %w", err)
	}
	each := make([]*measure.Distribution, len(rc.names))
	_ = rc.eachStream(func(i int) error {
		elapsed, err := rc.transferLeader(ctx, i)
		each[i] = singleOp(elapsed, err == nil)
		return nil
	})
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	all := &measure.Distribution{}
	for _, d := range each {
		all.Merge(d)
	}
	e.results = append(e.results, latencyMetric(SteppedDown, e.start, time.Since(e.start), measure.Context{}, all))
	return err
}

// transferLeader moves stream i to the server on the volume and waits until it accepts a publish.
func (rc *raftCluster) transferLeader(ctx context.Context, i int) (elapsed time.Duration, err error) {
	timeoutCtx, cancel := context.WithTimeout(ctx, electionTimeout)
	defer cancel()
	begin := time.Now()
	if _, err = rc.cluster.SetStreamLeader(timeoutCtx, rc.js.Conn(), rc.names[i], target); err == nil {
		err = rc.publishUntilAcked(timeoutCtx, i)
	}
	return time.Since(begin), err
}

// publishUntilAcked publishes to stream i every 500 ms until any of the publishes is acknowledged.
func (rc *raftCluster) publishUntilAcked(ctx context.Context, i int) error {
	timeoutCtx, cancel := context.WithTimeout(ctx, electionTimeout)
	defer cancel()
	sub, err := rc.js.Conn().SubscribeSync(nats.NewInbox())
	if err != nil {
		return err
	}
	defer func() { _ = sub.Unsubscribe() }() // the connection is closed after the round
	for {
		attemptCtx, cancel := context.WithTimeout(timeoutCtx, 500*time.Millisecond)
		request := rc.publisher.Message(i, 0)
		err := rc.js.Conn().PublishRequest(request.Subject, sub.Subject, request.Data)
		var reply *nats.Msg
		if err == nil {
			reply, err = sub.NextMsgWithContext(attemptCtx)
		}
		cancel()
		if err == nil && jsload.IsAck(reply.Data) {
			return nil
		}
		if err := sleep(timeoutCtx, 10*time.Millisecond); err != nil {
			return err
		}
	}
}
