# Reproduces an outage on slow storage.
name: incident-slow-storage
version: 1
description: >-
  Checks whether the volume would have sustained a real outage: about 1,900 Raft groups
  behind an I/O semaphore of 4 to 16, 4 encrypted streams with many blocks, and 43
  consumers. No election completed for hours. 4 to 5 minutes.
extends: full
workload:
  raft-groups: 1900
  cipher: chacha
  io-semaphore: 6 # that server's default, from its CPU count
expected-duration: 267s
max-duration: 8m
rounds: 5
remove:
  steps:
    - fsync-parallel
    - fsync-sequential
    - dir-sync
    - block*
    - full-state-large
    - last-checksum-variants
    - recovery-stores
    - recovery-killed
    - consumer-state-always
    - consumer-state-large
    - recovery-deletes
    - recovery-streams
    - term-vote
    - election-storm-candidate
    - election-storm-older
  thresholds:
    - block-write{step=block-write-max} rate
    - fsync.throughput value
    - fsync.fdatasync{step=fsync} p99
    - block-write.store{mode=open} p99
    - block-sync.store_outside_sync p99
    - full-state.during max
    - last-checksum.disk{block-size=2MiB,cipher=chacha,step=last-checksum-variants} p90
    - block-write{step=block-write-alone} rate
  key-metrics:
    - fsync.throughput{step=fsync-sequential} value
steps:
  - name: fsync # inherited; sets the order
  # Block write latency at the workload rate (open loop).
  - name: block-write
    probe: block-write
    set: {mode: open}
    duration: 1.5s
    warmup: 100ms
  # Write stalls while nats-server syncs its dirty blocks.
  - name: block-sync
    probe: block-sync
    duration: 1.6s
    warmup: 100ms
  - name: full-state-alone # inherited; sets the order
  # WriteFullState of streams with many blocks, during a periodic sync.
  - name: full-state
    set: {blocks: 200, block-size: 64KiB, dirty: 256KiB, subjects: 1000, deletes: 500}
    duration: 1s
  # lastChecksum of 32 encrypted blocks at once, behind a small I/O semaphore.
  - name: last-checksum
    set: {concurrency: 32, io-semaphore: "4,16"}
    duration: 500ms
  # Server restart after a clean shutdown and after a kill, with a cold page cache.
  - name: recovery
    set: {state: "clean,killed", cipher: null}
    rounds: 3
  - name: consumer-state
    rounds: 5
  - name: mixed
    rounds: 5
  # All Raft groups vote at once behind a small I/O semaphore. A size of 16 ended the
  # outage.
  - name: election-storm
    set: {io-semaphore: "4,6,16"}
    rounds: 3
thresholds:
  - threshold: recovery.restart{step=recovery*} max < 5s # inherited; sets the order
    level: warn
  - threshold: fsync.fdatasync{step=fsync} p99 < 10ms
    level: warn
    rationale: >-
      Elections, snapshots and periodic syncs are slow, especially with a small
      max_concurrent_io. etcd recommends fdatasync under 10 ms at p99 for a Raft log. It
      only warns, because messages wait for fsync only with sync_interval: always.
  - threshold: block-sync.store_outside_sync p99 < 10ms
    level: warn
    rationale: >-
      Publishers wait and replicas lag all the time, not only during syncs. A stream
      stores messages in sequence, so proposals queue behind a slow write. The threshold
      is etcd's for a commit to its Raft log: 10 ms at p99.
  - threshold: block-sync.stall max < 100ms # inherited; sets the order
    level: warn
  - threshold: full-state.during max < 200ms
    level: warn
    rationale: >-
      Stream writes stall while WriteFullState waits for the locks that a periodic sync
      holds. nats-server writes the state of each stream every 2 to 2.5 minutes. On a
      healthy server the call takes under 100 ms; here it also waits for a sync of 8 MiB,
      which takes 67 ms at 125 MB/s. In one outage it took 66 s for 73 bytes.
