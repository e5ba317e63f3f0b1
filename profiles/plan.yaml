# The default of storebench plan. It cannot be selected with --profile.
name: plan
version: 1
description: >-
  The steps and thresholds of raft, with longer saturation, a crash recovery and a large
  election storm, from which the capacity report extrapolates.
extends: raft
expected-duration: 130s
max-duration: 3m
remove:
  steps:
    - crash-recovery
    - election-storm-older
steps:
  - name: write-iops
    duration: 2s
  - name: fsync-sequential
    duration: 3s
  - name: recovery # inherited; sets the order
  - name: crash-recovery
    probe: recovery
    set: {scope: stores, state: killed, cache: cold, streams: 1, stored: 64MiB, timeout: 30s}
    duration: 1ms
    rounds: 2
  - name: election-storm # inherited; sets the order
  - name: election-capacity
    probe: term-vote
    set: {mode: storm, role: voter, storm-timeout: 4s, groups: 1000}
    duration: 600ms
    rounds: 1
    informative: true
