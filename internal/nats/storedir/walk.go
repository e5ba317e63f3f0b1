package storedir

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"time"
)

// Options say what of a store is read.
type Options struct {
	// Account and Stream are patterns (path.Match) of names, empty for all. With one of
	// them, only the Raft groups that are known to belong to such streams are kept.
	Account, Stream string
	// Progress is called with the files and bytes seen, at each name and at each read of a
	// file; nil is fine.
	Progress func(files, bytes int64) `json:"-"`
	// Deep reads every block that is not encrypted, at most MaxRead bytes/s (0: no limit).
	Deep    bool
	MaxRead int64
	// User is the server's; nil for the owner of the store, which a server makes itself.
	User *uint32
	// Decrypt opens a stream's configuration and its state file; key is what stands in the stream's meta.key.
	// Without it an encrypted store tells neither.
	Decrypt func(account, stream string, key, sealed []byte) ([]byte, error) `json:"-"`
}

// walk is one reading of a store.
type walk struct {
	ctx   context.Context
	opts  Options
	store *Store
	known assignments
	paced int64 // bytes of blocks read
	watch watch
	kept  int  // streams, consumers and Raft groups
	alone bool // the store has no meta group
	user  user // the server's
	wrong int  // files that were so when they were read again
}

// mostKept bounds what is kept of a store, each of which takes up to 1 KB. A server with 10,000
// replicated streams of three consumers has 80,000.
const mostKept = 200_000

// keeps says whether there is room for one more stream, consumer or group.
func (w *walk) keeps(d folder, name string) bool {
	if w.kept++; w.kept > mostKept {
		w.store.Unread.add(d.below(name), fmt.Sprintf("left out: the store has more than %d streams, consumers and Raft groups", mostKept), 0)
	}
	return w.kept <= mostKept
}

// Read reads the store that Find returned. What cannot be read is in Unread and no
// error; an error means that nothing was read, or that ctx ended.
func Read(ctx context.Context, dir string, opts Options) (*Store, error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	w := &walk{ctx: ctx, opts: opts, store: &Store{Dir: dir, ReadAt: time.Now()}}
	w.user = userOf(root, opts.User)
	w.known = assignments{map[string]*Config{}, map[string]string{}}
	if opts.Deep {
		w.store.Deep = &Deep{}
	}
	metas, _ := fs.Glob(root.FS(), "*/_js_/"+metaGroup) // the pattern is right
	w.alone = metas == nil
	top := folder{root: root}
	defer top.close()
	w.each(top, func(name string, info fs.FileInfo) {
		if info.IsDir() {
			w.within(top, name, func(d folder) { w.account(d, name) })
		} else if name != "peers.idx" { // of a leaf node with a domain of its own (addLeafNodeConnection in leafnode.go)
			w.store.Leftovers.add(name, "no version writes this file here", info.Size())
		}
	})
	w.assign()
	w.store.OnlyUser = w.user.only
	return w.store, ctx.Err()
}

// count counts a regular file.
func (w *walk) count(size int64) {
	w.store.Files++
	w.store.Bytes += size
}

func (w *walk) progress() {
	if w.opts.Progress != nil {
		w.opts.Progress(w.store.Files, w.store.Bytes)
	}
}

// seen returns how many files and bytes were counted since it was called.
func (w *walk) seen() func() (files, bytes int64) {
	files, bytes := w.store.Files, w.store.Bytes
	return func() (int64, int64) { return w.store.Files - files, w.store.Bytes - bytes }
}

func fits(pattern, name string) bool {
	ok, _ := path.Match(pattern, name) // a wrong pattern fits nothing
	return ok || pattern == ""
}

func (w *walk) account(d folder, account string) {
	w.each(d, func(name string, info fs.FileInfo) {
		switch {
		case name == "streams" && info.IsDir():
			if fits(w.opts.Account, account) {
				w.within(d, name, func(d folder) { w.streams(d, account) })
			}
		case name == "_js_" && info.IsDir():
			w.within(d, name, func(d folder) { w.groups(d, account) })
		case name == "__snapshots__" && info.IsDir(): // a restore leaves it behind, empty
			w.within(d, name, func(d folder) {
				w.each(d, func(name string, info fs.FileInfo) { w.leftover(d, name, info, "the staging of a backup or a restore") })
			})
		default:
			w.leftover(d, name, info, accountLeftover(name))
		}
	})
}

func accountLeftover(name string) string {
	switch name {
	case "templates":
		return "stream templates, which nats-server 2.12 was the last to have"
	case ".snap-staging":
		return "the staging of a restore"
	}
	return "no version writes this here"
}

// leftover notes a file, or a directory with all below it, unless a live server is still at work on it.
func (w *walk) leftover(d folder, name string, info fs.FileInfo, why string) {
	if !w.lasts(info, func() bool {
		now, err := d.root.Lstat(name)
		return err == nil && (now.ModTime().Equal(info.ModTime()) || !slices.Contains([]string{".tmp", ".new"}, path.Ext(name)))
	}) {
		return
	}
	size := info.Size()
	if info.IsDir() {
		seen := w.seen()
		w.within(d, name, w.countAll)
		_, size = seen()
	}
	w.store.Leftovers.add(d.below(name), why, size)
}

// countAll counts the files below a directory.
func (w *walk) countAll(d folder) {
	w.each(d, func(name string, info fs.FileInfo) {
		if info.IsDir() {
			w.within(d, name, w.countAll)
		}
	})
}

// assign completes streams and groups with what the meta snapshot knows, gives every
// stream its Raft group, and drops the groups that were not asked for.
func (w *walk) assign() {
	of, whole := map[string]string{}, w.store.Whole()
	for i := range w.store.Groups {
		g := &w.store.Groups[i]
		g.Asset = cmp.Or(g.Asset, w.known.assets[g.Name])
		if g.Kind == "stream" {
			of[g.Asset] = g.Name
		}
	}
	w.store.Groups = slices.DeleteFunc(w.store.Groups, func(g Group) bool { return !w.wanted(g) })
	for i := range w.store.Streams {
		s := &w.store.Streams[i]
		name := asset(s.Account, s.Name)
		s.Group = of[name]
		delete(of, name)
		// An encrypted one does not tell its replicas, but Raft groups tell of a cluster. One in the meta snapshot is not new.
		replicated := s.Config != nil && s.Config.Replicas > 1 || s.Cipher != Plain && len(w.store.Groups) > 0
		if whole && replicated && (w.alone || s.Group == "" && s.Cipher == Plain && w.known.configs[name] != nil) {
			w.unread(map[bool]string{false: "_js_", true: MetaGroupPath}[w.alone], fmt.Errorf("%w: Raft's state, although %s is of a cluster", errMissing, name))
		}
		if s.Config == nil && s.Cipher != Plain {
			s.Config = w.known.configs[name]
		}
	}
	for _, g := range w.store.Groups { // one in the meta snapshot is neither new nor left over; one in memory has no blocks
		if of[g.Asset] == g.Name && g.Log.Blocks > 0 && w.known.assets[g.Name] != "" && whole {
			w.unread(path.Join(g.Account, "_js_", g.Name), fmt.Errorf("%w: the directory of its stream %s", errMissing, g.Asset))
		}
	}
	slices.SortFunc(w.store.Streams, func(a, b Stream) int {
		return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.Account, b.Account), cmp.Compare(a.Name, b.Name))
	})
	slices.SortFunc(w.store.Groups, func(a, b Group) int {
		return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.Name, b.Name))
	})
}

// MetaGroupPath is the path in Unread of the meta group, where a store with replicated streams has none.
const MetaGroupPath = "_js_/" + metaGroup

// asset is how people write a stream or a consumer.
func asset(names ...string) string { return strings.Join(names, " > ") }
