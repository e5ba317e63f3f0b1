# The built-in profile incident-catchup: the catch-up of an outage.
name: incident-catchup
version: 1
description: >-
  How long would a new server of a group take to catch up, and how much memory
  would that cost each server? In one outage it took 77 GB of memory, with a
  stream of 9 GB and 41 consumers. The stream is as large as this machine, the
  volume and the budget allow. Up to 6 minutes.
workload:
  messages-per-second: 1000
  message-size: 1KiB
  streams: 1
  consumers: 41
  replicas: 3
  sync: default
  cipher: none
  compression: none
  io-semaphore: 0 # the default of today's nats-server, 4096
planned: 330s
budget: 6m
rounds: 3
steps:
  # A server comes back with an empty store while the others serve.
  - name: catchup
    probe: catchup
    set: {cause: wipe, stream-size: 9GB, scale: fit}
    duration: 3s
    warmup: 500ms
limits:
  - limit: catchup.missing value <= 0
    title: Acknowledged messages that a server does not hold afterwards
    level: fail
    why: >-
      A message that was acknowledged is on a majority of the servers, and after
      a catch-up on all of them. One that is missing is lost for good when the
      servers that have it are replaced.
  - limit: catchup.peak value < 8GiB
    title: Memory of a server during the catch-up
    level: fail
    why: >-
      A server that takes more memory than its pod may have is killed, begins
      the catch-up anew, and is killed again. 8 GiB is what the documentation of
      NATS gives a JetStream server to begin with; --memory-limit says what
      yours has.
  - limit: catchup.current max < 2m
    title: Catch-up of a server with an empty store
    level: fail
    why: >-
      Until the server is current the group has no server to spare: one more
      that fails takes the majority with it. 2 minutes is when the probe gives
      up (give-up); a stream as small as this one should be there long before.
  - limit: catchup.ack max < 2s
    title: Longest wait for the acknowledgement of a publish during the catch-up
    level: warn
    why: >-
      Publishing should go on while a server catches up. From 2 s on nats-server
      itself warns (readLoopReport in client.go). It only warns here because
      three servers and all consumers share the processors of this machine.
  - limit: catchup.errors value <= 0
    title: Catch-ups that stalled, were aborted or failed
    level: warn
    why: >-
      A catch-up that does not end well begins again, and what it sent is sent
      once more. nats-server tells of each in its log.
figures:
  - figure: catchup.speed value
    title: Catch-up, bytes a second
  - figure: catchup.consumed value
    title: Messages a second to consumers meanwhile
  - figure: catchup.consumed_before value
    title: The same before the catch-up
  - figure: catchup.read_amplification value
    title: Bytes that the leader read from files for each one that the server got
