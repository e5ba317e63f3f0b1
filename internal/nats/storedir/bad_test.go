package storedir

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"testing/iotest"
	"time"
)

// plant writes files below a directory, with their directories.
func plant(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	for name, text := range files {
		path := filepath.Join(dir, filepath.FromSlash(name))
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if filepath.Base(path) == "meta.inf" {
			plantSum(t, filepath.Dir(path), text)
		}
	}
}

// plantSum writes the meta.sum of a stream.
func plantSum(t testing.TB, dir, meta string) {
	t.Helper()
	hash, err := newHash(filepath.Base(dir))
	if err == nil {
		hash.Write([]byte(meta))
		err = os.WriteFile(filepath.Join(dir, "meta.sum"), []byte(hex.EncodeToString(hash.Sum(nil))), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestFind(t *testing.T) {
	dir := t.TempDir()
	plant(t, dir, map[string]string{"pv/nats/jetstream/A/streams/S/meta.inf": "{}", "other/file": ""})
	store := filepath.Join(dir, "pv", "nats", "jetstream")
	if err := os.MkdirAll(filepath.Join(dir, "new", "jetstream"), 0o700); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{"pv/nats": store, "pv/nats/jetstream": store, "new": filepath.Join(dir, "new", "jetstream")} {
		if got, err := Find(filepath.Join(dir, name)); err != nil || got != want {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
	for name, meant := range map[string]string{"pv": store, "pv/nats/jetstream/A": store, "pv/nats/jetstream/A/streams/S": store, "other": "", "other/file": ""} {
		var not *NotStoreError
		if _, err := Find(filepath.Join(dir, name)); !errors.As(err, &not) || not.Meant != meant {
			t.Errorf("%s: %v", name, err)
		}
	}
	if _, err := Find(filepath.Join(dir, "missing")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("a directory that is missing: %v", err)
	}
}

// TestBad reads a store of garbage: all is told and nothing stops the reading.
func TestBad(t *testing.T) {
	dir := t.TempDir()
	plant(t, dir, map[string]string{
		"A/streams/GARBAGE/meta.inf":              "\x00not JSON",
		"A/streams/GARBAGE/msgs/index.db":         strings.Repeat("g", 100),
		"A/streams/GARBAGE/msgs/1.blk":            "short",
		"A/streams/SHORT/meta.inf":                `{"retention":"limits","num_replicas":3,"max_bytes":100000}`,
		"A/streams/SHORT/msgs/index.db":           "x",
		"A/streams/SHORT/msgs/7.blk.tmp":          "left",
		"A/streams/SHORT/obs/C/o.dat":             "\x16\x02\xff",
		"A/streams/SHORT/msgs/odd":                "",
		"A/streams/SHORT/msgs/thw.db":             "\x01\xff\xff\xff\xff\xff\xff\xff\xff\x00\x00\x00\x00\x00\x00\x00\x00\x02",
		"A/streams/SHORT/msgs/sched.db":           "\x02" + strings.Repeat("\x00", 16),
		"A/streams/SHORT/sources.db":              "\x01",
		"A/streams/SHORT/msgs/sources.db":         "",
		"A/streams/NOMETA/msgs/1.blk":             "",
		"A/streams/.GONE/msgs/1.blk":              "12345",
		"SYS/_js_/S-R3F-x/tav.idx":                "123",
		"SYS/_js_/S-R3F-x/peers.idx":              "\x00\x00\x00\x00\xff\xff\xff\xff",
		"SYS/_js_/S-R3F-x/snapshots/snap.1.5":     strings.Repeat("s", 64),
		"SYS/_js_/S-R3F-x/snapshots/snap.1.5.tmp": "left",
	})
	store := read(t, dir, Options{})
	for _, path := range []string{
		"A/streams/GARBAGE/meta.inf", "A/streams/GARBAGE/msgs/index.db", "A/streams/SHORT/msgs/index.db", "A/streams/SHORT/obs/C/o.dat",
		"A/streams/SHORT/msgs/thw.db", "A/streams/SHORT/msgs/sched.db", "A/streams/SHORT/sources.db",
		"SYS/_js_/S-R3F-x/tav.idx", "SYS/_js_/S-R3F-x/peers.idx", "SYS/_js_/S-R3F-x/snapshots/snap.1.5",
	} {
		requireItem(t, "unread", store.Unread, path)
	}
	for _, path := range []string{"A/streams/SHORT/msgs/7.blk.tmp", "A/streams/SHORT/msgs/odd", "A/streams/SHORT/msgs/sources.db", "A/streams/NOMETA", "A/streams/.GONE", "SYS/_js_/S-R3F-x/snapshots/snap.1.5.tmp"} {
		requireItem(t, "leftovers", store.Leftovers, path)
	}
	if len(store.Streams) != 3 || len(store.Groups) != 1 || store.Groups[0].Snapshot == nil || store.Groups[0].Snapshot.Intact {
		t.Errorf("streams %+v, groups %+v", store.Streams, store.Groups)
	}
	if only := read(t, dir, Options{Account: "A", Stream: "S*"}); len(only.Streams) != 1 || len(only.Groups) != 0 {
		t.Errorf("what was not asked for: %+v", only)
	}
}

func requireItem(t *testing.T, what string, list List, path string) {
	t.Helper()
	for _, item := range list.Items {
		if item.Path == path && item.Why != "" {
			return
		}
	}
	t.Errorf("%s has no %s: %+v", what, path, list.Items)
}

// TestLinks: a link in a store is told and not followed, wherever it leads.
func TestLinks(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("links need a privilege on Windows")
	}
	dir, outside := t.TempDir(), t.TempDir()
	plant(t, dir, map[string]string{"A/streams/S/meta.inf": "{}", "A/streams/S/msgs/1.blk": "1234"})
	plant(t, outside, map[string]string{"meta.inf": "{}", "msgs/1.blk": strings.Repeat("x", 1000)})
	for name, target := range map[string]string{"A/streams/OUT": outside, "A/streams/IN": "S", "A/streams/S/msgs/2.blk": filepath.Join(outside, "msgs", "1.blk")} {
		if err := os.Symlink(target, filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	store := read(t, dir, Options{})
	for _, path := range []string{"A/streams/OUT", "A/streams/IN", "A/streams/S/msgs/2.blk"} {
		requireItem(t, "unread", store.Unread, path)
	}
	for _, item := range store.Unread.Items {
		if want := "a link to " + map[string]string{"A/streams/OUT": outside, "A/streams/IN": "S", "A/streams/S/msgs/2.blk": filepath.Join(outside, "msgs", "1.blk")}[item.Path] + ", "; !strings.HasPrefix(item.Why, want) {
			t.Errorf("%s is told as %q", item.Path, item.Why)
		}
	}
	if len(store.Streams) != 1 || store.Bytes != 6+2*hashLength || store.Streams[0].Log.Blocks != 1 {
		t.Errorf("a link was followed: %+v", store)
	}
}

// TestNewer: a state file of a later format is told as such.
func TestNewer(t *testing.T) {
	body := append([]byte{stateMagic, stateMaxVersion + 1}, make([]byte, 40)...)
	hash, err := newHash("S")
	if err != nil {
		t.Fatal(err)
	}
	hash.Write(body)
	data := hash.Sum(body)
	if s, err := readState(bytes.NewReader(data), int64(len(data)), "S", false, func(held) bool { return false }); !errors.Is(err, errNewer) || !s.Intact || s.Version != 5 {
		t.Errorf("%+v, %v", s, err)
	}
}

// versions is a state file as the servers of each version write it: a stream of one
// subject with two messages in one block, and one in the middle deleted.
func versions(version byte) []byte {
	u, v := binary.AppendUvarint, binary.AppendVarint
	b := []byte{stateMagic, version}
	b = v(u(u(u(b, 2), 90), 1), 1e18)           // messages, bytes, first, its time
	b = v(u(b, 3), 1e18+5)                      // last, its time
	b = append(u(u(b, 1), 3), "a.b"...)         // one subject
	b = u(u(u(b, 2), 1), 1)                     // its messages, blocks
	b = u(b, 1)                                 // one block
	b = v(u(v(u(u(u(b, 1), 120), 1), 0), 3), 5) // index, bytes, first, last
	b = u(b, 1)                                 // deleted
	if version >= 2 {
		b = u(b, 0)
	}
	if version >= 3 {
		b = u(b, 0)
	}
	words, set := 32, byte(2)
	if version == 1 {
		words, set = 64, 1
	}
	b = append(b, 22, set)
	b = binary.LittleEndian.AppendUint32(b, 1)
	b = binary.LittleEndian.AppendUint32(b, 1)
	b = append(b, make([]byte, 8+8*words+2)...)
	b = append(u(b, 1), "checksum"...)
	hash, err := newHash("S")
	if err != nil {
		return nil
	}
	hash.Write(b)
	return hash.Sum(b)
}

func TestVersions(t *testing.T) {
	for version := byte(1); version <= stateMaxVersion; version++ {
		data := versions(version)
		s, err := readState(bytes.NewReader(data), int64(len(data)), "S", false, func(held) bool { return false })
		if err != nil || s.Msgs != 2 || s.First != 1 || s.Last != 3 || s.Deleted != 1 || s.Subjects != 1 || s.Blocks != 1 || s.lastBlock != 1 || string(s.checksum[:]) != "checksum" {
			t.Errorf("version %d: %+v, %v", version, s, err)
		}
		for cut := range data {
			if s, err := readState(bytes.NewReader(data[:cut]), int64(cut), "S", false, func(held) bool { return false }); err == nil || s.Known {
				t.Errorf("version %d cut to %d bytes is taken", version, cut)
			}
		}
	}
}

func FuzzState(f *testing.F) {
	for version := byte(1); version <= stateMaxVersion; version++ {
		f.Add(versions(version))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		s, err := readState(bytes.NewReader(data), int64(len(data)), "S", false, func(held) bool { return false })
		if s.Known && (err != nil || !s.Intact) {
			t.Errorf("%+v, %v", s, err)
		}
		// The same behind a hash that is right, so that the fields are reached.
		hash, _ := newHash("S")
		hash.Write(data)
		whole := hash.Sum(bytes.Clone(data))
		if s, err := readState(bytes.NewReader(whole), int64(len(whole)), "S", false, func(held) bool { return false }); err == nil && (s.Subjects > uint64(len(whole)) || s.Blocks > uint64(len(whole))) {
			t.Errorf("%+v", s)
		}
	})
}

func FuzzConsumer(f *testing.F) {
	f.Add([]byte("\x16\x02\x01\x01\x06\x06\x01\x02\x00\x00\x00\x00"))
	f.Add([]byte("\x16\x01\x01\x01\x06\x06\x00\x00"))
	f.Fuzz(func(t *testing.T, data []byte) {
		s, err := parseConsumer(data)
		if (s == nil) == (err == nil) {
			t.Errorf("%+v, %v", s, err)
		}
		if s != nil && s.Pending+s.Redelivered > uint64(len(data)) {
			t.Errorf("more entries than bytes: %+v", s)
		}
	})
}

func FuzzRaftFiles(f *testing.F) {
	f.Add([]byte("\x01\x00\x00\x00\x00\x00\x00\x006DVFpukC"))
	f.Add(make([]byte, 64))
	f.Fuzz(func(t *testing.T, data []byte) {
		if _, voted, err := parseVote(data); err == nil && voted != "" && len(voted) != 8 {
			t.Errorf("a peer %q", voted)
		}
		if n, err := parsePeers(data); err == nil && n*8 > len(data) {
			t.Errorf("%d peers in %d bytes", n, len(data))
		}
		if s, err := readSnapshot(bytes.NewReader(data), int64(len(data)), "G"); err == nil && !s.Intact {
			t.Errorf("%+v", s)
		}
		a := assignments{map[string]*Config{}, map[string]string{}}
		a.add(data)
		if term, index, ok := snapshotName("snap." + string(data)); ok && term+index == 0 && !bytes.Contains(data, []byte("0")) {
			t.Errorf("%q is %d and %d", data, term, index)
		}
	})
}

func FuzzIndex(f *testing.F) {
	head := func(n byte) []byte { return []byte{1, n, 0, 0, 0, 0, 0, 0, 0, 9, 0, 0, 0, 0, 0, 0, 0} }
	f.Add(append(head(1), 4, 2), 0)
	f.Add(append(head(1), 1, 0, 's', 4, 2), 1)
	f.Add(append(head(1), 1, 's', 4, 1, 'i'), 2)
	f.Fuzz(func(t *testing.T, data []byte, kind int) {
		x, err := readIndex(bytes.NewReader(data), int64(len(data)), indexKind(kind&3%3))
		if (x == nil) == (err == nil) {
			t.Errorf("%+v, %v", x, err)
		}
		if x != nil && x.Count > uint64(len(data)) {
			t.Errorf("more entries than bytes: %+v", x)
		}
	})
}

func FuzzBlock(f *testing.F) {
	f.Add(make([]byte, 64))
	f.Add([]byte("cmp\x01\x20\xff\x06\x00\x00S2sTwO12345678"))
	f.Add([]byte("\x1e\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x0012345678"))
	f.Fuzz(func(t *testing.T, data []byte) {
		records := 0
		var in contents
		found, err := checkBlock(bytes.NewReader(data), int64(len(data)), "S-1", func(r record) bool {
			records++
			in.add(r)
			return true
		})
		if err != nil {
			t.Error(err)
		}
		count := newCounter(nil, time.Time{})
		count.block(in)
		if n := count.result(nil); n.Msgs > uint64(records) || n.Msgs > 0 && n.Last < n.First {
			t.Errorf("%d records are %+v", records, n)
		}
		if found == nil && records == 0 && len(data) > 0 && !bytes.HasPrefix(data, []byte("cmp\x01")) {
			t.Errorf("%d bytes without a record are taken", len(data))
		}
	})
}

// TestVanishing: files that a live server removes while they are read are no error.
func TestVanishing(t *testing.T) {
	for moment, listed := range map[int64]int64{1024: 0, 3000: 3000} { // in the midst of the directory, which is listed again; after that
		dir, calls := many(t, 3000), 0
		store, err := Read(t.Context(), dir, Options{Deep: true, Progress: func(files, _ int64) {
			if files < moment {
				return
			}
			if calls++; calls != 10 {
				return
			}
			blocks, _ := filepath.Glob(filepath.Join(dir, "A", "streams", "S", "msgs", "*")) // the pattern is right
			for _, block := range blocks {
				if err := os.Remove(block); err != nil {
					t.Error(err)
				}
			}
		}})
		if err != nil {
			t.Fatal(err)
		}
		if store.Unread.Count != 0 {
			t.Errorf("what has vanished is told as unread: %+v", store.Unread.Items[0])
		}
		if l := store.Streams[0].Log; l.Blocks != listed || store.Deep.Blocks > 10 {
			t.Errorf("they vanish after %d files: %d blocks are listed, and %d read", moment, l.Blocks, store.Deep.Blocks)
		}
	}
}

// TestReadFails: a read that fails is no damage, whichever of a block's reads it is.
func TestReadFails(t *testing.T) {
	for name, in := range map[string]io.Reader{
		"the first": iotest.ErrReader(errSlow), "the second": io.MultiReader(strings.NewReader(strings.Repeat("x", 10)), iotest.ErrReader(errSlow)),
	} {
		found, err := checkBlock(in, 1<<20, "S-1", func(record) bool { return true })
		if found != nil || !errors.Is(err, errSlow) {
			t.Errorf("%s: damage %+v, error %v", name, found, err)
		}
	}
}

// TestLostBlocks: an empty block is a loss unless it is the last one, and a key is new
// that is later than what it opens.
func TestLostBlocks(t *testing.T) {
	dir := t.TempDir()
	plant(t, dir, map[string]string{
		"A/streams/NEW/meta.inf": "{}", "A/streams/NEW/meta.key": "k", "A/streams/NEW/msgs/1.blk": "",
		"A/streams/OLD/meta.inf": "{}", "A/streams/OLD/meta.key": "k", "A/streams/OLD/msgs/1.blk": "", "A/streams/OLD/msgs/2.blk": "x",
	})
	ago := time.Now().Add(-time.Minute)
	if err := os.Chtimes(filepath.Join(dir, "A/streams/OLD/meta.inf"), ago, ago); err != nil {
		t.Fatal(err)
	}
	store, err := Read(t.Context(), dir, Options{})
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range store.Streams {
		if old := s.Name == "OLD"; (s.Log.Empty == 1) != old || s.KeyRewritten != old {
			t.Errorf("%s: %d empty blocks, key written anew: %v", s.Name, s.Log.Empty, s.KeyRewritten)
		}
	}
}

// TestHalfAReplica: a stream of a cluster is not whole without Raft's state, nor that without the stream.
func TestHalfAReplica(t *testing.T) {
	dir := t.TempDir()
	plant(t, dir, map[string]string{"A/streams/S/meta.inf": `{"num_replicas":3}`})
	requireItem(t, "unread", read(t, dir, Options{}).Unread, MetaGroupPath)

	dir = t.TempDir()
	plant(t, dir, map[string]string{"A/streams/S/meta.inf": "encrypted", "A/streams/S/meta.key": "k", "SYS/_js_/S-R3F-a/msgs/1.blk": ""})
	requireItem(t, "unread", read(t, dir, Options{}).Unread, MetaGroupPath)

	groups := []Group{{Account: "SYS", Name: "S-R3F-a", Kind: "stream", Log: Log{Blocks: 1}}, {Name: "S-R3M-b", Kind: "stream"}, {Name: "S-R3F-old", Kind: "stream", Asset: "A > OLD", Log: Log{Blocks: 1}}}
	w := &walk{store: &Store{Groups: groups}, known: assignments{assets: map[string]string{"S-R3F-a": "A > S", "S-R3M-b": "A > MEMORY"}}}
	w.assign()
	if requireItem(t, "unread", w.store.Unread, "SYS/_js_/S-R3F-a"); w.store.Unread.Count != 1 {
		t.Errorf("%+v", w.store.Unread)
	}

	w.store = &Store{Groups: groups, Streams: []Stream{{Name: "T", Config: &Config{Replicas: 3}}}}
	w.unread("A/streams/S", os.ErrPermission)
	if w.assign(); w.store.Unread.Count != 1 {
		t.Errorf("what could not be read is missed: %+v", w.store.Unread)
	}
}

// TestGoneByThemselves: a block that a server may remove without a write is not missed.
func TestGoneByThemselves(t *testing.T) {
	now := time.Now()
	for name, test := range map[string]struct {
		block held
		log   Log
		of    store
		must  bool
	}{
		"young":            {held{msgs: 9, first: now}, Log{}, store{config: &Config{MaxAge: time.Hour}}, true},
		"over max_age":     {held{msgs: 9, first: now.Add(-2 * time.Hour)}, Log{}, store{config: &Config{MaxAge: time.Hour}}, false},
		"one message":      {held{msgs: 1}, Log{}, store{config: &Config{}}, false},
		"TTLs":             {held{msgs: 9}, Log{Expiries: &Index{}}, store{config: &Config{}}, false},
		"limits are newer": {held{msgs: 9}, Log{}, store{config: &Config{}, configured: now.Add(time.Minute)}, false},
	} {
		if got := test.of.keeps(test.block, &test.log, now); got != test.must {
			t.Errorf("%s: %v", name, got)
		}
	}
}

// TestLostOrAbsent: a block of a state file is lost only where the server cannot have removed it.
func TestLostOrAbsent(t *testing.T) {
	for name, test := range map[string]struct {
		config       Config
		last         string // what 2.blk holds; it is gone if empty
		lost, absent int64
	}{
		"one replica":              {Config{}, "....checksum", 1, 0},
		"three":                    {Config{Replicas: 3}, "....checksum", 0, 1},
		"written later":            {Config{Persist: "async"}, "....checksum", 0, 1},
		"a lower limit":            {Config{MaxMsgs: 5}, "....checksum", 0, 1},
		"three, and the last one":  {Config{Replicas: 3}, "", 1, 0},
		"all expired":              {Config{MaxAge: time.Hour}, "", 0, 0},
		"expired, and begun again": {Config{MaxAge: time.Hour}, "...", 0, 0},
	} {
		dir, s := t.TempDir(), State{Known: true, Msgs: 9, lastBlock: 2, last: held{bytes: 12}, checksum: [8]byte([]byte("checksum"))}
		if test.config.MaxAge == 0 {
			s.Lost = 1
		}
		if test.last != "" {
			plant(t, dir, map[string]string{"2.blk": test.last})
		}
		root, err := os.OpenRoot(dir)
		if err != nil {
			t.Fatal(err)
		}
		d := folder{root: root}
		(&walk{ctx: t.Context(), store: &Store{}}).outdated(d, &Log{Blocks: 1}, &s, store{config: &test.config}, false)
		if d.close(); s.Lost != test.lost || s.Absent != test.absent || s.Outdated == "" {
			t.Errorf("%s: %+v", name, s)
		}
	}
}
