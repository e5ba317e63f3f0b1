package workload

// This file computes the steady writes of a workload: how often each operation occurs, times what it costs.

import (
	"cmp"

	"storebench/internal/upstream"
)

// writeLoad is the steady write I/O of a workload, by kind. All fields are per second.
type writeLoad struct {
	maxCommitRate float64 // of the journal, and so also the most fsyncs of one Raft log

	dataBytes   float64 // bytes of messages and Raft entries that reach the disk
	smallWrites float64 // writes of one file system block that are not synced
	synced      SyncedWrites
	newFiles    float64 // files that are synced as they are created
}

// journalCommits returns the commits per second of the file system's journal.
func (l writeLoad) journalCommits() float64 { return min(l.synced.Total(), l.maxCommitRate) }

// iops returns the device writes per second.
func (l writeLoad) iops() float64 {
	small := l.smallWrites + l.synced.Files
	journal := l.journalCommits() * CommitWrites
	data := l.dataBytes / RequestSize
	return small + journal + data
}

// throughput returns the bytes per second that are written to the device.
func (l writeLoad) throughput() float64 {
	small := (l.smallWrites + l.synced.Files) * SmallWriteBytes
	journal := l.journalCommits() * CommitBytes
	newFiles := l.newFiles * newFileBytes
	return l.dataBytes + small + journal + newFiles
}

// add adds the writes of a stream group on server s.
func (l *writeLoad) add(s Server, g StreamGroup) {
	streams := float64(g.Count)
	l.dataBytes += s.BlockThroughput(g)
	l.synced.add(1, s.storeSyncs(g))
	l.newFiles += s.OverwritingEraseRate(g)
	if s.SyncsEachMessage(g) {
		l.newFiles += g.emptiedBlockRate()
	}
	if s.syncsStaging(g) {
		l.dataBytes += g.ByteRate()
		l.newFiles += g.PublishRate() * s.stagingCost().Files
	}
	l.addMaintenance(s, streams, g.PublishRate()/streams)

	if g.Replicated() {
		log := raftLog{
			appends:  (g.PublishRate() + g.removalRate()) / streams,
			bytes:    g.Rate * float64(g.Size+entryOverhead) / streams,
			maxBytes: upstream.StreamSnapshotBytes,
		}
		l.addRaftLogs(s, g, streams, log)
	}
	for _, c := range g.Consumers {
		l.addConsumers(s, g, c)
	}
}

// addConsumers adds the states and the Raft logs of a consumer group of g.
func (l *writeLoad) addConsumers(s Server, g StreamGroup, c ConsumerGroup) {
	if s.WaitsForFsync(g) {
		l.synced.add(g.stateWriteRate(c), s.Costs(g).StateWrite)
	} else {
		l.smallWrites += g.stateWriteRate(c)
	}
	if g.Replicates(c.Config) {
		updates, bursts := g.updateRates(c)
		log := raftLog{appends: bursts, bytes: updates * consumerEntryBytes}
		log.maxBytes = max(upstream.ConsumerSnapshotBytes, log.bytes*upstream.MinConsumerSnapshotInterval.Seconds())
		l.addRaftLogs(s, g, float64(c.Count), log)
	}
}

// raftLog is the load on the Raft log of one stream or consumer.
type raftLog struct {
	appends, bytes float64 // per second
	maxBytes       float64 // at which a snapshot deletes the log
}

// addRaftLogs adds a number of equal Raft logs that belong to g.
func (l *writeLoad) addRaftLogs(s Server, g StreamGroup, count float64, log raftLog) {
	costs := s.Costs(g)
	written := log.bytes
	if !s.WaitsForFsync(g) {
		written = min(written, s.maxWriteback(log.maxBytes))
	}
	l.dataBytes += count * written
	l.synced.add(count*min(log.appends, l.maxCommitRate), costs.LogAppend)
	periodicSnapshots := min(log.appends, 1/upstream.StreamSnapshotInterval.Seconds())
	l.synced.add(count*max(periodicSnapshots, log.bytes/log.maxBytes), costs.Snapshot)
	l.addMaintenance(s, count, log.appends)
}

// addMaintenance adds the periodic sync and the writeback of a number of stores, each of which gets appendRate
// appends per second. Both skip a store that has not changed.
func (l *writeLoad) addMaintenance(s Server, stores, appendRate float64) {
	l.synced.add(stores*min(appendRate, 1/s.SyncInterval.Period().Seconds()), fileSync)
	l.smallWrites += stores * min(appendRate, 1/WritebackAge.Seconds())
}

// maxWriteback returns the most bytes per second that reach the disk from unsynced files that never hold more
// than size bytes. Data that is deleted before its writeback never reaches the disk, so a higher rate can write less.
// A volume must also serve the quieter hours, so the model uses the most that any rate writes.
func (s *Server) maxWriteback(size float64) float64 {
	return size / min(WritebackAge, s.SyncInterval.Period()).Seconds()
}

// BlockThroughput returns the bytes per second that the streams of g write to their blocks on the disk.
func (s *Server) BlockThroughput(g StreamGroup) float64 {
	return s.appendThroughput(g) + s.trimThroughput(g) + s.RewriteThroughput(g)
}

// trimThroughput returns the bytes per second that the periodic sync writes to compact the oldest blocks of g
// (fileStore.syncBlocks in filestore.go). It copies what is left of a block that is more than half deleted, which
// is an eighth of a block per sync on average. Frequent syncs copy a half, a quarter and so on: one block per block.
func (s *Server) trimThroughput(g StreamGroup) float64 {
	if !g.DeletesOldest() {
		return 0
	}
	oldestBlocks := float64(g.Count) * upstream.LargeBlock
	deleted := g.keptRate() * float64(g.RecordSize())
	trimmed := min(deleted, oldestBlocks/8/s.SyncInterval.Period().Seconds())
	if size, known := g.FullSize(); known { // the newest block is never compacted
		trimmed *= min(1, float64(size)/oldestBlocks)
	}
	return trimmed
}

// appendThroughput returns the bytes per second of new messages that the streams of g write to the disk.
func (s *Server) appendThroughput(g StreamGroup) float64 {
	size, known := g.FullSize()
	newestBlocks := float64(g.Count) * float64(s.BlockSize(g))
	written := g.ByteRate()
	switch {
	case s.SyncsEachMessage(g):
	case s.InPlaceEraseRate(g) > 0: // each erase syncs the newest block
	case known && size == 0:
		written = 0
	case s.WaitsForFsync(g): // each snapshot syncs the stream
	case g.Config.Compression == CompressionS2: // a full block is replaced by its compressed copy
		written = s.maxWriteback(newestBlocks)
	case known && g.History() == 0: // in a KV bucket, one old key keeps a whole block alive
		written = s.maxWriteback(max(float64(size), newestBlocks))
	}
	if g.Config.Retention == RetentionWorkQueue && g.ConsumerCount() > 0 { // it keeps what no consumer receives
		written += (g.Rate - g.removalRate()) * float64(g.RecordSize())
	}
	return min(written, g.ByteRate())
}

// compactedFraction is the bytes that compaction writes per byte that a KV bucket replaces. A block is rewritten as soon
// as half of it is deleted, and the periodic sync repeats that for the rest, so the fraction is from 1/2 to 1.
const compactedFraction = 0.75

// RewriteThroughput returns the bytes per second of the blocks that the streams of g write again, to erase a
// message, to drop replaced values or to compress them.
func (s *Server) RewriteThroughput(g StreamGroup) float64 {
	record := float64(g.RecordSize())
	block := float64(s.BlockSize(g))
	rewritten := s.eraseThroughput(g)

	size, _ := g.FullSize()                                      // known for a KV bucket
	liveFraction := min(1, float64(size)/float64(g.Count)/block) // a small bucket has less to copy
	if record <= block/2 {                                       // otherwise, a block is deleted with its only message
		rewritten += g.overwriteRate() * record * compactedFraction * liveFraction
	}
	if g.Config.Compression == CompressionS2 {
		rewritten += (1 - g.drainedFraction()) * g.ByteRate()
	}
	return rewritten
}

// eraseThroughput returns the part of RewriteThroughput that erases cause.
func (s *Server) eraseThroughput(g StreamGroup) float64 {
	record := float64(g.RecordSize())
	if s.ErasesInPlace && s.SyncsEachMessage(g) { // otherwise, a message is erased before its first write to the disk
		return s.InPlaceEraseRate(g) * record
	}
	block := float64(s.BlockSize(g))
	drained := g.drainedFraction()
	onePublish := min(float64(g.BatchSize())*record, block)
	erasedBlock := drained*onePublish + (1-drained)*block/2
	return s.OverwritingEraseRate(g) * max(record, erasedBlock)
}

// syncedEraseRate returns the erases per second of g that overwrite their message and sync its block. An encrypted
// store only removes the message (fileStore.removeMsg in filestore.go).
func (s *Server) syncedEraseRate(g StreamGroup) float64 {
	if s.Encrypted() {
		return 0
	}
	return g.EraseRate
}

// OverwritingEraseRate returns the erases per second of g that rewrite a whole block.
func (s *Server) OverwritingEraseRate(g StreamGroup) float64 {
	if s.ErasesInPlace {
		return 0
	}
	return s.syncedEraseRate(g)
}

// InPlaceEraseRate returns the erases per second of g that write only their message.
func (s *Server) InPlaceEraseRate(g StreamGroup) float64 {
	return s.syncedEraseRate(g) - s.OverwritingEraseRate(g)
}

// ErasesFromFilledBlocks reports whether g erases messages that share their block with others. An erase follows
// its publish, so it rewrites the newest block, which is half full on average.
func (s *Server) ErasesFromFilledBlocks(g StreamGroup) bool {
	return s.OverwritingEraseRate(g) > 0 && g.drainedFraction() < 1
}

// removalRate returns the messages per second that acks or erases remove.
func (g *StreamGroup) removalRate() float64 {
	if !g.Config.RemovesOnAck() {
		return g.EraseRate
	}
	return max(g.EraseRate, min(g.Rate, g.DeliveryRate()))
}

// drainedFraction returns the fraction of the messages of g whose block never fills, because erases, acks or a lack of
// interest remove every message of their stream at once.
func (g StreamGroup) drainedFraction() float64 {
	g.Stored = 0 // old messages are in other blocks
	size, known := g.FullSize()
	switch {
	case !known, size > 0, g.Rate == 0:
		return 0
	case g.Config.Retention != RetentionWorkQueue, g.keptRate() == 0:
		return 1
	}
	// A work queue keeps the messages that no consumer receives.
	return min(1, g.ReadersPerMessage())
}

// emptiedBlockRate returns how often per second a removal empties the newest block of a stream of g.
func (g *StreamGroup) emptiedBlockRate() float64 {
	return min(g.removalRate(), g.drainedFraction()*g.Rate) / float64(g.BatchSize())
}

// DeliveryRate returns the messages per second that all consumers of g receive.
func (g *StreamGroup) DeliveryRate() float64 {
	rate := 0.0
	for _, c := range g.Consumers {
		rate += float64(c.Count) * g.deliveryRate(c)
	}
	return rate
}

// ReadersPerMessage returns the mean number of consumers that receive a message of g, if all read new messages.
func (g *StreamGroup) ReadersPerMessage() float64 {
	readers := 0.0
	for _, c := range g.Consumers {
		readers += float64(c.Count) / float64(g.Count) * g.receivedFraction(c)
	}
	return readers
}

// receivedFraction returns the fraction of the messages of its stream that one consumer of c receives.
func (g *StreamGroup) receivedFraction(c ConsumerGroup) float64 {
	consumersPerStream := max(1, float64(c.Count)/float64(g.Count))
	return min(1, c.EffectiveFanout()/consumersPerStream)
}

// deliveryRate returns the messages per second that one consumer of c receives.
func (g *StreamGroup) deliveryRate(c ConsumerGroup) float64 {
	return g.receivedFraction(c) * cmp.Or(g.OldMessageRate(c), g.Rate/float64(g.Count))
}

// updateRates returns the updates per second to the stored state of one consumer of c, and the bursts per second
// in which they arrive. The updates of a burst share their writes.
func (g *StreamGroup) updateRates(c ConsumerGroup) (updates, bursts float64) {
	const deliveryAndAck = 2
	if c.Config.MemStorage {
		return 0, 0
	}
	updates = g.deliveryRate(c)
	if c.Config.AckPolicy != AckNone {
		updates *= deliveryAndAck
	}
	if g.OldMessageRate(c) > 0 {
		return updates, updates
	}
	bursts = min(updates, deliveryAndAck*g.PublishRate()/float64(g.Count))
	skips := g.skipRate(c)
	return updates + skips, bursts + skips
}

// skipRate returns how often per second one consumer of c records that it has skipped the messages of other
// subjects. A replicated consumer does so at a heartbeat, if its stream has grown by two or more messages
// (consumer.getNextMsg in consumer.go).
func (g *StreamGroup) skipRate(c ConsumerGroup) float64 {
	if !g.Replicates(c.Config) {
		return 0
	}
	deliveries := g.deliveryRate(c)
	otherMessages := g.Rate/float64(g.Count) - deliveries
	maxHeartbeats := 1 / HeartbeatInterval.Seconds()
	heartbeats := maxHeartbeats - deliveries/2 // a delivery restarts the timer, on average halfway through
	secondMessages := otherMessages - maxHeartbeats
	return max(0, min(heartbeats, secondMessages))
}

// StateWriteRate returns the writes per second to the state files of all consumers of g.
func (g StreamGroup) StateWriteRate() float64 {
	rate := 0.0
	for _, c := range g.Consumers {
		rate += g.stateWriteRate(c)
	}
	return rate
}

// stateWriteRate is StateWriteRate for one consumer group.
func (g *StreamGroup) stateWriteRate(c ConsumerGroup) float64 {
	_, bursts := g.updateRates(c)
	return float64(c.Count) * min(bursts, MaxStateWriteRate)
}
