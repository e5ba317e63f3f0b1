#!/usr/bin/env bash
# Records what three real nats-servers log while a volume has a known fault, or while
# they lack something else (the cases of cmd/storebench/internal/logrecord), and keeps
# the logs, a directory a case. go test ./cmd/storebench/internal/oncall/logs -run Recorded
# holds the diagnosis of storebench logs against those in its testdata/recorded.
#
# Needs root, 4 GB of memory, and about a minute and a half a case. CASES is a regular
# expression over their names; with a VERSION nats-server is built from the Go module
# proxy, and the names end with it.
#
#   CASES='flush-.*' VERSION=2.12.4 scripts/record-logs.sh [DIR]
#
# With --everyday it records the troubles that need no slow volume, and healthy servers with
# everyday noise, and grades what storebench logs, doctor and inspect answer; the counts stand at
# the end. That needs no root, and about ten minutes. Cases that DIR has already are not run again:
# their logs are diagnosed anew, and the other answers are those that were kept.
#
#   VERSION=2.10.29 scripts/record-logs.sh --everyday DIR
set -euo pipefail
cd "$(dirname "$0")/.."

test=TestRecord
if [ "${1:-}" = --everyday ]; then
	test=TestEveryday
	set -- "${2:?name a directory for the logs}"
fi
readonly dir=$(realpath -m "${1:-cmd/storebench/internal/oncall/logs/testdata/recorded}")
server=
if [ -n "${VERSION:-}" ]; then
	readonly work=$(mktemp -d "${TMPDIR:-/var/tmp}/storebench-script.XXXXXX")
	trap 'rm -rf "$work"' EXIT
	trap 'exit 130' INT TERM HUP
	GOBIN=$work go install "github.com/nats-io/nats-server/v2@v$VERSION"
	server=$work/nats-server
fi
STOREBENCH_REQUIRE=fuse,loop go test ./cmd/storebench/internal/logrecord -run "^$test\$/^(${CASES:-.*})\$" -count 1 -parallel 12 -v -timeout 2h \
	-record "$dir" -record-server "$server" -record-suffix "${VERSION:+-$VERSION}"
