package storedir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"testing"
)

// many makes a stream of n small blocks.
func many(tb testing.TB, n int) (dir string) {
	tb.Helper()
	dir = tb.TempDir()
	msgs := filepath.Join(dir, "A", "streams", "S", "msgs")
	if err := os.MkdirAll(msgs, 0o700); err != nil {
		tb.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "A", "streams", "S", "meta.inf"), []byte("{}"), 0o600); err != nil {
		tb.Fatal(err)
	}
	plantSum(tb, filepath.Dir(msgs), "{}")
	for i := range n {
		if err := os.WriteFile(filepath.Join(msgs, fmt.Sprintf("%d.blk", i+1)), []byte("0123456789"), 0o600); err != nil {
			tb.Fatal(err)
		}
	}
	return dir
}

// TestMemory: what is kept of a store does not grow with its blocks.
func TestMemory(t *testing.T) {
	dir := many(t, 10_000)
	before := heap()
	store, err := Read(t.Context(), dir, Options{})
	if err != nil {
		t.Fatal(err)
	}
	if kept := heap() - before; kept > 128<<10 {
		t.Errorf("%d bytes are kept", kept)
	}
	if l := store.Streams[0].Log; l.Blocks != 10_000 || l.BlockBytes != 100_000 || l.LastBlock != 10_000 {
		t.Errorf("%+v", l)
	}
	runtime.KeepAlive(store)
}

func heap() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// TestLargeFiles: a file that is larger than any of its kind is not read, and one that takes long
// is known to be read.
func TestLargeFiles(t *testing.T) {
	dir := many(t, 1)
	stream := filepath.Join(dir, "A", "streams", "S")
	if err := os.MkdirAll(filepath.Join(stream, "obs", "C"), 0o700); err != nil {
		t.Fatal(err)
	}
	files := []string{"msgs/index.db", "msgs/thw.db", "sources.db", "obs/C/o.dat"}
	for _, name := range files {
		if err := errors.Join(os.WriteFile(filepath.Join(stream, name), nil, 0o600), os.Truncate(filepath.Join(stream, name), 1<<40)); err != nil {
			t.Fatal(err)
		}
	}
	store, err := Read(t.Context(), dir, Options{Deep: true})
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range files {
		requireItem(t, "unread", store.Unread, "A/streams/S/"+name)
	}
	signs := 0
	if err := os.Truncate(filepath.Join(stream, "msgs/index.db"), 64<<20); err != nil {
		t.Fatal(err)
	}
	if _, err := Read(t.Context(), dir, Options{Progress: func(int64, int64) { signs++ }}); err != nil || signs < 1000 {
		t.Errorf("%d signs of life, %v", signs, err)
	}
}

// TestManyStreams: what is kept of a store is bounded, and what is left out is told.
func TestManyStreams(t *testing.T) {
	dir := t.TempDir()
	plant(t, dir, map[string]string{"streams/A/meta.inf": "{}", "streams/A/msgs/1.blk": "", "streams/A/obs/C/meta.inf": "{}", "streams/A/obs/D/meta.inf": "{}", "_js_/S-1/meta.inf": "{}"})
	root, err := os.OpenRoot(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	w := &walk{ctx: t.Context(), store: &Store{}, kept: mostKept - 2}
	w.within(folder{root: root}, "streams", func(d folder) { w.streams(d, "ACCOUNT") })
	w.within(folder{root: root}, "_js_", func(d folder) { w.groups(d, "ACCOUNT") })
	if len(w.store.Streams) != 1 || len(w.store.Streams[0].Consumers) != 1 || w.store.Groups != nil || w.store.Unread.Count != 2 {
		t.Errorf("%+v", w.store)
	}
}
