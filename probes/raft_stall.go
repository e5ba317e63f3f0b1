package probes

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"storebench/internal/nats/natscluster"
	"storebench/internal/nats/natsfs"
	"storebench/internal/nats/serverlog"
	"storebench/results/measure"
)

// RaftStall measures how maintenance on the server on the volume stalls publishers.
type RaftStall struct {
	SyncInterval time.Duration `param:"sync-period" min:"500ms" max:"10m" help:"sync_interval of the servers, shorter than the default 2m so that a round has several syncs"`
	raftParams
}

var _ = register(func() Probe { return &RaftStall{SyncInterval: 2 * time.Second, raftParams: defaultRaft()} })

// Info implements Probe.
func (p *RaftStall) Info() Info {
	return p.info(Info{
		Name:    "raft-stall",
		Topic:   "Raft group",
		Summary: "publish stalls during syncs, state writes and snapshots, in a 3-node cluster",
		Why:     "A server syncs its blocks and writes its stream states every 2 minutes, and snapshots its Raft groups. It holds locks during this I/O, so a slow volume stalls acks, then readloops and internal subscriptions, and finally causes a leader election.",
		Metrics: []Metric{
			{Name: "pause", Unit: measure.Seconds, Help: "publish ack latency over the whole round, from the scheduled start"},
			{Name: "pause_sched_delay", Unit: measure.Seconds, Help: schedDelayHelp, Kind: measure.Harness},
			{Name: "pause_sync", Unit: measure.Seconds, Help: "publish ack latency with only the periodic sync running"},
			{Name: "pause_full_state", Unit: measure.Seconds, Help: "publish ack latency during WriteFullState"},
			{Name: "pause_stream_snapshot", Unit: measure.Seconds, Help: "publish ack latency during stream snapshots"},
			{Name: "pause_meta_snapshot", Unit: measure.Seconds, Help: "publish ack latency during meta snapshots"},
			{Name: "full_state", Unit: measure.Seconds, Help: "WriteFullState latency"},
			{Name: "stream_snapshot", Unit: measure.Seconds, Help: "stream snapshot latency"},
			{Name: "meta_snapshot", Unit: measure.Seconds, Help: "meta snapshot latency"},
			{Name: "readloop", Unit: measure.Seconds, Help: "max readloop pause logged by a server on the volume; the embedded server logs from 100 ms (0 if none), an external one from 2 s (absent if none)"},
			{Name: "subscription", Unit: measure.Seconds, Help: "max internal subscription pause, logged like readloop"},
			{Name: "raftz", Unit: measure.Seconds, Help: "/raftz response time, which includes Raft lock waits; unfinished after 5 s"},
		},
		NeedsCanary:  p.Sync != "always",
		LogMetrics:   []string{"readloop", "subscription"},
		RaftzMetrics: []string{"raftz"},
	})
}

const (
	// The shortest pause that the embedded nats-server is configured to log, and the shortest that
	// an external one logs (readLoopReport in its client.go).
	embeddedMinLoggedPause = 100 * time.Millisecond
	MinLoggedPause         = 2 * time.Second
	// maintenancePause separates two kinds of maintenance command.
	maintenancePause = 150 * time.Millisecond
	raftzInterval    = 50 * time.Millisecond
	// infoInterval is the time between stream info requests, as exporters and operators send them.
	// They block a read loop on the stream's locks, which is what the server warns about.
	infoInterval = 200 * time.Millisecond
)

// Run implements Probe.
func (p *RaftStall) Run(ctx context.Context, env *Env) ([]measure.Measurement, error) {
	configure := func(o *natscluster.Options) {
		o.SyncInterval, o.SlowLogThreshold = p.SyncInterval, embeddedMinLoggedPause
	}
	return p.withRaft(ctx, env, p.leader(), configure, func(ctx context.Context, rc *raftCluster) ([]measure.Measurement, error) {
		sampler, start := env.StartSampler(rc.pids()...), time.Now().Add(env.Warmup)
		s := rc.startMaintenance(ctx, start, env.Duration)
		out, err := rc.runLoad(ctx, rc.openLoop(), env.Warmup, env.Duration, s.observe)
		s.stop()
		stats := sampler.Stop()
		if err != nil {
			return nil, err
		}
		all := rc.publishMetrics(ctx, "pause", start, stats, out)
		all[0].Warnings = append(all[0].Warnings, rc.syncIntervalWarning(p.SyncInterval))
		all = append(all, s.measurements(start, out.Elapsed, stats)...)
		return append(all, rc.loggedPauses(start, out.Elapsed, stats)...), s.err
	})
}

// syncOnly is the metric suffix for publishes that overlap no maintenance command.
const syncOnly = "sync"

// maintenanceMetrics maps each maintenance command to the metric of its latency.
var maintenanceMetrics = map[string]string{
	natsfs.CommandFullState: "full_state", natsfs.CommandStreamSnapshot: "stream_snapshot", natsfs.CommandMetaSnapshot: "meta_snapshot",
}

// window is the time span of an operation, relative to the end of the warm-up.
type window struct {
	metric     string
	begin, end time.Duration
	unfinished bool
}

// maintenanceDriver sends maintenance commands to the server on the volume during a load, and
// records the times of both commands and publishes.
type maintenanceDriver struct {
	group   *raftCluster
	updater *streamUpdater
	start   time.Time
	cancel  context.CancelFunc
	done    chan struct{}
	windows []window
	raftz   []window
	err     error
	acks    [][]window // by worker
}

// startMaintenance starts a driver. It sends no commands in the second half of the round, so that
// slow periods there hit the periodic sync, which would otherwise queue behind a snapshot.
func (rc *raftCluster) startMaintenance(ctx context.Context, start time.Time, duration time.Duration) *maintenanceDriver {
	ctx, cancel := context.WithDeadline(ctx, start.Add(duration))
	s := &maintenanceDriver{group: rc, start: start, cancel: cancel, done: make(chan struct{}), acks: make([][]window, rc.params.Concurrency)}
	// An in-memory R1 stream: updating it writes nothing to the streams under load.
	s.updater = &streamUpdater{js: rc.js, config: jetstream.StreamConfig{Name: "STOREBENCH-SMALL", Subjects: []string{"storebench.small"}, Storage: jetstream.MemoryStorage}}
	go func() {
		defer close(s.done)
		var wg sync.WaitGroup
		wg.Go(func() { s.repeat(ctx, raftzInterval, s.pollRaftz) })
		wg.Go(func() { s.repeat(ctx, infoInterval, s.pollStreamInfo) })
		if rc.env.Raft.Program == "" {
			turn := 0
			wg.Go(func() {
				half, cancel := context.WithDeadline(ctx, start.Add(duration/2))
				defer cancel()
				s.repeat(half, maintenancePause, func(half context.Context) {
					s.runCommands(ctx, half, turn)
					turn++
				})
			})
		}
		wg.Wait()
	}()
	return s
}

func (s *maintenanceDriver) stop() { s.cancel(); <-s.done }

// repeat calls fn after the warm-up, with a pause between calls, until ctx is done.
func (s *maintenanceDriver) repeat(ctx context.Context, pause time.Duration, fn func(context.Context)) {
	for next := time.Until(s.start); sleep(ctx, next) == nil; next = pause {
		fn(ctx)
	}
}

// observe records an acknowledged publish; see load.Config.Observe.
func (s *maintenanceDriver) observe(worker int, from, end time.Duration) {
	s.acks[worker] = append(s.acks[worker], window{begin: from, end: end})
}

// pollRaftz times one /raftz request, which is not canceled with ctx.
func (s *maintenanceDriver) pollRaftz(ctx context.Context) {
	begin := time.Since(s.start)
	_, err := s.group.cluster.Node(target).Raftz(context.WithoutCancel(ctx))
	if !errors.Is(err, natscluster.ErrNoRaftz) {
		s.raftz = append(s.raftz, window{begin: begin, end: time.Since(s.start), unfinished: err != nil})
	}
}

// pollStreamInfo requests the info of each stream without waiting.
func (s *maintenanceDriver) pollStreamInfo(context.Context) {
	for _, name := range s.group.names {
		_ = s.group.nc.PublishRequest("$JS.API.STREAM.INFO."+name, nats.NewInbox(), nil) // the reply is ignored
	}
}

// runCommands runs the next kind of command, once per stream if it applies to streams. It starts no
// further command once issueCtx is done.
func (s *maintenanceDriver) runCommands(ctx, issueCtx context.Context, turn int) {
	rc := s.group
	var commands []natsfs.NodeCommand
	switch command := []string{natsfs.CommandFullState, natsfs.CommandStreamSnapshot, natsfs.CommandMetaSnapshot}[turn%3]; {
	case command != natsfs.CommandMetaSnapshot:
		for _, name := range rc.names {
			commands = append(commands, natsfs.NodeCommand{Op: command, Account: natscluster.Account, Stream: name})
		}
	case rc.params.Placement != "follower": // only the leader takes meta snapshots
		_ = s.updater.update(ctx) // if this fails, the reply has Skipped set
		commands = append(commands, natsfs.NodeCommand{Op: command})
	}
	for _, c := range commands {
		if issueCtx.Err() != nil {
			return
		}
		var reply natsfs.NodeReply
		begin := time.Since(s.start)
		err := rc.cluster.Node(target).Do(ctx, c, &reply)
		switch {
		case ctx.Err() != nil:
			s.windows = append(s.windows, window{metric: maintenanceMetrics[c.Op], begin: begin, end: time.Since(s.start), unfinished: err != nil})
			return
		case err != nil:
			s.err = err
			return
		case errnoIn(reply.Error) != 0: // nats-server does not log this error
			s.err = writeError{"a server failed to write to its volume: " + reply.Error, errnoIn(reply.Error)}
			return
		case reply.Error == "" && !reply.Skipped:
			s.windows = append(s.windows, window{metric: maintenanceMetrics[c.Op], begin: begin, end: time.Since(s.start)})
		}
	}
}

// measurements returns the command latencies, and the publish latencies grouped by concurrent
// command.
func (s *maintenanceDriver) measurements(start time.Time, elapsed time.Duration, stats measure.Context) []measure.Measurement {
	windows := map[string][]window{"raftz": s.raftz}
	for _, worker := range s.acks {
		for _, ack := range worker {
			metric := "pause_" + s.overlapping(ack)
			windows[metric] = append(windows[metric], ack)
		}
	}
	for _, w := range s.windows {
		windows[w.metric] = append(windows[w.metric], w)
	}
	var all []measure.Measurement
	for _, metric := range slices.Sorted(maps.Keys(windows)) {
		all = append(all, latencyMetric(metric, start, elapsed, stats, windowDurations(windows[metric], elapsed)))
	}
	return all
}

// windowDurations returns the distribution of the windows' lengths, with unfinished ones censored.
func windowDurations(windows []window, elapsed time.Duration) *measure.Distribution {
	r := measure.NewRecorder(1, elapsed)
	for _, w := range windows {
		if !w.unfinished {
			r.Shard(0).Record(w.end, w.end-w.begin)
		}
	}
	d := r.Distribution()
	for _, w := range windows {
		if w.unfinished {
			d.Censor(w.end.Seconds(), (w.end - w.begin).Seconds(), 1)
		}
	}
	return d
}

// overlapping returns the metric of the longest command that overlapped a publish, or syncOnly.
func (s *maintenanceDriver) overlapping(ack window) string {
	metric, longest := syncOnly, time.Duration(0)
	for _, w := range s.windows {
		if w.begin < ack.end && ack.begin < w.end && w.end-w.begin > longest {
			metric, longest = w.metric, w.end-w.begin
		}
	}
	return metric
}

// syncIntervalWarning describes how the round differs from production.
func (rc *raftCluster) syncIntervalWarning(interval time.Duration) string {
	text := "sync_interval is " + interval.String() + " instead of the default 2m: pauses are more frequent than in production, and shorter on a low-throughput volume"
	if rc.env.Raft.Program != "" {
		text += "; WriteFullState and snapshots cannot be triggered on an external nats-server, so only syncs were measured"
	}
	return text
}

// loggedPauses returns the longest pauses that servers on volumes logged since start. If an
// external nats-server logged none, the metric is omitted, since it is only known to be below
// MinLoggedPause.
func (rc *raftCluster) loggedPauses(start time.Time, elapsed time.Duration, stats measure.Context) []measure.Measurement {
	var readloop, subscription time.Duration
	for _, l := range rc.volumeLines(start) {
		switch l.Kind {
		case serverlog.ReadLoopSlow:
			readloop = max(readloop, l.Took)
		case serverlog.SubscriptionSlow:
			subscription = max(subscription, l.Took)
		}
	}
	var all []measure.Measurement
	for _, pause := range []struct {
		metric  string
		longest time.Duration
	}{{"readloop", readloop}, {"subscription", subscription}} {
		if pause.longest > 0 || rc.env.Raft.Program == "" {
			all = append(all, valueMetric(pause.metric, measure.Seconds, start, elapsed, stats, pause.longest.Seconds()))
		}
	}
	return all
}
