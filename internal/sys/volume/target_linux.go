package volume

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// tryCreate creates a file without a name where the file system can (ext4, xfs,
// btrfs, tmpfs), so that not even a kill leaves anything behind. It returns whose it was.
func tryCreate(dir *os.Root) (owner uint32, err error) {
	f, err := dir.OpenFile(".", unix.O_TMPFILE|unix.O_WRONLY, 0o600)
	if err == nil {
		return ownerThenClose(f)
	}
	for _, unsupported := range []error{unix.EOPNOTSUPP, unix.EISDIR, unix.EINVAL, unix.ENOENT, unix.ENOSYS} {
		if errors.Is(err, unsupported) {
			return createNamed(dir)
		}
	}
	return 0, err
}

// reach is a path to an open directory that leads there whatever its own path has become.
func reach(dir *os.File, path string) string {
	var through string
	err := withFD(dir, func(fd int) error {
		through = fmt.Sprintf("/proc/self/fd/%d", fd)
		_, err := os.Lstat(through)
		return err
	})
	if err != nil {
		return path
	}
	return through
}
