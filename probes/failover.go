package probes

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"storebench/internal/nats/natsfs"
	"storebench/profiles/workload"
	"storebench/results/measure"
)

// Failover measures what a server must do after it or a peer has failed. The election storm and the
// restart run while a replay of the workload loads the volume; the round's duration is the time for
// which that load runs first.
//
// Under the same load, it then times a worst case of a healthy server: WriteFullState during a periodic sync.
type Failover struct{ Replay }

// The most that an election storm and a restart cover. Their times are proportional to the number of
// streams and consumers, and are scaled up to the workload.
const (
	maxStormGroups      = 8000
	maxRestartStreams   = 128
	maxRestartConsumers = 200
	maxRestartBytes     = 16 * fullBlock
)

// coincidenceTimeout limits WriteFullState during a sync, which waits for up to 30 s of the stream's messages.
const coincidenceTimeout = workload.WritebackAge + grace

// Info implements Probe.
func (p *Failover) Info() Info {
	groups, restart := p.stormGroups(), newRestartSpec(p.Workload)
	info := Info{
		Metrics:   []measure.Metric{measure.Election, measure.Restart, measure.WriteFullStateSync},
		Footprint: restart.footprint().Plus(groupFootprint(int64(groups))),
		Overhead: minElectionTimeout + time.Duration(groups)*groupSetupTime + restart.overhead() +
			coincidenceTimeout,
		ParallelIO: min(groups, p.Workload.Server.Semaphore),
	}
	return p.info(info)
}

// stormGroups returns the number of Raft groups in the part of the election storm that runs.
func (p *Failover) stormGroups() int { return min(p.Workload.RaftGroups(), maxStormGroups) }

// Run implements Probe.
func (p *Failover) Run(ctx context.Context, env *Env) (rounds measure.Rounds, err error) {
	// Everything is created before the load starts, and outside of its directory.
	groupDirs, node, cache, err := p.prepare(ctx, env)
	if err != nil {
		return nil, withVolumeError(ctx, env.Dir, err)
	}
	r, err := p.open(ctx, env, filepath.Join(env.Dir, "workload"))
	if err != nil {
		return nil, err
	}
	r.startLoad(ctx)
	if err := sleep(ctx, env.Warmup+env.Duration); err != nil {
		return nil, joinErrors(err, r.close(ctx))
	}

	election, err := p.measureElection(ctx, env, r, groupDirs)
	rounds = append(rounds, election)
	if err == nil {
		var restart measure.Rounds
		restart, err = p.measureRestart(ctx, env, node, cache)
		rounds = append(rounds, restart...)
	}
	if err == nil {
		var coincidence measure.Round
		coincidence, err = measureCoincidence(ctx, env, r.busiest().store)
		rounds = append(rounds, coincidence)
	}
	err = joinErrors(err, r.err(), r.close(ctx))
	if !errors.Is(err, ErrAborted) {
		err = joinErrors(err, node.close(ctx))
	}
	return rounds, err
}

// prepare creates the Raft groups of the storm and the stopped server, and evicts the server's files
// from the page cache.
func (p *Failover) prepare(
	ctx context.Context, env *Env,
) (groupDirs []string, node *restartNode, cache *measure.Cache, err error) {
	node = &restartNode{restartSpec: newRestartSpec(p.Workload), dir: filepath.Join(env.Dir, "server"), key: natsfs.NewKey()}
	if err := node.build(ctx); err != nil {
		return nil, nil, nil, joinErrors(err, node.close(ctx))
	}
	dir := filepath.Join(env.Dir, "storm")
	if err := os.Mkdir(dir, 0o700); err != nil {
		return nil, nil, nil, err
	}
	if groupDirs, err = prepareGroups(ctx, dir, p.stormGroups()); err != nil {
		return nil, nil, nil, err
	}
	cache, err = dropPageCache(node.dir)
	return groupDirs, node, cache, err
}

// measureElection runs the storm behind the replay's I/O semaphore.
func (p *Failover) measureElection(ctx context.Context, env *Env, r *replay, dirs []string) (measure.Round, error) {
	sampler, before, start := env.StartSampler(), r.server.SemaphoreStats(), time.Now()
	s := runStorm(ctx, r.server.Semaphore(), dirs, minElectionTimeout)
	stats := sampler.Stop()
	stats.Semaphore = toSemaphoreWaits(r.server.SemaphoreStats().Sub(before))

	scale := float64(p.Workload.RaftGroups()) / float64(len(dirs))
	for i, latency := range s.latencies {
		s.latencies[i] = scaleTime(latency, scale)
	}
	round := measure.NewRound(start, s.elapsed, stats, measure.Latency(measure.Election, s.distribution()))
	if scale > 1 {
		round.Warnings = []string{fmt.Sprintf("the election time is extrapolated %s× from %s Raft groups",
			measure.Number(scale), measure.Comma(int64(len(dirs))))}
	}
	return round, s.err(ctx)
}

// measureRestart starts the stopped server, and leaves it running.
func (p *Failover) measureRestart(
	ctx context.Context, env *Env, node *restartNode, cache *measure.Cache,
) (measure.Rounds, error) {
	sampler, start := env.StartSampler(), time.Now() // first, so that a timeout takes at least its full time
	timeoutCtx, cancel := context.WithTimeoutCause(ctx, lostQuorum, ErrAborted)
	defer cancel()
	err := node.start(timeoutCtx)
	elapsed, stats := time.Since(start), sampler.Stop()
	stats.Cache = cache
	timedOut := err != nil && errors.Is(context.Cause(timeoutCtx), ErrAborted)
	if err != nil && !timedOut {
		return nil, withVolumeError(ctx, env.Dir, err)
	}

	scale := node.scale(p.Workload)
	restart := measure.Latency(measure.Restart, singleOp(scaleTime(elapsed, scale), !timedOut))
	rounds := measure.Rounds{measure.NewRound(start, elapsed, stats, restart)}
	if scale > 1 {
		rounds[0].Warnings = []string{fmt.Sprintf("the restart time is extrapolated %s× from %s streams and consumers",
			measure.Number(scale), measure.Comma(int64(node.Streams+node.consumers)))}
	}
	if timedOut {
		return rounds, ErrAborted
	}
	return rounds, nil
}

// maxScaledTime keeps an extrapolated time within the range of a histogram.
const maxScaledTime = 59 * time.Minute

func scaleTime(d time.Duration, scale float64) time.Duration {
	return time.Duration(min(float64(d)*scale, float64(maxScaledTime)))
}

// syncHeadStart lets a sync take its locks before WriteFullState asks for them.
const syncHeadStart = time.Millisecond

// measureCoincidence times WriteFullState during the periodic sync of a store. The two timers of a server meet only
// now and then, but the stream then waits for as long.
func measureCoincidence(ctx context.Context, env *Env, store *natsfs.Store) (measure.Round, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, coincidenceTimeout, ErrAborted)
	defer cancel()
	sampler, start := env.StartSampler(), time.Now()
	synced := make(chan error, 1)
	go func() { synced <- store.SyncBlocks() }()
	time.Sleep(syncHeadStart)
	began := time.Now()
	err := await(ctx, func() error {
		store.MarkDirty()
		return store.WriteFullState()
	})
	latency := measure.Latency(measure.WriteFullStateSync, singleOp(time.Since(began), err == nil))
	if err == nil {
		err = await(ctx, func() error { return <-synced })
	}
	return measure.NewRound(start, time.Since(start), sampler.Stop(), latency), err
}
