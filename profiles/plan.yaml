# The default of storebench plan. It cannot be selected with --profile.
name: plan
version: 2
description: >-
  The steps and thresholds of raft, with longer saturation, a crash recovery and a large
  election storm, from which the capacity report extrapolates.
extends: raft
expected-duration: 140s
max-duration: 6m
steps:
  - {name: canary, probe: canary, background: true}
  - {name: fsync, probe: fsync, duration: 1.6s, warmup: 50ms, rounds: 5,
     set: {concurrency: 1, pattern: append, size: 2300B, writes-per-second: 200}}
  - {name: dir-sync, probe: dir-sync, duration: 200ms}
  - {name: write-iops, probe: write-iops, duration: 1.5s, warmup: 150ms, rounds: 5}
  - {name: fsync-sequential, probe: fsync, duration: 2s, rounds: 5,
     set: {pattern: sequential, size: 1MiB}}
  - {name: last-checksum, probe: last-checksum, duration: 3s,
     set: {block-size: 2MiB, cipher: chacha, concurrency: 1}}
  - {name: full-state-alone, probe: full-state, duration: 400ms,
     set: {concurrency: 1, dirty: 0B, max-bytes: 8MiB, message-size: 1KiB, mode: alone, streams: 1}}
  - {name: workload, probe: workload, duration: 40s}
  - {name: failover, probe: failover, duration: 1s}
  - {name: cluster, probe: cluster, duration: 6s, warmup: 300ms,
     set: {placement: leader}}
  - {name: crash-recovery, probe: recovery, duration: 1ms, rounds: 2, informative: true,
     set: {cache: cold, scope: stores, state: killed, stored: 64MiB, streams: 1, timeout: 30s}}
  - {name: election-capacity, probe: term-vote, duration: 600ms, informative: true,
     set: {groups: 1000, mode: storm, role: voter, storm-timeout: 4s}}
