package probes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"storebench/internal/nats/natsfs"
	"storebench/profiles/workload"
	"storebench/results/measure"
)

// Failover measures what a server must do after it or a peer has failed. The election storm and the
// restart run while a replay of the workload loads the volume; the round's duration is the time for
// which that load runs first.
//
// If the workload specifies its stored bytes, it also times a crash recovery and measures the space.
type Failover struct{ Replay }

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

// Info implements Probe.
func (p *Failover) Info() Info {
	groups, restart := p.stormGroups(), p.restart()
	info := Info{
		Metrics:    []measure.Metric{measure.Election, measure.Restart},
		Footprint:  restart.footprint().Plus(groupFootprint(int64(groups))),
		Overhead:   minElectionTimeout + time.Duration(groups)*groupSetupTime + restart.overhead(),
		ParallelIO: min(groups, p.Workload.Server.Semaphore),
	}
	if p.Workload.Stored() > 0 {
		info.Metrics = append(info.Metrics, measure.CrashRecovery, measure.CrashRecoverySpeed, measure.DemandSpace)
		info.Footprint.Bytes += crashSampleBytes + crashSampleBytes/2
		info.Overhead += 2 * crashTimeout
	}
	return p.info(info)
}

// stormGroups returns the number of Raft groups in the part of the election storm that runs.
func (p *Failover) stormGroups() int { return min(p.Workload.RaftGroups(), maxStormGroups) }

// restart returns the part of the server that is restarted. It keeps the ratios of streams, consumers and
// Raft groups. All its streams have the messages of the group with the most streams.
func (p *Failover) restart() restartSpec {
	w, streamLimit := p.Workload, maxRestartStreams
	if w.Server.Encrypted() { // the whole last block of each stream is read, so it must have its real size
		streamLimit = maxRestartBytes / fullBlock
	}
	streams, consumers := float64(w.StreamCount()), float64(workload.Sum(w, workload.StreamGroup.DurableConsumers))
	shrink := max(1, streams/float64(streamLimit), consumers/maxRestartConsumers)
	common := largestGroup(w, func(g workload.StreamGroup) int { return g.Count })
	r := restartSpec{
		Stores: Stores{
			Server:  workload.Server{Cipher: w.Server.Cipher, Semaphore: w.Server.Semaphore},
			Streams: int(math.Ceil(streams / shrink)), Size: common.Size, Compression: common.Config.Compression,
		},
		consumers: int(consumers / shrink),
	}
	r.groups = int(math.Round(float64(workload.Sum(w, workload.StreamGroup.DurableRaftGroups)) / r.scale(w)))
	r.stored = min(fullBlock, maxRestartBytes/measure.Size(r.Streams))
	if w.Stored() > 0 {
		r.stored = min(r.stored, max(4<<10, w.Stored()/measure.Size(streams)))
	}
	r.stored = max(r.stored, measure.Size(r.recordSize()))
	return r
}

// scale returns how many times more streams and consumers w has than are restarted.
func (s restartSpec) scale(w workload.Workload) float64 {
	return float64(workload.Sum(w, assets)) / float64(s.Streams+s.consumers)
}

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
	err = joinErrors(err, r.err(), r.close(ctx))
	if !errors.Is(err, ErrAborted) {
		err = joinErrors(err, node.close(ctx))
	}
	if err != nil || p.Workload.Stored() == 0 {
		return rounds, err
	}
	stored, err := p.measureStore(ctx, env, r)
	return append(rounds, stored...), err
}

// prepare creates the Raft groups of the storm and the stopped server, and evicts the server's files
// from the page cache.
func (p *Failover) prepare(
	ctx context.Context, env *Env,
) (groupDirs []string, node *restartNode, cache *measure.Cache, err error) {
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

// measureStore fills a stream of a closed replay, from the group that stores the most. It returns the
// space and the crash recovery time that this implies for the workload's stored bytes.
func (p *Failover) measureStore(ctx context.Context, env *Env, r *replay) (measure.Rounds, error) {
	s := slices.MaxFunc(r.groups, func(a, b *replayGroup) int { return cmp.Compare(a.Stored, b.Stored) }).streams[0]
	total := p.Workload.Stored()
	dir, cfg := s.store.Dir(), s.storeConfig()
	cfg.MaxBytes, cfg.MaxMsgs, cfg.MaxAge, cfg.PerSubject = 0, 0, 0, 0
	cfg.SyncAlways, cfg.AsyncFlush = false, true

	var stored int64
	var cache *measure.Cache
	fillCtx, cancel := context.WithTimeoutCause(ctx, crashTimeout, ErrAborted)
	defer cancel()
	err := await(fillCtx, func() (err error) {
		if stored, err = s.fillAndKill(fillCtx, dir, cfg, min(int64(total), crashSampleBytes)); err == nil {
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
	round := measure.NewRound(start, elapsed, stats, measure.Value(measure.DemandSpace, space),
		measure.Value(measure.CrashRecovery, elapsed.Seconds()*float64(total)/float64(stored)))
	if err == nil {
		round.Add(measure.Value(measure.CrashRecoverySpeed, float64(stored)/elapsed.Seconds()))
	}
	return measure.Rounds{round}, err
}

// fillAndKill reopens the stream and adds messages until it has at least the given bytes. It leaves
// the state file outdated, as a kill does, and returns the stream's size.
func (s *replayStream) fillAndKill(
	ctx context.Context, dir string, cfg natsfs.StoreConfig, bytes int64,
) (int64, error) {
	store, err := natsfs.OpenStore(dir, cfg)
	if err != nil {
		return 0, err
	}
	missing := max(2, (bytes-int64(store.State().Bytes))/s.Group.RecordSize())
	for n := int64(0); n < missing && err == nil; n++ {
		_, err = store.StoreMsg(s.Subject(s.Slot(n)), nil, s.group.payload.message(n))
		if n == 0 && err == nil {
			err = store.ForceWriteFullState()
		}
		err = errors.Join(err, context.Cause(ctx))
	}
	stored := int64(store.State().Bytes)
	return stored, errors.Join(err, store.Abandon())
}

// scaleSpace returns the bytes that the workload's files take once its streams are full. The stream
// in dir holds stored bytes.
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
	total := float64(p.Workload.Stored())
	space := total*max(1, float64(blocks)/float64(stored)) + float64(smallFiles)/p.share()
	logs := 0.0 // the round is too short for the Raft logs to reach their size
	for _, g := range p.Workload.Streams {
		if g.Replicated() {
			logs += float64(g.Count) * 2 * float64(natsfs.StreamSnapshots.Bytes)
		}
	}
	return space + min(logs, total), err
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
