# The default of storebench plan. It cannot be selected with --profile.
name: plan
version: 1
description: >-
  The workload and main thresholds of quick, plus sustained write throughput and store
  rate. A short open-loop round shows neither, because the page cache or a queue absorbs
  the excess.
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
planned: 54s
budget: 100s
rounds: 3
steps:
  # Small durable writes alongside all other steps, to detect stalls between measurements.
  - name: canary
    probe: canary
    beside: true
  # etcd's fio recipe for a log device: one writer, 2300 bytes, fdatasync.
  - name: fsync
    probe: fsync
    set: {size: 2300B, concurrency: 1, pattern: append}
    duration: 400ms
    warmup: 50ms
  # This step and the next bound the rate search, so they run before the open-loop steps.
  - name: fsync-sequential
    probe: fsync
    set: {size: 1MiB, pattern: sequential}
    duration: 1s
  # Maximum store rate (closed loop).
  - name: block-write-max
    probe: block-write
    set: {mode: closed, logs: all}
    duration: 12s
    warmup: 3s
    rounds: 2
  # Block write latency at the workload rate (open loop).
  - name: block-write
    probe: block-write
    set: {mode: open}
    duration: 1.3s
    warmup: 50ms
  # Write stalls while nats-server syncs its dirty blocks.
  - name: block-sync
    probe: block-sync
    duration: 700ms
    warmup: 50ms
  # Consumer state writes while messages are stored. Long rounds exhaust small burst
  # credits.
  - name: consumer-state
    probe: consumer-state
    set: {parts: together, busy: 48, max-bytes: 4MiB}
    duration: 1.7s
    warmup: 400ms
    rounds: 2
  # All Raft groups vote at once, as after a restart or a network partition.
  - name: election-storm
    probe: term-vote
    set: {mode: storm, role: voter, bound: 4s}
    duration: 400ms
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
  - limit: block-write.store{mode=open} max < 2s
    level: fail
    why: >-
      A stalled write blocks its stream, so publishers time out and leaders are lost. The
      connections and Raft groups behind the stream wait too. At 2 s nats-server itself
      logs "Readloop processing time" and "Internal subscription took too long"
      (readLoopReport in client.go).
  - limit: canary.write max < 2s
    level: fail
    why: >-
      Every stream and Raft log on the volume stalls, so publishers time out and leaders
      are lost. A small durable write is in flight whenever no other step is measuring.
      nats-server itself logs a warning at 2 s (readLoopReport in client.go).
  - limit: fsync.fdatasync{step=fsync} p50 < 150ms
    level: fail
    why: >-
      Leader transfers time out, and streams reject messages until they have a new leader.
      By default messages do not wait for fsync, but a new leader does, several times per
      Raft group. With 200 ms per fsync, leaders failed to move to a real server within 15
      s in five of eight runs; with 100 ms they always moved, in up to 10 s.
  - limit: fsync.fdatasync{pattern=append} max < 2s
    level: fail
    why: >-
      A stalled fsync blocks its stream or Raft log, and publishing stops until it
      returns. In a three-node cluster, one 3 s fsync blocked the readloop, subscriptions
      and publishing for 3 s. nats-server itself logs a warning at 2 s (readLoopReport in
      client.go).
  - limit: block-write{step=block-write-max} rate > 1000/s
    level: fail
    why: >-
      The volume cannot sustain the message rate, so queues fill and publishers get
      errors. Publishers wait at first; then nats-server drops messages from its ingest
      queue (at 100,000 messages or 128 MB). The threshold is the workload's message rate.
  - limit: fsync.throughput value > 10MB/s
    level: fail
    why: >-
      Writeback blocks fsync for seconds, so publishers time out and streams can lose
      quorum. Each message is written twice, to the Raft log and to the stream: 1,000
      msg/s of 1 KiB make the leader write 2.25 MB/s (raft-propose.written). The kernel
      buffers up to 30 s of writes, and an fsync during writeback waits for all of them.
      In ten-minute runs of a real cluster, publishers waited up to 7.3 s at 10 MB/s, and
      a stream lost quorum at 4 MB/s. A one-minute run is too short to observe this
      directly.
  - limit: consumer-state.write{step=consumer-state} p50 < 200ms
    level: fail
    why: >-
      Consumer state writes exceed the volume's IOPS, and publishers wait for seconds
      behind them. An active consumer writes its state up to every 100 ms. On ext4 each is
      a disk write, and a journal commit waits in that queue several times. In a real
      cluster with 43 consumers, publishers waited up to 3.3 s at 100 IOPS, and 2.1 s at
      200 IOPS, where a state write takes just over 200 ms (one run each).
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
  - limit: consumer-state.write{step=consumer-state} p50 < 100ms
    level: warn
    why: >-
      Consumer state writes saturate the volume and delay all other I/O, including
      publishes. An active consumer writes its state up to every 100 ms. In a real cluster
      with 43 consumers, publishers waited up to 1.1 s at 300 IOPS (one run).
# Values that the report shows without a threshold.
figures:
  - figure: term-vote.groups_elected{step=election-storm} value
    title: Raft groups elected within {bound} (estimate)
    asked: raft-groups
  - figure: fsync.fdatasync{step=fsync} p99
    title: fsync p99
  - figure: fsync.fdatasync{step=fsync} rate
    title: fsync rate, one writer
