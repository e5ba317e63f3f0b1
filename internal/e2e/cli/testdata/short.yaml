name: short
description: One round of fsync. The budget is long, so that no timeout is short on a busy machine.
workload: {messages-per-second: 1000, message-size: 1KiB, streams: 4, consumers: 4, replicas: 3, sync: default, cipher: none, compression: none}
budget: 10m
rounds: 1
steps:
  - {name: fsync, probe: fsync, set: {concurrency: 1}, duration: 500ms}
limits:
  - {limit: fsync.fdatasync max < 1h, level: fail, why: Any volume passes this.}
