package volume

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// evictableFile returns the path of a synced file. It skips the test if the file system keeps its pages.
func evictableFile(t *testing.T) string {
	t.Helper()
	f, err := os.OpenFile(filepath.Join(t.TempDir(), "file"), os.O_CREATE|os.O_WRONLY|os.O_SYNC, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.Write(make([]byte, 16*os.Getpagesize())); err != nil {
		t.Fatal(err)
	}
	cache, err := EvictFiles(f.Name())
	if err != nil {
		t.Fatal(err)
	}
	if !cache.Cold() {
		t.Skip("the temporary directory does not evict pages")
	}
	return f.Name()
}

// holdPages maps the pages of a file, which keeps them cached until the returned function is called.
func holdPages(t *testing.T, path string) (release func()) {
	t.Helper()
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	data, err := unix.Mmap(int(f.Fd()), 0, 16*os.Getpagesize(), unix.PROT_READ, unix.MAP_SHARED|unix.MAP_POPULATE)
	if err != nil {
		t.Fatal(err)
	}
	release = func() { _ = unix.Munmap(data) } // a second call does nothing
	t.Cleanup(release)
	return release
}

func TestEvictionWaitsForPagesInUse(t *testing.T) {
	tests := []struct {
		name         string
		otherFile    bool // whether a second file can be evicted
		released     bool // whether the pages are released during the first delay
		wantResident int64
		maxWait      time.Duration
	}{
		{name: "briefly in use", otherFile: true, released: true, wantResident: 0, maxWait: 255 * time.Millisecond},
		{name: "always in use", otherFile: true, wantResident: 16, maxWait: 255 * time.Millisecond},
		{name: "nothing can be evicted", wantResident: 16, maxWait: 0},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			paths := []string{evictableFile(t)}
			if test.otherFile {
				paths = append(paths, evictableFile(t))
			}
			release := holdPages(t, paths[0])
			var waited time.Duration
			cache, err := evictUntilCold(paths, func(delay time.Duration) {
				waited += delay
				time.Sleep(delay)
				if test.released {
					release()
				}
			})
			if err != nil {
				t.Fatal(err)
			}
			wantPages := int64(16 * len(paths))
			if cache.Resident != test.wantResident || cache.Pages != wantPages {
				t.Errorf("%d of %d pages are cached, want %d of %d", cache.Resident, cache.Pages, test.wantResident, wantPages)
			}
			if waited > test.maxWait {
				t.Errorf("waited %v, want at most %v", waited, test.maxWait)
			}
		})
	}
}
