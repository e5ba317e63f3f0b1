package workload

import (
	"cmp"
	"time"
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
	// Space is the free space that the store needs. It is 0 if the size of the store is unknown.
	Space float64 `json:"space"`
}

// Costs of messages and consumers in nats-server 2.15. With 1,000 msg/s of 1 KiB, a leader writes 2.25 MB/s
// (raft-propose.written).
const (
	recordOverhead = 64  // bytes per message in a stream: header, subject and checksum
	entryOverhead  = 138 // bytes per entry in a Raft log
	// MaxStateWriteRate is the most writes per second of one consumer's state (consumerFileStore.flushLoop in
	// filestore.go). Below that rate, each delivery and each ack is one write.
	MaxStateWriteRate = 10.0
	// stagingFsyncs is the synced writes per atomic batch of an R1 stream, which stages each batch in a
	// temporary store. That store syncs its files in every sync mode (newBatchStore in
	// jetstream_batching.go). 200 batches made 600 fsyncs and 400 O_SYNC writes.
	stagingFsyncs = 5
)

// The periodic maintenance of a stream with new messages: a sync, a state file and a snapshot.
const (
	maintenanceWrites = 20 // per stream and sync interval
	maintenanceFsyncs = 4  // per stream and sync interval
)

// Costs of ext4 and the volume.
const (
	fsBlockSize = 4096 // bytes that a small write costs
	// RequestSize is the largest request, in bytes, that cloud volumes count as one operation.
	RequestSize = 256 << 10

	commitWrites = 2        // device writes per journal commit
	commitBytes  = 20 << 10 // bytes per journal commit
	// maxCommitRate is the most journal commits per second. Concurrent fsyncs share a commit, and the model
	// allows 1 ms for each commit.
	maxCommitRate = 1000
	// maxBatchRate is the most fsyncs per second of one Raft log with group commit. Concurrent entries share
	// an fsync, and the model allows 10 ms for each batch.
	maxBatchRate = 100
	// newFileBytes is the bytes that a new file adds to a journal commit. An erase rewrites its block to a
	// new file, with an fsync (msgBlock.eraseMsg in filestore.go), and a drained queue replaces its block.
	// 170 erases per second of messages that were alone in their blocks wrote 6.27 MB/s.
	newFileBytes = 12 << 10
)

// Approximate block sizes in bytes. Server.BlockSize has the exact size for a stream group.
const (
	largeBlock   = 8_000_000 // the largest block of a stream with limits retention
	mediumBlock  = 4_000_000 // the largest block of the other kinds of stream
	typicalBlock = 4 << 20   // what any stream may have to load, even without cold reads
)

// A snapshot deletes the Raft log of a stream when any of these is reached (monitorStream in
// jetstream_cluster.go).
const (
	snapshotBytes    = 8 << 20
	snapshotEntries  = 65536
	snapshotInterval = 2 * time.Minute
)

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
	// StoreShare is the part of a volume that JetStream uses by default (diskAvailable in nats-server).
	StoreShare = 0.75
)

// Demand returns the I/O and space that w requires.
func (w Workload) Demand() Demand {
	var writes writeLoad
	for _, g := range w.Streams {
		writes.add(w.Server, g)
	}
	randomReads := w.RandomReadThroughput()
	readThroughput := Sum(w, StreamGroup.ColdReadThroughput) + randomReads
	return Demand{
		WriteIOPS:         writes.iops(),
		StateWrites:       writes.stateWrites,
		ReadIOPS:          readThroughput / RequestSize,
		WriteThroughput:   writes.throughput(),
		ReadThroughput:    readThroughput,
		Fsyncs:            writes.fsyncs(),
		RandomReads:       randomReads,
		ElectionWrites:    w.electionWrites(),
		StartupOperations: Sum(w, StreamGroup.startupOperations),
		StartupReads:      Sum(w, func(g StreamGroup) float64 { return g.WindowBytes(largeBlock) }),
		RecoveryReads:     float64(w.StoreSize()),
		BlockLoad:         w.largestBlockLoad(),
		Space:             w.requiredSpace(),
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

// largestBlockLoad returns Demand.BlockLoad.
func (w Workload) largestBlockLoad() float64 {
	largest := float64(typicalBlock)
	for _, g := range w.Streams {
		if g.ColdReadThroughput() > 0 || g.HasRandomReads() {
			largest = max(largest, w.Server.blockLoad(g))
		}
	}
	return largest
}

// blockLoad returns the bytes of a cold block of g, plus the bytes that one of its streams writes back at
// once.
func (s Server) blockLoad(g StreamGroup) float64 {
	streams := float64(g.Count)
	groupSize := cmp.Or(g.StoreSize(), largestSize) // 0 is unknown
	block := min(largeBlock, float64(groupSize)/streams)
	dirtyPerStream := g.KeptBytes(s.DirtyAge(g)) / streams
	writeback := min(block, dirtyPerStream)
	if g.Replicated() {
		writeback *= 2 // the Raft log has the same messages
	}
	return block + writeback
}

// requiredSpace returns Demand.Space.
func (w Workload) requiredSpace() float64 {
	allocated := float64(Sum(w, StreamGroup.Allocation))
	if allocated <= 0 { // no group has a known size
		return 0
	}
	smallFiles := float64(w.StreamCount()+w.ConsumerCount()) * assetSize
	return (allocated + smallFiles) / StoreShare
}

// writeLoad is the steady write I/O of a workload, by kind. All fields are per second.
type writeLoad struct {
	dataBytes    float64 // bytes of messages and Raft entries that reach the disk
	smallWrites  float64 // writes of one file system block, apart from syncedWrites
	stateWrites  float64 // the part of smallWrites that saves the state of a consumer
	syncedWrites float64 // small writes that are each followed by an fsync
	otherFsyncs  float64 // fsyncs of periodic maintenance and of consumer states
	newFiles     float64 // files that replace a block
}

// fsyncs returns all fsyncs per second.
func (l writeLoad) fsyncs() float64 { return l.otherFsyncs + l.syncedWrites }

// journalCommits returns the commits per second of the file system's journal. The model ignores the commits
// of a workload that has only periodic fsyncs.
func (l writeLoad) journalCommits() float64 {
	if l.syncedWrites > 0 {
		return min(l.fsyncs(), maxCommitRate)
	}
	return 0
}

// iops returns the device writes per second.
func (l writeLoad) iops() float64 {
	small := l.smallWrites + l.syncedWrites
	journal := l.journalCommits() * commitWrites
	data := l.dataBytes / RequestSize
	return small + journal + data
}

// throughput returns the bytes per second that are written to the device.
func (l writeLoad) throughput() float64 {
	small := (l.smallWrites + l.syncedWrites) * fsBlockSize
	journal := l.journalCommits() * commitBytes
	newFiles := l.newFiles * newFileBytes
	return l.dataBytes + small + journal + newFiles
}

// add adds the writes of a stream group on server s.
func (l *writeLoad) add(s Server, g StreamGroup) {
	l.dataBytes += s.dataThroughput(g)

	stateWrites := g.stateWriteRate()
	l.stateWrites += stateWrites

	// Each stream is maintained once per sync interval, but only if it got a message.
	maintenanceRate := min(float64(g.Count)/s.SyncInterval.Period().Seconds(), g.Rate) // streams per second
	l.smallWrites += stateWrites + maintenanceRate*maintenanceWrites
	l.otherFsyncs += maintenanceRate * maintenanceFsyncs

	// Erases and staged batches are synced in every mode.
	l.syncedWrites += g.EraseRate + g.stagedBatchRate()*stagingFsyncs
	l.newFiles += g.EraseRate

	if s.WaitsForFsync(g) {
		l.addSyncAlways(s, g)
	}
}

// addSyncAlways adds the writes of a stream group that only sync_interval: always causes.
func (l *writeLoad) addSyncAlways(s Server, g StreamGroup) {
	appends := s.syncedAppendRate(g)
	switch {
	case s.GroupCommit(g): // only the Raft log is synced, in batches
		l.syncedWrites += min(appends, float64(g.Count)*maxBatchRate)
	case g.Replicated(): // each append is synced twice: in the Raft log, then in the stream
		l.syncedWrites += 2*appends + g.ackRemovalRate()
		l.newFiles += g.ackRemovalRate()
	default:
		l.syncedWrites += appends + g.ackRemovalRate()
		l.newFiles += g.ackRemovalRate()
	}
	l.syncedWrites += g.consumerLogFsyncRate()

	// Each write of a consumer's state syncs both the file and its directory.
	stateWrites := g.stateWriteRate()
	l.otherFsyncs += 2 * stateWrites
	l.smallWrites += stateWrites
}

// dataThroughput returns the bytes per second of messages and Raft entries that g writes to the disk.
func (s Server) dataThroughput(g StreamGroup) float64 {
	streamBytes := g.ByteRate()
	logBytes := 0.0
	if g.Replicated() {
		logBytes = g.Rate * (float64(g.Size) + entryOverhead)
	}
	// Data that is deleted before its writeback never reaches the disk, so a higher rate can write less. The
	// model uses the most that any rate up to g.Rate writes: the whole log or stream once per DirtyAge.
	dirtySeconds := s.DirtyAge(g).Seconds()
	waitsForWriteback := dirtySeconds > 0 // otherwise, every write is synced at once
	if waitsForWriteback {
		logBytes = min(logBytes, float64(g.Count)*snapshotBytes/dirtySeconds)
		// The cap does not apply to a KV bucket, where one old key keeps a whole block alive.
		if size, known := g.FullSize(); known && g.Config.Kind() != KindKV {
			streamBytes = min(streamBytes, float64(size)/dirtySeconds)
		}
	}
	stagedBytes := g.stagedBatchRate() * float64(g.BatchSize()*g.RecordSize())
	rewrittenBytes := g.EraseRate * g.erasedBlockSize()
	return streamBytes + logBytes + stagedBytes + rewrittenBytes
}

// stateWriteRate returns the writes per second to the state files of all consumers of g.
func (g StreamGroup) stateWriteRate() float64 {
	rate := 0.0
	for _, c := range g.Consumers {
		rate += float64(c.Count) * min(MaxStateWriteRate, g.updateRate(c))
	}
	return rate
}

// consumerLogFsyncRate returns the fsyncs per second of the Raft logs of all consumers of g, with
// sync_interval: always.
func (g StreamGroup) consumerLogFsyncRate() float64 {
	rate := 0.0
	for _, c := range g.Consumers {
		if g.Replicates(c.Config) {
			rate += float64(c.Count) * min(g.updateRate(c), maxBatchRate)
		}
	}
	return rate
}

// updateRate returns the updates per second to the stored state of one consumer of c.
func (g StreamGroup) updateRate(c ConsumerGroup) float64 {
	if c.Config.MemStorage {
		return 0
	}
	updatesPerMessage := 2.0 // the delivery and the ack
	if c.Config.AckPolicy == AckNone {
		updatesPerMessage = 1
	}
	// A consumer reads one stream, and receives at most all of that stream's messages.
	consumersPerStream := max(1, float64(c.Count)/float64(g.Count))
	receivedShare := min(1, c.EffectiveFanout()/consumersPerStream)
	return updatesPerMessage * receivedShare * g.Rate / float64(g.Count)
}

// ackRemovalRate returns the messages per second that acks remove.
func (g StreamGroup) ackRemovalRate() float64 {
	if g.Config.RemovesOnAck() && g.ConsumerCount() > 0 {
		return g.Rate
	}
	return 0
}

// erasedBlockSize returns the mean bytes of the block that an erase rewrites. A block is deleted with its
// last message, so it holds a single message if erases or acks remove every message at once. Otherwise it is
// half full on average.
func (g StreamGroup) erasedBlockSize() float64 {
	record := float64(g.RecordSize())
	removesEveryMessage := g.EraseRate >= g.Rate || g.ackRemovalRate() > 0
	if removesEveryMessage {
		return record
	}
	fullBlock := float64(mediumBlock)
	if g.Config.Kind() == KindStream {
		fullBlock = largeBlock
	}
	if limit := float64(g.Config.MaxBytes); limit > 0 {
		fullBlock = min(fullBlock, limit)
	}
	return max(record, fullBlock/2)
}

// stagedBatchRate returns the atomic batches per second that are staged on the volume. A replicated
// stream stages them in memory.
func (g StreamGroup) stagedBatchRate() float64 {
	if g.AtomicBatch == 0 || g.Replicated() {
		return 0
	}
	return g.PublishRate()
}

// syncedAppendRate returns the appends per second of g that need an fsync with sync_interval: always, before
// any group commit. Since nats-server 2.15, the messages of an atomic batch count as one append.
func (s Server) syncedAppendRate(g StreamGroup) float64 {
	if s.FsyncPerMessage {
		return g.Rate
	}
	return g.PublishRate()
}

// SerialFsyncs returns the fsyncs per second for which each stream of g waits one after another. Their rate
// is limited by the volume's latency, however many IOPS it has.
func (s Server) SerialFsyncs(g StreamGroup) float64 {
	serial := g.EraseRate + g.stagedBatchRate()*stagingFsyncs
	if s.SyncsEachMessage(g) {
		serial += s.syncedAppendRate(g) + g.ackRemovalRate()
	}
	return serial / float64(g.Count)
}

// SerialFsyncs returns the highest Server.SerialFsyncs of any stream group.
func (w Workload) SerialFsyncs() float64 {
	highest := 0.0
	for _, g := range w.Streams {
		highest = max(highest, w.Server.SerialFsyncs(g))
	}
	return highest
}
