package cli

import (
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
		l := looking{doctorFlags: &doctorFlags{store: dir + store, given: true}, seen: &checkup.Seen{}, processes: processes}
		l.paths = pathsTask{l.store, processes}.ask(t.Context())
		if got := l.local(); len(got) != min(want, 1) || want > 0 && got[0].Name != processes[want].Monitor {
			t.Errorf("%s: %+v", store, got)
		}
		if own := processes[1]; l.paths[1] != (paths{own.Reach(dir + "/a"), own.Reach(dir + "/copy/log"), want == 1}) {
			t.Errorf("%s: its links are not followed from its own root: %+v", store, l.paths[1])
		}
	}
}
