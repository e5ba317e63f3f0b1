#!/usr/bin/env bash
# Shows that the canary beside every round changes no figure that a step measures: p99 of a flush
# (fsync) and of storing a message that is flushed (block-write), with the canary and without,
# on a volume whose flush takes 5 ms longer. A pair is two runs one after the other, in turn first.
# Prints the median ratio of the pairs, and how much of the CPUs the machine kept from the runs.
#
# Each pair is a line of FILE, and the table is of all of them. A pair takes 30 s. Needs root.
#
#   PAIRS=20 FAULT="flush 5ms" scripts/canary.sh FILE.jsonl
#   scripts/canary.sh --table FILE.jsonl    # prints the table alone
set -euo pipefail

print_table() {
	echo "| p99 of | pairs | with the canary over without, median | least and most | CPU lost %, mean |"
	echo "|---|--:|--:|--:|--:|"
	jq -rs '
		def places: . * 1000 | round / 1000;
		def median: sort | (.[(length - 1) / 2 | floor] + .[length / 2 | floor]) / 2 | places;
		. as $all | ["flush", "store"][] as $of | $all | map(.with[$of] / .without[$of])
			| "| \($of) | \(length) | \(median) | \(min | places) to \(max | places) | \($all | map(.lost) | add / length | round) |"' "$1"
}

if [ "${1:-}" = --table ]; then
	print_table "$2"
	exit
fi
pairs_file=$(realpath -m "${1:?name a file for the pairs, such as pairs.jsonl}")
source "$(dirname "$0")/volume.sh"

# measure checks the volume with the steps $2, and prints both p99 and how much CPU was lost.
measure() {
	run_job "$storebench" check "$volume" --sync always --rate 200 --fail-fast=false --probe "$2" --skip '*-parallel,*-sequential,*-max,*-alone' \
		--duration 15s --fail-on never -q -o "json=$work/$1.json" >/dev/null 2>"$work/progress" ||
		die "check ended with $?: $(cat "$work/progress")"
}

# p99s is what a run measured.
p99s() {
	jq -c '[.verdict.findings[] | select(.observed)] | {
		flush: map(select(.name | startswith("fsync.fdatasync{step=fsync} p99")))[0].observed,
		store: map(select(.name | startswith("block-write.store{mode=open} p99")))[0].observed}' "$work/$1.json"
}

main() {
	local pair order way lost
	need_root
	need jq:jq mkfs.ext4:e2fsprogs mountpoint:util-linux
	build
	echo "${FAULT:-flush 5ms}" >"$work/faults"
	mount_simulated ext4 1GiB "$work/faults"
	for ((pair = 1; pair <= ${PAIRS:-20}; pair++)); do
		order="with without"
		((pair % 2)) || order="without with"
		for way in $order; do
			measure "$way" "fsync,block-write$([ "$way" = without ] || echo ,canary)"
		done
		lost=$(for way in with without; do cpu_lost "$work/$way.json"; done | awk '{ sum += $1 } END { print sum / NR }')
		jq -nc --argjson with "$(p99s with)" --argjson without "$(p99s without)" --argjson lost "$lost" '{$with, $without, $lost}' | tee -a "$pairs_file"
	done
	print_table "$pairs_file"
}

main
