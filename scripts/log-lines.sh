#!/usr/bin/env bash
# Writes internal/serverlog/testdata/lines.txt and errors.txt anew: all that nats-server warns of, in each version that the
# file's second line names. Then it compares a VERSION, or the newest one there is, with that list, and ends with
# an error where that version logs what the list does not have: each such line needs a rule, a name as
# harmless, or a place in errors.txt.
# It needs the Go module proxy, and nothing else.
#
#   scripts/log-lines.sh [VERSION]    # such as v2.16.0
set -euo pipefail
cd "$(dirname "$0")/.."

readonly module=github.com/nats-io/nats-server/v2 list=internal/serverlog/testdata/lines.txt

# source_of prints the directory of a version's source. Of a version that needs a newer Go, the download ends with
# an error after the source is unpacked. That will do, as it is only read.
source_of() {
	local dir said
	dir=$(go env GOMODCACHE)/$module@$1
	said=$(cd / && GOTOOLCHAIN=local go mod download "$module@$1" 2>&1) || [[ $said == *"requires go >="* ]] || dir=
	if [[ ! -d $dir ]]; then
		echo "no source of nats-server $1: $said" >&2
		return 1
	fi
	echo "$dir"
}

for version in $(sed -n 's/^# versions: //p' "$list"); do
	source_of "$version" >/dev/null
done
go test ./internal/serverlog -run '^Test(List|Errors)$' -count 1 -update
git --no-pager diff --stat -- "$list"

version=${1:-$(cd / && go list -m -f '{{.Version}}' "$module@latest")}
dir=$(source_of "$version") # on a line of its own, so that a failure ends the script
echo "compared with $version:"
go test ./internal/serverlog -run '^TestOtherVersion$' -count 1 -nats-server "$dir"
