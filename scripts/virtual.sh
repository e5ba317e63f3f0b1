#!/usr/bin/env bash
# Holds verdicts against the truth of volumes and machines that exist in virtual time alone, drawn by
# seed (internal/virtual). Runs PROFILE (quick, raft or raft-sync-always) on RUNS of them, from SEED on. Tells the
# first TOLD wrong answers, or those that TELL names ("undecided", "false pass"), and prints a table: right,
# undecided and wrong by how far the truth is from a limit, by profile, machine, trouble and limit.
#
# Needs no root and no volume, and uses one CPU: two minutes for about 1,000 runs of quick, or 300 of raft.
#
#   RUNS=20000 SEED=1 PROFILE=quick TOLD=20 scripts/virtual.sh
#
# Tune a rule on even seeds (SEED=2 STEP=2), and hold it against odd ones (SEED=1 STEP=2).
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../cmd/storebench/internal/engine"

go test . -run '^TestVirtualVolumes$' -v -timeout 24h \
	-virtual-runs "${RUNS:-1000}" -virtual-seed "${SEED:-1}" -virtual-step "${STEP:-1}" -virtual-profile "${PROFILE:-quick}" -virtual-told "${TOLD:-20}" \
	-virtual-tell "${TELL:-}" |
	sed -n 's/^        //p'
