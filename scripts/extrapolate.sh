#!/usr/bin/env bash
# Shows whether the restart of a server with a large store lies where storebench extrapolates it
# to, from stores of 8, 16 and 32 MiB to one four times as large as the last. plan does so with
# stores that a volume has no room for. FAULTS, parted by semicolons, are those of the volumes.
# Prints a table, and fails where a restart is outside of its interval.
#
# Needs root.
#
#   FAULTS="read 3ms;iops 400;bandwidth 20MB/s" scripts/extrapolate.sh
set -euo pipefail
source "$(dirname "$0")/volume.sh"

readonly faults=${FAULTS:-read 3ms;iops 400;bandwidth 20MB/s}
failures=0

# restarts runs a benchmark of restarts after a kill.
restarts() {
	run_job "$storebench" bench "$volume" --probe recovery --set state=killed --set cipher=none --set streams=1 --set consumers=0 --set cut-after=1m \
		--rounds 3 -q -o "json=$work/bench.json" "$@" >"$work/out" 2>&1 || true
	[ -s "$work/bench.json" ] || die "$(cat "$work/out")"
}

one_fault() {
	echo "$1" >"$work/fault"
	mount_simulated ext4 2GiB "$work/fault"
	restarts --vary stored=8MiB,16MiB,32MiB --predict stored=128MiB
	local predicted measured lost
	predicted=$(jq -r '[.matrices[0].predictions[] | select(.metric == "restart")][0] | .extrapolated | "\(.value // "-") \(.low // "-") \(.high // "-")"' "$work/bench.json")
	lost=$(cpu_lost "$work/bench.json")
	restarts --vary stored=120MiB,128MiB
	measured=$(jq -r '[.steps[] | select(.labels.stored == "128MiB") | .measurements[] | select(.metric == "restart") | .rounds[]
		| .distribution | .sum_nanoseconds / .count / 1e9] | map(tostring) | join(" ")' "$work/bench.json")
	unmount_simulated
	awk -v fault="$1" -v predicted="$predicted" -v measured="$measured" -v lost="$lost" 'BEGIN {
		split(predicted, p, " ")
		n = split(measured, m, " ")
		for (i = 1; i <= n; i++) { sum += m[i]; within += p[2] <= m[i] && m[i] <= p[3] }
		printf "| %s | %.2f s | %.2f to %.2f s | %.2f s | %d of %d | %s |\n", fault, p[1], p[2], p[3], sum / n, within, n, lost
		exit within < n
	}' || failures=$((failures + 1))
}

main() {
	need_root
	need jq:jq mkfs.ext4:e2fsprogs fusermount3:fuse3
	build
	export XDG_STATE_HOME=$work/state
	echo "| fault | extrapolated to 128 MiB | its interval | measured, mean | rounds in the interval | CPU lost % (mean, worst round) |"
	echo "|---|---|---|---|---|---|"
	local all fault
	IFS=';' read -ra all <<<"$faults"
	for fault in "${all[@]}"; do
		one_fault "$fault"
	done
	[ "$failures" -eq 0 ]
}

main
