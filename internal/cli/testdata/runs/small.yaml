name: small
description: Two short steps, for the saved runs of the CLI tests.
workload:
  streams:
    - {count: 4, rate: 1000, size: 1KiB, consumers: [{count: 43}]}
duration: 20s
steps: [fsync, workload]
thresholds:
  - {fail: fsync.p50 < 100ms, why: A healthy volume passes this.}
  - {warn: fsync.p50 < 10ms, why: A slow volume gets a warning.}
