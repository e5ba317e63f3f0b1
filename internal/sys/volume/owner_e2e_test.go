//go:build e2e && linux

package volume

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

// nobody is the UID of another user.
const nobody = 65534

// A scratch directory must have the same owner as its marker and not be world-writable. Another
// user's is removed only on request.
func TestOwnership(t *testing.T) {
	chown := func(names ...string) func(string) error {
		return func(dir string) (err error) {
			for _, name := range names {
				err = errors.Join(err, os.Lchown(filepath.Join(dir, name), nobody, nobody))
			}
			return err
		}
	}
	tests := map[string]struct {
		change  func(dir string) error
		found   bool
		foreign bool
		cleared bool // without an explicit request
	}{
		"own":                           {func(string) error { return nil }, true, false, true},
		"group-writable (fsGroup)":      {func(dir string) error { return os.Chmod(dir, 0o770|os.ModeSetgid) }, true, false, true},
		"world-writable":                {func(dir string) error { return os.Chmod(dir, 0o707) }, false, false, false},
		"another user's":                {chown(".", MarkerName), true, true, false},
		"own marker, foreign directory": {chown("."), false, false, false},
		"foreign marker, own directory": {chown(MarkerName), false, false, false},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			dir := abandonedScratch(t, Marker{RunID: "run"})
			if err := test.change(dir); err != nil {
				t.Fatal(err)
			}
			found, err := Leftovers(testContext(t), filepath.Dir(dir))
			if err != nil || (len(found) == 1) != test.found {
				t.Fatalf("found %+v, %v; want one: %t", found, err, test.found)
			}
			if test.found && (found[0].Foreign != test.foreign || found[0].Removable() != test.cleared) {
				t.Errorf("found %+v; want foreign %t, removable %t", found[0], test.foreign, test.cleared)
			}
			if err := Clear(testContext(t), dir, ClearOptions{}); (err == nil) != test.cleared || exists(dir) == test.cleared {
				t.Errorf("clear: %v, exists: %t", err, exists(dir))
			}
			if test.foreign {
				if err := Clear(testContext(t), dir, ClearOptions{Foreign: true}); err != nil || exists(dir) {
					t.Errorf("Clear() with Foreign: %v, exists: %t", err, exists(dir))
				}
			}
		})
	}
}

// Disguising a directory as a scratch directory must not get other users' subdirectories deleted.
func TestClearRejectsForeignSubdirectory(t *testing.T) {
	dir := abandonedScratch(t, Marker{RunID: "run"})
	file := createFile(t, dir, "deep", "backup", "file")
	for _, name := range []string{".", MarkerName, "deep"} {
		if err := os.Lchown(filepath.Join(dir, name), nobody, nobody); err != nil {
			t.Fatal(err)
		}
	}
	if err := Clear(testContext(t), dir, ClearOptions{Foreign: true}); err == nil || !exists(file) {
		t.Errorf("clear: %v, file exists: %t", err, exists(file))
	}
}

// Neither locking the target nor creating scratch directories lets another user block a run.
func TestOtherUsersCannotBlockRun(t *testing.T) {
	dir := t.TempDir()
	for name, mode := range map[string]os.FileMode{"storebench-a": 0o700, "storebench-b": 0o755} {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.Mkdir(path, mode), os.Lchown(path, nobody, nobody)); err != nil {
			t.Fatal(err)
		}
	}
	active := startChild(t, "create", dir)
	if err := errors.Join(os.Lchown(active.path, nobody, nobody), os.Lchown(filepath.Join(active.path, MarkerName), nobody, nobody)); err != nil {
		t.Fatal(err)
	}
	held, err := os.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer held.Close()
	if err := unix.Flock(int(held.Fd()), unix.LOCK_EX); err != nil {
		t.Fatal(err)
	}
	s := createScratch(t, dir, "run")
	found, err := Leftovers(testContext(t), dir)
	foundForeign := len(found) == 2 && (found[0].Foreign || found[1].Foreign)
	if err != nil || !foundForeign {
		t.Errorf("found %+v, %v; want another user's active run and our own", found, err)
	}
	if err := s.Remove(testContext(t)); err != nil {
		t.Error(err)
	}
}
