package finding

import (
	"storebench/results"
	"storebench/results/measure"
)

// Thresholds of what a store holds.
var (
	Election      = Threshold{4, measure.Seconds, "2 writes × groups × 10 ms ÷ slots < %s, the shortest election timeout"}
	StaleState    = Threshold{3600, measure.Seconds, "%s; a healthy server writes it every 2 to 2.5 min"}
	HighCardinal  = Threshold{1_000_000, measure.Count, "%s (highCardinalityThreshold)"}
	FewBlocks     = Threshold{100, measure.Count, "%s blocks"}
	TinyBlocks    = Threshold{1 << 20, measure.Bytes, "half of them under a tenth of the stream's block size, or a block size under %s"}
	ManyEncrypted = Threshold{1000, measure.Count, "%s blocks, a rule of thumb"}
	ManyAssets    = Threshold{1000, measure.Count, "%s consumers of a stream, or as many Raft groups (HA assets) of a server"}
	LargeConsumer = Threshold{1 << 20, measure.Bytes, "%s, a rule of thumb"}
	// FileStoreShare is what a server takes for its limit where max_file_store is not set.
	FileStoreShare = Threshold{0.75, Share, "the store < %s of the free space"}
)

// Of a store directory.
var (
	DamagedBlock = change("block-damaged", results.Warn, "the checksum of each record, read twice; in a last block that is newer than its state file it is a warning, since an unfinished write looks the same",
		"when nats-server reads the block, it drops everything from the first damaged record on", "rebuildStateFromBufLocked and msgFromBufEx in filestore.go",
		copyAgain(itsMessages, "look for I/O errors (`dmesg`), and whether other replicas are current; if none is, restore a backup")...)
	MessagesGone = change("messages-gone", results.Fail, "none",
		"a start takes what is left; some versions go on counting the lost messages until somebody reads them", "recoverFullState and recoverMsgBlock in filestore.go; seen with 2.10.25, 2.12.4 and 2.15.3",
		copyAgain(itsMessages, "before this server restarts, copy the store (`cp -a`), and compare the replicas, as a damaged one is called current, too; if none has all, restore a backup: "+compare)...)
	BlockGap = change("block-gap", results.Warn, "none",
		"a start takes what is left, and says nothing", "newMsgBlockForWrite in filestore.go numbers blocks one by one",
		"remove nothing: it is normal for minutes after deletes, purges and acknowledgements, and in a catch-up; else copy the store (`cp -a`), and compare the replicas: "+compare)
	DamagedMeta = change("meta-damaged", results.Fail, "none; read three times",
		"a start passes over a stream or a consumer without a sound meta.inf and meta.sum, cannot read what has lost its key, and begins a stream without msgs anew, empty", "EnableJetStream in jetstream.go",
		copyAgain(itsDirectory, "copy the store (`cp -a`) before this server restarts, and keep applications from creating the stream again; put the file back from a backup")...)
	DamagedFile = change("file-damaged", results.Warn, "none; read three times",
		"a consumer without its state delivers its messages again; Raft's state must come from other servers; an index is made anew", "decodeConsumerState in filestore.go; initRaftNode in raft.go",
		"before this server restarts, write down `nats consumer info`, and check that the other replicas are current; look for I/O errors (`dmesg`)")
	NoMetaGroup = change("meta-group-missing", results.Fail, "streams with several replicas, and no directory _meta_",
		"if most servers lack it, a start may delete all streams", "checkForOrphans in jetstream_cluster.go; seen with 2.10.29, 2.12.4 and 2.15.3",
		"start no server yet, and stop none that has it; copy each store; which servers still have it? "+findMeta,
		"start those that have it first, then the others one by one, a minute apart; what was made while those were away is deleted. If none has it, start none: docs/on-call.md, Repairs",
		"a server in no cluster keeps the files: do not create the streams again there, but bring them back with one replica: docs/on-call.md, Repairs")
	NoMetaSnapshot = change("meta-snapshot-lost", results.Fail, "a wrong checksum, or no snapshot before a log that does not begin at entry 1",
		"2.10.29 and 2.12.4 start with the later entries alone, and delete the older streams after 30 s", "setupLastSnapshot in raft.go; checkForOrphans in jetstream_cluster.go",
		"do not start or restart this server yet; copy its store (`cp -a`). Do the others have a meta leader? If not, stop here: `nats server report jetstream`",
		"stop this server, and no other. Move its _meta_ away, and keep it. Start it: it takes the assignments from the leader: `mv STORE_DIR/jetstream/SYSTEM_ACCOUNT/_js_/_meta_ ELSEWHERE`")
	NotRead = change("not-read", results.Inconclusive, "none",
		"a damage there would not be seen", "the table of what was not read",
		"run it as the user of nats-server, and on a store without links; after an input/output error: `dmesg`")
	ForeignFiles = change("foreign-files", results.Warn, "owners and modes, for the user of the server's process where that is seen, else for the owner of the store",
		"a start does not load a stream that it cannot open, and 2.11.9 to 2.15.2 may delete it", "nats-server pull request 7158",
		"unless the server runs as root or as their owner, give these files to its user before it restarts (chown, chmod); copy the store first (`cp -a`)")
	KeyRewritten = change("key-rewritten", results.Fail, "meta.key over 1 s newer than meta.inf",
		"nats-server before 2.11.12 and 2.12.4 writes another key after a start that follows a kill; the next start cannot open the stream, and no jetstream.key helps", "nats-server pull request 7678",
		"do not stop this server yet: change the description of the stream (of a bucket: nats kv edit), which makes the files fit again, and inspect once more. If it is stopped: put meta.key back from a backup, or see that another replica is current")
	LikeCompressed = change("block-like-compressed", results.Fail, "a first record of 7,368,035 bytes",
		"nats-server before 2.14.7 takes such a block for a compressed one at its start, and restores none of its messages", "nats-server, changes from 2.14.6 to 2.14.7",
		"start 2.14.7 or later, which reads these blocks; keep the files")
	DamagedSnapshot = change("snapshot-damaged", results.Fail, "none",
		"a start cannot use it, so the group's state must come from another node", "loadLastSnapshot in nats-server's raft.go",
		"before this server restarts, check that the other replicas are current; look for I/O errors (`dmesg`)")
	ReadStopped = change("read-stopped", results.Warn, "",
		"the server's writes are probably slow as well; the findings on blocks cover only those that were read", "the same rule as for check --allow-live, but with reads instead of fsyncs, since this writes nothing",
		"run it again with a lower --max-read, or for one stream (--stream), at a quieter time; if the volume stays slow, that is the problem: storebench logs")
	Mounts = change("mounts", results.Warn, "none: nats-server creates a store on one volume",
		"free space and costs are those of one volume; nats-server cannot remove a stream whose directory is a mount point; if the mount is missing at a start, the server uses the empty directory below it", "mount points below the store (statx)",
		"use one volume for the whole store_dir, or another server for the other volume")
	GroupsForSlots = change("groups-for-slots", results.Fail, Election.String(),
		"votes wait for I/O slots, elections time out and start again, and each of them slows down the next", "processVoteRequest and writeTermVote in raft.go; nats-server issue 8434 (1,900 groups, 6 slots)",
		"use nats-server 2.12.14, 2.14.4 or later, which have 4,096 slots; use fewer replicated consumers; storebench check measures how long the writes take")
	DamagedState = change("state-damaged", results.Warn, "the file's own checksum, read three times",
		"the next start reads every block of these streams", "recoverFullState in filestore.go",
		"allow the next start that time: it makes them anew, and a clean stop does so only for streams that were written to; look for I/O errors")
	StateBehind = change("state-stale", results.Warn, StaleState.String(),
		"a server that is killed reads every block of these streams at its next start", "syncBlocks, _writeFullState and recoverFullState in filestore.go",
		"stop the server with SIGTERM and wait (terminationGracePeriodSeconds); check whether WriteFullState is skipped or slow (storebench logs)")
	StateTooBig = change("state-too-big", results.Warn, HighCardinal.String(),
		"nats-server skips the periodic WriteFullState, so after a kill it reads every block; a clean stop still writes the state, and takes long", "_writeFullState in filestore.go, 2.10 to 2.15",
		"use fewer distinct subjects in a stream, or several streams; put messages that are deleted out of order into a stream of their own; give a stop enough time")
	SmallBlocks = change("small-blocks", results.Warn, FewBlocks.String()+", "+TinyBlocks.String(),
		"each block is a file to open at a start and to sync every 2 minutes, and an entry in the state file", "autoTuneFileStorageBlockSize in stream.go: max_bytes (or max_msgs × message size) under 128,000 gives blocks of 32,000 bytes",
		"set a larger max_bytes, which counts from the next start; use one max_age for all messages of a stream instead of TTLs and purges by subject")
	OversizedBlocks = change("oversized-blocks", results.Warn, "8 MiB + the largest message (max_msg_size, else 1 MiB)",
		"max_payload was raised, or max_msg_size lowered; each of them is read into memory as a whole", "newMsgBlockForWrite and writeMsgRecord in filestore.go",
		"nothing, if such messages are wanted")
	EncryptedBlocks = change("encrypted-blocks", results.Warn, ManyEncrypted.String(),
		"each block has a key file; a start reads and decrypts all of each stream's last block, after a kill all of every block", "lastChecksum in filestore.go; maximumEncryptedBlockSize (2 MiB) makes four times the files",
		"for a new store encrypt the volume instead, if that is allowed: this one needs its key; with max_bytes a stream gets blocks of 4 or 8 MiB")
	ManyConsumers = change("many-consumers", results.Warn, ManyAssets.String(),
		"each replicated consumer is a Raft group with its own log, vote and state, and the state is written up to 10 times a second", "nats audit's check of 1,000 HA assets a server",
		"use one consumer with several filter_subjects instead of many; set inactive_threshold; use mem_storage and num_replicas: 1 for consumers that can be created again")
	ConsumerState = change("consumer-state-large", results.Warn, LargeConsumer.String(),
		"the whole file is written up to 10 times a second while messages are delivered and acknowledged", "flushLoop and writeState of consumerFileStore; nats-server issue 5423 (58 MB)",
		"lower max_ack_pending; find out why messages stay unacknowledged")
	Leftovers = change("leftovers", results.Warn, "none; a live server has some for a moment",
		"a kill interrupted some work, or another program wrote them; they take space, and may hold data that is not in place yet", "the file names of nats-server 2.10 to 2.15",
		"look again after a minute; keep them until you know that the streams are complete")
)

// OnlyCosts says whether it is a warning of a store that tells of time or space alone, and of no damage or loss.
func (f *Finding) OnlyCosts() bool {
	return f.Status <= results.Warn &&
		f.Is(Mounts, GroupsForSlots, DamagedState, StateBehind, StateTooBig, SmallBlocks, OversizedBlocks, EncryptedBlocks, ManyConsumers, ConsumerState, Leftovers)
}

// ofStart is the source of every finding of a rehearsal.
const ofStart = "a real nats-server, started on a view of the store"

// What a rehearsed restart shows of a store.
var (
	RestartDeletes = change("restart-deletes-streams", results.Fail, "",
		"this version of nats-server deletes a stream that it cannot open; 2.14.10 and 2.15.3 keep the files", ofStart,
		"do not start this version on this store; copy the store first (`cp -a`), then mend the reason, such as a file that the server's user may not read")
	RestartLosesStreams = change("restart-loses-streams", results.Fail, "",
		"the server could not restore them; their files stay until somebody creates streams of the same name", ofStart,
		"do not restart the server before the reason is mended, and keep applications from creating the streams again; copy the store first (`cp -a`); where the reason is \"unable to recover keys\", is --nats-config the file that the server runs with?")
	RestartLosesMessages = change("restart-loses-messages", results.Fail, "",
		"blocks of these streams are missing or damaged, and a start takes what is left", ofStart,
		copyAgain(itsMessages, "copy the store first (`cp -a`); if the streams have replicas, see that another has all; if not, restore a backup: "+compare)...)
	RestartFindsFewer = change("restart-finds-fewer-messages", results.Warn, "",
		"no limit drops messages of these streams: unless a client deleted them within minutes before, they are lost", ofStart,
		"find out whether somebody deleted or purged messages; if not, treat it as restart-loses-messages")
	MessagesUnreadable = change("messages-unreadable", results.Fail, "",
		"the server passes over them when somebody reads", ofStart,
		copyAgain(itsMessages, "see with `nats stream info` whether other replicas are current; if none is, restore a backup")...)
	RestartLosesConsumers = change("restart-loses-consumers", results.Fail, "",
		"the server could not restore them: who reads by them begins anew", ofStart,
		"write down what `nats consumer info` says of them before the restart, and create them again with the start sequence from there", NewConsumer)
	StartFails = change("start-fails", results.Fail, "",
		"the server ends with these words", ofStart,
		"do not restart the server before this is understood; copy the store first (`cp -a`)")
	StartComplains = change("start-complains", results.Warn, "",
		"what it says is mended in memory alone, or lost without a trace in the counts", ofStart,
		"look for I/O errors (`dmesg`), and see that the other replicas are current before this server restarts")
	RehearsalIncomplete = change("rehearsal-incomplete", results.Warn, "",
		"what was not tried may fail; a real restart takes as much, and nothing stops it", "--max-time and --max-memory",
		"give it more (--max-time, --max-memory) on a machine that can spare it, or rehearse one stream at a time (--stream)")
)
