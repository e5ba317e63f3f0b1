package volume

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"
)

// mountTable is the process's mounts at one moment, in the kernel's order: of
// two on the same mount point the later one hides the earlier.
type mountTable []*mountinfo.Info

var errNoMount = errors.New("no mount in this process's mount table fits")

// readMounts reads the mount tables of processes, by their names in /proc.
func readMounts(processes ...string) (all mountTable, err error) {
	for _, process := range slices.Compact(processes) {
		text, err := os.ReadFile("/proc/" + process + "/mountinfo")
		var mounts mountTable
		if err == nil {
			mounts, err = mountinfo.GetMountsFromReader(bytes.NewReader(text), nil)
		}
		if err != nil {
			return nil, fmt.Errorf("read the mount table: %w", err)
		}
		all = append(all, mounts...)
	}
	return all, nil
}

// self is this process in /proc.
const self = "self"

// throughProcess is a path below the root directory of a process, as that of a server's store in a container.
var throughProcess = regexp.MustCompile(`^/proc/(\d+)/root(/.*)`)

// seenBy is the process in whose mount table a path is, and the path as that one names it.
func seenBy(path string) (process, inner string) {
	if parts := throughProcess.FindStringSubmatch(path); parts != nil {
		return parts[1], parts[2]
	}
	return self, path
}

// of returns the mount that path, absolute and without symbolic links, is on.
func (t mountTable) of(path string) (*mountinfo.Info, error) {
	var st unix.Stat_t
	if err := unix.Stat(path, &st); err != nil {
		return nil, fmt.Errorf("stat %s: %w", path, err)
	}
	if m := t.byID(path); m != nil {
		return m, nil
	}
	_, inner := seenBy(path)
	if m := t.longest(inner, unix.Major(st.Dev), unix.Minor(st.Dev)); m != nil {
		return m, nil
	}
	return nil, fmt.Errorf("find the mount of %s: %w", path, errNoMount)
}

// byID asks the kernel for the mount's number (Linux 5.8). It is the only sure
// way: a btrfs subvolume has a device number that the mount table never shows.
func (t mountTable) byID(path string) *mountinfo.Info {
	id, ok := mountID(unix.AT_FDCWD, path)
	if !ok {
		return nil
	}
	for _, m := range t {
		if uint64(m.ID) == id {
			return m
		}
	}
	return nil
}

// mountID returns the number of the mount that path, taken from dirfd, is on;
// an empty path is dirfd itself.
func mountID(dirfd int, path string) (id uint64, ok bool) {
	flags := unix.AT_STATX_SYNC_AS_STAT
	if path == "" {
		flags |= unix.AT_EMPTY_PATH
	}
	var st unix.Statx_t
	err := unix.Statx(dirfd, path, flags, unix.STATX_MNT_ID, &st)
	return st.Mnt_id, err == nil && st.Mask&unix.STATX_MNT_ID != 0
}

// longest returns the innermost mount above path whose device is that of path.
// When none has it (btrfs subvolumes on an old kernel), the innermost of a file
// system that hands out device numbers of its own.
func (t mountTable) longest(path string, major, minor uint32) *mountinfo.Info {
	var exact, other *mountinfo.Info
	for _, m := range t {
		if !below(path, m.Mountpoint) {
			continue
		}
		if uint32(m.Major) == major && uint32(m.Minor) == minor {
			exact = longer(exact, m)
		}
		if m.FSType == "btrfs" || m.FSType == "overlay" {
			other = longer(other, m)
		}
	}
	return cmp.Or(exact, other)
}

func longer(a, b *mountinfo.Info) *mountinfo.Info {
	if a != nil && len(a.Mountpoint) > len(b.Mountpoint) {
		return a
	}
	return b
}

// upperDir returns the directory that an overlay writes to, from the options of
// its superblock, or "".
func upperDir(options string) string {
	for option := range strings.SplitSeq(options, ",") {
		if path, ok := strings.CutPrefix(option, "upperdir="); ok {
			return unescapeOverlay(unescapeOctal(path))
		}
	}
	return ""
}

// unescapeOverlay takes the backslashes away with which whoever mounted an
// overlay protected commas and the like: the kernel shows them as they were
// given.
func unescapeOverlay(s string) string { return protected.ReplaceAllString(s, "$1") }

// unescapeOctal undoes the kernel's \ooo for the characters that separate
// fields and options; mountinfo does so for names but not for options.
func unescapeOctal(s string) string {
	return octal.ReplaceAllStringFunc(s, func(escaped string) string {
		c, _ := strconv.ParseUint(escaped[1:], 8, 8) // as the pattern has it
		return string([]byte{byte(c)})
	})
}

var (
	protected = regexp.MustCompile(`(?s)\\(.)`)
	octal     = regexp.MustCompile(`\\[0-3][0-7]{2}`)
)

// mountPoint says whether something is mounted on path, which is absolute and without
// symbolic links. It asks the kernel's table and never the mount itself, which may hang.
func mountPoint(path string) bool {
	found, err := mountinfo.GetMounts(mountinfo.SingleEntryFilter(path))
	return err == nil && len(found) > 0
}
