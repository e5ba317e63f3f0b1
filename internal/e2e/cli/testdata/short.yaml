name: short
description: One round of fsync. A long max-duration avoids timeouts on a busy machine.
workload: {messages-per-second: 1000, message-size: 1KiB, streams: 4, consumers: 4, replicas: 3, sync: default, cipher: none, compression: none}
max-duration: 10m
rounds: 1
steps:
  - {name: fsync, probe: fsync, set: {concurrency: 1}, duration: 500ms}
thresholds:
  - {fail: fsync.max < 1h, why: Any volume passes this.}
