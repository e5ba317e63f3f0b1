package workload

import (
	"cmp"
	"time"
)

// Demand is what a workload requires of the volume of one server, on ext4. Rates are per second
// and sizes in bytes.
type Demand struct {
	WriteIOPS float64 `json:"write_iops"`
	// StateWrites is the part of WriteIOPS that consumers cause. A slow volume coalesces these writes.
	StateWrites float64 `json:"consumer_state_writes"`
	// ReadIOPS and ReadThroughput are for cold blocks; see StreamGroup.ColdReadRate and RandomReads.
	ReadIOPS        float64 `json:"read_iops"`
	WriteThroughput float64 `json:"write_throughput"`
	ReadThroughput  float64 `json:"read_throughput"`
	Fsyncs          float64 `json:"fsyncs"`
	// RandomReads is the part of ReadThroughput that gets and KV puts cause.
	RandomReads float64 `json:"random_read_throughput"`
	// ElectionWrites is the operations with which all Raft groups vote once.
	ElectionWrites float64 `json:"election_writes"`
	// StartupOperations is the reads and writes with which a server opens its streams, consumers and Raft groups.
	StartupOperations float64 `json:"startup_operations"`
	// StartupReads is the bytes that a server reads at every start, and RecoveryReads those that it reads after a
	// crash, as far as the size of the store is known.
	StartupReads  float64 `json:"startup_reads"`
	RecoveryReads float64 `json:"recovery_reads"`
	// BlockLoad is the bytes for which publishes wait when a stream reads a cold block: the block, and the writeback of
	// one stream ahead of it.
	BlockLoad float64 `json:"block_load"`
	// Space is the free space that the store needs. It is 0 if the size of the store is unknown.
	Space float64 `json:"space"`
}

// Costs of nats-server 2.15 on ext4.
const (
	// With 1,000 msg/s of 1 KiB, a leader writes 2.25 MB/s (raft-propose.written).
	recordOverhead = 64  // bytes per message in a stream: header, subject and checksum
	entryOverhead  = 138 // bytes per entry in a Raft log
	// MaxStateWriteRate is per consumer (consumerFileStore.flushLoop in filestore.go). Below it, each
	// delivery and each ack is one write.
	MaxStateWriteRate = 10.0
	blockSize         = 4096 // of the file system: the cost of a small write
	// RequestSize is the largest request that cloud volumes count as one operation.
	RequestSize = 256 << 10
	// A stream with new messages has a sync, a state file and a snapshot per sync interval.
	maintenanceWrites, maintenanceFsyncs = 20, 4
	// A journal commit takes commitWrites writes of commitBytes in all. Concurrent fsyncs share one, and so
	// do the entries of one Raft log with group commit; the model allows 1 ms per commit and 10 ms per batch.
	commitWrites, commitBytes, maxCommitRate, maxBatchRate = 2, 20 << 10, 1000, 100
	// An erase rewrites its block to a new file, with an fsync (msgBlock.eraseMsg in filestore.go), and a
	// drained queue replaces its block. newFileBytes is what such a file adds to a commit: 170 erases per
	// second of messages that were alone in their blocks wrote 6.27 MB/s.
	newFileBytes = 12 << 10
	// The largest blocks of a stream with limits retention, and of the other kinds
	// (autoTuneFileStorageBlockSize in stream.go).
	largeBlock, mediumBlock = 8_000_000, 4_000_000
	// An R1 stream stages each atomic batch in a temporary store, which syncs its files in every
	// sync mode (newBatchStore in jetstream_batching.go). 200 batches made 600 fsyncs and 400 O_SYNC writes.
	stagingFsyncs = 5
	// A snapshot deletes the Raft log of a stream after so many bytes or entries, or so long (monitorStream in
	// jetstream_cluster.go).
	snapshotBytes, snapshotEntries, snapshotInterval = 8 << 20, 65536, 2 * time.Minute
	// electionWrites is per Raft group, on a volume at its IOPS limit, where votes share journal commits.
	electionWrites = 2.2
	// The device operations of a start-up, as counted for 100 streams and for 200 consumers.
	streamStartOps, consumerStartOps, groupStartOps = 5.5, 2.1, 12.5
	// lastBlock is the bytes of a typical block, which any stream may have to load.
	lastBlock = 4 << 20
	// assetSize is the space for the small files of a stream or consumer.
	assetSize = 64 << 10
	// StoreShare is the part of a volume that JetStream uses by default (diskAvailable in nats-server).
	StoreShare = 0.75
)

// updateRate returns the updates per second to the stored state of one consumer of c.
func (g StreamGroup) updateRate(c ConsumerGroup) float64 {
	if c.Config.MemStorage {
		return 0
	}
	updates := 2.0 // per message: its delivery and its ack
	if c.Config.AckPolicy == AckNone {
		updates = 1
	}
	// A consumer reads one stream, and receives at most all of its messages.
	share := min(1, c.EffectiveFanout()/max(1, float64(c.Count)/float64(g.Count)))
	return updates * share * g.Rate / float64(g.Count)
}

// ackRemovals returns the messages per second that acks remove.
func (g StreamGroup) ackRemovals() float64 {
	if g.Config.RemovesOnAck() && g.ConsumerCount() > 0 {
		return g.Rate
	}
	return 0
}

// erasedBlockSize returns the mean size of the block that an erase rewrites. A block is deleted
// with its last message, so it stays small if every message is removed at once. Otherwise it is
// half full on average.
func (g StreamGroup) erasedBlockSize() float64 {
	record := float64(g.RecordSize())
	if g.EraseRate >= g.Rate || g.ackRemovals() > 0 {
		return record
	}
	full := float64(mediumBlock)
	if g.Config.Kind() == KindStream {
		full = largeBlock
	}
	if limit := float64(g.Config.MaxBytes); limit > 0 {
		full = min(full, limit)
	}
	return max(record, full/2)
}

// stagedBatches returns the atomic batches per second that are staged on the volume. A replicated
// stream stages them in memory.
func (g StreamGroup) stagedBatches() float64 {
	if g.AtomicBatch == 0 || g.Replicated() {
		return 0
	}
	return g.PublishRate()
}

// commitRate returns the appends of g per second that need an fsync with sync always, before group
// commit. The messages of an atomic batch share one since nats-server 2.15.
func (s Server) commitRate(g StreamGroup) float64 {
	if s.FsyncPerMessage {
		return g.Rate
	}
	return g.PublishRate()
}

// SerialFsyncs returns the fsyncs per second that each stream of g waits for one at a time.
func (s Server) SerialFsyncs(g StreamGroup) float64 {
	serial := g.EraseRate + g.stagedBatches()*stagingFsyncs
	if s.SyncsEachMessage(g) {
		serial += s.commitRate(g) + g.ackRemovals()
	}
	return serial / float64(g.Count)
}

// SerialFsyncs returns the most fsyncs per second that any stream waits for one at a time.
func (w Workload) SerialFsyncs() (most float64) {
	for _, g := range w.Streams {
		most = max(most, w.Server.SerialFsyncs(g))
	}
	return most
}

// writes are the steady I/O of a workload per second, by kind.
type writes struct {
	small, state float64 // writes of one block, and those of them that save a consumer's state
	data         float64 // bytes of messages and Raft entries that are not deleted before their writeback
	fsyncs       float64
	synced       float64 // writes that are followed by an fsync
	newFiles     float64
}

// add adds the I/O of a stream group on server s.
func (io *writes) add(s Server, g StreamGroup) {
	streams, stateWrites, consumerCommits := float64(g.Count), 0.0, 0.0
	for _, c := range g.Consumers {
		stateWrites += float64(c.Count) * min(MaxStateWriteRate, g.updateRate(c))
		if g.Replicates(c.Config) {
			consumerCommits += float64(c.Count) * min(g.updateRate(c), maxBatchRate)
		}
	}
	streamBytes, logBytes := g.ByteRate(), 0.0
	if g.Replicated() {
		logBytes = g.Rate * (float64(g.Size) + entryOverhead)
	}
	if age := s.DirtyAge(g).Seconds(); age > 0 {
		// What is deleted sooner is not written. These are the most that any lower rate writes.
		logBytes = min(logBytes, streams*snapshotBytes/age)
		if size, known := g.FullSize(); known && g.Config.Kind() != KindKV { // one old key keeps a whole block
			streamBytes = min(streamBytes, float64(size)/age)
		}
	}
	stagedBytes := g.stagedBatches() * float64(g.BatchSize()*g.RecordSize())
	io.data += streamBytes + logBytes + stagedBytes + g.EraseRate*g.erasedBlockSize()
	maintenance := min(streams/s.SyncInterval.Period().Seconds(), g.Rate) // streams per second
	io.state += stateWrites
	io.small += stateWrites + maintenance*maintenanceWrites
	io.fsyncs += maintenance * maintenanceFsyncs

	// Erases and staged batches are synced in every mode.
	io.synced += g.EraseRate + g.stagedBatches()*stagingFsyncs
	io.newFiles += g.EraseRate
	switch {
	case !s.WaitsForFsync(g):
		return
	case s.GroupCommit(g):
		io.synced += min(s.commitRate(g), streams*maxBatchRate)
	case g.Replicated(): // the Raft log, then the stream
		io.synced += 2*s.commitRate(g) + g.ackRemovals()
		io.newFiles += g.ackRemovals()
	default:
		io.synced += s.commitRate(g) + g.ackRemovals()
		io.newFiles += g.ackRemovals()
	}
	io.synced += consumerCommits // their Raft logs
	io.fsyncs += 2 * stateWrites // a state's file and its directory
	io.small += stateWrites
}

// startupOperations returns the part of Demand.StartupOperations that g causes.
func (g StreamGroup) startupOperations() float64 {
	streams, consumers, groups := float64(g.Count), float64(g.DurableConsumers()), float64(g.DurableRaftGroups())
	return streams*streamStartOps + consumers*consumerStartOps + groups*groupStartOps
}

// DurableRaftGroups returns the number of Raft groups of g that keep their logs on the volume.
func (g StreamGroup) DurableRaftGroups() int {
	if !g.Replicated() {
		return 0
	}
	return g.Count + g.CountConsumers(func(c ConsumerConfig) bool { return c.Durable() && g.Replicates(c) })
}

// Demand returns the I/O and space that w requires.
func (w Workload) Demand() Demand {
	var io writes
	for _, g := range w.Streams {
		io.add(w.Server, g)
	}
	d := Demand{StateWrites: io.state, Fsyncs: io.fsyncs + io.synced}
	small, commits := io.small+io.synced, 0.0
	if io.synced > 0 {
		commits = min(d.Fsyncs, maxCommitRate)
	}
	d.WriteIOPS = small + commits*commitWrites + io.data/RequestSize
	d.WriteThroughput = io.data + small*blockSize + commits*commitBytes + io.newFiles*newFileBytes
	d.RandomReads = w.RandomReadRate()
	d.ReadThroughput = Sum(w, StreamGroup.ColdReadRate) + d.RandomReads
	d.ReadIOPS = d.ReadThroughput / RequestSize
	d.StartupReads = Sum(w, func(g StreamGroup) float64 { return g.WindowBytes(largeBlock) })
	d.RecoveryReads = float64(w.StoreSize())
	d.BlockLoad = lastBlock
	for _, g := range w.Streams {
		if g.ColdReadRate() > 0 || g.HasRandomReads() {
			block := min(largeBlock, float64(cmp.Or(g.StoreSize(), largestSize))/float64(g.Count))
			writeback := min(block, g.KeptBytes(w.Server.DirtyAge(g))/float64(g.Count))
			if g.Replicated() {
				writeback *= 2 // its Raft log
			}
			d.BlockLoad = max(d.BlockLoad, block+writeback)
		}
	}
	if w.Replicated() {
		d.ElectionWrites = float64(w.RaftGroups()) * electionWrites
	}
	d.StartupOperations = Sum(w, StreamGroup.startupOperations)
	if store := float64(Sum(w, StreamGroup.Allocation)); store > 0 {
		d.Space = (store + float64(w.StreamCount()+w.ConsumerCount())*assetSize) / StoreShare
	}
	return d
}
