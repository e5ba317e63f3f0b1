#!/usr/bin/env bash
# Holds what check says of durability against file systems that others wrote. Each is mounted over a simulated disk,
# whose count of flushes tells whether it passes on the sync of a file and of a directory. Prints a table.
# One whose program is missing is left out; Debian has packages for all. It takes 10 s for each, and needs root.
#
#   scripts/file-systems.sh [NAME…]
set -euo pipefail
source "$(dirname "$0")/volume.sh"

# NAME:PROGRAM
readonly all=(bindfs:bindfs cryfs:cryfs encfs:encfs fuse-overlayfs:fuse-overlayfs fuse-overlayfs-volatile:fuse-overlayfs
	fuse2fs:fuse2fs gocryptfs:gocryptfs mergerfs:mergerfs ntfs-3g:ntfs-3g rclone:rclone securefs:securefs sshfs:sshfs unionfs:unionfs)
readonly top=$work/top syncs=20

# mount_over mounts the file system $1 on $top, with its data in the directory $2.
mount_over() {
	local layers=lowerdir=$2/lower,upperdir=$2/upper,workdir=$2/work
	case $1 in
	bindfs) bindfs "$2" "$top" ;;
	cryfs) CRYFS_FRONTEND=noninteractive CRYFS_NO_UPDATE_CHECK=true cryfs "$2" "$top" <<<password ;;
	encfs) encfs --standard -S "$2" "$top" <<<password ;;
	fuse-overlayfs) mkdir "$2"/{lower,upper,work} && fuse-overlayfs -o "$layers" "$top" ;;
	fuse-overlayfs-volatile) mkdir "$2"/{lower,upper,work} && fuse-overlayfs -o "volatile,$layers" "$top" ;;
	fuse2fs) mkfs.ext4 "$2/image" 600M && fuse2fs "$2/image" "$top" ;;
	gocryptfs) gocryptfs -init -scryptn 10 "$2" <<<password && gocryptfs -nosyslog "$2" "$top" <<<password ;;
	mergerfs) mergerfs -o minfreespace=1M,cache.files=auto-full "$2" "$top" ;;
	ntfs-3g) truncate -s 600M "$2/image" && mkfs.ntfs -FQ "$2/image" && ntfs-3g "$2/image" "$top" ;;
	rclone) rclone mount --daemon --vfs-cache-mode writes --cache-dir "$2.cache" "$2" "$top" ;;
	securefs) securefs create --pass password "$2" && securefs mount -b --pass password "$2" "$top" ;;
	sshfs)
		printf '#!/bin/sh\nexec /usr/lib/openssh/sftp-server\n' >"$2.ssh" && chmod +x "$2.ssh"
		sshfs -o "ssh_command=$2.ssh" "here:$2" "$top"
		;;
	unionfs) unionfs "$2=RW" "$top" ;;
	esac
	timeout 20 bash -c 'until mountpoint -q "$0"; do sleep 0.1; done' "$top"
}

clean_more() {
	! mountpoint -q "$top" || umount "$top" || umount -l "$top"
}

sync_file() { dd of="$top/file" oflag=append conv=notrunc,fdatasync status=none <<<more; }
sync_directory() { mv "$top/file" "$top/other" && mv "$top/other" "$top/file" && sync "$top"; }

# passes_on says yes where the disk is flushed for most calls of the function $1, else no.
passes_on() {
	local stat before i
	stat=/sys/dev/block/$(mountpoint -d "$volume")/stat
	before=$(awk '{ print $16 }' "$stat")
	for ((i = 0; i < syncs; i++)); do "$1"; done
	awk -v least=$((before + syncs / 2)) '{ print ($16 > least ? "yes" : "no") }' "$stat"
}

# row prints what is true of the file system $1, and what check says.
row() {
	local files directories right=neither said
	mkdir "$volume/$1"
	HOME=$work mount_over "$1" "$volume/$1" >"$work/mount" 2>&1 || die "$1 is not mounted: $(cat "$work/mount")"
	files=$(passes_on sync_file) directories=$(passes_on sync_directory)
	[ "$directories" = yes ] || right=directories
	[ "$files" = yes ] || right=files
	rm -f "$work/run.json"
	run_job "$storebench" check "$top" --probe fsync,dir-sync --skip '*-sequential,*-parallel' --duration 10s --fail-on never -q \
		-o "json=$work/run.json" >/dev/null 2>"$work/progress" || true
	said=$(jq -r '[.verdict.findings[] | select(.name == "the volume may not persist") | if .reasons[0] | test("director") then "directories" else "files" end]
		[0] // "neither"' "$work/run.json" 2>/dev/null || echo "no result")
	echo "| $1 | $files | $directories | $said | $([ "$said" = "$right" ] && echo yes || echo '**no**') |"
	clean_more
}

need_root
need jq:jq mkfs.ext4:e2fsprogs mountpoint:util-linux
build
mount_simulated ext4 2GiB
mkdir "$top"
echo "| file system | passes on the sync of a file | of a directory | check doubts the sync of | right |"
echo "|---|---|---|---|---|"
for one in "${all[@]}"; do
	if command -v "${one#*:}" >/dev/null && [[ $# -eq 0 || " $* " == *" ${one%:*} "* ]]; then
		row "${one%:*}"
	fi
done
