package storedir

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func TestReadGarbage(t *testing.T) {
	dir := t.TempDir()
	writeFiles(t, dir, map[string]string{
		"lost+found/1":                            "",
		"A/__snapshots__/staged/meta":             "x",
		"A/streams/GARBAGE/meta.inf":              "\x00not JSON",
		"A/streams/GARBAGE/msgs/index.db":         strings.Repeat("g", 100),
		"A/streams/SHORT/meta.inf":                "{}",
		"A/streams/SHORT/msgs/index.db":           "x",
		"A/streams/SHORT/msgs/7.blk.tmp":          "x",
		"A/streams/SHORT/msgs/odd":                "",
		"A/streams/SHORT/obs/C/meta.inf":          "{}",
		"A/streams/SHORT/obs/C/o.dat":             "\x16\x02\xff",
		"A/streams/NOMETA/msgs/1.blk":             "",
		"SYS/_js_/S-R3F-x/tav.idx":                "123",
		"SYS/_js_/S-R3F-x/peers.idx":              "\x00\x00\x00\x00\xff\xff\xff\xff",
		"SYS/_js_/S-R3F-x/snapshots/snap.1.5":     strings.Repeat("s", 64),
		"SYS/_js_/S-R3F-x/snapshots/snap.1.5.tmp": "x",
		"SYS/_js_/_meta_/snapshots/snap.1.5":      "x",
	})
	synctest.Test(t, func(t *testing.T) {
		store := mustRead(t, dir, Options{})
		wantPaths(t, "Damaged", store.Damaged, "A/streams/GARBAGE/meta.inf", "A/streams/SHORT/obs/C/o.dat", "A/streams/NOMETA/meta.inf", "A/streams/NOMETA/meta.sum",
			"SYS/_js_/S-R3F-x/tav.idx", "SYS/_js_/S-R3F-x/peers.idx", "SYS/_js_/S-R3F-x/snapshots/snap.1.5")
		wantPaths(t, "DamagedStates", store.DamagedStates, "A/streams/GARBAGE/msgs/index.db", "A/streams/SHORT/msgs/index.db")
		wantPaths(t, "LostMeta", store.LostMeta, "SYS/_js_/_meta_/snapshots/snap.1.5")
		wantPaths(t, "Leftovers", store.Leftovers, "A/__snapshots__/staged", "A/streams/SHORT/msgs/7.blk.tmp", "A/streams/SHORT/msgs/odd", "A/streams/NOMETA",
			"SYS/_js_/S-R3F-x/snapshots/snap.1.5.tmp")
		if len(store.Streams) != 3 || len(store.Groups) != 2 || !store.Complete() {
			t.Errorf("got %+v, want 3 streams and 2 groups", store)
		}
	})
}

// The files of a deleted stream or group have checksums keyed with its name before the rename.
func TestInterruptedDeletionIsNotDamage(t *testing.T) {
	dir, state := t.TempDir(), string(stateFile(maxStateVersion))
	writeFiles(t, dir, map[string]string{"A/streams/.S/msgs/index.db": state, "SYS/_js_/.S/msgs/index.db": state})
	store := mustRead(t, dir, Options{Deep: true})
	wantPaths(t, "Leftovers", store.Leftovers, "A/streams/.S", "SYS/_js_/.S")
	store.Leftovers = List{}
	wantNoProblems(t, store)
}

func TestSymlinksAreNotFollowed(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("creating a symbolic link requires a privilege")
	}
	dir, outside := storeWithBlocks(t, 1), storeWithBlocks(t, 2)
	before := mustRead(t, dir, Options{})
	links := map[string]string{"A/streams/OUT": outside + "/A/streams/S", "A/streams/IN": "S", "A/streams/S/msgs/2.blk": outside + "/A/streams/S/msgs/2.blk"}
	for name, target := range links {
		must(t, os.Symlink(target, filepath.Join(dir, name)))
	}
	store := mustRead(t, dir, Options{Deep: true})
	wantPaths(t, "Unreadable", store.Unreadable, "A/streams/OUT", "A/streams/IN", "A/streams/S/msgs/2.blk")
	if len(store.Streams) != 1 || store.Bytes != before.Bytes || store.Deep.Blocks != 1 {
		t.Errorf("a link was followed: %+v", store)
	}
}

func TestReport(t *testing.T) {
	r := &reader{store: &Store{}}
	for path, err := range map[string]error{"ok": nil, "vanished": fs.ErrNotExist, "denied": fs.ErrPermission, "eio": syscall.EIO, "corrupt": errChecksum} {
		if err != nil {
			err = &fs.PathError{Op: "read", Path: "SECRET", Err: err}
		}
		r.report(path, err)
	}
	wantPaths(t, "Unreadable", r.store.Unreadable, "denied")
	wantPaths(t, "IOErrors", r.store.IOErrors, "eio")
	wantPaths(t, "Damaged", r.store.Damaged, "corrupt")
	if reason := r.store.IOErrors.Items[0].Reason; strings.Contains(reason, "SECRET") {
		t.Errorf("reason %q contains the path", reason)
	}
}

func TestReadCanceled(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := Read(ctx, storeWithBlocks(t, 1), Options{}); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want context.Canceled", err)
	}
}

func TestMaxRead(t *testing.T) {
	dir := storeWithBlocks(t, 50)
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		store := mustRead(t, dir, Options{Deep: true, MaxRead: 10 * minRecordSize})
		if elapsed := time.Since(start); store.Deep.Records != 50 || elapsed != 5*time.Second {
			t.Errorf("read %d records in %v, want 50 in 5s", store.Deep.Records, elapsed)
		}
	})
}

func TestLatencyMonitor(t *testing.T) {
	const ms = time.Millisecond
	for _, test := range []struct {
		first, then time.Duration
		slow        bool
	}{{ms, 50 * ms, true}, {ms, 10 * ms, false}, {20 * ms, 35 * ms, false}, {time.Microsecond, 50 * ms, false}} {
		var m latencyMonitor
		var got *Slowdown
		for i := range 2 * latencyWindow {
			got = m.observe([]time.Duration{test.first, test.then}[i/latencyWindow])
		}
		if (got != nil) != test.slow {
			t.Errorf("%v, then %v: got %+v", test.first, test.then, got)
		}
	}
}

func TestMemoryDoesNotGrowWithBlocks(t *testing.T) {
	heap := func() int64 {
		runtime.GC()
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	dir := storeWithBlocks(t, 5000)
	before := heap()
	store := mustRead(t, dir, Options{})
	if retained := heap() - before; retained > 64<<10 || store.Streams[0].Log.Blocks != 5000 {
		t.Errorf("%d bytes retained for %d blocks", retained, store.Streams[0].Log.Blocks)
	}
	runtime.KeepAlive(store)
}

func TestLargeFiles(t *testing.T) {
	const state, consumer = "A/streams/S/msgs/index.db", "A/streams/S/obs/C/o.dat"
	dir := storeWithBlocks(t, 1)
	writeFiles(t, dir, map[string]string{state: "", consumer: "", "A/streams/S/obs/C/meta.inf": "{}"})
	must(t, errors.Join(os.Truncate(filepath.Join(dir, state), 1<<40), os.Truncate(filepath.Join(dir, consumer), 1<<30)))
	wantPaths(t, "Unreadable", mustRead(t, dir, Options{}).Unreadable, state, consumer)

	must(t, os.Truncate(filepath.Join(dir, state), 16<<20))
	calls := 0
	if mustRead(t, dir, Options{Progress: func(int64, int64) { calls++ }}); calls < 256 {
		t.Errorf("%d progress calls while reading 16 MiB, want one per 64 KiB", calls)
	}
}

func TestAssetLimit(t *testing.T) {
	dir := t.TempDir()
	writeFiles(t, dir, map[string]string{"A/meta.inf": "{}", "A/msgs/1.blk": "", "A/obs/C/meta.inf": "{}", "A/obs/D/meta.inf": "{}"})
	r, d := openDir(t, dir)
	r.assets = maxAssets - 2
	if r.readStreams(d, "ACCOUNT"); len(r.store.Streams[0].Consumers) != 1 || r.store.Unreadable.Count != 1 {
		t.Errorf("got %+v, want one consumer read and one skipped", r.store)
	}
}

func TestKeyRewritten(t *testing.T) {
	dir := t.TempDir()
	writeFiles(t, dir, map[string]string{"A/streams/S/meta.inf": "x", "A/streams/S/meta.key": "k", "A/streams/S/msgs/1.blk": ""})
	for _, want := range []bool{false, true} {
		if got := mustRead(t, dir, Options{}).Streams[0].KeyRewritten; got != want {
			t.Errorf("KeyRewritten = %v, want %v", got, want)
		}
		must(t, os.Chtimes(filepath.Join(dir, "A/streams/S/meta.key"), time.Time{}, time.Now()))
	}
}

func TestMetaGroupMissing(t *testing.T) {
	for _, files := range []map[string]string{
		{"A/streams/S/meta.inf": `{"num_replicas":3}`},
		{"A/streams/S/meta.inf": "encrypted", "A/streams/S/meta.key": "k", "SYS/_js_/S-R3F-a/msgs/1.blk": ""},
	} {
		dir := t.TempDir()
		files["A/streams/S/msgs/1.blk"] = ""
		writeFiles(t, dir, files)
		wantPaths(t, "LostMeta", mustRead(t, dir, Options{}).LostMeta, "A/streams/S")
	}
}

func TestMatchGroups(t *testing.T) {
	dir := t.TempDir()
	writeFiles(t, dir, map[string]string{"SYS/_js_/file/meta.inf": "{}", "SYS/_js_/memory/meta.inf": "{}", "SYS/_js_/new/meta.inf": "{}", "A/streams/NOGROUP/meta.inf": "{}"})
	for complete, want := range map[bool][]string{true: {"A/streams/file", "A/streams/NOGROUP"}, false: nil} {
		r, d := openDir(t, dir)
		for name, blocks := range map[string]int64{"file": 1, "memory": 0, "new": 1, "deleted": 1} {
			asset := Asset{Account: "A", Stream: name}
			r.store.Groups = append(r.store.Groups, Group{Account: "SYS", Name: name, Asset: asset, Log: Log{Blocks: blocks}})
			r.assignments.assets[name] = asset
		}
		delete(r.assignments.assets, "new")
		for _, name := range []string{"NOGROUP", "DELETED"} {
			s := Stream{Account: "A", Name: name, Config: &Config{Replicas: 3}}
			r.store.Streams, r.assignments.configs[s.Asset()] = append(r.store.Streams, s), s.Config
		}
		if !complete {
			r.report("B", fs.ErrPermission)
		}
		r.matchGroups(d)
		wantPaths(t, "Damaged", r.store.Damaged, want...)
	}
}
