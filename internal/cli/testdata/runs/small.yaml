name: small
description: Two short steps, for the saved runs of the CLI tests.
workload: {messages-per-second: 1000, message-size: 1KiB, streams: 4, consumers: 43, sync: default, cipher: none, compression: none, io-semaphore: 0}
max-duration: 20s
rounds: 5
steps:
  - {name: fsync, probe: fsync, set: {concurrency: "1"}, duration: 300ms}
  - {name: write, probe: block-write, set: {mode: open, concurrency: "4"}, duration: 100ms}
thresholds:
  - {fail: fsync.p50 < 100ms, why: A healthy volume passes this.}
  - {warn: fsync.p50 < 10ms, why: A slow volume gets a warning.}
