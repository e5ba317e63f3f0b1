package volume

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"syscall"
	"time"
)

// CheckTarget reports why dir cannot be measured: missing, not a directory, not
// writable, read-only, full. The error wraps ErrUnusable and says what to do. It
// tries by creating a file, which is gone when CheckTarget returns.
func CheckTarget(dir string) error {
	if dir == "" {
		return fmt.Errorf("%w: no directory named; name one on the volume to measure", ErrUnusable)
	}
	info, err := os.Stat(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%w: %s does not exist; create it, or name a directory on the volume to measure: %w", ErrUnusable, dir, err)
	case err != nil:
		return fmt.Errorf("%w: look at %s: %w", ErrUnusable, dir, err)
	case !info.IsDir():
		return fmt.Errorf("%w: %s is not a directory; name a directory on the volume to measure", ErrUnusable, dir)
	}
	root, err := os.OpenRoot(dir)
	if err == nil {
		_, err = tryCreate(root)
		err = errors.Join(err, root.Close())
	}
	return explainCreate(dir, err)
}

func explainCreate(dir string, err error) error {
	if at, ok := errors.AsType[*fs.PathError](err); ok {
		err = at.Err // dir is named already
	}
	switch {
	case err == nil:
		return nil
	case errors.Is(err, syscall.EROFS):
		return fmt.Errorf("%w: %s is on a read-only mount; mount it writable, or name another directory: %w", ErrUnusable, dir, err)
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return fmt.Errorf("%w: %s has no room for one more file; free space or inodes, or raise the quota: %w", ErrUnusable, dir, err)
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("%w: no file can be created in %s; run as its owner, or change its permissions: %w", ErrUnusable, dir, err)
	default:
		return fmt.Errorf("%w: create a file in %s: %w", ErrUnusable, dir, err)
	}
}

// ownerHere is the user to whom a file belongs that this process makes in a directory: a
// network file system may give root's to somebody else. On a full volume it is the process's
// own user.
func ownerHere(dir *os.Root) uint32 {
	owner, err := tryCreate(dir)
	if err != nil {
		return uint32(max(0, os.Geteuid())) // Windows has none
	}
	return owner
}

// trialPrefix begins the names of files by which it is tried whether any can be created.
const trialPrefix = ".storebench-writable-"

// removeTrial removes such a file if a killed process of this user left it: a living one takes no
// minute.
func removeTrial(dir *os.Root, name string, me uint32) {
	info, err := dir.Lstat(name)
	if err == nil && info.Mode().IsRegular() && info.Size() == 0 && ownerOf(info) == me && time.Since(info.ModTime()) > time.Minute {
		_ = dir.Remove(name) // the next look tries again
	}
}

// createNamed creates a file in dir and removes it again. It returns whose it was.
func createNamed(dir *os.Root) (owner uint32, err error) {
	name := trialPrefix + fmt.Sprintf("%016x", rand.Uint64())
	f, err := dir.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return 0, err
	}
	owner, err = ownerThenClose(f)
	return owner, errors.Join(err, dir.Remove(name))
}

func ownerThenClose(f *os.File) (owner uint32, err error) {
	info, err := f.Stat()
	if err == nil {
		owner = ownerOf(info)
	}
	return owner, errors.Join(err, f.Close())
}
