package writeback

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// newStore returns a store with blocks of 100 bytes.
func newStore(t *testing.T, numbers ...int) *Store {
	t.Helper()
	s := &Store{Dir: t.TempDir()}
	if err := os.Mkdir(filepath.Join(s.Dir, "msgs"), 0o700); err != nil {
		t.Fatal(err)
	}
	names := []string{"index.db", "9.key", "9.blk.tmp"}
	for _, n := range numbers {
		names = append(names, fmt.Sprint(n, ".blk"))
	}
	for _, name := range names {
		if err := os.WriteFile(filepath.Join(s.Dir, "msgs", name), make([]byte, 100), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

func numbers(paths []string) string {
	var all []string
	for _, path := range paths {
		all = append(all, strings.TrimSuffix(filepath.Base(path), ".blk"))
	}
	return strings.Join(all, " ")
}

func TestBlocks(t *testing.T) {
	if got := numbers(Blocks(newStore(t, 100, 9, 10).Dir)); got != "9 10 100" {
		t.Errorf("blocks %q, want them in the order of their numbers", got)
	}
}

// Dirty blocks are written back one by one as they reach 30 s. The oldest and the newest stay in the page
// cache.
func TestExpire(t *testing.T) {
	for _, evict := range []bool{true, false} {
		s := newStore(t, 1, 2, 3, 4)
		s.Evict = evict
		s.DirtyBytes = 400
		s.DirtyFor = 28 * time.Second
		start := time.Now()
		var written, evicted []string
		for second := 0; second <= 25; second += 5 {
			write, gone := s.expire(start.Add(time.Duration(second) * time.Second))
			written = append(written, numbers(write))
			evicted = append(evicted, gone...)
		}
		if want := []string{"", "1", "2", "", "3", "4"}; !slices.Equal(written, want) {
			t.Errorf("evict %v: written back %q, want %q", evict, written, want)
		}
		want := ""
		if evict {
			want = "2 3"
		}
		if got := numbers(evicted); got != want {
			t.Errorf("evict %v: evicted %q, want %q", evict, got, want)
		}
	}
}

// A store deletes its blocks at any time.
func TestPassIgnoresDeletedBlocks(t *testing.T) {
	s := newStore(t, 1, 2, 3)
	if err := withFile(filepath.Join(s.Dir, "msgs", "7.blk"), func(*os.File) error { return os.ErrInvalid }); err != nil {
		t.Errorf("a deleted block: %v", err)
	}
}
