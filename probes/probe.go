// Package probes generates load on a volume and measures it. Most probes run nats-server's own
// storage code, through natsfs or a real cluster. Probes know nothing of profiles, thresholds or
// verdicts.
package probes

import (
	"context"
	"encoding/gob"
	"errors"
	"os"
	"time"

	"storebench/internal/activity"
	"storebench/internal/metrics"
	"storebench/internal/sys/sampling"
	"storebench/profiles/workload"
	"storebench/results/measure"
)

// Probe is one kind of load: a struct whose exported fields say what it runs.
type Probe interface {
	Info() Info
	// Run runs the probe once under env.Dir, and returns a round for each phase that it measured. It
	// may return partial rounds with an error. When ctx is done, it stops as soon as its operations allow.
	Run(ctx context.Context, env *Env) (measure.Rounds, error)
}

// A Probe is sent to its worker with encoding/gob, which must know the types.
func init() {
	for _, p := range []Probe{
		&Fsync{}, &Fdatasync{}, &Throughput{}, &WriteIOPS{}, &DirSync{}, &BlockWrite{}, &LastChecksum{},
		&WriteFullState{}, &WriteFullStateStall{}, &VoteWrite{}, &Workload{}, &Failover{}, &Startup{}, &Cluster{},
		&Catchup{},
	} {
		gob.Register(p)
	}
}

// Info is what a probe measures and needs, given its fields.
type Info struct {
	Metrics   []metrics.Metric
	Footprint Footprint // on the volume
	// Memory is the most memory that a round needs, in bytes, beyond that of an idle worker.
	Memory int64
	// ServerMemory is set if a round runs a real cluster of three servers. It is their peak memory
	// together, in bytes.
	ServerMemory int64
	// PeerFootprint is the footprint of each server that does not store on the volume.
	PeerFootprint Footprint
	// ParallelIO is the number of concurrent file operations, if it can be large. Each needs a
	// thread and descriptors.
	ParallelIO int
	// Overhead is the time that a round may need on a responsive volume beyond its warm-up and
	// duration, for setup and timeouts.
	Overhead time.Duration
	// NeedsCanary makes the canary write during the round if there are no device statistics. A
	// probe sets it if its own thresholds may miss a stall, it has too little I/O in flight to
	// delay the canary for long, and it calls CanaryHandle.NoteProgress for any fsync that a threshold
	// applies to.
	NeedsCanary bool
	// MeasuresDemand is set if the round counts the device's requests. The canary then adds at most
	// one write per second.
	MeasuresDemand bool
	// SmallSyncs is set if each fsync covers at most 5 MB, or 0.2 s at 25 MB/s. A device that
	// completes nothing for that long is then stalled.
	SmallSyncs bool
	// RateLimited is set if the load is light enough to run on a volume with live data.
	RateLimited bool

	// Load is the workload that a cluster runs, which may be less than was asked for; see Cluster.Fit.
	Load *workload.Workload
	// Fraction is the share of the workload that a Emulation runs, and LimitedBy the resource that is too
	// small for more. Both are zero if all of it runs.
	Fraction  float64
	LimitedBy measure.Resource
}

// RunsCluster reports whether a round runs a real cluster.
func (i Info) RunsCluster() bool { return i.ServerMemory > 0 }

// TotalMemory returns the bytes for a round with its servers, a number of which store in memory.
func (i Info) TotalMemory(serversInMemory int) int64 {
	return i.Memory + i.ServerMemory + int64(serversInMemory)*i.PeerFootprint.Bytes
}

// ErrAborted is returned with the measurements of a round that ended with writes in flight. The
// worker must exit without removing its directory.
var ErrAborted = errors.New("aborted with writes in flight")

// Footprint is an upper bound on the space that a round uses. A run is refused if it is not free.
type Footprint struct {
	Bytes int64
	Files int64 // inodes: files and directories
}

// Plus returns the space for both footprints.
func (f Footprint) Plus(other Footprint) Footprint {
	return Footprint{Bytes: f.Bytes + other.Bytes, Files: f.Files + other.Files}
}

// Env is the environment of one round.
type Env struct {
	Dir      string        // an empty directory on the volume, private to the round
	Duration time.Duration // how long to measure
	Warmup   time.Duration // how long to run before measuring
	Device   string        // the name in /proc/diskstats of the volume's block device, if known
	// Canary is the canary that runs alongside the round, or nil.
	Canary *CanaryHandle
	// Meter gets the operations that the progress line shows. It may be nil.
	Meter *activity.Meter
	// Probe describes the round to the canary.
	Probe Info
	// Raft configures the cluster, whose first server stores in Dir.
	Raft RaftEnv
	// FreeMemory returns the bytes available to this process, given its cgroup limits, or 0 if
	// unknown. It may be nil.
	FreeMemory func() int64
	// Locks are the round's open, locked scratch directories. A child process that writes to them
	// must inherit them, so that they are not cleaned while it runs.
	Locks []*os.File
}

// StartSampler starts sampling system statistics, and pauses the canary until the sampler is stopped.
// The CPU time of the processes in ours counts as the round's own.
func (env *Env) StartSampler(ours ...int) *sampling.Sampler {
	if env.Canary == nil {
		return sampling.StartSampler(env.Device, ours...)
	}
	resume := env.Canary.Pause(env.Probe)
	sampler := sampling.StartSampler(env.Device, ours...)
	sampler.OnStop(resume)
	return sampler
}

// RaftEnv selects the servers of a cluster and their storage. Its directory is empty and private
// to the round.
type RaftEnv struct {
	Program string // path of a nats-server binary; empty for the embedded server
	Version string // of Program
	Memory  string // a tmpfs directory for the second and third server
}

// Limits are the resources available to one round.
type Limits struct {
	Volume          int64         // bytes on the volume
	Memory          int64         // bytes available for Info.TotalMemory; 0 if unknown
	CPUs            float64       // available to the run, quota included; 0 if unknown
	ServersInMemory int           // number of servers that store in memory
	PeerSpace       int64         // bytes for each server that does not store on the volume; 0 if unknown
	Time            time.Duration // planned for the round, with its warm-up
	Thin            bool          // the volume is on a thin pool, so blocks should be reused
}

// Fitter is a probe that can scale itself down.
type Fitter interface {
	// Fit adapts the probe to limits. It returns a caveat for the report, or "". It may replace the
	// probe's slices, but does not modify them.
	Fit(limits Limits) string
}

// Grower is a Fitter that measures better with more space than it needs.
type Grower interface {
	Fitter
	// Grow lets the probe add up to the given bytes to its footprint.
	Grow(bytes int64)
}
