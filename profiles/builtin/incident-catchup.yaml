# Reproduces the catch-up of an outage.
name: incident-catchup
description: >-
  Measures the time and memory that a new server needs to catch up. In one outage, a 9 GB
  stream with 41 consumers took 77 GB of memory. The test copies those 9 GB, or the size
  of your streams, such as --stored 1GiB. If this machine fits only a smaller copy, the
  check can fail, but is otherwise inconclusive. Up to 22 minutes.
extends: raft
workload:
  streams:
    - {count: 1, rate: 1000, size: 1KiB, consumers: [{count: 41}]}
duration: 22m
steps: [canary, fsync, dir-sync, last-checksum, write-full-state, workload, write-iops, throughput,
        failover, startup, publish-rate, catchup]
thresholds:
  - fail: catchup_missing <= 0
  - fail: catchup_memory < 8GiB
    source: The NATS documentation recommends 8 GiB to start with; set yours with --memory-limit.
  - fail: catchup_time.max < 2m
    source: A volume of 125 MB/s writes the outage's 9 GB in 72 s. For a larger store, set your own time with --threshold.
  - warn: catchup_publish_ack.max < 2s
    source: It only warns, because three servers and all consumers share the CPUs in this test.
  - warn: catchup_errors <= 0
