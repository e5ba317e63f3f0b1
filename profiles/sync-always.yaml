# The built-in profile sync-always. It is raft without the Raft group, for servers with
# sync_interval: always.
name: sync-always
version: 1
description: >-
  For servers with sync_interval: always, where every message waits for flushes of
  the volume: 4 streams with replicas at 200 messages a second. It tests only
  nats-server's file store; raft, full and incident-slow-storage also test a real
  group of three servers.
workload:
  messages-per-second: 200
  message-size: 1KiB
  streams: 4
  consumers: 43
  replicas: 3
  sync: always
  cipher: none
  compression: none
  io-semaphore: 0 # the default of today's nats-server, 4096
planned: 70s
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
  # Messages stored at the rate that is asked, each due at its own moment. These wait for the volume, so
  # they are watched for long: stalls come seconds apart.
  - name: block-write
    probe: block-write
    set: {mode: open}
    duration: 6s
    warmup: 100ms
  # The most messages a second that the streams store.
  - name: block-write-max
    probe: block-write
    set: {mode: closed}
    duration: 600ms
    warmup: 100ms
  # The same where no message shares a flush: what is left when a follower is slower than the leader.
  - name: block-write-alone
    probe: block-write
    set: {mode: closed, flushes: own}
    duration: 600ms
    warmup: 100ms
    rounds: 3
  # What writers feel while nats-server runs its periodic sync. With one replica it finds
  # every block clean. Those of replicated streams wait for it: only Raft logs are flushed.
  - name: block-sync
    probe: block-sync
    rounds: 2
    duration: 2s
    warmup: 100ms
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
  - limit: block-write.store{mode=open} p99 < 20ms
    title: Storing a message at {rate} a second, p99
    level: fail
    why: >-
      A message counts once a majority of the servers has flushed it: the leader
      first, then a follower. When one in a hundred takes over 20 ms at the rate
      that is asked, publishers wait, and replicas begin to lag. The number is
      etcd's for a flush of its Raft log (10 ms at p99), twice.
  - limit: block-write{step=block-write-max} rate > 200/s
    title: Messages stored a second, as fast as possible
    level: fail
    why: >-
      The workload asks for 200 messages a second in all. A volume that cannot
      store as many even without pause fills every queue before it: first
      publishers wait, then nats-server drops messages from its ingest queue
      (at 100,000 messages or 128 MB) and publishers get errors. The number
      comes from the workload.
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
  - limit: block-write{step=block-write-alone} rate > 200/s
    title: Messages stored a second, a flush for each
    level: warn
    why: >-
      Messages share flushes only while they wait for the leader. A follower
      flushes what it gets one after the other. When it is slower than the
      leader, even by a little, messages wait for it instead, and each one
      gets a flush of its own: a real group whose followers took 24 ms for a flush in
      place of the leader's 20 ms stored a quarter as many.
  - limit: fsync.fdatasync{step=fsync} p99 < 10ms
    title: Flush (fdatasync), p99
    level: fail
    why: >-
      With sync_interval: always every message waits for a flush on a majority
      of the servers, so the flush is the time that a proposal takes. etcd,
      which works the same way, asks for a fdatasync under 10 ms at p99.
  - limit: block-sync.stall max < 100ms
    title: Longest stall of writers during a periodic sync
    level: warn
    why: >-
      On a healthy replicated server nothing holds the read loop for more than
      100 ms. A sync that stalls writers longer is felt by clients every two
      minutes and leaves less room before the 2 s at which nats-server warns.
      The number is the normal figure of a healthy three-node cluster, so
      crossing it breaks nothing by itself.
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
  - figure: block-write.store{step=block-write-max} rate
    title: Messages stored a second, {concurrency} publishers, at most
    asked: messages-per-second
  - figure: block-write.store{step=block-write-alone} rate
    title: Messages stored a second, a flush for each
    asked: messages-per-second
  - figure: term-vote.groups_elected{step=election-storm} value
    title: Raft groups elected within {bound}, roughly
    asked: raft-groups
  - figure: block-write.store{step=block-write-max} p99
    title: Acknowledged after, {concurrency} publishers that always wait, p99
  - figure: fsync.fdatasync{step=fsync} p99
    title: Flush, p99
  - figure: fsync.fdatasync{step=fsync} rate
    title: Flushes a second, one writer
  - figure: fsync.fdatasync{step=fsync-parallel} rate
    title: Flushes a second, {concurrency} writers
  - figure: fsync.throughput{step=fsync-sequential} value
    title: Bytes written and flushed
