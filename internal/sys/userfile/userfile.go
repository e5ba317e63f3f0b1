// Package userfile writes files that the user named, also as root in directories of others. It
// follows a link only where nobody but the user and root can have put it, and where others can
// write it replaces no file of theirs.
//
// Look and Save make the directory of the file the working directory of the process and use names
// without a path from there on, so that it does not matter what somebody puts in its place. The
// process has to be theirs alone.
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

// Look says where a file that the user named lies, with links followed, and whether it is a
// regular one, or nothing yet, which Save can write. Anything else is a pipe or a device, whose
// path nobody but the user and root can change. The error says what to do.
func Look(file string) (path string, regular bool, err error) {
	p, err := find(file, false)
	if err != nil {
		return "", false, err
	}
	if p.found != nil && !p.found.Mode().IsRegular() {
		return p.path, false, p.refuseKind()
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

// refuseKind refuses what a report must not be written into.
func (p *place) refuseKind() error {
	switch mode := p.found.Mode(); {
	case mode.IsDir():
		return fmt.Errorf("%s is a directory; name a file", p.path)
	case mode&fs.ModeDevice != 0 && mode&fs.ModeCharDevice == 0:
		return fmt.Errorf("%s is a disk, which a report would overwrite; name a file", p.path)
	case !p.settled:
		return fmt.Errorf("%s is a pipe or a device that others can replace; name one where only you can write", p.path)
	}
	return nil
}

// Enter makes a directory that the user named the working directory.
func Enter(dir string) error {
	_, err := find(filepath.Join(dir, rand.Text()), false) // a file that is not there
	return err
}

// Save writes a regular file whole or not at all: beside the old one, then a rename, so that a
// full disk or a kill leaves the old one. Where nothing can stand beside it, it is written in
// place. A new file gets this mode, less the umask; an old one keeps its own and,
// where the user may give files away, its owner; where others can rename files it gets no more than
// a new one. Missing directories are made. Save calls alive after each step, because a slow volume
// may take long for one.
func Save(file string, data []byte, mode fs.FileMode, alive func()) error {
	p, err := find(file, true)
	if err != nil {
		return err
	}
	alive()
	f, err := p.open(mode)
	if err != nil {
		return err
	}
	alive()
	made := f.Name()
	if made != p.name {
		removeOld(f)
	}
	err = write(f, data, alive)
	if made != p.name {
		if err == nil {
			err = os.Rename(made, p.name)
		}
		if errors.Is(err, syscall.EBUSY) { // something is mounted on it, as on a file of a container's host
			if f, err = p.openOld(); err == nil {
				err = write(f, data, alive)
			}
		}
		_ = os.Remove(made) // if it still has that name
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", p.path, reason(err))
	}
	return nil
}

func write(f *os.File, data []byte, alive func()) error {
	err := f.Truncate(0)
	if err == nil {
		_, err = f.Write(data)
	}
	alive()
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// open opens what is to be written: a new file beside the old one or, in a directory that takes
// none, the old one.
func (p *place) open(mode fs.FileMode) (*os.File, error) {
	if p.found != nil {
		if !p.found.Mode().IsRegular() {
			return nil, fmt.Errorf("%s is no file any more; name another one", p.path)
		}
		old := p.found.Mode().Perm()
		if shared(p.dir) { // others may have given this name to a file that all can read
			old &= mode
		}
		mode = old
	}
	f, err := os.OpenFile(strings.Replace(Temporary, "*", rand.Text(), 1), os.O_CREATE|os.O_EXCL|os.O_WRONLY, mode)
	if p.found != nil && (errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EROFS)) { // as a container's termination log
		f, err = p.openOld()
	}
	switch {
	case err != nil:
		return nil, fmt.Errorf("%s cannot be written: %w", p.path, reason(err))
	case p.found == nil || f.Name() == p.name:
		return f, nil
	case shared(p.dir) && !owned(p.found) && !sameOwner(f, p.found):
		err = fmt.Errorf("%s belongs to another user, and others can write to its directory, so it is not overwritten; remove it, or name another file", p.path)
		return nil, errors.Join(err, f.Close(), os.Remove(f.Name()))
	case !replaceable(p.dir, p.found):
		err = fmt.Errorf("%s belongs to another user, and only he and root can replace it in its directory; name another file", p.path)
		return nil, errors.Join(err, f.Close(), os.Remove(f.Name()))
	}
	keepOwner(f, p.found)
	_ = f.Chmod(mode) // the umask may have taken some of it
	return f, nil
}

// openOld opens the file that was found, and no other.
func (p *place) openOld() (*os.File, error) {
	if p.found == nil || shared(p.dir) && !owned(p.found) {
		return nil, fs.ErrPermission
	}
	f, err := os.OpenFile(p.name, os.O_WRONLY, 0)
	if err != nil {
		return nil, err
	}
	if now, err := f.Stat(); err != nil || !os.SameFile(now, p.found) {
		return nil, errors.Join(errReplaced, err, f.Close())
	}
	return f, nil
}

// reason is an error without the path, which may be that of a temporary file.
func reason(err error) error {
	if at := (*fs.PathError)(nil); errors.As(err, &at) {
		return at.Err
	}
	return err
}

const (
	// Temporary are the names of files that are being written; * is any text.
	Temporary = ".storebench-*.tmp"
	// oldAfter is the age of one whose process must have been killed. It is longer than any
	// volume gets, and than clocks differ.
	oldAfter = 10 * time.Minute
	// manyNames bounds how much of a directory is searched for them.
	manyNames = 10_000
)

// removeOld removes what killed processes of f's owner left in the working directory, as far as it can.
func removeOld(f *os.File) {
	dir, err := os.Open(".")
	if err != nil {
		return
	}
	defer dir.Close()
	names, _ := dir.Readdirnames(manyNames)
	for _, name := range names {
		if ours, _ := filepath.Match(Temporary, name); !ours {
			continue
		}
		info, err := os.Lstat(name)
		if err == nil && info.Mode().IsRegular() && sameOwner(f, info) && time.Since(info.ModTime()) > oldAfter {
			_ = os.Remove(name)
		}
	}
}
