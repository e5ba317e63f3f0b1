package storedir

import (
	"io/fs"
	"os"
	"time"
)

// A running server rewrites some files in place, writes related files one after another, and
// renames directories before it removes them. The functions in this file keep such intermediate
// states from being reported.
const (
	maxAttempts = 3
	retryDelay  = 50 * time.Millisecond
	// maxConfirmed is the number of damaged files after which retry no longer waits.
	maxConfirmed = 10
	// settleTime is how long after its last modification a file may still be in progress.
	settleTime = time.Second
)

// retry calls check again while it finds damage, and returns the last result.
func (r *reader) retry(check func() error) error {
	err := check()
	for attempt := 1; attempt < maxAttempts && isDamage(err) && r.confirmed < maxConfirmed; attempt++ {
		time.Sleep(retryDelay)
		err = check()
	}
	if isDamage(err) {
		r.confirmed++
	}
	return err
}

// persists reports whether condition holds until settleTime after the modification time of info.
func (r *reader) persists(info fs.FileInfo, condition func() bool) bool {
	for condition() {
		if time.Since(info.ModTime()).Abs() > settleTime || r.ctx.Err() != nil {
			return true
		}
		time.Sleep(retryDelay)
		r.progress()
	}
	return false
}

// readStable calls read, and rolls the store back and repeats the call if the directory name was
// replaced or removed meanwhile, as in a purge or delete. If read returns true because something
// seems to be missing, a change to the directory's entries also causes a repeat.
func (r *reader) readStable(d directory, name string, read func() (suspicious bool)) {
	saved := *r.store
	for attempt := 1; ; attempt++ {
		before, _ := d.root.Lstat(name) // nil if missing
		suspicious := read()
		after, _ := d.root.Lstat(name)
		stable := before == nil && after == nil ||
			os.SameFile(before, after) && (!suspicious || before.ModTime().Equal(after.ModTime()))
		if stable || attempt == maxAttempts {
			return
		}
		*r.store = saved
	}
}
