# The default profile.
name: raft
version: 2
description: >-
  Runs 4 replicated streams at 1,000 msg/s with 43 consumers for 40 s, then an election
  storm and a restart under that load, and a real three-server cluster. It fails on what
  breaks nats-server and warns where a healthy volume does better. About 80 s.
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
expected-duration: 78s
max-duration: 5m
rounds: 1
steps:
  # Small durable writes alongside all other steps, to detect stalls.
  - name: canary
    probe: canary
    background: true
  # etcd's fio recipe for a log device: one writer, 2300 bytes, fdatasync. The rate is
  # limited, so that slow periods keep their share of the samples.
  - name: fsync
    probe: fsync
    set: {size: 2300B, concurrency: 1, pattern: append, writes-per-second: 200}
    duration: 1.6s
    warmup: 50ms
    rounds: 5 # the minimum for a significance test between two runs
  # Checks that directory fsync reaches the disk. It has no threshold, but can warn.
  - name: dir-sync
    probe: dir-sync
    duration: 200ms
  # Small direct writes that saturate the volume.
  - name: write-iops
    probe: write-iops
    duration: 400ms
    warmup: 150ms
    rounds: 5
  # Write throughput, which writeback, syncs and catch-ups share.
  - name: fsync-sequential
    probe: fsync
    set: {size: 1MiB, pattern: sequential}
    duration: 1s
    rounds: 5
  # lastChecksum of an encrypted block, which reads and decrypts the whole block.
  - name: last-checksum
    probe: last-checksum
    set: {cipher: chacha, block-size: 2MiB, concurrency: 1}
    duration: 3s
  # WriteFullState of one stream with no other load.
  - name: full-state-alone
    probe: full-state
    set: {mode: alone, streams: 1, concurrency: 1, message-size: 1KiB, dirty: 0B, max-bytes: 8MiB}
    duration: 400ms
  # The workload itself. It outlasts the 30 s after which the kernel writes back dirty
  # pages, and includes one periodic sync.
  - name: workload
    probe: workload
    duration: 40s
  # An election storm and a restart while the workload runs.
  - name: failover
    probe: failover
    duration: 1s
  # Three real servers. The leader stores on this volume, and the followers in memory.
  - name: cluster
    probe: cluster
    set: {placement: leader}
    duration: 6s
    warmup: 300ms
thresholds:
  # Exceeding these breaks nats-server.
  - threshold: workload.backlog value < 250ms
    level: fail
    rationale: >-
      The volume does not keep up with the workload, so queues grow until publishers time
      out. The value is the smallest backlog towards the end of the run, so a stall that
      drains does not count. In 40 s, a shortfall of 1% reaches the threshold.
  - threshold: write-iops value > 1x
    when: sync=default
    level: fail
    rationale: >-
      Writes queue at the volume's IOPS limit, so acks are slow and a failover takes too
      long. An active consumer writes its state up to every 100 ms. Real clusters on
      saturated volumes missed their failover in 7 of 8 runs, even where they had survived
      the steady load.
  - threshold: fsync.throughput value > 1x
    level: fail
    rationale: >-
      Writeback blocks fsync for seconds, so publishers time out and streams can lose
      quorum. Each message is written twice, to the Raft log and to the stream. The kernel
      buffers up to 30 s of writes, and an fsync during writeback waits for all of them, so
      the demand is 4.5 times the rate of buffered writes. Three real workloads at 0.9 to
      1.2 times this line all had stalls of about 2 s or more.
  - threshold: canary.write max < 2s
    level: fail
    rationale: >-
      Every stream and Raft log on the volume stalls, so publishers time out and leaders
      are lost. In a three-node cluster, one 3 s fsync blocked publishing for 3 s.
      nats-server itself logs a warning at 2 s (readLoopReport in client.go).
  - threshold: failover.election max < 4s
    level: fail
    rationale: >-
      After a server fails, elections time out and streams have no leader. Every Raft group
      must persist its term and vote before it can elect a leader. A group that takes over
      4 s starts a new election and must persist the next term too. 4 s is nats-server's
      shortest election timeout (minElectionTimeout in raft.go).
  - threshold: failover.restart max < 10s
    level: fail
    rationale: >-
      Restarts leave streams without a spare replica for so long that a second failure
      stops them. A restarting server reads the state of every stream and consumer, and
      the whole last block of each encrypted stream. It then starts the Raft groups in
      sequence, each with several reads and a durable write. A Raft leader considers its
      quorum lost after 10 s (lostQuorumInterval in raft.go).
  - threshold: failover.crash_recovery value < 15m
    when: stored>0
    level: fail
    rationale: >-
      After a crash, Kubernetes kills the server before it has recovered, again and again.
      A server whose state file is outdated reads every block before it is ready. The
      startup probe of the NATS Helm chart waits for 15 minutes.
  - threshold: fsync.fdatasync{step=fsync} p50 < 150ms
    level: fail
    rationale: >-
      Leader transfers time out, and streams reject messages until they have a new leader.
      By default messages do not wait for fsync, but a new leader does, several times per
      Raft group. With 200 ms per fsync, leaders failed to move to a real server within 15
      s in five of eight runs; with 100 ms they always moved, in up to 10 s.
  - threshold: fsync.fdatasync{step=fsync} p99 < 10ms
    when: sync=always
    level: fail
    rationale: >-
      Every publish is slow, because with sync_interval: always each message waits for
      fsync on a majority of servers. etcd, which works the same way, requires fdatasync
      under 10 ms at p99.
  - threshold: workload.store p99 < 100ms
    when: sync=always
    level: fail
    rationale: >-
      Publishers wait for acks and replicas lag, because every message waits for fsync.
      A real ack also waits for a follower's fsync: where this p99 was 295 ms, a real
      cluster's acks took up to 2.5 s, and where it was 129 ms, up to 0.6 s (one run each).
  - threshold: cluster.max_rate value > 1x
    when: sync=always
    level: fail
    rationale: >-
      Real servers cannot sustain the message rate, so queues fill and publishers get
      errors. Publishers wait at first; then nats-server drops messages from its ingest
      queue (at 100,000 messages or 128 MB). The threshold is the workload's message rate.
  - threshold: cluster.ack max < 2s
    level: fail
    rationale: >-
      Publishes to real servers fail, or stall for seconds and risk client timeouts. A
      rejected or unanswered publish exceeds the threshold, and so does a cluster that cannot
      elect its leaders. nats-server itself logs a warning at 2 s (readLoopReport in
      client.go).
  - threshold: cluster.leaders_lost value <= 0
    level: fail
    rationale: >-
      Streams lose their leader under normal load and reject publishes until a new one is
      elected. No server was killed, so the volume caused each election: its server missed
      the one-second heartbeats for 4 s or more.
  # A healthy volume passes these.
  - threshold: fsync.throughput value > 3.5x
    level: warn
    rationale: >-
      Publishers pause for a second or more when the kernel writes back dirty pages. At this
      headroom, 30 s of buffered writes take just under 2 s. Publishers of a real cluster
      waited up to 1.9 s at 3.6× (one run).
  - threshold: workload.store max < 2s
    level: warn
    rationale: >-
      A stalled write blocks its stream, so publishers risk timeouts. nats-server itself
      logs a warning at 2 s (readLoopReport in client.go). It only warns, because the
      maximum of one run varies twofold or more.
  - threshold: failover.restart max < 5s
    level: warn
    rationale: >-
      Slow restarts extend the time in which streams have no spare replica. The threshold
      is half of the 10 s for a failure. It corresponds to several hundred reads of 10 ms each,
      as on a hard disk.
  - threshold: failover.crash_recovery value < 5m
    when: stored>0
    level: warn
    rationale: >-
      After a crash, streams have no spare replica for minutes. A server whose state file
      is outdated reads every block before it is ready. The threshold is a third of the
      15 minutes for a failure.
  - threshold: fsync.fdatasync{step=fsync} p99 < 10ms
    when: sync=default
    level: warn
    rationale: >-
      Elections, snapshots and periodic syncs are slow, especially with a small
      max_concurrent_io. etcd recommends fdatasync under 10 ms at p99 for a Raft log. It
      only warns, because messages wait for fsync only with sync_interval: always.
  - threshold: cluster.max_rate value > 2x
    when: sync=always
    level: warn
    rationale: >-
      Ack latency rises steeply as the load nears the volume's fsync rate. The followers of
      the test cluster store in memory. On volumes like this one, each message would also
      wait for a follower's fsync, which halves the rate.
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
  - metric: fsync.fdatasync{step=fsync} p99
    title: fsync p99
  - metric: fsync.throughput{step=fsync-sequential} value
    title: Write throughput
  - metric: failover.restart max
    title: Restart time under load
  - metric: cluster.ack p99
    title: Publish ack p99
  - metric: cluster.lag value
    title: Replica lag in entries
  - metric: cluster.pending value
    title: Pending append entries
  - metric: cluster.readloop value
    title: Max readloop time
  - metric: cluster.meta_snapshot max
    title: Max meta snapshot time
