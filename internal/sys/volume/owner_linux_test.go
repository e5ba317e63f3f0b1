package volume

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"golang.org/x/sys/unix"
)

// abandonedScratch is a leftover with a file in it, in a directory of its own.
func abandonedScratch(t *testing.T, m Marker) string {
	t.Helper()
	s, err := CreateScratch(within(t), Place{Path: t.TempDir()}, m)
	if err != nil {
		t.Fatal(err)
	}
	plant(t, s.Path, "data")
	if err := s.Release(); err != nil {
		t.Fatal(err)
	}
	return s.Path
}

// TestWhatADeadRunLeftNeedsNoRoom: anybody can have it open as a place, and so make it look alive.
func TestWhatADeadRunLeftNeedsNoRoom(t *testing.T) {
	left := abandonedScratch(t, Marker{RunID: "dead", Bytes: 1 << 40})
	place, err := os.OpenFile(left, unix.O_PATH, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer place.Close()
	s, err := CreateScratch(within(t), Place{Path: t.TempDir()}, Marker{RunID: "run"})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Release()
	if others, err := s.Others(within(t)); err != nil || slices.ContainsFunc(others, func(m Marker) bool { return m.RunID == "dead" }) {
		t.Errorf("%v, %v", others, err)
	}
}

// TestManyScratches: somebody who makes thousands of them must not hold up a look at the volume.
func TestManyScratches(t *testing.T) {
	dir := abandonedScratch(t, Marker{RunID: "run", PID: 1 << 30})
	marker, err := os.ReadFile(filepath.Join(dir, MarkerName))
	if err != nil {
		t.Fatal(err)
	}
	const many = 1500
	for i := range many {
		name := fmt.Sprint("run", i)
		file := plant(t, filepath.Dir(dir), scratchPrefix+name, MarkerName)
		if err := os.WriteFile(file, bytes.Replace(marker, []byte(`"run"`), []byte(`"`+name+`"`), 1), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	found, err := Leftovers(within(t), filepath.Dir(dir))
	if err != nil || len(found) != many+1 { // quadratic work would take hours and time out
		t.Errorf("%d found: %v", len(found), err)
	}
}

// TestKeep: what is to outlive its run goes only when a person names it.
func TestKeep(t *testing.T) {
	dir := abandonedScratch(t, Marker{RunID: "run", Keep: true})
	found, err := Leftovers(within(t), filepath.Dir(dir))
	if err != nil || len(found) != 1 || found[0].Removable() {
		t.Errorf("found %+v, %v; want one that is not removable", found, err)
	}
	if err := Clear(within(t), dir, Asked{Others: true}); err == nil || !exists(dir) {
		t.Errorf("clear without its name: %v", err)
	}
	if err := Clear(within(t), dir, Asked{Kept: true}); err != nil || exists(dir) {
		t.Errorf("clear by its name: %v", err)
	}
}

// swap renames a directory and puts another one in its place, which looks the same and has
// a link to a victim instead of the file.
func swap(t *testing.T, dir, file, victim string) {
	t.Helper()
	marker, err := os.ReadFile(filepath.Join(dir, MarkerName))
	err = errors.Join(err, os.Rename(dir, dir+"-moved"), os.Mkdir(dir, 0o700), os.WriteFile(filepath.Join(dir, MarkerName), marker, 0o600),
		os.Symlink(victim, filepath.Join(dir, file)))
	if err != nil {
		t.Fatal(err)
	}
}

// TestSwappedScratch: what is written goes on to the directory that was made, whoever takes
// its place, and the other processes of the run do not enter that one. It is removed under
// its new name.
func TestSwappedScratch(t *testing.T) {
	t.Chdir(".")
	dir, victim := t.TempDir(), plant(t, t.TempDir(), "victim")
	s := createScratch(t, dir, "run")
	if err := s.Enter(); err != nil {
		t.Fatal(err)
	}
	swap(t, s.Path, "file", victim)
	for name, path := range map[string]string{"the working directory": "file", "Reach": s.Reach("file")} {
		if err := os.WriteFile(path, []byte(name), 0o600); err != nil {
			t.Errorf("write by %s: %v", name, err)
		}
		if got, err := os.ReadFile(victim); err != nil || string(got) != "planted" {
			t.Errorf("by %s the victim was overwritten: %q, %v", name, got, err)
		}
		if got, err := os.ReadFile(filepath.Join(s.Path+"-moved", "file")); err != nil || string(got) != name {
			t.Errorf("by %s the scratch directory has %q, %v", name, got, err)
		}
	}
	if _, err := Join(within(t), s.Place); !errors.Is(err, ErrReplaced) {
		t.Errorf("join of what was put there: %v", err)
	}
	if err := s.Remove(within(t)); err != nil || exists(s.Path+"-moved") || !exists(s.Path) {
		t.Errorf("remove: %v, still there: %t, the other one: %t", err, exists(s.Path+"-moved"), exists(s.Path))
	}
}

// TestReplacedTarget: the directory that was looked at is the one that is written to.
func TestReplacedTarget(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "volume")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	place, elsewhere := Place{dir, identified(t, dir)}, t.TempDir()
	if err := errors.Join(os.Rename(dir, dir+"-moved"), os.Symlink(elsewhere, dir)); err != nil {
		t.Fatal(err)
	}
	if _, err := CreateScratch(within(t), place, Marker{RunID: "run"}); !errors.Is(err, ErrReplaced) {
		t.Errorf("create elsewhere: %v", err)
	}
	if left, err := os.ReadDir(elsewhere); err != nil || len(left) != 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
}
