package doctor

import (
	"errors"
	"os"
	"os/exec"
	"testing"

	"storebench/internal/sys/host"
)

// A server is matched to a directory by identity, through any path, and within its own root.
func TestServerPaths(t *testing.T) {
	dir := t.TempDir()
	prepare := exec.Command("sh", "-ec", "mkdir a far emptied copy; ln -s $PWD/a link; ln -s $PWD/far a/jetstream; ln -s $PWD/copy/log log")
	prepare.Dir = dir
	if out, err := prepare.CombinedOutput(); err != nil {
		t.Fatal(err, string(out))
	}
	processes := []host.Server{
		{PID: os.Getpid()},
		{PID: os.Getpid(), StoreDir: dir + "/link/", Log: dir + "/log"},
		{PID: os.Getpid(), StoreDir: dir + "/emptied"},
		{PID: -1, StoreDir: dir + "/copy"}, // in its root, this path is another directory
	}
	for store, want := range map[string]int{"/a": 1, "/link": 1, "/a/jetstream/": 1, "/far": 1, "/emptied": 2, "/copy": -1, "": -1} {
		all := pathsTask{dir + store, processes}.call(t.Context())
		for i, paths := range all {
			if paths.UsesDir != (i == want) {
				t.Errorf("%s, server %d: %+v", store, i, paths)
			}
		}
		if p := processes[1]; all[1].Store != p.HostPath(dir+"/a") || all[1].Log != p.HostPath(dir+"/copy/log") {
			t.Errorf("%s: links are not resolved in the server's root: %+v", store, all[1])
		}
	}
}

func TestServerUsing(t *testing.T) {
	root, data := new(uint32(0)), t.TempDir()
	link, other := t.TempDir()+"/link", t.TempDir()+"/link"
	if err := errors.Join(os.Mkdir(data+"/jetstream", 0o700), os.Symlink(data, link), os.Symlink(data, other)); err != nil {
		t.Fatal(err)
	}
	own := host.Server{PID: os.Getpid(), StoreDir: link + "/", User: root}
	elsewhere := host.Server{PID: -1, StoreDir: data, User: new(uint32(8))} // in its root, this path is another directory
	processes := []host.Server{{User: root}, {StoreDir: "/other", User: new(uint32(7))}, elsewhere, own}
	for dir, want := range map[string]*uint32{data: root, link: root, other: root, data + "/jetstream/": root, own.HostPath(data): root, data + "/copy": nil, "/jetstream": nil} {
		if got := serverUsing(dir, processes).User; got != want {
			t.Errorf("serverUsing(%q).User = %v, want %v", dir, got, want)
		}
	}
}
