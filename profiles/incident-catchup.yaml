# Reproduces the catch-up of an outage.
name: incident-catchup
version: 13
description: >-
  Measures the time and memory that a new server needs to catch up. In one outage, a 9 GB
  stream with 41 consumers took 77 GB of memory. The stream is as large as the machine,
  the volume and the duration allow. About 6 minutes.
extends: raft
workload:
  streams:
    - {count: 1, rate: 1000, size: 1KiB, consumers: [{count: 41}]}
duration: 6m
steps: [canary, fsync, dir-sync, write-iops, throughput, last-checksum, write-full-state, workload,
        failover, startup, publish-rate, catchup]
thresholds:
  - fail: catchup_missing <= 0
    why: >-
      A server lacks acknowledged messages after catching up, and they are lost when its peers are replaced.
  - fail: catchup_memory < 8GiB
    why: A server that exceeds its memory limit is killed and restarts the catch-up, possibly forever.
    source: The NATS documentation recommends 8 GiB to start with; set yours with --memory-limit.
  - fail: catchup_time.max < 2m
    why: The stream has no spare replica during a long catch-up, so a second failure loses quorum.
    source: 2 minutes is the probe's timeout; a stream of this size should need far less.
  - warn: catchup_publish_ack.max < 2s
    why: Publishes stall for seconds while a server catches up.
    source: It only warns, because three servers and all consumers share the CPUs in this test.
  - warn: catchup_errors <= 0
    why: A stalled or aborted catch-up starts over and sends its data again.
