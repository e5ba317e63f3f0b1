#!/bin/bash
# record.sh MOUNTPOINT prints what storebench reads of a mounted volume, as a txtar archive.
# An entry named "PATH -> TARGET" is a symbolic link.
shopt -s nullglob
declare -A seen

file() {
	local text
	[ -f "$1" ] && read -r text <"$1" 2>/dev/null
	[ -n "$text" ] && printf -- '-- %s --\n%s\n' "${1#/}" "$text"
}

link() { echo "-- ${1#/} -> $(readlink "$1") --"; }

device() {
	[ -n "${seen[$1]}" ] && return
	seen[$1]=1
	local dir path
	dir=$(realpath "/sys/class/block/$1")
	link "/sys/class/block/$1"
	link "/sys/dev/block/$(<"$dir/dev")"
	file "$dir/dev"
	if [ -e "$dir/partition" ]; then
		file "$dir/partition"
		device "$(basename "${dir%/*}")"
		return
	fi
	link "/sys/block/$1"
	for path in size dm/{name,uuid} md/level loop/backing_file device/{vendor,model,transport} \
		queue/{rotational,fua,write_cache,scheduler,nr_requests,max_sectors_kb,wbt_lat_usec,{logical,physical}_block_size}; do
		file "$dir/$path"
	done
	for path in "$dir"/device/nvme*/transport; do
		file "$path"
	done
	for path in "$dir"/{slaves,holders}/*; do
		link "$path"
		device "${path##*/}"
	done
}

echo "Recorded under Linux $(uname -r)."
mount=$(grep " $1 " /proc/self/mountinfo)
printf -- '-- proc/self/mountinfo --\n%s\n' "$mount"
source=$(findmnt -no SOURCE "$1")
[ -b "$source" ] && device "$(basename "$(realpath "/sys/dev/block/$(stat -Lc %Hr:%Lr "$source")")")"
for member in /sys/fs/btrfs/*/devices/*; do
	link "$member"
	device "${member##*/}"
done
