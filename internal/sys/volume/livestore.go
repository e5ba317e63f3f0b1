package volume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"storebench/internal/sys/linux"
	"storebench/internal/upstream"
)

// Limits on the search for stores, which keep it fast on a volume with millions of files.
// StoreSearch.Skipped reports what was skipped.
const (
	maxEntries = 4096  // per directory
	maxDirs    = 20000 // in total
	maxDepth   = 2     // below the mount point, unless a running server's store is still to be found
)

// customaryStoreDir is the store_dir of packages and of the NATS documentation. It is below maxDepth.
const customaryStoreDir = "/var/lib/nats"

// StoreSearchRoot is set only by tests, which share their file system with other JetStream
// servers. If it is not empty, LiveStores treats it as the mount point and ignores processes.
// No flag or environment variable of the shipped binary may set it.
var StoreSearchRoot string

// StoreSearch is the result of a search for JetStream stores that a run would disturb.
type StoreSearch struct {
	Stores []LiveStore `json:"stores,omitempty"`
	// Skipped lists what could not be searched and may hide more stores.
	Skipped []string `json:"skipped,omitempty"`
	// HiddenServer reports that another user runs a nats-server, whose store could not be located.
	HiddenServer bool `json:"hidden_server,omitempty"`
}

// LiveStore is a JetStream store on the volume. It appears in reports, so it omits account and
// stream names.
type LiveStore struct {
	// Path is as seen by process PID, or by this process if PID is 0.
	Path string `json:"path"`
	// Reason describes how it was found.
	Reason string `json:"reason"`
	// PID is a process that uses the store, or 0 if the directory search found it.
	PID int `json:"pid,omitempty"`
	// Suspected reports that Path could hold the store of a running server, which only root can verify.
	Suspected bool `json:"suspected,omitempty"`
}

// OtherRun is an active run of another process.
type OtherRun struct {
	Marker
	// Handle is the link in /proc through which one of its processes has its scratch directory open.
	Handle string
}

// Active reports whether that process still has the scratch directory open. It does not access the volume.
func (r OtherRun) Active() bool {
	path, err := os.Readlink(r.Handle)
	return err == nil && IsScratchName(path)
}

// StoreLocator returns the store_dir of a nats-server with the given command line, or "" if it runs without
// JetStream. known is false if it cannot tell. It may read only the files whose paths are visible.
type StoreLocator func(args []string, visible func(path string) bool) (dir string, known bool)

// LiveStores searches the file system of dir for JetStream stores. It checks open files, the command lines of
// running servers, dir and its parents, and directories up to two levels below the mount point. In those, it
// reads only names, follows no symlinks and skips scratch directories. A directory named jetstream that it may not
// read counts as a store, since nats-server creates that with mode 0700.
//
// After ctx's deadline, it checks only the running servers, dir and its
// parents. It fails only if dir is inaccessible or ctx is canceled; other problems are listed in
// Skipped.
func LiveStores(ctx context.Context, dir string, locate StoreLocator) (StoreSearch, error) {
	path, err := resolve(dir)
	if err != nil {
		return StoreSearch{}, err
	}
	begin := time.Now()
	s := storeSearcher{ctx: ctx, seen: make(map[string]bool), private: make(map[string]fs.FileInfo)}
	if StoreSearchRoot == "" {
		if err := s.searchOpenFiles(path); err != nil {
			return StoreSearch{}, err
		}
	}
	s.searchDirectories(path)
	if StoreSearchRoot == "" && len(s.result.Stores) == 0 {
		if err := s.searchServers(path, locate); err != nil {
			return StoreSearch{}, err
		}
	}
	s.reportUnreadable()
	err = ctx.Err()
	if errors.Is(err, context.DeadlineExceeded) {
		s.addSkipped("the search for stores timed out after %v, so some processes or directories were skipped", time.Since(begin).Round(100*time.Millisecond))
		err = nil
	}
	slices.SortStableFunc(s.result.Stores, func(a, b LiveStore) int { return cmp.Compare(a.Path, b.Path) })
	return s.result, err
}

// ServerProcesses returns the process IDs of the running nats-servers that this user can see.
func ServerProcesses() []int {
	if StoreSearchRoot != "" {
		return nil
	}
	pids, _ := linux.Host.Processes() // LiveStores reports the error
	return slices.DeleteFunc(pids, func(pid int) bool { return !strings.HasPrefix(linux.Host.Name(pid), "nats-server") })
}

// storeSearcher is the state of one call of LiveStores.
type storeSearcher struct {
	ctx       context.Context
	result    StoreSearch
	seen      map[string]bool // visited directories
	scope     searchScope
	truncated bool // maxDirs was reached
	dirs      int
	level     []string // the deepest directories that were searched

	unreadable      int    // directories that could not be searched
	firstUnreadable string // the first of them, with the error

	private         map[string]fs.FileInfo // the directories that this user may not enter
	hiddenProcesses []int                  // whose open files this user may not see
}

// addSkipped records a part of the search that was not done.
func (s *storeSearcher) addSkipped(format string, args ...any) {
	s.result.Skipped = append(s.result.Skipped, fmt.Sprintf(format, args...))
}

// add records a store, unless it is a duplicate.
func (s *storeSearcher) add(store LiveStore) {
	same := func(other LiveStore) bool { return other.Path == store.Path && other.PID == store.PID }
	if !slices.ContainsFunc(s.result.Stores, same) {
		s.result.Stores = append(s.result.Stores, store)
	}
}

// searchScope is the part of the file tree to search.
type searchScope struct {
	mount string // the mount point; empty when unknown
	// foreign marks the mount points of other file systems, which are never accessed because they
	// may hang.
	foreign map[string]bool
}

// includes reports whether dir, which is below the mount point, is reached without a symlink or another
// file system.
func (scope searchScope) includes(dir string) bool {
	if dir == scope.mount {
		return true
	}
	if scope.foreign[dir] || !scope.includes(filepath.Dir(dir)) {
		return false
	}
	info, err := os.Lstat(dir)
	return err == nil && info.IsDir()
}

// searchDirectories searches the resolved path, its parents, and the top of the volume.
func (s *storeSearcher) searchDirectories(path string) {
	scope, err := searchScopeOf(path)
	if err != nil {
		s.addSkipped("the mount point of %s is unknown, so the rest of the volume was not searched for stores: %v", path, err)
	}
	scope.mount = cmp.Or(StoreSearchRoot, scope.mount)
	s.scope = scope
	for dir := path; ; dir = filepath.Dir(dir) {
		s.visit(dir)
		if dir == scope.mount || dir == filepath.Dir(dir) {
			break
		}
	}
	if scope.mount == "/" && scope.includes(customaryStoreDir) {
		s.visit(customaryStoreDir)
	}
	if scope.mount != "" {
		s.visit(scope.mount)
		s.level = []string{scope.mount}
		for range maxDepth {
			s.descend()
		}
	}
}

// descend searches the next level of directories on the same file system. It reports whether there was one, and
// the limits allowed all of it.
func (s *storeSearcher) descend() bool {
	parents := s.level
	s.level = nil
	for _, parent := range parents {
		if s.ctx.Err() != nil || s.truncated {
			return false
		}
		for _, name := range s.subdirectories(parent) {
			if s.ctx.Err() != nil || s.countDir() {
				return false
			}
			dir := filepath.Join(parent, name)
			s.visit(dir)
			s.level = append(s.level, dir)
		}
	}
	return len(s.level) > 0
}

// countDir counts a directory and reports whether the limit is exceeded.
func (s *storeSearcher) countDir() bool {
	s.dirs++
	if s.dirs > maxDirs && !s.truncated {
		s.truncated = true
		s.addSkipped("only the first %d directories were searched for stores", maxDirs)
	}
	return s.truncated
}

// visit checks whether dir is or contains a store.
func (s *storeSearcher) visit(dir string) {
	if s.seen[dir] {
		return
	}
	s.seen[dir] = true
	candidates := []string{filepath.Join(dir, upstream.JetStreamDir)}
	if filepath.Base(dir) == upstream.JetStreamDir {
		candidates = append(candidates, dir)
	}
	for _, store := range candidates {
		if s.scope.foreign[store] {
			continue
		}
		reason := s.evidence(store)
		if reason != "" && !inScratch(store, s.scope.mount) {
			s.add(LiveStore{Path: store, Reason: reason})
		}
	}
}

// evidence returns why a path that ends in jetstream is a store, or "" if it is not one. A store contains
// <account>/streams/<stream>/msgs.
func (s *storeSearcher) evidence(store string) string {
	const unreadable = "a JetStream directory that this user may not read"
	info, err := os.Lstat(store)
	if errors.Is(err, fs.ErrPermission) {
		s.recordPrivate(filepath.Dir(store), err)
	}
	if err != nil || !info.IsDir() {
		return ""
	}
	if readDenied(store) {
		return unreadable
	}
	for _, account := range s.subdirectories(store) {
		streams := filepath.Join(store, account, upstream.StreamsDir)
		info, err := os.Lstat(streams)
		if errors.Is(err, fs.ErrPermission) {
			return unreadable
		}
		if err != nil || !info.IsDir() {
			continue
		}
		for _, stream := range s.subdirectories(streams) {
			info, err := os.Lstat(filepath.Join(streams, stream, upstream.BlocksDir))
			if err == nil && info.IsDir() {
				return "a directory with JetStream streams"
			}
		}
	}
	return ""
}

// readDenied reports whether this user lacks permission to list dir.
func readDenied(dir string) bool {
	f, err := os.Open(asDirectory(dir))
	if err == nil {
		_ = f.Close() // nothing was written
	}
	return errors.Is(err, fs.ErrPermission)
}

// recordPrivate records a directory that this user may not enter, which may be a store_dir.
func (s *storeSearcher) recordPrivate(dir string, cause error) {
	s.recordUnreadable(dir, cause)
	info, err := os.Lstat(dir)
	if err == nil && !IsScratchName(dir) {
		s.private[dir] = info
	}
}

// subdirectories returns the directories on the same file system among the first maxEntries entries
// of dir.
func (s *storeSearcher) subdirectories(dir string) []string {
	f, err := os.Open(asDirectory(dir))
	if err != nil {
		s.recordUnreadable(dir, err)
		return nil
	}
	defer f.Close()
	entries, err := f.ReadDir(maxEntries)
	if err != nil && !errors.Is(err, io.EOF) {
		s.recordUnreadable(dir, err)
	}
	if len(entries) == maxEntries {
		s.recordUnreadable(dir, fmt.Errorf("only the first %d entries were read", maxEntries))
	}
	var names []string
	for _, entry := range entries {
		lostFound := entry.Name() == "lost+found" // on every ext4 volume, and readable only by root
		if entry.IsDir() && !lostFound && !s.scope.foreign[filepath.Join(dir, entry.Name())] {
			names = append(names, entry.Name())
		}
	}
	return names
}

// recordUnreadable counts a directory that could not be searched. A system disk has many, so they
// are reported together.
func (s *storeSearcher) recordUnreadable(dir string, err error) {
	if s.unreadable == 0 {
		if p, ok := errors.AsType[*fs.PathError](err); ok {
			err = p.Err
		}
		s.firstUnreadable = fmt.Sprintf("%s: %v", trimStorePath(dir), err)
	}
	s.unreadable++
}

// reportUnreadable adds one summary of all unreadable directories to the result.
func (s *storeSearcher) reportUnreadable() {
	if s.unreadable > 0 {
		s.addSkipped("%d directories could not be fully searched for stores (first: %s)", s.unreadable, s.firstUnreadable)
	}
}

// inScratch reports whether path is in a scratch directory, checking parents up to mount.
func inScratch(path, mount string) bool {
	for dir := path; ; dir = filepath.Dir(dir) {
		if isScratch(dir) {
			return true
		}
		if dir == mount || dir == filepath.Dir(dir) {
			return false
		}
	}
}

// storeOf returns the store that contains path if it is a message block or index file, which
// nats-server keeps open, and "" otherwise.
func storeOf(path string) string {
	store := trimStorePath(path)
	ext := filepath.Ext(path)
	isStoreFile := ext == upstream.BlockExtension || ext == ".idx"
	if store == path || !isStoreFile {
		return ""
	}
	return store
}

// trimStorePath removes the part of path inside a store, which reveals account and stream names.
func trimStorePath(path string) string {
	const name = "/jetstream"
	if parent, _, inside := strings.Cut(path, name+"/"); inside {
		return parent + name
	}
	return path
}
