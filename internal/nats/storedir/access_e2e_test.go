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

// Access is checked for the server's user, not for the user that reads the store.
func TestAccessDenied(t *testing.T) {
	dir := storeWithBlocks(t, 1)
	for uid, want := range map[*uint32]bool{nil: false, new(uint32(0)): false, new(uint32(os.Getuid() + 1)): true} {
		if got := mustRead(t, dir, Options{User: uid}).Denied; (got.Count > 0) != want {
			t.Errorf("user %v: got %+v", uid, got)
		}
	}
	must(t, filepath.WalkDir(dir, func(path string, d fs.DirEntry, _ error) error {
		if d.Name() == "1.blk" { // restored by root
			return nil
		}
		return os.Chown(path, os.Getuid()+1000, 1000)
	}))
	for _, uid := range []*uint32{nil, new(uint32(1000)), new(uint32(7))} { // NFS maps the last to the owner
		if got := mustRead(t, dir, Options{User: uid}).Denied; got.Count != 1 || got.Items[0].Reason != "not readable by user 1000 (owner 0, mode 0600)" {
			t.Errorf("user %v: got %+v", uid, got)
		}
	}
}

// With fsGroup, the server may run as another user than the one that created the store.
func TestAccessDeniedWithFSGroup(t *testing.T) {
	for owners, want := range map[[2]int]int64{{2000, 2000}: 0, {1000, 1000}: 0, {1000, 2000}: 1, {2000, 0}: 1, {0, 0}: 2} {
		dir := storeWithBlocks(t, 2)
		must(t, filepath.WalkDir(dir, func(path string, d fs.DirEntry, _ error) error {
			if strings.HasSuffix(path, ".blk") {
				return os.Chown(path, owners[d.Name()[0]-'1'], 500)
			}
			return errors.Join(os.Chown(path, 1000, 500), os.Chmod(path, 0o770|fs.ModeSetgid))
		}))
		if got := mustRead(t, dir, Options{}).Denied; got.Count != want {
			t.Errorf("block owners %v: got %+v, want %d files", owners, got, want)
		}
	}
}
