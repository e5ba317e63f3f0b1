# The built-in profile strict. It is raft without the Raft group, with the figures of a
# healthy volume as demands.
name: strict
version: 1
description: >-
  For choosing a volume: the workload of raft, but slower than a healthy volume is a
  fail and not a warning. It tests only nats-server's file store; raft, full and
  incident-slow-storage also test a real group of three servers.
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
planned: 63s
budget: 3m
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
  # Consumers that read write their states all of the time, while messages are stored.
  # Of many consumers most are idle, and nobody knows which share.
  - name: consumer-state
    probe: consumer-state
    set: {parts: together, busy: 48, max-bytes: 4MiB}
    duration: 700ms
    warmup: 400ms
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
  # The same for a server of 2.12.4 and older that leads all groups and stands again:
  # one write a group, the least that an election takes.
  - name: election-storm-candidate
    probe: term-vote
    set: {mode: storm, role: candidate, bound: 4s}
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
  - limit: fsync.fdatasync{pattern=append} max < 2s
    title: Longest flush (fdatasync), {concurrency} at once
    level: fail
    why: >-
      A flush that hangs this long holds the Raft log or stream that asked for
      it, and all who wait for its lock. In a three-node cluster one flush of
      3 s stopped the read loop, the subscriptions and publishing for 3 s.
      From 2 s on nats-server itself warns (readLoopReport in client.go).
  - limit: block-sync.store_outside_sync p99 < 10ms
    title: Storing a message between two syncs, p99
    level: fail
    why: >-
      A stream stores one message after the other. When one in a hundred takes
      over 10 ms, proposals queue up behind it, publishers wait and replicas lag,
      all day and not only for the moment of a sync. The number is etcd's for a
      commit to its Raft log (10 ms at p99).
  - limit: block-write{step=block-write-max} rate > 1000/s
    title: Store calls a second, sync {sync}, as fast as possible
    level: fail
    why: >-
      The workload asks for so many messages a second in all. A volume that
      cannot store as many even without pause fills every queue before it:
      first publishers wait, then nats-server drops messages from its ingest
      queue (at 100,000 messages or 128 MB) and publishers get errors. The
      number comes from the workload.
  - limit: fsync.throughput value > 25MB/s
    title: Bytes written and flushed a second
    level: fail
    why: >-
      Each message is written twice, into the Raft log of its stream and into the
      stream. The kernel keeps up to 30 s of that in memory and then writes it out
      at once, and a flush that comes then waits for all of it. In ten minutes of a
      real group publishers waited up to 0.8 s on a volume of 25 MB/s, and up to
      7.3 s at 10 MB/s.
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
  # What a healthy volume does.
  - limit: recovery.restart max < 5s
    title: Restart of a server with its streams and Raft groups
    level: fail
    why: >-
      The same, half as long. A restart that takes this long here reads some hundred times from a disk
      that needs 10 ms for each, as one that turns does. On such a disk the groups of a real server were
      back after 11 to 12 s where this step took 9.5 s.
  - limit: fsync.fdatasync{step=fsync} p99 < 10ms
    title: Flush (fdatasync), p99
    level: fail
    why: >-
      etcd asks of a device for a Raft log that a fdatasync takes under 10 ms
      at p99. Over it, elections, snapshots and syncs get slow, and servers
      with few I/O slots (max_concurrent_io) get into trouble first. This
      profile takes the rule of thumb for a demand: it leaves room for bad
      days.
  - limit: block-sync.stall max < 100ms
    title: Longest stall of writers during a periodic sync
    level: fail
    why: >-
      On a healthy replicated server nothing holds the read loop for more than
      100 ms. A sync that stalls writers longer is felt by clients every two
      minutes and leaves less room before the 2 s at which nats-server warns.
      The number is the normal figure of a healthy three-node cluster; this
      profile asks for it.
  - limit: full-state.during max < 100ms
    title: Longest WriteFullState during a periodic sync
    level: fail
    why: >-
      Every 2 to 2.5 minutes nats-server writes the state of each stream, and
      when that meets the sync of the stream's blocks it waits for the same
      locks; so does every write that comes after it. On a healthy node the
      call takes under 100 ms; this profile asks for it. In an outage it took
      66 s for 73 bytes.
  - limit: consumer-state.write{step=consumer-state} p50 < 100ms
    title: Writing the states of busy consumers, p50
    level: fail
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
