# The workload for one hour, or for --duration.
name: soak
version: 3
description: >-
  Finds what a short run misses: exhausted burst credits, nightly backups, hourly stalls,
  thermal throttling. It runs the workload for one to six hours (--duration 6h), with a
  failover every ten minutes, and reports what changed and when. Ctrl-C ends it with the
  verdict so far.
extends: raft
expected-duration: 0s
max-duration: 1h
soak: true # one round of the steps per minute until max-duration
rounds: 60
steps:
  - {name: canary, probe: canary, background: true}
  # At the rate of a live server's own fsyncs.
  - {name: fsync, probe: fsync, duration: 10s, warmup: 50ms, rounds: 60,
     set: {concurrency: 1, pattern: append, size: 2300B, writes-per-second: 20}}
  - {name: last-checksum, probe: last-checksum, duration: 1s, rounds: 6,
     set: {block-size: 2MiB, cipher: chacha, concurrency: 1}}
  - {name: full-state-alone, probe: full-state, duration: 400ms, rounds: 6,
     set: {concurrency: 1, dirty: 0B, max-bytes: 8MiB, message-size: 1KiB, mode: alone, streams: 1}}
  - {name: workload, probe: workload, duration: 45s}
  - {name: failover, probe: failover, duration: 1s, rounds: 6}
