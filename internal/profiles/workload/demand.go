package workload

import (
	"cmp"
	"time"

	"storebench/internal/upstream"
)

// Demand is what a workload requires of the volume of one server, on ext4. Throughputs are in bytes per
// second, and sizes in bytes.
type Demand struct {
	WriteIOPS float64 `json:"write_iops"`
	// StateWrites is the part of WriteIOPS that consumers cause. A slow volume coalesces these writes.
	StateWrites float64 `json:"consumer_state_writes"`
	// ReadIOPS and ReadThroughput are for cold blocks; see StreamGroup.ColdReadThroughput and RandomReads.
	ReadIOPS        float64 `json:"read_iops"`
	WriteThroughput float64 `json:"write_throughput"`
	ReadThroughput  float64 `json:"read_throughput"`
	Fsyncs          float64 `json:"fsyncs"` // per second
	// RandomReads is the part of ReadThroughput that gets and KV puts cause.
	RandomReads float64 `json:"random_read_throughput"`
	// ElectionWrites is the number of device writes that one vote of every Raft group takes.
	ElectionWrites float64 `json:"election_writes"`
	// StartupOperations is the number of device reads and writes that a server needs to open its streams,
	// consumers and Raft groups.
	StartupOperations float64 `json:"startup_operations"`
	// StartupReads is the bytes that a server reads at every start. RecoveryReads is the bytes that it reads
	// after a crash, without the streams of unknown size.
	StartupReads  float64 `json:"startup_reads"`
	RecoveryReads float64 `json:"recovery_reads"`
	// BlockLoad is the bytes of I/O for which publishes wait when a stream loads a cold block: the block
	// itself, plus the writeback of one stream that is queued ahead of it.
	BlockLoad float64 `json:"block_load"`
	// LargestSync is the bytes that the periodic sync of the busiest stream writes.
	LargestSync float64 `json:"largest_sync"`
	// Space is the free space that the store needs. It is 0 if the size of the store is unknown.
	Space float64 `json:"space"`
}

// IOPS returns the reads and the writes together.
func (d Demand) IOPS() float64 { return d.WriteIOPS + d.ReadIOPS }

// Throughput returns the reads and the writes together.
func (d Demand) Throughput() float64 { return d.WriteThroughput + d.ReadThroughput }

// Costs of messages and consumers in nats-server 2.15. With 1,000 msg/s of 1 KiB, a leader writes 2.25 MB/s
// (raft-propose.written).
const (
	recordOverhead = 64  // bytes per message in a stream: header, subject and checksum
	entryOverhead  = 138 // bytes per entry in a Raft log
	// MaxStateWriteRate is the most writes per second of one consumer's state. Below that rate, each delivery and each
	// ack is one write.
	MaxStateWriteRate  = float64(time.Second) / float64(upstream.StateWriteInterval)
	consumerEntryBytes = 100 // per delivery or ack in a consumer's Raft log
)

// HeartbeatInterval is the time after which a consumer without messages sends its client a heartbeat, and looks for
// messages again. It is the default of Fetch in nats.go, and of its ordered push consumers.
const HeartbeatInterval = 5 * time.Second

// Costs of ext4 and the volume.
const (
	// SmallWriteBytes is what a small write costs on a device: one block of the file system.
	SmallWriteBytes = 4096
	// RequestSize is the largest request, in bytes, that cloud volumes count as one operation.
	RequestSize = 256 << 10

	CommitWrites = 2        // device writes per journal commit
	CommitBytes  = 20 << 10 // typical bytes per journal commit
	// newFileBytes is the bytes that a new file adds to a journal commit. 170 erases per second of messages that
	// were alone in their blocks wrote 6.27 MB/s.
	newFileBytes = 12 << 10
)

// typicalBlock is the bytes that any stream may have to load, even without cold reads.
const typicalBlock = upstream.MediumBlock

// Device operations of an election and a start-up.
const (
	// writesPerVote is per Raft group, on a volume at its IOPS limit, where votes share journal commits.
	writesPerVote = 2.2

	// These were counted in start-ups with 100 streams and with 200 consumers.
	streamStartOps    = 5.5  // per stream
	consumerStartOps  = 2.1  // per durable consumer
	raftGroupStartOps = 12.5 // per Raft group
)

// Space on the volume.
const (
	assetSize = 64 << 10 // bytes for the small files of a stream or consumer
	// DefaultStoreFraction is the part of a volume that JetStream uses without max_file_store (diskAvailable in
	// nats-server).
	DefaultStoreFraction = 0.75
	// ConfiguredStoreFraction replaces it if max_file_store is set. The rest is a margin for what that limit does not
	// count.
	ConfiguredStoreFraction = 0.9
)

// Margin is the factor on every requirement that allows for the usual error of the formulas; see TestDemandFormula.
const Margin = 1.25

// TypicalFsyncSeconds is the fsync latency that Demand assumes: the median that users report for AWS EBS.
const TypicalFsyncSeconds = 0.002

// Demand returns the I/O and space that w requires of a typical volume.
func (w Workload) Demand() Demand { return w.DemandOn(TypicalFsyncSeconds) }

// DemandOn returns the Demand on a volume with the given fsync latency. Writes that arrive during an fsync share the
// next one, so a faster volume gets more I/O from a busy workload with sync always. A latency of 0 gives the most.
func (w Workload) DemandOn(fsyncSeconds float64) Demand {
	// Serial fsyncs may require a faster volume. Each waits for the commit in progress, and then for its own.
	writes := writeLoad{maxCommitRate: max(1/fsyncSeconds, 2*w.SerialFsyncs())}
	for _, g := range w.Streams {
		writes.add(w.Server, g)
	}
	randomReads := w.RandomReadThroughput()
	readThroughput := Sum(w, StreamGroup.ColdReadThroughput) + randomReads
	return Demand{
		WriteIOPS:         writes.iops(),
		StateWrites:       Sum(w, StreamGroup.StateWriteRate),
		ReadIOPS:          readThroughput / RequestSize,
		WriteThroughput:   writes.throughput(),
		ReadThroughput:    readThroughput,
		Fsyncs:            writes.synced.Total(),
		RandomReads:       randomReads,
		ElectionWrites:    w.electionWrites(),
		StartupOperations: Sum(w, StreamGroup.startupOperations),
		StartupReads:      Sum(w, func(g StreamGroup) float64 { return g.WindowBytes(upstream.LargeBlock) }),
		RecoveryReads:     float64(w.StoreSize()),
		BlockLoad:         w.LargestBlockLoad(),
		LargestSync:       w.largestSync(),
		Space:             w.space(),
	}
}

// electionWrites returns Demand.ElectionWrites.
func (w Workload) electionWrites() float64 {
	if !w.Replicated() {
		return 0
	}
	return float64(w.RaftGroups()) * writesPerVote
}

// startupOperations returns the part of Demand.StartupOperations that g causes.
func (g StreamGroup) startupOperations() float64 {
	streams := float64(g.Count)
	consumers := float64(g.DurableConsumers())
	raftGroups := float64(g.DurableRaftGroups())
	return streams*streamStartOps + consumers*consumerStartOps + raftGroups*raftGroupStartOps
}

// DurableRaftGroups returns the number of Raft groups of g that keep their logs on the volume.
func (g StreamGroup) DurableRaftGroups() int {
	if !g.Replicated() {
		return 0
	}
	return g.Count + g.CountConsumers(func(c ConsumerConfig) bool { return c.Durable() && g.Replicates(c) })
}

// LargestBlockLoad returns Demand.BlockLoad.
func (w Workload) LargestBlockLoad() float64 {
	largest := float64(typicalBlock)
	for _, g := range w.Streams {
		if g.readsColdBlocks() {
			largest = max(largest, w.Server.blockLoad(g))
		}
	}
	return largest
}

// readsColdBlocks reports whether the streams of g load blocks from the volume.
func (g *StreamGroup) readsColdBlocks() bool { return g.ColdReadThroughput() > 0 || g.HasRandomReads() }

// coldBlockBytes returns an upper bound on the size of a block that a stream of g loads.
func (g *StreamGroup) coldBlockBytes() float64 {
	groupSize := cmp.Or(g.StoreSize(), largestSize) // 0 is unknown
	return min(upstream.LargeBlock, float64(groupSize)/float64(g.Count))
}

// blockLoad returns the bytes of a cold block of g, plus the bytes that one of its streams writes back at
// once.
func (s *Server) blockLoad(g StreamGroup) float64 {
	block := g.coldBlockBytes()
	dirtyPerStream := g.KeptBytes(s.DirtyAge(g)) / float64(g.Count)
	writeback := min(block, dirtyPerStream)
	if g.Replicated() {
		writeback *= 2 // the Raft log has the same messages
	}
	return block + writeback
}

// RequiredSpace returns the highest Demand.Space of the real servers of w.
func (w Workload) RequiredSpace() float64 { return Most(w, Workload.space) }

// space returns Demand.Space.
func (w Workload) space() float64 {
	allocated := float64(Sum(w, StreamGroup.Allocation))
	if allocated <= 0 { // no group has a known size
		return 0
	}
	smallFiles := float64(w.StreamCount()+w.ConsumerCount()) * assetSize
	return (allocated + smallFiles) / w.Server.UsableFraction()
}

// UsableFraction returns the part of the free space that the streams may fill.
func (s *Server) UsableFraction() float64 { return cmp.Or(s.StoreFraction, DefaultStoreFraction) }
