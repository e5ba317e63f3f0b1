package volume

import (
	"fmt"
	"os"
	"slices"

	"golang.org/x/sys/unix"
)

// madeUp are file systems whose files are on no disk.
var madeUp = []int64{unix.PROC_SUPER_MAGIC, unix.SYSFS_MAGIC, unix.DEBUGFS_MAGIC, unix.TRACEFS_MAGIC}

// OpenRegular opens a regular file to read it. Whatever else has that name is left alone: to
// open a pipe may wait for ever, and to open a device may set it off. So are the files that the
// kernel makes up: some wait as a pipe does, and what is read of them others do not get.
func OpenRegular(name string) (*os.File, error) {
	at, err := os.OpenFile(name, unix.O_PATH, 0) // which opens nothing yet
	if err != nil {
		return nil, err
	}
	defer at.Close()
	if err := requireRegular(at); err != nil {
		return nil, err
	}
	var on unix.Statfs_t
	if err := withFD(at, func(fd int) error { return unix.Fstatfs(fd, &on) }); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if slices.Contains(madeUp, int64(on.Type)) {
		return nil, fmt.Errorf("%s: %w: the kernel makes it up", name, ErrNotRegular)
	}
	return os.Open(fmt.Sprintf("/proc/self/fd/%d", at.Fd()))
}
