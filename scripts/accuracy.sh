#!/usr/bin/env bash
# Asks the truth table (cmd/storebench/internal/truth/table_linux_test.go) over and
# over: volumes whose faults are known, with whole profiles in 57 s a run (the Raft
# group has a table of its own), and prints how often verdict and cause were right.
# Answers are kept in a file, a line each, and it goes on where that ends, so a table
# can grow over days. Healthy volumes are asked five times as often. Needs root.
#
# With a directory as CORPUS it keeps the document of each run there as well, with the
# row's right answer; go test ./results -run Corpus judges those of
# results/testdata/corpus anew.
#
# ROWS is a regular expression of the rows' names. Several scripts can run at once, each with a
# FILE and a TMPDIR of its own; they are each other's neighbours then. Answers are lines, so the
# files can be put together.
#
# BUDGET is the most that a run may take, 57s by default. Rows with --sync always have 3m.
#
#   RUNS=10 MINUTES=60 [ROWS="flush.*raft"] [BUDGET=3m] [CORPUS=DIR] scripts/accuracy.sh [FILE]
#
# With SEEDS it asks other rows: each seed draws a volume, a profile and what else uses the machine
# (drawn_linux_test.go), and the right answer follows from the fault (oracle_linux_test.go). Below the
# table stands how to ask again what was wrong.
#
#   SEEDS=1-150 MINUTES=180 [BUDGET=57s] [CORPUS=DIR] scripts/accuracy.sh [FILE]
set -euo pipefail
cd "$(dirname "$0")/.."

tests=(-run "^TestAccuracy\$/${ROWS:-.}" -accuracy-runs "${RUNS:-10}")
file=docs/accuracy.jsonl
if [ -n "${SEEDS:-}" ]; then
	tests=(-run '^TestDrawn$' -drawn-first "${SEEDS%-*}" -drawn-last "${SEEDS#*-}")
	file=docs/accuracy-drawn.jsonl
fi
readonly corpus=${CORPUS:+$(realpath -m "$CORPUS")}
go test ./cmd/storebench/internal/truth "${tests[@]}" -count 1 -v -timeout 24h \
	-accuracy "$(realpath -m "${1:-$file}")" -accuracy-corpus "$corpus" -accuracy-until "${MINUTES:-60}m" \
	-accuracy-budget "${BUDGET:-57s}"
