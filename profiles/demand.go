package profiles

// Demand is what a workload requires of the volume of one server, on ext4. Rates are per second
// and sizes in bytes.
type Demand struct {
	WriteIOPS float64 `json:"write_iops"`
	// StateWrites is the part of WriteIOPS that consumers cause. A slow volume coalesces these writes.
	StateWrites float64 `json:"consumer_state_writes"`
	// MeanThroughput is the mean rate of all writes. Throughput is at least that: the kernel writes
	// back buffered messages in bursts.
	MeanThroughput float64 `json:"mean_throughput"`
	Throughput     float64 `json:"throughput"`
	Fsyncs         float64 `json:"fsyncs"`
	// ElectionWrites is the operations with which all Raft groups vote once.
	ElectionWrites float64 `json:"election_writes"`
	// RestartReads and RestartWrites are the operations of one clean restart, and RestartBytes their size.
	RestartReads  float64 `json:"restart_reads"`
	RestartWrites float64 `json:"restart_writes"`
	RestartBytes  float64 `json:"restart_bytes"`
	// Space is the volume size, and RecoveryReads what a server reads after a crash. Both are 0
	// if the workload does not specify the stored bytes.
	Space         float64 `json:"space"`
	RecoveryReads float64 `json:"recovery_reads"`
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
	// The kernel writes back data when it is dirtyAge seconds old (vm.dirty_expire_centisecs), and an
	// fsync waits for that burst. At 4.5 times the mean rate it takes burstTime, and publishers of a
	// real cluster began to time out.
	dirtyAge, burstTime = 30.0, 6.7
	// A journal commit takes commitWrites writes of commitBytes in all. Concurrent fsyncs share one, and so
	// do the entries of one Raft log with group commit; the model allows 1 ms per commit and 10 ms per batch.
	commitWrites, commitBytes, maxCommitRate, maxBatchRate = 2, 20 << 10, 1000, 100
	// An erase rewrites its block to a new file, with an fsync (msgBlock.eraseMsg in filestore.go), and a
	// drained queue replaces its block. newFileBytes is what such a file adds to a commit: 170 erases per
	// second of messages that were alone in their blocks wrote 6.27 MB/s.
	newFileBytes = 12 << 10
	// The largest blocks of a stream with limits retention, and of the other kinds (autoTuneFileStorageBlockSize in stream.go).
	largeBlock, mediumBlock = 8_000_000, 4_000_000
	// An R1 stream stages each atomic batch in a temporary store, which syncs its files in every
	// sync mode (newBatchStore in jetstream_batching.go). 200 batches made 600 fsyncs and 400 O_SYNC writes.
	stagingFsyncs = 5
	// electionWrites is per Raft group, on a volume at its IOPS limit, where votes share journal commits.
	electionWrites = 2.2
	// The device operations of a restart, and the bytes of its small files and journal commits, as
	// the failover probe counts them for 100 streams and for 200 consumers.
	streamReads, consumerReads, groupReads, groupWrites = 5.5, 2.1, 5, 7.5
	consumerRestartBytes, groupRestartBytes             = 8 << 10, 150 << 10
	// A restart reads the last block of each stream. The failover probe fills lastBlock bytes in each
	// of a few streams, or spreads restartSample bytes over up to restartStreams unless they are encrypted.
	lastBlock, restartSample, restartStreams = 4 << 20, 64 << 20, 128
	// A stream needs up to streamSlack for its Raft log and for blocks that are being written or
	// compacted, and each stream and consumer needs assetSize for its small files.
	streamSlack, assetSize = 24 << 20, 64 << 10
	// StoreShare is the part of a volume that JetStream uses by default (diskAvailable in nats-server).
	StoreShare = 0.75
)

// StateWriteRate returns the state writes per second of one consumer.
func (w Workload) StateWriteRate() float64 { return min(MaxStateWriteRate, w.updateRate()) }

// updateRate returns the updates per second to the stored state of one consumer.
func (w Workload) updateRate() float64 {
	if w.Consumer.MemStorage {
		return 0
	}
	updates := 2.0 // per message: its delivery and its ack
	if w.Consumer.AckPolicy == AckNone {
		updates = 1
	}
	return updates * w.Rate * w.EffectiveFanout() / float64(max(1, w.Consumers))
}

// recordSize returns the bytes that a message takes in a stream.
func (w Workload) recordSize() float64 { return float64(w.MessageSize) + recordOverhead }

// ackRemovals returns the messages per second that acks remove.
func (w Workload) ackRemovals() float64 {
	if w.Stream.RemovesOnAck() && w.Consumers > 0 {
		return w.Rate
	}
	return 0
}

// erasedBlockSize returns the mean size of the block that an erase rewrites. A block is deleted
// with its last message, so it stays small if every message is removed at once. Otherwise it is
// half full on average.
func (w Workload) erasedBlockSize() float64 {
	if w.EraseRate >= w.Rate || w.ackRemovals() > 0 {
		return w.recordSize()
	}
	full := float64(mediumBlock)
	if w.Stream.Kind() == KindStream {
		full = largeBlock
	}
	if limit := float64(w.Stream.MaxBytes); limit > 0 {
		full = min(full, limit)
	}
	return max(w.recordSize(), full/2)
}

// commitRate returns the appends per second that need an fsync with sync always, before group
// commit. The messages of an atomic batch share one since nats-server 2.15.
func (w Workload) commitRate() float64 {
	if w.AtomicBatch > 0 && !w.FsyncPerMessage {
		return w.Rate / float64(w.AtomicBatch)
	}
	return w.Rate
}

// stagedBatches returns the atomic batches per second that are staged on the volume. A replicated
// stream stages them in memory.
func (w Workload) stagedBatches() float64 {
	if w.AtomicBatch == 0 || w.Replicated() {
		return 0
	}
	return w.Rate / float64(w.AtomicBatch)
}

// SerialFsyncs returns the fsyncs per second that each stream waits for one at a time.
func (w Workload) SerialFsyncs() float64 {
	serial := w.EraseRate + w.stagedBatches()*stagingFsyncs
	if w.SyncAlways() && !w.GroupCommit() {
		serial += w.commitRate() + w.ackRemovals()
	}
	return serial / float64(w.Streams)
}

// restart returns the reads, writes and bytes of one clean restart.
func (w Workload) restart() (reads, writes, bytes float64) {
	streams, consumers, groups := float64(w.Streams), float64(w.Consumers), 0.0
	if w.Consumer.MemStorage {
		consumers = 0
	}
	if w.Replicated() {
		groups = streams
	}
	if w.ConsumersReplicated() {
		groups += consumers
	}
	block := float64(lastBlock)
	if w.Cipher == "" || w.Cipher == "none" {
		block = min(block, restartSample/min(streams, restartStreams))
	}
	if w.Stored > 0 {
		block = min(block, float64(w.Stored)/streams)
	}
	reads = streams*streamReads + consumers*consumerReads + groups*groupReads
	return reads, groups * groupWrites, streams*block + consumers*consumerRestartBytes + groups*groupRestartBytes
}

// Demand returns the I/O and space that w requires. No rate decreases as w.Rate grows.
func (w Workload) Demand() Demand {
	streams, period := float64(w.Streams), w.SyncPeriod().Seconds()
	d := Demand{StateWrites: float64(w.Consumers) * w.StateWriteRate()}
	d.RestartReads, d.RestartWrites, d.RestartBytes = w.restart()

	streamBytes, logBytes := w.Rate*w.recordSize(), 0.0
	if w.Replicated() {
		logBytes = w.Rate * (float64(w.MessageSize) + entryOverhead)
		d.ElectionWrites = float64(w.RaftGroups()) * electionWrites
	}
	maintenance := min(streams/period, w.Rate) // streams per second
	smallWrites, buffered := d.StateWrites+maintenance*maintenanceWrites, streamBytes+logBytes
	d.Fsyncs = maintenance * maintenanceFsyncs

	// Erases and staged batches are synced in every mode. Each of synced is a write and an fsync.
	synced := w.EraseRate + w.stagedBatches()*stagingFsyncs
	erasedBytes := w.EraseRate * w.erasedBlockSize()
	stagedBytes := w.stagedBatches() * float64(w.AtomicBatch) * w.recordSize()
	dataBytes := streamBytes + logBytes + erasedBytes + stagedBytes
	newFiles, commits := w.EraseRate, 0.0

	if w.SyncAlways() {
		switch {
		case w.GroupCommit():
			synced, buffered = synced+min(w.commitRate(), streams*maxBatchRate), streamBytes
		case w.Replicated(): // the Raft log, then the stream
			synced, buffered = synced+2*w.commitRate()+w.ackRemovals(), 0
		default:
			synced, buffered = synced+w.commitRate()+w.ackRemovals(), 0
		}
		if w.ConsumersReplicated() {
			synced += float64(w.Consumers) * min(w.updateRate(), maxBatchRate) // their Raft logs
		}
		if !w.GroupCommit() {
			newFiles += w.ackRemovals()
		}
		d.Fsyncs += 2 * d.StateWrites // a state's file and its directory
		smallWrites += d.StateWrites
	}
	if synced > 0 {
		d.Fsyncs += synced
		smallWrites += synced
		commits = min(d.Fsyncs, maxCommitRate)
	}
	d.WriteIOPS = smallWrites + commits*commitWrites + dataBytes/RequestSize
	d.MeanThroughput = dataBytes + smallWrites*blockSize + commits*commitBytes + newFiles*newFileBytes
	d.Throughput = max(d.MeanThroughput, buffered*w.WritebackFactor())

	if stored := float64(w.Stored); stored > 0 {
		d.RecoveryReads = stored
		d.Space = (stored + min(streams*streamSlack, stored+streamSlack) + (streams+float64(w.Consumers))*assetSize) / StoreShare
	}
	return d
}

// WritebackFactor returns the throughput that a volume needs, as a multiple of the mean rate of buffered
// writes. It is 4.5, or less with a sync interval below 30 s.
func (w Workload) WritebackFactor() float64 {
	return min(dirtyAge, w.SyncPeriod().Seconds()) / burstTime
}
