package volume

import (
	"errors"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

// OpenRegular rejects files that may block or are consumed by reading.
func TestOpenRegular(t *testing.T) {
	dir := t.TempDir()
	pipe := filepath.Join(dir, "pipe")
	if err := unix.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{pipe, dir, "/dev/null", "/proc/self/status", "/proc/kmsg"} {
		if f, err := OpenRegular(name); !errors.Is(err, ErrNotRegular) {
			t.Errorf("OpenRegular(%q): got %v, want ErrNotRegular", name, err)
			_ = f.Close()
		}
	}
	f, err := OpenRegular(createFile(t, dir, "nats.log"))
	if err != nil {
		t.Fatal(err)
	}
	_ = f.Close()
}
