# The workload of an outage on slow storage (docs/outages.md).
name: incident-slow-storage
description: >-
  Runs the workload of a real outage, in which WriteFullState took 66 s and a meta snapshot
  61 s: 4 encrypted streams with 43 consumers behind an I/O semaphore of 4. The message rate
  and size are those of raft. About 60 s.
extends: raft
workload:
  server:
    cipher: chacha
    max_concurrent_io: 4 # that server's default was 4 to 16, by its CPU count
duration: 69s
steps: [canary, fsync, dir-sync, last-checksum, write-full-state, workload, write-iops, throughput,
        failover, startup, cluster, write-full-state-stall]
thresholds:
  - fail: meta_snapshot.max < 2s
    source: nats-server warns at 2 s (jetstream_cluster.go).
  - warn: readloop_pause < 100ms
    source: On a healthy server nothing blocks one for more than 100 ms.
  - warn: replica_lag < 100
    source: A healthy cluster lags by fewer than 100 entries at up to 10,000 msg/s.
  - warn: write_full_state_stall.max < 200ms
    source: On a healthy server the call alone takes under 100 ms. In the outage it took 66 s for 73 bytes.
  - warn: last_checksum_disk.p90 < 100ms
    source: >-
      On a healthy server the whole WriteFullState call takes under 100 ms, so the disk time of this read must
      be lower.
