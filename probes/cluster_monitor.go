package probes

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"storebench/internal/metrics"
	"storebench/internal/nats/natsfs"
	"storebench/internal/nats/serverlog"
	"storebench/internal/nats/testcluster"
	"storebench/results/measure"
)

const (
	// The shortest pause that the embedded nats-server is configured to log, and the shortest that
	// an external one logs (readLoopReport in its client.go).
	embeddedMinLoggedPause = 100 * time.Millisecond
	MinLoggedPause         = 2 * time.Second
	// raftzInterval is the time between samples of the lag, and raftzTimeout the time after which a
	// server counts as blocked.
	raftzInterval = 500 * time.Millisecond
	raftzTimeout  = time.Second
	// infoInterval is the time between stream info requests, as exporters and operators send them.
	// They block a read loop on the stream's locks, which is what the server warns about.
	infoInterval = 100 * time.Millisecond
	// maintenanceInterval is the time between forced WriteFullState calls and meta snapshots.
	maintenanceInterval = time.Second
)

// clusterMonitor watches the server on the volume during a load, and times maintenance that the
// server would otherwise run only every minute or two.
type clusterMonitor struct {
	rc    *raftCluster
	start time.Time
	// stopLoops ends the loops after their current operation, and abort ends that operation.
	stopLoops, abort context.CancelFunc
	loops            sync.WaitGroup

	lag                     lagTracker
	fullState, metaSnapshot commandTimes
	err                     error // of a maintenance command
}

// startMonitor starts a monitor. It can force maintenance only on the embedded server.
func (rc *raftCluster) startMonitor(ctx context.Context, maintenance bool) *clusterMonitor {
	ctx, abort := context.WithCancel(ctx)
	running, stopLoops := context.WithCancel(ctx)
	m := &clusterMonitor{rc: rc, start: time.Now(), stopLoops: stopLoops, abort: abort}
	repeat := func(pause time.Duration, fn func(ctx context.Context, turn int)) {
		m.loops.Go(func() {
			for turn := 0; turn == 0 || sleep(running, pause) == nil; turn++ {
				fn(ctx, turn)
			}
		})
	}
	repeat(raftzInterval, m.sampleLag)
	repeat(infoInterval, m.requestStreamInfo)
	if maintenance && rc.env.Raft.Program == "" {
		repeat(maintenanceInterval, m.maintain)
	}
	return m
}

// stop ends the monitor. A running command may finish within the grace period of the round.
func (m *clusterMonitor) stop() error {
	m.stopLoops()
	overdue := time.AfterFunc(time.Until(m.start.Add(m.rc.env.Duration+grace)), m.abort)
	m.loops.Wait()
	overdue.Stop()
	m.abort()
	return m.err
}

// streamName returns the name of the stream whose turn it is.
func (m *clusterMonitor) streamName(turn int) string {
	return m.rc.layout.Streams[turn%len(m.rc.layout.Streams)].Name
}

// requestStreamInfo requests the info of the next stream, and ignores the reply.
func (m *clusterMonitor) requestStreamInfo(_ context.Context, turn int) {
	name := m.streamName(turn)
	_ = m.rc.js.Conn().PublishRequest("$JS.API.STREAM.INFO."+name, nats.NewInbox(), nil)
}

// sampleLag compares the Raft groups on the volume with those on the witness. It reads the witness
// first, since the server on the volume should already have those entries.
func (m *clusterMonitor) sampleLag(ctx context.Context, _ int) {
	raftz := func(server int) (map[string]testcluster.Group, error) {
		ctx, cancel := context.WithTimeout(ctx, raftzTimeout)
		defer cancel()
		return m.rc.cluster.Node(server).Raftz(ctx)
	}
	others, _ := raftz(witness) // without them, only the server's own entries count
	own, err := raftz(target)
	if errors.Is(err, testcluster.ErrNoRaftz) {
		return
	}
	if err == nil {
		m.lag.update(own)
	}
	m.lag.sample(others, m.rc.publisher.MaxStreamInFlight())
}

// lagTracker keeps the max lag and pending entries of the server on the volume, over its Raft
// groups and over time.
type lagTracker struct {
	// own is the server's last response. It blocks while a group's lock is held, and is assumed to
	// apply nothing meanwhile.
	own               map[string]testcluster.Group
	answered, sampled bool
	lag, pending      uint64
}

// update records a response of the server on the volume.
func (t *lagTracker) update(own map[string]testcluster.Group) {
	t.own, t.answered = own, true
	for _, group := range own {
		t.pending = max(t.pending, clampedSub(group.PIndex, group.Applied))
		t.lag = max(t.lag, clampedSub(group.PIndex+group.Proposals, group.Applied))
	}
}

// sample records another server's groups, and the publishes of one stream that wait for the server
// on the volume.
func (t *lagTracker) sample(others map[string]testcluster.Group, waiting uint64) {
	t.lag, t.sampled = max(t.lag, waiting), true
	for name, group := range others {
		t.lag = max(t.lag, clampedSub(group.Committed, t.own[name].Applied))
	}
}

// clampedSub returns a-b, or 0 if b is larger. The counters are not read atomically.
func clampedSub(a, b uint64) uint64 { return a - min(a, b) }

// maintain writes the state of the next stream and takes a meta snapshot.
func (m *clusterMonitor) maintain(ctx context.Context, turn int) {
	stream := m.streamName(turn)
	command := natsfs.NodeCommand{Op: natsfs.CommandFullState, Account: testcluster.Account, Stream: stream}
	m.runCommand(ctx, &m.fullState, time.Now(), command)
	if ctx.Err() != nil {
		return
	}
	// Give the meta group something to snapshot, without writing to the streams under load. If that
	// fails, the snapshot is skipped or unfinished.
	begin := time.Now()
	_, _ = m.rc.js.CreateOrUpdateStream(ctx, jetstream.StreamConfig{
		Name: "STOREBENCH-SMALL", Storage: jetstream.MemoryStorage, Description: strconv.Itoa(turn),
	})
	m.runCommand(ctx, &m.metaSnapshot, begin, natsfs.NodeCommand{Op: natsfs.CommandMetaSnapshot})
}

// runCommand adds the latency of a command to times, as the server measured it. If ctx ends first,
// the command counts as unfinished since begin.
func (m *clusterMonitor) runCommand(
	ctx context.Context, times *commandTimes, begin time.Time, command natsfs.NodeCommand,
) {
	var reply natsfs.NodeReply
	err := m.rc.cluster.Node(target).Do(ctx, command, &reply)
	end := time.Since(m.start)
	switch {
	case err != nil && ctx.Err() != nil:
		*times = append(*times, commandTime{end: end, latency: time.Since(begin), unfinished: true})
	case err != nil:
		m.err = err
	case errnoIn(reply.Error) != 0: // nats-server does not log this error
		m.err = writeError{"a server failed to write to its volume: " + reply.Error, errnoIn(reply.Error)}
	case reply.Error == "" && !reply.Skipped:
		*times = append(*times, commandTime{end: end, latency: reply.End.Sub(reply.Begin)})
	}
}

// commandTime is one run of a maintenance command. end is relative to the start of the monitor.
type commandTime struct {
	end, latency time.Duration
	unfinished   bool
}

type commandTimes []commandTime

// distribution returns the latencies, with unfinished ones censored.
func (times commandTimes) distribution(elapsed time.Duration) *measure.Distribution {
	r := measure.NewRecorder(1, elapsed)
	for _, t := range times {
		if !t.unfinished {
			r.Shard(0).Record(t.end, t.latency)
		}
	}
	d := r.Distribution()
	for _, t := range times {
		if t.unfinished {
			d.Censor(t.end.Seconds(), t.latency.Seconds(), 1)
		}
	}
	return d
}

// measurements returns what a stopped monitor has measured.
func (m *clusterMonitor) measurements(elapsed time.Duration) (all []measure.Measurement) {
	if m.lag.sampled {
		all = append(all, measure.Value(metrics.ReplicaLag, float64(m.lag.lag)))
	}
	if m.lag.answered {
		all = append(all, measure.Value(metrics.PendingEntries, float64(m.lag.pending)))
	}
	// If an external nats-server logged no pause, it is only known to be below MinLoggedPause.
	if pause := m.maxReadloopPause(); pause > 0 || m.rc.env.Raft.Program == "" {
		all = append(all, measure.Value(metrics.ReadloopPause, pause.Seconds()))
	}
	if len(m.metaSnapshot) > 0 {
		all = append(all, measure.Latency(metrics.MetaSnapshot, m.metaSnapshot.distribution(elapsed)))
	}
	if len(m.fullState) > 0 {
		all = append(all, measure.Latency(metrics.ServerFullState, m.fullState.distribution(elapsed)))
	}
	return all
}

// maxReadloopPause returns the longest pause that a server on a volume has logged, or 0.
func (m *clusterMonitor) maxReadloopPause() (pause time.Duration) {
	for _, line := range m.rc.volumeLines(m.start) {
		if line.Kind == serverlog.ReadLoopSlow {
			pause = max(pause, line.Took)
		}
	}
	return pause
}
