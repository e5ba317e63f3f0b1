package sysinfo

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"storebench/internal/sys/host"
)

// A store counts as gone if it has no files, but not if its files are behind a symbolic link.
func TestStoreGone(t *testing.T) {
	const block = "jetstream/A/streams/S/msgs/1.blk"
	for _, test := range []struct {
		files string // below the root: "dir/", "link=target" or a file
		gone  bool
	}{
		{"data/" + block, false},
		{"", true},
		{"data/", true},
		{"data/jetstream/", true},
		{"data/jetstream/A/streams/S/msgs/", true},
		{"far/ data=/far", true},
		{"far/" + block + " data=/far", false},
		{"far/" + block + " data=/near near=../far", false},
		{"far/" + block + " data/jetstream=../far/jetstream", false},
		{"far/" + block + " data/jetstream/A=../../far/jetstream/A", false},
		{"far/" + block + " data/jetstream/A/streams/S=ROOT/far/jetstream/A/streams/S", false},
	} {
		root := t.TempDir()
		for entry := range strings.FieldsSeq(test.files) {
			path, target, link := strings.Cut(root+"/"+entry, "=")
			must(t, os.MkdirAll(filepath.Dir(path), 0o700))
			if link {
				must(t, os.Symlink(strings.Replace(target, "ROOT", root, 1), path))
			} else if !strings.HasSuffix(path, "/") {
				must(t, os.WriteFile(path, []byte("1"), 0o600))
			}
		}
		var last *host.Store
		err := storePath{Root: root, Dir: "/data"}.measure(t.Context(), func(s *host.Store) { last = s })
		if err != nil || last.Empty != test.gone {
			t.Errorf("%s: measure() = %+v, %v; want Gone = %v", test.files, last, err, test.gone)
		}
	}
}

// Any process can supply a path of a million elements, so ResolveInRoot must stop at the first missing one.
func TestResolveInRootStopsAtMissingElement(t *testing.T) {
	root, path := t.TempDir(), strings.Repeat("/a", 1<<20)
	if ResolveInRoot(root, path) != root+path {
		t.Error("the path changed")
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
