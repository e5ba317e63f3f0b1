#!/usr/bin/env bash
# Builds a release from the tag that is checked out: for each system an archive with a static program, an image for
# both architectures, and the checksums of all. Then it starts the program of this machine.
#
#   scripts/release.sh dist                  # into a new directory
#   scripts/release.sh --again dist          # once more from a clone of its own: is it the same, to the byte?
#   scripts/release.sh --image DIR FILE.tar  # the image alone, of DIR/amd64/storebench and DIR/arm64/storebench
#
# Needs Linux, xz, 7z and buildah.
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/volume.sh"

# Whoever builds a release uses the same Go, which the installed one fetches.
readonly go_version=go1.26.8
readonly systems=(linux/amd64 linux/arm64 darwin/amd64 darwin/arm64 windows/amd64 windows/arm64)
# The tag of this commit, and its time in seconds since 1970. An image alone has neither.
tag=latest
time=0

# clean_more lets the working directory be removed: who is not root may not write to an image's files.
clean_more() {
	chmod -R u+w "$work"
}

# find_tag sets both, or says why this is no release.
find_tag() {
	cd "$root_dir"
	[ -z "$(git status --porcelain)" ] ||
		die "a release has nothing but its commit, and these files are changed or new: commit them, or build from a clone
$(git status --short | head)"
	# v1.2.3 comes after v1.2.3-rc.1 of the same commit, as for Go, which tells the program its version.
	tag=$(git -c versionsort.suffix=- tag --points-at HEAD --sort=-version:refname --list 'v[0-9]*.[0-9]*.[0-9]*' | head -n 1)
	[ -n "$tag" ] || die "commit $(git rev-parse --short HEAD) has no tag such as v1.2.3: git tag v1.2.3"
	time=$(git log -1 --format=%ct)
}

# build_program puts the program for the system $1 into $work/$1.
build_program() {
	local program=storebench
	[ "${1%/*}" = windows ] && program=storebench.exe
	GOOS=${1%/*} GOARCH=${1#*/} GOTOOLCHAIN=$go_version GOFLAGS='' GOWORK=off CGO_ENABLED=0 \
		go build -trimpath -buildvcs=true -ldflags "-s -w" -o "$work/$1/$program" ./cmd/storebench
	install -m 644 LICENSE "$work/$1/LICENSE"
	chmod 755 "$work/$1/$program"
	touch -d "@$time" "$work/$1"/*
}

# pack_program makes the archive of the system $1 that its users can unpack with what they have. gzip, and zip's own
# program, would need over 14 MB.
pack_program() {
	local name=$work/release/storebench_${1/\//_}
	if [ "${1%/*}" = windows ]; then
		(cd "$work/$1" && 7z a -tzip -mmt=1 -mtm=off -mtc=off -mta=off "$name.zip" LICENSE storebench.exe >/dev/null)
	else
		tar --format=ustar --owner=0 --group=0 --numeric-owner -C "$work/$1" -c LICENSE storebench | xz -1 -T1 >"$name.tar.xz"
	fi
}

# pack_image makes the file $2, an OCI archive, of the programs in $1. The last stage of the Containerfile takes
# them in the place of what its first one builds. The user's own images are left alone.
pack_image() {
	local arch buildah=(buildah --root "$work/images" --runroot "$work/run" --storage-driver vfs)
	mkdir "$work/context"
	install -m 644 "$root_dir/LICENSE" "$work/context/LICENSE"
	for arch in amd64 arm64; do
		"${buildah[@]}" build --quiet --platform "linux/$arch" --manifest storebench --timestamp "$time" \
			--identity-label=false --build-context "build=$1/$arch" --file "$root_dir/deploy/Containerfile" "$work/context"
	done
	"${buildah[@]}" manifest push --quiet --all --format oci storebench "oci:$work/oci:storebench:$tag"
	tar --format=ustar --sort=name --owner=0 --group=0 --numeric-owner --mode=u=rwX,go=rX --mtime="@$time" \
		-C "$work/oci" -cf "$2" blobs index.json oci-layout
}

# check_program unpacks this machine's archive, has it measure for some seconds, and reads the run back.
check_program() {
	local storebench=$work/unpacked/storebench
	mkdir "$work/unpacked" "$work/volume"
	tar -xf "$work/release/storebench_linux_$(go env GOHOSTARCH).tar.xz" -C "$work/unpacked"
	[[ "$("$storebench" version)" = "storebench $tag ("* ]] || die "the program calls itself $("$storebench" version), and the tag is $tag"
	run_job "$storebench" check "$work/volume" --profile quick --allow-live --duration 10s --fail-on never -q -o "json=$work/run.json" >/dev/null
	"$storebench" report "$work/run.json" --fail-on never -o brief
}

release() {
	local system packer packers=()
	need xz:xz-utils 7z:p7zip-full buildah:buildah
	[ ! -e "$1" ] || die "$1 is there already: name a new directory"
	find_tag
	mkdir "$work/release"
	for system in "${systems[@]}"; do
		echo "$tag $system"
		build_program "$system"
		pack_program "$system" &
		packers+=($!)
	done
	for packer in "${packers[@]}"; do
		wait "$packer"
	done
	pack_image "$work/linux" "$work/release/storebench_image.tar"
	(cd "$work/release" && sha256sum -- * >SHA256SUMS)
	check_program
	mkdir -p "$(dirname "$1")"
	cp -r "$work/release" "$1"
	ls -l "$1"
}

# again builds the release in $1 once more, and fails where the two differ.
again() {
	find_tag
	git -c advice.detachedHead=false clone --quiet --branch "$tag" "$root_dir" "$work/clone"
	run_job "$work/clone/scripts/release.sh" "$work/again"
	diff -r "$1" "$work/again" || die "the two builds of $tag differ"
	echo "both builds of $tag are the same"
}

case "${1:-}" in
--image) pack_image "$(realpath "${2:?name a directory}")" "$(realpath -m "${3:?name a file}")" ;;
--again) again "$(realpath "${2:?name the directory of the first build}")" ;;
-* | "") die "name a new directory for the release, such as dist" ;;
*) release "$(realpath -m "$1")" ;;
esac
