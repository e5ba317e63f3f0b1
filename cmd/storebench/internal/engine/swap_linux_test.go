package engine_test

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"storebench/cmd/storebench/internal/programtest"
	"storebench/internal/slowvolume/slowtest"
)

// trap puts a copy of a scratch directory in its place in which each file, and each that one is
// written through, is a link to a victim. This is what the owner of the directory above can do
// at any moment, whoever runs storebench.
func trap(scratch, victim string) error {
	moved := filepath.Join(filepath.Dir(scratch), "moved")
	if err := os.Rename(scratch, moved); err != nil {
		return err
	}
	return filepath.WalkDir(moved, func(path string, entry fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil // it goes on working there
		}
		if err != nil {
			return err
		}
		at := scratch + strings.TrimPrefix(path, moved)
		switch {
		case entry.IsDir():
			return os.MkdirAll(at, 0o777)
		case filepath.Dir(path) == moved: // the marker
			data, err := os.ReadFile(path)
			return errors.Join(err, os.WriteFile(at, data, 0o600))
		}
		for _, name := range []string{at, at + ".tmp", strings.TrimSuffix(at, ".tmp")} {
			if err := os.Symlink(victim, name); err != nil && !errors.Is(err, fs.ErrExist) {
				return err
			}
		}
		return nil
	})
}

// TestSwappedWhileItWrites: whoever owns the directory that is measured cannot have storebench
// write to other files. What it writes goes on to the directory that it made, and that one is
// removed at the end.
func TestSwappedWhileItWrites(t *testing.T) {
	t.Parallel()
	slowtest.Long(t)
	for _, step := range []string{"term-vote", "full-state", "raft-propose"} {
		t.Run(step, func(t *testing.T) {
			dir, victim := programtest.Target(t), filepath.Join(t.TempDir(), "victim")
			precious := []byte("precious")
			if err := os.WriteFile(victim, precious, 0o600); err != nil {
				t.Fatal(err)
			}
			run := programtest.Command(t, programtest.Path, "check", dir, "--probe", step, "--duration", "20s")
			run.Stdout, run.Stderr = io.Discard, io.Discard
			if err := run.Start(); err != nil {
				t.Fatal(err)
			}
			var scratch []string
			programtest.WaitFor(t, "files of a round", 20*time.Second, func() bool {
				files, _ := filepath.Glob(filepath.Join(dir, "storebench-*", step+"*", "*"))
				scratch, _ = filepath.Glob(filepath.Join(dir, "storebench-*"))
				return len(files) > 0
			})
			if err := trap(scratch[0], victim); err != nil {
				t.Fatal(err)
			}
			_ = run.Wait() // what it says of such a volume is another matter
			if got, err := os.ReadFile(victim); err != nil || !bytes.Equal(got, precious) {
				t.Errorf("the victim holds %d bytes, %v; want it as it was", len(got), err)
			}
			if _, err := os.Stat(filepath.Join(dir, "moved")); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("the scratch directory was left behind under its new name: %v", err)
			}
		})
	}
}
