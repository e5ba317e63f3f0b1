//go:build linux || darwin || freebsd || netbsd || openbsd || dragonfly

package volume

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"
)

// nonblock prevents open from blocking on a FIFO.
const nonblock = unix.O_NONBLOCK

// noLockErrors are returned by file systems that cannot lock directories. NFS emulates flock with a
// record lock, which needs a writable descriptor.
var noLockErrors = []error{unix.EOPNOTSUPP, unix.ENOTSUP, unix.EBADF, unix.ENOLCK, unix.ENOSYS, unix.EINVAL, unix.EISDIR}

// tryLock takes a lock without blocking. It returns ErrLocked if the lock is held, and errNoLocks
// if locking is unsupported.
func tryLock(f *os.File, mode lockMode) error {
	how := unix.LOCK_SH
	if mode == exclusive {
		how = unix.LOCK_EX
	}
	err := flock(f, how|unix.LOCK_NB)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, unix.EWOULDBLOCK):
		return fmt.Errorf("%s: %w", filepath.Clean(f.Name()), ErrLocked)
	case slices.ContainsFunc(noLockErrors, func(target error) bool { return errors.Is(err, target) }):
		return fmt.Errorf("lock %s: %w: %w", filepath.Clean(f.Name()), errNoLocks, err)
	default:
		return fmt.Errorf("lock %s: %w", filepath.Clean(f.Name()), err)
	}
}

func flock(f *os.File, how int) error {
	return withFD(f, func(fd int) error {
		for {
			if err := unix.Flock(fd, how); !errors.Is(err, unix.EINTR) {
				return err
			}
		}
	})
}

// withFD calls do with the descriptor of f, which stays open meanwhile.
func withFD(f *os.File, do func(fd int) error) error {
	conn, err := f.SyscallConn()
	if err != nil {
		return err
	}
	var doErr error
	if err := conn.Control(func(fd uintptr) { doErr = do(int(fd)) }); err != nil {
		return err
	}
	return doErr
}

// syncDir fsyncs a directory. It succeeds if the file system does not support that.
func syncDir(dir *os.Root) error {
	f, err := dir.Open(".")
	if err != nil {
		return fmt.Errorf("open to sync: %w", err)
	}
	err = f.Sync()
	if errors.Is(err, unix.EINVAL) || errors.Is(err, unix.EOPNOTSUPP) {
		err = nil
	}
	return errors.Join(err, f.Close())
}
