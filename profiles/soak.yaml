# The workload for one hour, or for --duration.
name: soak
version: 2
description: >-
  Finds what a short run misses: exhausted burst credits, nightly backups, hourly stalls,
  thermal throttling. It runs the workload for one to six hours (--duration 6h), with a
  failover every ten minutes, and reports what changed and when. Ctrl-C ends it with the
  verdict so far.
extends: raft
expected-duration: null
max-duration: 1h
soak: true # one round of the steps per minute until max-duration
rounds: 60
remove:
  steps:
    - dir-sync
    - write-iops
    - fsync-sequential
    - cluster
  thresholds:
    - write-iops*
    - fsync.throughput*
    - cluster.*
  key-metrics:
    - '*'
steps:
  # At the rate of a live server's own fsyncs.
  - {name: fsync, set: {writes-per-second: 20}, duration: 10s, rounds: 60}
  - {name: last-checksum, duration: 1s, rounds: 6}
  - {name: full-state-alone, rounds: 6}
  - {name: workload, duration: 45s}
  - {name: failover, rounds: 6}
key-metrics:
  - metric: workload.store p99
    title: Block write p99
  - metric: workload.store max
    title: Block write max
  - metric: fsync.fdatasync{step=fsync} p99
    title: fsync p99
  - metric: failover.election max
    title: Election
