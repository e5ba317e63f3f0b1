package volume

import (
	"fmt"
	"os"
	"slices"

	"golang.org/x/sys/unix"
)

// pseudoFileSystems have files that the kernel generates.
var pseudoFileSystems = []int64{unix.PROC_SUPER_MAGIC, unix.SYSFS_MAGIC, unix.DEBUGFS_MAGIC, unix.TRACEFS_MAGIC}

// OpenRegular opens a regular file for reading. It never opens anything else: a FIFO may block, and
// opening a device may have side effects. It also rejects pseudo-files, some of which block or are
// consumed by reading.
func OpenRegular(name string) (*os.File, error) {
	handle, err := os.OpenFile(name, unix.O_PATH, 0) // O_PATH has no side effects
	if err != nil {
		return nil, err
	}
	defer handle.Close()
	if err := requireRegular(handle); err != nil {
		return nil, err
	}
	var st unix.Statfs_t
	if err := withFD(handle, func(fd int) error { return unix.Fstatfs(fd, &st) }); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if slices.Contains(pseudoFileSystems, int64(st.Type)) {
		return nil, fmt.Errorf("%s: %w: it is on a pseudo file system", name, ErrNotRegular)
	}
	return os.Open(fmt.Sprintf("/proc/self/fd/%d", handle.Fd()))
}
