# Reproduces an outage on slow storage.
name: incident-slow-storage
version: 2
description: >-
  Checks whether the volume would have sustained a real outage: about 1,900 Raft groups
  behind an I/O semaphore of 4 to 16, 4 encrypted streams with many blocks, and 43
  consumers. No election completed for hours. About 3 minutes.
extends: full
workload:
  raft-groups: 1900
  cipher: chacha
  io-semaphore: 6 # that server's default, from its CPU count
expected-duration: 200s
max-duration: 10m
remove:
  steps:
    - fsync-parallel
    - block-write*
    - full-state-large
    - last-checksum-variants
    - recovery-stores
    - recovery-deletes
    - term-vote
  thresholds:
    - last-checksum.disk*
steps:
  # lastChecksum of 32 encrypted blocks at once, behind a small I/O semaphore.
  - name: last-checksum
    set: {concurrency: 32, io-semaphore: "4,16"}
  - {name: workload, duration: 40s}
  # All Raft groups vote at once behind a small I/O semaphore. A size of 16 ended the
  # outage.
  - name: failover
    set: {io-semaphore: "4,6,16"}
  # WriteFullState of streams with many blocks, during a periodic sync.
  - name: full-state
    probe: full-state
    set: {mode: sync, blocks: 200, block-size: 64KiB, dirty: 256KiB, subjects: 1000, deletes: 500}
    duration: 1s
    rounds: 3
  - name: recovery-killed
    set: {cipher: null, compression: null}
