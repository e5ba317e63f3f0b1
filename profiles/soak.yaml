# The built-in profile soak. It takes an hour, or as long as --duration says.
name: soak
version: 1
description: >-
  What a check of a minute cannot see: burst credits that run out, a backup at night,
  a stall once an hour, a drive that gets hot. It stores 1,000 messages a second,
  flushes and elects at the rate of a live server, for an hour or up to six
  (--duration 6h), and tells what changed and when. Ctrl-C ends it with the verdict
  for the time until then.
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
budget: 1h
steady: true # the steps take turns, one turn a minute, until the budget ends
rounds: 60
steps:
  # Messages arrive at the rate that is asked, and each stream is synced once.
  - name: block-sync
    probe: block-sync
    set: {syncs: 4}
    duration: 43s
    warmup: 500ms
  # etcd's recipe for a log device at the rate of a server's own small durable writes.
  - name: fsync
    probe: fsync
    set: {size: 2300B, concurrency: 1, pattern: append, writes-per-second: 20}
    duration: 12s
    warmup: 500ms
  # All Raft groups vote at once, as after a restart or a cut network, every ten
  # minutes.
  - name: election-storm
    probe: term-vote
    set: {mode: storm, role: voter, bound: 4s}
    duration: 600ms
    rounds: 6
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
      The same as block-write.store p99, for the time between two syncs: a
      stream that is slow here is slow all day and not only for the moment of
      a sync. A proposal that takes over 10 ms at p99 makes publishers wait
      and replicas lag (etcd's number for a commit to its Raft log).
  # What a healthy volume does.
  - limit: fsync.fdatasync{step=fsync} p99 < 10ms
    title: Flush (fdatasync), p99
    level: warn
    why: >-
      A rule of thumb for any Raft log: etcd asks for a fdatasync that takes
      under 10 ms at p99. Over it, elections, snapshots and syncs get slow,
      and servers with few I/O slots (max_concurrent_io) or with
      sync_interval: always get into trouble first. Messages in the default
      mode do not wait for a flush, so by itself this fails nothing.
  - limit: block-sync.stall max < 100ms
    title: Longest stall of writers during a periodic sync
    level: warn
    why: >-
      On a healthy replicated server nothing holds the read loop for more than
      100 ms. A sync that stalls writers longer is felt by clients every two
      minutes and leaves less room before the 2 s at which nats-server warns.
      The number is the normal figure of a healthy three-node cluster, so
      crossing it breaks nothing by itself.
# What the volume carries; the report also has them over time.
figures:
  - figure: block-sync.store_outside_sync p99
    title: Message stored, p99
  - figure: block-sync.stall max
    title: Stall in a sync
  - figure: fsync.fdatasync p50
    title: Flush, p50
  - figure: fsync.fdatasync p99
    title: Flush, p99
  - figure: term-vote.election max
    title: Elections
