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
	"storebench/internal/nats/natscluster"
	"storebench/internal/nats/natsfs"
	"storebench/results/measure"
)

// clusterSpec describes a real cluster of three servers with its streams and consumers. Replicas is
// 1 or 3, and MaxBytes is set.
type clusterSpec struct {
	workloadParams
	startupTimeout time.Duration
}

// plainStreams returns the spec of replicated streams that have only a size limit, and no consumers.
func plainStreams(startupTimeout time.Duration, rate float64, writers writerParams) clusterSpec {
	w := defaultWorkload()
	w.Rate, w.Consumers = rate, 0
	w.Streams, w.Sync, w.MaxBytes, w.storeParams = writers.Streams, writers.Sync, writers.MaxBytes, writers.storeParams
	return clusterSpec{workloadParams: w, startupTimeout: startupTimeout}
}

// defaultStartupTimeout allows for two failed meta elections of 4 to 9 s (maxElectionTimeout in
// nats-server's raft.go). On healthy disks, a cluster forms in 0.1 to 8 s.
const defaultStartupTimeout = 20 * time.Second

// Server indexes. target stores on the volume, witness is the server that clients connect to, and
// bystander is the third.
const target, witness, bystander = 0, 1, 2

// requestTimeout limits each request to a formed cluster, such as creating a stream or moving a
// leader.
const requestTimeout = jsload.RequestTimeout

// serverFootprint returns the space of one server: each stream, its Raft log up to compaction
// (8 MB), an open block in both, and each consumer's state and Raft log (compacted at 64 kB).
func (s clusterSpec) serverFootprint() Footprint {
	const (
		streamBlock  = 8 << 20
		logBlock     = 4 << 20
		compactedLog = 8 << 20
		perConsumer  = 256 << 10
	)
	perStream := int64(s.MaxBytes) + int64(s.MaxBytes)/4 + streamBlock
	if s.replicated() {
		perStream += compactedLog + logBlock
	}
	return Footprint{
		Bytes: int64(s.Streams)*perStream + int64(s.Consumers)*perConsumer + compactedLog,
		Files: int64(s.Streams)*96 + int64(s.Consumers)*24 + 256,
	}
}

// info adds what all cluster probes share to i.
func (s clusterSpec) info(i Info) Info {
	one := s.serverFootprint()
	i.Raft, i.Footprint, i.PeerFootprint = true, one, one
	i.Overhead += s.startupTimeout + 3*requestTimeout + grace + closeTimeout
	var formed, moved, lost Metric // their IDs and titles
	var memoryID string
	switch i.Name {
	case "cluster":
		formed = Metric{ID: "cluster_startup", Title: "cluster startup"}
		moved = Metric{ID: "leader_transfer", Title: "leader transfer"}
		lost = Metric{ID: "leaders_lost", Title: "leaders lost under load"}
	case "catchup":
		memoryID = "catchup_volume_server_memory" // the default is taken by the peak of all servers
	}
	i.Metrics = append(i.Metrics,
		Metric{Name: "cluster_formed", ID: formed.ID, Title: formed.Title, Unit: measure.Seconds, Help: "cluster startup time, until there is a meta leader and all servers are current"},
		Metric{Name: LeadersMoved, ID: moved.ID, Title: moved.Title, Unit: measure.Seconds, Help: "time to transfer all stream leaders and the meta leader to the server on the volume (to another server in catchup); also unfinished if the creation of streams or consumers times out"},
		Metric{Name: "leaders_lost", ID: lost.ID, Title: lost.Title, Unit: measure.Count, Help: "unprovoked stream, consumer and meta elections; before nats-server 2.10.18, only those that changed the leader", Kind: measure.Event},
		Metric{Name: "memory", ID: memoryID, Unit: measure.Bytes, Kind: measure.Memory, Help: "peak resident memory of the server on the volume"},
		Metric{Name: "memory_all", Unit: measure.Bytes, Kind: measure.Memory, Help: "sum of the peak resident memory of the three servers"},
	)
	return i
}

// LeadersMoved is the metric for the time to move the leaders into place.
const LeadersMoved = "leaders_moved"

// raftCluster is a running cluster with its streams.
type raftCluster struct {
	spec         clusterSpec
	leader       int // the server that leads all replicated streams and the meta group
	env          *Env
	opts         natscluster.Options
	cluster      *natscluster.Cluster
	js           jetstream.JetStream // connected to witness; nil until the setup
	names        []string            // of the streams
	publisher    *jsload.Publisher
	consumers    *jsload.Consumers       // of spec; nil until the streams exist
	initialTerms map[string]term         // by Raft group, once the leaders were in place
	savedPeaks   [natscluster.Size]int64 // peak memory, saved before a server is killed
}

// term is the leader and term number of a Raft group.
type term struct {
	leader string
	number uint64
}

// withRaft forms a cluster, creates its streams and consumers, moves the leaders to one server, and calls fn.
// It adds the metrics that all cluster probes share. If the volume keeps the cluster from forming
// in time, that is a measurement, not an error.
func (s clusterSpec) withRaft(ctx context.Context, env *Env, leader int, configure func(*natscluster.Options), fn func(context.Context, *raftCluster) ([]measure.Measurement, error)) ([]measure.Measurement, error) {
	start := time.Now() // precedes the first log line
	rc, err := s.start(ctx, env, configure)
	if err != nil {
		return nil, err
	}
	rc.leader = leader
	interference := rc.cluster.WatchInterference()
	sampler := env.StartSampler(rc.pids()...)
	measured, err := rc.awaitFormation(ctx, start, sampler)
	if err == nil && measured[0].Rounds[0].Distribution.Unfinished == 0 {
		var found []measure.Measurement
		found, err = rc.run(ctx, fn)
		measured = append(found, measured...)
	}
	measured = append(measured, rc.memoryMetrics(start)...)
	if cause := interference(); cause != nil { // its delays would be blamed on the volume
		measured, err = nil, cause
	}
	closed := rc.close(ctx) // completes the logs
	rc.attachLog(measured)
	return measured, joinErrors(err, rc.loggedWriteError(), closed)
}

// start launches the three servers without waiting for them to form a cluster.
func (s clusterSpec) start(ctx context.Context, env *Env, configure func(*natscluster.Options)) (*raftCluster, error) {
	rc := &raftCluster{spec: s, env: env}
	opts := natscluster.Options{
		Program: env.Raft.Program, Inherit: env.Locks,
		MaxConcurrentIO: s.semaphoreFor(env.Raft.Version), SyncAlways: s.Sync == "always",
	}
	if s.Cipher != "none" {
		opts.Cipher = s.Cipher
	}
	configure(&opts)
	var err error
	if opts.Stores, err = makeStoreDirs(env); err != nil {
		return nil, err
	}
	rc.opts = opts
	rc.cluster, err = natscluster.Start(ctx, opts)
	if err != nil {
		return nil, withVolumeError(ctx, env.Dir, err)
	}
	return rc, nil
}

// semaphoreFor returns max_concurrent_io, or 0 if that server version lacks the setting.
func (s clusterSpec) semaphoreFor(version string) int {
	if version != "" && !natsfs.HasMaxConcurrentIO(version) {
		return 0
	}
	return s.Semaphore
}

// makeStoreDirs creates each server's directory: the first on the volume, the others in memory.
func makeStoreDirs(env *Env) (dirs [natscluster.Size]string, err error) {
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

// singleOpMetric returns the measurement of one operation, censored unless done.
func singleOpMetric(metric string, start time.Time, elapsed time.Duration, stats measure.Context, done bool) measure.Measurement {
	return latencyMetric(metric, start, elapsed, stats, singleOp(elapsed, done))
}

// singleOp returns a distribution of one latency, censored unless done.
func singleOp(elapsed time.Duration, done bool) *measure.Distribution {
	r := measure.NewRecorder(1, elapsed+time.Second)
	if done {
		r.Shard(0).Record(elapsed, elapsed)
	}
	d := r.Distribution()
	if !done {
		d.Censor(elapsed.Seconds(), elapsed.Seconds(), 1)
	}
	return d
}

// run sets up the streams and calls fn. A setup timeout is a measurement. If a server exits
// unexpectedly, the measurements of fn say nothing about the volume and are discarded.
func (rc *raftCluster) run(ctx context.Context, fn func(context.Context, *raftCluster) ([]measure.Measurement, error)) ([]measure.Measurement, error) {
	moved, err := rc.setupStreams(ctx)
	if died := rc.checkAlive(ctx); died != nil {
		return nil, errors.Join(err, died)
	}
	if err != nil {
		return nil, withVolumeError(ctx, rc.env.Dir, err)
	}
	if moved.Rounds[0].Distribution.Unfinished > 0 {
		return []measure.Measurement{moved}, nil
	}
	measured, err := fn(ctx, rc)
	if died := rc.checkAlive(ctx); died != nil {
		return []measure.Measurement{moved}, errors.Join(err, died)
	}
	return append(measured, moved), err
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

// memoryMetrics returns the peak memory of the server on the volume and of all three together.
func (rc *raftCluster) memoryMetrics(start time.Time) []measure.Measurement {
	peaks, elapsed := rc.peakMemory(), time.Since(start)
	peak := func(metric string, bytes int64) measure.Measurement {
		return valueMetric(metric, measure.Bytes, start, elapsed, measure.Context{}, float64(bytes))
	}
	return []measure.Measurement{peak("memory", peaks[target]), peak("memory_all", peaks[0]+peaks[1]+peaks[2])}
}

// peakMemory returns the peak resident memory of each server, including killed processes.
func (rc *raftCluster) peakMemory() (all [natscluster.Size]int64) {
	for i, n := range rc.cluster.Nodes() {
		all[i] = max(rc.savedPeaks[i], n.PeakMemory())
	}
	return all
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
	var left *natscluster.StillRunningError
	if errors.As(err, &left) && slices.Contains(left.Nodes, target) {
		return fmt.Errorf("%w: %w", ErrAborted, err)
	}
	return err
}

// closeCluster closes c within closeTimeout, even if ctx is canceled.
func closeCluster(ctx context.Context, c *natscluster.Cluster) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
	defer cancel()
	return c.Close(ctx)
}
