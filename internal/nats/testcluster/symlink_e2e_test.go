//go:build e2e && linux

package testcluster

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/nats-io/nats.go/jetstream"
)

// Servers keep using their original store directories, even across a restart, if an attacker
// replaces them with symlinks.
func TestStoreReplacedBySymlinks(t *testing.T) {
	forEachProgram(t, func(t *testing.T, program string) {
		opts := testOptions(t, Options{Program: program})
		scratch := filepath.Join(t.TempDir(), "scratch")
		for i, name := range []string{`it's "odd" \x41 $HOME #{}`, "tab\tline\nbell\a and é\u00a0\u2028", "bytes \xff\xfe"} {
			opts.Stores[i] = filepath.Join(scratch, name)
			if err := os.MkdirAll(opts.Stores[i], 0o700); err != nil {
				t.Fatal(err)
			}
		}
		c := formCluster(t, opts)
		restarted := follower(t, c)
		nc := connect(t, c, c.otherNode(restarted))
		js := createStream(t, nc)
		victim := filepath.Join(t.TempDir(), "victim")
		if err := os.WriteFile(victim, []byte("precious"), 0o600); err != nil {
			t.Fatal(err)
		}
		planted := replaceWithSymlinks(t, scratch, victim)

		store := func(stream string) {
			t.Helper()
			configureStream(t, js, jetstream.StreamConfig{Name: stream, Subjects: []string{strings.ToLower(stream)}, Replicas: Size})
			if _, err := js.Publish(testContext(t), strings.ToLower(stream), []byte("message")); err != nil {
				t.Error(err)
			}
		}
		store("S")
		store("LATER")
		restart(t, c.Node(restarted))
		if _, err := c.WaitFormed(testContext(t)); err != nil {
			t.Error(err)
		}
		store("LAST")
		if text, err := os.ReadFile(victim); err != nil || string(text) != "precious" {
			t.Errorf("symlink target was modified: %d bytes, %v", len(text), err)
		}
		if now := listTree(t, scratch); len(now) != planted {
			t.Errorf("planted directory has %d entries, want %d", len(now), planted)
		}
		for _, stream := range []string{"S", "LATER", "LAST"} {
			waitFor(t, stream+" in the original store directory", func() bool {
				blocks, err := os.ReadDir(filepath.Join(scratch+"-moved", filepath.Base(opts.Stores[restarted]), "jetstream", Account, "streams", stream, "msgs"))
				return err == nil && len(blocks) > 0
			})
		}
	})
}

// replaceWithSymlinks renames dir and replaces it with a copy in which every file is a symlink to victim. It
// returns the number of entries in the copy.
func replaceWithSymlinks(t *testing.T, dir, victim string) int {
	t.Helper()
	moved := dir + "-moved"
	if err := os.Rename(dir, moved); err != nil {
		t.Fatal(err)
	}
	for _, name := range listTree(t, moved) {
		path := filepath.Join(dir, name)
		info, err := os.Stat(filepath.Join(moved, name))
		switch {
		case err != nil: // removed meanwhile
		case info.IsDir():
			err = os.MkdirAll(path, 0o777)
		default:
			err = os.Symlink(victim, path)
		}
		if err != nil && !os.IsNotExist(err) {
			t.Fatal(err)
		}
	}
	return len(listTree(t, dir))
}

// listTree returns the relative paths of everything under dir.
func listTree(t *testing.T, dir string) (all []string) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err == nil {
			name, _ := filepath.Rel(dir, path)
			all = append(all, name)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}
