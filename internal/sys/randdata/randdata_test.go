package randdata

import (
	"bytes"
	"compress/gzip"
	"testing"
)

// The results of many calls cannot be compressed, whether or not their size is a multiple of a word.
func TestFillIsIncompressible(t *testing.T) {
	const total = 256 << 10
	for _, size := range []int{1, 7, 8, 15, 1024, total} {
		var compressed bytes.Buffer
		w := gzip.NewWriter(&compressed)
		for written := 0; written < total; written += size {
			if _, err := w.Write(New(size)); err != nil {
				t.Fatal(err)
			}
		}
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
		if compressed.Len() < total {
			t.Errorf("size %d: %d bytes compress to %d", size, total, compressed.Len())
		}
	}
}

func TestFillDoesNotAllocate(t *testing.T) {
	b := make([]byte, 2300)
	if got := testing.AllocsPerRun(100, func() { Fill(b) }); got != 0 {
		t.Errorf("%v allocations, want 0", got)
	}
}

func BenchmarkFill(b *testing.B) {
	data := make([]byte, 1<<20)
	b.SetBytes(int64(len(data)))
	for b.Loop() {
		Fill(data)
	}
}
