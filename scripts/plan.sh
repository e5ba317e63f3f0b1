#!/usr/bin/env bash
# Shows that storebench plan finds the edge of volumes with known faults: how much of a dimension
# they carry until a limit breaks. ROWS are parted by semicolons, each with a dimension and a fault.
# The truth of the same volume is
#
#   rate    what one writer stores as fast as it can, in the best of some rounds. Beyond it messages
#           queue up, so that in 5 s they wait longer than 500 ms: that is the plan's limit, and
#           long enough that a busy machine seldom breaks it
#   groups  the largest storm of a dense benchmark (8 % from one to the next) in which all groups are
#           elected within a second, in the median round; with "slots N" before the fault, of a
#           server with N I/O slots
#   store   the largest store of a dense benchmark from which a killed server restarts within 2 s
#
# Prints a table, and fails where the two are over 20 % apart, unless this machine kept over QUIET
# per cent of its CPUs from the plan: such a row says nothing.
#
# Needs root, and about 2 minutes a row.
#
#   ROWS="rate flush 5ms;groups slots 6 flush 3ms;store bandwidth 20MB/s" scripts/plan.sh
set -euo pipefail
source "$(dirname "$0")/volume.sh"

readonly rows=${ROWS:-rate flush 5ms;rate iops 400;rate bandwidth 20MB/s;groups flush 5ms;groups iops 400;groups slots 6 flush 3ms;store iops 400;store bandwidth 20MB/s}
readonly budget=${BUDGET:-3m}
readonly quiet=${QUIET:-10}
failures=0

# profile prints the workload. Each dimension has one step and one limit.
profile() {
	cat <<-'END'
		name: edges
		description: one writer with sync_interval always, election storms, restarts
		workload: {messages-per-second: 20, message-size: 1KiB, streams: 1, consumers: 0, replicas: 1, raft-groups: 20, sync: always, cipher: none, compression: none, io-semaphore: 0}
		budget: 1m
		rounds: 2
		steps:
		  - {name: write, probe: block-write, set: {mode: open, concurrency: "1"}, duration: 5s}
		  - {name: storm, probe: term-vote, set: {mode: storm, bound: 2s}, duration: 100ms}
		  - {name: restart, probe: recovery, set: {state: clean, cipher: none, stored: 8MiB}, duration: 100ms}
		limits:
		  - {limit: block-write.store max < 500ms, title: Storing a message, level: fail, why: messages queue up}
		  - {limit: term-vote.election max < 1s, title: Election storm, level: fail, why: groups have no leader}
		  - {limit: recovery.restart max < 2s, title: Restart, level: fail, why: the others are alone}
	END
}

# bench runs a dense benchmark on the same volume.
bench() {
	run_job "$storebench" bench "$volume" --profile "$work/edges.yaml" "$@" -q -o "json=$work/bench.json" >"$work/out" 2>&1 || true
}

# writer prints the messages a second of one writer in the best round.
writer() {
	bench --probe block-write --set mode=closed --concurrency 1 --rounds 8 --duration 25s
	jq -r '[.steps[] | select(.labels.concurrency == "1") | .measurements[] | select(.metric == "store") | .rounds[]
		| .distribution.count / .elapsed_seconds] | max' "$work/bench.json"
}

# around prints values about one, a dense benchmark's, each with a unit.
around() { awk -v x="$1" -v unit="${2:-}" 'BEGIN { for (k = -4; k <= 4; k++) printf "%s%d%s", (k > -4 ? "," : ""), x * 1.08 ^ k, unit }'; }

# largest prints the largest of some values up to which the median round of a metric took less than
# so many seconds; "-" where all or none did.
largest() {
	jq -r --arg all "$1" --arg metric "$2" --argjson bound "$3" '
		($all | split(",") | map(rtrimstr("KiB") | tonumber)) as $values
		| [.steps[] | [.measurements[] | select(.metric == $metric) | .rounds[].distribution
			| if (.unfinished // 0) + (.failed // 0) + (.missed // 0) > 0 then infinite else .max_nanoseconds / 1e9 end] | sort | .[length / 2 | floor] < $bound]
		| index(false) as $first | if ($first // 0) == 0 then "-" else $values[$first - 1] end' "$work/bench.json"
}

# truth prints how much of a dimension the volume carries. A plan found so much.
truth() {
	local values
	case $1 in
	rate) writer ;;
	groups)
		values=$(around "$2")
		bench --probe term-vote --set mode=storm --set bound=2s --set "io-semaphore=$slots" --vary "groups=$values" --rounds 2
		largest "$values" election 1
		;;
	store)
		values=$(around "$(($2 / 1024))" KiB)
		bench --probe recovery --set state=killed --set cipher=none --vary "stored=$values" --rounds 2
		largest "$values" restart 2 | awk '{ print $1 == "-" ? $1 : $1 * 1024 }'
		;;
	esac
}

one_row() {
	local dimension=${1%% *} fault=${1#* } began took found edge
	slots=4096
	if [[ $fault == slots\ * ]]; then
		read -r _ slots fault <<<"$fault"
	fi
	echo "$fault" >"$work/fault"
	mount_simulated ext4 2GiB "$work/fault"
	began=$SECONDS
	run_job "$storebench" plan "$volume" --profile "$work/edges.yaml" --dimension "$dimension" --cipher none --io-semaphore "$slots" \
		--duration "$budget" -q -o "json=$work/plan.json" >"$work/out" 2>&1 || true
	took=$((SECONDS - began))
	found=$(jq -r '[.verdict.findings[] | select(.limit.probe == "plan")][0].observed // 0 | floor' "$work/plan.json") || die "$(cat "$work/out")"
	edge=-
	if [ "$found" != 0 ]; then # else there is nothing to look around
		truth "$dimension" "$found" >"$work/truth" || die "$(cat "$work/out")"
		edge=$(cat "$work/truth")
	fi
	unmount_simulated
	awk -v row="$dimension | $fault" -v slots="$slots" -v truth="$edge" -v found="$found" -v took="$took" -v lost="$(cpu_lost "$work/plan.json")" -v quiet="$quiet" 'BEGIN {
		off = truth > 0 ? found / truth : 0
		printf "| %s%s | %.0f | %.0f | %.2f | %d | %s |\n", row, slots == 4096 ? "" : ", " slots " slots", truth, found, off, took, lost
		split(lost, mean, " ")
		exit mean[1] <= quiet && (off < 1 / 1.2 || off > 1.2)
	}' || failures=$((failures + 1))
}

main() {
	need_root
	need jq:jq mkfs.ext4:e2fsprogs fusermount3:fuse3
	build
	profile >"$work/edges.yaml"
	export XDG_STATE_HOME=$work/state
	echo "| dimension | fault | truth | plan | plan over truth | plan, s | CPU lost % (mean, worst round) |"
	echo "|---|---|---|---|---|---|---|"
	local all row
	IFS=';' read -ra all <<<"$rows"
	for row in "${all[@]}"; do
		one_row "$row"
	done
	printf '\n%d of %d are not within 20 %%\n' "$failures" "${#all[@]}"
	[ "$failures" -eq 0 ]
}

main
