# The most important steps of raft, in short rounds.
name: quick
version: 1
description: >-
  A screening test of 20 s: the workload of raft with its filestore and election
  thresholds, in short rounds. It runs no cluster and no restart, and can miss infrequent
  stalls.
extends: raft
expected-duration: 18s
max-duration: 34s
rounds: 3
remove:
  steps:
    - '*'
  thresholds:
    - recovery.restart{*
    - raft-*
    - block-sync.store_outside_sync p99
    - full-state.during max
  key-metrics:
    - raft-propose.ack{step=raft-propose} p99
    - recovery.restart{step=recovery} max
steps:
  # Small durable writes alongside all other steps, to detect stalls between measurements.
  - name: canary
    probe: canary
    background: true
  # etcd's fio recipe for a log device: one writer, 2300 bytes, fdatasync.
  - name: fsync
    probe: fsync
    set: {size: 2300B, concurrency: 1, pattern: append}
    duration: 400ms
    warmup: 50ms
  # Checks that directory fsync reaches the disk. It has no threshold, but can warn.
  - name: dir-sync
    probe: dir-sync
    duration: 100ms
    rounds: 1
  # Write throughput, which syncs, catch-ups and snapshots share.
  - name: fsync-sequential
    probe: fsync
    set: {size: 1MiB, pattern: sequential}
    duration: 500ms
  # Small direct writes that saturate the volume.
  - name: write-iops
    probe: write-iops
    duration: 500ms
    warmup: 150ms
  # Block write latency at the workload rate (open loop).
  - name: block-write
    probe: block-write
    set: {mode: open}
    duration: 750ms # no warm-up, which would use up all messages at a low rate
  # lastChecksum of an encrypted block, which reads and decrypts the whole block.
  - name: last-checksum
    probe: last-checksum
    set: {cipher: chacha, block-size: 2MiB, concurrency: 1}
    duration: 700ms
  # WriteFullState of one stream with no other load.
  - name: full-state-alone
    probe: full-state
    set: {mode: alone, streams: 1, concurrency: 1, message-size: 1KiB, dirty: 0B, max-bytes: 8MiB}
    duration: 150ms
  # Maximum rate of messages that wait for an fsync (closed loop).
  - name: block-write-max
    when: sync=always
    probe: block-write
    set: {mode: closed, max-bytes: 4MiB}
    duration: 600ms
    warmup: 100ms
  # Maximum store rate with one fsync per message, as when a follower is slower than the
  # leader.
  - name: block-write-alone
    when: sync=always
    probe: block-write
    set: {mode: closed, fsyncs: own, max-bytes: 4MiB}
    duration: 300ms
    warmup: 50ms
  # Write stalls while nats-server syncs its dirty blocks.
  - name: block-sync
    probe: block-sync
    duration: 700ms
    warmup: 50ms
  # Recovery after a crash, which reads every block. It is extrapolated to the stored bytes.
  - name: crash-recovery
    when: stored>0
    probe: recovery
    set: {scope: stores, state: killed, cache: cold, streams: 1, stored: 64MiB, timeout: 30s}
    duration: 1ms
    rounds: 1
  # All Raft groups vote at once, as after a restart or a network partition.
  - name: election-storm
    probe: term-vote
    set: {mode: storm, role: voter, storm-timeout: 4s}
    duration: 400ms
