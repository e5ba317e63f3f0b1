#!/usr/bin/env bash
# Shows that storebench compare --interference tells volumes that share a backend from volumes
# that do not. There are two devices of IOPS reads and writes a second, with a loop volume on
# the first (a), another on the same (b), and one on the second (c). In each round every
# volume is measured alone, then a and b at the same moment, then a and c. The first pair
# shares a bottleneck, and the second does not. Prints a table.
#
# Each answer is a line of FILE, and the table is of all of them. A round takes 40 s.
# It fails where an answer of this call was wrong or undecided; those from a machine that kept
# over QUIET per cent of its CPUs from a run stand apart in the table and do not count. Needs root.
#
#   ROUNDS=10 IOPS=200 BUDGET=40s scripts/interference.sh FILE.jsonl
#   scripts/interference.sh --table FILE.jsonl    # prints the table alone
set -euo pipefail
readonly quiet=${QUIET:-10}

print_table() {
	echo "| volumes | rounds | share a bottleneck | no interference | undecided | p99 of a flush at once over alone, median | CPU lost %, mean and worst run |"
	echo "|---|--:|--:|--:|--:|--:|--:|"
	jq -rs --argjson quiet "$quiet" '
		def median: sort | if length == 0 then "–" else "\(.[length / 2 | floor] * 100 | round / 100)×" end;
		def count(v): map(select(.answer == v)) | length;
		def busy: .cpu_lost > $quiet;
		group_by([busy, .volumes != "on one device"])[]
			| "| \(.[0] | .volumes + if busy then ", busy machine" else "" end) | \(length) | \(count("shared")) | \(count("none")) | \(count("undecided")) | \(map(.slower[]) | median) | \(map(.cpu_lost) | "\(add / length | round) \(max)") |"' "$1"
}

if [ "${1:-}" = --table ]; then
	print_table "$2"
	exit
fi
answers=$(realpath -m "${1:?name a file for the answers, such as answers.jsonl}")
source "$(dirname "$0")/volume.sh"

readonly rounds=${ROUNDS:-10}
readonly iops=${IOPS:-200}
readonly budget=${BUDGET:-40s}
counted=0
failures=0

clean_more() {
	local name
	for name in a b c; do
		if mountpoint -q "$work/$name"; then
			umount "$work/$name"
		fi
	done
}

# mount_image mounts a file system in a file on the device $2 as $1.
mount_image() {
	mkdir "$work/$1"
	dd if=/dev/zero of="$work/$2/$1" bs=1M count=256 conv=fsync status=none
	mkfs.ext4 -q -E nodiscard,lazy_itable_init=0,lazy_journal_init=0 "$work/$2/$1"
	mount -o loop "$work/$2/$1" "$work/$1"
}

# measure checks the volume $1, saves the run in the directory $2, and begins at the moment $3.
measure() {
	"$storebench" check "$work/$1" --profile raft --fail-fast=false --probe fsync --skip "fsync-*" --duration "$budget" ${3:+--start-at "$3"} --fail-on never \
		--label "volume=$1" -q -o "json=$work/$2/$1.json" >/dev/null 2>"$work/progress-$1" ||
		die "check ended with $?: $(cat "$work/progress-$1")"
}

# together measures two volumes at the same moment.
together() {
	local at first
	at=$(date -u -d '+3 seconds' +%FT%TZ)
	measure "$1" "$1$2" "$at" &
	first=$!
	measure "$2" "$1$2" "$at"
	wait "$first"
}

# ask holds two volumes at once against each alone, and keeps the answer.
ask() {
	local volumes=$1 want=$2 one=$3 other=$4 lost
	"$storebench" survey --interference --by volume -o json "$work/alone/$one.json" "$work/alone/$other.json" -- "$work/$one$other" >"$work/answer"
	lost=$(for run in "$work"/alone/{"$one","$other"}.json "$work/$one$other"/*.json; do cpu_lost "$run"; done | sort -n | tail -n 1)
	jq -c --arg volumes "$volumes" --argjson lost "${lost%% *}" '{
		$volumes,
		answer: (.conclusion | if startswith("these volumes share") then "shared" elif startswith("no interference") then "none" else "undecided" end),
		slower: [.changes[] | select(.metric == "fdatasync" and .stat == "p99").change | values + 1],
		cpu_lost: $lost, conclusion}' "$work/answer" | tee -a "$answers" >"$work/line"
	if [ "${lost%% *}" -gt "$quiet" ]; then
		return
	fi
	counted=$((counted + 1))
	if [ "$(jq -r .answer "$work/line")" != "$want" ]; then
		failures=$((failures + 1))
		cat "$work/line" >&2
	fi
}

main() {
	local round name
	need_root
	need jq:jq mkfs.ext4:e2fsprogs mountpoint:util-linux
	build
	echo "iops $iops" >"$work/faults"
	mount_simulated ext4 1GiB "$work/faults" first
	mount_simulated ext4 1GiB "$work/faults" second
	mount_image a first
	mount_image b first
	mount_image c second
	for ((round = 1; round <= rounds; round++)); do
		rm -rf "$work"/{alone,ab,ac}
		mkdir "$work"/{alone,ab,ac}
		for name in a b c; do
			run_job measure "$name" alone +1s
		done
		run_job together a b
		run_job together a c
		ask "on one device" shared a b
		ask "on a device each" none a c
	done
	[ -z "${KEEP:-}" ] || cp -r "$work"/{alone,ab,ac} "$KEEP"
	print_table "$answers"
	printf '\n%d of %d answers on a quiet machine were not right\n' "$failures" "$counted"
	[ "$counted" -gt 0 ] && [ "$failures" -eq 0 ]
}

main
