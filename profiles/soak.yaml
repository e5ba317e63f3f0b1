# A steady load for one hour, or for --duration.
name: soak
version: 1
description: >-
  Finds what a short run misses: exhausted burst credits, nightly backups, hourly stalls,
  thermal throttling. It stores 1,000 msg/s with the fsync and election rates of a live
  server for one to six hours (--duration 6h), and reports what changed and when. Ctrl-C
  ends it with the verdict so far.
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
budget: 1h
steady: true # one round of the steps per minute until the budget ends
rounds: 60
steps:
  # Messages arrive at the workload rate, and each stream is synced once per round.
  - name: block-sync
    probe: block-sync
    set: {syncs: 4}
    duration: 42s
    warmup: 500ms
  # etcd's fio recipe for a log device, at the rate of a live server's own fsyncs.
  - name: fsync
    probe: fsync
    set: {size: 2300B, concurrency: 1, pattern: append, writes-per-second: 20}
    duration: 12s
    warmup: 500ms
  # Block write latency at the workload rate (open loop).
  - name: block-write
    probe: block-write
    set: {mode: open}
    duration: 5s
    warmup: 100ms
    rounds: 12
  # lastChecksum of an encrypted block, which reads and decrypts the whole block.
  - name: last-checksum
    probe: last-checksum
    set: {cipher: chacha, block-size: 2MiB, concurrency: 1}
    duration: 1s
    rounds: 6
  # WriteFullState of one stream with no other load.
  - name: full-state-alone
    probe: full-state
    set: {mode: alone, streams: 1, concurrency: 1, message-size: 1KiB, dirty: 0B, max-bytes: 8MiB}
    duration: 300ms
    rounds: 6
  # Every ten minutes all Raft groups vote at once, as after a restart or a network
  # partition.
  - name: election-storm
    probe: term-vote
    set: {mode: storm, role: voter, bound: 4s}
    duration: 600ms
    rounds: 6
limits:
  # Exceeding these breaks nats-server.
  - limit: term-vote.election max < 4s
    level: fail
    why: >-
      After a restart, elections time out and streams have no leader. Every Raft group
      must persist its term and vote before it can elect a leader. A group that takes over
      4 s starts a new election and must persist the next term too. 4 s is nats-server's
      shortest election timeout (minElectionTimeout in raft.go).
  - limit: block-sync.stall max < 2s
    level: fail
    why: >-
      Streams stall during each periodic sync, so publishers time out and leaders are
      lost. Every two minutes nats-server syncs its dirty blocks. A write to such a block
      waits, and so do the connections and Raft groups behind it. At 2 s nats-server
      itself logs "Readloop processing time" and "Internal subscription took too long"
      (readLoopReport in client.go).
  - limit: fsync.fdatasync{pattern=append} max < 2s
    level: fail
    why: >-
      A stalled fsync blocks its stream or Raft log, and publishing stops until it
      returns. In a three-node cluster, one 3 s fsync blocked the readloop, subscriptions
      and publishing for 3 s. nats-server itself logs a warning at 2 s (readLoopReport in
      client.go).
  - limit: block-sync.store_outside_sync p99 < 10ms
    level: fail
    why: >-
      Publishers wait and replicas lag all the time, not only during syncs. A stream
      stores messages in sequence, so proposals queue behind a slow write. The threshold
      is etcd's for a commit to its Raft log: 10 ms at p99.
  - limit: block-write.store{mode=open} max < 2s
    level: fail
    why: >-
      A stalled write blocks its stream, so publishers time out and leaders are lost. The
      connections and Raft groups behind the stream wait too. At 2 s nats-server itself
      logs "Readloop processing time" and "Internal subscription took too long"
      (readLoopReport in client.go).
  # A healthy volume meets these.
  - limit: fsync.fdatasync{step=fsync} p99 < 10ms
    level: warn
    why: >-
      Elections, snapshots and periodic syncs are slow, especially with a small
      max_concurrent_io. etcd recommends fdatasync under 10 ms at p99 for a Raft log. It
      only warns, because messages wait for fsync only with sync_interval: always.
  - limit: block-sync.stall max < 100ms
    level: warn
    why: >-
      Clients see a latency spike at each periodic sync, every two minutes. In a healthy
      three-node cluster nothing blocks the readloop for more than 100 ms. Exceeding that
      breaks nothing by itself, but leaves less margin to the 2 s at which nats-server
      warns.
  - limit: last-checksum.cold{step=last-checksum} p50 < 100ms
    level: warn
    why: >-
      Restarts and WriteFullState are slow for encrypted streams, and other I/O queues
      behind their reads. To get the 8-byte checksum of the last message, nats-server
      reads and decrypts the whole block while it holds the I/O semaphore. On a healthy
      server the whole WriteFullState call takes under 100 ms.
  - limit: full-state.alone{step=full-state-alone} p50 < 100ms
    level: warn
    why: >-
      Stream state files are slow to write even without load, which delays shutdown and
      occupies the I/O semaphore. nats-server writes the state of each stream every 2 to
      2.5 minutes. On a healthy server the call takes under 100 ms. In one outage it took
      66 s for 73 bytes.
# Values that the report shows without a threshold.
figures:
  - figure: block-sync.store_outside_sync p99
    title: Block write p99
  - figure: block-sync.stall max
    title: Max write stall during sync
  - figure: fsync.fdatasync p50
    title: fsync p50
  - figure: fsync.fdatasync p99
    title: fsync p99
  - figure: term-vote.election max
    title: Max election time
