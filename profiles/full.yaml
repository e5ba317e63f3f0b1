# The steps and thresholds of raft, and each operation on its own.
name: full
version: 3
description: >-
  The steps and thresholds of raft with 2 minutes of the workload, and in addition large
  state files, restarts after a kill, encrypted and compressed stores, and a failover in a
  real three-server cluster. About 6 minutes.
extends: raft
expected-duration: 6m
max-duration: 12m
steps:
  - {name: canary, probe: canary, background: true}
  - {name: fsync, probe: fsync, duration: 1.6s, warmup: 50ms, rounds: 5,
     set: {concurrency: 1, pattern: append, size: 2300B, writes-per-second: 200}}
  - {name: dir-sync, probe: dir-sync, duration: 200ms}
  - {name: write-iops, probe: write-iops, duration: 400ms, warmup: 150ms, rounds: 5}
  - {name: fsync-sequential, probe: fsync, duration: 1s, rounds: 5,
     set: {pattern: sequential, size: 1MiB}}
  - {name: last-checksum, probe: last-checksum, duration: 3s,
     set: {block-size: 2MiB, cipher: chacha, concurrency: 1}}
  - {name: full-state-alone, probe: full-state, duration: 400ms,
     set: {concurrency: 1, dirty: 0B, max-bytes: 8MiB, message-size: 1KiB, mode: alone, streams: 1}}
  - {name: workload, probe: workload, duration: 2m}
  - {name: failover, probe: failover, duration: 1s}
  - {name: cluster, probe: cluster, duration: 20s, warmup: 300ms,
     set: {placement: leader}}
  # Shows whether concurrent fsyncs share a journal commit.
  - {name: fsync-parallel, probe: fsync, duration: 400ms, rounds: 3,
     set: {concurrency: 4, pattern: append, size: 4KiB}}
  # Maximum store rate (closed loop).
  - {name: block-write-max, probe: block-write, duration: 400ms, warmup: 100ms, rounds: 3,
     set: {mode: closed}}
  # Messages of nats-server's default max_payload.
  - {name: block-write-large, probe: block-write, duration: 400ms, warmup: 50ms, rounds: 2, informative: true,
     set: {message-size: 1MiB, mode: closed}}
  # WriteFullState with many blocks, subjects and interior deletes.
  - {name: full-state-large, probe: full-state, duration: 300ms, rounds: 3,
     set: {block-size: 64KiB, blocks: 64, deletes: 1000, mode: alone, subjects: 5000}}
  # The state file of the outage, where 71 to 73 bytes took a minute: one block, no
  # subjects.
  - {name: full-state-outage, probe: full-state, duration: 700ms, rounds: 3,
     set: {blocks: 1, cipher: none, dirty: 1MiB, mode: sync, subjects: 0}}
  # lastChecksum by block size and cipher. Without encryption it reads only 8 bytes.
  - {name: last-checksum-variants, probe: last-checksum, duration: 300ms, rounds: 3,
     set: {block-size: "2MiB,4MiB,8MiB", cipher: "none,chacha", concurrency: 4}}
  # Recovery of the stream stores alone, after a clean shutdown and after a kill.
  - {name: recovery-stores, probe: recovery, duration: 100ms, rounds: 3,
     set: {cache: cold, cipher: "none,chacha", scope: stores, state: "clean,killed"}}
  # After a kill the server reads every block. Compressed blocks are smaller.
  - {name: recovery-killed, probe: recovery, duration: 100ms, rounds: 3,
     set: {cache: cold, cipher: "none,chacha", compression: "none,s2", state: killed, stored: 10MiB}}
  # Recovery of a stream with many interior deletes, such as an old work queue.
  - {name: recovery-deletes, probe: recovery, duration: 100ms, rounds: 2, informative: true,
     set: {cache: cold, deletes: 100000, message-size: 64B, scope: stores, state: "clean,killed", streams: 1}}
  # Failover after a leader steps down or is killed.
  - {name: raft-election, probe: raft-election, duration: 1s, rounds: 2,
     set: {placement: leader}}
  # Sequential durable writes of Raft term and vote.
  - {name: vote-write, probe: vote-write, duration: 300ms, rounds: 3}
thresholds:
  - fail: recovery.max < 10s
    why: >-
      Restarts after a kill leave streams without a spare replica for so long that a second
      failure stops them. A Raft leader considers its quorum lost after 10 s
      (lostQuorumInterval in raft.go).
  - fail: restart_lost_messages <= 0
    why: >-
      Acknowledged messages are lost in a restart. Killing a server leaves the page cache
      intact, so the volume returned different data than was written.
  - fail: meta_snapshot.max < 2s
    why: >-
      Streams and consumers cannot be created, moved or deleted during a slow meta snapshot.
      nats-server warns at 2 s (jetstream_cluster.go).
  - fail: leaders_lost_election <= 0
    why: >-
      Streams lose their leader without a server failure and reject publishes until a new
      one is elected. No server had been killed yet, so the volume caused each election.
  - fail: failover.max < 27s
    why: >-
      After a server fails, elections time out repeatedly and streams have no leader.
      Followers detect the failure in 4 to 9 s (maxElectionTimeout in raft.go); after three
      times 9 s, two elections have failed.
  - warn: readloop_pause < 100ms
    why: >-
      A blocked readloop delays every client and Raft group on that connection. On a healthy
      server nothing blocks one for more than 100 ms.
  - warn: replica_lag < 100
    why: >-
      The replica on this volume falls behind the leader. A healthy cluster lags by fewer
      than 100 entries at up to 10,000 msg/s.
  - warn: stepdown.max < 4s
    why: >-
      A leader step-down falls back to a full election, leaving the stream without a leader
      for seconds. 4 s is the shortest election timeout (minElectionTimeout in raft.go).
  - warn: write_full_state_sync_small.max < 200ms
    why: >-
      Stream writes stall while WriteFullState waits for the locks that a periodic sync
      holds. On a healthy server the call alone takes under 100 ms. In one outage it took 66
      s for 73 bytes.
  - warn: last_checksum_disk.p90 < 100ms
    why: >-
      Slow block reads delay restarts and WriteFullState for encrypted streams. On a healthy
      server the whole WriteFullState call takes under 100 ms, so the disk time of this read
      must be lower.
