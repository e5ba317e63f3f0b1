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

// nonblock keeps an open from waiting for the other end of a pipe.
const nonblock = unix.O_NONBLOCK

// lockless are the answers of file systems without locks on directories: NFS
// emulates flock by a record lock, which wants a writable descriptor.
var lockless = []error{unix.EOPNOTSUPP, unix.ENOTSUP, unix.EBADF, unix.ENOLCK, unix.ENOSYS, unix.EINVAL, unix.EISDIR}

// tryLock takes a lock without waiting: ErrLocked when somebody else has it,
// errNoLocks when there is no such thing here.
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
	case slices.ContainsFunc(lockless, func(none error) bool { return errors.Is(err, none) }):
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
	var done error
	if err := conn.Control(func(fd uintptr) { done = do(int(fd)) }); err != nil {
		return err
	}
	return done
}

// syncDir makes the entries of a directory durable. File systems that cannot
// sync a directory are left alone: the marker then is as durable as they get.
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
