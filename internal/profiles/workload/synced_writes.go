package workload

// This file has the synced writes that each operation of nats-server makes. TestSyncedWrites counts them on a
// real server with strace.

// SyncedWrites counts fsyncs and O_SYNC writes, per operation or per second. Each is a journal commit.
type SyncedWrites struct {
	Files       float64 // these also write data
	Directories float64
}

// Total returns the synced writes of both kinds.
func (w SyncedWrites) Total() float64 { return w.Files + w.Directories }

// add adds the writes of a number of operations.
func (w *SyncedWrites) add(operations float64, each SyncedWrites) {
	w.Files += operations * each.Files
	w.Directories += operations * each.Directories
}

var (
	fileSync      = SyncedWrites{Files: 1}
	directorySync = SyncedWrites{Directories: 1}
	// atomicWrite writes a file with O_SYNC, renames it, and syncs its directory (writeAtomically in filestore.go).
	atomicWrite = SyncedWrites{Files: 1, Directories: 1}
)

// OperationCosts are the synced writes of each operation of a stream and its consumers.
type OperationCosts struct {
	Publish    SyncedWrites // of a message or a whole atomic batch, apart from its Raft entries
	Removal    SyncedWrites // of a message, by an ack or an erase
	Erase      SyncedWrites // besides the Removal: the block is synced (msgBlock.eraseMsg in filestore.go)
	NewBlock   SyncedWrites // a stream also replaces its newest block whenever a removal empties it
	StateWrite SyncedWrites // of a consumer
	LogAppend  SyncedWrites // of one or more entries to a Raft log
	Snapshot   SyncedWrites // of a Raft group
}

// Costs returns the synced writes of the operations of g.
func (s *Server) Costs(g StreamGroup) OperationCosts {
	costs := OperationCosts{Snapshot: s.fileCost()}
	if s.syncedEraseRate(g) > 0 {
		costs.Erase = fileSync
	}
	if s.WaitsForFsync(g) {
		costs.NewBlock = s.syncedBlockCost()
		costs.StateWrite = s.fileCost()
		costs.LogAppend = fileSync
	}
	if s.SyncsEachMessage(g) {
		costs.Publish = fileSync
		costs.Removal = fileSync // its tombstone
		if s.FsyncPerMessage {   // since 2.15, the messages of an atomic batch share an fsync
			costs.Publish.Files = float64(g.BatchSize())
		}
	}
	if s.syncsStaging(g) {
		costs.Publish.add(1, s.stagingCost())
	}
	return costs
}

// fileCost returns the cost of writing a small file durably.
func (s *Server) fileCost() SyncedWrites {
	if s.OverwritesFiles {
		return fileSync
	}
	return atomicWrite
}

// syncedBlockCost returns the cost of a new block in a store that syncs its writes (newMsgBlockForWrite in
// filestore.go).
func (s *Server) syncedBlockCost() SyncedWrites {
	switch {
	case s.Encrypted():
		return s.fileCost() // the key of the block
	case s.SyncsNewFiles:
		return directorySync
	}
	return SyncedWrites{}
}

// stagingCost returns the cost of the temporary store of an atomic batch, if that store syncs its writes.
func (s *Server) stagingCost() SyncedWrites {
	metaFiles := 2.0 // meta.inf and meta.sum
	renamedMetaFiles := 1.0
	if s.Encrypted() { // meta.key
		metaFiles++
		renamedMetaFiles++
	}
	cost := fileSync // the messages
	cost.add(metaFiles, atomicWrite)
	cost.add(1, s.syncedBlockCost())
	if s.SyncsNewFiles {
		const newDirectories = 3
		cost.add(newDirectories+renamedMetaFiles, directorySync)
	}
	return cost
}

// StagesBatches reports whether the streams stage atomic batches on the volume. A replicated stream stages them in
// memory.
func (g *StreamGroup) StagesBatches() bool { return g.AtomicBatch > 0 && !g.Replicated() }

// syncsStaging reports whether the streams of g stage atomic batches in a store that syncs its writes. Since
// nats-server 2.15, it does so in every sync mode (newBatchStore in jetstream_batching.go).
func (s *Server) syncsStaging(g StreamGroup) bool { return g.StagesBatches() && !s.FsyncPerMessage }

// storeSyncs returns the synced writes per second that the stores of the streams of g make for their messages.
func (s *Server) storeSyncs(g StreamGroup) SyncedWrites {
	costs := s.Costs(g)
	var synced SyncedWrites
	synced.add(g.PublishRate(), costs.Publish)
	synced.add(g.removalRate(), costs.Removal)
	synced.add(g.EraseRate, costs.Erase)
	synced.add(g.emptiedBlockRate(), costs.NewBlock)
	return synced
}

// SerialFsyncs returns the fsyncs per second for which each stream of g waits one after another. Their rate
// is limited by the volume's latency, however many IOPS it has.
func (s Server) SerialFsyncs(g StreamGroup) float64 {
	return s.storeSyncs(g).Total() / float64(g.Count)
}

// SerialFsyncs returns the highest Server.SerialFsyncs of any stream group.
func (w Workload) SerialFsyncs() float64 {
	highest := 0.0
	for _, g := range w.Streams {
		highest = max(highest, w.Server.SerialFsyncs(g))
	}
	return highest
}
