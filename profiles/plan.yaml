# The default of storebench plan. It cannot be selected with --profile.
name: plan
version: 2
description: >-
  The steps and thresholds of raft, with longer saturation, a crash recovery and a large
  election storm, from which the capacity report extrapolates.
extends: raft
expected-duration: 140s
max-duration: 6m
steps:
  - {name: write-iops, duration: 1.5s}
  - {name: fsync-sequential, duration: 2s}
  - {name: cluster}
  - name: crash-recovery
    probe: recovery
    set: {scope: stores, state: killed, cache: cold, streams: 1, stored: 64MiB, timeout: 30s}
    duration: 1ms
    rounds: 2
    informative: true
  - name: election-capacity
    probe: term-vote
    set: {mode: storm, role: voter, storm-timeout: 4s, groups: 1000}
    duration: 600ms
    informative: true
