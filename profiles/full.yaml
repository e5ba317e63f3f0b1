# The built-in profile full. It asks what raft asks, of everything that can be measured.
name: full
version: 1
description: >-
  The workload and limits of raft, with every probe: also large state files, last
  checksums, restarts after a kill, encrypted and compressed stores, consumers'
  states, everything at the same time, and snapshots and elections of a real group
  of three servers. For information it also measures other workloads, such as KV
  buckets and work queues. About 5 minutes.
workload:
  messages-per-second: 1000
  message-size: 1KiB
  streams: 4
  consumers: 43
  replicas: 3
  sync: default
  cipher: none
  compression: none
  io-semaphore: 0 # the default of today's nats-server, 4096
planned: 335s
budget: 8m
rounds: 5
steps:
  # A small durable write after the other, beside all other steps: what happens to the
  # volume between the things that are measured.
  - name: canary
    probe: canary
    beside: true
  # etcd's recipe for a log device: one writer, 2300 bytes, fdatasync.
  - name: fsync
    probe: fsync
    set: {size: 2300B, concurrency: 1, pattern: append}
    duration: 900ms
    warmup: 100ms
  # Do flushes of several files share a commit of the file system's journal?
  - name: fsync-parallel
    probe: fsync
    set: {size: 4KiB, concurrency: 4, pattern: append}
    duration: 400ms
    rounds: 3
  # The bandwidth that catch-ups and snapshots have to share. Long rounds, to fill a cache.
  - name: fsync-sequential
    probe: fsync
    set: {size: 1MiB, pattern: sequential}
    duration: 1s
    rounds: 3
  # Are names as durable as contents? It has no limit; a doubt is told.
  - name: dir-sync
    probe: dir-sync
    duration: 200ms
  # Messages stored at the rate that is asked, each due at its own moment.
  - name: block-write
    probe: block-write
    set: {mode: open}
    duration: 1.5s
    warmup: 100ms
  # The most messages a second that the streams store.
  - name: block-write-max
    probe: block-write
    set: {mode: closed}
    duration: 400ms
    warmup: 100ms
  # What writers feel while nats-server syncs its dirty blocks.
  - name: block-sync
    probe: block-sync
    duration: 1.6s
    warmup: 100ms
  # What WriteFullState takes when it meets such a sync.
  - name: full-state
    probe: full-state
    set: {mode: sync}
    duration: 700ms
    warmup: 50ms
  # A restart of the server on its streams, encrypted, with nothing in the page
  # cache.
  - name: recovery
    probe: recovery
    set: {state: clean, cache: cold, cipher: chacha}
    duration: 100ms
  # The same with nothing beside it: what the file itself costs.
  - name: full-state-alone
    probe: full-state
    set: {mode: alone}
    duration: 300ms
    rounds: 3
  # A state of many blocks, subjects and interior deletes.
  - name: full-state-large
    probe: full-state
    set: {mode: alone, blocks: 64, block-size: 64KiB, subjects: 5000, deletes: 1000}
    duration: 300ms
    rounds: 3
  # The shape of the outage, in which 71 to 73 bytes took a minute: one block, no
  # subject.
  - name: full-state-outage
    probe: full-state
    set: {mode: sync, blocks: 1, subjects: 0, dirty: 1MiB, cipher: none}
    duration: 700ms
    rounds: 3
  # The last checksum of a block, 8 bytes of a plain one and all of an encrypted.
  - name: last-checksum
    probe: last-checksum
    set: {block-size: "2MiB,4MiB,8MiB", cipher: "none,chacha", concurrency: 4}
    duration: 300ms
    rounds: 3
  # The streams' stores alone, after a clean stop and after a kill.
  - name: recovery-stores
    probe: recovery
    set: {of: stores, state: "clean,killed", cache: cold, cipher: "none,chacha"}
    duration: 100ms
    rounds: 3
  # A server that was killed reads every block. Compressed ones are smaller.
  - name: recovery-killed
    probe: recovery
    set: {state: killed, cache: cold, stored: 10MiB, cipher: "none,chacha", compression: "none,s2"}
    duration: 100ms
    rounds: 3
  # Busy consumers write their states while messages are stored.
  - name: consumer-state
    probe: consumer-state
    set: {busy: 48}
    duration: 1s
    warmup: 400ms
    rounds: 3
  - name: consumer-state-always
    probe: consumer-state
    set: {sync: always}
    duration: 1s
    warmup: 50ms
    rounds: 3
  # Everything that a node does, at once and one by one.
  - name: mixed
    probe: mixed
    duration: 3s
    warmup: 50ms
    rounds: 3
  # Other workloads, which public reports are about. They change nothing in the verdict.
  # Work queues, where each acknowledgement removes a message. Their sync also writes
  # blocks anew that are half empty.
  - name: block-write-work-queue
    probe: block-write
    set: {mode: open, work-queue: 1000}
    duration: 700ms
    warmup: 50ms
    rounds: 2
    informative: true
  - name: block-sync-work-queue
    probe: block-sync
    set: {work-queue: 1000}
    duration: 700ms
    warmup: 50ms
    rounds: 2
    informative: true
  # A KV bucket that keeps four values of each key, for ever and for half a second.
  - name: block-write-bucket
    probe: block-write
    set: {mode: open, streams: 1, message-size: 128B, keys: 20000, history: 4, purge-every: 100, ttl: "0s,500ms"}
    duration: 1s
    warmup: 50ms
    rounds: 2
    informative: true
  # The largest messages that nats-server takes by default.
  - name: block-write-large
    probe: block-write
    set: {mode: closed, message-size: 1MiB}
    duration: 400ms
    warmup: 50ms
    rounds: 2
    informative: true
  # Ten times the messages for a second, and what is left of that in the next one.
  - name: block-write-bursts
    probe: block-write
    set: {mode: open, burst: 10}
    duration: 2s
    rounds: 2
    informative: true
  # States of megabytes: consumers that were given much and acknowledge little.
  - name: consumer-state-large
    probe: consumer-state
    set: {consumers: 2, pending: 200000}
    duration: 1s
    warmup: 50ms
    rounds: 2
    informative: true
  # Restarts on a stream from whose middle most messages are gone, as in an old work
  # queue, and on many small streams.
  - name: recovery-deletes
    probe: recovery
    set: {of: stores, state: "clean,killed", cache: cold, streams: 1, message-size: 64B, deletes: 100000}
    duration: 100ms
    rounds: 2
    informative: true
  - name: recovery-streams
    probe: recovery
    set: {of: stores, state: clean, cache: cold, streams: 1000, stored: 16KiB}
    duration: 100ms
    rounds: 2
    informative: true
  # What the workload asks of a disk: requests and bytes a second, counted at the device. Linux
  # writes a dirty file out every 30 s, and so does a round of that length.
  - name: disk-use
    probe: disk-use
    duration: 30s
    warmup: 2s
    rounds: 1
  # A real group of three servers, the leader on this volume, with the other two in memory: publishing at the
  # rate and without pause, the lag, what maintenance does, the snapshots of the meta
  # group, and elections.
  - name: raft-propose
    probe: raft-propose
    set: {mode: open, place: leader}
    duration: 3s
    warmup: 300ms
    rounds: 2
  - name: raft-propose-max
    probe: raft-propose
    set: {mode: closed, place: leader}
    duration: 2s
    warmup: 300ms
    rounds: 2
  - name: raft-lag
    probe: raft-lag
    set: {place: leader}
    duration: 4s
    warmup: 300ms
    rounds: 2
  - name: raft-stall
    probe: raft-stall
    set: {place: leader}
    duration: 5s
    warmup: 300ms
    rounds: 2
  - name: meta-snapshot
    probe: meta-snapshot
    set: {place: leader}
    duration: 3s
    rounds: 2
  - name: raft-election
    probe: raft-election
    set: {place: leader}
    duration: 1s
    rounds: 2
  # One durable term and vote write after another.
  - name: term-vote
    probe: term-vote
    set: {mode: write}
    duration: 300ms
  # All Raft groups vote at once, as after a restart or a cut network.
  - name: election-storm
    probe: term-vote
    set: {mode: storm, role: voter, bound: 4s}
    duration: 600ms
  # The same with the slots of a server before 2.12.14 and 2.14.4, to say which
  # servers this volume does not carry. It changes nothing in the verdict.
  - name: election-storm-older
    probe: term-vote
    set: {mode: storm, role: voter, bound: 4s, io-semaphore: "2.12.12"}
    duration: 600ms
    rounds: 2
    informative: true
limits:
  # What breaks nats-server.
  - limit: term-vote.election max < 4s
    title: Election storm of {groups} Raft groups
    level: fail
    why: >-
      Every Raft group stores its term and vote durably before it can elect a
      leader. A group that is not done within 4 s starts its election again,
      the next term has to be stored as well, and streams stay without a
      leader for as long as that goes on. 4 s is nats-server's shortest
      election timeout (minElectionTimeout in raft.go).
  - limit: block-sync.stall max < 2s
    title: Longest stall of writers during a periodic sync
    level: fail
    why: >-
      Every two minutes nats-server syncs the blocks that were written since,
      and a write to a block that is being synced waits. While this stall
      lasts the stream takes no message, and the connections and Raft groups
      that wait for it stand still too: publishers run into timeouts and
      leaders are lost. From 2 s on nats-server itself warns, with "Readloop
      processing time" and "Internal subscription took too long"
      (readLoopReport in client.go).
  - limit: block-write.store{mode=open} max < 2s
    title: Longest time to store a message at {rate} a second
    level: fail
    why: >-
      While this stall lasts the stream takes no message, and the connections
      and Raft groups that wait for it stand still too: publishers run into
      timeouts and leaders are lost. From 2 s on nats-server itself warns,
      with "Readloop processing time" and "Internal subscription took too
      long" (readLoopReport in client.go).
  - limit: canary.write max < 2s
    title: Longest time in which the volume stood still
    level: fail
    why: >-
      A small durable write is under way at any time of the run that nothing else is
      measured. While one takes this long, every Raft log, vote and stream on the
      volume waits: publishers run into timeouts and leaders are lost. From 2 s
      on nats-server itself warns (readLoopReport in client.go).
  - limit: fsync.fdatasync{step=fsync} p50 < 150ms
    title: Flush (fdatasync), p50
    level: fail
    why: >-
      In the default mode a message waits for no flush, but a server that takes over a
      leader does, several times for each group. Where a small durable write takes
      200 ms, leaders did not move to a real server within 15 s in five of eight tries;
      where it takes 100 ms they always did, in up to 10 s.
  - limit: fsync.fdatasync{pattern=append} max < 2s
    title: Longest flush (fdatasync), {concurrency} at once
    level: fail
    why: >-
      A flush that hangs this long holds the Raft log or stream that asked for
      it, and all who wait for its lock. In a three-node cluster one flush of
      3 s stopped the read loop, the subscriptions and publishing for 3 s.
      From 2 s on nats-server itself warns (readLoopReport in client.go).
  - limit: block-write{step=block-write-max} rate > 1000/s
    title: Store calls a second, sync {sync}, as fast as possible
    level: fail
    why: >-
      The workload asks for so many messages a second in all. A volume that
      cannot store as many even without pause fills every queue before it:
      first publishers wait, then nats-server drops messages from its ingest
      queue (at 100,000 messages or 128 MB) and publishers get errors. The
      number comes from the workload.
  - limit: fsync.throughput value > 10MB/s
    title: Bytes written and flushed a second
    level: fail
    why: >-
      Each message is written twice, into the Raft log of its stream and into the
      stream: 1,000 messages of 1 KiB make the leader's server write 2.25 MB a
      second (raft-propose.written). The kernel keeps up to 30 s of that in
      memory and then writes it out at once, and a flush that comes then waits
      for all of it. In ten minutes of a real group publishers waited up to
      7.3 s on a volume of 10 MB/s, and at 4 MB/s a stream lost its quorum. No
      check of a minute meets that.
  - limit: recovery.restart max < 10s
    title: Restart of a server with its streams and Raft groups
    level: fail
    why: >-
      A server that restarts reads the state of every stream and, when they
      are encrypted, the whole last block of each, and the files of every
      consumer. Then it starts their Raft groups one after the other, each
      with several reads and a durable write. Until that is done its groups
      live on the other two servers, and one more that fails stops them all. After 10 s without a majority a
      Raft leader counts its quorum as lost (lostQuorumInterval in raft.go).
  - limit: recovery.lost_messages value <= 0
    title: Acknowledged messages lost by a restart
    level: fail
    why: >-
      What was acknowledged must be there after a restart. A volume that gives
      back other bytes than were written to it loses messages, and no replica
      repairs that when all of them are on such volumes. A kill leaves the
      page cache to the kernel, so not even unsynced messages may be missing.
  - limit: mixed.store max < 2s
    title: Longest time to store a message while everything else runs
    level: fail
    why: >-
      The same stall as block-write.store, with everything that a node does at
      the same time. From 2 s on nats-server itself warns (readLoopReport in
      client.go).
  - limit: raft-propose.cluster_formed max < 20s
    title: Three servers form a cluster
    level: fail
    why: >-
      Before a cluster does anything its meta group needs a leader, and every
      vote for one is a durable write. Three servers on healthy disks take 0.1
      to 8 s. By 20 s at least two elections have failed, because the server on
      this volume votes too late or asks for votes again and again
      (maxElectionTimeout in raft.go is 9 s).
  - limit: raft-propose.leaders_moved max < 10s
    title: Leaders move to the server on this volume
    level: fail
    why: >-
      When another server is about to stop, it hands its groups over to this
      one: an election for each, and the durable writes of one. A stream takes
      no message between its old leader and the new one. After 10 s without a
      majority a Raft leader counts its quorum as lost (lostQuorumInterval in
      raft.go).
  - limit: raft-propose.ack{mode=open} p99 < 10ms
    title: Publish acknowledged by a majority, p99
    level: warn
    why: >-
      A publish is acknowledged when a majority of the servers has it in its
      Raft log, and the leader's own write comes first. When one in a hundred
      takes over 10 ms at the rate that is asked, publishers wait and replicas
      begin to lag. The number is etcd's for a commit to its Raft log (10 ms
      at p99), applied to a whole publish. This is a warning, because three
      servers and their clients share this machine's CPUs here.
  - limit: raft-propose.ack{mode=open} max < 2s
    title: Longest wait for the acknowledgement of a publish
    level: fail
    why: >-
      nats-server itself calls 2 s too long (readLoopReport in client.go), so
      no publish of a real group may wait that long. Most clients give up
      after 5 s. A publish that is refused or never answered counts as longer.
  - limit: raft-propose.leaders_lost value <= 0
    title: Leaders lost while messages are published
    level: fail
    why: >-
      No server was killed, so this volume caused every election: its server
      missed the heartbeats, which come every second, for 4 s or more. Until
      there is a new leader, publishes to that stream are refused.
  - limit: raft-stall.pause max < 2s
    title: Longest pause of publishers during syncs, state files and snapshots
    level: fail
    why: >-
      While the leader's volume holds up a sync, a state or a snapshot, its
      group's lock is held and acknowledgements stop. From 2 s on nats-server
      warns of its own read loops and subscriptions (readLoopReport in
      client.go), and at 4 s the first followers ask for an election.
  - limit: raft-stall.leaders_lost value <= 0
    title: Leaders lost during syncs, state files and snapshots
    level: fail
    why: >-
      A sync, a state or a snapshot that costs a group its leader comes again
      every two minutes. Until there is a new leader, publishes to that stream
      are refused.
  - limit: raft-propose{step=raft-propose-max} rate > 1000/s
    title: Publishes acknowledged a second, as fast as possible
    level: fail
    why: >-
      The workload asks for so many messages a second in all. A group that
      cannot acknowledge as many even without pause fills every queue before
      it, and publishers get errors. The number comes from the workload.
  - limit: meta-snapshot.whole max < 2s
    title: Longest snapshot of the meta group
    level: fail
    why: >-
      While the leader of the meta group takes its snapshot no stream or
      consumer is made, moved or deleted. From 2 s on nats-server itself warns
      (Metalayer async snapshot took, in jetstream_cluster.go).
  - limit: raft-election.leaders_lost value <= 0
    title: Leaders lost that nobody asked for, beside elections
    level: fail
    why: >-
      No server had been killed yet, so this volume caused every election.
      Until there is a new leader, publishes are refused.
  - limit: raft-election.killed max < 27s
    title: Streams led again after a server was killed
    level: fail
    why: >-
      With one server dead the vote of the one on this volume is needed for
      every leader. The others notice after 4 to 9 s; after three times the
      longest of these two elections have failed (maxElectionTimeout in
      raft.go), and streams stay without a leader for as long as that goes on.
  - limit: consumer-state.write{step=consumer-state} p50 < 200ms
    title: Writing the states of busy consumers, p50
    level: fail
    why: >-
      A consumer that reads writes its state up to every 100 ms, and on ext4 each time is
      a write of the disk. A volume with fewer operations a second has a queue all of
      the time, and each commit of its journal waits in it several times. Publishers of
      a real group with 43 consumers waited up to 3.3 s on 100 IOPS, and 2.1 s on 200,
      where a state takes just over 200 ms (one run each).
  # What a healthy volume does.
  - limit: raft-stall.readloop value < 100ms
    title: Longest pause of a read loop
    level: warn
    why: >-
      On a healthy node nothing holds a read loop for more than 100 ms. One
      that stands still delays every client and every group behind that
      connection. nats-server itself warns from 2 s on (readLoopReport in
      client.go).
  - limit: raft-lag.lag value < 100
    title: Entries that the server on this volume lags behind
    level: warn
    why: >-
      On a healthy node fewer than 100 entries are on their way from the
      leader's log to this server's streams. That is the normal figure of a
      healthy three-node cluster, and what comes in 10 ms at 10,000 messages a
      second, so at up to that rate 100 is the bound.
  - limit: meta-snapshot.whole p50 < 10ms
    title: Snapshot of the meta group, median
    level: warn
    why: >-
      With 4 streams and 43 consumers a healthy node takes a snapshot of the
      meta group in under 10 ms. Most of what is over that is the disk: see
      meta-snapshot.install.
  - limit: raft-election.stepped_down max < 4s
    title: A stream led again after its leader stepped down
    level: warn
    why: >-
      A leader that hands over is followed within some 100 ms. Over 4 s the
      shortest election timeout has passed, so the handover itself has failed
      and an ordinary election took its place (minElectionTimeout in raft.go).
  - limit: fsync.throughput value > 25MB/s
    title: Bytes written and flushed a second
    level: warn
    why: >-
      In ten minutes of a real group publishers waited up to 0.8 s on a volume of
      25 MB/s, and up to 7.3 s at 10 MB/s.
  - limit: recovery.restart max < 5s
    title: Restart of a server with its streams and Raft groups
    level: warn
    why: >-
      The same, half as long. A restart that takes this long here reads some hundred times from a disk
      that needs 10 ms for each, as one that turns does. On such a disk the groups of a real server were
      back after 11 to 12 s where this step took 9.5 s.
  - limit: fsync.fdatasync{step=fsync} p99 < 10ms
    title: Flush (fdatasync), p99
    level: warn
    why: >-
      A rule of thumb for any Raft log: etcd asks for a fdatasync that takes
      under 10 ms at p99. Over it, elections, snapshots and syncs get slow,
      and servers with few I/O slots (max_concurrent_io) or with
      sync_interval: always get into trouble first. Messages in the default
      mode do not wait for a flush, so by itself this fails nothing.
  - limit: block-sync.store_outside_sync p99 < 10ms
    title: Storing a message between two syncs, p99
    level: warn
    why: >-
      A stream stores one message after the other. When one in a hundred takes
      over 10 ms, proposals queue up behind it, publishers wait and replicas lag,
      all day and not only for the moment of a sync. The number is etcd's for a
      commit to its Raft log (10 ms at p99). It is a warning: what breaks a
      server is a stall of 2 s, or a rate under the workload's.
  - limit: block-sync.stall max < 100ms
    title: Longest stall of writers during a periodic sync
    level: warn
    why: >-
      On a healthy replicated server nothing holds the read loop for more than
      100 ms. A sync that stalls writers longer is felt by clients every two
      minutes and leaves less room before the 2 s at which nats-server warns.
      The number is the normal figure of a healthy three-node cluster, so
      crossing it breaks nothing by itself.
  - limit: full-state.during max < 200ms
    title: Longest WriteFullState during a periodic sync
    level: warn
    why: >-
      Every 2 to 2.5 minutes nats-server writes the state of each stream, and
      when that meets the sync of the stream's blocks it waits for the same
      locks; so does every write that comes after it. On a healthy node the
      call takes under 100 ms, and here it waits for a sync of 8 MiB besides:
      67 ms at 125 MB/s. In an outage it took 66 s for 73 bytes.
  - limit: last-checksum.disk{block-size=2MiB,cipher=chacha} p90 < 100ms
    title: Reading the last checksum of an encrypted block of {block-size}, p90
    level: warn
    why: >-
      WriteFullState and every restart need the checksum of the last message,
      and of an encrypted block nats-server reads all to get it. On a healthy
      node the whole call takes under 100 ms, so what the disk adds to this
      read (its time with the page cache empty less the time of the same read
      from it) may not take as long.
  - limit: consumer-state.store{sync=default} p99 < 10ms
    title: Storing a message while {consumers} consumers write their states, p99
    level: warn
    why: >-
      The same as block-write.store p99, while the consumers write their
      states beside it: small files and renames that share the disk and the
      I/O slots with the writers (etcd's number for a commit to its Raft log).
  - limit: mixed.state max < 100ms
    title: Longest WriteFullState while everything else runs
    level: warn
    why: >-
      The same as full-state.during, with everything that a node does at the
      same time.
  - limit: consumer-state.write{step=consumer-state} p50 < 100ms
    title: Writing the states of busy consumers, p50
    level: warn
    why: >-
      A consumer that reads writes its state up to every 100 ms. Where that takes longer,
      the volume has fewer operations a second than the workload asks for all of the
      time, and everything else waits behind these. Publishers of a real group with 43
      consumers waited up to 1.1 s on 300 IOPS (one run).
# What the volume gives, in plain figures. The first three stand in the answer.
figures:
  - figure: term-vote.groups_elected{step=election-storm} value
    title: Raft groups elected within {bound}, roughly
    asked: raft-groups
  - figure: raft-propose.ack{step=raft-propose} p99
    title: Publish acknowledged by a majority, p99
  - figure: fsync.fdatasync{step=fsync} p99
    title: Flush, p99
  - figure: recovery.restart{step=recovery} max
    title: Restart, the longest
  - figure: fsync.fdatasync{step=fsync} rate
    title: Flushes a second, one writer
  - figure: fsync.fdatasync{step=fsync-parallel} rate
    title: Flushes a second, {concurrency} writers
  - figure: fsync.throughput{step=fsync-sequential} value
    title: Bytes written and flushed
  - figure: block-write.store{step=block-write-max} rate
    title: Store calls a second, sync {sync}
    asked: messages-per-second
