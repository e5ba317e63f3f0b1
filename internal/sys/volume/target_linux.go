package volume

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// tryCreate creates a temporary file and returns its owner. It uses O_TMPFILE where supported
// (ext4, xfs, btrfs, tmpfs), so that even a kill leaves nothing behind.
func tryCreate(dir *os.Root) (owner uint32, err error) {
	f, err := dir.OpenFile(".", unix.O_TMPFILE|unix.O_WRONLY, 0o600)
	if err == nil {
		return ownerAndClose(f)
	}
	for _, unsupported := range []error{unix.EOPNOTSUPP, unix.EISDIR, unix.EINVAL, unix.ENOENT, unix.ENOSYS} {
		if errors.Is(err, unsupported) {
			return createNamed(dir)
		}
	}
	return 0, err
}

// fdPath returns a path to an open directory that survives renames, or path if /proc is
// unavailable.
func fdPath(dir *os.File, path string) string {
	var procPath string
	err := withFD(dir, func(fd int) error {
		procPath = fmt.Sprintf("/proc/self/fd/%d", fd)
		_, err := os.Lstat(procPath)
		return err
	})
	if err != nil {
		return path
	}
	return procPath
}
