package probes

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"storebench/internal/metrics"
	"storebench/internal/nats/jsload"
	"storebench/internal/nats/testcluster"
	"storebench/results/measure"
)

// Server indexes. target stores on the volume, witness is the server that clients connect to, and
// bystander is the third.
const target, witness, bystander = 0, 1, 2

// requestTimeout limits each request to a formed cluster, such as creating a stream or moving a
// leader.
const requestTimeout = jsload.RequestTimeout

// raftCluster is a running cluster with its streams.
type raftCluster struct {
	spec         clusterSpec
	leader       int // the server that leads all replicated streams and the meta group
	env          *Env
	opts         testcluster.Options
	cluster      *testcluster.Cluster
	js           jetstream.JetStream // connected to witness; nil until the setup
	layout       jsload.Layout
	publisher    *jsload.Publisher
	consumers    *jsload.Consumers // nil until they are started
	initialTerms map[string]term   // by Raft group, once the leaders were in place
	savedPeak    int64             // of peakMemory, before the server is killed
}

// clusterFunc measures a cluster that has its streams.
type clusterFunc func(context.Context, *raftCluster) (measure.Rounds, error)

// withRaft forms a cluster, creates its streams, moves the leaders to one server, and calls fn. It adds
// the rounds of those steps. If the leader is on the volume, it starts the consumers before the move.
// If the volume keeps the cluster from forming in time, that is a measurement, not an error.
func (s clusterSpec) withRaft(
	ctx context.Context, env *Env, leader int, configure func(*testcluster.Options), fn clusterFunc,
) (measure.Rounds, error) {
	start := time.Now() // precedes the first log line
	rc, err := s.start(ctx, env, configure)
	if err != nil {
		return nil, err
	}
	rc.leader = leader
	interference := rc.cluster.WatchInterference()
	sampler := env.StartSampler(rc.pids()...)
	rounds, err := rc.awaitFormation(ctx, start, sampler)
	if err == nil && !setupTimedOut(rounds[0]) {
		var later measure.Rounds
		later, err = rc.run(ctx, fn)
		rounds = append(rounds, later...)
	}
	if len(rounds) > 0 {
		rounds[0].Add(measure.Value(metrics.ServerMemory, float64(rc.peakMemory())))
	}
	if cause := interference(); cause != nil { // its delays would be blamed on the volume
		rounds, err = nil, cause
	}
	closed := rc.close(ctx) // completes the logs
	rc.attachLog(rounds)
	return rounds, joinErrors(err, rc.loggedWriteError(), closed)
}

// setupTimedOut reports whether r is a round of the setup that did not finish.
func setupTimedOut(r measure.Round) bool {
	m := r.Measurements[0]
	return (m.Metric == metrics.ClusterStartup || m.Metric == metrics.LeaderTransfer) && m.Latency.Unfinished > 0
}

// start launches the three servers without waiting for them to form a cluster.
func (s clusterSpec) start(ctx context.Context, env *Env, configure func(*testcluster.Options)) (*raftCluster, error) {
	rc := &raftCluster{spec: s, env: env, layout: jsload.NewLayout(s.Workload, streamPrefix, subjectPrefix)}
	opts := testcluster.Options{
		Program: env.Raft.Program, Inherit: env.Locks,
		MaxConcurrentIO: s.semaphoreFor(env.Raft.Version), SyncAlways: s.Server.SyncAlways(),
	}
	if s.Server.Encrypted() {
		opts.Cipher = s.Server.Cipher
	}
	configure(&opts)
	var err error
	if opts.Stores, err = makeStoreDirs(env); err != nil {
		return nil, err
	}
	rc.opts = opts
	rc.cluster, err = testcluster.Start(ctx, opts)
	if err != nil {
		return nil, withVolumeError(ctx, env.Dir, err)
	}
	return rc, nil
}

// makeStoreDirs creates each server's directory: the first on the volume, the others in memory.
func makeStoreDirs(env *Env) (dirs [testcluster.Size]string, err error) {
	if env.Raft.Memory == "" {
		return dirs, errors.New("the other servers of the cluster need a tmpfs directory")
	}
	for i := range dirs {
		base := env.Raft.Memory
		if i == target {
			base = env.Dir
		}
		dirs[i] = filepath.Join(base, fmt.Sprintf("server-%d", i))
		err = errors.Join(err, os.Mkdir(dirs[i], 0o700))
	}
	return dirs, err
}

// run sets up the streams and calls fn. A setup timeout is a measurement. If a server exits
// unexpectedly, the measurements of fn say nothing about the volume and are discarded.
func (rc *raftCluster) run(ctx context.Context, fn clusterFunc) (measure.Rounds, error) {
	moved, err := rc.setupStreams(ctx)
	if died := rc.checkAlive(ctx); died != nil {
		return nil, errors.Join(err, died)
	}
	if err != nil {
		return nil, withVolumeError(ctx, rc.env.Dir, err)
	}
	rounds := measure.Rounds{moved}
	if setupTimedOut(moved) {
		return rounds, nil
	}
	measured, err := fn(ctx, rc)
	if died := rc.checkAlive(ctx); died != nil {
		return rounds, errors.Join(err, died)
	}
	return append(rounds, measured...), err
}

// checkAlive returns an error if a server has exited unexpectedly.
func (rc *raftCluster) checkAlive(ctx context.Context) error {
	for _, n := range rc.cluster.Nodes() {
		if err := n.Err(); err != nil {
			return rc.explainExit(ctx, err)
		}
	}
	return nil
}

// pids returns the process IDs of the servers, by server index.
func (rc *raftCluster) pids() (all []int) {
	for _, n := range rc.cluster.Nodes() {
		all = append(all, n.PID())
	}
	return all
}

// peakMemory returns the peak resident memory of the server on the volume, including killed processes.
func (rc *raftCluster) peakMemory() int64 {
	return max(rc.savedPeak, rc.cluster.Node(target).PeakMemory())
}

// close kills the servers. It returns ErrAborted if the one on the volume does not exit, since it has
// writes in flight. A server in memory that does not exit only lacks CPU.
func (rc *raftCluster) close(ctx context.Context) error {
	if rc.consumers != nil {
		rc.consumers.Stop()
	}
	if rc.js != nil {
		rc.js.Conn().Close()
	}
	err := closeCluster(ctx, rc.cluster)
	var left *testcluster.StillRunningError
	if errors.As(err, &left) && slices.Contains(left.Nodes, target) {
		return fmt.Errorf("%w: %w", ErrAborted, err)
	}
	return err
}

// closeCluster closes c within closeTimeout, even if ctx is canceled.
func closeCluster(ctx context.Context, c *testcluster.Cluster) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
	defer cancel()
	return c.Close(ctx)
}
