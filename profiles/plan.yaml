# The default of storebench plan. It cannot be selected with --profile.
name: plan
version: 1
description: >-
  The workload and main thresholds of quick, plus sustained write throughput and store
  rate. A short open-loop round shows neither, because the page cache or a queue absorbs
  the excess.
extends: quick
planned: 54s
budget: 100s
rounds: 3
remove:
  steps:
    - last-checksum
    - full-state-alone
    - block-write-alone
  limits:
    - fsync.fdatasync{step=fsync} p99
    - block-write.store{mode=open} p99
    - fsync.throughput value warn
    - block-write{step=block-write-alone} rate
    - last-checksum.cold{step=last-checksum} p50
    - full-state.alone{step=full-state-alone} p50
  figures:
    - fsync.throughput{step=fsync-sequential} value
steps:
  # This step and the next bound the rate search, so they run before the open-loop steps.
  - name: fsync-sequential
    duration: 1s
  # Maximum store rate (closed loop).
  - name: block-write-max
    probe: block-write
    set: {mode: closed, logs: all}
    duration: 12s
    warmup: 3s
    rounds: 2
  - name: block-write
    duration: 1.3s
    warmup: 50ms
  - name: block-sync # inherited; sets the order
  # Consumer state writes while messages are stored. Long rounds exhaust small burst
  # credits.
  - name: consumer-state
    duration: 1.7s
limits:
  - limit: fsync.fdatasync{pattern=append} max < 2s # inherited; sets the order
    level: fail
  - limit: block-write{step=block-write-max} rate > 1000/s
    level: fail
    why: >-
      The volume cannot sustain the message rate, so queues fill and publishers get
      errors. Publishers wait at first; then nats-server drops messages from its ingest
      queue (at 100,000 messages or 128 MB). The threshold is the workload's message rate.
  - limit: consumer-state.write{step=consumer-state} p50 < 200ms # inherited; sets the order
    level: fail
  - limit: fsync.fdatasync{step=fsync} p99 < 10ms
    level: warn
    why: >-
      Elections, snapshots and periodic syncs are slow, especially with a small
      max_concurrent_io. etcd recommends fdatasync under 10 ms at p99 for a Raft log. It
      only warns, because messages wait for fsync only with sync_interval: always.
