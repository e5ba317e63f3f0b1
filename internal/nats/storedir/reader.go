package storedir

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"time"
)

// Options configures [Read].
type Options struct {
	// Deep verifies and counts the records of every block that is not encrypted.
	Deep bool
	// MaxRead limits Deep in bytes/s. Zero means no limit.
	MaxRead int64
	// User is the server's UID. If nil, it is inferred from the owner of the store.
	User *uint32
	// Progress, if not nil, receives the running totals after every directory entry and read.
	Progress func(files, bytes int64) `json:"-"`
}

// reader holds the state of one call to Read.
type reader struct {
	ctx         context.Context
	opts        Options
	store       *Store
	user        user
	assignments assignments
	standalone  bool // the store has no meta group
	assets      int  // streams, consumers and Raft groups seen
	confirmed   int  // files that were still damaged after retries
	blockBytes  int64
	latency     latencyMonitor
}

// Read reads the store in dir, a result of [Find]. Problems with individual files are recorded in
// the Store. It returns an error only if dir cannot be opened or ctx is done.
func Read(ctx context.Context, dir string, opts Options) (*Store, error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	defer root.Close()
	r := &reader{ctx: ctx, opts: opts, user: serverUser(root, opts.User), assignments: newAssignments()}
	r.store = &Store{Dir: dir, ReadAt: time.Now(), UserKnown: opts.User != nil}
	if opts.Deep {
		r.store.Deep = &VerifyStats{}
	}
	metaDirs, _ := fs.Glob(root.FS(), "*/_js_/"+MetaGroup) // fails only on a malformed pattern
	r.standalone = metaDirs == nil

	top := directory{root: root}
	r.list(top, func(name string, info fs.FileInfo) {
		if info.IsDir() {
			r.enter(top, name, func(d directory) { r.readAccount(d, name) })
		} else if name != "peers.idx" { // written by a leaf node with its own domain
			r.addLeftover(top, info)
		}
	})
	r.matchGroups(top)
	slices.SortFunc(r.store.Streams, func(a, b Stream) int {
		return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.Account, b.Account), cmp.Compare(a.Name, b.Name))
	})
	slices.SortFunc(r.store.Groups, func(a, b Group) int {
		return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.Name, b.Name))
	})
	return r.store, ctx.Err()
}

// readAccount reads the streams and Raft groups in an account's directory.
func (r *reader) readAccount(d directory, account string) {
	r.list(d, func(name string, info fs.FileInfo) {
		switch {
		case name == "streams" && info.IsDir():
			r.enter(d, name, func(d directory) { r.readStreams(d, account) })
		case name == "_js_" && info.IsDir():
			r.enter(d, name, func(d directory) { r.readGroups(d, account) })
		case name == "__snapshots__" && info.IsDir(): // remains, empty, after a restore
			r.enter(d, name, func(d directory) {
				r.list(d, func(_ string, info fs.FileInfo) { r.addLeftover(d, info) })
			})
		default:
			r.addLeftover(d, info)
		}
	})
}

// maxAssets limits memory use, at up to 1 KB each. A server with 10,000 replicated streams of
// three consumers each has 80,000 streams, consumers and groups.
const maxAssets = 200_000

// listAssets calls fn for each subdirectory of d that holds a stream, consumer or Raft group.
// To delete a stream or group, nats-server prefixes its directory with a dot and removes it in the
// background. Such a directory must not be validated: its checksums are keyed with the old name.
func (r *reader) listAssets(d directory, fn func(name string, info fs.FileInfo)) {
	r.list(d, func(name string, info fs.FileInfo) {
		if !info.IsDir() || strings.HasPrefix(name, ".") {
			r.addLeftover(d, info)
		} else if r.assets++; r.assets > maxAssets {
			r.store.Unreadable.add(d.join(name), fmt.Sprintf("skipped: more than %d streams, consumers and Raft groups", maxAssets))
		} else {
			fn(name, info)
		}
	})
}

// addLeftover records an unexpected entry of d, unless a running server is still working on it.
func (r *reader) addLeftover(d directory, info fs.FileInfo) {
	name := info.Name()
	temporary := path.Ext(name) == ".tmp" || path.Ext(name) == ".new"
	if !r.persists(info, func() bool {
		now, err := d.root.Lstat(name)
		return err == nil && (!temporary || now.ModTime().Equal(info.ModTime()))
	}) {
		return
	}
	size := info.Size()
	if info.IsDir() {
		before := r.store.Bytes
		r.enter(d, name, r.countFiles)
		size = r.store.Bytes - before
	}
	reason := "unknown file"
	switch {
	case temporary, strings.HasPrefix(name, "index.db."), strings.HasPrefix(name, "_test_"):
		reason = "interrupted write"
	case name == "__msgs__", name == "__new_msgs__":
		reason = "interrupted purge"
	case name == ".snap-staging", path.Base(d.path) == "__snapshots__":
		reason = "interrupted backup or restore"
	case strings.HasPrefix(name, ".") && info.IsDir():
		reason = "interrupted deletion"
	case name == "templates", path.Ext(name) == ".idx", path.Ext(name) == ".fss":
		reason = "written by an older nats-server"
	}
	r.store.Leftovers.add(d.join(name), reason)
	r.store.Leftovers.Bytes += size
}

// countFiles adds all files below d to the store's totals.
func (r *reader) countFiles(d directory) {
	r.list(d, func(name string, info fs.FileInfo) {
		if info.IsDir() {
			r.enter(d, name, r.countFiles)
		}
	})
}

// progress calls Options.Progress, if set.
func (r *reader) progress() {
	if r.opts.Progress != nil {
		r.opts.Progress(r.store.Files, r.store.Bytes)
	}
}

// damageError is an error in the content of a store, as opposed to a failure to read it.
type damageError string

func (d damageError) Error() string { return string(d) }

const (
	errMalformed   damageError = "malformed"
	errChecksum    damageError = "checksum mismatch"
	errTruncated   damageError = "truncated"
	errMissing     damageError = "missing"
	errInvalidJSON damageError = "invalid JSON"
)

var (
	errNewerFormat = errors.New("written in a format newer than that of nats-server 2.15")
	errTooLarge    = errors.New("implausibly large")
	errNotRegular  = errors.New("not a regular file")
)

// isDamage reports whether err is about the content of the store, not a failure to read it.
func isDamage(err error) bool {
	_, ok := errors.AsType[damageError](err)
	return ok
}

// report records err, which may be nil, in the list for its type. A file that vanished is ignored.
func (r *reader) report(path string, err error) { r.reportTo(&r.store.Damaged, path, err) }

// reportTo is like report, but records damage in the given list.
func (r *reader) reportTo(list *List, path string, err error) {
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		return
	}
	if pathErr, ok := errors.AsType[*fs.PathError](err); ok {
		err = pathErr.Err // keeps names out of the reason
	}
	if isIOError(err) {
		list = &r.store.IOErrors
	} else if !isDamage(err) {
		list = &r.store.Unreadable
	}
	list.add(cmp.Or(path, "."), err.Error())
}
