//go:build e2e && linux

package volume

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"storebench/internal/nats/config"
)

func liveStores(t *testing.T, dir string) StoreSearch {
	t.Helper()
	result, err := LiveStores(testContext(t), dir, config.StoreDirOf)
	if err != nil {
		t.Fatal(err)
	}
	return result
}

// createStore creates a store directory with one stream in dir.
func createStore(t *testing.T, dir string) {
	t.Helper()
	createFile(t, dir, "jetstream", "$G", "streams", "ORDERS", "msgs", "1.blk")
}

// Each case has its own volume, so that other stores on the machine do not matter.
func TestLiveStoreDirectories(t *testing.T) {
	tests := map[string]struct {
		store string // the directory that holds "jetstream", below the mount point
		dir   string // the target, below the mount point
		want  bool
	}{
		"in the target":         {"a/b/c/d", "a/b/c/d", true},
		"in a parent":           {"a/b/c", "a/b/c/d/e", true},
		"at the mount point":    {".", "a", true},
		"one level below it":    {"nats", "a", true},
		"two levels below it":   {"nats/data", "a", true},
		"target inside a store": {"a", "a/jetstream/$G/streams", true},
		"too deep elsewhere":    {"x/y/z/w", "a", false},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			mount := mountExt4(t, "v", "loop")
			dir := filepath.Join(mount, test.dir)
			if err := os.MkdirAll(dir, 0o755); err != nil {
				t.Fatal(err)
			}
			createStore(t, filepath.Join(mount, test.store))
			var want []LiveStore
			if test.want {
				want = []LiveStore{{Path: filepath.Join(mount, test.store, "jetstream"), Reason: "a directory with JetStream streams"}}
			}
			if diff := cmp.Diff(want, liveStores(t, dir).Stores); diff != "" {
				t.Errorf("stores (-want +got):\n%s", diff)
			}
		})
	}
}

func TestLiveStoresIgnores(t *testing.T) {
	tests := map[string]func(t *testing.T, mount string){
		"a directory without streams": func(t *testing.T, mount string) {
			createFile(t, mount, "jetstream", "$G", "notes")
			createFile(t, mount, "a", "jetstream", "$SYS", "streams", "empty", "file")
		},
		"a store in a scratch directory": func(t *testing.T, mount string) {
			createStore(t, filepath.Join(createScratch(t, mount, "run").Path, "x"))
			createStore(t, filepath.Join(mount, "storebench-run"))
		},
		"a symlink to a store": func(t *testing.T, mount string) {
			outside := t.TempDir()
			createStore(t, outside)
			if err := os.Symlink(filepath.Join(outside, "jetstream"), filepath.Join(mount, "jetstream")); err != nil {
				t.Fatal(err)
			}
		},
		"a store on a nested mount": func(t *testing.T, mount string) {
			createStore(t, mountTmpfs(t, filepath.Join(mount, "other")))
			mountTmpfs(t, filepath.Join(mount, "jetstream"))
			createStore(t, mount)
		},
	}
	for name, prepare := range tests {
		t.Run(name, func(t *testing.T) {
			mount := mountExt4(t, "v", "loop")
			prepare(t, mount)
			if got := liveStores(t, mount).Stores; len(got) != 0 {
				t.Errorf("found %+v", got)
			}
		})
	}
}

// A store is found through open files, and reported without account and stream names.
func TestLiveStoreOpenFiles(t *testing.T) {
	tests := map[string]struct {
		file string // below the mount point, deeper than directories are searched
		want bool
	}{
		"message block":         {"a/b/c/d/jetstream/$G/streams/S/msgs/12.blk", true},
		"term and vote":         {"a/b/c/d/jetstream/$SYS/_js_/S-R3F-x/tav.idx", true},
		"commit":                {"a/b/c/d/jetstream/$SYS/_js_/_meta_/commit.idx", true},
		"not JetStream":         {"a/b/c/d/data/12.blk", false},
		"another file":          {"a/b/c/d/jetstream/$G/streams/S/meta.inf", false},
		"jetstream as a prefix": {"a/b/c/d/jetstream2/1.blk", false},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			mount := mountExt4(t, "v", "loop")
			path := createFile(t, mount, test.file)
			holder := startChild(t, "open", path)
			pid := holder.cmd.Process.Pid
			var want []LiveStore
			if test.want {
				want = []LiveStore{{Path: filepath.Join(mount, "a/b/c/d/jetstream"), PID: pid, Reason: "process " + strconv.Itoa(pid) + " has it open"}}
			}
			if diff := cmp.Diff(want, liveStores(t, mount).Stores); diff != "" {
				t.Errorf("stores (-want +got):\n%s", diff)
			}
			if got := liveStores(t, mountTmpfs(t, t.TempDir())).Stores; len(got) != 0 {
				t.Errorf("on another volume: %+v", got)
			}
		})
	}
}

func TestLiveStoresIgnoresOpenScratchFile(t *testing.T) {
	mount := mountExt4(t, "v", "loop")
	s := createScratch(t, mount, "run")
	startChild(t, "open", createFile(t, s.Path, "round", "jetstream", "1.blk"))
	if got := liveStores(t, mount).Stores; len(got) != 0 {
		t.Errorf("found %+v", got)
	}
}

func TestLiveStoreBounds(t *testing.T) {
	mount := mountManyEntries(t)
	result := liveStores(t, mount)
	if len(result.Skipped) == 0 {
		t.Error("Skipped is empty, want the truncated directory")
	}
}

// mountManyEntries mounts a volume with more than maxEntries directories.
func mountManyEntries(t *testing.T) string {
	t.Helper()
	mount := mountTmpfs(t, t.TempDir())
	for i := range maxEntries + 10 {
		if err := os.Mkdir(filepath.Join(mount, strconv.Itoa(i)), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	return mount
}

// The expected file layout matches that of a real nats-server.
func TestLiveStoreOfRealServer(t *testing.T) {
	mount := mountExt4(t, "v", "loop")
	dir := filepath.Join(mount, "a", "b", "c", "d")
	ns, err := server.NewServer(&server.Options{
		ServerName: "live", DontListen: true, JetStream: true, StoreDir: dir, JetStreamMaxStore: 8 << 20, NoLog: true, NoSigs: true})
	if err != nil {
		t.Fatal(err)
	}
	ns.Start()
	t.Cleanup(func() { ns.Shutdown(); ns.WaitForShutdown() })
	if !ns.ReadyForConnections(30 * time.Second) {
		t.Fatal("the server is not ready")
	}
	addStream(t, ns)
	// The store is too deep for the directory search, so only the open block reveals it.
	found := liveStores(t, mount).Stores
	if !slices.ContainsFunc(found, func(s LiveStore) bool { return s.PID == os.Getpid() && s.Path == filepath.Join(dir, "jetstream") }) {
		t.Errorf("no open store among %+v", found)
	}
	found = liveStores(t, dir).Stores
	if !slices.ContainsFunc(found, func(s LiveStore) bool { return s.PID == 0 && s.Path == filepath.Join(dir, "jetstream") }) {
		t.Errorf("no store directory among %+v", found)
	}
}

// addStream creates a stream with one message, and thus one block.
func addStream(t *testing.T, ns *server.Server) {
	t.Helper()
	nc, err := nats.Connect("", nats.InProcessServer(ns))
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	js, err := jetstream.New(nc)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := js.CreateStream(testContext(t), jetstream.StreamConfig{Name: "S", Subjects: []string{"s"}}); err != nil {
		t.Fatal(err)
	}
	if _, err := js.Publish(testContext(t), "s", []byte("message")); err != nil {
		t.Fatal(err)
	}
}

// After its deadline, the search still checks the target and its parents and reports the gap.
// Cancellation is an error.
func TestLiveStoresDeadline(t *testing.T) {
	mount := mountExt4(t, "v", "loop")
	dir := filepath.Join(mount, "a", "b")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	createStore(t, filepath.Join(mount, "a"))
	createStore(t, filepath.Join(mount, "elsewhere"))
	expired, stop := context.WithDeadline(t.Context(), time.Now().Add(-time.Second))
	defer stop()
	result, err := LiveStores(expired, dir, config.StoreDirOf)
	if err != nil {
		t.Fatal(err)
	}
	if len(result.Stores) != 1 || result.Stores[0].Path != filepath.Join(mount, "a", "jetstream") {
		t.Errorf("stores %+v, want the one in the parent", result.Stores)
	}
	isTimeout := func(skipped string) bool { return strings.Contains(skipped, "the search for stores timed out after") }
	if !slices.ContainsFunc(result.Skipped, isTimeout) {
		t.Errorf("Skipped = %q, want the timeout", result.Skipped)
	}
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := LiveStores(canceled, dir, config.StoreDirOf); !errors.Is(err, context.Canceled) {
		t.Errorf("canceled search: got %v, want context.Canceled", err)
	}
}

func TestLiveStoresMissing(t *testing.T) {
	if _, err := LiveStores(testContext(t), filepath.Join(t.TempDir(), "no"), config.StoreDirOf); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("got %v, want ErrNotExist", err)
	}
}

// A volume that is too busy for the directory search to finish must not hide the server that keeps it busy.
func TestLiveServerAfterDeadline(t *testing.T) {
	mount := mountExt4(t, "v", "loop")
	storeDir := filepath.Join(mount, "a", "b")
	createStore(t, storeDir)
	program := filepath.Join(t.TempDir(), "nats-server")
	if err := os.Symlink("/bin/sh", program); err != nil {
		t.Fatal(err)
	}
	process := exec.Command(program, "-c", "echo; read line", "-js", "-sd", storeDir)
	stdin, stdinErr := process.StdinPipe()
	stdout, stdoutErr := process.StdoutPipe()
	if err := errors.Join(stdinErr, stdoutErr, process.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = stdin.Close()
		_ = process.Wait()
	})
	if _, err := stdout.Read(make([]byte, 1)); err != nil { // it has its name by now
		t.Fatal(err)
	}

	expired, stop := context.WithDeadline(t.Context(), time.Now().Add(-time.Second))
	defer stop()
	result, err := LiveStores(expired, mount, config.StoreDirOf)
	if err != nil || len(result.Stores) != 1 || result.Stores[0].PID != process.Process.Pid {
		t.Errorf("stores %+v, error %v; want that of the server", result.Stores, err)
	}
}
