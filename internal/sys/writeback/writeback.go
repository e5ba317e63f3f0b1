// Package writeback gives the blocks of JetStream stores the life that they have on a server that has run for
// long. The kernel writes each file back 30 s after it was first changed, and old blocks leave the page cache.
// A short run on a machine with free memory would see neither.
package writeback

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"storebench/internal/sys/volume"
)

// The defaults of Linux: vm.dirty_expire_centisecs and vm.dirty_writeback_centisecs.
const (
	age      = 30 * time.Second
	interval = 5 * time.Second
)

// Store is the file store of a stream or a Raft log.
type Store struct {
	Dir string
	// Evict removes each block but the oldest and the newest from the page cache, once it has been there for 30 s.
	Evict bool
	// DirtyBytes are the newest bytes at the start. They count as written evenly over the last DirtyFor.
	DirtyBytes int64
	DirtyFor   time.Duration

	since map[string]time.Time // when each block was first seen in the page cache, or last written back
}

// Run writes back and evicts the blocks of the stores until ctx is done. It returns the first I/O error, and
// blocks while the volume hangs. It does nothing on a system other than Linux.
func Run(ctx context.Context, stores []*Store) error {
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for ctx.Err() == nil {
		if err := pass(stores, time.Now()); errors.Is(err, volume.ErrNotSupported) {
			return nil
		} else if err != nil {
			return err
		}
		select {
		case <-ctx.Done():
		case <-tick.C:
		}
	}
	return nil
}

// pass starts the writeback of all expired blocks at once, as the kernel does, and then evicts those that it may.
func pass(stores []*Store, now time.Time) error {
	var evictable []string
	for _, s := range stores {
		write, evict := s.expire(now)
		for _, path := range write {
			if err := withFile(path, volume.StartWriteback); err != nil {
				return err
			}
		}
		evictable = append(evictable, evict...)
	}
	for _, path := range evictable {
		err := withFile(path, func(f *os.File) error { return cmp.Or(volume.AwaitWriteback(f), volume.EvictCache(f)) })
		if err != nil {
			return err
		}
	}
	return nil
}

// expire returns the blocks that are due for writeback, and those of them that are to be evicted.
func (s *Store) expire(now time.Time) (write, evict []string) {
	blocks := Blocks(s.Dir)
	if s.since == nil {
		s.backdate(blocks, now)
	}
	next := map[string]time.Time{}
	for i, path := range blocks {
		inUse := !s.Evict || i == 0 || i == len(blocks)-1
		since, seen := s.since[path]
		switch {
		case !seen && (inUse || cached(path)):
			next[path] = now.Add(-interval / 2) // on average
		case !seen:
		case now.Sub(since) < age:
			next[path] = since
		case inUse:
			write, next[path] = append(write, path), now
		default:
			write, evict = append(write, path), append(evict, path)
		}
	}
	s.since = next
	return write, evict
}

// backdate gives the blocks that hold the dirty bytes their age.
func (s *Store) backdate(blocks []string, now time.Time) {
	s.since = map[string]time.Time{}
	var newer int64
	for _, path := range slices.Backward(blocks) {
		info, err := os.Stat(path)
		if err != nil || newer >= s.DirtyBytes {
			return
		}
		newer += info.Size()
		share := min(1, float64(newer)/float64(s.DirtyBytes))
		s.since[path] = now.Add(-time.Duration(share * float64(s.DirtyFor)))
	}
}

// Blocks returns the paths of the message blocks of the store in dir, the oldest first. It returns none if they
// cannot be listed.
func Blocks(dir string) (paths []string) {
	dir = filepath.Join(dir, "msgs")
	entries, _ := os.ReadDir(dir) // the store's own operations report a failing volume
	var numbers []int
	for _, entry := range entries {
		name, isBlock := strings.CutSuffix(entry.Name(), ".blk")
		if n, err := strconv.Atoi(name); isBlock && err == nil {
			numbers = append(numbers, n)
		}
	}
	slices.Sort(numbers)
	for _, n := range numbers {
		paths = append(paths, filepath.Join(dir, strconv.Itoa(n)+".blk"))
	}
	return paths
}

// cached reports whether any page of a file is known to be in the page cache.
func cached(path string) bool {
	var resident int64
	err := withFile(path, func(f *os.File) (err error) {
		resident, _, err = volume.Resident(f)
		return err
	})
	return err == nil && resident > 0
}

// withFile calls fn with the opened file, unless its store has deleted it.
func withFile(path string, fn func(*os.File) error) error {
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	defer f.Close()
	return fn(f)
}
