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

// CheckTarget returns ErrUnusable, with advice, if dir is missing, not a directory, not writable or
// full. It creates and removes a test file.
func CheckTarget(dir string) error {
	if dir == "" {
		return fmt.Errorf("%w: no directory given; specify one on the volume to test", ErrUnusable)
	}
	info, err := os.Stat(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%w: %s does not exist; create it, or specify a directory on the volume to test: %w", ErrUnusable, dir, err)
	case err != nil:
		return fmt.Errorf("%w: access %s: %w", ErrUnusable, dir, err)
	case !info.IsDir():
		return fmt.Errorf("%w: %s is not a directory; specify a directory on the volume to test", ErrUnusable, dir)
	}
	root, err := os.OpenRoot(dir)
	if err == nil {
		_, err = tryCreate(root)
		err = errors.Join(err, root.Close())
	}
	return explainCreate(dir, err)
}

// explainCreate turns an error from creating a file in dir into ErrUnusable with advice.
func explainCreate(dir string, err error) error {
	if pathErr, ok := errors.AsType[*fs.PathError](err); ok {
		err = pathErr.Err // the message already names dir
	}
	switch {
	case err == nil:
		return nil
	case errors.Is(err, syscall.EROFS):
		return fmt.Errorf("%w: %s is on a read-only mount; remount it read-write, or specify another directory: %w", ErrUnusable, dir, err)
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return fmt.Errorf("%w: %s is full; free up space or inodes, or raise the quota: %w", ErrUnusable, dir, err)
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("%w: cannot create files in %s; run as its owner, or change its permissions: %w", ErrUnusable, dir, err)
	default:
		return fmt.Errorf("%w: create a file in %s: %w", ErrUnusable, dir, err)
	}
}

// effectiveOwner returns the owner of files that this process creates in dir, which differs from
// the effective UID if NFS squashes root. If no file can be created, it returns the effective UID.
func effectiveOwner(dir *os.Root) uint32 {
	owner, err := tryCreate(dir)
	if err != nil {
		return uint32(max(0, os.Geteuid())) // -1 on Windows
	}
	return owner
}

// writeTestPrefix starts the names of the files that createNamed creates.
const writeTestPrefix = ".storebench-writable-"

// removeStaleWriteTest removes a test file that a killed process of this user left more than a
// minute ago.
func removeStaleWriteTest(dir *os.Root, name string, uid uint32) {
	info, err := dir.Lstat(name)
	emptyFile := err == nil && info.Mode().IsRegular() && info.Size() == 0
	if emptyFile && ownerOf(info) == uid && time.Since(info.ModTime()) > time.Minute {
		_ = dir.Remove(name) // the next listing retries
	}
}

// createNamed creates and removes a file in dir, and returns its owner.
func createNamed(dir *os.Root) (owner uint32, err error) {
	name := writeTestPrefix + fmt.Sprintf("%016x", rand.Uint64())
	f, err := dir.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return 0, err
	}
	owner, err = ownerAndClose(f)
	return owner, errors.Join(err, dir.Remove(name))
}

// ownerAndClose closes f and returns the UID of its owner.
func ownerAndClose(f *os.File) (owner uint32, err error) {
	info, err := f.Stat()
	if err == nil {
		owner = ownerOf(info)
	}
	return owner, errors.Join(err, f.Close())
}
