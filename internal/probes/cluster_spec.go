package probes

import (
	"fmt"
	"slices"
	"time"

	"storebench/internal/nats/natsfs"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/upstream"
)

// clusterSpec describes a real cluster of three servers with its streams and consumers. Each group has
// 1 or 3 replicas, and a max_bytes.
type clusterSpec struct {
	workload.Workload
	startupTimeout time.Duration
}

// defaultStartupTimeout allows for two failed meta elections. On healthy disks, a cluster forms in 0.1 to 8 s.
const defaultStartupTimeout = 2*upstream.MaxElectionTimeout + 2*time.Second

// fullFootprint returns the most space that one server can use: each stream, its Raft log up to compaction
// (8 MB), an open block in both, and each consumer's state and Raft log (compacted at 64 kB).
func (s clusterSpec) fullFootprint() Footprint {
	const (
		streamBlock  = upstream.LargeBlock
		logBlock     = upstream.MediumBlock
		compactedLog = upstream.StreamSnapshotBytes
		perConsumer  = 256 << 10

		serverFiles      = 256
		filesPerStream   = 96
		filesPerConsumer = 24
	)
	total := Footprint{Bytes: compactedLog, Files: serverFiles} // with the meta group
	for _, g := range s.Streams {
		streams := int64(g.Count)
		consumers := int64(g.ConsumerCount())
		stored := int64(g.Config.MaxBytes) * 5 / 4 // a quarter more for the block being discarded
		perStream := stored + streamBlock
		if g.Replicated() {
			perStream += compactedLog + logBlock
		}
		total = total.Plus(Footprint{
			Bytes: streams*perStream + consumers*perConsumer,
			Files: streams*filesPerStream + consumers*filesPerConsumer,
		})
	}
	return total
}

// idleServerMemory is the memory of one server under a light load, in bytes.
const idleServerMemory = 64 << 20

// info completes i with the peers' footprint, and with the time and the metrics of the cluster's setup.
func (s clusterSpec) info(i Info) Info {
	i.PeerFootprint = i.Footprint
	i.Overhead += s.startupTimeout + 3*requestTimeout + grace + closeTimeout
	i.Metrics = append(i.Metrics, metrics.ClusterStartup, metrics.LeaderTransfer, metrics.ServerMemory)
	return i
}

// dropUnsupported resets the settings that a nats-server version lacks, and returns a warning for
// each. The empty version is the embedded server.
func (s *clusterSpec) dropUnsupported(version string) (warnings []string) {
	if version == "" {
		return nil
	}
	const format = "nats-server %s does not support %s, so the streams ran without it"
	for i := range s.Streams {
		g := &s.Streams[i]
		if g.Async() && !natsfs.HasPersistMode(version) {
			g.Config.PersistMode = ""
			warnings = append(warnings, fmt.Sprintf(format, version, "persist_mode: async"))
		}
		if g.AtomicBatch > 0 && !natsfs.HasAtomicBatches(version) {
			g.AtomicBatch = 0
			warnings = append(warnings, fmt.Sprintf(format, version, "allow_atomic"))
		}
	}
	slices.Sort(warnings)
	return slices.Compact(warnings)
}
