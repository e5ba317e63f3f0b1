// Package userfile safely writes files named by the user, even as root in another user's directory.
// It follows a symlink only if the user or root must have created it, and does not replace another
// user's file in a shared directory.
//
// Check and Save change the working directory to the file's directory and then use relative names,
// so that replacing a parent directory has no effect. Nothing else in the process may depend on the
// working directory.
package userfile

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// Check resolves file and checks that it can be written. regular is true for a regular or missing
// file, which Save can write. Otherwise it is a pipe or character device at a path that only
// trusted users can change.
func Check(file string) (path string, regular bool, err error) {
	p, err := resolve(file, false)
	if err != nil {
		return "", false, err
	}
	if p.existing != nil && !p.existing.Mode().IsRegular() {
		return p.path, false, p.checkSpecial()
	}
	f, err := p.open(0o600)
	if err != nil {
		return "", false, err
	}
	err = f.Close()
	if f.Name() != p.name {
		err = errors.Join(err, os.Remove(f.Name()))
	}
	return p.path, true, err
}

// checkSpecial returns an error if a non-regular file is unsafe to write to.
func (p *resolvedPath) checkSpecial() error {
	switch mode := p.existing.Mode(); {
	case mode.IsDir():
		return fmt.Errorf("%s is a directory; specify a file", p.path)
	case mode&fs.ModeDevice != 0 && mode&fs.ModeCharDevice == 0:
		return fmt.Errorf("%s is a block device; specify a file", p.path)
	case !p.secure:
		return fmt.Errorf("%s is a pipe or device that other users can replace; specify one in a directory that only you can write to", p.path)
	}
	return nil
}

// Chdir changes the working directory to dir, with the same symlink checks as Check.
func Chdir(dir string) error {
	_, err := resolve(filepath.Join(dir, rand.Text()), false) // any nonexistent name
	return err
}

// Save atomically writes a regular file through a temporary file and a rename. If that is
// impossible, it overwrites the file in place. It creates missing directories. A new file gets
// mode, less the umask. An existing file keeps its mode and, if permitted, its owner, but in a
// shared directory its permissions are limited to mode. Save calls progress after each step, which
// may be slow.
func Save(file string, data []byte, mode fs.FileMode, progress func()) error {
	p, err := resolve(file, true)
	if err != nil {
		return err
	}
	progress()
	f, err := p.open(mode)
	if err != nil {
		return err
	}
	progress()
	written := f.Name()
	if written != p.name {
		removeStale(f)
	}
	err = write(f, data, progress)
	if written != p.name {
		if err == nil {
			err = os.Rename(written, p.name)
		}
		if errors.Is(err, syscall.EBUSY) { // the file is a bind mount, as is common in containers
			if f, err = p.openExisting(); err == nil {
				err = write(f, data, progress)
			}
		}
		_ = os.Remove(written) // unless it was renamed
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", p.path, withoutPath(err))
	}
	return nil
}

// write replaces the contents of f with data, fsyncs it and closes it.
func write(f *os.File, data []byte, progress func()) error {
	err := f.Truncate(0)
	if err == nil {
		_, err = f.Write(data)
	}
	progress()
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// open creates a temporary file, or opens the existing file if the directory is not writable.
func (p *resolvedPath) open(mode fs.FileMode) (*os.File, error) {
	if p.existing != nil {
		if !p.existing.Mode().IsRegular() {
			return nil, fmt.Errorf("%s is no longer a regular file; specify another file", p.path)
		}
		old := p.existing.Mode().Perm()
		if writableByOthers(p.dir) { // another user may have renamed a world-readable file to this name
			old &= mode
		}
		mode = old
	}
	f, err := os.OpenFile(strings.Replace(TempPattern, "*", rand.Text(), 1), os.O_CREATE|os.O_EXCL|os.O_WRONLY, mode)
	if p.existing != nil && (errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EROFS)) { // for example, a container's termination log
		f, err = p.openExisting()
	}
	switch {
	case err != nil:
		return nil, fmt.Errorf("cannot write %s: %w", p.path, withoutPath(err))
	case p.existing == nil || f.Name() == p.name:
		return f, nil
	case writableByOthers(p.dir) && !trustedFile(p.existing) && !sameOwner(f, p.existing):
		err = fmt.Errorf("not overwriting %s: it belongs to another user and is in a shared directory; remove it, or specify another file", p.path)
		return nil, errors.Join(err, f.Close(), os.Remove(f.Name()))
	case !replaceable(p.dir, p.existing):
		err = fmt.Errorf("cannot replace %s: it belongs to another user and is in a sticky directory; specify another file", p.path)
		return nil, errors.Join(err, f.Close(), os.Remove(f.Name()))
	}
	copyOwner(f, p.existing)
	_ = f.Chmod(mode) // undo the umask
	return f, nil
}

// openExisting opens the existing file and verifies that it has not been replaced.
func (p *resolvedPath) openExisting() (*os.File, error) {
	if p.existing == nil || writableByOthers(p.dir) && !trustedFile(p.existing) {
		return nil, fs.ErrPermission
	}
	f, err := os.OpenFile(p.name, os.O_WRONLY, 0)
	if err != nil {
		return nil, err
	}
	if now, err := f.Stat(); err != nil || !os.SameFile(now, p.existing) {
		return nil, errors.Join(errReplaced, err, f.Close())
	}
	return f, nil
}

// withoutPath strips the path, which may be that of a temporary file, from err.
func withoutPath(err error) error {
	if pathErr := (*fs.PathError)(nil); errors.As(err, &pathErr) {
		return pathErr.Err
	}
	return err
}

const (
	// TempPattern is the glob pattern of the temporary files.
	TempPattern = ".storebench-*.tmp"
	// staleAge is the age at which a temporary file must have been abandoned. It exceeds any volume
	// timeout and any plausible clock skew.
	staleAge = 10 * time.Minute
	// maxScanEntries limits the search for stale files.
	maxScanEntries = 10_000
)

// removeStale removes abandoned temporary files of f's owner from the working directory, ignoring
// errors.
func removeStale(f *os.File) {
	dir, err := os.Open(".")
	if err != nil {
		return
	}
	defer dir.Close()
	names, _ := dir.Readdirnames(maxScanEntries)
	for _, name := range names {
		if match, _ := filepath.Match(TempPattern, name); !match {
			continue
		}
		info, err := os.Lstat(name)
		ownFile := err == nil && info.Mode().IsRegular() && sameOwner(f, info)
		if ownFile && time.Since(info.ModTime()) > staleAge {
			_ = os.Remove(name)
		}
	}
}
