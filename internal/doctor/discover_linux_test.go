package doctor

import (
	"errors"
	"os"
	"os/exec"
	"testing"

	"storebench/internal/doctor/checkup"
	"storebench/internal/sys/host"
)

// TestServerOfStore: with a store the server is asked that runs on it, by whatever path, and no other.
func TestServerOfStore(t *testing.T) {
	dir := t.TempDir()
	prepare := exec.Command("sh", "-ec", "mkdir a far emptied copy; ln -s $PWD/a link; ln -s $PWD/far a/jetstream; ln -s $PWD/copy/log log")
	prepare.Dir = dir
	if out, err := prepare.CombinedOutput(); err != nil {
		t.Fatal(err, string(out))
	}
	processes := []host.Server{
		{PID: os.Getpid(), Monitor: "http://127.0.0.1:1"},
		{PID: os.Getpid(), Monitor: "http://127.0.0.1:2", StoreDir: dir + "/link/", Log: dir + "/log"},
		{PID: os.Getpid(), Monitor: "http://127.0.0.1:3", StoreDir: dir + "/emptied"},
		{PID: -1, Monitor: "http://127.0.0.1:4", StoreDir: dir + "/copy"}, // that path leads elsewhere for it
	}
	for store, want := range map[string]int{"/a": 1, "/link": 1, "/a/jetstream/": 1, "/far": 1, "/emptied": 2, "/copy": 0, "": 0} {
		l := collector{Options: &Options{Store: dir + store, given: true}, seen: &checkup.Seen{}, processes: processes}
		l.paths = pathsTask{l.Store, processes}.ask(t.Context())
		if got := l.local(); len(got) != min(want, 1) || want > 0 && got[0].Name != processes[want].Monitor {
			t.Errorf("%s: %+v", store, got)
		}
		if own := processes[1]; l.paths[1] != (paths{own.Reach(dir + "/a"), own.Reach(dir + "/copy/log"), want == 1}) {
			t.Errorf("%s: its links are not followed from its own root: %+v", store, l.paths[1])
		}
	}
}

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
