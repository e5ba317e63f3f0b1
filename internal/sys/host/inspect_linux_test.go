package host

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"storebench/internal/sys/linux"
)

func fakeMachine(t *testing.T) machine {
	return machine{linux.Kernel{Proc: t.TempDir(), Sys: t.TempDir()}, os.DevNull}
}

// writeFiles creates files below dir from pairs of path and content.
func writeFiles(t *testing.T, dir string, pairs ...string) {
	t.Helper()
	for pair := range slices.Chunk(pairs, 2) {
		path := filepath.Join(dir, pair[0])
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(pair[1]+"\n"), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
}

func symlink(t *testing.T, target, dir, name string) {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.Symlink(target, path)); err != nil {
		t.Fatal(err)
	}
}

func TestUnreadableKernelLog(t *testing.T) {
	m := fakeMachine(t)
	m.kmsg = "/dev/missing"
	unread := m.inspect(t.Context(), nil).ReadFailures
	if !slices.ContainsFunc(unread, func(u ReadFailure) bool { return u.Item == "kernel log" && strings.Contains(u.Remedy, "SYSLOG") }) {
		t.Errorf("no remedy for the kernel log in %+v", unread)
	}
}

func TestMemoryPressure(t *testing.T) {
	m := fakeMachine(t)
	writeFiles(t, m.Proc, "pressure/memory", "some avg10=10.00 avg60=25.00 avg300=30.00 total=1\nfull avg10=1.00 avg60=2.00 avg300=3.00 total=1")
	if got := m.inspect(t.Context(), nil).MemoryPressure; got == nil || *got != .25 {
		t.Errorf("got %v, want 0.25", got)
	}
}
