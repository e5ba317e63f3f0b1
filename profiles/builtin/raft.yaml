# The default profile.
name: raft
version: 16 # of all built-in profiles
description: >-
  Runs 4 full, replicated streams at 1,000 msg/s with 43 consumers for 33 s, then a failover
  and a catch-up under that load, a cold start and a real three-server cluster. It fails on what
  breaks nats-server and warns where a healthy volume does better. About 60 s.
workload:
  streams:
    - count: 4
      rate: 1000
      size: 1KiB
      replicas: 3
      consumers: [{count: 43}]
duration: 66s
steps: [canary, fsync, dir-sync, last-checksum, write-full-state, workload, write-iops, throughput,
        failover, startup, cluster]
thresholds:
  # Exceeding these breaks nats-server.
  - fail: backlog < 250ms
    source: >-
      A stall that drains does not count; a shortfall of about 1% for the whole round does. With 2.9 ms fsyncs, a real server
      stored 215 of 250 msg/s in one R1 stream with sync always.
  - fail: iops_share < 150%
    when: sync=default
    source: >-
      Above 100%, consumers save their state less often, so the steady load goes on. Real clusters missed their
      failover or the 2 s for an ack in 3 of 8 runs near 150%, and in 5 of 5 from 200%.
  - fail: throughput_share < 80%
    source: >-
      With random reads, real requests timed out in every run from 89%. Bursts of gets did so from 68%, which the
      block writes show. Without random reads, R1 streams on 125 MB/s still acked within 1 s at 90%, but a replica
      took a minute to rejoin at 65%.
  - fail: writeback_wait < 4s
    source: >-
      Real publishes timed out only where this model gives over 5 s: on volumes of at most 20 MB/s, and on 125 MB/s
      behind a long queue without writeback throttling.
  - fail: replacement_wait < 5s
    when: replicated
    source: >-
      Clients time out after 5 s. The model gives a range, and only its low end fails. Real publishes timed out in some
      runs with 24 to 32 streams on 60 MB/s, where it gives about 2 to 8 s.
  - fail: io_stall.max < 2s
    source: >-
      In a real cluster, one 3 s fsync blocked publishing for 3 s. nats-server warns at 2 s (readLoopReport in
      client.go).
  - fail: election.max < 4s
    when: replicated
    source: >-
      A Raft group that needs over 4 s to persist its vote starts a new election (minElectionTimeout in
      raft.go). This alone fails a volume with 3 ms flushes, 2,000 groups and an I/O semaphore of 6.
  - fail: block_write.max < 2500ms
    source: The max ack of real servers can be twice the max of one run, and clients time out after 5 s.
  - fail: block_write.max < 2s
    when: gets
    source: >-
      Cache misses come in bursts, whose length varies between runs. Where one check measured 2 to 2.5 s, real requests
      timed out in one of five runs.
  - fail: stream_utilization < 85%
    when: serial-fsyncs
    source: >-
      At 90%, a real server completed only 164 and 169 of 170 erasing deletes per second (two runs). Plain publishes
      with sync always still kept up at 88% (one run).
  - fail: write_full_state_sync.max < 4s
    source: >-
      Both timers fire about every 2 minutes, so with a sync of 5 s they meet about once an hour. Real servers that
      wrote their state every second timed out in 5 of 5 runs from 4.3 s. This was a mechanism of the slow-storage
      outage.
  - fail: fsync.p50 < 150ms
    when: replicated
    source: >-
      With 200 ms per fsync, leaders failed to move to a real server within 15 s in five of eight runs; with
      100 ms they always moved.
  - fail: block_write.p99 < 250ms
    when: sync=always
    source: >-
      Where this p99 was about 300 ms or more, the acks of real clusters took over 2 s (two volumes, one run
      each).
  - fail: publish_rate > 1x
    when: sync=always
    source: With 5 ms flushes, a real cluster saturated its volumes at 1,000 msg/s, and acks took up to 2.5 s.
  - fail: publish_ack.max < 2s
    source: >-
      This is the failure of a real server itself: on 500 IOPS with 300 consumers, 10% of publishes timed out.
      nats-server warns at 2 s (readLoopReport in client.go).
  - fail: leaders_lost <= 0
    when: replicated
    source: >-
      This is the failure of a real server itself: none was killed, so the one on the volume missed its
      heartbeats for 4 s or more.
  # A healthy volume passes these.
  - warn: iops_share < 100%
    when: sync=default
    source: Real clusters sustained their load and failed over at 90% and at 100%, one run each.
  - warn: throughput_share < 60%
    source: >-
      With gets, real acks took 0.4 s at 42%, and 1.7 to 7.1 s at 68% (one run of each load). On 125 MB/s, a
      restarted replica took 27 s to rejoin at 50%, and 60 to 72 s at 65%.
  - warn: writeback_wait < 2s
    source: >-
      A PASS promises acks within 2 s. On 125 MB/s, where this model gives at most 1.7 s, real streams acked within
      1.5 s at shares from 20% to 90%, except where an unthrottled control was slow too. KV puts took up to 2.2 s.
  - warn: replacement_wait < 2s
    when: replicated
    source: >-
      A PASS promises acks within 2 s. Real acks took up to 3.8 s with 32 streams on 125 MB/s, and 2.9 s with 4 streams
      on 40 MB/s. The high end of the model is 3.9 and 3.2 s.
  - warn: get.max < 1s
    when: gets
    source: >-
      This is the threshold of block writes. With 30 cold gets per second on 125 MB/s, over 95% of the publishes
      to a real server timed out (two runs).
  - warn: warmup_wait < 5s
    when: random-reads
    source: >-
      Clients time out after 5 s. In a cold bucket of 1.6 GB with 100 puts per second on 125 MB/s, real acks took
      up to 18 and 19 s (two runs).
  - warn: block_write.max < 1s
    source: The max ack of real servers can be twice the max of one run, and nats-server warns at 2 s.
  - warn: block_write.p99 < 125ms
    when: sync=always
    source: >-
      This is half of the bound for a failure. Near it, the acks of real clusters took up to 0.6 s (two
      volumes, four runs).
  - warn: stream_utilization < 70%
    when: serial-fsyncs
    source: At 70%, the queue of a pause of 1 s takes over 2 s to drain.
  - warn: election.max < 2s
    when: replicated
    source: >-
      With 330 groups, real streams and consumers failed over in 7 and 16 s at 1.6 s, and in 29 and 39 s at over 4 s
      (one run each).
  - warn: startup < 15m
    source: >-
      The startup probe of the NATS Helm chart waits for 15 minutes. Every start reads the duplicate window:
      with 1.26 GB in it, a real server on 125 MiB/s took 11 to 12 s (five runs).
  - warn: crash_recovery < 15m
    when: stored
    source: >-
      The server reads every block, and the startup probe of the NATS Helm chart waits for 15 minutes. This
      alone warns of a volume of 125 MB/s that stores over 113 GB.
  - warn: replacement_time < 15m
    when: stored-replicas
    source: /healthz fails until a server has caught up, and the startup probe of the NATS Helm chart waits for 15 minutes.
  - warn: write_full_state_sync.max < 2s
    source: A PASS promises acks within 2 s.
  - warn: fsync.p99 < 10ms
    source: >-
      etcd recommends 10 ms at p99 for a Raft log. This alone warns of a volume with 15 ms flushes; with 50
      ms, the consumers of a real cluster took 28 s to fail over (one run).
  - warn: fsync_slowdown < 10ms
    source: >-
      This is the threshold of fsync.p99, because a failover can fall into a slow period. With flushes of 40 and
      50 ms, the consumers of real clusters took 20 and 28 s to fail over (one run each).
  - warn: publish_rate > 2x
    when: synced-replicas
    source: >-
      The test's followers store in memory; waiting for their fsyncs too halves the rate. With 5 ms flushes on
      all three servers, the acks of a real cluster took up to 2.5 s.
  - warn: last_checksum.p50 < 100ms
    when: blocks=small,encrypted
    source: >-
      nats-server reads a whole encrypted block for an 8-byte checksum, while it holds the I/O semaphore. This
      alone warns of 100 ms per read with one stream.
  - warn: last_checksum.p50 < 150ms
    when: blocks=large,encrypted
    source: A large max_bytes gives blocks of 8 MiB, which took 96 ms on a healthy volume of 125 MB/s (one run).
  - warn: write_full_state.p50 < 100ms
    source: On a healthy server the call takes under 100 ms. In one outage it took 66 s for 73 bytes.
