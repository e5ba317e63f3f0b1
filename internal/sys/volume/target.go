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

// unusableError is an ErrUnusable with a complete message, which does not repeat the text of its cause.
type unusableError struct {
	message string
	cause   error
}

func (e unusableError) Error() string        { return e.message }
func (e unusableError) Unwrap() error        { return e.cause }
func (e unusableError) Is(target error) bool { return target == ErrUnusable }

// unusable returns an ErrUnusable with a formatted message. cause may be nil.
func unusable(cause error, format string, args ...any) error {
	return unusableError{fmt.Sprintf(format, args...), cause}
}

// CheckTarget returns ErrUnusable, with advice, if dir is missing, not a directory, not writable or
// full. It creates and removes a test file.
func CheckTarget(dir string) error {
	if dir == "" {
		return unusable(nil, "no directory given; specify one on the volume to test")
	}
	info, err := os.Stat(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return unusable(err, "%s does not exist; create it, or specify a directory on the volume to test", dir)
	case err != nil:
		return unusable(err, "cannot access %s: %v", dir, errors.Unwrap(err))
	case !info.IsDir():
		return unusable(nil, "%s is not a directory; specify a directory on the volume to test", dir)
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
		return unusable(err, "%s is on a read-only mount; remount it read-write, or specify another directory", dir)
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return unusable(err, "%s is full; free up space or inodes, or raise the quota", dir)
	case errors.Is(err, fs.ErrPermission):
		return unusable(err, "cannot create files in %s; run as its owner, or change its permissions", dir)
	default:
		return unusable(err, "cannot create a file in %s: %v", dir, err)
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
