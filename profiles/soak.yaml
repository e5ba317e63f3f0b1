# The workload for one hour, or for --duration.
name: soak
version: 8
description: >-
  Finds what a short run misses: exhausted burst credits, nightly backups, hourly stalls,
  thermal throttling. It runs the workload for one to six hours (--duration 6h), with a
  failover every ten minutes, and reports what changed and when. Ctrl-C ends it with the
  verdict so far.
extends: raft
duration: 1h
soak: true
steps: [canary, fsync, last-checksum, write-full-state, workload, failover]
