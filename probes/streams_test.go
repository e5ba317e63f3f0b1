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
	"storebench/results/measure"
)

func TestWritersAreSpread(t *testing.T) {
	for writers, want := range map[int][4]int{1: {1, 1, 1, 1}, 4: {1, 1, 1, 1}, 7: {2, 2, 2, 1}, 9: {3, 2, 2, 2}} {
		p := writerParams{Streams: 4, Concurrency: writers}
		if got := [4]int{p.writers(0), p.writers(1), p.writers(2), p.writers(3)}; got != want {
			t.Errorf("%d writers: per stream = %v, want %v", writers, got, want)
		}
	}
}

func TestServerWarnings(t *testing.T) {
	p := defaultWriters()
	p.Streams, p.Concurrency = 1, 1
	s := openStreams(t, p)
	healthy := s.attachWarnings([]measure.Measurement{{Metric: "store"}})
	if got := healthy[0].Warnings; len(got) != 0 {
		t.Errorf("warnings of a healthy server = %q, want none", got)
	}
	breakStore(t, s)
	broken := s.attachWarnings([]measure.Measurement{{Metric: "store"}, {Metric: "store_service"}})
	got := broken[0].Warnings
	if len(got) == 0 || len(got) > maxServerWarnings || len(broken[1].Warnings) != 0 {
		t.Fatalf("warnings = %q and %q, want some on the first measurement only", got, broken[1].Warnings)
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
	if len(s.attachWarnings(nil)) != 0 {
		t.Error("attachWarnings(nil) returned a measurement")
	}
}

// breakStore replaces a stream's state file with a directory, so that a sync fails and logs a
// warning.
func breakStore(t *testing.T, s *streams) {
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

// openStreams opens streams in a temporary directory.
func openStreams(t *testing.T, p writerParams) *streams {
	t.Helper()
	dir, err := os.MkdirTemp("", "storebench-streams-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	s, err := p.open(t.Context(), &Env{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.close(context.Background()) })
	return s
}
