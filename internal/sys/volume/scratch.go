package volume

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"
)

// Scratch is the one directory on the volume that a run writes to, held by a
// shared lock on the directory itself. (A lock on a file would keep the exit
// status of a dead process back while the file system is stopped; one on the
// directory does not.) The lock goes with Release or with the process.
type Scratch struct {
	Place
	Marker Marker
	// Lockless: locks do not work here, or other machines that may use this
	// volume do not see them. Nothing then keeps two runs apart but care.
	Lockless bool
	dir      *folder
}

// CreateScratch makes storebench-<run id> in a directory, of mode 0700, with a durable
// marker, and takes the shared lock on it. The error wraps ErrLocked and names the run when
// another one of this user is alive there, canaries left aside. Of two that start at once
// one goes on; both give up where a third party keeps the directory itself locked. After an
// error nothing is left.
func CreateScratch(ctx context.Context, dir Place, m Marker) (*Scratch, error) {
	return newScratch(ctx, dir, m, refuseLiving)
}

// CreateSharedScratch does the same in a directory that runs may share, since
// none of them measures it.
func CreateSharedScratch(ctx context.Context, dir Place, m Marker) (*Scratch, error) {
	return newScratch(ctx, dir, m, func([]Leftover) error { return nil })
}

func newScratch(ctx context.Context, dir Place, m Marker, admit func(others []Leftover) error) (*Scratch, error) {
	m, err := m.complete()
	if err != nil {
		return nil, err
	}
	g, err := openGate(ctx, dir)
	if err != nil {
		return nil, err
	}
	defer g.Close()
	s, err := makeScratch(g.dir, m)
	if err != nil {
		return nil, err
	}
	// Looked for only now: whoever starts at the same moment and without the gate's lock
	// sees this directory, or is seen.
	others, err := g.scratches(s.ID.Owner, s.dir.name)
	if err == nil {
		err = admit(others)
	}
	if err != nil {
		return nil, errors.Join(err, s.dir.remove(context.WithoutCancel(ctx)), s.Release())
	}
	return s, nil
}

// gate is the directory that scratch directories are in, with its exclusive lock: it keeps
// those apart that look for others, or start, at the same moment.
type gate struct {
	dir  *os.Root
	file *os.File
}

// gateWait is how long the gate's lock is waited for. It is held for the moment of a start;
// somebody who holds it for longer is no run, and must not keep one from starting.
const gateWait = 2 * time.Second

func openGate(ctx context.Context, dir Place) (*gate, error) {
	path, err := resolve(dir.Path)
	if err != nil {
		return nil, err
	}
	root, err := os.OpenRoot(path)
	if err != nil {
		return nil, err
	}
	g := &gate{dir: root}
	g.file, err = root.Open(".")
	if err == nil {
		err = dir.check(g.file)
	}
	if err != nil {
		return nil, errors.Join(err, g.Close())
	}
	ctx, stop := context.WithTimeout(ctx, gateWait)
	defer stop()
	err = waitLock(ctx, g.file, exclusive)
	if err != nil && !errors.Is(err, errNoLocks) && !errors.Is(err, ErrLocked) {
		return nil, errors.Join(err, g.Close())
	}
	return g, nil
}

// Close also gives up the lock.
func (g *gate) Close() error {
	if g.file == nil {
		return g.dir.Close()
	}
	return errors.Join(g.dir.Close(), g.file.Close())
}

// refuseLiving refuses to start beside a living run of the same user. Others can only be
// told of: if they could keep a run from starting, everybody could.
func refuseLiving(others []Leftover) error {
	for _, other := range others {
		if other.Locked && !other.Foreign && !other.Marker.Canary {
			return fmt.Errorf("%s (%s): %w by a process that lives; wait for its end, or measure in another directory",
				other.Path, other.Marker, ErrLocked)
		}
	}
	return nil
}

// makeScratch takes the lock before the marker is written: a directory whose
// marker is seen without a lock is a leftover.
func makeScratch(above *os.Root, m Marker) (*Scratch, error) {
	name := ScratchName(m.RunID)
	if err := above.Mkdir(name, 0o700); err != nil {
		return nil, fmt.Errorf("create the scratch directory: %w", err)
	}
	d, err := openIn(above, name)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("make the scratch directory: %w", err), above.Remove(name))
	}
	s, err := d.claim(m)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("make %s a scratch directory: %w", d.path(), err), d.removeEmpty(), d.Close())
	}
	return s, nil
}

// claim makes a new directory a scratch directory.
func (d *folder) claim(m Marker) (*Scratch, error) {
	err := tryLock(d.file, shared)
	noLocks := errors.Is(err, errNoLocks)
	if err != nil && !noLocks {
		return nil, err
	}
	info, err := d.file.Stat()
	if err != nil {
		return nil, err
	}
	m.Open = info.Mode()&writableByOthers != 0
	if err := d.writeMarker(m); err != nil {
		return nil, err
	}
	return d.scratch(m, noLocks)
}

func (d *folder) scratch(m Marker, noLocks bool) (*Scratch, error) {
	id, err := identityOf(d.file)
	return &Scratch{Place: Place{d.path(), id}, Marker: m, Lockless: noLocks || sharedVolume(d.file), dir: d}, err
}

// Join opens the scratch directory of a run in one of its other processes and
// takes a shared lock of its own, waited for until ctx ends. The error wraps ErrReplaced
// when somebody put another directory in its place, and ErrNotScratch when it is no longer
// storebench's.
func Join(ctx context.Context, place Place) (*Scratch, error) {
	return openScratch("join", place, func(dir *os.File) error { return waitLock(ctx, dir, shared) })
}

// Reopen opens the scratch directory of a run that has ended, for as long as nobody clears it.
// The error wraps ErrLocked while a process of the run lives, and ErrUnmarked when the marker
// is gone.
func Reopen(path string) (*Scratch, error) {
	return openScratch("open", Place{Path: path}, func(dir *os.File) error { return tryLock(dir, exclusive) })
}

// openScratch opens one that is there, and locks it. Errors begin with the verb.
func openScratch(verb string, place Place, lock func(dir *os.File) error) (*Scratch, error) {
	d, err := openFolder(place.Path)
	if err != nil {
		return nil, fmt.Errorf("%s the scratch directory: %w", verb, err)
	}
	s, err := d.take(place, lock)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("%s the scratch directory: %w", verb, err), d.Close())
	}
	return s, nil
}

func (d *folder) take(place Place, lock func(dir *os.File) error) (*Scratch, error) {
	if err := place.check(d.file); err != nil {
		return nil, err
	}
	err := lock(d.file)
	noLocks := errors.Is(err, errNoLocks)
	if err != nil && !noLocks {
		return nil, err
	}
	m, err := d.marker() // only now: it may have been cleared while we waited
	if err != nil {
		return nil, err
	}
	return d.scratch(m, noLocks)
}

// Enter makes the scratch directory this process's working directory. Whoever renames it
// from then on moves what is written along, and nothing goes to what he put in its place.
func (s *Scratch) Enter() error {
	if runtime.GOOS == "windows" { // a working directory cannot be renamed there
		return os.Chdir(s.Path)
	}
	return s.dir.file.Chdir()
}

// Reach is a path to something in the scratch directory that leads there whatever becomes
// of the directory's own path. Only this process can use it, up to Release, and a child
// for its working directory. Where the system has no such path it is the plain one.
func (s *Scratch) Reach(name string) string { return filepath.Join(reach(s.dir.file, s.Path), name) }

// Root reaches what is in the scratch directory and nothing else. It is the Scratch's to close.
func (s *Scratch) Root() *os.Root { return s.dir.root }

// Release gives up this process's lock and leaves the directory as it is.
// A second call does nothing.
func (s *Scratch) Release() error {
	if s.dir == nil {
		return nil
	}
	err := s.dir.Close()
	s.dir = nil
	return err
}

// File is the open directory that carries this process's lock. A process that
// inherits it keeps the lock for as long as it lives, so that nobody clears what it
// may still write to. It is the Scratch's to close, and nil after Release.
func (s *Scratch) File() *os.File {
	if s.dir == nil {
		return nil
	}
	return s.dir.file
}

// Leftover is a scratch directory found in a target directory.
type Leftover struct {
	Path   string `json:"path"`
	Marker Marker `json:"marker"`
	// Locked: a process holds it, or, where locks say nothing, its process is
	// alive on this machine.
	Locked bool `json:"locked"`
	// Lockless: that nobody holds its lock proves nothing, because locks do not
	// work here or the run was on another machine.
	Lockless bool `json:"lockless"`
	// Dead: the run's process is provably gone from this machine. A directory that is
	// Locked all the same is being removed, or a process of the run waits for the disk.
	Dead bool `json:"dead"`
	// Foreign: it belongs to another user, whose number is Owner. The marker is empty
	// where it cannot be read.
	Foreign bool   `json:"foreign,omitempty"`
	Owner   uint32 `json:"owner,omitempty"`
}

// Removable reports whether Clear may remove it without being asked by a
// person.
func (l Leftover) Removable() bool {
	return !l.Locked && !l.Foreign && !l.Marker.Keep && (!l.Lockless || l.Dead)
}

// Leftovers lists the scratch directories in dir, known by name, marker and owner together,
// those of living runs included. It waits a moment for runs that are starting.
func Leftovers(ctx context.Context, dir string) ([]Leftover, error) {
	g, err := openGate(ctx, Place{Path: dir})
	if err != nil {
		return nil, err
	}
	defer g.Close()
	return g.scratches(ownerHere(g.dir), "")
}

// scratches looks at what is named as a scratch directory, but for one. It lists names
// alone, since a file system may have to be asked for the kind of each entry, and one of
// them may be a mount that hangs. me is the user to whom this process's files belong here.
func (g *gate) scratches(me uint32, except string) ([]Leftover, error) {
	names, err := listNames(g.dir)
	if err != nil {
		return nil, fmt.Errorf("look for other scratch directories: %w", err)
	}
	slices.Sort(names)
	var found []Leftover
	for _, name := range names {
		if strings.HasPrefix(name, trialPrefix) {
			removeTrial(g.dir, name, me)
		}
		if name == except || runOf(name) == "" {
			continue
		}
		other, ok, err := examine(g.dir, name, me)
		if err != nil {
			return nil, err
		}
		if ok {
			found = append(found, other)
		}
	}
	return found, nil
}

// examine reports what a directory is, and ok when it is a scratch directory, or another
// user's that may be one.
func examine(above *os.Root, name string, me uint32) (other Leftover, ok bool, err error) {
	d, err := openIn(above, name)
	if errors.Is(err, fs.ErrPermission) {
		info, err := above.Lstat(name)
		if err != nil || ownerOf(info) == me {
			return Leftover{}, false, nil
		}
		return Leftover{Path: filepath.Join(above.Name(), name), Foreign: true, Owner: ownerOf(info)}, true, nil
	}
	if err != nil {
		return Leftover{}, false, nil // gone, or nobody's business
	}
	defer d.Close()
	m, err := d.leftMarker()
	if err != nil {
		return Leftover{}, false, nil
	}
	other, err = d.state(m, me)
	return other, true, err
}

// state says whose the directory is and who holds it, by its lock and by its marker.
func (d *folder) state(m Marker, me uint32) (Leftover, error) {
	id, err := identityOf(d.file)
	if err != nil {
		return Leftover{}, err
	}
	err = tryLock(d.file, exclusive)
	held, noLocks := errors.Is(err, ErrLocked), errors.Is(err, errNoLocks)
	if err != nil && !held && !noLocks {
		return Leftover{}, err
	}
	l := Leftover{Path: d.path(), Marker: m, Locked: held, Foreign: id.Owner != me, Owner: id.Owner}
	l.Lockless = noLocks || (sharedVolume(d.file) && !m.sameMachine())
	// All processes are searched only where the lock does not tell: anybody can make many directories.
	l.Dead = m.dead() && (held || !l.Lockless || !openBelow(l.Path))
	if noLocks && m.sameMachine() && m.PIDNamespace == pidNamespace() && !l.Dead {
		l.Locked = true
	}
	return l, nil
}
