package probes

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats.go"
	"golang.org/x/sync/errgroup"

	"storebench/internal/load"
	"storebench/results/measure"
)

// RaftElection measures how long a real cluster takes to replace a leader.
type RaftElection struct{ raftParams }

var _ = register(func() Probe { return &RaftElection{defaultRaft()} })

const (
	// electionTimeout is how long a round waits for a leader: three times maxElectionTimeout.
	electionTimeout = 27 * time.Second
	// survivor is the server that is neither on the volume nor killed.
	survivor = 2
)

// SteppedDown is the metric for a leader transfer to the server on the volume.
const SteppedDown = "stepped_down"

// Info implements Probe.
func (p *RaftElection) Info() Info {
	return p.info(Info{
		Name:    "raft-election",
		Topic:   "elections",
		Summary: "how long the streams of a real group are without a leader when it steps down and when it is killed, while messages are published",
		Why:     "A group without a leader takes no message. When the leader is killed the others notice after 4 to 9 s, and then each vote is a durable write: with one server gone the vote of the one on this volume is needed for every election.",
		Metrics: []Metric{
			{Name: SteppedDown, Unit: measure.Seconds, Help: "for each stream: from the request that its leader hands over to the server on this volume until the stream acknowledges a publish"},
			{Name: "killed", Unit: measure.Seconds, Help: "from the death of the server that led all streams until every stream acknowledges a publish again, including the 4 to 9 s until the death is noticed"},
			{Name: "rejoined", Unit: measure.Seconds, Help: "from the restart of that server until it is current again"},
		},
		Overhead: 2*electionTimeout + p.FormTimeout + requestTimeout,
	})
}

// Run implements Probe. Regardless of Place, another server leads first, so that killing it makes
// the server on the volume vote. Messages are published throughout, and the elections start after
// the warm-up and duration.
func (p *RaftElection) Run(ctx context.Context, env *Env) ([]measure.Measurement, error) {
	return p.withRaft(ctx, env, witness, nil, func(ctx context.Context, g *raftGroup) ([]measure.Measurement, error) {
		if err := g.connectToSurvivor(); err != nil {
			return nil, err
		}
		e := &electionRound{g: g, sampler: env.StartSampler(g.pids()...), start: time.Now()}
		loadCtx, stop := context.WithCancel(ctx)
		defer stop()
		var publishers errgroup.Group
		publishers.Go(func() error { return g.publishUntil(loadCtx, env.Warmup+env.Duration+p.Info().Overhead) })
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
func (g *raftGroup) connectToSurvivor() error {
	nc, err := g.cluster.Connect(survivor, false)
	if err != nil {
		return err
	}
	g.nc.Close()
	g.nc = nc
	return nil
}

// publishUntil publishes until ctx is done or limit has passed. It ignores publish errors, which
// are expected while there is no leader.
func (g *raftGroup) publishUntil(ctx context.Context, limit time.Duration) error {
	_, err := load.Run(ctx, load.Config{Workers: g.params.Concurrency, Pacer: g.openLoop(), Duration: limit, Clock: load.NewTimerClock()}, func(_ int, n int64) error {
		_, _ = g.publish(n)
		return nil
	})
	if ctx.Err() != nil {
		return nil // the normal way to stop
	}
	return err
}

// electionRound is a running round of RaftElection.
type electionRound struct {
	g       *raftGroup
	start   time.Time
	sampler *measure.ContextSampler
	results []measure.Measurement
}

// run waits for delay, counts the unprovoked elections, and then forces elections.
func (e *electionRound) run(ctx context.Context, delay time.Duration) error {
	if err := sleep(ctx, delay); err != nil {
		return err
	}
	e.results = append(e.results, e.g.leaderLosses(ctx, e.start, time.Since(e.start), measure.Context{})...)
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
	g := e.g
	g.savedPeaks = g.peakMemory()
	e.sampler.RemoveProcess(g.pids()[witness])
	begin := time.Now()
	if err := g.cluster.Node(witness).Kill(ctx); err != nil {
		return err
	}
	err := g.eachStream(func(i int) error { return g.publishUntilAcked(ctx, i) })
	e.record("killed", time.Since(begin), err == nil)
	if err := g.cluster.Node(witness).Restart(); err != nil {
		return err
	}
	e.sampler.AddProcess(g.pids()[witness])
	begin = time.Now()
	timeoutCtx, cancel := context.WithTimeout(ctx, g.params.FormTimeout)
	defer cancel()
	_, err = g.cluster.WaitFormed(timeoutCtx)
	if err != nil && ctx.Err() == nil && !errors.Is(timeoutCtx.Err(), context.DeadlineExceeded) {
		return err
	}
	e.record("rejoined", time.Since(begin), err == nil)
	return context.Cause(ctx)
}

// stepDown times the transfer of every stream to the server on the volume. It first moves them
// away, since the last election may have left some there.
func (e *electionRound) stepDown(ctx context.Context) error {
	g := e.g
	err := withRequestTimeout(ctx, func(ctx context.Context) error {
		return g.eachStream(func(i int) error {
			_, err := g.cluster.SetStreamLeader(ctx, g.nc, g.names[i], survivor)
			return err
		})
	})
	if err != nil {
		return fmt.Errorf("move the leaders away from the volume before they step down for it: %w", err)
	}
	each := make([]*measure.Distribution, len(g.names))
	_ = g.eachStream(func(i int) error {
		elapsed, err := g.transferLeader(ctx, i)
		each[i] = singleOp(elapsed, err == nil)
		return nil
	})
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	all := &measure.Distribution{}
	for _, d := range each {
		err = errors.Join(err, all.Merge(d))
	}
	e.results = append(e.results, latencyMetric(SteppedDown, e.start, time.Since(e.start), measure.Context{}, all))
	return err
}

// transferLeader moves stream i to the server on the volume and waits until it accepts a publish.
func (g *raftGroup) transferLeader(ctx context.Context, i int) (elapsed time.Duration, err error) {
	timeoutCtx, cancel := context.WithTimeout(ctx, electionTimeout)
	defer cancel()
	begin := time.Now()
	if _, err = g.cluster.SetStreamLeader(timeoutCtx, g.nc, g.names[i], target); err == nil {
		err = g.publishUntilAcked(timeoutCtx, i)
	}
	return time.Since(begin), err
}

// publishUntilAcked publishes to stream i every 500 ms until any of the publishes is acknowledged.
func (g *raftGroup) publishUntilAcked(ctx context.Context, i int) error {
	timeoutCtx, cancel := context.WithTimeout(ctx, electionTimeout)
	defer cancel()
	sub, err := g.nc.SubscribeSync(nats.NewInbox())
	if err != nil {
		return err
	}
	defer func() { _ = sub.Unsubscribe() }() // the connection is closed after the round
	for {
		attemptCtx, cancel := context.WithTimeout(timeoutCtx, 500*time.Millisecond)
		err := g.nc.PublishRequest(g.subjects[i], sub.Subject, g.payload)
		var reply *nats.Msg
		if err == nil {
			reply, err = sub.NextMsgWithContext(attemptCtx)
		}
		cancel()
		if err == nil && len(reply.Data) > 0 && isAck(reply.Data) { // an empty reply means no responders
			return nil
		}
		if err := sleep(timeoutCtx, 10*time.Millisecond); err != nil {
			return err
		}
	}
}
