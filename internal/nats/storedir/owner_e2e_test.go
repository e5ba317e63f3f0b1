//go:build e2e && linux

package storedir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestForeignFiles: it is the server's user who counts, not who reads the store.
func TestForeignFiles(t *testing.T) {
	dir := t.TempDir()
	plant(t, dir, map[string]string{"A/streams/S/meta.inf": "{}", "A/streams/S/msgs/1.blk": "x"})
	for uid, some := range map[*uint32]bool{nil: false, new(uint32(0)): false, new(uint32(os.Getuid() + 1)): true} {
		if got := read(t, dir, Options{User: uid}).Foreign; (got.Count > 0) != some {
			t.Errorf("user %v: %+v", uid, got)
		}
	}
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, _ error) error { // a restore left one block to root
		if d.Name() == "1.blk" {
			return os.Chmod(path, 0o600)
		}
		return os.Chown(path, os.Getuid()+1000, 1000)
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, uid := range []*uint32{nil, new(uint32(1000)), new(uint32(7))} { // NFS maps the last one to the owner
		if got := read(t, dir, Options{User: uid}).Foreign; got.Count != 1 || got.Items[0].Why != "user 1000 may not read it (owner 0, mode 0600)" {
			t.Errorf("%+v", got)
		}
	}
}

// TestNewUser: with fsGroup a server may run as another user than made the store. Files of two users alone, or of root, stay foreign.
func TestNewUser(t *testing.T) {
	for owners, want := range map[[2]int]int{{2000, 2000}: 0, {1000, 1000}: 0, {1000, 2000}: 1, {2000, 0}: 1, {0, 0}: 2} {
		dir := t.TempDir()
		plant(t, dir, map[string]string{"A/streams/S/meta.inf": "{}", "A/streams/S/msgs/1.blk": "x", "A/streams/S/msgs/2.blk": "x"})
		err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, _ error) error {
			if strings.HasSuffix(path, ".blk") {
				return errors.Join(os.Chown(path, owners[d.Name()[0]-'1'], 500), os.Chmod(path, 0o600))
			}
			return errors.Join(os.Chown(path, 1000, 500), os.Chmod(path, 0o770|fs.ModeSetgid))
		})
		if err != nil {
			t.Fatal(err)
		}
		if got := read(t, dir, Options{}); int(got.Foreign.Count) != want || want == 0 && int(got.OnlyUser) != owners[0] {
			t.Errorf("blocks of %v: %+v, user %d", owners, got.Foreign, got.OnlyUser)
		}
	}
}
