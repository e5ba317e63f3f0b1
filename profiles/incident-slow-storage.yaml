# Reproduces an outage on slow storage.
name: incident-slow-storage
version: 1
description: >-
  Checks whether the volume would have sustained a real outage: about 1,900 Raft groups
  behind an I/O semaphore of 4 to 16, 4 encrypted streams with many blocks, and 43
  consumers. No election completed for hours. 4 to 5 minutes.
workload:
  messages-per-second: 1000
  message-size: 1KiB
  streams: 4
  consumers: 43
  replicas: 3
  raft-groups: 1900
  sync: default
  cipher: chacha
  compression: none
  io-semaphore: 6 # that server's default, from its CPU count
planned: 267s
budget: 8m
rounds: 5
steps:
  # Small durable writes alongside all other steps, to detect stalls between measurements.
  - name: canary
    probe: canary
    beside: true
  # etcd's fio recipe for a log device: one writer, 2300 bytes, fdatasync.
  - name: fsync
    probe: fsync
    set: {size: 2300B, concurrency: 1, pattern: append}
    duration: 900ms
    warmup: 100ms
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
  # WriteFullState of one stream with no other load.
  - name: full-state-alone
    probe: full-state
    set: {mode: alone, streams: 1, concurrency: 1, message-size: 1KiB, dirty: 0B, max-bytes: 8MiB}
    duration: 300ms
    rounds: 3
  # WriteFullState of streams with many blocks, during a periodic sync.
  - name: full-state
    probe: full-state
    set: {mode: sync, blocks: 200, block-size: 64KiB, dirty: 256KiB, subjects: 1000, deletes: 500}
    duration: 1s
    warmup: 50ms
  # The state file of the outage, where 71 to 73 bytes took a minute: one block, no
  # subjects.
  - name: full-state-outage
    probe: full-state
    set: {mode: sync, blocks: 1, subjects: 0, dirty: 1MiB, cipher: none}
    duration: 700ms
    rounds: 3
  # lastChecksum of 32 encrypted blocks at once, behind a small I/O semaphore.
  - name: last-checksum
    probe: last-checksum
    set: {cipher: chacha, block-size: 2MiB, concurrency: 32, io-semaphore: "4,16"}
    duration: 500ms
    rounds: 3
  # Server restart after a clean shutdown and after a kill, with a cold page cache.
  - name: recovery
    probe: recovery
    set: {state: "clean,killed", cache: cold}
    duration: 100ms
    rounds: 3
  # Consumer state writes while messages are stored. At most 48 consumers are active,
  # because most consumers of a large deployment are idle.
  - name: consumer-state
    probe: consumer-state
    set: {busy: 48}
    duration: 1s
    warmup: 400ms
    rounds: 5
  # All server I/O at once, and each part on its own.
  - name: mixed
    probe: mixed
    duration: 3s
    warmup: 50ms
    rounds: 5
  # Publish latency in a real three-server cluster. The leader stores on this volume, the
  # followers in memory.
  - name: raft-propose
    probe: raft-propose
    set: {mode: open, place: leader}
    duration: 3s
    warmup: 300ms
    rounds: 2
  # Maximum publish rate of that cluster (closed loop).
  - name: raft-propose-max
    probe: raft-propose
    set: {mode: closed, place: leader}
    duration: 2s
    warmup: 300ms
    rounds: 2
  # Replica lag under load.
  - name: raft-lag
    probe: raft-lag
    set: {place: leader}
    duration: 4s
    warmup: 300ms
    rounds: 2
  # Publish pauses while the leader syncs, writes state files and takes snapshots.
  - name: raft-stall
    probe: raft-stall
    set: {place: leader}
    duration: 5s
    warmup: 300ms
    rounds: 2
  # Snapshots of the meta group.
  - name: meta-snapshot
    probe: meta-snapshot
    set: {place: leader}
    duration: 3s
    rounds: 2
  # Failover after a leader steps down or is killed.
  - name: raft-election
    probe: raft-election
    set: {place: leader}
    duration: 1s
    rounds: 2
  # All Raft groups vote at once behind a small I/O semaphore. A size of 16 ended the
  # outage.
  - name: election-storm
    probe: term-vote
    set: {mode: storm, role: voter, bound: 4s, io-semaphore: "4,6,16"}
    duration: 600ms
    rounds: 3
limits:
  # Exceeding these breaks nats-server.
  - limit: term-vote.election max < 4s
    level: fail
    why: >-
      After a restart, elections time out and streams have no leader. Every Raft group
      must persist its term and vote before it can elect a leader. A group that takes over
      4 s starts a new election and must persist the next term too. 4 s is nats-server's
      shortest election timeout (minElectionTimeout in raft.go).
  - limit: block-sync.stall max < 2s
    level: fail
    why: >-
      Streams stall during each periodic sync, so publishers time out and leaders are
      lost. Every two minutes nats-server syncs its dirty blocks. A write to such a block
      waits, and so do the connections and Raft groups behind it. At 2 s nats-server
      itself logs "Readloop processing time" and "Internal subscription took too long"
      (readLoopReport in client.go).
  - limit: block-write.store{mode=open} max < 2s
    level: fail
    why: >-
      A stalled write blocks its stream, so publishers time out and leaders are lost. The
      connections and Raft groups behind the stream wait too. At 2 s nats-server itself
      logs "Readloop processing time" and "Internal subscription took too long"
      (readLoopReport in client.go).
  - limit: canary.write max < 2s
    level: fail
    why: >-
      Every stream and Raft log on the volume stalls, so publishers time out and leaders
      are lost. A small durable write is in flight whenever no other step is measuring.
      nats-server itself logs a warning at 2 s (readLoopReport in client.go).
  - limit: fsync.fdatasync{step=fsync} p50 < 150ms
    level: fail
    why: >-
      Leader transfers time out, and streams reject messages until they have a new leader.
      By default messages do not wait for fsync, but a new leader does, several times per
      Raft group. With 200 ms per fsync, leaders failed to move to a real server within 15
      s in five of eight runs; with 100 ms they always moved, in up to 10 s.
  - limit: fsync.fdatasync{pattern=append} max < 2s
    level: fail
    why: >-
      A stalled fsync blocks its stream or Raft log, and publishing stops until it
      returns. In a three-node cluster, one 3 s fsync blocked the readloop, subscriptions
      and publishing for 3 s. nats-server itself logs a warning at 2 s (readLoopReport in
      client.go).
  - limit: recovery.restart max < 10s
    level: fail
    why: >-
      Restarts leave streams without a spare replica for so long that a second failure
      stops them. A restarting server reads the state of every stream and consumer, and
      the whole last block of each encrypted stream. It then starts the Raft groups in
      sequence, each with several reads and a durable write. A Raft leader considers its
      quorum lost after 10 s (lostQuorumInterval in raft.go).
  - limit: recovery.lost_messages value <= 0
    level: fail
    why: >-
      Acknowledged messages are lost in a restart. The volume returned different data than
      was written, and replication cannot repair that if all replicas use such volumes.
      Killing a server leaves the page cache intact, so even unsynced messages must
      survive.
  - limit: mixed.store max < 2s
    level: fail
    why: >-
      Under full server load a write stalls its stream, so publishers time out and leaders
      are lost. nats-server itself logs a warning at 2 s (readLoopReport in client.go).
  - limit: raft-propose.cluster_formed max < 20s
    level: fail
    why: >-
      The meta group cannot elect a leader in time, so JetStream is unavailable after a
      cluster start. Every vote is a durable write. Three servers on healthy disks take
      0.1 to 8 s. After 20 s at least two elections have failed (maxElectionTimeout in
      raft.go is 9 s).
  - limit: raft-propose.leaders_moved max < 10s
    level: fail
    why: >-
      During a rolling restart, streams reject messages while leadership moves to this
      server. Each Raft group needs an election and its durable writes. A Raft leader
      considers its quorum lost after 10 s (lostQuorumInterval in raft.go).
  - limit: raft-propose.ack{mode=open} max < 2s
    level: fail
    why: >-
      Publishes stall for seconds and risk client timeouts. Most clients time out after 5
      s. A rejected or unanswered publish counts as over the threshold. nats-server itself
      logs a warning at 2 s (readLoopReport in client.go).
  - limit: raft-propose.leaders_lost value <= 0
    level: fail
    why: >-
      Streams lose their leader under normal load and reject publishes until a new one is
      elected. No server was killed, so the volume caused each election: its server missed
      the one-second heartbeats for 4 s or more.
  - limit: raft-stall.pause max < 2s
    level: fail
    why: >-
      Publish acks stop for seconds whenever the leader syncs, writes a state file or
      takes a snapshot. The Raft group's lock is held during that I/O, and followers start
      an election after 4 s. nats-server itself logs a warning at 2 s (readLoopReport in
      client.go).
  - limit: raft-stall.leaders_lost value <= 0
    level: fail
    why: >-
      Streams lose their leader during syncs or snapshots and reject publishes until a new
      one is elected. This I/O recurs every two minutes.
  - limit: raft-propose{step=raft-propose-max} rate > 1000/s
    level: fail
    why: >-
      The cluster cannot sustain the message rate, so queues fill and publishers get
      errors. The threshold is the workload's message rate.
  - limit: meta-snapshot.whole max < 2s
    level: fail
    why: >-
      Streams and consumers cannot be created, moved or deleted during a slow meta
      snapshot. At 2 s nats-server itself logs "Metalayer async snapshot took"
      (jetstream_cluster.go).
  - limit: raft-election.leaders_lost value <= 0
    level: fail
    why: >-
      Streams lose their leader without a server failure and reject publishes until a new
      one is elected. No server had been killed yet, so the volume caused each election.
  - limit: raft-election.killed max < 27s
    level: fail
    why: >-
      After a server fails, elections time out repeatedly and streams have no leader. With
      one server down, every election needs the vote of the server on this volume.
      Followers detect the failure in 4 to 9 s (maxElectionTimeout in raft.go); after
      three times 9 s, two elections have failed.
  - limit: consumer-state.write{step=consumer-state} p50 < 200ms
    level: fail
    why: >-
      Consumer state writes exceed the volume's IOPS, and publishers wait for seconds
      behind them. An active consumer writes its state up to every 100 ms. On ext4 each is
      a disk write, and a journal commit waits in that queue several times. In a real
      cluster with 43 consumers, publishers waited up to 3.3 s at 100 IOPS, and 2.1 s at
      200 IOPS, where a state write takes just over 200 ms (one run each).
  # A healthy volume meets these.
  - limit: raft-propose.ack{mode=open} p99 < 10ms
    level: warn
    why: >-
      Publishers wait for acks and replicas start to lag. A publish is acknowledged once a
      majority has it in the Raft log, and the leader writes first. The threshold is
      etcd's for a commit to its Raft log: 10 ms at p99. It only warns, because three
      servers and their clients share the CPUs in this test.
  - limit: raft-stall.readloop value < 100ms
    level: warn
    why: >-
      A blocked readloop delays every client and Raft group on that connection. On a
      healthy server nothing blocks a readloop for more than 100 ms. nats-server itself
      logs a warning at 2 s (readLoopReport in client.go).
  - limit: raft-lag.lag value < 100
    level: warn
    why: >-
      The replica on this volume falls behind the leader. A healthy three-node cluster
      lags by fewer than 100 entries. That is 10 ms at 10,000 msg/s, so the threshold
      applies up to that rate.
  - limit: meta-snapshot.whole p50 < 10ms
    level: warn
    why: >-
      Meta snapshots delay the creation and deletion of streams and consumers. With 4
      streams and 43 consumers, a healthy server takes under 10 ms. Most of any excess is
      disk time: see meta-snapshot.install.
  - limit: raft-election.stepped_down max < 4s
    level: warn
    why: >-
      A leader step-down falls back to a full election, leaving the stream without a
      leader for seconds. A transfer normally takes a few hundred milliseconds. 4 s is the
      shortest election timeout (minElectionTimeout in raft.go).
  - limit: recovery.restart max < 5s
    level: warn
    why: >-
      Slow restarts extend the time in which streams have no spare replica. The threshold
      is half the 10 s that fails. It corresponds to several hundred reads of 10 ms each,
      as on a hard disk. On such a disk, the Raft groups of a real server recovered in 11
      to 12 s when this step took 9.5 s.
  - limit: fsync.fdatasync{step=fsync} p99 < 10ms
    level: warn
    why: >-
      Elections, snapshots and periodic syncs are slow, especially with a small
      max_concurrent_io. etcd recommends fdatasync under 10 ms at p99 for a Raft log. It
      only warns, because messages wait for fsync only with sync_interval: always.
  - limit: block-sync.store_outside_sync p99 < 10ms
    level: warn
    why: >-
      Publishers wait and replicas lag all the time, not only during syncs. A stream
      stores messages in sequence, so proposals queue behind a slow write. The threshold
      is etcd's for a commit to its Raft log: 10 ms at p99.
  - limit: block-sync.stall max < 100ms
    level: warn
    why: >-
      Clients see a latency spike at each periodic sync, every two minutes. In a healthy
      three-node cluster nothing blocks the readloop for more than 100 ms. Exceeding that
      breaks nothing by itself, but leaves less margin to the 2 s at which nats-server
      warns.
  - limit: full-state.during max < 200ms
    level: warn
    why: >-
      Stream writes stall while WriteFullState waits for the locks that a periodic sync
      holds. nats-server writes the state of each stream every 2 to 2.5 minutes. On a
      healthy server the call takes under 100 ms; here it also waits for a sync of 8 MiB,
      which takes 67 ms at 125 MB/s. In one outage it took 66 s for 73 bytes.
  - limit: consumer-state.store{sync=default} p99 < 10ms
    level: warn
    why: >-
      Consumer state writes slow down message writes, so publishers wait and replicas lag.
      Their small files and renames share the disk and the I/O semaphore with the streams.
      The threshold is etcd's for a commit to its Raft log: 10 ms at p99.
  - limit: mixed.state max < 100ms
    level: warn
    why: >-
      Under full server load, stream writes stall behind WriteFullState. On a healthy
      server the call takes under 100 ms.
  - limit: consumer-state.write{step=consumer-state} p50 < 100ms
    level: warn
    why: >-
      Consumer state writes saturate the volume and delay all other I/O, including
      publishes. An active consumer writes its state up to every 100 ms. In a real cluster
      with 43 consumers, publishers waited up to 1.1 s at 300 IOPS (one run).
  - limit: last-checksum.cold{step=last-checksum} p50 < 100ms
    level: warn
    why: >-
      Restarts and WriteFullState are slow for encrypted streams, and other I/O queues
      behind their reads. To get the 8-byte checksum of the last message, nats-server
      reads and decrypts the whole block while it holds the I/O semaphore. On a healthy
      server the whole WriteFullState call takes under 100 ms.
  - limit: full-state.alone{step=full-state-alone} p50 < 100ms
    level: warn
    why: >-
      Stream state files are slow to write even without load, which delays shutdown and
      occupies the I/O semaphore. nats-server writes the state of each stream every 2 to
      2.5 minutes. On a healthy server the call takes under 100 ms. In one outage it took
      66 s for 73 bytes.
# Values that the report shows without a threshold.
figures:
  - figure: term-vote.groups_elected{step=election-storm} value
    title: Raft groups elected within {bound} (estimate)
    asked: raft-groups
  - figure: raft-propose.ack{step=raft-propose} p99
    title: Publish ack p99
  - figure: fsync.fdatasync{step=fsync} p99
    title: fsync p99
  - figure: recovery.restart{step=recovery} max
    title: Max restart time
  - figure: fsync.fdatasync{step=fsync} rate
    title: fsync rate, one writer
