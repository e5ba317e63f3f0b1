package probes

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"storebench/internal/sys/volume"
	"storebench/results/measure"
)

// dropPageCache syncs the files under dir, evicts them from the page cache, and returns what remains cached.
// Dentries and inodes are not evicted. If the system cannot evict pages or check the result, the returned
// Cache has Unknown set. An error therefore always comes from the volume.
func dropPageCache(dir string) (*measure.Cache, error) {
	if err := Syncfs(dir); err != nil {
		return nil, err
	}
	return evictDir(dir)
}

// evictDir is dropPageCache without the sync. Dirty pages stay cached.
func evictDir(dir string) (*measure.Cache, error) {
	return evictFiles(dir, func(string, int64) bool { return true })
}

// evictionUnsupported is the measure.Cache.Unknown of a system other than Linux.
const evictionUnsupported = "eviction is not supported on this system"

// evictFiles is evictDir for the files that match, given their path and size.
func evictFiles(dir string, match func(path string, size int64) bool) (*measure.Cache, error) {
	cache := &measure.Cache{}
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		info, err := entry.Info()
		if err != nil || !match(path, info.Size()) {
			return err
		}
		fileCache, err := evictFile(path)
		cache = addCache(cache, fileCache)
		return err
	})
	if errors.Is(err, volume.ErrNotSupported) {
		cache.Unknown = evictionUnsupported
		return cache, nil
	}
	if err != nil {
		return nil, fmt.Errorf("drop the page cache: %w", err)
	}
	return cache, nil
}

// evictFile evicts one file from the page cache and returns what remains cached, which is never nil. A file
// of one page does not count: btrfs keeps such a file with the metadata, which is never evicted.
func evictFile(path string) (*measure.Cache, error) {
	cache := &measure.Cache{}
	f, err := os.Open(path)
	if err != nil {
		return cache, err
	}
	defer f.Close()
	if err := volume.EvictCache(f); err != nil {
		return cache, err
	}
	resident, pages, err := volume.Resident(f)
	if pages != 1 {
		cache.Resident = resident
		cache.Pages = pages
	}
	return cache, err
}

// addCache returns the sum of two eviction results. sum may be nil.
func addCache(sum, add *measure.Cache) *measure.Cache {
	if sum == nil {
		return add
	}
	return &measure.Cache{
		Resident: sum.Resident + add.Resident,
		Pages:    sum.Pages + add.Pages,
		Unknown:  cmp.Or(sum.Unknown, add.Unknown),
	}
}
