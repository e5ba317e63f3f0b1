#!/usr/bin/env bash
# Holds what storebench plan tells of a workload against real clusters of three nats-servers
# (cmd/storebench/internal/truth/workload_linux_test.go), and prints a table. Needs root, Linux 6.2, and a machine
# with nothing else to do.
#
#   scripts/workload.sh rate     the most messages a second and their p99, against two minutes with each server on such a volume
#   scripts/workload.sh needs    writes and MB a second, against the counters of the device below a server
#   scripts/workload.sh waits    what check finds a consumer's state to take, against the waits of publishers on such a volume
#
# Answers are kept in FILE, a line each, and it goes on where that ends. ROWS is a regular expression of rows. With
# a SEED, needs draws eight workloads in place of the chosen ones.
#
#   [RUNS=1] [ROWS=told_always] [AT_ONCE=1] [SEED=1] scripts/workload.sh rate|needs|waits [FILE]
set -euo pipefail
if [[ ! ${1:-} =~ ^(rate|needs|waits)$ ]]; then
	echo "workload.sh: name a table, rate, needs or waits" >&2
	exit 2
fi
file=$(realpath -m "${2:-$(dirname "$0")/../docs/workload.jsonl}")
cd "$(dirname "$0")/.."

go test ./cmd/storebench/internal/truth -run "^TestWorkload${1^}\$/${ROWS:-.}" -count 1 -v -timeout 24h \
	-parallel "${AT_ONCE:-1}" -workload "$file" -workload-runs "${RUNS:-1}" -workload-seed "${SEED:-0}"
