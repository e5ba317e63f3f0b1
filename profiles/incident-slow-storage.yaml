# The workload of an outage on slow storage (docs/outage-slow-storage.md).
name: incident-slow-storage
version: 4
description: >-
  Runs the workload of a real outage, in which WriteFullState took 66 s and a meta snapshot
  61 s: 4 encrypted streams with 43 consumers behind an I/O semaphore of 4. The message rate
  and size are those of raft. About 95 s.
extends: raft
workload:
  streams: 4
  consumers: 43
  cipher: chacha
  io-semaphore: 4 # that server's default was 4 to 16, by its CPU count
expected-duration: 95s
max-duration: 10m
steps:
  - {name: canary, probe: canary, background: true}
  - {name: fsync, probe: fsync, duration: 1.6s, warmup: 50ms, rounds: 5,
     set: {concurrency: 1, pattern: append, size: 2300B, writes-per-second: 200}}
  - {name: dir-sync, probe: dir-sync, duration: 200ms}
  - {name: write-iops, probe: write-iops, duration: 400ms, warmup: 150ms, rounds: 5}
  - {name: fsync-sequential, probe: fsync, duration: 1s, rounds: 5,
     set: {pattern: sequential, size: 1MiB}}
  # lastChecksum of all 4 streams at once.
  - {name: last-checksum, probe: last-checksum, duration: 3s,
     set: {block-size: 2MiB, cipher: chacha, concurrency: 4}}
  - {name: full-state-alone, probe: full-state, duration: 400ms,
     set: {concurrency: 1, dirty: 0B, max-bytes: 8MiB, message-size: 1KiB, mode: alone, streams: 1}}
  - {name: workload, probe: workload, duration: 40s}
  # The Raft groups of all streams and consumers vote at once.
  - {name: failover, probe: failover, duration: 1s}
  # WriteFullState of streams with many blocks, during a periodic sync.
  - {name: full-state, probe: full-state, duration: 1s, rounds: 3,
     set: {block-size: 64KiB, blocks: 200, deletes: 500, dirty: 256KiB, mode: sync, subjects: 1000}}
  # Real servers under a reduced load, for the meta snapshot and the replica lag.
  - {name: cluster, probe: cluster, duration: 20s, warmup: 300ms}
  # A state file as small as the one of the outage: one block, no subjects, no encryption.
  - {name: full-state-outage, probe: full-state, duration: 700ms, rounds: 3,
     set: {blocks: 1, cipher: none, dirty: 1MiB, mode: sync, subjects: 0}}
thresholds:
  - fail: meta_snapshot.max < 2s
    why: >-
      Streams and consumers cannot be created, moved or deleted during a slow meta snapshot.
      nats-server warns at 2 s (jetstream_cluster.go).
  - warn: readloop_pause < 100ms
    why: >-
      A blocked readloop delays every client and Raft group on that connection. On a healthy
      server nothing blocks one for more than 100 ms.
  - warn: replica_lag < 100
    why: >-
      The replica on this volume falls behind the leader. A healthy cluster lags by fewer
      than 100 entries at up to 10,000 msg/s.
  - warn: write_full_state_sync_small.max < 200ms
    why: >-
      Stream writes stall while WriteFullState waits for the locks that a periodic sync
      holds. On a healthy server the call alone takes under 100 ms. In the outage it took 66
      s for 73 bytes.
  - warn: last_checksum_disk.p90 < 100ms
    why: >-
      Slow block reads delay restarts and WriteFullState for encrypted streams. On a healthy
      server the whole WriteFullState call takes under 100 ms, so the disk time of this read
      must be lower.
  - warn: write_full_state_sync_blocks.max < 200ms
    why: >-
      Stream writes stall while WriteFullState waits for the locks that a periodic sync
      holds. On a healthy server the call alone takes under 100 ms. In the outage it took 66
      s.
