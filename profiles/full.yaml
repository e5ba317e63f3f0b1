# The steps and thresholds of raft, and each operation on its own.
name: full
version: 2
description: >-
  The steps and thresholds of raft with 2 minutes of the workload, and in addition large
  state files, restarts after a kill, encrypted and compressed stores, and a failover in a
  real three-server cluster. About 6 minutes.
extends: raft
expected-duration: 6m
max-duration: 12m
steps:
  - {name: workload, duration: 2m}
  - {name: cluster, duration: 20s}
  # Shows whether concurrent fsyncs share a journal commit.
  - name: fsync-parallel
    probe: fsync
    set: {size: 4KiB, concurrency: 4, pattern: append}
    duration: 400ms
    rounds: 3
  # Maximum store rate (closed loop).
  - name: block-write-max
    probe: block-write
    set: {mode: closed}
    duration: 400ms
    warmup: 100ms
    rounds: 3
  # Messages of nats-server's default max_payload.
  - name: block-write-large
    probe: block-write
    set: {mode: closed, message-size: 1MiB}
    duration: 400ms
    warmup: 50ms
    rounds: 2
    informative: true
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
  # Recovery of a stream with many interior deletes, such as an old work queue.
  - name: recovery-deletes
    probe: recovery
    set: {scope: stores, state: "clean,killed", cache: cold, streams: 1, message-size: 64B, deletes: 100000}
    duration: 100ms
    rounds: 2
    informative: true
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
    rounds: 3
thresholds:
  - threshold: recovery.restart max < 10s
    level: fail
    rationale: >-
      Restarts after a kill leave streams without a spare replica for so long that a second
      failure stops them. A Raft leader considers its quorum lost after 10 s
      (lostQuorumInterval in raft.go).
  - threshold: recovery.lost_messages value <= 0
    level: fail
    rationale: >-
      Acknowledged messages are lost in a restart. The volume returned different data than
      was written, and replication cannot repair that if all replicas use such volumes.
      Killing a server leaves the page cache intact, so even unsynced messages must
      survive.
  - threshold: cluster.meta_snapshot max < 2s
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
  - threshold: cluster.readloop value < 100ms
    level: warn
    rationale: >-
      A blocked readloop delays every client and Raft group on that connection. On a
      healthy server nothing blocks a readloop for more than 100 ms. nats-server itself
      logs a warning at 2 s (readLoopReport in client.go).
  - threshold: cluster.lag value < 100
    level: warn
    rationale: >-
      The replica on this volume falls behind the leader. A healthy three-node cluster
      lags by fewer than 100 entries. That is 10 ms at 10,000 msg/s, so the threshold
      applies up to that rate.
  - threshold: raft-election.stepped_down max < 4s
    level: warn
    rationale: >-
      A leader step-down falls back to a full election, leaving the stream without a
      leader for seconds. A transfer normally takes a few hundred milliseconds. 4 s is the
      shortest election timeout (minElectionTimeout in raft.go).
  - threshold: full-state.during max < 200ms
    level: warn
    rationale: >-
      Stream writes stall while WriteFullState waits for the locks that a periodic sync
      holds. nats-server writes the state of each stream every 2 to 2.5 minutes. On a
      healthy server the call takes under 100 ms; here it also waits for the sync. In one
      outage it took 66 s for 73 bytes.
  - threshold: last-checksum.disk{block-size=2MiB,cipher=chacha,step=last-checksum-variants} p90 < 100ms
    level: warn
    rationale: >-
      Slow block reads delay restarts and WriteFullState for encrypted streams.
      nats-server reads a whole encrypted block to get its last checksum. On a healthy
      server the whole WriteFullState call takes under 100 ms, so the disk time of this
      read (cold minus warm page cache) must be lower.
