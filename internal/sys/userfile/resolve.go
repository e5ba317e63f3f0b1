package userfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
)

// resolvedPath is the location of a file after all symlinks are resolved. The file need not exist.
type resolvedPath struct {
	path     string      // absolute, with symlinks resolved
	name     string      // relative to the working directory
	dir      fs.FileInfo // the working directory
	existing fs.FileInfo // nil if the file does not exist
	secure   bool        // only trusted users can change what path refers to
}

// errReplaced means that a file or directory changed between being checked and being opened.
var errReplaced = errors.New("replaced while in use")

// resolve changes the working directory to the directory of file, creating it if mkdir is true.
func resolve(file string, mkdir bool) (*resolvedPath, error) {
	path, err := filepath.Abs(file)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	p, err := walk(path, mkdir)
	if errors.Is(err, errReplaced) { // entering an automounted directory looks like a replacement
		p, err = walk(path, mkdir)
	}
	return p, err
}

// walk makes one attempt of resolve on an absolute path.
func walk(path string, mkdir bool) (*resolvedPath, error) {
	w := &walker{mkdir: mkdir}
	if err := w.restart(path); err != nil {
		return nil, err
	}
	for len(w.remaining) > 0 {
		if p, err := w.step(); p != nil || err != nil {
			return p, err
		}
	}
	return nil, fmt.Errorf("%s is a directory; specify a file", path)
}

// walker resolves a path one element at a time and checks each symlink before following it.
type walker struct {
	path      string      // of the working directory, without symlinks
	dir       fs.FileInfo // the working directory
	secure    bool        // only trusted users can change what path refers to
	remaining []string    // path elements
	links     int         // number of symlinks followed
	mkdir     bool        // create missing directories
}

// maxLinks is the same symlink limit as in Linux.
const maxLinks = 40

// restart continues the walk at the root of an absolute path.
func (w *walker) restart(path string) error {
	root := filepath.VolumeName(path) + string(filepath.Separator)
	w.path, w.secure, w.remaining = "", true, append(splitPath(path[len(root):]), w.remaining...)
	return w.enter(root, nil)
}

func splitPath(path string) []string {
	all := strings.Split(filepath.ToSlash(path), "/")
	return slices.DeleteFunc(all, func(name string) bool { return name == "" || name == "." })
}

// enter changes to a directory and verifies that it is the one described by existing.
func (w *walker) enter(name string, existing fs.FileInfo) (err error) {
	w.path = filepath.Join(w.path, name)
	if err = os.Chdir(name); err == nil {
		w.dir, err = os.Stat(".")
	}
	replaced := err == nil && existing != nil && !os.SameFile(existing, w.dir)
	if replaced && runtime.GOOS != "windows" { // Windows has junctions
		err = errReplaced
	}
	if err != nil {
		return fmt.Errorf("change to directory %s: %w", w.path, withoutPath(err))
	}
	return nil
}

// step resolves the next element. It returns a resolvedPath if that was the last one.
func (w *walker) step() (*resolvedPath, error) {
	p := &resolvedPath{path: filepath.Join(w.path, w.remaining[0]), name: w.remaining[0], dir: w.dir, secure: w.secure}
	last := len(w.remaining) == 1
	var err error
	if p.existing, err = os.Lstat(p.name); err != nil {
		p.existing = nil
		switch missing := errors.Is(err, fs.ErrNotExist); {
		case missing && last:
			return p, nil
		case missing && w.mkdir:
			err = os.Mkdir(p.name, 0o755)
		case missing:
			return nil, fmt.Errorf("directory %s does not exist; create it first", p.path)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", p.path, withoutPath(err))
		}
		return nil, nil // retry, now that it exists
	}
	w.remaining = w.remaining[1:]
	noRename := w.dir.Mode()&fs.ModeSticky != 0 || w.dir.Mode()&0o002 == 0 // group members are trusted not to rename the user's symlinks
	protected := noRename && trustedFile(w.dir) && trustedFile(p.existing)
	secure := !writableByOthers(w.dir) || protected
	p.secure = w.secure && secure
	switch link := p.existing.Mode()&fs.ModeSymlink != 0; {
	case link && !secure:
		return nil, fmt.Errorf("not following %s: another user could have created this symlink; remove it, or specify another path", p.path)
	case link:
		return w.follow(p)
	case last:
		return p, nil
	}
	w.secure = p.secure
	return nil, w.enter(p.name, p.existing)
}

// follow resolves a symlink. A link in /proc may refer to a pipe, which has no other path.
func (w *walker) follow(p *resolvedPath) (*resolvedPath, error) {
	target, err := os.Readlink(p.name)
	if w.links++; err == nil && w.links > maxLinks {
		err = errors.New("too many levels of symbolic links")
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", p.path, withoutPath(err))
	}
	if _, err := os.Lstat(target); err != nil && len(w.remaining) == 0 {
		if p.existing, err = os.Stat(p.name); err == nil {
			return p, nil
		}
	}
	if filepath.IsAbs(target) {
		return nil, w.restart(target)
	}
	w.remaining = append(splitPath(target), w.remaining...)
	return nil, nil
}
