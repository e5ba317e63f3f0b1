//go:build e2e && linux

package storedir

import (
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"storebench/internal/faultfs"
	"storebench/internal/testutil/volumetest"
)

// mount mounts for as long as the test runs; it needs what a loop device does.
func mount(t *testing.T, source, target, kind string, flags uintptr) {
	t.Helper()
	volumetest.Require(t, "loop", faultfs.CanBlock("ext4"))
	if err := unix.Mount(source, target, kind, flags, ""); err != nil {
		t.Fatalf("mount %s: %v", target, err)
	}
	t.Cleanup(func() {
		if err := unix.Unmount(target, unix.UMOUNT_NOFOLLOW); err != nil {
			t.Errorf("unmount %s: %v", target, err)
		}
	})
}

// TestMounts: another volume within a store, and another directory of the same volume, are
// told with what they are, and what lies there is read as the server does.
func TestMounts(t *testing.T) {
	dir, other := t.TempDir(), t.TempDir()
	plant(t, dir, map[string]string{"A/streams/S/meta.inf": "{}", "A/streams/S/msgs/1.blk": "hidden", "A/streams/T/meta.inf": "{}", "A/streams/T/msgs/1.blk": "1234"})
	plant(t, other, map[string]string{"meta.inf": "{}", "msgs/1.blk": strings.Repeat("x", 100)})
	msgs, stream := filepath.Join(dir, "A", "streams", "S", "msgs"), filepath.Join(dir, "A", "streams", "T")
	mount(t, "tmpfs", msgs, "tmpfs", 0)
	plant(t, msgs, map[string]string{"7.blk": "of tmpfs"})
	mount(t, other, stream, "", unix.MS_BIND)
	plantSum(t, stream, "{}")

	store := read(t, dir, Options{})
	if store.Unread.Count != 0 || store.Mounts.Count != 2 {
		t.Fatalf("mounts %+v, not read %+v", store.Mounts, store.Unread)
	}
	for path, want := range map[string]string{"A/streams/S/msgs": "tmpfs", "A/streams/T": filepath.Base(other)} {
		requireItem(t, "mounts", store.Mounts, path)
		for _, item := range store.Mounts.Items {
			if item.Path == path && !strings.Contains(item.Why, want) {
				t.Errorf("%s is told as %q, not as %q", path, item.Why, want)
			}
		}
	}
	blocks := map[string]int64{}
	for _, s := range store.Streams {
		blocks[s.Name] = s.Log.BlockBytes
	}
	if blocks["S"] != 8 || blocks["T"] != 100 {
		t.Errorf("what lies in the mounts: %v", blocks)
	}
	if store := read(t, filepath.Join(dir, "A", "..", ""), Options{Stream: "T"}); store.Mounts.Count != 1 {
		t.Errorf("a mount of a stream that was not asked for: %+v", store.Mounts)
	}
}
