# Reproduces the catch-up of an outage.
name: incident-catchup
version: 2
description: >-
  Measures the time and memory that a new server needs to catch up. In one outage, a 9 GB
  stream with 41 consumers took 77 GB of memory. The stream is as large as the machine,
  the volume and the duration allow. About 6 minutes.
extends: quick
workload:
  streams: 1
  consumers: 41
expected-duration: 360s
max-duration: 390s
remove:
  steps:
    - dir-sync
    - write-iops
    - fsync-sequential
    - failover
    - cluster
  thresholds:
    - write-iops*
    - fsync.throughput*
    - failover.*
    - cluster.*
  key-metrics:
    - '*'
steps:
  # A server rejoins with an empty store while the others serve clients.
  - name: catchup
    probe: catchup
    set: {cause: wipe, stream-size: 9GB, scale: fit}
    duration: 3s
    warmup: 500ms
    rounds: 3
thresholds:
  - threshold: catchup.missing value <= 0
    level: fail
    rationale: >-
      A server lacks acknowledged messages after catching up, and they are lost when its
      peers are replaced. An acknowledged message must be on a majority of servers, and on
      all of them after a catch-up.
  - threshold: catchup.peak value < 8GiB
    level: fail
    rationale: >-
      A server that exceeds its memory limit is killed and restarts the catch-up, possibly
      forever. 8 GiB is the starting size that the NATS documentation recommends for
      JetStream; set yours with --memory-limit.
  - threshold: catchup.current max < 2m
    level: fail
    rationale: >-
      The stream has no spare replica during a long catch-up, so a second failure loses
      quorum. 2 minutes is the probe's timeout; a stream of this size should
      need far less.
  - threshold: catchup.ack max < 2s
    level: warn
    rationale: >-
      Publishes stall for seconds while a server catches up. nats-server itself logs a
      warning at 2 s (readLoopReport in client.go). It only warns, because three servers
      and all consumers share the CPUs in this test.
  - threshold: catchup.errors value <= 0
    level: warn
    rationale: >-
      A stalled or aborted catch-up starts over and sends its data again. nats-server logs
      each occurrence.
key-metrics:
  - metric: catchup.speed value
    title: Catch-up throughput
  - metric: catchup.consumed value
    title: Delivery rate during catch-up
  - metric: catchup.consumed_before value
    title: Delivery rate before catch-up
  - metric: catchup.read_amplification value
    title: Read amplification on the leader
