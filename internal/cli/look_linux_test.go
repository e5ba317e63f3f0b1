package cli

import (
	"errors"
	"fmt"
	"os"
	"testing"

	"storebench/internal/doctor/checkup"
	"storebench/internal/sys/host"
	"storebench/internal/worker"
)

// TestUserOf: a store's user is that of the server on it, by whichever path, and of no other.
func TestUserOf(t *testing.T) {
	root, data := new(uint32(0)), t.TempDir()
	link, other := t.TempDir()+"/link", t.TempDir()+"/link"
	if err := errors.Join(os.Mkdir(data+"/jetstream", 0o700), os.Symlink(data, link), os.Symlink(data, other)); err != nil {
		t.Fatal(err)
	}
	own := host.Server{PID: os.Getpid(), StoreDir: link + "/", User: root}
	elsewhere := host.Server{PID: -1, StoreDir: data, User: new(uint32(8))} // that path does not lead to this store there
	processes := []host.Server{{User: root}, {StoreDir: "/other", User: new(uint32(7))}, elsewhere, own}
	for dir, want := range map[string]*uint32{data: root, link: root, other: root, data + "/jetstream/": root, own.Reach(data): root, data + "/copy": nil, "/jetstream": nil} {
		if got := serverOn(dir, processes).User; got != want {
			t.Errorf("%s: %v", dir, got)
		}
	}
}

// TestMiss: a path is said once.
func TestMiss(t *testing.T) {
	for what, want := range map[string]string{"the store /mnt/x": "no answer", "a log": "/mnt/x: no answer"} {
		l := looking{seen: &checkup.Seen{}}
		l.miss(what, fmt.Errorf("/mnt/x: %w", worker.ErrTimeout), true)
		if m := l.seen.Missed[0]; m.Why != want || !m.Hangs {
			t.Errorf("%+v", m)
		}
	}
}
