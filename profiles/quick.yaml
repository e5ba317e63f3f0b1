# The built-in profile quick. It asks the same as raft, of the steps that matter most.
name: quick
version: 1
description: >-
  A first look in 15 s: the workload of raft, but only its limits on flushes, bandwidth,
  writes, syncs, consumers and election storms, in short rounds. It has no Raft group
  and no restart, and sees stalls only of the 14 s that it looks.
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
planned: 14s
budget: 30s
rounds: 3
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
    duration: 400ms
    warmup: 50ms
  # The bandwidth that syncs, catch-ups and snapshots have to share.
  - name: fsync-sequential
    probe: fsync
    set: {size: 1MiB, pattern: sequential}
    duration: 500ms
  # Consumers that read write their states all of the time, while messages are stored.
  # Of many consumers most are idle, and nobody knows which share.
  - name: consumer-state
    probe: consumer-state
    set: {parts: together, busy: 48, max-bytes: 4MiB}
    duration: 500ms
    warmup: 400ms
    rounds: 2
  # Messages stored at the rate that is asked, each due at its own moment.
  - name: block-write
    probe: block-write
    set: {mode: open}
    duration: 750ms # without a warm-up, which at a low rate would take all messages
  # What writers feel while nats-server syncs its dirty blocks. Between the syncs
  # too few messages are stored here to judge; block-write judges the same rate.
  - name: block-sync
    probe: block-sync
    duration: 700ms
    warmup: 50ms
  # All Raft groups vote at once, as after a restart or a cut network.
  - name: election-storm
    probe: term-vote
    set: {mode: storm, role: voter, bound: 4s}
    duration: 400ms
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
  - limit: fsync.throughput value > 25MB/s
    title: Bytes written and flushed a second
    level: warn
    why: >-
      In ten minutes of a real group publishers waited up to 0.8 s on a volume of
      25 MB/s, and up to 7.3 s at 10 MB/s.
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
  - figure: fsync.fdatasync{step=fsync} p99
    title: Flush, p99
  - figure: fsync.fdatasync{step=fsync} rate
    title: Flushes a second, one writer
  - figure: fsync.throughput{step=fsync-sequential} value
    title: Bytes written and flushed
