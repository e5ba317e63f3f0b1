# Known defects of nats-server 2.10.0 to 2.15.4 that concern storage, Raft, recovery and memory: state of
# December 2026. Those that lose data come first. docs/known-defects.md is made from this file; after a change:
#
#   go test ./internal/nats/defect -update
#
# affected    closed ranges of versions; one without a beginning goes back to versions that nobody looked at.
#             Without a repair it has no end, "2.15.1..", or ends with its line, "2.14.0..2.14.x"
# mended      the first release of each line that has the repair; lines that are not named have none
# loses       what is gone, or empty
# stops       true where nothing is gone, and JetStream does not run at all
# lines       what a log shows of it, one is enough: the kind of internal/nats/serverlog, and words of the line; with
#             ahead where it is yet to come then, and with ask where this line has other causes too
# ahead       what shows that it is to come, one is enough; each is a question below
# facts       what must hold besides, all of it; questions as well
# ask         a question that the log and the facts cannot answer; yes speaks for the defect
# when        what sets it off: start, stop, upgrade (to a version that has it), kill (and power loss), change (of settings), request, run
# known       seen: done on real servers; read: read in the source or in the repair; told: reported
questions:
  big-record: Does a message with its headers and subject take exactly 7,368,035 or 24,145,251 bytes in its block?
  clustered: Is the server one of a cluster?
  compressed: Has a stream compression s2?
  compressed-in-clear: Has a stream compression s2, and no encryption?
  damaged-meta-snapshot: Is the snapshot of the Raft group _meta_ damaged (storebench inspect STORE_DIR)?
  empty-last-block: Is the last block of a stream 0 bytes long, and not 1.blk?
  encrypted: Are the streams encrypted (jetstream.key, or a meta.key beside meta.inf)?
  first-seq: Was a stream made with first_seq, and does its first message still have that sequence?
  flow-control-consumer: Has a consumer ack_policy flow_control, as those that 2.14 and later make for mirrors and sources of work queues and interest streams?
  key-rewritten: Is a stream's meta.key newer than its meta.inf?
  large-payload: Is max_payload over 32 MB?
  no-max-file-store: Is max_file_store missing in the configuration?
  one-replica: Has a stream only one replica?
  purge-interrupted: Does a stream's directory hold __msgs__?
  short-key: Is a .key file in a stream's msgs directory shorter than the others?
  single-server: Is it a single server, without a cluster?
  staged-meta: Does the directory of a stream hold meta.inf.new?
  stale-index: Was a stream's index.db missing or damaged at the last start?
  unfinished-snapshot: Does a Raft group's snapshots directory hold a .tmp file?
  unreadable-file: Is there a file below STORE_DIR that the server's user cannot read?
  unsummed-consumer: Does a consumer's meta.inf not fit its meta.sum (storebench inspect STORE_DIR)?
  work-queue-source: Does a stream take messages from a work queue, with a subject filter?
  zeroed-consumer: Is a consumer's o.dat full of zeros?

defects:
- name: unopenable-stream-deleted
  loses: the stream
  what: A stream whose files cannot be opened at a start is deleted from the disk, as far as the server may delete them
  affected: 2.11.9..2.11.17, 2.12.0..2.12.15, 2.14.0..2.14.9, 2.15.0..2.15.2
  mended: 2.14.10, 2.15.3
  lines: [{kind: data-damaged, text: "(10077)"}]
  ahead: [unreadable-file]
  when: start
  before: Let the server's user read every file below STORE_DIR, look for I/O errors in dmesg, and copy STORE_DIR.
  now: Start no second server on such a store. Copy what is left of the stream's directory, put back from a copy what is gone, give the files to the server's user, then start.
  sources: [compare/v2.14.9...v2.14.10, pull/7158]
  known: seen
- name: create-over-encrypted-stream
  loses: the stream
  what: A single server that is started without its key, or with another one, does not show its streams; an application that creates one again deletes the old one's messages
  affected: ..2.12.15, 2.14.0..2.14.9, 2.15.0..2.15.2
  mended: 2.14.10, 2.15.3
  lines: [{kind: key-missing, text: Error decrypting our stream metafile, ahead: true}]
  facts: [single-server]
  when: start
  before: Stop the server before an application creates its stream, and start it with the right key. Nothing is lost until then.
  now: Restore a backup.
  sources: [compare/v2.14.9...v2.14.10]
  known: seen
- name: encrypted-meta-key-reset
  loses: the stream
  what: After a start without a sound index.db, as after a kill, the server writes another key for an encrypted stream within minutes or at its stop, and the next start cannot read the stream
  affected: ..2.10.29, 2.11.0..2.11.11, 2.12.0..2.12.3
  mended: 2.11.12, 2.12.4
  lines:
  - {kind: key-missing, text: "stream metafile: unable to recover keys", ask: "Is the server's key the same as when it last showed the stream?"}
  - {kind: state-outdated, text: "index errored: corrupt state file", ahead: true}
  ahead: [key-rewritten, stale-index]
  facts: [encrypted]
  when: stop
  before: While the server runs, or right after its next start, change the description of every stream on it, so that meta.inf and meta.key fit again. A copy of meta.key is not enough.
  now: Put meta.key back from a copy that is older than the start without index.db. Without one keep the files, and take the stream from a replica that is current.
  sources: [pull/7678]
  known: seen
- name: flow-control-downgrade-deletes
  loses: all streams
  what: A cluster that is downgraded with a consumer of ack_policy flow_control deletes all streams after 30 s
  affected: ..2.11.9, 2.12.0..2.12.0
  mended: 2.14.0
  lines: [{kind: consumer-lost, text: can not unmarshal, ahead: true}]
  ahead: [flow-control-consumer]
  facts: [clustered]
  when: start
  before: If the older version runs, stop all servers now and copy their stores. Stay on 2.14 or later, or first delete the consumers with ack_policy flow_control; mirrors and sources of work queues and interest streams make them, so remove those too.
  now: Restore a backup.
  sources: [blob/v2.10.29/server/jetstream_cluster.go]
  known: seen
- name: raised-limit-then-kill
  loses: messages
  what: A stream's limit is raised, and all servers are killed within two minutes; at the start the old limit is back and drops what is above it
  affected: 2.11.12..2.11.17, 2.12.0..2.12.15, 2.14.0..2.14.x, 2.15.0..2.15.0
  mended: 2.15.1
  when: kill
  before: Kill no server within two minutes of such a change; a clean stop does no harm.
  now: Restore a backup.
  sources: [compare/v2.15.0...v2.15.1]
  known: seen
- name: repeated-create-while-host-down
  loses: the messages of streams with one replica
  what: An application creates its stream again while the server that holds it is away; when that returns, it makes the stream anew, empty
  affected: 2.12.14..2.12.14, 2.14.4..2.14.4
  mended: 2.12.15, 2.14.5
  when: stop
  before: Keep applications from creating streams, or be back within a minute, and go straight to a mended version.
  now: Restore a backup; with three replicas the leader has the messages.
  sources: [pull/8449, pull/8413]
  known: seen
- name: purge-of-compressed-stream
  loses: messages
  what: A purge up to a sequence spoils the block in which it ends, where the stream is compressed
  affected: ..2.10.29, 2.11.0..2.11.17, 2.12.0..2.12.11, 2.14.0..2.14.2
  mended: 2.12.12, 2.14.3
  lines: [{kind: data-damaged, text: invalid checksum}, {kind: data-damaged, text: indexCacheBuf corrupt}]
  facts: [compressed]
  ask: Was a stream purged up to a sequence, or with keep?
  when: request
  before: Purge compressed streams wholly or not at all.
  now: Copy the block before anything reads it, and take the messages from a replica.
  sources: [pull/8312]
  known: seen
- name: erase-in-compressed-stream
  loses: messages
  what: A delete that erases a message spoils the other messages of its block, where the stream is compressed and not encrypted
  affected: ..2.10.29, 2.11.0..2.11.6
  mended: 2.11.7
  ahead: [compressed-in-clear]
  when: request
  before: Delete single messages of compressed streams only with no_erase; a request without it erases.
  now: Restore a backup, as each replica of such a version erases alike.
  sources: [compare/v2.11.6...v2.11.7]
  known: seen
- name: purge-to-sequence-1
  loses: the stream's messages
  what: A purge up to, and without, sequence 1 should do nothing and deletes everything
  affected: ..2.12.9, 2.14.0..2.14.1
  mended: 2.12.10, 2.14.2
  when: request
  before: Let scripts that compute the sequence refuse 0 and 1.
  now: Restore a backup.
  sources: [pull/8241]
  known: seen
- name: custom-first-sequence-purged
  loses: the stream's messages
  what: A stream that was made with first_seq is emptied by any restart while its first message has that sequence
  affected: 2.10.0..2.10.27, 2.11.0..2.11.1
  mended: 2.10.28, 2.11.2
  ahead: [first-seq]
  when: start
  before: Let the next start be one of 2.10.28, 2.11.2 or later. Or, while the server still runs, back up the stream and delete the one message whose sequence is the configured first_seq.
  now: Restore a backup.
  sources: [pull/6753]
  known: seen
- name: consumers-lost-2.12.5
  loses: consumers
  what: After a stream was changed, the cluster's own snapshot leaves out its consumers, and a restart deletes them
  affected: 2.12.5..2.12.5
  mended: 2.12.6
  when: stop
  before: "Set meta_compact_sync: true in jetstream, reload, and wait a minute before the stop."
  now: Create them again, with start sequences from before; on interest streams do so before anything is published.
  sources: [pull/7939]
  known: seen
- name: interest-stream-emptied-by-check
  loses: messages that consumers wait for
  what: If a consumer closes while the server compares acknowledgements, it may purge the whole interest stream
  affected: 2.11.12..2.11.17, 2.12.4..2.12.15, 2.14.0..2.14.9, 2.15.0..2.15.2
  mended: 2.14.10, 2.15.3
  when: run
  before: Upgrade where consumers of interest streams come and go.
  now: Restore a backup.
  sources: [compare/v2.14.9...v2.14.10]
  known: read
- name: block-key-truncated
  loses: the stream up to 2.14.3 from 2.14.0 on, one block in other versions
  what: A power loss leaves a key file of a block too short
  affected: ..2.12.12, 2.14.0..2.14.3
  mended: 2.12.14, 2.14.4
  lines: [{kind: key-missing, text: encryption bad key size (10077)}]
  ahead: [short-key]
  facts: [encrypted]
  when: start
  before: Copy STORE_DIR after a power loss, and start 2.14.4 or later on it.
  now: 2.14.0 to 2.14.3 have deleted the stream; take it from a replica or a backup. On a copy from before that start, 2.14.4 or later drops that block alone.
  sources: [pull/8365, pull/8366]
  known: seen
- name: record-taken-for-compressed
  loses: the messages of a block
  what: A first message of a certain size looks like the head of a compressed block, and after a restart the block cannot be read
  affected: ..2.12.15, 2.14.0..2.14.6
  mended: 2.14.7, 2.15.0
  ahead: [big-record]
  when: start
  before: Start 2.14.7 or later, which reads such a block.
  now: Keep the block; a newer version reads it.
  sources: [compare/v2.14.6...v2.14.7]
  known: seen
- name: compressed-block-appended-to
  loses: the messages of a block, and those that are added to it; an encrypted stream is not loaded
  what: After a crash that leaves the newest block of a compressed stream empty, the server adds messages to the compressed block before it, which then cannot be read
  affected: ..2.14.10, 2.15.0..2.15.3
  mended: 2.14.11, 2.15.4
  lines: [{kind: data-damaged, text: "s2: corrupt input"}]
  ahead: [empty-last-block]
  facts: [compressed]
  ask: Was the server killed, or the power lost, while the last block of a compressed stream was empty?
  when: start
  before: After a crash copy STORE_DIR, and let the first start be one of 2.14.11, 2.15.4 or later.
  now: Copy the stream's directory, and take the messages from a replica or a backup; a newer version does not read that block either.
  sources: [compare/v2.15.3...v2.15.4]
  known: seen
- name: default-sync-power-loss
  loses: messages of the last two minutes at most
  what: What was acknowledged reaches the disk at the next sync; a power loss of one server loses it where there is one replica, one of several servers at once everywhere
  affected: "2.10.0.."
  mended: ""
  when: kill
  before: "Set sync_interval: always for streams with one replica, and for replicas that share power or a host."
  now: Compare the last sequences with what publishers had acknowledged.
  sources: [issues/7564]
  known: told
- name: os-crash-split-brain
  loses: messages
  what: A server whose kernel crashed comes back with an older log while others are paused, and two versions of a stream exist
  affected: "2.12.0.."
  mended: ""
  when: start
  before: Let the other servers be current and in the majority before it returns, or return it with an empty STORE_DIR, which empties its streams with one replica.
  now: Copy the stream's directory on each server, as each version may hold messages of its own. Let the one that is to stay lead, and have the others copied from it, one by one (docs/on-call.md, Repairs).
  sources: [issues/7567]
  known: told
- name: compaction-not-synced
  loses: old messages
  what: "A block that was rewritten to save space is not synced, even with sync_interval: always, and a power loss spoils it"
  affected: ..2.12.15, 2.14.0..2.14.5
  mended: 2.14.6, 2.15.0
  when: kill
  before: Stop servers cleanly before work on the power supply, and run sync.
  now: Take the messages from a replica.
  sources: [pull/8456, pull/8475]
  known: read
- name: pending-writes-lost-after-pause
  loses: messages on one replica
  what: A server that was frozen for a while, as by a snapshot of its virtual machine, may drop writes that were not on the disk yet
  affected: ..2.11.11, 2.12.0..2.12.2
  mended: 2.11.12, 2.12.3
  when: run
  before: Upgrade before virtual machines are moved or snapshotted.
  now: Compare the replicas' states.
  sources: [pull/7594]
  known: read
- name: interest-stream-scaled-up
  loses: messages that are published while an interest stream goes from one replica to three
  what: The new replicas of an interest stream wait 10 s in vain for their consumers, and then skip what was published meanwhile as if nobody wanted it; they count as current, and once one of them leads, these messages cannot be read
  affected: "2.15.1.."
  mended: ""
  lines: [{kind: harmless, text: All consumers not online}]
  ask: Did this interest stream get more replicas just before, while messages were published?
  when: change
  before: Stop the publishers of an interest stream before it gets more replicas, until its consumers have them too. Then compare the replicas (storebench doctor).
  now: Remove no replica. Let one that was there before lead, and have the new ones copied from it, one by one (docs/on-call.md, Repairs).
  sources: [compare/v2.15.0...v2.15.1]
  known: seen
- name: interest-replica-starts-empty
  loses: messages of an interest stream, on one replica
  what: A server that starts without its files applies the messages of an interest stream before it has their consumers, and drops them; the replica counts as current
  affected: "2.10.0.."
  mended: ""
  when: start
  before: Stop the publishers of interest streams 3 minutes before such a start. Then compare the replicas (storebench doctor).
  now: Stop the stream's readers, and have that replica copied again (docs/on-call.md, Repairs).
  sources: [blob/v2.15.3/server/jetstream_cluster.go]
  known: seen
- name: damaged-leader-deletes-on-all
  loses: messages that another consumer waits for, on all replicas
  what: The leader of an interest stream with a wildcard or several subjects takes a message that it lacks for one that nobody wants, and deletes it on all replicas when one consumer acknowledges it; from 2.14.11 and 2.15.4 on where the waiting consumers have filters, whatever the stream's subjects
  affected: "2.14.0.."
  mended: ""
  when: run
  before: Where replicas differ, stop the stream's readers, and let a replica lead that has all (docs/on-call.md, Repairs).
  now: Publish them again, or restore a backup.
  sources: [blob/v2.15.3/server/stream.go]
  known: seen
- name: disk-full-drops-metadata
  loses: the server's copy of which streams there are
  what: A server of a cluster whose disk is full deletes the files of the group _meta_ and turns JetStream off; if all do, the cluster knows no streams any more
  affected: ..2.12.8, 2.14.0..2.14.0
  mended: 2.12.9, 2.14.1
  lines: [{kind: out-of-resources, text: "resources, will be DISABLED"}, {kind: turned-off, text: "resources, will be DISABLED"}]
  when: run
  before: Act at 90 % full; servers with equal disks fill up together.
  now: Copy every STORE_DIR, remove no peer, make room. Start servers with _meta_ first, the others one by one, a minute apart. If none has it, start none (docs/on-call.md, Repairs).
  sources: [pull/8199, issues/8150]
  known: seen
- name: permission-drops-metadata
  loses: the server's copy of which streams there are
  what: A server of a cluster that may not write a file deletes _meta_ if it can; if all do, the next start deletes all streams
  affected: 2.10.25..2.12.8, 2.14.0..2.14.0
  mended: 2.12.9, 2.14.1
  lines:
  - {kind: permission-denied, text: "disabling JetStream:"}
  - {kind: permission-denied, text: "while writing, disabling", ask: "Is _meta_ gone? It stays where the server may write no files of Raft."}
  facts: [clustered]
  when: run
  before: Change the owner or the mode of a store only while its server is stopped.
  now: Copy every STORE_DIR, and mend the rights. Start servers with _meta_ first, the others one by one, a minute apart. If none has it, start none (docs/on-call.md, Repairs).
  sources: [pull/8199, compare/v2.10.24...v2.10.25]
  known: seen
- name: damaged-metadata-snapshot
  loses: streams that its log then calls orphaned
  what: A damaged snapshot of the group _meta_ is dropped; 30 s later the server may delete its streams, also as a follower
  affected: ..2.12.15
  mended: 2.14.0
  lines: [{kind: raft-log-broken, text: '_meta_] Snapshot corrupt'}]
  ahead: [damaged-meta-snapshot]
  when: start
  before: Copy STORE_DIR. Start the servers with good files first, then this one with its _meta_ moved away; never a majority like that.
  now: Stop that server at once, and copy its STORE_DIR. While the others have a meta leader, start it with its _meta_ moved away; never a majority like that. Deleted streams with one replica need a backup.
  sources: [issues/7556, issues/6188, pull/7566, pull/7580]
  known: seen
- name: damaged-block-loses-more
  loses: messages, also on servers with good disks
  what: Single wrong bits in blocks on a minority of servers can spread
  affected: "2.12.0.."
  mended: ""
  lines: [{kind: data-damaged, text: indexCacheBuf corrupt}]
  ask: Are there I/O errors in dmesg, or SMART warnings?
  when: run
  before: Stop a server with such a disk, save its streams with one replica, and return it empty.
  now: The same.
  sources: [issues/7549]
  known: told
- name: purge-then-kill
  loses: the stream's sequence, if the purge had not ended
  what: A kill in the middle of a purge of all messages leaves the stream back at sequence 0
  affected: ..2.12.15
  mended: 2.14.0
  ahead: [purge-interrupted]
  when: start
  before: If the server runs, do not kill it until __msgs__ is gone. If it was killed, copy STORE_DIR, and look at the stream's last sequence after the start.
  now: What __msgs__ holds was purged on request, and the next start deletes it. If the stream is back at 0, create its consumers again. On an interest stream add each new one first, under another name, as the messages go with the old one.
  sources: [pull/7676]
  known: read
- name: work-queue-back-to-zero
  loses: the stream's sequence; consumers get nothing until it has caught up
  what: After a crash a work queue, a KV bucket or an interest stream may begin again at sequence 0, and its consumers are ahead of it
  affected: ..2.10.29, 2.11.0..2.11.3
  mended: 2.11.4
  lines: [{kind: acks-past-end, text: past last stream sequence}]
  facts: [one-replica]
  ahead: [empty-last-block]
  when: start
  before: Copy the stream, then start 2.11.4 or later in its place.
  now: Create the consumers again. On an interest stream add each new one first, under another name, as the messages go with the old one.
  sources: [pull/6778, pull/6882, issues/6600, issues/6881]
  known: read
- name: deleted-messages-return
  loses: the order; messages that were deleted or acknowledged are back
  what: After a kill, the state of a stream is older than its blocks
  affected: ..2.11.10, 2.12.0..2.12.0
  mended: 2.11.11, 2.12.1
  lines: [{kind: state-damaged, text: internal inconsistency on write, ahead: true}]
  when: kill
  before: Only stop such a server cleanly.
  now: Let consumers bear duplicates; purge up to the sequence that you know.
  sources: [pull/7384, pull/7387, issues/5412, issues/7241]
  known: read
- name: encrypted-plaintext-after-restart
  loses: messages of a block
  what: After a restart, a write before any read may reach an encrypted block in plain text, which then cannot be read
  affected: ..2.10.29, 2.11.0..2.11.5
  mended: 2.11.6
  lines: [{kind: data-damaged, text: indexCacheBuf corrupt}]
  facts: [encrypted]
  ask: Is dmesg free of I/O errors?
  when: start
  before: Read one message of every encrypted stream before publishers return.
  now: Take the messages from a replica.
  sources: [pull/7008]
  known: read
- name: cipher-change-damages-blocks
  loses: messages of the last block, up to 2.11.6 of all compressed ones
  what: A changed cipher or key, or encryption that is turned on, rewrites the blocks at the start and can spoil them
  affected: ..2.11.6, 2.12.0..2.12.8, 2.14.0..2.14.0
  mended: 2.11.7, 2.12.9, 2.14.1
  lines: [{kind: data-damaged, text: indexCacheBuf corrupt}]
  facts: [encrypted]
  ask: Was the cipher or the key changed, or encryption turned on, before this start?
  when: change
  before: Back up first, and change one server at a time while the streams are current on the others.
  now: Let the other servers give that one its streams back.
  sources: [pull/8105, pull/8166, pull/7099]
  known: read
- name: key-change-loses-consumers
  loses: consumers
  what: A new key with prev_key converts streams, but not their consumers, which then do not run; a cluster of 2.12.4 or 2.15.3 did not start at all
  affected: "2.10.0.."
  mended: ""
  lines: [{kind: key-missing, text: store for consumer}]
  ask: Was the key changed, with the old one as prev_key?
  when: change
  before: Copy the stores, and try the new configuration first with storebench inspect STORE_DIR --rehearse --nats-config FILE.
  now: Copy the stores, then start with the old key as key and the new one as prev_key; the old one alone no longer opens the streams. 2.12.4 has deleted the consumers' files, and only a cluster brings them back.
  sources: [blob/v2.15.3/server/filestore.go]
  known: seen
- name: consumer-state-zeroed
  loses: consumers, and on interest streams what they waited for
  what: A start drops a consumer whose state is damaged, as by a power loss
  affected: "2.10.0.."
  mended: ""
  lines: [{kind: consumer-lost, text: corrupt state file}]
  ahead: [zeroed-consumer]
  facts: [single-server]
  when: start
  before: Look for such files after a power loss, and copy the obs directories. From 2.11.12 and 2.12.4 up to 2.14.5 the start deletes them.
  now: Create it again, with a start sequence from the application's own records. Of a consumer with replicas that does not come back, move the directory below obs away while this server is stopped.
  sources: [pull/7691]
  known: seen
- name: consumer-checksum-refused
  loses: consumers, and on interest streams what only they waited for
  what: From 2.14.11 and 2.15.4 on, a start leaves out a consumer whose meta.inf does not fit its meta.sum, as after an edit or a crash of long ago
  affected: 2.14.11..2.14.x, 2.15.4..
  mended: ""
  lines: [{kind: consumer-lost, text: checksums do not match}]
  facts: [single-server]
  ahead: [unsummed-consumer]
  when: upgrade
  before: Copy STORE_DIR before the upgrade. While an older version runs, change the description of such a consumer, which writes both files anew. A newer one has left it out already.
  now: Stop the stream's publishers and readers, copy its directory, and create the consumer again with the same name and settings. What an interest stream has dropped needs a backup.
  sources: [compare/v2.15.3...v2.15.4]
  known: seen
- name: consumer-deleted-at-shutdown
  loses: consumers, in the whole cluster
  what: A server that begins to lead a consumer while it stops deletes that consumer
  affected: ..2.11.11, 2.12.0..2.12.3
  mended: 2.11.12, 2.12.4
  when: stop
  before: Let the leaders move away first (lame duck mode), and list the consumers before and after each step.
  now: Create it again.
  sources: [pull/7699]
  known: read
- name: active-consumer-deleted
  loses: a consumer's copy on one server
  what: The clean-up of inactive consumers removes one that the cluster still has
  affected: ..2.12.8, 2.14.0..2.14.0
  mended: 2.12.9, 2.14.1
  lines: [{kind: healthcheck-failed, text: consumer not found}, {kind: not-current, text: consumer not found}]
  ask: Is that told for minutes, and did nobody delete the consumer?
  when: run
  before: Upgrade where durable consumers have an inactive threshold.
  now: Create the consumer anew. On an interest stream add the new one first, under another name, as the messages go with the old one.
  sources: [pull/8198]
  known: read
- name: consumer-lost-old-update
  loses: consumers
  what: At a restart a consumer whose file is newer than its Raft group's snapshot is stopped, and its group deleted
  affected: ..2.12.4
  mended: 2.12.5
  lines: [{kind: apply-failed, text: "error on store update from snapshot entry: old update ignored"}]
  ask: Is the consumer missing? Healthy ones log that too, and a start that loses it need not; it is lost where its stream was restored from a backup, or given fewer replicas.
  when: start
  before: Upgrade to 2.12.5 or later.
  now: Create it again.
  sources: [pull/7905]
  known: read
- name: rejected-create-destroys-consumer
  loses: a consumer's position
  what: On a single server a refused create of a consumer deletes the state of the one that has that name
  affected: ..2.12.15, 2.14.0..2.14.5
  mended: 2.14.6, 2.15.0
  when: request
  before: Do not repeat a create with other settings.
  now: Create it again with the right start sequence.
  sources: [pull/8491]
  known: read
- name: staged-change-not-finished
  loses: the use of the stream; its files stay
  what: An older version does not load a stream whose change 2.14.11, 2.15.4 or later had not finished at a crash
  affected: ..2.14.10, 2.15.0..2.15.3
  mended: 2.14.11, 2.15.4
  ahead: [staged-meta]
  when: start
  before: Let the first start after the crash be one of 2.14.11, 2.15.4 or later, which finishes the change.
  now: Keep applications from creating the stream again, and start the newer version.
  sources: [compare/v2.15.3...v2.15.4]
  known: seen
- name: work-queue-source-acks-too-much
  loses: messages of other subjects in the work queue
  what: A stream that takes messages from a work queue by a filter also removes those that do not fit it
  affected: 2.14.0..2.14.5
  mended: 2.14.6, 2.15.0
  ahead: [work-queue-source]
  when: run
  before: Upgrade to 2.14.6 or later; until then messages that do not fit the filter are lost.
  now: Delete the source, then upgrade.
  sources: [pull/8431]
  known: read
- name: r1-assets-deleted-as-orphans
  loses: streams with one replica
  what: A server that restarts with poor knowledge of the cluster deletes its streams as orphans
  affected: ..2.10.18
  mended: 2.10.19
  lines: [{kind: orphaned, text: Detected orphaned stream}]
  ask: Should the stream still exist? One that was deleted while this server was away is logged so too.
  when: start
  before: Back up streams with one replica before the start, most of all after a full disk.
  now: Stop the server, and copy its STORE_DIR.
  sources: [pull/5767, issues/5382]
  known: told
- name: lone-server-elects-itself
  loses: messages of one of two halves
  what: After a restart a server may take its Raft group for one of a single member, and lead it
  affected: ..2.12.4
  mended: 2.12.5
  when: start
  before: Make sure that the server reaches the others before it starts.
  now: Stop it, move its STORE_DIR away, and return it with an empty one, as after a lost volume (docs/on-call.md, Repairs); its streams and consumers with one replica are then empty.
  sources: [pull/7850]
  known: read

- name: raft-damage-disables-jetstream
  what: Any write error of a Raft group, a damaged entry too, turns JetStream off; the volume need not be full
  affected: ..2.9.15
  mended: 2.9.16
  lines: [{kind: turned-off, text: JetStream out of resources}]
  ask: Does the line before name another error than "no space left on device"?
  when: run
  before: Upgrade.
  now: Purge nothing. Restart that server, which copies the group again; then upgrade.
  sources: [compare/v2.9.15...v2.9.16]
  known: read
- name: stale-index-missing-block
  what: After a kill, index.db names a block that is no longer there, and consumers stall at it
  affected: ..2.10.29, 2.11.0..2.11.6
  mended: 2.11.7
  lines: [{kind: data-damaged, text: "loadBlock error: message block data missing"}]
  ask: Was the server killed before this start, and did nothing else remove files of the store?
  when: kill
  before: Stop servers cleanly.
  now: Stop the server, copy the stream's directory, move its msgs/index.db away, and start it; the messages of that block stay away. An encrypted stream then has the defect encrypted-meta-key-reset.
  sources: [pull/7123, issues/6313]
  known: read
- name: message-over-32-MB
  what: One message over 32 MB stops a replicated stream; older versions take it and cannot read it back
  affected: ..2.10.29, 2.11.0..2.11.17, 2.12.0..2.12.12, 2.14.0..2.14.3
  mended: 2.12.14, 2.14.4
  lines: [{kind: write-error, text: message too large}, {kind: write-error, text: message to large}]
  ahead: [large-payload]
  when: run
  before: Set max_payload to 32 MB or less.
  now: Restart the server that leads the stream, and lower max_payload.
  sources: [pull/6798, pull/8389, issues/8386]
  known: seen
- name: too-few-io-slots
  what: All disk work passes through 4 to 16 slots; with thousands of Raft groups no election ends, and other work waits for minutes
  affected: ..2.12.12, 2.14.0..2.14.3
  mended: 2.12.14, 2.14.4
  lines: [{kind: no-quorum, text: has NO quorum}, {kind: state-write-slow, text: WriteFullState took}]
  ask: Is the device idle meanwhile (iostat -x 5)?
  when: stop
  before: Move no leaders, and restart one server at a time.
  now: Give the server 16 cores or GOMAXPROCS=16, or a mended version (max_concurrent_io, 4,096 slots).
  sources: [issues/8434, pull/8336]
  known: told
- name: write-error-by-race
  what: A limit per subject and a delete meet, and the stream takes no more messages until a restart; the disk is not at fault
  affected: 2.14.0..2.14.3
  mended: 2.14.4
  lines:
  - {kind: write-error, text: no message found}
  - {kind: message-not-stored, text: no message found}
  - {kind: data-damaged, text: "write error: message block data missing", ask: "Has the stream a limit per subject, and did nothing else remove its files?"}
  when: run
  before: Upgrade where KV buckets have a history and deletes.
  now: Restart that server, then upgrade.
  sources: [pull/8378]
  known: read
- name: reset-removes-its-own-files
  what: The server finds a stream in another Raft group than it expected, removes that group, and then misses its files; asking for its health sets this off
  affected: ..2.10.29, 2.11.0..2.11.4
  mended: 2.11.5
  lines: [{kind: node-skew, text: cluster node skew}]
  when: run
  before: Probe the health with js-server-only=true, and less often.
  now: "The same; the replica is copied from its leader: restart nothing while it is."
  sources: [pull/6362, pull/7001]
  known: read
- name: lock-kept-after-error
  what: After a write error, or a consumer that could not be made, a lock stays taken and the stream hangs
  affected: 2.14.0..2.14.1
  mended: 2.14.2
  when: run
  before: Upgrade.
  now: Restart that server.
  sources: [pull/8232, pull/8230]
  known: read
- name: purge-deadlock
  what: A purge hangs the stream when a consumer's state cannot be written
  affected: 2.12.0..2.12.1
  mended: 2.12.2
  when: request
  before: On a full disk make room by other means before you purge.
  now: Restart that server.
  sources: [pull/7546]
  known: read
- name: batch-get-deadlock
  what: Clients that get several messages in one direct request can hang a stream that is published to
  affected: 2.12.0..2.12.1
  mended: 2.12.2
  when: run
  before: Upgrade before clients use batched gets.
  now: Restart that server.
  sources: [pull/7458]
  known: read
- name: write-full-state-minutes
  what: Streams with millions of subjects or deletes are locked for minutes while their state is written; publishers time out and memory grows
  affected: 2.10.0..2.12.x
  mended: ""
  lines: [{kind: state-write-slow, text: WriteFullState took}]
  ask: Has the stream over a million subjects or interior deletes (storebench inspect STORE_DIR)?
  when: stop
  before: Allow the stop more time than that line tells (terminationGracePeriodSeconds), or a kill follows.
  now: Spread the subjects over several streams. From 2.14.0 on readers go on meanwhile, but publishers still wait.
  sources: [issues/6084, issues/7069]
  known: told
- name: endless-compaction
  what: Blocks full of deletes are rewritten again and again, which keeps disk and processor busy
  affected: ..2.10.29
  mended: 2.11.0
  when: run
  before: Do not take it for a slow disk.
  now: Upgrade.
  sources: [pull/6352]
  known: read
- name: interest-checks-pile-up
  what: Checks of a large interest stream overlap, and take more and more of the processor
  affected: ..2.11.11, 2.12.0..2.12.3
  mended: 2.11.12, 2.12.4
  when: run
  before: Go to 2.14.10 or 2.15.3, which do not empty such streams by mistake.
  now: Restart that server.
  sources: [pull/7769]
  known: read
- name: damaged-index-stops-start
  what: A damaged index.db, or a read error behind it, crashes the server at each start, and no stream is there
  affected: ..2.14.9, 2.15.0..2.15.2
  mended: 2.14.10, 2.15.3
  lines:
  - {kind: stack, text: recoverFullState}
  - {kind: stack, text: "newFileStoreWithCreated(", ask: "Does it panic at each start? The stacks of a slow start that was ended have this too."}
  when: start
  before: Upgrade.
  now: Copy the stream's directory, move its msgs/index.db away, and start again. Up to 2.12.3 an encrypted stream then has the defect encrypted-meta-key-reset.
  sources: [compare/v2.14.8...v2.14.9, compare/v2.14.9...v2.14.10]
  known: read
- name: flow-control-downgrade-stops
  stops: true
  what: A cluster that is downgraded with a consumer of ack_policy flow_control panics at each start, or from 2.12.5 on elects no meta leader
  affected: 2.11.10..2.11.17, 2.12.1..2.12.15
  mended: 2.14.0
  lines:
  - {kind: consumer-lost, text: can not unmarshal}
  - {kind: apply-failed, text: "cluster entries: can not unmarshal"}
  - {kind: stack, text: "processClusterCreateConsumer(", ask: "Did 2.14 or later run on this store before?"}
  ahead: [flow-control-consumer]
  facts: [clustered]
  when: start
  before: Stay on 2.14 or later, or first delete the consumers with ack_policy flow_control; mirrors and sources of work queues and interest streams make them, so remove those too.
  now: Start the newer version again, and delete nothing; all streams come back.
  sources: [blob/v2.12.4/server/jetstream_cluster.go]
  known: seen
- name: unfinished-snapshot-chosen
  what: A crash leaves half of a Raft snapshot, which the next start takes for the newest one
  affected: ..2.12.8, 2.14.0..2.14.0
  mended: 2.12.9, 2.14.1
  ahead: [unfinished-snapshot]
  when: start
  before: Move snapshots/*.tmp of the Raft groups away before the start.
  now: The same.
  sources: [pull/8101]
  known: read
- name: shrinking-max-storage
  what: Without max_file_store the limit is 75 % of what is free at each start, so it shrinks as the streams grow, until JetStream does not start
  affected: ..2.12.15, 2.14.0..2.14.5
  mended: 2.14.6, 2.15.0
  ahead: [no-max-file-store]
  when: stop
  before: Set max_file_store before the server stops.
  now: The same, then start it.
  sources: [compare/v2.14.5...v2.14.6]
  known: read
- name: leader-keeps-all-pending
  what: A leader keeps in memory all that its followers, or its own disk, have not taken yet
  affected: ..2.11.8
  mended: 2.11.9
  lines: [{kind: appends-pending, text: append entries pending}]
  ask: Does this server lead the group? A follower logs that too, and keeps 20,000 entries at most.
  when: run
  before: Set GOMEMLIMIT, and slow down publishers that do not wait for acknowledgements.
  now: The same; a restart would read the backlog again.
  sources: [pull/7233]
  known: read
- name: block-caches-held
  what: Blocks stay in memory longer than needed after reads by subject
  affected: 2.12.0..2.12.12, 2.14.0..2.14.3
  mended: 2.12.14, 2.14.4
  when: run
  before: Set GOMEMLIMIT.
  now: Upgrade.
  sources: [pull/8380, pull/8395]
  known: read
- name: delete-maps-leak
  what: What is known of deleted messages and of early acknowledgements is never freed, and starts become slow
  affected: ..2.10.27, 2.11.0..2.11.1
  mended: 2.10.28, 2.11.2
  when: run
  before: Upgrade.
  now: Upgrade.
  sources: [pull/6515, pull/6769, pull/6325]
  known: read
- name: closed-connections-leak
  what: Each route that is closed, and each stream or consumer that is deleted, leaves something in memory
  affected: ..2.10.16
  mended: 2.10.17
  when: run
  before: Upgrade.
  now: Restart that server.
  sources: [pull/5244, pull/5566]
  known: read
- name: ttl-entries-leak
  what: Messages with a TTL that are deleted in another way stay in the timer's memory
  affected: ..2.12.15, 2.14.0..2.14.7, 2.15.0..2.15.0
  mended: 2.14.8, 2.15.1
  when: run
  before: Upgrade.
  now: Upgrade.
  sources: [compare/v2.14.7...v2.14.8]
  known: read
- name: health-ok-though-broken
  what: /healthz answers ok while a stream with one replica in a cluster cannot write, and up to 2.10.23 also while streams catch up
  affected: ..2.14.9, 2.15.0..2.15.2
  mended: 2.14.10, 2.15.3
  lines: [{kind: write-error, text: critical write error}]
  facts: [one-replica, clustered]
  when: stop
  before: Look at the replicas' lag too before you go on with the next server.
  now: Restart that server once the cause is mended.
  sources: [pull/6247, pull/6248, compare/v2.14.9...v2.14.10]
  known: read
- name: false-quorum-alarm
  what: After a leader steps down, its groups are told to have no quorum
  affected: 2.12.1..2.12.1
  mended: 2.12.2
  lines: [{kind: no-quorum, text: has NO quorum}]
  ask: Does the line come within seconds of a step-down, and not again?
  when: stop
  before: Wait 10 s before you judge.
  now: Nothing.
  sources: [pull/7522]
  known: read
- name: downgrade
  what: An older server shows streams with newer settings as empty, and before 2.14 reads every block at its first start; the files stay
  affected: "2.10.0.."
  mended: ""
  lines: [{kind: state-damaged, text: magic and version mismatch}, {kind: unsupported, text: Detected unsupported}]
  ask: Did a newer version run on this store before?
  when: change
  before: Back up before a downgrade.
  now: Delete and recreate nothing; the newer version shows these streams again.
  sources: ["https://docs.nats.io/release-notes/whats_new/whats_new_210"]
  known: seen
