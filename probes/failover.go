package probes

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"storebench/internal/nats/natsfs"
	"storebench/results/measure"
)

// Failover measures what a server must do after it or a peer has failed. The election storm and the
// restart run while a replay of the workload loads the volume; the round's duration is the time for
// which that load runs first.
type Failover struct {
	Groups    int          `param:"groups" min:"1" max:"100000000" help:"Raft groups in the election storm"`
	StoreSize measure.Size `param:"store-size" min:"0" help:"total stream bytes, to which crash recovery and space are scaled; 0: neither is measured"`
	replayParams
}

var _ = register(func() Probe { return &Failover{Groups: 48, replayParams: defaultReplay()} })

// The most that an election storm and a restart cover. Their times are proportional to the number of
// streams and consumers, and are scaled up to the workload.
const (
	maxStormGroups      = 8000
	maxRestartStreams   = 128
	maxRestartConsumers = 200
	maxRestartBytes     = 16 * fullBlock
)

// crashSampleBytes is the size to which a stream is filled before its crash recovery is timed, so that
// the fixed costs hardly count. crashTimeout limits each of the two.
const (
	crashSampleBytes = 64 << 20
	crashTimeout     = 30 * time.Second
)

func (p *Failover) takeLoad(l Load) {
	p.replayParams.takeLoad(l)
	p.Groups, p.StoreSize = l.Groups, l.Stored
}

// Info implements Probe.
func (p *Failover) Info() Info {
	groups, restart := p.stormGroups(), p.restart()
	info := Info{
		Name:    "failover",
		Topic:   "elections",
		Summary: "an election storm and a server restart under the workload's I/O, and crash recovery",
		Why:     "After a server fails, every Raft group that it led needs durable votes, and its restart needs reads and a durable write per group. Both queue behind the workload, so a volume that is short of IOPS survives the steady load and then misses the failover.",
		Metrics: []Metric{
			{Name: "election", ID: measure.Election, Title: "election under load, " + measure.Plural(p.Groups, "Raft group"), Unit: measure.Seconds, Kind: measure.Batch, Help: "per group, time from the start of the storm until its term and vote are durable"},
			{Name: "restart", ID: measure.Restart, Title: "server restart under load", Unit: measure.Seconds, Help: "time until a server has recovered its streams, consumers and Raft groups, with a cold page cache"},
			{Name: "crash_recovery", ID: measure.CrashRecovery, Title: "crash recovery of " + p.StoreSize.Human() + ", extrapolated", Scalar: true, Unit: measure.Seconds, Absent: p.StoreSize == 0, Help: "time to recover a stream of the workload after a kill, scaled to store-size"},
			{Name: measure.CrashRecoverySpeed, ID: measure.CrashRecoverySpeed, Unit: measure.BytesPerSecond, Absent: p.StoreSize == 0, Help: "read throughput of that recovery; absent after a timeout"},
			{Name: measure.DemandSpace, Unit: measure.Bytes, Kind: measure.Demand, Absent: p.StoreSize == 0, Help: "size of the workload's files, scaled to store-size"},
		},
		Footprint:  restart.footprint(),
		Overhead:   minElectionTimeout + time.Duration(groups)*groupSetupTime + restart.overhead(),
		ParallelIO: min(groups, p.Semaphore),
	}
	storm := groupFootprint(int64(groups))
	info.Footprint.Bytes += storm.Bytes
	info.Footprint.Files += storm.Files
	if p.StoreSize > 0 {
		info.Footprint.Bytes += crashSampleBytes + crashSampleBytes/2
		info.Overhead += 2 * crashTimeout
	}
	return p.replayInfo(info)
}

// stormGroups returns the number of Raft groups in the part of the election storm that runs.
func (p *Failover) stormGroups() int { return min(p.Groups, maxStormGroups) }

// restart returns the part of the server that is restarted. It keeps the ratio of streams to consumers.
func (p *Failover) restart() restartSpec {
	streamLimit := maxRestartStreams
	if p.Cipher != "none" { // the whole last block of each stream is read, so it must have its real size
		streamLimit = maxRestartBytes / fullBlock
	}
	shrink := max(1, float64(p.Streams)/float64(streamLimit), float64(p.durableConsumers())/maxRestartConsumers)
	r := restartSpec{
		storeParams: p.storeParams, streams: int(math.Ceil(float64(p.Streams) / shrink)), consumers: int(float64(p.durableConsumers()) / shrink),
	}
	r.stored = min(fullBlock, maxRestartBytes/measure.Size(r.streams))
	if p.StoreSize > 0 {
		r.stored = min(r.stored, max(4<<10, p.StoreSize/measure.Size(p.Streams)))
	}
	r.stored = max(r.stored, measure.Size(r.recordSize()))
	if p.replicated() {
		r.groups += r.streams
	}
	if p.consumersReplicated() {
		r.groups += r.consumers
	}
	return r
}

// Run implements Probe.
func (p *Failover) Run(ctx context.Context, env *Env) (measured []measure.Measurement, err error) {
	// Everything is created before the load starts, and outside of its directory.
	groupDirs, node, cache, err := p.prepare(ctx, env)
	if err != nil {
		return nil, withVolumeError(ctx, env.Dir, err)
	}
	r, err := p.openReplay(ctx, env, filepath.Join(env.Dir, "workload"))
	if err != nil {
		return nil, err
	}
	r.startLoad(ctx)
	if err := sleep(ctx, env.Warmup+env.Duration); err != nil {
		return nil, joinErrors(err, r.close(ctx))
	}

	election, err := p.measureElection(ctx, env, r, groupDirs)
	measured = append(measured, election)
	if err == nil {
		var restart []measure.Measurement
		restart, err = p.measureRestart(ctx, env, node, cache)
		measured = append(measured, restart...)
	}
	err = joinErrors(err, r.err(), r.close(ctx))
	if !errors.Is(err, ErrAborted) {
		err = joinErrors(err, node.close(ctx))
	}
	if err != nil || p.StoreSize == 0 {
		return measured, err
	}
	stored, err := p.measureStore(ctx, env, r)
	return append(measured, stored...), err
}

// prepare creates the Raft groups of the storm and the stopped server, and evicts the server's files
// from the page cache.
func (p *Failover) prepare(ctx context.Context, env *Env) (groupDirs []string, node *restartNode, cache *measure.Cache, err error) {
	node = &restartNode{restartSpec: p.restart(), dir: filepath.Join(env.Dir, "server"), key: natsfs.NewKey()}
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
func (p *Failover) measureElection(ctx context.Context, env *Env, r *replay, dirs []string) (measure.Measurement, error) {
	sampler, before, start := env.StartSampler(), r.server.SemaphoreStats(), time.Now()
	s := runStorm(ctx, r.server.Semaphore(), dirs, minElectionTimeout)
	stats := sampler.Stop()
	stats.Semaphore = toSemaphoreWaits(r.server.SemaphoreStats().Sub(before))

	scale := float64(p.Groups) / float64(len(dirs))
	for i, latency := range s.latencies {
		s.latencies[i] = scaleTime(latency, scale)
	}
	m := latencyMetric("election", start, s.elapsed, stats, s.distribution())
	if scale > 1 {
		m.Warnings = append(m.Warnings, fmt.Sprintf("the election time is extrapolated %s× from %s Raft groups", measure.Number(scale), measure.Comma(int64(len(dirs)))))
	}
	return m, s.err(ctx)
}

// measureRestart starts the stopped server, and leaves it running.
func (p *Failover) measureRestart(ctx context.Context, env *Env, node *restartNode, cache *measure.Cache) ([]measure.Measurement, error) {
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

	restarted := node.streams + node.consumers
	scale := float64(p.assets()) / float64(restarted)
	m := latencyMetric("restart", start, elapsed, stats, singleOp(scaleTime(elapsed, scale), !timedOut))
	if scale > 1 {
		m.Warnings = append(m.Warnings, fmt.Sprintf("the restart time is extrapolated %s× from %s streams and consumers", measure.Number(scale), measure.Comma(int64(restarted))))
	}
	if timedOut {
		return []measure.Measurement{m}, ErrAborted
	}
	return []measure.Measurement{m}, nil
}

// maxScaledTime keeps an extrapolated time within the range of a histogram.
const maxScaledTime = 59 * time.Minute

func scaleTime(d time.Duration, scale float64) time.Duration {
	return time.Duration(min(float64(d)*scale, float64(maxScaledTime)))
}

// measureStore fills the first stream of a closed replay, and returns the space and the crash recovery
// time that this implies for StoreSize.
func (p *Failover) measureStore(ctx context.Context, env *Env, r *replay) ([]measure.Measurement, error) {
	s := r.streams[0]
	dir, cfg := s.store.Dir(), s.storeConfig()
	cfg.MaxBytes, cfg.MaxMsgs, cfg.MaxAge, cfg.PerSubject = 0, 0, 0, 0
	cfg.SyncAlways, cfg.AsyncFlush = false, true

	var stored int64
	var cache *measure.Cache
	fillCtx, cancel := context.WithTimeoutCause(ctx, crashTimeout, ErrAborted)
	defer cancel()
	err := await(fillCtx, func() (err error) {
		if stored, err = s.fillAndKill(fillCtx, dir, cfg, min(int64(p.StoreSize), crashSampleBytes)); err == nil {
			cache, err = dropPageCache(dir)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	space, err := p.scaleSpace(r, dir, stored)
	if err != nil {
		return nil, err
	}

	recoverCtx, cancel := context.WithTimeoutCause(ctx, crashTimeout, ErrAborted)
	defer cancel()
	sampler, start := env.StartSampler(), time.Now()
	err = await(recoverCtx, func() error {
		store, err := natsfs.OpenStore(dir, cfg)
		if err != nil {
			return err
		}
		return store.Abandon()
	})
	elapsed, stats := time.Since(start), sampler.Stop()
	stats.Cache = cache
	// After a timeout the time is a lower bound, and ErrAborted prevents a pass.
	measured := []measure.Measurement{
		valueMetric("crash_recovery", measure.Seconds, start, elapsed, stats, elapsed.Seconds()*float64(p.StoreSize)/float64(stored)),
		valueMetric(measure.DemandSpace, measure.Bytes, start, elapsed, measure.Context{}, space),
	}
	if err != nil {
		return measured, err
	}
	return append(measured, valueMetric(measure.CrashRecoverySpeed, measure.BytesPerSecond, start, elapsed, stats, float64(stored)/elapsed.Seconds())), nil
}

// fillAndKill reopens the stream and adds messages until it has at least the given bytes. It leaves
// the state file outdated, as a kill does, and returns the stream's size.
func (s *replayStream) fillAndKill(ctx context.Context, dir string, cfg natsfs.StoreConfig, bytes int64) (int64, error) {
	store, err := natsfs.OpenStore(dir, cfg)
	if err != nil {
		return 0, err
	}
	missing := max(2, (bytes-int64(store.State().Bytes))/s.params.recordSize())
	for n := int64(0); n < missing && err == nil; n++ {
		subject, _ := s.Message(n)
		_, err = store.StoreMsg(subject, nil, s.payload.message(n))
		if n == 0 && err == nil {
			err = store.ForceWriteFullState()
		}
		err = errors.Join(err, context.Cause(ctx))
	}
	stored := int64(store.State().Bytes)
	return stored, errors.Join(err, store.Abandon())
}

// scaleSpace returns the bytes that the workload's files take once its streams hold StoreSize. The
// stream in dir holds stored bytes.
func (p *Failover) scaleSpace(r *replay, dir string, stored int64) (float64, error) {
	var blocks, smallFiles int64
	err := eachFile(r.dir, func(path string, size int64) {
		switch {
		case !isBlockFile(path):
			smallFiles += 2*smallWriteBytes + size // with a share of the directories
		case filepath.Dir(filepath.Dir(path)) == dir:
			blocks += max(size, smallWriteBytes)
		}
	})
	// The user's messages may not compress at all.
	space := float64(p.StoreSize)*max(1, float64(blocks)/float64(stored)) + float64(smallFiles)/p.Fraction
	if p.replicated() { // the round is too short for the Raft logs to reach their size
		space += min(float64(p.Streams)*2*float64(natsfs.StreamSnapshots.Bytes), float64(p.StoreSize))
	}
	return space, err
}

// eachFile calls visit for each regular file under dir.
func eachFile(dir string, visit func(path string, size int64)) error {
	return filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		info, err := entry.Info()
		if err == nil {
			visit(path, info.Size())
		}
		return err
	})
}

// isBlockFile reports whether path is a message block or its key file.
func isBlockFile(path string) bool {
	ext := filepath.Ext(path)
	_, err := strconv.Atoi(strings.TrimSuffix(filepath.Base(path), ext))
	return err == nil && (ext == ".blk" || ext == ".key")
}
