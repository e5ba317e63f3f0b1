// Package writeback ages the blocks of JetStream stores as on a long-running server. There, the kernel writes
// each file back 30 s after it was first changed, and old blocks leave the page cache. A short run on a
// machine with free memory would see neither effect.
//
//	block written              30 s later
//	     ├── dirty, in the cache ──┼── written back ──► evicted, if the store is to be cold
package writeback

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"storebench/internal/sys/volume"
	"storebench/internal/upstream"
)

// The defaults of Linux.
const (
	dirtyExpiry  = 30 * time.Second // vm.dirty_expire_centisecs
	passInterval = 5 * time.Second  // vm.dirty_writeback_centisecs
)

// Store is the file store of a stream or a Raft log.
type Store struct {
	Dir string
	// Evict removes a block from the page cache once it has been there for 30 s. The oldest and the newest
	// block stay, because nats-server is using them.
	Evict bool
	// DirtyBytes is the size of the newest data, which is not yet written back when Run starts. That data
	// counts as having been written at an even rate during the last DirtyFor.
	DirtyBytes int64
	DirtyFor   time.Duration

	// cachedSince has, by path, when a block entered the page cache or was last written back. It has no entry
	// for an evicted block, and is nil before the first pass.
	cachedSince map[string]time.Time
}

// Run writes back and evicts the blocks of the stores until ctx is done. It returns the first I/O error, and
// blocks while the volume hangs. It does nothing on a system other than Linux.
func Run(ctx context.Context, stores []*Store) error {
	if runtime.GOOS != "linux" {
		return nil
	}
	tick := time.NewTicker(passInterval)
	defer tick.Stop()
	for ctx.Err() == nil {
		if err := pass(ctx, stores, time.Now()); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
		case <-tick.C:
		}
	}
	return nil
}

// pass starts the writeback of all expired blocks at once, as the kernel does, and then evicts the blocks
// that are to be cold.
func pass(ctx context.Context, stores []*Store, now time.Time) error {
	var b batch
	var evictable []string
	for _, s := range stores {
		write, evict := s.expire(now)
		b.start(ctx, write)
		evictable = append(evictable, evict...)
	}
	if err := b.finish(); err != nil {
		return err
	}
	for _, path := range evictable {
		if err := withFile(path, evictAfterWriteback); err != nil {
			return err
		}
	}
	return nil
}

// Flush starts the writeback of every block of the stores in dirs, as the kernel does under memory pressure. It
// starts no more once ctx is done. It blocks while the volume's queue is full, and does nothing on a system other
// than Linux.
func Flush(ctx context.Context, dirs []string) error {
	if runtime.GOOS != "linux" {
		return nil
	}
	var b batch
	for _, dir := range dirs {
		b.start(ctx, Blocks(dir))
	}
	return b.finish()
}

// FlushFull is Flush for the full blocks of one store.
func FlushFull(dir string) error {
	blocks := Blocks(dir)
	var b batch
	b.start(context.Background(), blocks[:max(0, len(blocks)-1)])
	return b.finish()
}

// EvictNext evicts the block of a store that follows its oldest, unless that is its newest.
func EvictNext(dir string) error {
	if blocks := Blocks(dir); len(blocks) > 2 {
		return withFile(blocks[1], volume.EvictCache)
	}
	return nil
}

// Throttle waits for the writeback that is under way in the store in dir, and then starts that of the blocks which have
// changed since. A writer that calls it regularly can go no faster than the volume, as if it had reached the kernel's
// limit of dirty pages. Throttle blocks while the volume hangs.
func Throttle(dir string) error {
	blocks := Blocks(dir)
	for _, path := range blocks {
		if err := withFile(path, await); err != nil {
			return err
		}
	}
	var b batch
	b.start(context.Background(), blocks)
	return b.finish()
}

// await waits for the writeback of f that a finished batch has started.
func await(f *os.File) error {
	err := volume.AwaitWriteback(f)
	if errors.Is(err, volume.ErrNotSupported) { // the batch has synced the file
		return nil
	}
	return err
}

// evictAfterWriteback waits for the writeback of f, since pages in flight cannot be evicted, and then evicts
// f.
func evictAfterWriteback(f *os.File) error {
	awaitErr := await(f)
	evictErr := volume.EvictCache(f)
	return cmp.Or(awaitErr, evictErr)
}

// expire returns the paths of the blocks that are due for writeback, and the subset that is to be evicted
// too. It updates cachedSince on the assumption that the caller does both.
func (s *Store) expire(now time.Time) (write, evict []string) {
	blocks := Blocks(s.Dir)
	if s.cachedSince == nil {
		s.backdate(blocks, now)
	}
	cachedSince := map[string]time.Time{} // rebuilt, which drops the deleted and evicted blocks
	for i, path := range blocks {
		staysCached := !s.Evict || i == 0 || i == len(blocks)-1
		since, tracked := s.cachedSince[path]
		switch {
		case !tracked:
			// A block that has entered the cache since the last pass did so half an interval ago, on average.
			if staysCached || isCached(path) {
				cachedSince[path] = now.Add(-passInterval / 2)
			}
		case now.Sub(since) < dirtyExpiry:
			cachedSince[path] = since
		case staysCached:
			write = append(write, path)
			cachedSince[path] = now
		default:
			write = append(write, path)
			evict = append(evict, path)
		}
	}
	s.cachedSince = cachedSince
	return write, evict
}

// backdate initializes cachedSince for the blocks that hold the newest DirtyBytes. Each block gets the age of
// its first byte, up to DirtyFor.
func (s *Store) backdate(blocks []string, now time.Time) {
	s.cachedSince = map[string]time.Time{}
	var bytes int64 // from the start of a block to the end of the store
	for _, path := range slices.Backward(blocks) {
		info, err := os.Stat(path)
		if err != nil || bytes >= s.DirtyBytes {
			return
		}
		bytes += info.Size()
		fraction := min(1, float64(bytes)/float64(s.DirtyBytes))
		age := time.Duration(fraction * float64(s.DirtyFor))
		s.cachedSince[path] = now.Add(-age)
	}
}

// Blocks returns the paths of the message blocks of the store in dir, the oldest first. It returns none if
// they cannot be listed.
func Blocks(dir string) []string {
	dir = filepath.Join(dir, upstream.BlocksDir)
	entries, _ := os.ReadDir(dir) // the store's own operations report a failing volume
	var numbers []int
	for _, entry := range entries {
		name, isBlock := strings.CutSuffix(entry.Name(), upstream.BlockExtension)
		if !isBlock {
			continue
		}
		if n, err := strconv.Atoi(name); err == nil {
			numbers = append(numbers, n)
		}
	}
	slices.Sort(numbers)
	var paths []string
	for _, n := range numbers {
		paths = append(paths, filepath.Join(dir, strconv.Itoa(n)+upstream.BlockExtension))
	}
	return paths
}

// isCached reports whether any page of a file is known to be in the page cache.
func isCached(path string) bool {
	var resident int64
	err := withFile(path, func(f *os.File) (err error) {
		resident, _, err = volume.Resident(f)
		return err
	})
	return err == nil && resident > 0
}

// withFile calls fn with the opened file. A missing file is not an error, since a store deletes its blocks at
// any time.
func withFile(path string, fn func(*os.File) error) error {
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close()
	return fn(f)
}

// StoresIn returns a Store for each directory in dir, or none if they cannot be listed.
func StoresIn(dir string) (stores []*Store) {
	entries, _ := os.ReadDir(dir) // as in Blocks
	for _, entry := range entries {
		stores = append(stores, &Store{Dir: filepath.Join(dir, entry.Name())})
	}
	return stores
}

// SpreadAges gives the newest block of each store a random age, so that they are not all written back at once. On a server that
// has run for long, the ages are independent, because each starts again with a new block, a snapshot or a periodic sync.
func SpreadAges(stores []*Store) {
	for _, s := range stores {
		s.DirtyBytes = 1
		s.DirtyFor = rand.N(dirtyExpiry)
	}
}
