package volume

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"time"
)

// Scratch is the only directory on the volume that a run writes to. It is held by a shared lock
// until Release or process exit. The lock is on the directory because a locked file would delay the
// exit of a process while the file system hangs.
type Scratch struct {
	DirRef
	Marker Marker
	// Lockless is true if locks do not work or are invisible to other machines that use the volume,
	// so concurrent runs cannot be excluded.
	Lockless bool
	dir      *dirHandle
}

// CreateScratch creates and locks storebench-<run ID> in dir, with mode 0700 and a durable marker.
// It returns ErrLocked if the same user has another active run there. Of two
// simultaneous calls, one succeeds, unless a third party holds a lock on dir, in which case both
// may fail. It leaves nothing behind on error.
func CreateScratch(ctx context.Context, dir DirRef, m Marker) (*Scratch, error) {
	return newScratch(ctx, dir, m, rejectActiveRun)
}

// CreateSharedScratch is like CreateScratch, but allows other runs. Use it for directories that are
// not measured.
func CreateSharedScratch(ctx context.Context, dir DirRef, m Marker) (*Scratch, error) {
	return newScratch(ctx, dir, m, func([]Leftover) error { return nil })
}

// newScratch creates a scratch directory in dir, and removes it again if check rejects the others there.
func newScratch(ctx context.Context, dir DirRef, m Marker, check func(others []Leftover) error) (*Scratch, error) {
	m, err := m.withDefaults()
	if err != nil {
		return nil, err
	}
	parent, err := lockParent(ctx, dir)
	if err != nil {
		return nil, err
	}
	defer parent.Close()
	s, err := makeScratch(parent.dir, m)
	if err != nil {
		return nil, err
	}
	// Check after creating, so that of two runs without the parent's lock, at least one sees the
	// other.
	others, err := parent.listScratchDirs(s.ID.Owner, s.dir.name)
	if err == nil {
		err = check(others)
	}
	if err != nil {
		return nil, errors.Join(err, s.dir.remove(context.WithoutCancel(ctx)), s.Release())
	}
	return s, nil
}

// parentDir is the directory that contains scratch directories. Its exclusive lock serializes
// creating and listing them.
type parentDir struct {
	dir  *os.Root
	file *os.File
}

// parentLockTimeout limits the wait for the parent's lock, after which a run proceeds without it.
// Runs hold it only briefly, and other processes must not be able to block them.
const parentLockTimeout = 2 * time.Second

// lockParent opens dir and locks it. It proceeds without the lock after parentLockTimeout.
func lockParent(ctx context.Context, dir DirRef) (*parentDir, error) {
	path, err := resolve(dir.Path)
	if err != nil {
		return nil, err
	}
	root, err := os.OpenRoot(path)
	if err != nil {
		return nil, err
	}
	p := &parentDir{dir: root}
	p.file, err = root.Open(".")
	if err == nil {
		err = dir.check(p.file)
	}
	if err != nil {
		return nil, errors.Join(err, p.Close())
	}
	ctx, stop := context.WithTimeout(ctx, parentLockTimeout)
	defer stop()
	err = waitLock(ctx, p.file, exclusive)
	if err != nil && !errors.Is(err, errNoLocks) && !errors.Is(err, ErrLocked) {
		return nil, errors.Join(err, p.Close())
	}
	return p, nil
}

// Close also releases the lock.
func (p *parentDir) Close() error {
	if p.file == nil {
		return p.dir.Close()
	}
	return errors.Join(p.dir.Close(), p.file.Close())
}

// rejectActiveRun returns an error if the same user has an active run. Other users' runs do not
// count, or anybody could block a run.
func rejectActiveRun(others []Leftover) error {
	for _, other := range others {
		if other.Locked && !other.Foreign {
			return fmt.Errorf("%s (%s): %w by a running process; wait for it to finish, or use another directory",
				other.Path, other.Marker, ErrLocked)
		}
	}
	return nil
}

// makeScratch locks the directory before writing the marker, because a marker without a lock
// indicates a leftover.
func makeScratch(parent *os.Root, m Marker) (*Scratch, error) {
	name := ScratchName(m.RunID)
	if err := parent.Mkdir(name, 0o700); err != nil {
		return nil, fmt.Errorf("create the scratch directory: %w", err)
	}
	d, err := openIn(parent, name)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("open the scratch directory: %w", err), parent.Remove(name))
	}
	s, err := d.claim(m)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("initialize the scratch directory %s: %w", d.path(), err), d.removeEmpty(), d.Close())
	}
	return s, nil
}

// claim locks and marks a new directory.
func (d *dirHandle) claim(m Marker) (*Scratch, error) {
	err := tryLock(d.file, shared)
	noLocks := errors.Is(err, errNoLocks)
	if err != nil && !noLocks {
		return nil, err
	}
	info, err := d.file.Stat()
	if err != nil {
		return nil, err
	}
	m.WorldWritable = info.Mode()&worldWritable != 0
	if err := d.writeMarker(m); err != nil {
		return nil, err
	}
	return d.scratch(m, noLocks)
}

// scratch wraps the open, locked directory in a Scratch.
func (d *dirHandle) scratch(m Marker, noLocks bool) (*Scratch, error) {
	id, err := identityOf(d.file)
	return &Scratch{DirRef: DirRef{d.path(), id}, Marker: m, Lockless: noLocks || sharedVolume(d.file), dir: d}, err
}

// Join opens a run's scratch directory from another of its processes, and waits for a shared lock
// until ctx ends. It returns ErrReplaced if the directory was replaced, and ErrNotScratch if its
// marker is no longer valid.
func Join(ctx context.Context, ref DirRef) (*Scratch, error) {
	return openScratch("join", ref, func(dir *os.File) error { return waitLock(ctx, dir, shared) })
}

// Reopen opens and exclusively locks the scratch directory of a finished run. It returns ErrLocked
// if the run still has a process, and ErrUnmarked if the marker is missing.
func Reopen(path string) (*Scratch, error) {
	return openScratch("open", DirRef{Path: path}, func(dir *os.File) error { return tryLock(dir, exclusive) })
}

// openScratch opens and locks an existing scratch directory. verb starts its error messages.
func openScratch(verb string, ref DirRef, lock func(dir *os.File) error) (*Scratch, error) {
	d, err := openDirHandle(ref.Path)
	if err != nil {
		return nil, fmt.Errorf("%s the scratch directory: %w", verb, err)
	}
	s, err := d.lockAndVerify(ref, lock)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("%s the scratch directory: %w", verb, err), d.Close())
	}
	return s, nil
}

// lockAndVerify checks that the directory is ref, calls lock on it, and validates its marker.
func (d *dirHandle) lockAndVerify(ref DirRef, lock func(dir *os.File) error) (*Scratch, error) {
	if err := ref.check(d.file); err != nil {
		return nil, err
	}
	err := lock(d.file)
	noLocks := errors.Is(err, errNoLocks)
	if err != nil && !noLocks {
		return nil, err
	}
	m, err := d.marker() // it may have been cleared while we waited for the lock
	if err != nil {
		return nil, err
	}
	return d.scratch(m, noLocks)
}

// Chdir changes the working directory to the scratch directory. Relative paths then stay inside it
// even if it is renamed or replaced.
func (s *Scratch) Chdir() error {
	if runtime.GOOS == "windows" { // a working directory cannot be renamed there
		return os.Chdir(s.Path)
	}
	return s.dir.file.Chdir()
}

// StablePath returns a path to name in the scratch directory that, on Linux, stays valid if the
// directory is renamed or replaced. It works until Release, and only in this process or as a
// child's working directory.
func (s *Scratch) StablePath(name string) string {
	return filepath.Join(fdPath(s.dir.file, s.Path), name)
}

// Root returns a handle confined to the scratch directory. The caller must not close it.
func (s *Scratch) Root() *os.Root { return s.dir.root }

// Release releases this process's lock without removing the directory. It is idempotent.
func (s *Scratch) Release() error {
	if s.dir == nil {
		return nil
	}
	err := s.dir.Close()
	s.dir = nil
	return err
}

// File returns the open directory that holds the lock, or nil after Release. A child that
// inherits it holds the lock until it exits. The caller must not close it.
func (s *Scratch) File() *os.File {
	if s.dir == nil {
		return nil
	}
	return s.dir.file
}
