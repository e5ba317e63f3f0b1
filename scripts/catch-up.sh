#!/usr/bin/env bash
# Measures what each server's memory is for while a new one catches up with a stream: 0 and
# 41 consumers, plain and encrypted, with several versions of nats-server, which are built
# from the Go module proxy. Each measurement is a line of JSON at the end of FILE, so that
# runs can be made when the machine is quiet. For 1 GB it wants about 3 GB of room in DIR, and
# 8 GB of memory.
#
#   RUNS=5 SIZE=1GB VERSIONS="2.15.3 2.12.4" scripts/catch-up.sh DIR FILE
#   CONSUMERS=41 CIPHERS=none LIMITS=off,512MiB SETTLE=60s scripts/catch-up.sh DIR FILE   # does the memory stay?
#   scripts/catch-up.sh table FILE      # the factors: median, least and most
set -euo pipefail
source "$(dirname "$0")/volume.sh"

readonly runs=${RUNS:-5}
readonly size=${SIZE:-1GB}
readonly versions=${VERSIONS:-2.15.3 2.12.4}
readonly consumers=${CONSUMERS:-0,41}
readonly ciphers=${CIPHERS:-none,chacha}
readonly limits=${LIMITS:-off} # GOMEMLIMIT of the servers
readonly settle=${SETTLE:-0s}

# server puts a nats-server of a version into the working directory.
server() {
	GOBIN=$work go install "github.com/nats-io/nats-server/v2@v$1"
	mv "$work/nats-server" "$work/nats-server-$1"
}

# lines makes a line of each cell of a benchmark that measured a catch-up.
lines() {
	jq -c --arg size "$size" --arg lost "$(cpu_lost "$1")" '
		def servers($metric): [.measurements[] | select(.metric == $metric) | {key: .labels.server, value: .rounds[0].value}] | from_entries;
		.started as $at | .raft.nats_server as $version
		| .steps[] | select(any(.measurements[]?; .metric == "current")) | .parameters as $p
		| (.measurements[] | select(.metric == "current") | .rounds[0]) as $current
		| {
			at: $at, version: $version, size: $size, consumers: $p.consumers, cipher: $p.cipher, limit: $p["go-memory-limit"], settle: $p.settle,
			seconds: $current.elapsed_seconds, given_up: (($current.distribution.unfinished // 0) > 0),
			consumed: (reduce (.measurements[] | select(.metric | startswith("consumed"))) as $m ({}; .[$m.metric] = $m.rounds[0].value)),
			cpu_lost_percent: ($lost | split(" ")[0] | tonumber? // null),
			peak: servers("peak"), settled: servers("settled"), released: servers("released"),
			parts: (reduce (.measurements[] | select(.metric == "peak_part")) as $m ({}; .[$m.labels.server][$m.labels.part] = $m.rounds[0].value))
		}' "$1"
}

# knob is the flag for a parameter: a benchmark varies what has several values.
knob() {
	case $2 in
	*,*) echo "--vary=$1=$2" ;;
	*) echo "--set=$1=$2" ;;
	esac
}

measure() {
	local dir=$1 file=$2 version run begin
	export XDG_STATE_HOME=$work/state # where the run is saved
	need jq:jq
	build
	for version in $versions; do
		server "$version"
	done
	for ((run = 1; run <= runs; run++)); do
		for version in $versions; do
			begin=$SECONDS
			rm -rf "$XDG_STATE_HOME"
			run_job "$storebench" bench "$dir" --probe catchup --nats-server "$work/nats-server-$version" \
				--set cause=wipe --set stream-size="$size" --set give-up=15m --set settle="$settle" \
				"$(knob consumers "$consumers")" "$(knob cipher "$ciphers")" "$(knob go-memory-limit "$limits")" \
				--rounds 1 >"$work/report" 2>&1 || tail -n 12 "$work/report" >&2
			"$storebench" report -o json >"$work/run.json" || true # its exit code is the benchmark's
			[ -s "$work/run.json" ] || die "nats-server $version: nothing was measured"
			lines "$work/run.json" >>"$file"
			echo "run $run of $runs, nats-server $version: $((SECONDS - begin)) s"
		done
	done
}

# table prints for each server what its memory was for at its peak, in MiB. "Sorted" is the
# sum of all that is known against resident memory; the difference is what changed between two
# looks. "No rule" is what the heap profile has and no factor takes.
table() {
	need jq:jq
	jq -rs '
		def figure($scale): map(. / $scale) | sort | if length == 0 then "–" elif length == 1 then (first | round | tostring) else
			((.[(length - 1) / 2 | floor] + .[length / 2 | floor]) / 2 | round | tostring) + " (" + (first | round | tostring) + " to " + (last | round | tostring) + ")" end;
		def row($name): "| " + ([$name] + . | join(" | ")) + " |";
		map(select(.given_up | not)) | group_by([.size, .version, .cipher, (.consumers | tonumber), .limit]) as $columns
		| ($columns | map(.[0] | "\(.version), \(.size), \(.consumers) consumers"
			+ if .cipher == "none" then "" else ", encrypted" end + if .limit == "off" then "" else ", GOMEMLIMIT \(.limit)" end)) as $names
		| ("behind", "leader", "follower") as $server
		| "\n### Server: \($server)\n", ($names | row("MiB")), ($names | map("--:") | row("---")),
			($columns | map(length | tostring) | row("runs")),
			($columns | map(map(.seconds) | figure(1)) | row("seconds until current")),
			($columns | map(map(.consumed.consumed_before // empty) | figure(1)) | row("messages a second to consumers, before")),
			($columns | map(map(.consumed.consumed // empty) | figure(1)) | row("the same meanwhile")),
			($columns | map(map(.peak[$server]) | figure(1048576)) | row("resident at the peak")),
			(if any($columns[][]; .settled[$server]) then
				($columns | map(map(.settled[$server] // empty) | figure(1048576)) | row("after SETTLE without load")),
				($columns | map(map(.released[$server] // empty) | figure(1048576)) | row("after its garbage was collected"))
			else empty end),
			([$columns[][].parts[$server] // {} | keys[]] | unique
				| map(. as $part | {$part, cells: ($columns | map(map(.parts[$server][$part] // 0)))})
				| map(select(.cells | map(max) | max >= 8388608)) | sort_by(-(.cells | map(add / length) | max))[]
				| .part as $part | .cells | map(figure(1048576)) | row($part)),
			($columns | map(map(100 * (1 - (.parts[$server].changed // 0) / .peak[$server])) | figure(1)) | row("sorted, % of resident")),
			($columns | map(map(100 * (.parts[$server].unknown // 0) / .peak[$server]) | figure(1)) | row("no rule, % of resident"))
	' "$1"
}

if [ "${1:-}" = table ]; then
	table "${2:?name the file of measurements}"
else
	measure "${1:?name a directory on a volume}" "${2:?name the file to add measurements to}"
fi
