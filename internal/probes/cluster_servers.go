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

	"storebench/internal/nats/jsload"
	"storebench/internal/nats/testcluster"
	"storebench/internal/profiles/metrics"
	"storebench/internal/results/measure"
)

// The indexes of the three servers, named for their roles. Only the target is measured; the other two complete
// the quorum.
const (
	targetServer    = 0 // stores on the volume under test
	witnessServer   = 1 // stores on tmpfs; the publishers connect to it, and the target is compared with it
	bystanderServer = 2 // stores on tmpfs; has no special task
)

// requestTimeout limits each request to a formed cluster, such as creating a stream or moving a
// leader.
const requestTimeout = jsload.RequestTimeout

// raftCluster is a running cluster with its streams.
type raftCluster struct {
	spec            clusterSpec
	leader          int // index of the server that leads all replicated streams and the meta group
	env             *Env
	opts            testcluster.Options
	cluster         *testcluster.Cluster
	js              jetstream.JetStream // connected to witness; nil until the setup
	layout          jsload.Layout
	publisher       *jsload.Publisher
	consumers       *jsload.Consumers // nil until they are started
	initialTerms    map[string]term   // by Raft group, once the leaders were in place
	savedPeakMemory int64             // peakMemory before the target was killed
}

// clusterFunc measures a cluster that has its streams.
type clusterFunc func(context.Context, *raftCluster) (measure.Rounds, error)

// withRunningCluster forms a cluster, creates its streams, moves all leaders to one server, calls fn, and
// closes the cluster. configure may change the servers' options. If leader is the target, the consumers start
// before the leaders move; otherwise fn must start them.
//
// It returns a round for the formation, a round for the leader transfer, and then the rounds of fn. If the
// volume keeps the cluster from forming in time, that is a measurement, not an error.
func (s clusterSpec) withRunningCluster(
	ctx context.Context, env *Env, leader int, configure func(*testcluster.Options), fn clusterFunc,
) (measure.Rounds, error) {
	start := time.Now() // precedes the first log line
	rc, err := s.start(ctx, env, configure)
	if err != nil {
		return nil, err
	}
	rc.leader = leader
	stopWatching := rc.cluster.WatchInterference()

	sampler := env.StartSampler(rc.pids()...)
	rounds, err := rc.awaitFormation(ctx, start, sampler)
	if err == nil && !setupTimedOut(rounds[0]) {
		var laterRounds measure.Rounds
		laterRounds, err = rc.setUpAndMeasure(ctx, fn)
		rounds = append(rounds, laterRounds...)
	}
	if len(rounds) > 0 {
		rounds[0].Add(measure.Value(metrics.ServerMemory, float64(rc.peakMemory())))
	}

	if interference := stopWatching(); interference != nil {
		rounds = nil // their delays would be blamed on the volume
		err = interference
	}
	closeErr := rc.close(ctx) // completes the logs
	rc.attachLog(rounds)
	return rounds, joinErrors(err, rc.loggedWriteError(), loggedCorruption(rc.logs()), closeErr)
}

// setupTimedOut reports whether r is a round of the setup that did not finish.
func setupTimedOut(r measure.Round) bool {
	m := r.Measurements[0] // a round of the setup has its duration first
	isSetup := m.Metric == metrics.ClusterStartup || m.Metric == metrics.LeaderTransfer
	return isSetup && m.Latency.Unfinished > 0
}

// start launches the three servers without waiting for them to form a cluster.
func (s clusterSpec) start(ctx context.Context, env *Env, configure func(*testcluster.Options)) (*raftCluster, error) {
	rc := &raftCluster{spec: s, env: env, layout: jsload.NewLayout(s.Workload, streamPrefix, subjectPrefix)}
	opts := testcluster.Options{Program: env.Raft.Program, Inherit: env.Locks}
	opts.SetStorage(s.Server, env.Raft.Version)
	configure(&opts)
	var err error
	opts.Stores, err = makeStoreDirs(env)
	if err != nil {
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
func makeStoreDirs(env *Env) (dirs []string, err error) {
	if env.Raft.Memory == "" {
		return nil, errors.New("the other servers of the cluster need a tmpfs directory")
	}
	dirs = make([]string, testcluster.Size)
	for i := range dirs {
		base := env.Raft.Memory
		if i == targetServer {
			base = env.Dir
		}
		dirs[i] = filepath.Join(base, fmt.Sprintf("server-%d", i))
		err = errors.Join(err, os.Mkdir(dirs[i], 0o700))
	}
	return dirs, err
}

// setUpAndMeasure sets up the streams and calls fn. A setup timeout is a measurement. If a server exits
// unexpectedly, the measurements of fn are no evidence about the volume and are discarded.
func (rc *raftCluster) setUpAndMeasure(ctx context.Context, fn clusterFunc) (measure.Rounds, error) {
	transferRound, err := rc.setupStreams(ctx)
	if exitErr := rc.checkAlive(ctx); exitErr != nil {
		return nil, errors.Join(err, exitErr)
	}
	if err != nil {
		return nil, withVolumeError(ctx, rc.env.Dir, err)
	}
	rounds := measure.Rounds{transferRound}
	if setupTimedOut(transferRound) {
		return rounds, nil
	}
	measured, err := fn(ctx, rc)
	if exitErr := rc.checkAlive(ctx); exitErr != nil {
		return rounds, errors.Join(err, exitErr)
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
func (rc *raftCluster) pids() (pids []int) {
	for _, n := range rc.cluster.Nodes() {
		pids = append(pids, n.PID())
	}
	return pids
}

// peakMemory returns the peak resident memory of the server on the volume, including killed processes.
func (rc *raftCluster) peakMemory() int64 {
	return max(rc.savedPeakMemory, rc.cluster.Node(targetServer).PeakMemory())
}

// close stops the clients and kills the servers. It returns ErrAborted if the target does not exit, since
// that server has writes in flight. If a server on tmpfs does not exit, the cause is only CPU contention.
func (rc *raftCluster) close(ctx context.Context) error {
	if rc.consumers != nil {
		rc.consumers.Stop()
	}
	if rc.js != nil {
		rc.js.Conn().Close()
	}
	err := closeCluster(ctx, rc.cluster)
	var stillRunning *testcluster.StillRunningError
	if errors.As(err, &stillRunning) && slices.Contains(stillRunning.Nodes, targetServer) {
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
