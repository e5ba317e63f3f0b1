# Reproduces the catch-up of an outage.
name: incident-catchup
version: 3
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
steps:
  - {name: canary, probe: canary, background: true}
  - {name: fsync, probe: fsync, duration: 700ms, warmup: 50ms, rounds: 3,
     set: {concurrency: 1, pattern: append, size: 2300B, writes-per-second: 200}}
  - {name: last-checksum, probe: last-checksum, duration: 3s,
     set: {block-size: 2MiB, cipher: chacha, concurrency: 1}}
  - {name: full-state-alone, probe: full-state, duration: 200ms,
     set: {concurrency: 1, dirty: 0B, max-bytes: 8MiB, message-size: 1KiB, mode: alone, streams: 1}}
  - {name: workload, probe: workload, duration: 8s}
  # A server rejoins with an empty store while the others serve clients.
  - {name: catchup, probe: catchup, duration: 3s, warmup: 500ms, rounds: 3,
     set: {cause: wipe, scale: fit, stream-size: 9GB}}
thresholds:
  - fail: catchup_missing <= 0
    why: >-
      A server lacks acknowledged messages after catching up, and they are lost when its
      peers are replaced.
  - fail: catchup_memory < 8GiB
    why: >-
      A server that exceeds its memory limit is killed and restarts the catch-up, possibly
      forever. The NATS documentation recommends 8 GiB to start with; set yours with
      --memory-limit.
  - fail: catchup_time.max < 2m
    why: >-
      The stream has no spare replica during a long catch-up, so a second failure loses
      quorum. 2 minutes is the probe's timeout; a stream of this size should need far less.
  - warn: catchup_publish_ack.max < 2s
    why: >-
      Publishes stall for seconds while a server catches up. It only warns, because three
      servers and all consumers share the CPUs in this test.
  - warn: catchup_errors <= 0
    why: >-
      A stalled or aborted catch-up starts over and sends its data again.
