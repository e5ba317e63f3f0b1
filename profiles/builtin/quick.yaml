# The steps of raft, shortened.
name: quick
description: >-
  A screening test of 30 s: the steps and thresholds of raft, with 8 s of the workload. It
  runs a cluster only with sync always, and can miss writeback and infrequent stalls.
extends: raft
duration: 34s
steps: [canary, fsync, dir-sync, last-checksum, write-full-state, workload, write-iops, throughput,
        failover, startup, publish-rate]
