package probes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"storebench/internal/probes/blocking"
	"storebench/internal/probes/emulator"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results/measure"
	"storebench/internal/text/units"
	"storebench/internal/upstream"
)

// Failover measures what the loss and the replacement of a peer do to a server, while an emulation of the workload loads
// the volume. All its Raft groups write their votes at once, and it then sends its streams to the new server. Without
// replicated streams there is neither. Last, it times a worst case of a healthy server: WriteFullState during a
// periodic sync.
//
//	load ├─────────────────────────────────────────────────────────────────────────────────────────┤
//	     ├── Env.Warmup + Env.Duration ──┼── storm ──┼── catch-up ──┼── WriteFullState during sync ──┤
//
// A Workload can run these phases at its end instead, which saves a second emulation.
type Failover struct{ Emulation }

// maxStormGroups limits the Raft groups in an election storm. The time of a storm is proportional to their
// number, so it is scaled up for a workload that has more.
const maxStormGroups = 8000

// fullStateDuringSyncTimeout limits WriteFullState and the sync that it waits for. That sync writes up to
// WritebackAge of the stream's messages.
const fullStateDuringSyncTimeout = workload.WritebackAge + grace

// Info implements Probe.
func (p *Failover) Info() Info { return p.addNeeds(p.addPhases(Info{})) }

// addPhases returns the Info of a probe with the metrics and the needs of the phases added.
func (p *Failover) addPhases(info Info) Info {
	groups := p.stormGroups()
	info.Metrics = append(info.Metrics, metrics.WriteFullStateSync)
	info.Footprint = info.Footprint.Plus(raftGroupFootprint(int64(groups)))
	info.Overhead += upstream.MinElectionTimeout + time.Duration(groups)*raftGroupSetupTime
	info.Overhead += maxSyncRepeatTime + 2*fullStateDuringSyncTimeout
	info.ParallelIO += min(groups, p.Workload.Server.Semaphore)
	if groups > 0 {
		info.Metrics = append(info.Metrics, metrics.Election)
	}
	if groups > 0 && p.CatchupVolumes > 0 {
		info.Metrics = append(info.Metrics, metrics.ReplacementWait)
		if p.Workload.Catchup().SizeKnown {
			info.Metrics = append(info.Metrics, metrics.ReplacementTime)
		}
	}
	if p.config().HasCatchup() {
		info.Metrics = append(info.Metrics, metrics.CatchupBlockLoad, metrics.CatchupBlockWrite)
		info.Overhead += emulator.CatchupTimeout
		info.ParallelIO += upstream.MaxConcurrentCatchups
	}
	return info
}

// Fit implements Fitter.
func (p *Failover) Fit(limits Limits) string { return p.Emulation.Fit(p.besideStorm(limits)) }

// besideStorm returns the limits with the space that the storm leaves.
func (p *Failover) besideStorm(limits Limits) Limits {
	if limits.Volume > 0 {
		stormBytes := raftGroupFootprint(int64(p.stormGroups())).Bytes
		limits.Volume = max(1, limits.Volume-stormBytes) // 0 would mean no limit
	}
	return limits
}

// stormGroups returns the number of Raft groups in the part of the election storm that runs.
func (p *Failover) stormGroups() int {
	if !p.Workload.Replicated() {
		return 0
	}
	return min(p.Workload.RaftGroups(), maxStormGroups)
}

// Run implements Probe.
func (p *Failover) Run(ctx context.Context, env *Env) (measure.Rounds, error) {
	groupDirs, err := p.prepareStorm(ctx, env)
	if err != nil {
		return nil, err
	}
	e, err := p.open(ctx, env)
	if err != nil {
		return nil, err
	}
	env.awaitPeers(ctx)
	e.StartLoad(ctx)
	var rounds measure.Rounds
	err = blocking.Sleep(ctx, env.Warmup+env.Duration)
	if err == nil {
		rounds, err = p.measurePhases(ctx, env, e, groupDirs)
	}
	return rounds, joinErrors(err, e.Err(), e.Close(ctx))
}

// prepareStorm creates the Raft groups of the storm, beside the emulator's directory, and returns their directories.
func (p *Failover) prepareStorm(ctx context.Context, env *Env) ([]string, error) {
	groupDirs, err := prepareRaftGroups(ctx, env.Dir, p.stormGroups())
	if err != nil {
		return nil, withVolumeError(ctx, env.Dir, err)
	}
	return groupDirs, nil
}

// measurePhases returns a round for each phase, under the running load of e. A phase that fails still returns its
// round, but is the last.
func (p *Failover) measurePhases(ctx context.Context, env *Env, e *emulator.Emulator, groupDirs []string) (measure.Rounds, error) {
	var phases []func() (measure.Round, error)
	if hasStorm := len(groupDirs) > 0; hasStorm {
		phases = append(phases, func() (measure.Round, error) { return p.measureElection(ctx, env, e, groupDirs) })
	}
	if p.config().HasCatchup() {
		phases = append(phases, func() (measure.Round, error) { return measureCatchup(ctx, env, e) })
	}
	phases = append(phases, func() (measure.Round, error) { return measureFullStateDuringSync(ctx, env, e) })

	var rounds measure.Rounds
	for _, phase := range phases {
		env.awaitPeers(ctx) // the phases then coincide, as after the loss of a server
		round, err := phase()
		rounds = append(rounds, round)
		if err != nil {
			return rounds, err
		}
	}
	env.awaitPeers(ctx) // the load goes on while the other volumes measure
	return rounds, nil
}

// measureCatchup runs the catch-up of e. Its reads fill the queue of the volume, so the canary must not take the wait
// behind them for a stall.
func measureCatchup(ctx context.Context, env *Env, e *emulator.Emulator) (measure.Round, error) {
	saturating := *env
	saturating.Probe.NeedsCanary = false
	saturating.Probe.MeasuresDemand = false
	return e.RunCatchup(ctx, func() func() measure.SystemStats { return sampleEmulator(&saturating, e) })
}

// measureElection runs an election storm that shares the I/O semaphore with the emulator's load.
func (p *Failover) measureElection(
	ctx context.Context, env *Env, e *emulator.Emulator, groupDirs []string,
) (measure.Round, error) {
	stopSampler := sampleEmulator(env, e)
	start := time.Now()
	storm := runStorm(ctx, e.Server().Semaphore(), groupDirs, upstream.MinElectionTimeout)
	return p.electionRound(storm, start, stopSampler()), storm.err(ctx)
}

// electionRound returns the round of a storm. It scales the storm's latencies, in place, up to all Raft
// groups of the workload.
func (p *Failover) electionRound(storm stormResult, start time.Time, stats measure.SystemStats) measure.Round {
	scale := float64(p.Workload.RaftGroups()) / float64(storm.groups)
	for i, latency := range storm.latencies {
		storm.latencies[i] = scaleTime(latency, scale)
	}
	round := measure.NewRound(start, storm.elapsed, stats, measure.Latency(metrics.Election, storm.distribution()))
	if scale > 1 {
		round.Warnings = []string{fmt.Sprintf("the election time is extrapolated %s× from %s Raft groups",
			units.Number(scale), units.Comma(int64(storm.groups)))}
	}
	return round
}

// maxScaledTime keeps an extrapolated time within the range of a histogram.
const maxScaledTime = 59 * time.Minute

// scaleTime returns d times scale, but at most maxScaledTime.
func scaleTime(d time.Duration, scale float64) time.Duration {
	return time.Duration(min(float64(d)*scale, float64(maxScaledTime)))
}

// The kernel sometimes writes back the other streams during a sync, which then takes up to three times as long. So that no
// verdict rests on such a sample, a sync that is slow enough to matter is repeated.
const (
	slowSyncTime      = 1500 * time.Millisecond
	slowSyncSamples   = 3
	maxSyncRepeatTime = 20 * time.Second // no sample starts after it
)

// measureFullStateDuringSync times WriteFullState during the periodic sync of the busiest stream. On a server the two
// timers rarely coincide, but when they do, the stream is blocked for up to this latency.
func measureFullStateDuringSync(ctx context.Context, env *Env, e *emulator.Emulator) (measure.Round, error) {
	return medianOfSlowSyncs(func() (measure.Round, error) { return sampleFullStateDuringSync(ctx, env, e) })
}

// medianOfSlowSyncs returns the first sample if that is fast, and otherwise the median of several. Of two, that is the faster.
func medianOfSlowSyncs(sample func() (measure.Round, error)) (measure.Round, error) {
	var samples measure.Rounds
	for start := time.Now(); len(samples) < slowSyncSamples && time.Since(start) < maxSyncRepeatTime; {
		round, err := sample()
		if err != nil || samples == nil && round.Elapsed < slowSyncTime.Seconds() {
			return round, err
		}
		samples = append(samples, round)
	}
	slices.SortFunc(samples, func(a, b measure.Round) int { return cmp.Compare(a.Elapsed, b.Elapsed) })
	return samples[(len(samples)-1)/2], nil
}

// sampleFullStateDuringSync fills the page cache of the busiest stream, and times one sync.
func sampleFullStateDuringSync(ctx context.Context, env *Env, e *emulator.Emulator) (measure.Round, error) {
	filling, cancelFilling := context.WithTimeoutCause(ctx, fullStateDuringSyncTimeout, ErrAborted)
	defer cancelFilling()
	store, err := e.DirtyBusiestStore(filling)
	if err != nil {
		return measure.NewRound(time.Now(), 0, measure.SystemStats{}), err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, fullStateDuringSyncTimeout, ErrAborted)
	defer cancel()
	writeFullState := func() error {
		store.MarkDirty()
		return store.WriteFullState()
	}
	sampler := env.StartSampler()
	start := time.Now()
	err = blocking.Await(ctx, func() error { return repeatDuring(store.SyncBlocks, writeFullState) })
	elapsed := time.Since(start)
	latency := measure.Latency(metrics.WriteFullStateSync, singleOp(elapsed, err == nil))
	return measure.NewRound(start, elapsed, sampler.Stop(), latency), err
}

// repeatDuring runs sync, and calls follow again and again until that has ended. It returns their errors.
//
// WriteFullState follows a sync from block to block, and overtakes it only by chance. One call therefore takes
// anything from no time to all of the sync. The repeated calls always take the worst case.
func repeatDuring(sync, follow func() error) error {
	synced := make(chan error, 1)
	go func() { synced <- sync() }()
	for {
		if err := follow(); err != nil {
			return errors.Join(err, <-synced)
		}
		select {
		case err := <-synced:
			return err
		default:
		}
	}
}
