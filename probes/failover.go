package probes

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"storebench/internal/metrics"
	"storebench/internal/nats/natsfs"
	"storebench/internal/units"
	"storebench/profiles/workload"
	"storebench/results/measure"
)

// Failover measures the election storm after a peer has failed, while a replay of the workload loads the volume. The
// round's duration is the time for which that load runs first. Without replicated streams there is no storm.
//
// Under the same load, it then times a worst case of a healthy server: WriteFullState during a periodic sync.
type Failover struct{ Emulation }

// maxStormGroups limits an election storm. Its time is proportional to the number of groups, and is scaled up to
// the workload.
const maxStormGroups = 8000

// coincidenceTimeout limits WriteFullState during a sync, which waits for up to 30 s of the stream's messages.
const coincidenceTimeout = workload.WritebackAge + grace

// Info implements Probe.
func (p *Failover) Info() Info {
	groups := p.stormGroups()
	info := Info{
		Metrics:    []metrics.Metric{metrics.WriteFullStateSync},
		Footprint:  groupFootprint(int64(groups)),
		Overhead:   minElectionTimeout + time.Duration(groups)*groupSetupTime + coincidenceTimeout,
		ParallelIO: min(groups, p.Workload.Server.Semaphore),
	}
	if groups > 0 {
		info.Metrics = append(info.Metrics, metrics.Election)
	}
	return p.info(info)
}

// Fit implements Fitter. The replay gets the space that the storm leaves.
func (p *Failover) Fit(limits Limits) string {
	if limits.Volume > 0 {
		limits.Volume = max(1, limits.Volume-groupFootprint(int64(p.stormGroups())).Bytes)
	}
	return p.Emulation.Fit(limits)
}

// stormGroups returns the number of Raft groups in the part of the election storm that runs.
func (p *Failover) stormGroups() int {
	if !p.Workload.Replicated() {
		return 0
	}
	return min(p.Workload.RaftGroups(), maxStormGroups)
}

// Run implements Probe.
func (p *Failover) Run(ctx context.Context, env *Env) (rounds measure.Rounds, err error) {
	// The groups are created before the load starts, and outside of its directory.
	groupDirs, err := prepareGroups(ctx, env.Dir, p.stormGroups())
	if err != nil {
		return nil, withVolumeError(ctx, env.Dir, err)
	}
	r, err := p.open(ctx, env, filepath.Join(env.Dir, "workload"))
	if err != nil {
		return nil, err
	}
	r.startLoad(ctx)
	err = sleep(ctx, env.Warmup+env.Duration)
	if err == nil && len(groupDirs) > 0 {
		var election measure.Round
		election, err = p.measureElection(ctx, env, r, groupDirs)
		rounds = append(rounds, election)
	}
	if err == nil {
		var coincidence measure.Round
		coincidence, err = measureCoincidence(ctx, env, r.busiest().store)
		rounds = append(rounds, coincidence)
	}
	return rounds, joinErrors(err, r.err(), r.close(ctx))
}

// measureElection runs the storm behind the replay's I/O semaphore.
func (p *Failover) measureElection(ctx context.Context, env *Env, r *emulator, dirs []string) (measure.Round, error) {
	sampler, before, start := env.StartSampler(), r.server.SemaphoreStats(), time.Now()
	s := runStorm(ctx, r.server.Semaphore(), dirs, minElectionTimeout)
	stats := sampler.Stop()
	stats.Semaphore = toSemaphoreWaits(r.server.SemaphoreStats().Sub(before))
	return p.electionRound(s, start, stats), s.err(ctx)
}

// electionRound returns the round of a storm, with its times scaled up to all Raft groups of the workload.
func (p *Failover) electionRound(s stormResult, start time.Time, stats measure.SystemStats) measure.Round {
	scale := float64(p.Workload.RaftGroups()) / float64(s.groups)
	for i, latency := range s.latencies {
		s.latencies[i] = scaleTime(latency, scale)
	}
	round := measure.NewRound(start, s.elapsed, stats, measure.Latency(metrics.Election, s.distribution()))
	if scale > 1 {
		round.Warnings = []string{fmt.Sprintf("the election time is extrapolated %s× from %s Raft groups",
			units.Number(scale), units.Comma(int64(s.groups)))}
	}
	return round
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
	latency := measure.Latency(metrics.WriteFullStateSync, singleOp(time.Since(began), err == nil))
	if err == nil {
		err = await(ctx, func() error { return <-synced })
	}
	return measure.NewRound(start, time.Since(start), sampler.Stop(), latency), err
}
