# A steady load for one hour, or for --duration.
name: soak
version: 1
description: >-
  Finds what a short run misses: exhausted burst credits, nightly backups, hourly stalls,
  thermal throttling. It stores 1,000 msg/s with the fsync and election rates of a live
  server for one to six hours (--duration 6h), and reports what changed and when. Ctrl-C
  ends it with the verdict so far.
extends: quick
expected-duration: null
max-duration: 1h
soak: true # one round of the steps per minute until max-duration
rounds: 60
remove:
  steps:
    - '*'
  thresholds:
    - canary.write max
    - fsync.fdatasync{step=fsync} p50
    - fsync.throughput value
    - write-iops value
    - recovery.*
    - block-write{step=block-write-max} rate
    - fsync.fdatasync{step=fsync} p99
    - block-write.store{mode=open} p99
    - block-write{step=block-write-alone} rate
  key-metrics:
    - '*'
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
    set: {mode: storm, role: voter, storm-timeout: 4s}
    duration: 600ms
    rounds: 6
thresholds:
  - threshold: fsync.fdatasync{pattern=append} max < 2s # inherited; sets the order
    level: fail
  - threshold: block-sync.store_outside_sync p99 < 10ms
    level: fail
    rationale: >-
      Publishers wait and replicas lag all the time, not only during syncs. A stream
      stores messages in sequence, so proposals queue behind a slow write. The threshold
      is etcd's for a commit to its Raft log: 10 ms at p99.
  - threshold: block-write.store{mode=open} max < 2s # inherited; sets the order
    level: fail
  - threshold: fsync.fdatasync{step=fsync} p99 < 10ms
    level: warn
    rationale: >-
      Elections, snapshots and periodic syncs are slow, especially with a small
      max_concurrent_io. etcd recommends fdatasync under 10 ms at p99 for a Raft log. It
      only warns, because messages wait for fsync only with sync_interval: always.
key-metrics:
  - metric: block-sync.store_outside_sync p99
    title: Block write p99
  - metric: block-sync.stall max
    title: Max write stall during sync
  - metric: fsync.fdatasync p50
    title: fsync p50
  - metric: fsync.fdatasync p99
    title: fsync p99
  - metric: term-vote.election max
    title: Max election time
