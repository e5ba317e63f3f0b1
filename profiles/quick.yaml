# The steps of raft, shortened.
name: quick
version: 4
description: >-
  A screening test of 30 s: the steps and thresholds of raft, with 8 s of the workload. It
  runs a cluster only with sync always, and can miss writeback and infrequent stalls.
extends: raft
expected-duration: 28s
max-duration: 3m
steps:
  - {name: canary, probe: canary, background: true}
  - {name: fsync, probe: fsync, duration: 700ms, warmup: 50ms, rounds: 3,
     set: {concurrency: 1, pattern: append, size: 2300B, writes-per-second: 200}}
  - {name: dir-sync, probe: dir-sync, duration: 100ms}
  - {name: write-iops, probe: write-iops, duration: 400ms, warmup: 150ms, rounds: 3}
  - {name: fsync-sequential, probe: fsync, duration: 500ms, warmup: 250ms, rounds: 3,
     set: {pattern: sequential, size: 1MiB}}
  - {name: last-checksum, probe: last-checksum, duration: 3s,
     set: {block-size: 2MiB, cipher: chacha, concurrency: 1}}
  - {name: full-state-alone, probe: full-state, duration: 200ms,
     set: {concurrency: 1, dirty: 0B, max-bytes: 8MiB, message-size: 1KiB, mode: alone, streams: 1}}
  - {name: workload, probe: workload, duration: 8s}
  - {name: failover, probe: failover, duration: 1s}
  # With sync always, real servers decide the message rate.
  - {name: cluster, probe: cluster, when: sync=always, duration: 3s, warmup: 300ms}
