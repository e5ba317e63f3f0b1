# create_copy SIZE opens an empty, executable file without a name as descriptor 9, in the first directory that suits it.
# It prints why each directory before that one does not.
create_copy() {
	for dir in ${TMPDIR:+"$TMPDIR"} /tmp /var/tmp /dev/shm ${HOME:+"$HOME"}; do
		if create_copy_in "$dir" "$1" 2>/dev/null; then
			exec 8<&-
			return 0
		fi
		exec 8<&- 9<&-
		printf 'unsuitable: %s %s\n' "$dir" "$problem"
	done
	return 1
}

create_copy_in() {
	problem='is missing or not writable'
	[ -d "$1" ] && [ -r "$1" ] && [ -w "$1" ] || return
	# The descriptor keeps referring to this directory, even if somebody changes the path to it.
	command exec 8<"$1" || return
	opened=/proc/$$/fd/8

	# Nobody else may be able to swap the file during the moment in which it has a name.
	problem='can be changed by other users'
	case $(stat -L -c %u:%A "$opened") in
	0:*[tT] | "$(id -u)":*[tT] | "$(id -u)":d????-??-?) ;;
	*) return 1 ;;
	esac

	# A crash during that moment leaves an empty file.
	find "$opened/" -maxdepth 1 -name 'storebench-copy.??????' -type f -size 0 -user "$(id -u)" -mmin +1 -exec rm -f {} +

	problem='has too little free space'
	[ $(($(stat -f -c '%a * %S' "$opened/"))) -ge $((2 * $2)) ] || return

	problem='is missing or not writable'
	name=$(mktemp "$opened/storebench-copy.XXXXXX") || return
	command exec 9<"$name"
	rm -f "$name"

	# The shell runs an empty file as a script, unless the kernel refuses to execute it.
	problem='is mounted noexec'
	chmod 700 /proc/$$/fd/9 && /proc/$$/fd/9
}
