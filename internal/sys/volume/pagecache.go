package volume

import (
	"os"

	"storebench/results/measure"
)

// EvictionUnsupported is the measure.Cache.Unknown of a system other than Linux.
const EvictionUnsupported = "eviction is not supported on this system"

// EvictFile evicts one file from the page cache and returns what remains cached, which is never nil. A file
// of one page does not count: btrfs keeps such a file with the metadata, which is never evicted.
func EvictFile(path string) (*measure.Cache, error) {
	cache := &measure.Cache{}
	f, err := os.Open(path)
	if err != nil {
		return cache, err
	}
	defer f.Close()
	if err := EvictCache(f); err != nil {
		return cache, err
	}
	resident, pages, err := Resident(f)
	if pages != 1 {
		cache.Resident = resident
		cache.Pages = pages
	}
	return cache, err
}
