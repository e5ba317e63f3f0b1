# The default of storebench plan. It cannot be selected with --profile.
name: plan
version: 1
description: >-
  The steps and thresholds of raft, with longer saturation, a crash recovery and a large
  election storm, from which the capacity report extrapolates.
extends: raft
planned: 130s
budget: 3m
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
    set: {of: stores, state: killed, cache: cold, streams: 1, stored: 64MiB, cut-after: 30s}
    duration: 1ms
    rounds: 2
  - name: election-storm # inherited; sets the order
  - name: election-capacity
    probe: term-vote
    set: {mode: storm, role: voter, bound: 4s, groups: 1000}
    duration: 600ms
    rounds: 1
    informative: true
