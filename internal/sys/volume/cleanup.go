package volume

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"
)

// Asked is what a person has asked Clear to remove beyond what is removed without asking.
type Asked struct {
	Others bool // directories of other users
	Kept   bool // directories that are to outlive their run
}

// Clear removes a scratch directory that some run left behind. It takes the
// exclusive lock first, so it waits for the last process of the run, until ctx
// ends; then the error wraps ErrLocked. Where locks prove nothing, the error
// wraps ErrLocked as well, unless the run's process is provably gone. One that the run
// itself removes meanwhile is no error.
//
// Nothing outside is touched: links are removed and not followed, and a file
// system mounted inside stops it with ErrMountInside. The marker goes last, so
// what an interrupted Clear leaves is found again.
func Clear(ctx context.Context, path string, asked Asked) error {
	path, err := filepath.Abs(path)
	if err != nil {
		return fmt.Errorf("make %s absolute: %w", path, err)
	}
	d, err := openFolder(path)
	if err != nil {
		return fmt.Errorf("clear the scratch directory: %w", err)
	}
	err = clearLeftover(ctx, d, asked)
	return errors.Join(err, d.Close())
}

func clearLeftover(ctx context.Context, d *folder, asked Asked) error {
	// Before the lock: nobody else's directory is locked by us.
	if _, err := d.leftMarker(); err != nil {
		return err
	}
	err := waitLock(ctx, d.file, exclusive)
	if err != nil && !errors.Is(err, errNoLocks) {
		return fmt.Errorf("clear the scratch directory: %w", err)
	}
	if _, err := d.above.Lstat(d.name); errors.Is(err, fs.ErrNotExist) {
		return nil // whoever held it has removed it
	}
	m, err := d.leftMarker()
	if err != nil {
		return err
	}
	state, err := d.state(m, ownerHere(d.above))
	if err != nil {
		return err
	}
	switch {
	case state.Foreign && !asked.Others:
		return fmt.Errorf("%s: %w: it belongs to user %d", d.path(), ErrNotScratch, state.Owner)
	case m.Keep && !asked.Kept:
		return fmt.Errorf("%s is to be kept: storebench clean removes it when it is named", d.path())
	case state.Locked || state.Lockless && !state.Dead:
		return fmt.Errorf("%s (%s): %w: this file system has no reliable locks, so it is unknown whether the run has ended; remove the directory by hand when you know that it has",
			d.path(), m, ErrLocked)
	}
	return d.remove(ctx)
}

// Remove removes the run's own scratch directory and gives up its lock. It
// waits for the run's other processes, as Clear does, until ctx ends. Where
// locks do not work it removes at once: the caller knows its run to be over.
// After an error the shared lock may be lost; Release all the same.
func (s *Scratch) Remove(ctx context.Context) error {
	if s.dir == nil {
		return fmt.Errorf("remove %s: its lock was given up", s.Path)
	}
	err := waitLock(ctx, s.dir.file, exclusive)
	if err == nil || errors.Is(err, errNoLocks) {
		// A lock that changes its kind is let go for a moment: look again.
		_, err = s.dir.marker()
	}
	if err == nil {
		err = s.dir.remove(ctx)
	}
	if err != nil {
		return fmt.Errorf("remove the scratch directory: %w", err)
	}
	return s.Release()
}

// remove deletes all, the marker and the directory. The caller holds the
// exclusive lock and has seen the marker.
func (d *folder) remove(ctx context.Context) error {
	return untilEmpty(func() error { return d.removeOnce(ctx) })
}

// RemoveAll removes something in the scratch directory, with all that it holds.
func (s *Scratch) RemoveAll(name string) error {
	return untilEmpty(func() error { return s.dir.root.RemoveAll(name) })
}

// untilEmpty tries a removal again, for a second, while a directory is not empty. A FUSE server hears late that a
// file was closed. Where it is removed before, libfuse keeps it under a hidden name until then.
func untilEmpty(remove func() error) error {
	for pause := 4 * time.Millisecond; ; pause *= 2 {
		if err := remove(); !errors.Is(err, syscall.ENOTEMPTY) || pause > time.Second {
			return err
		}
		time.Sleep(pause)
	}
}

func (d *folder) removeOnce(ctx context.Context) error {
	if err := (sweep{top: d}).empty(ctx, d.root); err != nil {
		return err
	}
	// Who writes without a lock may have added something: then the marker stays.
	names, err := listNames(d.root)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(names, func(name string) bool { return name != MarkerName }) {
		return fmt.Errorf("%s fills up again while it is cleared; end what writes there and try again: %w", d.path(), syscall.ENOTEMPTY)
	}
	return d.removeEmpty()
}

// removeEmpty removes the marker, if there is one, and the directory, which has nothing else.
func (d *folder) removeEmpty() error {
	if err := d.root.Remove(MarkerName); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("remove the marker: %w", err)
	}
	if err := d.findName(); err != nil {
		return err
	}
	if err := d.above.Remove(d.name); err != nil { // fails on a directory that holds something
		return fmt.Errorf("remove the directory: %w", err)
	}
	return nil
}

// findName finds out what the directory is called now: somebody may have renamed it.
func (d *folder) findName() error {
	own, err := d.file.Stat()
	if err != nil {
		return err
	}
	if info, err := d.above.Lstat(d.name); err == nil && os.SameFile(own, info) {
		return nil
	}
	names, err := listNames(d.above)
	if err != nil {
		return err
	}
	for _, name := range names {
		if mountPoint(filepath.Join(d.above.Name(), name)) {
			continue // it may hang
		}
		if info, err := d.above.Lstat(name); err == nil && os.SameFile(own, info) {
			d.name = name
			return nil
		}
	}
	return fmt.Errorf("%s is empty and no longer in %s: %w", d.path(), d.above.Name(), ErrReplaced)
}

// listNames lists a directory in one go: not every file system lists reliably
// what is removed from meanwhile. It opens the directory anew, because a
// descriptor that was read to its end would list nothing.
func listNames(root *os.Root) ([]string, error) {
	file, err := root.Open(".")
	if err != nil {
		return nil, err
	}
	names, err := file.Readdirnames(-1)
	if err != nil {
		err = fmt.Errorf("list %s: %w", root.Name(), err)
	}
	return names, errors.Join(err, file.Close())
}

// sweep empties a tree of directories from below.
type sweep struct{ top *folder }

// empty removes what is in the directory, but for the marker at the top.
func (w sweep) empty(ctx context.Context, root *os.Root) error {
	names, err := listNames(root)
	if err != nil {
		return err
	}
	for _, name := range names {
		if root == w.top.root && name == MarkerName {
			continue
		}
		if err := w.delete(ctx, root, name); err != nil {
			return err
		}
	}
	return nil
}

func (w sweep) delete(ctx context.Context, root *os.Root, name string) error {
	if err := ctx.Err(); err != nil {
		return fmt.Errorf("stopped while clearing %s: %w", w.top.path(), err)
	}
	info, err := root.Lstat(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if info.IsDir() {
		if err := w.descend(ctx, root, name); err != nil {
			return err
		}
	}
	if err := root.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("remove %s: %w", filepath.Join(root.Name(), name), err)
	}
	return nil
}

// descend empties a directory. Should somebody put a link in its place
// meanwhile, the root keeps us inside the scratch directory.
func (w sweep) descend(ctx context.Context, root *os.Root, name string) error {
	inner, err := root.OpenRoot(name)
	if err != nil {
		return err
	}
	defer inner.Close()
	file, err := inner.Open(".")
	if err != nil {
		return err
	}
	defer file.Close()
	same, err := sameMount(w.top.file, file)
	if err != nil {
		return fmt.Errorf("look whether %s is a mount point: %w", inner.Name(), err)
	}
	if !same {
		return fmt.Errorf("%w: %s; unmount it and clear again", ErrMountInside, inner.Name())
	}
	if err := w.sameOwner(file); err != nil {
		return err
	}
	return w.empty(ctx, inner)
}

// sameOwner refuses a directory of somebody else. No run makes one, and who owns the directory
// above can name that as a scratch directory, but must not have it emptied for him.
func (w sweep) sameOwner(dir *os.File) error {
	top, err := identityOf(w.top.file)
	if err != nil {
		return err
	}
	id, err := identityOf(dir)
	if err == nil && id.Owner != top.Owner {
		err = fmt.Errorf("%s belongs to user %d and not to user %d, as the scratch directory does: look at it, and remove it by hand", filepath.Clean(dir.Name()), id.Owner, top.Owner)
	}
	return err
}
