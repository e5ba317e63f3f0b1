package storedir

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// writeFiles creates files below dir, and a matching meta.sum for each meta.inf. The files are
// backdated, so that they do not appear to be in progress.
func writeFiles(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	for name, content := range files {
		path := filepath.Join(dir, name)
		must(t, os.MkdirAll(filepath.Dir(path), 0o700))
		must(t, os.WriteFile(path, []byte(content), 0o600))
		if filepath.Base(path) == "meta.inf" {
			sum := metaChecksum(filepath.Base(filepath.Dir(path)), []byte(content))
			must(t, os.WriteFile(filepath.Join(filepath.Dir(path), "meta.sum"), []byte(sum), 0o600))
		}
		for ; path != dir; path = filepath.Dir(path) {
			must(t, os.Chtimes(path, time.Time{}, time.Now().Add(-time.Minute)))
		}
	}
}

// storeWithBlocks returns a store with the stream A > S, which has n blocks of one empty record each.
func storeWithBlocks(t *testing.T, n int) string {
	t.Helper()
	dir := t.TempDir()
	writeFiles(t, dir, map[string]string{"A/streams/S/meta.inf": "{}", "A/streams/S/msgs/1.blk": ""})
	for i := 1; i <= n; i++ {
		must(t, os.WriteFile(filepath.Join(dir, "A/streams/S/msgs", blockName(uint64(i))), []byte(emptyRecord("S-"+strconv.Itoa(i))), 0o600))
	}
	return dir
}

// emptyRecord returns a valid record without subject or payload.
func emptyRecord(key string) string {
	header := make([]byte, recordHeaderSize)
	header[0] = minRecordSize
	h := newHash(key)
	h.Write(header[4:20])
	return string(h.Sum(header))
}

// mustRead finds and reads the store in dir.
func mustRead(t *testing.T, dir string, opts Options) *Store {
	t.Helper()
	found, err := Find(dir)
	must(t, err)
	store, err := Read(t.Context(), found, opts)
	must(t, err)
	return store
}

// openDir returns a reader and a directory for testing a single step.
func openDir(t *testing.T, dir string) (*reader, directory) {
	t.Helper()
	root, err := os.OpenRoot(dir)
	must(t, err)
	t.Cleanup(func() { root.Close() })
	return &reader{ctx: t.Context(), store: &Store{Deep: &VerifyStats{}}, assignments: newAssignments()}, directory{root: root}
}

// wantPaths checks that list has exactly the paths in want, in any order.
func wantPaths(t *testing.T, name string, list List, want ...string) {
	t.Helper()
	var got []string
	for _, item := range list.Items {
		got = append(got, item.Path)
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("%s = %+v, want %q", name, list.Items, want)
	}
}

// wantNoProblems checks that all problem lists of store are empty.
func wantNoProblems(t *testing.T, store *Store) {
	t.Helper()
	for i, list := range store.Lists() {
		if list.Count > 0 {
			t.Errorf("list %d = %+v, want it empty", i, list.Items)
		}
	}
}
