# The steps of raft, shortened.
name: quick
version: 2
description: >-
  A screening test of 30 s: the steps and thresholds of raft, with 8 s of the workload. It
  runs a cluster only with sync always, and can miss writeback and infrequent stalls.
extends: raft
expected-duration: 28s
max-duration: 3m
remove:
  steps:
    - cluster
steps:
  - {name: fsync, duration: 700ms, rounds: 3}
  - {name: dir-sync, duration: 100ms}
  - {name: write-iops, rounds: 3}
  - {name: fsync-sequential, duration: 500ms, rounds: 3}
  - {name: last-checksum}
  - {name: full-state-alone, duration: 200ms}
  - {name: workload, duration: 8s}
  - {name: failover}
  # With sync always, real servers decide the message rate.
  - name: cluster
    when: sync=always
    probe: cluster
    set: {placement: leader}
    duration: 3s
    warmup: 300ms
