// Package probes generates load on a volume and measures it. Most probes run nats-server's own
// storage code, through natsfs or a real cluster. Probes know nothing of profiles, thresholds or
// verdicts.
package probes

import (
	"context"
	"encoding/gob"
	"time"

	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results/measure"
)

// Probe is one kind of load: a struct whose exported fields configure it.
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
		&WriteFullState{}, &WriteFullStateStall{}, &VoteWrite{}, &Workload{}, &Failover{}, &Startup{}, &RealCluster{},
		&Catchup{}, &Canary{},
	} {
		gob.Register(p)
	}
}

// Info describes what a probe measures and which resources it needs, given its configuration.
type Info struct {
	Metrics   []metrics.Metric
	Footprint Footprint // on the volume
	// Memory is the most memory that a round needs, in bytes, beyond that of an idle worker.
	Memory int64
	// ServerMemory is the combined peak memory, in bytes, of the three servers of a real cluster. It is 0 if
	// the round runs no cluster.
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
	// probe sets it if all of these hold:
	//   - The probe's own thresholds may miss a stall.
	//   - The probe has too little I/O in flight to delay the canary for long.
	//   - The probe calls CanaryHandle.NoteProgress for any fsync that a threshold applies to.
	NeedsCanary bool
	// MeasuresDemand is set if the round counts the device's requests. The canary then adds at most
	// one write per second.
	MeasuresDemand bool
	// BoundedSyncs is set if each fsync covers at most 5 MB, or 0.2 s at 25 MB/s. A device that
	// completes nothing for that long is then stalled.
	BoundedSyncs bool
	// RateLimited is set if the load is light enough to run on a volume with live data.
	RateLimited bool

	// Load is the workload that a cluster runs, which may be less than the requested one; see RealCluster.Fit.
	Load *workload.Workload
	// Fraction is the part of the workload that an Emulation runs, and LimitedBy is the resource that
	// prevents a larger part. Both are zero if the whole workload runs. A reduced Catchup sets only LimitedBy.
	Fraction  float64
	LimitedBy measure.Resource
}

// RunsCluster reports whether a round runs a real cluster.
func (i Info) RunsCluster() bool { return i.ServerMemory > 0 }

// TotalMemory returns the bytes of memory for a round and its servers. serversInMemory is the number of
// servers whose stores are on tmpfs.
func (i Info) TotalMemory(serversInMemory int) int64 {
	return i.Memory + i.ServerMemory + int64(serversInMemory)*i.PeerFootprint.Bytes
}

// Footprint is an upper bound on the space that a round uses. A run is refused without that much free space.
type Footprint struct {
	Bytes int64
	Files int64 // inodes: files and directories
}

// fileBlockBytes is the allocation unit that footprints assume, and so the space of a small file.
const fileBlockBytes = 4096

// Plus returns the space for both footprints.
func (f Footprint) Plus(other Footprint) Footprint {
	return Footprint{Bytes: f.Bytes + other.Bytes, Files: f.Files + other.Files}
}
