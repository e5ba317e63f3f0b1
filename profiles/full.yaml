# The thresholds of raft, with every probe.
name: full
version: 1
description: >-
  The workload and thresholds of raft with every probe: large state files, restarts after
  a kill, encrypted and compressed stores, mixed load, and snapshots and failover in a
  real three-server cluster. It also measures KV buckets and work queues, without
  thresholds. About 6 minutes.
extends: raft
expected-duration: 345s
max-duration: 8m
rounds: 5
steps:
  - name: fsync # inherited; sets the order
  # Shows whether concurrent fsyncs share a journal commit.
  - name: fsync-parallel
    probe: fsync
    set: {size: 4KiB, concurrency: 4, pattern: append}
    duration: 400ms
    rounds: 3
  # Maximum store rate (closed loop).
  - name: block-write-max
    when: sync=default
    probe: block-write
    set: {mode: closed}
    duration: 400ms
    warmup: 100ms
  - name: recovery # inherited; sets the order
  - name: full-state-alone # inherited; sets the order
  # WriteFullState with many blocks, subjects and interior deletes.
  - name: full-state-large
    probe: full-state
    set: {mode: alone, blocks: 64, block-size: 64KiB, subjects: 5000, deletes: 1000}
    duration: 300ms
    rounds: 3
  # The state file of the outage, where 71 to 73 bytes took a minute: one block, no
  # subjects.
  - name: full-state-outage
    probe: full-state
    set: {mode: sync, blocks: 1, subjects: 0, dirty: 1MiB, cipher: none}
    duration: 700ms
    rounds: 3
  - name: last-checksum # inherited; sets the order
  # lastChecksum by block size and cipher. Without encryption it reads only 8 bytes.
  - name: last-checksum-variants
    probe: last-checksum
    set: {block-size: "2MiB,4MiB,8MiB", cipher: "none,chacha", concurrency: 4}
    duration: 300ms
    rounds: 3
  # Recovery of the stream stores alone, after a clean shutdown and after a kill.
  - name: recovery-stores
    probe: recovery
    set: {scope: stores, state: "clean,killed", cache: cold, cipher: "none,chacha"}
    duration: 100ms
    rounds: 3
  # After a kill the server reads every block. Compressed blocks are smaller.
  - name: recovery-killed
    probe: recovery
    set: {state: killed, cache: cold, stored: 10MiB, cipher: "none,chacha", compression: "none,s2"}
    duration: 100ms
    rounds: 3
  # Consumer state writes while messages are stored.
  - name: consumer-state
    probe: consumer-state
    duration: 1s
    warmup: 400ms
    rounds: 3
  # Consumer state writes with sync_interval: always.
  - name: consumer-state-always
    probe: consumer-state
    set: {sync: always}
    duration: 1s
    warmup: 50ms
    rounds: 3
  # All server I/O at once, and each part on its own.
  - name: mixed
    probe: mixed
    duration: 3s
    warmup: 50ms
    rounds: 3
  # Informative steps measure other workloads and do not affect the verdict. In a work
  # queue, each ack removes a message.
  - name: block-write-work-queue
    probe: block-write
    set: {mode: open, work-queue: 1000}
    duration: 700ms
    warmup: 50ms
    rounds: 2
    informative: true
  # The sync of a work queue also compacts half-empty blocks.
  - name: block-sync-work-queue
    probe: block-sync
    set: {work-queue: 1000}
    duration: 700ms
    warmup: 50ms
    rounds: 2
    informative: true
  # A KV bucket with a history of 4, without and with a TTL.
  - name: block-write-bucket
    probe: block-write
    set: {mode: open, streams: 1, message-size: 128B, keys: 20000, history: 4, purge-every: 100, ttl: "0s,500ms"}
    duration: 1s
    warmup: 50ms
    rounds: 2
    informative: true
  # Messages of nats-server's default max_payload.
  - name: block-write-large
    probe: block-write
    set: {mode: closed, message-size: 1MiB}
    duration: 400ms
    warmup: 50ms
    rounds: 2
    informative: true
  # Ten times the rate for one second, then the backlog in the next.
  - name: block-write-bursts
    probe: block-write
    set: {mode: open, burst: 10}
    duration: 2s
    rounds: 2
    informative: true
  # Consumer states of several megabytes, from many unacknowledged messages.
  - name: consumer-state-large
    probe: consumer-state
    set: {consumers: 2, pending: 200000}
    duration: 1s
    warmup: 50ms
    rounds: 2
    informative: true
  # Recovery of a stream with many interior deletes, such as an old work queue.
  - name: recovery-deletes
    probe: recovery
    set: {scope: stores, state: "clean,killed", cache: cold, streams: 1, message-size: 64B, deletes: 100000}
    duration: 100ms
    rounds: 2
    informative: true
  # Recovery of many small streams.
  - name: recovery-streams
    probe: recovery
    set: {scope: stores, state: clean, cache: cold, streams: 1000, stored: 16KiB}
    duration: 100ms
    rounds: 2
    informative: true
  - name: raft-propose # inherited; sets the order
  # Maximum publish rate of that cluster (closed loop).
  - name: raft-propose-max
    probe: raft-propose
    set: {mode: closed, placement: leader}
    duration: 2s
    warmup: 300ms
    rounds: 2
  # Replica lag under load.
  - name: raft-lag
    probe: raft-lag
    set: {placement: leader}
    duration: 4s
    warmup: 300ms
    rounds: 2
  - name: raft-stall
    duration: 5s
    rounds: 2
  # Snapshots of the meta group.
  - name: meta-snapshot
    probe: meta-snapshot
    set: {placement: leader}
    duration: 3s
    rounds: 2
  # Failover after a leader steps down or is killed.
  - name: raft-election
    probe: raft-election
    set: {placement: leader}
    duration: 1s
    rounds: 2
  # Sequential durable writes of Raft term and vote.
  - name: term-vote
    probe: term-vote
    set: {mode: write}
    duration: 300ms
  - name: election-storm # inherited; sets the order
  # The same for a candidate on 2.12.4 or older: one write per group instead of two.
  - name: election-storm-candidate
    probe: term-vote
    set: {mode: storm, role: candidate, storm-timeout: 4s}
    duration: 600ms
thresholds:
  - threshold: recovery.restart{step=recovery*} max < 10s # inherited; sets the order
    level: fail
  - threshold: recovery.lost_messages value <= 0
    level: fail
    rationale: >-
      Acknowledged messages are lost in a restart. The volume returned different data than
      was written, and replication cannot repair that if all replicas use such volumes.
      Killing a server leaves the page cache intact, so even unsynced messages must
      survive.
  - threshold: mixed.store max < 2s
    level: fail
    rationale: >-
      Under full server load a write stalls its stream, so publishers time out and leaders
      are lost. nats-server itself logs a warning at 2 s (readLoopReport in client.go).
  - threshold: raft-stall.leaders_lost value <= 0 # inherited; sets the order
    level: fail
  - threshold: raft-propose{step=raft-propose-max} rate > 1x
    level: fail
    rationale: >-
      The cluster cannot sustain the message rate, so queues fill and publishers get
      errors. The threshold is the workload's message rate.
  - threshold: meta-snapshot.total max < 2s
    level: fail
    rationale: >-
      Streams and consumers cannot be created, moved or deleted during a slow meta
      snapshot. At 2 s nats-server itself logs "Metalayer async snapshot took"
      (jetstream_cluster.go).
  - threshold: raft-election.leaders_lost value <= 0
    level: fail
    rationale: >-
      Streams lose their leader without a server failure and reject publishes until a new
      one is elected. No server had been killed yet, so the volume caused each election.
  - threshold: raft-election.killed max < 27s
    level: fail
    rationale: >-
      After a server fails, elections time out repeatedly and streams have no leader. With
      one server down, every election needs the vote of the server on this volume.
      Followers detect the failure in 4 to 9 s (maxElectionTimeout in raft.go); after
      three times 9 s, two elections have failed.
  - threshold: raft-stall.readloop value < 100ms # inherited; sets the order
    level: warn
  - threshold: raft-lag.lag value < 100
    level: warn
    rationale: >-
      The replica on this volume falls behind the leader. A healthy three-node cluster
      lags by fewer than 100 entries. That is 10 ms at 10,000 msg/s, so the threshold
      applies up to that rate.
  - threshold: meta-snapshot.total p50 < 10ms
    level: warn
    rationale: >-
      Meta snapshots delay the creation and deletion of streams and consumers. With 4
      streams and 43 consumers, a healthy server takes under 10 ms. Most of any excess is
      disk time: see meta-snapshot.install.
  - threshold: raft-election.stepped_down max < 4s
    level: warn
    rationale: >-
      A leader step-down falls back to a full election, leaving the stream without a
      leader for seconds. A transfer normally takes a few hundred milliseconds. 4 s is the
      shortest election timeout (minElectionTimeout in raft.go).
  - threshold: full-state.during max < 100ms # inherited; sets the order
    when: fail-on=warn
    level: warn
  - threshold: last-checksum.disk{block-size=2MiB,cipher=chacha,step=last-checksum-variants} p90 < 100ms
    level: warn
    rationale: >-
      Slow block reads delay restarts and WriteFullState for encrypted streams.
      nats-server reads a whole encrypted block to get its last checksum. On a healthy
      server the whole WriteFullState call takes under 100 ms, so the disk time of this
      read (cold minus warm page cache) must be lower.
  - threshold: consumer-state.store{sync=default} p99 < 10ms
    level: warn
    rationale: >-
      Consumer state writes slow down message writes, so publishers wait and replicas lag.
      Their small files and renames share the disk and the I/O semaphore with the streams.
      The threshold is etcd's for a commit to its Raft log: 10 ms at p99.
  - threshold: mixed.state max < 100ms
    level: warn
    rationale: >-
      Under full server load, stream writes stall behind WriteFullState. On a healthy
      server the call takes under 100 ms.
