//go:build e2e && linux

package volumetest

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

// The mounts of a killed run are removed, and those of a live run are not.
func TestRemoveAbandoned(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	dir, err := os.MkdirTemp("", runPrefix)
	if err != nil {
		t.Fatal(err)
	}
	lock, err := lockDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	mount := filepath.Join(dir, "volume")
	if err := os.Mkdir(mount, 0o755); err != nil {
		t.Fatal(err)
	}
	Require(t, "loop", unix.Mount("none", mount, "tmpfs", 0, "size=1m")) // both need root
	t.Cleanup(func() { _ = unix.Unmount(mount, unix.MNT_DETACH) })

	if err := removeAbandoned(); err != nil {
		t.Fatal(err)
	}
	if Leftovers(dir) == nil {
		t.Fatal("the mount of a live run was removed")
	}
	if err := unix.Close(lock); err != nil { // as at the end of its process
		t.Fatal(err)
	}
	if err := removeAbandoned(); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(dir); !os.IsNotExist(err) {
		t.Errorf("the directory of a killed run was not removed: %v", err)
	}
	if err := Leftovers(dir); err != nil {
		t.Error(err)
	}
}
