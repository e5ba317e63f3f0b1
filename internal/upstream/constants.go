package upstream

// The comment behind each constant names its original in nats-server's package server, and TestPins compares the two
// values. A constant inside a function follows the function's name. "in NAME" marks a value that is only a part of NAME,
// which pins.txt must then list.

import "time"

// The range and the default of max_concurrent_io, the size of the I/O semaphore.
const (
	MinConcurrentIO     = 4    // minConcurrentIOs
	MaxConcurrentIO     = 8192 // maxConcurrentIOs
	DefaultConcurrentIO = 4096 // defaultConcurrentIOs
)

// The sizes of the blocks of a file store, in bytes.
const (
	SmallestBlock  = 32_000  // FileStoreMinBlkSize
	EncryptedBlock = 2 << 20 // maximumEncryptedBlockSize
	MediumBlock    = 4 << 20 // defaultMediumBlockSize
	LargeBlock     = 8 << 20 // defaultLargeBlockSize

	KVBlock = MediumBlock // defaultKVBlockSize
)

// RecordOverhead is the bytes that a message takes in a block besides its subject, headers and payload.
const RecordOverhead = 30 // emptyRecordLen

// The timers of a file store.
const (
	DefaultSyncInterval = 2 * time.Minute // defaultSyncInterval
	// BufferExpiry is how long a store keeps an unused block in its heap.
	BufferExpiry = 10 * time.Second // defaultCacheBufferExpiration
	// SubjectIndexExpiry is how long a store keeps the subject index of an unused block.
	SubjectIndexExpiry = 2 * time.Minute // defaultFssExpiration
	// FullStateInterval is the shortest time between two calls of WriteFullState.
	FullStateInterval = 2 * time.Minute // (*fileStore).flushStreamStateLoop writeThreshold
	// StateWriteInterval is the shortest time between two writes of a consumer's state.
	StateWriteInterval = 100 * time.Millisecond // (*consumerFileStore).flushLoop minTime
)

// The Raft group of a stream or consumer takes a snapshot, which compacts its log, when it reaches any of these. Each
// group adds a random jitter of up to a minute to the interval.
const (
	StreamSnapshotEntries  = 65536           // (*jetStream).monitorStream compactNumMin
	StreamSnapshotBytes    = 8 << 20         // (*jetStream).monitorStream compactSizeMin
	StreamSnapshotInterval = 2 * time.Minute // (*jetStream).monitorStream compactInterval

	ConsumerSnapshotEntries  = 1024                   // (*jetStream).monitorConsumer compactNumMin
	ConsumerSnapshotBytes    = 64 << 10               // (*jetStream).monitorConsumer compactSizeMin
	ConsumerSnapshotInterval = StreamSnapshotInterval // (*jetStream).monitorConsumer compactInterval
)

// MinConsumerSnapshotInterval is the shortest time between two snapshots that a consumer's entries or bytes trigger.
const MinConsumerSnapshotInterval = 10 * time.Second // (*jetStream).monitorConsumer minSnapDelta

// The timers and limits of Raft.
const (
	// HeartbeatInterval is the longest time between two messages of a leader to its followers.
	HeartbeatInterval = time.Second // hbIntervalDefault
	// MinElectionTimeout and MaxElectionTimeout bound the time after which a group without a leader starts an election.
	MinElectionTimeout = 4 * time.Second // minElectionTimeoutDefault
	MaxElectionTimeout = 9 * time.Second // maxElectionTimeoutDefault
	// LostQuorumInterval is the time without answers after which a leader considers its quorum lost.
	LostQuorumInterval = 10 * time.Second // lostQuorumIntervalDefault
	// MaxUnapplied is the number of entries by which a leader may fall behind before it steps down.
	MaxUnapplied = 100_000 // pauseQuorumThreshold
	// ManyPendingAppends is the number of pending append entries from which a server warns.
	ManyPendingAppends = 10_000 // paeWarnThreshold
)

// MaxConcurrentCatchups is the number of streams that a server copies from their leaders at the same time.
const MaxConcurrentCatchups = 32 // maxConcurrentSyncRequests

// The lengths in bytes of the two parts of a TermVoteFile. A vote is the ID of a peer.
const (
	TermLen   = 8 // termLen
	PeerIDLen = 8 // idLen
)

// The operations of a consumer's Raft log.
const (
	UpdateDeliveredOp = 7  // updateDeliveredOp
	UpdateAcksOp      = 8  // updateAcksOp
	UpdateSkipOp      = 10 // updateSkipOp
)

// ReadLoopReport is the shortest pause of a read loop or an internal subscription that a server logs.
const ReadLoopReport = 2 * time.Second // readLoopReport

// The defaults and limits of streams and consumers.
const (
	MaxReplicas            = 5               // StreamMaxReplicas
	DefaultDuplicateWindow = 2 * time.Minute // StreamDefaultDuplicatesWindow
	DefaultMaxConsumers    = 1000            // JSDefaultMaxConsumersPerStream
	DefaultMaxAckPending   = 1000            // JsDefaultMaxAckPending
	// DefaultMaxAtomicBatch is in messages.
	DefaultMaxAtomicBatch = 1000 // streamDefaultMaxAtomicBatchSize
	// DefaultMaxPayload is the default max_payload in bytes, and LargestMaxPayload the largest without a warning.
	DefaultMaxPayload = 1 << 20 // MAX_PAYLOAD_SIZE
	LargestMaxPayload = 8 << 20 // MAX_PAYLOAD_MAX_SIZE
)

// The names in a store directory.
const (
	JetStreamDir  = "jetstream" // JetStreamStoreDir
	GlobalAccount = "$G"        // DEFAULT_GLOBAL_ACCOUNT

	StreamsDir    = "streams" // streamsDir
	BlocksDir     = "msgs"    // msgDir
	ConsumersDir  = "obs"     // consumerDir
	BatchesDir    = "batches" // batchesDir
	RaftGroupsDir = "_js_"    // defaultStoreDirName

	StreamStateFile   = "index.db"  // streamStreamStateFile
	ConsumerStateFile = "o.dat"     // consumerState
	PeersFile         = "peers.idx" // peerStateFile
	TermVoteFile      = "tav.idx"   // termVoteFile

	BlockExtension = ".blk" // in blkScan
	KeyExtension   = ".key" // in keyScan
)
