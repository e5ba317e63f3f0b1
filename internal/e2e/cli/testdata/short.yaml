name: short
description: The shortest run of fsync.
workload:
  streams: [{count: 4, rate: 1000, size: 1KiB, consumers: [{count: 4}]}]
duration: 3s
steps: [fsync]
thresholds:
  - {fail: fsync.max < 1h, why: Any volume passes this.}
