# Prometheus alerting rules for storebench.
groups:
  # For scheduled checks, such as a nightly one, exported through node_exporter's textfile collector:
  #
  #   storebench check /var/lib/nats --allow-live -o prometheus=/var/lib/node_exporter/storebench.prom
  - name: storebench
    rules:
      - alert: StorebenchCheckFailed
        expr: storebench_verdict_status{status="fail"} == 1
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.path }} on {{ $labels.instance }} cannot sustain the workload of profile {{ $labels.profile }}"
          description: "Query storebench_threshold_status{status=\"fail\"} == 1 for the failed thresholds. Run storebench report on the host for the cause and fix."
      - alert: StorebenchThresholdFailed
        expr: storebench_threshold_status{status="fail"} == 1
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.path }} on {{ $labels.instance }} failed the threshold {{ $labels.threshold }}"
      - alert: StorebenchLowHeadroom
        expr: storebench_threshold_margin_ratio{level="fail"} < 1.5
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.path }} on {{ $labels.instance }} has only {{ $value | printf \"%.2f\" }}x margin on {{ $labels.threshold }}"
      - alert: StorebenchHeadroomDecreasing
        expr: storebench_threshold_margin_ratio{level="fail"} < 0.5 * max_over_time(storebench_threshold_margin_ratio{level="fail"}[30d])
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.path }} on {{ $labels.instance }} has lost over half of its margin on {{ $labels.threshold }} in 30 days"
      - alert: StorebenchCheckInconclusive
        expr: storebench_verdict_status{status="inconclusive"} == 1
        for: 3d
        labels:
          severity: info
        annotations:
          summary: "{{ $labels.path }} on {{ $labels.instance }}: checks have been inconclusive for 3 days; the host may be too busy"
      - alert: StorebenchCheckStale
        expr: time() - storebench_run_end_timestamp_seconds > 3 * 86400
        labels:
          severity: info
        annotations:
          summary: "{{ $labels.path }} on {{ $labels.instance }} has not been checked for 3 days"

  # For storebench monitor. Use a scrape interval of 15 s or less.
  - name: storebench-monitor
    rules:
      - alert: StorebenchIOHang
        # A Raft leader considers its quorum lost after 10 s.
        expr: storebench_canary_age_seconds - storebench_canary_interval_seconds > 10 unless storebench_canary_paused == 1
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.path }} on {{ $labels.instance }} has not completed a durable write for {{ $value | humanizeDuration }}"
          description: "Raft leaders on this node will lose quorum. Move them to other nodes, inspect the device and run storebench doctor. Do not restart multiple nodes."
      - alert: StorebenchIOErrors
        expr: increase(storebench_canary_errors_total{reason!="other"}[5m]) > 0
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.path }} on {{ $labels.instance }} has write errors ({{ $labels.reason }})"
          description: "See the storebench monitor log for the error, and dmesg for device errors."
      - alert: StorebenchIOStalls
        expr: increase(storebench_canary_stalled_seconds_total[10m]) > 30
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.path }} on {{ $labels.instance }} stalled for {{ $value | humanizeDuration }} of the last 10 minutes"
      - alert: StorebenchHighFsyncLatency
        # With native histograms enabled, Prometheus may drop the classic _bucket series.
        expr: >-
          (histogram_quantile(0.99, rate(storebench_canary_fsync_seconds_bucket[10m]))
          or histogram_quantile(0.99, rate(storebench_canary_fsync_seconds[10m]))) > 0.01
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.path }} on {{ $labels.instance }}: fsync p99 is {{ $value | humanizeDuration }} (threshold 10 ms)"
      - alert: StorebenchVolumeFull
        expr: storebench_canary_paused == 1 or storebench_volume_available_bytes / storebench_volume_size_bytes < 0.05
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.path }} on {{ $labels.instance }} is nearly full; nats-server disables JetStream when it runs out of space"
      - alert: StorebenchVolumeFillingUp
        expr: predict_linear(storebench_volume_available_bytes[6h], 86400) < 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.path }} on {{ $labels.instance }} will be full within 24 hours at the rate of the last 6 hours"
      - alert: StorebenchIOSemaphoreContention
        # 0.2 s of waiting per second is also the threshold of storebench doctor.
        expr: rate(storebench_io_semaphore_wait_seconds_total[5m]) > 0.2
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "nats-server using {{ $labels.path }} on {{ $labels.instance }} is waiting for the I/O semaphore: raise max_concurrent_io, or use a faster volume"
      - alert: StorebenchServerStorageErrors
        expr: increase(storebench_log_lines_total{kind=~"write-error|out-of-resources|data-damaged|restore-failed|state-write-slow|raft-overrun|no-quorum"}[5m]) > 0
        labels:
          severity: warning
        annotations:
          summary: "nats-server using {{ $labels.path }} on {{ $labels.instance }} logged {{ $labels.kind }}; run storebench doctor on its log"
