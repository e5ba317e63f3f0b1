name: old-messages
extends: raft
workload:
  streams:
    - {name: log, count: 1, rate: 4, size: 32KiB, stored: 1GB, consumers: [{count: 1, lag: 1h}, {count: 1, replay_rate: 8}]}
    - {name: jobs, count: 1, rate: 4, size: 32KiB, config: {retention: workqueue}, consumers: [{count: 2, lag: 1h}]}
    - {name: bucket, count: 1, rate: 4, size: 1KiB, keys: 100, config: {max_msgs_per_subject: 1}, consumers: [{count: 1, config: {ack_policy: none, mem_storage: true, num_replicas: 1}}]}
    - {name: bus, count: 1, rate: 4, size: 32KiB, config: {retention: interest}, consumers: [{count: 1}, {count: 1, lag: 1h}]}
