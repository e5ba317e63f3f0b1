# Alerts for Prometheus, in two groups.
groups:
  # On the files that storebench check -o prometheus=FILE.prom writes into the directory of
  # node_exporter's textfile collector, say once a night:
  #
  #   storebench check /var/lib/nats --allow-live -o prometheus=/var/lib/node_exporter/storebench.prom
  - name: storebench
    rules:
      - alert: StorebenchVolumeFails
        expr: storebench_verdict_status{status="fail"} == 1
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.path }} on {{ $labels.instance }} cannot sustain what profile {{ $labels.profile }} asks"
          description: "Which limits: storebench_threshold_status{status=\"fail\"} == 1. Why, and what to do: storebench report on that machine."
      - alert: StorebenchLimitFails
        expr: storebench_threshold_status{status="fail"} == 1
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.path }} on {{ $labels.instance }} breaks the limit {{ $labels.threshold }}"
      - alert: StorebenchLittleHeadroom
        expr: storebench_threshold_margin_ratio{level="fail"} < 1.5
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.path }} on {{ $labels.instance }} keeps {{ $labels.threshold }} only {{ $value | printf \"%.2f\" }} times over"
      - alert: StorebenchHeadroomShrinks
        expr: storebench_threshold_margin_ratio{level="fail"} < 0.5 * max_over_time(storebench_threshold_margin_ratio{level="fail"}[30d])
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.path }} on {{ $labels.instance }} has lost over half of its headroom of {{ $labels.threshold }} within 30 days"
      - alert: StorebenchInconclusive
        expr: storebench_verdict_status{status="inconclusive"} == 1
        for: 3d
        labels:
          severity: info
        annotations:
          summary: "{{ $labels.path }} on {{ $labels.instance }}: storebench could not tell for 3 days; the machine may be too busy"
      - alert: StorebenchOld
        expr: time() - storebench_run_end_timestamp_seconds > 3 * 86400
        labels:
          severity: info
        annotations:
          summary: "{{ $labels.path }} on {{ $labels.instance }} was not checked for 3 days"

  # On what storebench monitor serves. Scrape it every 15 s or more often.
  - name: storebench-watch
    rules:
      - alert: StorebenchVolumeHangs
        # After 10 s a Raft leader counts its quorum as lost.
        expr: storebench_canary_age_seconds - storebench_canary_interval_seconds > 10 unless storebench_canary_paused == 1
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.path }} on {{ $labels.instance }} has ended no durable write for {{ $value | humanizeDuration }}"
          description: "JetStream's leaders on this node lose their quorum. Move them away and look at the device: docs/on-call.md. Do not restart several nodes."
      - alert: StorebenchVolumeErrors
        expr: increase(storebench_canary_errors_total{reason!="other"}[5m]) > 0
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.path }} on {{ $labels.instance }} cannot be written to ({{ $labels.reason }})"
          description: "The log of storebench monitor has the error. The kernel's own (dmesg) says what the device did."
      - alert: StorebenchVolumeStalls
        expr: increase(storebench_canary_stalled_seconds_total[10m]) > 30
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.path }} on {{ $labels.instance }} stood still for {{ $value | humanizeDuration }} of the last 10 minutes"
      - alert: StorebenchFlushSlow
        # A Prometheus that takes native histograms may keep no classic ones (_bucket).
        expr: >-
          (histogram_quantile(0.99, rate(storebench_canary_fsync_seconds_bucket[10m]))
          or histogram_quantile(0.99, rate(storebench_canary_fsync_seconds[10m]))) > 0.01
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.path }} on {{ $labels.instance }}: 1 % of all flushes take over {{ $value | humanizeDuration }}; a healthy volume stays under 10 ms"
      - alert: StorebenchVolumeFull
        expr: storebench_canary_paused == 1 or storebench_volume_available_bytes / storebench_volume_size_bytes < 0.05
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.path }} on {{ $labels.instance }} is nearly full; JetStream ends on a server whose volume is"
      - alert: StorebenchVolumeFillsUp
        expr: predict_linear(storebench_volume_available_bytes[6h], 86400) < 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.path }} on {{ $labels.instance }} is full within a day if it goes on as in the last 6 hours"
      - alert: StorebenchFewSlots
        # From a fifth of a second waited in each second on storebench doctor names the slots too.
        expr: rate(storebench_io_semaphore_wait_seconds_total[5m]) > 0.2
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The nats-server on {{ $labels.path }} of {{ $labels.instance }} waits for I/O slots: raise max_concurrent_io, or take a faster volume"
      - alert: StorebenchServerLogsStorage
        expr: increase(storebench_log_lines_total{kind=~"write-error|out-of-resources|data-damaged|restore-failed|state-write-slow|raft-overrun|no-quorum"}[5m]) > 0
        labels:
          severity: warning
        annotations:
          summary: "The nats-server on {{ $labels.path }} of {{ $labels.instance }} logs {{ $labels.kind }}; run storebench doctor on its log"
