package probes

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"storebench/internal/nats/natsfs"
)

func TestServerWarnings(t *testing.T) {
	s := openStreams(t)
	if got := s.warnings(); len(got) != 0 {
		t.Errorf("warnings of a healthy server = %q, want none", got)
	}
	breakStore(t, s)
	got := s.warnings()
	if len(got) == 0 || len(got) > maxServerWarnings {
		t.Fatalf("warnings = %q, want 1 to %d", got, maxServerWarnings)
	}
	for i, line := range got {
		if !strings.HasPrefix(line, "nats-server: [") || strings.Contains(line, s.dir) {
			t.Errorf("warning = %q, want the nats-server prefix and no directory", line)
		}
		for _, other := range got[:i] {
			if line == other {
				t.Errorf("duplicate warning %q", line)
			}
		}
	}
}

// breakStore replaces a stream's state file with a directory, so that a sync fails and logs a
// warning.
func breakStore(t *testing.T, s *storeSet) {
	t.Helper()
	if err := os.Mkdir(filepath.Join(s.stores[0].Dir(), "msgs", "index.db"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := s.stores[0].SyncBlocks(); err == nil {
		t.Fatal("the sync of a broken store succeeded")
	}
}

// A failed write or a canceled context ends the search for capacity.
func TestStormErrors(t *testing.T) {
	sem, err := natsfs.NewSemaphore(natsfs.DefaultConcurrentIO)
	if err != nil {
		t.Fatal(err)
	}
	parent := t.TempDir()
	dirs, err := prepareGroups(t.Context(), parent, 3)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		// The canceled storm leaves a write in flight, which may recreate a file.
		for range 1000 {
			if os.RemoveAll(parent) == nil {
				return
			}
		}
	})
	if s := runStorm(t.Context(), sem, dirs, time.Minute); s.err(t.Context()) != nil || s.finished != 3 {
		t.Errorf("storm = %+v, want 3 finished groups", s)
	}
	dirs[1] = filepath.Join(dirs[1], "gone")
	if s := runStorm(t.Context(), sem, dirs, time.Minute); !errors.Is(s.err(t.Context()), fs.ErrNotExist) || s.failed != 1 {
		t.Errorf("storm with a missing directory = %+v, want 1 failed group", s)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if s := runStorm(ctx, sem, dirs[:1], time.Minute); !errors.Is(s.err(ctx), context.Canceled) {
		t.Errorf("canceled storm = %+v, want context.Canceled", s)
	}
}

// openStreams opens one stream in a temporary directory.
func openStreams(t *testing.T) *storeSet {
	t.Helper()
	dir, err := os.MkdirTemp("", "storebench-streams-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	p := &BlockWrite{Stores{Server: OneGroup().Server, Streams: 1, Size: 1 << 10}}
	s, err := p.openStreams(t.Context(), &Env{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.close(context.Background()) })
	return s
}
