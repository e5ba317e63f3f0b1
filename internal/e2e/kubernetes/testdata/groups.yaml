name: groups
extends: raft
workload:
  server: {cipher: aes}
  streams:
    - {name: events, count: 1, rate: 300, size: 1KiB, consumers: [{count: 2}]}
    - {name: jobs, count: 2, rate: 100, size: 512B, config: {retention: workqueue}, consumers: [{count: 2}]}
    - {name: settings, count: 1, rate: 50, size: 256B, keys: 1000, config: {max_msgs_per_subject: 1}}
