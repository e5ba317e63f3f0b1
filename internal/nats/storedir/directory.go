package storedir

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
)

const (
	// listBatch is the number of directory entries held in memory at once.
	listBatch = 512
	// maxFileSize exceeds the largest real file: a state file with 50 million subjects has 3 GB.
	maxFileSize = 4 << 30
)

// directory is an open directory of the store. All access goes through its handle, so a symbolic
// link that appears during the read cannot lead out of the store.
type directory struct {
	root *os.Root
	path string // relative to the store
}

// join returns the path of name relative to the store.
func (d directory) join(name string) string { return path.Join(d.path, name) }

// missing reports whether name is known not to exist.
func (d directory) missing(name string) bool {
	_, err := d.root.Lstat(name)
	return errors.Is(err, fs.ErrNotExist)
}

// list calls fn for each subdirectory and regular file of d, and adds the files to the store's
// totals. Any other entry is recorded as unreadable.
func (r *reader) list(d directory, fn func(name string, info fs.FileInfo)) {
	f, err := d.root.Open(".")
	if err != nil {
		r.report(d.path, err)
		return
	}
	defer f.Close()
	for err == nil && r.ctx.Err() == nil {
		var names []string
		names, err = f.Readdirnames(listBatch)
		for _, name := range names {
			if name == "lost+found" && d.path == "" { // the store is the root of its file system
				continue
			}
			if info := r.stat(d, name); info != nil {
				fn(name, info)
			}
		}
	}
	if !errors.Is(err, io.EOF) {
		r.report(d.path, err)
	}
}

// stat adds one directory entry to the store's totals. It returns nil unless that is a directory or regular file.
func (r *reader) stat(d directory, name string) fs.FileInfo {
	info, err := d.root.Lstat(name)
	r.progress()
	switch {
	case err != nil:
	case info.Mode()&fs.ModeSymlink != 0:
		err = errors.New("symbolic link, not followed")
	case info.Mode().IsRegular():
		r.store.Files++
		r.store.Bytes += info.Size()
	case !info.IsDir():
		err = errNotRegular
	}
	if err != nil {
		r.report(d.join(name), err)
		return nil
	}
	if reason := r.user.checkAccess(info); reason != "" {
		r.store.Denied.add(d.join(name), reason)
	}
	return info
}

// enter calls fn with the subdirectory name of d, if it exists.
func (r *reader) enter(d directory, name string, fn func(directory)) {
	if info, err := d.root.Lstat(name); err != nil || !info.IsDir() {
		return // list has reported it
	}
	root, err := d.root.OpenRoot(name)
	if err != nil {
		r.report(d.join(name), err)
		return
	}
	defer root.Close()
	fn(directory{root, d.join(name)})
}

// file is a regular file that is open for reading. Read reports progress and honors cancellation.
type file struct {
	*os.File
	info   fs.FileInfo
	reader *reader
}

func (f file) size() int64 { return f.info.Size() }

func (f file) Read(p []byte) (int, error) {
	if err := f.reader.ctx.Err(); err != nil {
		return 0, err
	}
	f.reader.progress()
	return f.File.Read(p)
}

// open calls fn with the regular file name of d.
func (r *reader) open(d directory, name string, fn func(file) error) error {
	info, err := d.root.Lstat(name)
	if err != nil {
		return err
	}
	if !info.Mode().IsRegular() {
		return errNotRegular
	}
	f, err := d.root.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	if info, err = f.Stat(); err != nil {
		return err
	}
	if info.Size() > maxFileSize {
		return errTooLarge
	}
	return fn(file{f, info, r})
}

// readFile returns the content of a file of at most limit bytes.
func (r *reader) readFile(d directory, name string, limit int64) (data []byte, err error) {
	err = r.open(d, name, func(f file) error {
		if f.size() > limit {
			return errTooLarge
		}
		data, err = io.ReadAll(io.LimitReader(f, limit))
		return err
	})
	return data, err
}

// parseFile calls parse with the content of a file, if it exists, and reports an error that persists.
func (r *reader) parseFile(d directory, name string, limit int64, parse func([]byte) error) {
	r.report(d.join(name), r.retry(func() error {
		data, err := r.readFile(d, name, limit)
		if err != nil {
			return err
		}
		return parse(data)
	}))
}

// requireFile returns errMissing if name does not exist although dependent does.
func (r *reader) requireFile(d directory, name, dependent string) error {
	return r.retry(func() error {
		if d.missing(name) && !d.missing(dependent) {
			return errMissing
		}
		return nil
	})
}
