#!/usr/bin/env bash
# Writes internal/serverlog/testdata/lines.txt and errors.txt anew: all that nats-server warns of, in each version that the
# file's second line names. To cover another version, add it to that line. Each new line in the diff
# needs a rule, a name as harmless, or a place in errors.txt.
# It needs the Go module proxy, and nothing else.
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
