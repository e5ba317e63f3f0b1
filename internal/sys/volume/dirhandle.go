package volume

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// folder is an opened scratch directory. From then on nothing of it is reached by a path:
// file carries its lock, root reaches what is in it and nothing outside, and above is the
// directory that it lies in.
type folder struct {
	name  string
	above *os.Root
	file  *os.File
	root  *os.Root
}

func (d *folder) path() string { return filepath.Join(d.above.Name(), d.name) }

// openFolder opens a scratch directory by its path, and openIn by its name in an open
// directory.
func openFolder(path string) (*folder, error) {
	above, err := os.OpenRoot(filepath.Dir(path))
	if err != nil {
		return nil, err
	}
	defer above.Close()
	return openIn(above, filepath.Base(path))
}

// openIn refuses a link, and whatever is not named as a scratch directory or is a mount
// point: it may hang. The error then wraps ErrNotScratch.
func openIn(above *os.Root, name string) (*folder, error) {
	path := filepath.Join(above.Name(), name)
	if runOf(name) == "" {
		return nil, fmt.Errorf("%s: %w: those are named %s<run>", path, ErrNotScratch, scratchPrefix)
	}
	if mountPoint(path) {
		return nil, fmt.Errorf("%s: %w: it is a mount point", path, ErrNotScratch)
	}
	before, err := above.Lstat(name)
	if err != nil {
		return nil, err
	}
	if !before.IsDir() {
		return nil, &fs.PathError{Op: "open", Path: path, Err: errors.New("not a directory")}
	}
	d := &folder{name: name}
	err = d.open(above, before)
	if err != nil {
		return nil, errors.Join(err, d.Close())
	}
	return d, nil
}

// open opens the directory that was seen before, and no other one. A root of its own keeps
// the directory above open.
func (d *folder) open(above *os.Root, before fs.FileInfo) (err error) {
	if d.above, err = above.OpenRoot("."); err != nil {
		return err
	}
	if d.root, err = above.OpenRoot(d.name); err != nil {
		return err
	}
	if d.file, err = d.root.Open("."); err != nil {
		return err
	}
	after, err := d.file.Stat()
	if err != nil {
		return err
	}
	if !os.SameFile(before, after) {
		return fmt.Errorf("%s: %w", d.path(), ErrReplaced)
	}
	same, err := d.sameMountAsAbove()
	if err == nil && !same {
		err = fmt.Errorf("%s: %w: it is a mount point", d.path(), ErrNotScratch)
	}
	return err
}

func (d *folder) sameMountAsAbove() (bool, error) {
	above, err := d.above.Open(".")
	if err != nil {
		return false, err
	}
	defer above.Close()
	return sameMount(above, d.file)
}

// Close also gives up the lock.
func (d *folder) Close() (err error) {
	if d.above != nil {
		err = d.above.Close()
	}
	if d.root != nil {
		err = errors.Join(err, d.root.Close())
	}
	if d.file != nil {
		err = errors.Join(err, d.file.Close())
	}
	return err
}

// marker reads the marker. The error wraps ErrNotScratch when there is none, when it is not
// ours, and when somebody may have copied, renamed or planted the directory: it is named
// after another run, belongs to another user than its marker does, or others may write to it.
func (d *folder) marker() (Marker, error) {
	m, owner, err := markerIn(d.root)
	if errors.Is(err, fs.ErrNotExist) {
		return Marker{}, fmt.Errorf("%s: %w", d.path(), ErrUnmarked)
	}
	if err != nil {
		return Marker{}, fmt.Errorf("marker of %s: %w", d.path(), err)
	}
	info, err := d.file.Stat()
	switch {
	case err != nil:
		return Marker{}, err
	case m.RunID != runOf(d.name):
		err = fmt.Errorf("its marker belongs to run %s", m.RunID)
	case owner != ownerOf(info):
		err = errors.New("its marker belongs to another user")
	case info.Mode()&writableByOthers != 0 && !m.Open:
		err = errors.New("every user may write to it")
	default:
		return m, nil
	}
	return Marker{}, fmt.Errorf("%s: %w: %w", d.path(), ErrNotScratch, err)
}

// leftMarker is marker for a directory that a run left behind. Its process may have been killed
// before it had written the marker, or after it had removed it: then there is nothing else.
func (d *folder) leftMarker() (Marker, error) {
	m, err := d.marker()
	if !errors.Is(err, ErrNotScratch) || !newRunIDs.MatchString(runOf(d.name)) {
		return m, err
	}
	names, failed := listNames(d.root)
	if failed != nil || len(names) > 1 || len(names) == 1 && names[0] != MarkerName {
		return m, err
	}
	if info, failed := d.root.Lstat(MarkerName); failed == nil && (!info.Mode().IsRegular() || info.Size() > 0) {
		return m, err
	}
	info, failed := d.file.Stat()
	if failed != nil {
		return m, failed
	}
	return Marker{RunID: runOf(d.name), Started: info.ModTime().UTC()}, nil
}

// writableByOthers leaves out the group, to which Kubernetes gives volumes (fsGroup).
const writableByOthers fs.FileMode = 0o002

func markerIn(dir *os.Root) (m Marker, owner uint32, err error) {
	info, err := dir.Lstat(MarkerName)
	if err != nil {
		return m, 0, err
	}
	if !info.Mode().IsRegular() || info.Size() > markerLimit {
		return m, 0, fmt.Errorf("%w: not a small regular file", ErrNotScratch)
	}
	// Without nonblock a pipe put there meanwhile would hold us for ever.
	f, err := dir.OpenFile(MarkerName, os.O_RDONLY|nonblock, 0)
	if err != nil {
		return m, 0, err
	}
	defer f.Close()
	if info, err = f.Stat(); err != nil {
		return m, 0, err
	}
	data, err := io.ReadAll(io.LimitReader(f, markerLimit+1))
	if err != nil {
		return m, 0, err
	}
	m, err = parseMarker(data)
	return m, ownerOf(info), err
}

// writeMarker writes the marker in one call, so that nobody reads half of it,
// and syncs it, the directory and the directory above.
func (d *folder) writeMarker(m Marker) error {
	data, err := json.MarshalIndent(m, "", "  ")
	if err != nil {
		return fmt.Errorf("encode the marker: %w", err)
	}
	f, err := d.root.OpenFile(MarkerName, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return fmt.Errorf("create the marker: %w", err)
	}
	_, err = f.Write(append(data, '\n'))
	if err == nil {
		err = f.Sync()
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return fmt.Errorf("write the marker: %w", err)
	}
	return errors.Join(syncDir(d.root), syncDir(d.above))
}

// marked reports whether dir is a scratch directory of ours.
func marked(dir string) bool {
	if !NamedAsScratch(dir) {
		return false
	}
	d, err := openFolder(dir)
	if err != nil {
		return false
	}
	defer d.Close()
	_, err = d.marker()
	return err == nil
}
