package storedir

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"time"
)

// folder is an open directory of the store. It is known by descriptor, so that no link
// that appears while we read leads out of the store.
type folder struct {
	root *os.Root
	path string // below the store, for people
}

func (d folder) close() { _ = d.root.Close() } // nothing was written

func (d folder) below(name string) string { return path.Join(d.path, name) }

// batch is how many names of a directory are held at once.
const batch = 512

// each calls do for every name in the directory that is a directory or a regular file.
func (w *walk) each(d folder, do func(name string, info fs.FileInfo)) {
	list, err := d.root.Open(".")
	if err != nil {
		w.unread(d.path, err)
		return
	}
	defer list.Close()
	for w.ctx.Err() == nil {
		entries, err := list.ReadDir(batch)
		for _, entry := range entries {
			if info, ok := w.stat(d, entry.Name()); ok {
				if why := w.user.denied(info); why != "" && entry.Name() != "lost+found" {
					w.store.Foreign.add(d.below(entry.Name()), why, 0)
				}
				do(entry.Name(), info)
			}
		}
		if errors.Is(err, io.EOF) {
			return
		}
		if err != nil {
			w.unread(d.path, err)
			return
		}
	}
}

// stat looks at a name without following it. It counts a regular file.
func (w *walk) stat(d folder, name string) (fs.FileInfo, bool) {
	info, err := d.root.Lstat(name)
	w.progress()
	switch {
	case err != nil:
		w.unread(d.below(name), err)
	case info.Mode().IsRegular():
		w.count(info.Size())
		return info, true
	case info.IsDir():
		return info, true
	case info.Mode()&fs.ModeSymlink != 0:
		to := "a place that cannot be told"
		if target, err := d.root.Readlink(name); err == nil {
			to = target
		}
		w.store.Unread.add(d.below(name), "a link to "+to+", which is not followed", 0)
	default:
		w.store.Unread.add(d.below(name), "not a regular file", 0)
	}
	return nil, false
}

// enter opens a directory below d. A mount of something else is entered, as the server
// does, and noted.
func (w *walk) enter(d folder, name string) (folder, bool) {
	root, err := d.root.OpenRoot(name)
	if err != nil {
		w.unread(d.below(name), err)
		return folder{}, false
	}
	sub := folder{root, d.below(name)}
	if what := mounted(sub, d); what != "" {
		w.store.Mounts.add(sub.path, what, 0)
	}
	return sub, true
}

// within calls do for the directory below d, if it is there and is one.
func (w *walk) within(d folder, name string, do func(folder)) {
	if info, err := d.root.Lstat(name); err != nil || !info.IsDir() {
		return
	}
	if sub, ok := w.enter(d, name); ok {
		defer sub.close()
		do(sub)
	}
}

// read opens a regular file for reading and has it parsed. A file that is gone is no
// error; any other is noted.
func (w *walk) read(d folder, name string, parse func(in opened, size int64) error) error {
	return w.settled(d.below(name), func() error { return w.tryRead(d, name, parse) })
}

// A live server truncates some files and writes them anew in place, and writes those that belong together
// one after the other.
const (
	tries     = 3
	tryAfter  = 50 * time.Millisecond
	mostWrong = 10 // files that stay wrong, after which that is not a server's doing, and nobody waits
)

// settled looks again at what is wrong, and notes what stays so.
func (w *walk) settled(path string, look func() error) error {
	err := look()
	for try := 1; try < tries && isDamage(err) && w.wrong < mostWrong; try++ {
		time.Sleep(tryAfter)
		err = look()
	}
	if isDamage(err) {
		w.wrong++
	}
	w.unread(path, err)
	return err
}

// underWay is how long after its last write something may be a live server's work.
const underWay = time.Second

// lasts says whether something stays so until its file is older than that.
func (w *walk) lasts(file fs.FileInfo, so func() bool) bool {
	for so() {
		if time.Since(file.ModTime()).Abs() > underWay || w.ctx.Err() != nil {
			return true
		}
		time.Sleep(tryAfter)
		w.progress()
	}
	return false
}

// steady reads anew, and forgets what it had found, where a directory was moved away meanwhile: a purge and a
// delete do that before they remove the blocks. So it does where it misses something, and names came or went meanwhile.
func (w *walk) steady(d folder, name string, read func() (misses bool)) {
	for try, found := 1, *w.store; ; try, *w.store = try+1, found {
		before, _ := d.root.Lstat(name) // nil where there is none
		misses := read()
		after, _ := d.root.Lstat(name)
		if before == nil && after == nil || os.SameFile(before, after) && (!misses || before.ModTime().Equal(after.ModTime())) || try == tries {
			return
		}
	}
}

func isDamage(err error) bool {
	return errors.Is(err, errHash) || errors.Is(err, errShort) || errors.Is(err, errDamaged) || errors.Is(err, errMissing)
}

// lacks says whether there is no such name.
func (d folder) lacks(name string) bool {
	_, err := d.root.Lstat(name)
	return errors.Is(err, fs.ErrNotExist)
}

// needs notes a file that is missing beside another one, which is of no use without it.
func (w *walk) needs(d folder, name, beside string) {
	_ = w.settled(d.below(name), func() error {
		if d.lacks(name) && !d.lacks(beside) {
			return errMissing
		}
		return nil
	})
}

// maxFile is more than a file of a store has. The largest are state files, which nats-server
// holds in memory whole: one with 50 million subjects of 40 bytes has 3 GB.
const maxFile = 4 << 30

var errTooLarge = errors.New("too large to be what its name says")

// opened is a file of the store. To read it is progress, which may be all there is for a while.
type opened struct {
	*os.File
	w *walk
}

func (o opened) Read(to []byte) (int, error) {
	if err := o.w.ctx.Err(); err != nil {
		return 0, err
	}
	o.w.progress()
	return o.File.Read(to)
}

func (w *walk) tryRead(d folder, name string, parse func(in opened, size int64) error) error {
	info, err := d.root.Lstat(name)
	if err != nil {
		return err
	}
	if !info.Mode().IsRegular() {
		return errors.New("not a regular file")
	}
	f, err := d.root.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	if info, err = f.Stat(); err != nil {
		return err
	}
	if info.Size() > maxFile {
		return errTooLarge
	}
	return parse(opened{f, w}, info.Size())
}

// bytes reads a small file whole; one over limit is not read.
func (w *walk) bytes(d folder, name string, limit int64, parse func([]byte) error) {
	_ = w.read(d, name, func(in opened, size int64) error {
		if size > limit {
			return errTooLarge
		}
		data, err := io.ReadAll(io.LimitReader(in, limit))
		if err != nil {
			return err
		}
		return parse(data)
	})
}

// unread notes what could not be read; what has vanished was not there.
func (w *walk) unread(path string, err error) {
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		return
	}
	if at, ok := errors.AsType[*fs.PathError](err); ok {
		err = at.Err
	}
	w.store.Unread.note(Item{path, err.Error(), isDamage(err)})
}
