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

// place is where a file lies or is to lie.
type place struct {
	path    string      // absolute, with links followed
	name    string      // in the working directory
	dir     fs.FileInfo // the working directory
	found   fs.FileInfo // what lies there; nil for nothing
	settled bool        // nobody but the user and root can change what path leads to
}

var errReplaced = errors.New("it was replaced meanwhile")

// find makes the directory of a file the working directory, and that directory where mkdir says so.
func find(file string, mkdir bool) (*place, error) {
	path, err := filepath.Abs(file)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	p, err := walk(path, mkdir)
	if errors.Is(err, errReplaced) { // as a volume seems to be that is mounted when it is entered
		p, err = walk(path, mkdir)
	}
	return p, err
}

func walk(path string, mkdir bool) (*place, error) {
	w := &walker{mkdir: mkdir}
	if err := w.begin(path); err != nil {
		return nil, err
	}
	for len(w.left) > 0 {
		if p, err := w.step(); p != nil || err != nil {
			return p, err
		}
	}
	return nil, fmt.Errorf("%s is a directory; name a file", path)
}

// walker goes to a file name by name, and judges each link where it lies.
type walker struct {
	path    string      // of the working directory, without links
	dir     fs.FileInfo // the working directory
	settled bool        // nobody but the user and root can change what path leads to
	left    []string    // the names to go
	links   int         // that were followed
	mkdir   bool        // make missing directories
}

// maxLinks is how many links may be followed to a file, as on Linux.
const maxLinks = 40

// begin goes to the top of an absolute path.
func (w *walker) begin(path string) error {
	top := filepath.VolumeName(path) + string(filepath.Separator)
	w.path, w.settled, w.left = "", true, append(names(path[len(top):]), w.left...)
	return w.enter(top, nil)
}

func names(path string) []string {
	all := strings.Split(filepath.ToSlash(path), "/")
	return slices.DeleteFunc(all, func(name string) bool { return name == "" || name == "." })
}

// enter makes a directory the working one, which must be the one that was found.
func (w *walker) enter(name string, found fs.FileInfo) (err error) {
	w.path = filepath.Join(w.path, name)
	if err = os.Chdir(name); err == nil {
		w.dir, err = os.Stat(".")
	}
	if err == nil && found != nil && runtime.GOOS != "windows" && !os.SameFile(found, w.dir) { // Windows has directories that lead elsewhere
		err = errReplaced
	}
	if err != nil {
		return fmt.Errorf("enter the directory %s: %w", w.path, reason(err))
	}
	return nil
}

// step goes on by one name. It returns the place if that was the last one.
func (w *walker) step() (*place, error) {
	p := &place{path: filepath.Join(w.path, w.left[0]), name: w.left[0], dir: w.dir, settled: w.settled}
	last := len(w.left) == 1
	var err error
	if p.found, err = os.Lstat(p.name); err != nil {
		p.found = nil
		switch missing := errors.Is(err, fs.ErrNotExist); {
		case missing && last:
			return p, nil
		case missing && w.mkdir:
			err = os.Mkdir(p.name, 0o755)
		case missing:
			return nil, fmt.Errorf("the directory %s does not exist; make it first", p.path)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", p.path, reason(err))
		}
		return nil, nil // it is there now
	}
	w.left = w.left[1:]
	alone := w.dir.Mode()&fs.ModeSticky != 0 || w.dir.Mode()&0o002 == 0 // a group is not taken to rename the user's links
	settled := !shared(w.dir) || alone && owned(w.dir) && owned(p.found)
	p.settled = w.settled && settled
	switch link := p.found.Mode()&fs.ModeSymlink != 0; {
	case link && !settled:
		return nil, fmt.Errorf("%s is a link that another user can have put there, so it is not followed; remove it, or name another path", p.path)
	case link:
		return w.follow(p)
	case last:
		return p, nil
	}
	w.settled = p.settled
	return nil, w.enter(p.name, p.found)
}

// follow goes where a link leads. One of /proc may lead to a pipe, which has no path but the link's.
func (w *walker) follow(p *place) (*place, error) {
	target, err := os.Readlink(p.name)
	if w.links++; err == nil && w.links > maxLinks {
		err = errors.New("too many links")
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", p.path, reason(err))
	}
	if _, err := os.Lstat(target); err != nil && len(w.left) == 0 {
		if p.found, err = os.Stat(p.name); err == nil {
			return p, nil
		}
	}
	if filepath.IsAbs(target) {
		return nil, w.begin(target)
	}
	w.left = append(names(target), w.left...)
	return nil, nil
}
