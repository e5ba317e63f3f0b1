# Reproduces the catch-up of an outage.
name: incident-catchup
version: 1
description: >-
  Measures the time and memory that a new server needs to catch up. In one outage, a 9 GB
  stream with 41 consumers took 77 GB of memory. The stream is as large as the machine,
  the volume and the duration allow. About 6 minutes.
extends: quick
workload:
  streams: 1
  consumers: 41
expected-duration: 345s
max-duration: 375s
rounds: 3
remove:
  steps:
    - '*'
  thresholds:
    - term-vote.election max
    - block-sync.*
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
  # etcd's fio recipe for a log device: one writer, 2300 bytes, fdatasync.
  - name: fsync
    probe: fsync
    set: {size: 2300B, concurrency: 1, pattern: append}
    duration: 900ms
    warmup: 100ms
  # Block write latency at the workload rate (open loop).
  - name: block-write
    probe: block-write
    set: {mode: open}
    duration: 1.2s
    warmup: 100ms
  # lastChecksum of an encrypted block, which reads and decrypts the whole block.
  - name: last-checksum
    probe: last-checksum
    set: {cipher: chacha, block-size: 2MiB, concurrency: 1}
    duration: 1s
  # WriteFullState of one stream with no other load.
  - name: full-state-alone
    probe: full-state
    set: {mode: alone, streams: 1, concurrency: 1, message-size: 1KiB, dirty: 0B, max-bytes: 8MiB}
    duration: 300ms
  # A server rejoins with an empty store while the others serve clients.
  - name: catchup
    probe: catchup
    set: {cause: wipe, stream-size: 9GB, scale: fit}
    duration: 3s
    warmup: 500ms
thresholds:
  - threshold: catchup.missing value <= 0
    level: fail
    rationale: >-
      A server lacks acknowledged messages after catching up, and they are lost when its
      peers are replaced. An acknowledged message must be on a majority of servers, and on
      all of them after a catch-up.
  - threshold: catchup.peak value < 8GiB
    level: fail
    rationale: >-
      A server that exceeds its memory limit is killed and restarts the catch-up, possibly
      forever. 8 GiB is the starting size that the NATS documentation recommends for
      JetStream; set yours with --memory-limit.
  - threshold: catchup.current max < 2m
    level: fail
    rationale: >-
      The stream has no spare replica during a long catch-up, so a second failure loses
      quorum. 2 minutes is the probe's timeout; a stream of this size should
      need far less.
  - threshold: block-write.store{mode=open} max < 2s # inherited; sets the order
    level: fail
  - threshold: fsync.fdatasync{pattern=append} max < 2s # inherited; sets the order
    level: fail
  - threshold: catchup.ack max < 2s
    level: warn
    rationale: >-
      Publishes stall for seconds while a server catches up. nats-server itself logs a
      warning at 2 s (readLoopReport in client.go). It only warns, because three servers
      and all consumers share the CPUs in this test.
  - threshold: catchup.errors value <= 0
    level: warn
    rationale: >-
      A stalled or aborted catch-up starts over and sends its data again. nats-server logs
      each occurrence.
  - threshold: fsync.fdatasync{step=fsync} p99 < 10ms
    level: warn
    rationale: >-
      Elections, snapshots and periodic syncs are slow, especially with a small
      max_concurrent_io. etcd recommends fdatasync under 10 ms at p99 for a Raft log. It
      only warns, because messages wait for fsync only with sync_interval: always.
  - threshold: last-checksum.cold{step=last-checksum} p50 < 100ms # inherited; sets the order
    level: warn
  - threshold: full-state.alone{step=full-state-alone} p50 < 100ms # inherited; sets the order
    level: warn
key-metrics:
  - metric: catchup.speed value
    title: Catch-up throughput
  - metric: catchup.consumed value
    title: Delivery rate during catch-up
  - metric: catchup.consumed_before value
    title: Delivery rate before catch-up
  - metric: catchup.read_amplification value
    title: Read amplification on the leader
