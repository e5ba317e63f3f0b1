package probes

import (
	"math"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"storebench/internal/sys/volume"
)

// A fast volume gets enough files at once to stay busy, and a slow one no queue that looks like a stall.
func TestBatchSize(t *testing.T) {
	for name, tt := range map[string]struct {
		probe   Throughput
		count   int
		elapsed time.Duration
		want    int
	}{
		"10 MB/s":                {Throughput{}, 1, 400 * time.Millisecond, 1},
		"100 MB/s":               {Throughput{}, 1, 40 * time.Millisecond, 6},
		"1 GB/s":                 {Throughput{ExtraFiles: 100}, 1, 4 * time.Millisecond, minThroughputFiles},
		"1 GB/s with four files": {Throughput{Overwrite: true}, 1, 4 * time.Millisecond, 4},
		"a cache has filled":     {Throughput{}, 8, 3 * time.Second, 1},
	} {
		ring := newFileRing(&tt.probe, &Env{})
		ring.batches.adapt(tt.count, tt.elapsed)
		if got := ring.batches.next(); got != tt.want {
			t.Errorf("%s: %d files, want %d", name, got, tt.want)
		}
	}
}

func TestSequentialWritesReuseBlocksOnThinVolume(t *testing.T) {
	t.Parallel()
	p := &Throughput{}
	if change := p.Fit(Limits{}); change != "" {
		t.Errorf("Fit() on a thick volume = %q, want no change", change)
	}
	if change := p.Fit(Limits{Thin: true}); change == "" {
		t.Fatal("the probe did not adapt to a thin volume")
	}
	p.Grow(1 << 30)
	ring := writeRing(t, p, 9)
	if files, err := os.ReadDir(ring.env.Dir); err != nil || len(files) != 4 {
		t.Errorf("after 9 files: %v, %v; want 4", files, err)
	}
}

// writeRing writes a number of files for a round of 1 s.
func writeRing(t *testing.T, p *Throughput, files int) *fileRing {
	t.Helper()
	ring := newFileRing(p, &Env{Dir: t.TempDir(), Duration: time.Second})
	for range files {
		if _, err := ring.writeBatch(1); err != nil {
			t.Fatal(err)
		}
	}
	return ring
}

// timeReads returns the read throughput in files/s, and the sorted names of the files that were read. The first
// read of a file takes first, and a later one again.
func timeReads(t *testing.T, ring *fileRing, first, again time.Duration) (rate float64, names []string) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		readers := newFileReaders(ring.env, func(path string) (*os.File, error) {
			latency := first
			mu.Lock()
			if slices.Contains(names, filepath.Base(path)) {
				latency = again
			}
			names = append(names, filepath.Base(path))
			mu.Unlock()
			time.Sleep(latency)
			return os.Open(path)
		})
		bytesPerSecond, err := readers.readThroughput(t.Context(), ring.env.Dir, ring.oldestFirst(), 250*time.Millisecond)
		if err != nil {
			t.Fatal(err)
		}
		rate = math.Round(bytesPerSecond / sequentialSyncBytes)
	})
	slices.Sort(names)
	return rate, names
}

func TestReadsStartAtOldestFile(t *testing.T) {
	t.Parallel()
	ring := writeRing(t, &Throughput{ExtraFiles: 2}, 13) // replaces files 0 to 2
	rate, names := timeReads(t, ring, 250*time.Millisecond, 0)
	if want := []string{"block-3", "block-4", "block-5", "block-6"}; rate != 16 || !slices.Equal(names, want) {
		t.Errorf("read %q at %v files/s, want %q at 16", names, rate, want)
	}
}

func TestRereadsOnlyLowerThroughput(t *testing.T) {
	t.Parallel()
	ring := writeRing(t, &Throughput{}, 4)
	if rate, _ := timeReads(t, ring, 200*time.Millisecond, 25*time.Millisecond); rate != 20 {
		t.Errorf("with a cache: %v files/s, want the 20 of the first pass", rate)
	}
	if rate, _ := timeReads(t, ring, 10*time.Millisecond, 490*time.Millisecond); rate != 16 {
		t.Errorf("with a burst: %v files/s, want the 16 of both passes", rate)
	}
}

func TestReadsAreCold(t *testing.T) {
	ring := writeRing(t, &Throughput{}, 1)
	if cache, err := evictDir(ring.env.Dir); err != nil || !cache.Cold() {
		t.Skipf("this file system cannot evict pages: %+v, %v", cache, err)
	}
	if _, err := os.ReadFile(ring.path(0)); err != nil {
		t.Fatal(err)
	}
	const onePass = 0
	readers := newFileReaders(ring.env, func(path string) (*os.File, error) {
		file, err := os.Open(path)
		if err != nil {
			return nil, err
		}
		resident, pages, err := volume.Resident(file)
		if resident == pages {
			t.Errorf("all %d pages are cached", pages)
		}
		return file, err
	})
	_, err := readers.readThroughput(t.Context(), ring.env.Dir, ring.oldestFirst(), onePass)
	if err != nil {
		t.Fatal(err)
	}
}
