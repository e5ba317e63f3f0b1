# The default profile.
name: raft
version: 1
description: >-
  Checks whether the volume sustains 4 replicated streams at 1,000 msg/s with 43
  consumers, including a real three-server cluster. It fails on what breaks nats-server
  and warns where a healthy volume does better. About 60 s.
workload:
  messages-per-second: 1000
  message-size: 1KiB
  streams: 4
  consumers: 43
  replicas: 3
  sync: default
  cipher: none
  compression: none
  io-semaphore: 0 # nats-server's current default, 4096
expected-duration: 65s
max-duration: 2m
rounds: 5 # the minimum for a significance test between two runs
steps:
  # Small durable writes alongside all other steps, to detect stalls between measurements.
  - name: canary
    probe: canary
    background: true
  # etcd's fio recipe for a log device: one writer, 2300 bytes, fdatasync.
  - name: fsync
    probe: fsync
    set: {size: 2300B, concurrency: 1, pattern: append}
    duration: 1.2s
    warmup: 100ms
  # Small direct writes that saturate the volume.
  - name: write-iops
    probe: write-iops
    duration: 700ms
    warmup: 200ms
  # Write throughput, which syncs, catch-ups and snapshots share.
  - name: fsync-sequential
    probe: fsync
    set: {size: 1MiB, pattern: sequential}
    duration: 1s
  # Checks that directory fsync reaches the disk. It has no threshold, but can warn.
  - name: dir-sync
    probe: dir-sync
    duration: 200ms
    rounds: 3
  # Block write latency at the workload rate (open loop).
  - name: block-write
    when: sync=default
    probe: block-write
    set: {mode: open}
    duration: 1.5s
    warmup: 100ms
    rounds: 3
  # With sync always every write waits for the disk. Long rounds catch stalls that are
  # seconds apart.
  - name: block-write
    when: sync=always
    probe: block-write
    set: {mode: open}
    duration: 9s
    warmup: 100ms
    rounds: 3
  # Maximum rate of messages that wait for an fsync (closed loop).
  - name: block-write-max
    when: sync=always
    probe: block-write
    set: {mode: closed}
    duration: 1s
    warmup: 100ms
  # Maximum store rate with one fsync per message, as when a follower is slower than the
  # leader.
  - name: block-write-alone
    when: sync=always
    probe: block-write
    set: {mode: closed, fsyncs: own}
    duration: 600ms
    warmup: 100ms
    rounds: 3
  # Write stalls while nats-server syncs its dirty blocks.
  - name: block-sync
    when: sync=default
    probe: block-sync
    duration: 1.6s
    warmup: 100ms
    rounds: 3
  # With sync always only Raft logs are synced on write; the blocks of replicated streams
  # still wait for the periodic sync.
  - name: block-sync
    when: sync=always
    probe: block-sync
    duration: 2s
    warmup: 100ms
    rounds: 2
  # lastChecksum of an encrypted block, which reads and decrypts the whole block.
  - name: last-checksum
    probe: last-checksum
    set: {cipher: chacha, block-size: 2MiB, concurrency: 1}
    duration: 700ms
    rounds: 3
  # WriteFullState of one stream with no other load.
  - name: full-state-alone
    probe: full-state
    set: {mode: alone, streams: 1, concurrency: 1, message-size: 1KiB, dirty: 0B, max-bytes: 8MiB}
    duration: 300ms
    rounds: 3
  # WriteFullState during a periodic sync.
  - name: full-state
    probe: full-state
    set: {mode: sync}
    duration: 700ms
    warmup: 50ms
    rounds: 3
  # Server restart with encrypted streams and a cold page cache.
  - name: recovery
    probe: recovery
    set: {state: clean, cache: cold, cipher: chacha}
    duration: 100ms
    rounds: 3
  # Recovery after a crash, which reads every block. It is extrapolated to the stored bytes.
  - name: crash-recovery
    when: stored>0
    probe: recovery
    set: {scope: stores, state: killed, cache: cold, streams: 1, stored: 64MiB, timeout: 30s}
    duration: 1ms
    rounds: 2
  # Publish latency in a real three-server cluster. The leader stores on this volume, the
  # followers in memory.
  - name: raft-propose
    probe: raft-propose
    set: {mode: open, placement: leader}
    duration: 4s
    warmup: 300ms
    rounds: 2
  # Publish pauses while the leader syncs, writes state files and takes snapshots.
  - name: raft-stall
    probe: raft-stall
    set: {placement: leader}
    duration: 6s
    warmup: 300ms
    rounds: 1
  # All Raft groups vote at once, as after a restart or a network partition.
  - name: election-storm
    probe: term-vote
    set: {mode: storm, role: voter, storm-timeout: 4s}
    duration: 600ms
    rounds: 3
  # The same with the I/O semaphore of servers before 2.12.14 and 2.14.4. It does not
  # affect the verdict.
  - name: election-storm-older
    probe: term-vote
    set: {mode: storm, role: voter, storm-timeout: 4s, io-semaphore: "2.12.12"}
    duration: 600ms
    rounds: 1
    informative: true
thresholds:
  # Exceeding these breaks nats-server.
  - threshold: term-vote.election max < 4s
    level: fail
    rationale: >-
      After a restart, elections time out and streams have no leader. Every Raft group
      must persist its term and vote before it can elect a leader. A group that takes over
      4 s starts a new election and must persist the next term too. 4 s is nats-server's
      shortest election timeout (minElectionTimeout in raft.go).
  - threshold: block-sync.stall max < 2s
    level: fail
    rationale: >-
      Streams stall during each periodic sync, so publishers time out and leaders are
      lost. Every two minutes nats-server syncs its dirty blocks. A write to such a block
      waits, and so do the connections and Raft groups behind it. At 2 s nats-server
      itself logs "Readloop processing time" and "Internal subscription took too long"
      (readLoopReport in client.go).
  - threshold: block-write.store{mode=open} max < 2s
    level: fail
    rationale: >-
      A stalled write blocks its stream, so publishers time out and leaders are lost. The
      connections and Raft groups behind the stream wait too. At 2 s nats-server itself
      logs "Readloop processing time" and "Internal subscription took too long"
      (readLoopReport in client.go).
  - threshold: canary.write max < 2s
    level: fail
    rationale: >-
      Every stream and Raft log on the volume stalls, so publishers time out and leaders
      are lost. A small durable write is in flight whenever no other step is measuring.
      nats-server itself logs a warning at 2 s (readLoopReport in client.go).
  - threshold: fsync.fdatasync{step=fsync} p50 < 150ms
    level: fail
    rationale: >-
      Leader transfers time out, and streams reject messages until they have a new leader.
      By default messages do not wait for fsync, but a new leader does, several times per
      Raft group. With 200 ms per fsync, leaders failed to move to a real server within 15
      s in five of eight runs; with 100 ms they always moved, in up to 10 s.
  - threshold: fsync.fdatasync{pattern=append} max < 2s
    level: fail
    rationale: >-
      A stalled fsync blocks its stream or Raft log, and publishing stops until it
      returns. In a three-node cluster, one 3 s fsync blocked the readloop, subscriptions
      and publishing for 3 s. nats-server itself logs a warning at 2 s (readLoopReport in
      client.go).
  - threshold: block-write{step=block-write-max} rate > 1x
    when: sync=always
    level: fail
    rationale: >-
      The volume cannot sustain the message rate, so queues fill and publishers get
      errors. Publishers wait at first; then nats-server drops messages from its ingest
      queue (at 100,000 messages or 128 MB). The threshold is the workload's message rate.
  - threshold: write-iops value > 0.5x
    level: fail
    rationale: >-
      Writes queue at the volume's IOPS limit, so publishers wait for seconds and time out.
      Consumers coalesce their state writes on a saturated volume, so a cluster survives a
      moderate shortfall. With a demand of 440 IOPS, publishers of a real cluster waited up
      to 1.1 s at 300 IOPS and 2.1 s at 200 IOPS (one run each).
  - threshold: fsync.throughput value > 1x
    level: fail
    rationale: >-
      Writeback blocks fsync for seconds, so publishers time out and streams can lose
      quorum. Each message is written twice, to the Raft log and to the stream: 1,000
      msg/s of 1 KiB make the leader write 2.25 MB/s (raft-propose.written). The kernel
      buffers up to 30 s of writes, and an fsync during writeback waits for all of them.
      In ten-minute runs of a real cluster, publishers waited up to 7.3 s at 10 MB/s, and
      a stream lost quorum at 4 MB/s. A one-minute run is too short to observe this
      directly, so the demand includes the burst.
  - threshold: recovery.restart{step=recovery*} max < 10s
    level: fail
    rationale: >-
      Restarts leave streams without a spare replica for so long that a second failure
      stops them. A restarting server reads the state of every stream and consumer, and
      the whole last block of each encrypted stream. It then starts the Raft groups in
      sequence, each with several reads and a durable write. A Raft leader considers its
      quorum lost after 10 s (lostQuorumInterval in raft.go).
  - threshold: raft-propose.cluster_formed max < 20s
    level: fail
    rationale: >-
      The meta group cannot elect a leader in time, so JetStream is unavailable after a
      cluster start. Every vote is a durable write. Three servers on healthy disks take
      0.1 to 8 s. After 20 s at least two elections have failed (maxElectionTimeout in
      raft.go is 9 s).
  - threshold: raft-propose.leaders_moved max < 10s
    level: fail
    rationale: >-
      During a rolling restart, streams reject messages while leadership moves to this
      server. Each Raft group needs an election and its durable writes. A Raft leader
      considers its quorum lost after 10 s (lostQuorumInterval in raft.go).
  - threshold: raft-propose.ack{mode=open} max < 2s
    level: fail
    rationale: >-
      Publishes stall for seconds and risk client timeouts. Most clients time out after 5
      s. A rejected or unanswered publish counts as over the threshold. nats-server itself
      logs a warning at 2 s (readLoopReport in client.go).
  - threshold: raft-propose.leaders_lost value <= 0
    level: fail
    rationale: >-
      Streams lose their leader under normal load and reject publishes until a new one is
      elected. No server was killed, so the volume caused each election: its server missed
      the one-second heartbeats for 4 s or more.
  - threshold: raft-stall.pause max < 2s
    level: fail
    rationale: >-
      Publish acks stop for seconds whenever the leader syncs, writes a state file or
      takes a snapshot. The Raft group's lock is held during that I/O, and followers start
      an election after 4 s. nats-server itself logs a warning at 2 s (readLoopReport in
      client.go).
  - threshold: raft-stall.leaders_lost value <= 0
    level: fail
    rationale: >-
      Streams lose their leader during syncs or snapshots and reject publishes until a new
      one is elected. This I/O recurs every two minutes.
  - threshold: recovery.restart_of_store{step=crash-recovery} value < 15m
    when: stored>0
    level: fail
    rationale: >-
      After a crash, Kubernetes kills the server before it has recovered, again and again.
      A server whose state file is outdated reads every block before it is ready. The
      startup probe of the NATS Helm chart waits for 15 minutes.
  - threshold: fsync.fdatasync{step=fsync} p99 < 10ms
    when: sync=always
    level: fail
    rationale: >-
      Every publish is slow, because with sync_interval: always each message waits for
      fsync on a majority of servers. etcd, which works the same way, requires fdatasync
      under 10 ms at p99.
  - threshold: block-write.store{mode=open} p99 < 20ms
    when: sync=always
    level: fail
    rationale: >-
      Publishers wait for acks and replicas lag, because every message waits for fsync.
      With sync_interval: always, a message is committed after an fsync on the leader and
      then on a follower. The threshold is twice etcd's for an fsync of its Raft log (10
      ms at p99).
  # A healthy volume passes these.
  - threshold: raft-propose.ack{mode=open} p99 < 10ms
    level: warn
    rationale: >-
      Publishers wait for acks and replicas start to lag. A publish is acknowledged once a
      majority has it in the Raft log, and the leader writes first. The threshold is
      etcd's for a commit to its Raft log: 10 ms at p99. It only warns, because three
      servers and their clients share the CPUs in this test.
  - threshold: raft-stall.readloop value < 100ms
    level: warn
    rationale: >-
      A blocked readloop delays every client and Raft group on that connection. On a
      healthy server nothing blocks a readloop for more than 100 ms. nats-server itself
      logs a warning at 2 s (readLoopReport in client.go).
  - threshold: fsync.throughput value > 3.5x
    level: warn
    rationale: >-
      Publishers pause for a second or more when the kernel writes back dirty pages. At this
      headroom, 30 s of buffered writes take just under 2 s. Publishers of a real cluster
      waited up to 1.9 s at 3.6× (one run).
  - threshold: recovery.restart{step=recovery*} max < 5s
    level: warn
    rationale: >-
      Slow restarts extend the time in which streams have no spare replica. The threshold
      is half of the 10 s for a failure. It corresponds to several hundred reads of 10 ms each,
      as on a hard disk. On such a disk, the Raft groups of a real server recovered in 11
      to 12 s when this step took 9.5 s.
  - threshold: fsync.fdatasync{step=fsync} p99 < 10ms
    when: sync=default
    level: warn
    rationale: >-
      Elections, snapshots and periodic syncs are slow, especially with a small
      max_concurrent_io. etcd recommends fdatasync under 10 ms at p99 for a Raft log. It
      only warns, because messages wait for fsync only with sync_interval: always.
  - threshold: block-sync.store_outside_sync p99 < 10ms
    when: sync=default
    level: warn
    rationale: >-
      Publishers wait and replicas lag all the time, not only during syncs. A stream
      stores messages in sequence, so proposals queue behind a slow write. The threshold
      is etcd's for a commit to its Raft log: 10 ms at p99.
  - threshold: block-sync.stall max < 100ms
    level: warn
    rationale: >-
      Clients see a latency spike at each periodic sync, every two minutes. In a healthy
      three-node cluster nothing blocks the readloop for more than 100 ms. Exceeding that
      breaks nothing by itself, but leaves less margin to the 2 s at which nats-server
      warns.
  - threshold: full-state.during max < 200ms
    when: fail-on=fail
    level: warn
    rationale: >-
      Stream writes stall while WriteFullState waits for the locks that a periodic sync
      holds. nats-server writes the state of each stream every 2 to 2.5 minutes. On a
      healthy server the call takes under 100 ms; here it also waits for a sync of 8 MiB,
      which takes 67 ms at 125 MB/s. In one outage it took 66 s for 73 bytes.
  - threshold: full-state.during max < 100ms
    when: fail-on=warn
    level: warn
    rationale: >-
      Stream writes stall while WriteFullState waits for the locks that a periodic sync
      holds. nats-server writes the state of each stream every 2 to 2.5 minutes. On a
      healthy server the call takes under 100 ms. With --fail-on warn there is no
      allowance for the sync itself. In one outage it took 66 s for 73 bytes.
  - threshold: write-iops value > 1x
    level: warn
    rationale: >-
      Consumer state writes saturate the volume and delay all other I/O, including
      publishes. An active consumer writes its state up to every 100 ms. With a demand of
      440 IOPS, publishers of a real cluster waited up to 1.1 s at 300 IOPS (one run).
  - threshold: block-write{step=block-write-max} rate > 2x
    when: sync=always
    level: warn
    rationale: >-
      Ack latency rises steeply as the load nears the volume's fsync rate. The rate is
      measured without consumers, whose fsyncs use the same journal.
  - threshold: recovery.restart_of_store{step=crash-recovery} value < 5m
    when: stored>0
    level: warn
    rationale: >-
      After a crash, streams have no spare replica for minutes. A server whose state file
      is outdated reads every block before it is ready. The threshold is a third of the
      15 minutes for a failure.
  - threshold: block-write{step=block-write-alone} rate > 1x
    when: sync=always
    level: warn
    rationale: >-
      If a follower is slower than the leader, the stream cannot sustain the message rate.
      Messages share an fsync only while they wait for the leader. Behind a slower
      follower, each needs its own: a real cluster with 24 ms per fsync on the followers
      and 20 ms on the leader stored a quarter as many messages. The threshold is the
      workload's message rate.
  - threshold: last-checksum.cold{step=last-checksum} p50 < 100ms
    level: warn
    rationale: >-
      Restarts and WriteFullState are slow for encrypted streams, and other I/O queues
      behind their reads. To get the 8-byte checksum of the last message, nats-server
      reads and decrypts the whole block while it holds the I/O semaphore. On a healthy
      server the whole WriteFullState call takes under 100 ms.
  - threshold: full-state.alone{step=full-state-alone} p50 < 100ms
    level: warn
    rationale: >-
      Stream state files are slow to write even without load, which delays shutdown and
      occupies the I/O semaphore. nats-server writes the state of each stream every 2 to
      2.5 minutes. On a healthy server the call takes under 100 ms. In one outage it took
      66 s for 73 bytes.
# Values that the report shows without a threshold.
key-metrics:
  - metric: term-vote.groups_elected{step=election-storm} value
    title: Raft groups elected within {storm-timeout} (estimate)
    required: raft-groups
  - metric: raft-propose.ack{step=raft-propose} p99
    title: Publish ack p99
  - metric: fsync.fdatasync{step=fsync} p99
    title: fsync p99
  - metric: recovery.restart{step=recovery} max
    title: Max restart time
  - metric: fsync.fdatasync{step=fsync} rate
    title: fsync rate, one writer
  - metric: fsync.throughput{step=fsync-sequential} value
    title: Write throughput
