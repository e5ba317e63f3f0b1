package store

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/minio/highwayhash"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"storebench/internal/nats/storedir"
	"storebench/results"
)

// served runs a server on a directory, and stops it after some work.
func served(t *testing.T, dir, key string, work func(nats.JetStreamContext) error) {
	t.Helper()
	s, err := server.NewServer(&server.Options{DontListen: true, JetStream: true, StoreDir: dir, JetStreamKey: key, NoSigs: true, NoLog: true})
	if err != nil {
		t.Fatal(err)
	}
	s.Start()
	defer func() { s.Shutdown(); s.WaitForShutdown() }()
	if !s.ReadyForConnections(time.Minute) {
		t.Fatal("the server does not start")
	}
	nc, err := nats.Connect("", nats.InProcessServer(s))
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	js, err := nc.JetStream(nats.MaxWait(time.Minute))
	if err == nil {
		err = work(js)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// threeBlocks makes the stream S, a consumer C that has read it, and one that waits for a later message. Z is S, compressed.
func threeBlocks(js nats.JetStreamContext) error {
	_, err := js.AddStream(&nats.StreamConfig{Name: "S", MaxBytes: 120_000})
	if err == nil {
		_, err = js.AddStream(&nats.StreamConfig{Name: "Z", MaxBytes: 120_000, Compression: nats.S2Compression})
	}
	for i := 0; i < 160 && err == nil; i++ {
		_, err = js.Publish([]string{"Z", "S"}[i/80], []byte(strings.Repeat("x", 969))) // records of 1,000 bytes
	}
	_, later := js.AddConsumer("S", &nats.ConsumerConfig{Durable: "LATER", DeliverPolicy: nats.DeliverByStartSequencePolicy, OptStartSeq: 5000})
	sub, made := js.PullSubscribe("S", "C")
	if err = errors.Join(err, later, made); err == nil {
		_, err = sub.Fetch(80)
	}
	return err
}

// unusual makes ONE, with a message in each block, and P, which has lost its first message to a limit that made its blocks smaller.
func unusual(js nats.JetStreamContext) error {
	_, err := js.AddStream(&nats.StreamConfig{Name: "ONE", MaxBytes: 120_000})
	_, other := js.AddStream(&nats.StreamConfig{Name: "P", MaxMsgSize: 30_000})
	err = errors.Join(err, other)
	for i := 0; i < 6 && err == nil; i++ {
		_, err = js.Publish([]string{"ONE", "P"}[i/3], make([]byte, 30_000))
	}
	_, other = js.UpdateStream(&nats.StreamConfig{Name: "P", MaxMsgSize: 30_000, MaxBytes: 70_000})
	return errors.Join(err, other)
}

// TestHarmedStores: what is done to the files of a real store is found, and is never good news.
func TestHarmedStores(t *testing.T) {
	made := map[bool]string{false: t.TempDir(), true: t.TempDir()}
	served(t, made[false], "", func(js nats.JetStreamContext) error { return errors.Join(threeBlocks(js), unusual(js)) })
	served(t, made[true], "the key of a test", threeBlocks)
	cut := func(size int64) func(string) error { return func(path string) error { return os.Truncate(path, size) } }
	change := func(to func([]byte) []byte) func(string) error {
		return func(path string) error {
			data, err := os.ReadFile(path)
			return errors.Join(err, os.WriteFile(path, to(data), 0o600))
		}
	}
	turn := change(func(b []byte) []byte { b[len(b)/2] ^= 1; return b })
	forget := func(path string) error {
		return errors.Join(os.Remove(path), os.Chtimes(filepath.Join(path, "../meta.inf"), time.Time{}, time.Now().Add(-time.Minute)))
	}
	nothing := func(string) error { return nil }
	for _, test := range []struct {
		name, file      string
		harm            func(string) error
		encrypted, deep bool
		want            string
		status          results.Status
	}{
		{name: "healthy", harm: nothing, deep: true, status: results.Pass},
		{name: "healthy, encrypted", harm: nothing, encrypted: true, status: results.Pass},
		{name: "the first block is gone", file: "msgs/1.blk", harm: os.Remove, want: "messages-gone", status: results.Fail},
		{name: "a middle block is gone", file: "msgs/2.blk", harm: os.Remove, want: "messages-gone", status: results.Fail},
		{name: "a middle block is cut", file: "msgs/2.blk", harm: cut(5000), want: "messages-gone", status: results.Fail},
		{name: "the last block is cut", file: "msgs/3.blk", harm: cut(5000), want: "messages-gone", status: results.Fail},
		{name: "the last block is zeros", file: "msgs/3.blk", harm: change(func(b []byte) []byte { clear(b); return b }), want: "messages-gone", status: results.Fail},
		{name: "the last block is damaged within", file: "msgs/3.blk", harm: turn, deep: true, want: "block-damaged", status: results.Fail},
		{name: "all blocks are gone, and a consumer tells", file: "msgs", harm: os.RemoveAll, want: "messages-gone", status: results.Fail},
		{name: "the same without a consumer", file: "../Z/msgs", harm: os.RemoveAll, want: "meta-damaged", status: results.Fail},
		{name: "a kill in the middle of a purge", file: "../Z/msgs", harm: func(dir string) error {
			return os.Rename(dir, filepath.Join(dir, "../__msgs__"))
		}, want: "purge-then-kill", status: results.Warn},
		{name: "Raft's log is gone", file: "../../_js_/S-R3F-A", harm: func(dir string) error {
			return errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(filepath.Join(dir, "meta.inf"), []byte("{}"), 0o600))
		}, want: "file-damaged", status: results.Warn},
		{name: "Raft's snapshot is gone", file: "../..", harm: func(account string) error { // P has the files of a log that was compacted
			return errors.Join(os.Mkdir(filepath.Join(account, "_js_"), 0o700), os.Rename(filepath.Join(account, "streams/P"), filepath.Join(account, "_js_/P")))
		}, want: "file-damaged", status: results.Warn},
		{name: "Raft's log is cut", file: "../..", harm: func(account string) error {
			group := filepath.Join(account, "_js_/ONE")
			return errors.Join(os.Mkdir(filepath.Dir(group), 0o700), os.Rename(filepath.Join(account, "streams/ONE"), group), os.Truncate(filepath.Join(group, "msgs/3.blk"), 500))
		}, want: "file-damaged", status: results.Warn},
		{name: "a block is too small for a record after a kill", file: "msgs/2.blk", harm: func(path string) error {
			return errors.Join(os.Truncate(path, 5), os.Remove(filepath.Join(path, "../index.db")))
		}, want: "messages-gone", status: results.Fail},
		{name: "a block of one message is gone", file: "../ONE/msgs/2.blk", harm: os.Remove, want: "block-gap", status: results.Warn},
		{name: "a leaf node's peers", file: "../../../peers.idx", harm: func(path string) error { return os.WriteFile(path, make([]byte, 10), 0o600) }, status: results.Pass},
		{name: "a middle block is gone after a kill", file: "msgs", harm: func(dir string) error {
			return errors.Join(os.Remove(filepath.Join(dir, "2.blk")), os.Remove(filepath.Join(dir, "index.db")))
		}, want: "block-gap", status: results.Warn},
		{name: "meta.inf is cut", file: "meta.inf", harm: cut(20), want: "meta-damaged", status: results.Fail},
		{name: "meta.inf was edited", file: "meta.inf", harm: change(func(b []byte) []byte { return append(b, '\n') }), want: "meta-damaged", status: results.Fail},
		{name: "a change of meta.inf is staged", file: "meta.inf", harm: func(path string) error {
			return errors.Join(os.Rename(path, path+".new"), os.WriteFile(path, []byte("{}"), 0o600))
		}, want: "staged-change-not-finished", status: results.Warn},
		{name: "a consumer's meta.inf was edited", file: "obs/C/meta.inf", harm: change(func(b []byte) []byte { return append(b, '\n') }), want: "consumer-checksum-refused", status: results.Warn},
		{name: "a kill left a compressed stream an empty block", file: "../Z/msgs/4.blk", harm: func(path string) error {
			return os.WriteFile(path, nil, 0o600)
		}, want: "compressed-block-appended-to", status: results.Warn},
		{name: "meta.inf is gone", file: "meta.inf", harm: os.Remove, want: "meta-damaged", status: results.Fail},
		{name: "meta.sum is gone", file: "meta.sum", harm: os.Remove, want: "meta-damaged", status: results.Fail},
		{name: "a consumer's meta.inf is cut", file: "obs/C/meta.inf", harm: cut(20), want: "meta-damaged", status: results.Fail},
		{name: "the same, encrypted", file: "obs/C/meta.inf", harm: cut(20), encrypted: true, want: "meta-damaged", status: results.Fail},
		{name: "a block's key is gone", file: "msgs/2.key", harm: os.Remove, encrypted: true, want: "meta-damaged", status: results.Fail},
		{name: "a block's key is empty", file: "msgs/2.key", harm: cut(0), encrypted: true, want: "meta-damaged", status: results.Fail},
		{name: "a block is from before the key", file: "msgs/2.blk", encrypted: true, harm: func(path string) error {
			data, err := os.ReadFile(filepath.Join(made[false], "jetstream/$G/streams/S/msgs/2.blk"))
			return errors.Join(err, os.WriteFile(path, data, 0o600), os.Remove(strings.TrimSuffix(path, "blk")+"key"))
		}, status: results.Pass},
		{name: "the blocks are behind a link", file: "msgs", harm: func(dir string) error {
			return errors.Join(os.RemoveAll(dir), os.Symlink("elsewhere", dir))
		}, want: "not-read", status: results.Inconclusive},
		{name: "a consumer's state is empty", file: "obs/C/o.dat", harm: cut(0), want: "file-damaged", status: results.Warn},
		{name: "a consumer's state is gone", file: "obs/C/o.dat", harm: forget, want: "file-damaged", status: results.Warn},
		{name: "the same, encrypted", file: "obs/C/o.dat", harm: forget, encrypted: true, want: "file-damaged", status: results.Warn},
		{name: "a consumer is being made", file: "obs/C/o.dat", harm: func(path string) error {
			later := time.Now().Add(time.Hour)
			return errors.Join(os.Remove(path), os.Chtimes(filepath.Join(path, "../meta.inf"), later, later))
		}, status: results.Pass},
		{name: "a compressed block is cut", file: "../Z/msgs/1.blk", harm: change(func(b []byte) []byte { return b[:len(b)-20] }), want: "messages-gone", status: results.Fail},
		{name: "the same after a kill", file: "../Z/msgs/1.blk", harm: func(path string) error {
			return errors.Join(change(func(b []byte) []byte { return b[:len(b)-20] })(path), os.Remove(filepath.Join(path, "../index.db")))
		}, want: "messages-gone", status: results.Fail},
		{name: "a compressed stream after a kill", file: "../Z/msgs/index.db", harm: os.Remove, status: results.Pass},
		{name: "a compressed block is zeros", file: "../Z/msgs/1.blk", harm: change(func(b []byte) []byte { clear(b); return b }), want: "messages-gone", status: results.Fail},
		{name: "a stop left Raft's old log", file: "../../_js_/S-R3F-A/__msgs__", harm: func(dir string) error { return os.MkdirAll(dir, 0o700) }, status: results.Pass},
		{name: "the state file is nonsense with a checksum", file: "msgs/index.db", harm: change(func([]byte) []byte {
			key, body := sha256.Sum256([]byte("S")), make([]byte, 40)
			return binary.LittleEndian.AppendUint64(body, highwayhash.Sum64(body, key[:]))
		}), want: "state-damaged", status: results.Warn},
		{name: "the state file is damaged", file: "msgs/index.db", harm: turn, want: "state-damaged", status: results.Warn},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			stream := filepath.Join(dir, "$G", "streams", "S")
			long := time.Now().Add(-time.Minute) // a copy keeps no times
			err := errors.Join(os.CopyFS(dir, os.DirFS(filepath.Join(made[test.encrypted], "jetstream"))), os.Chtimes(filepath.Join(stream, "meta.inf"), long, long))
			_ = os.Chtimes(filepath.Join(stream, "meta.key"), long, long) // if there is one
			if err = errors.Join(err, test.harm(filepath.Join(stream, test.file))); err != nil {
				t.Fatal(err)
			}
			store, err := storedir.Read(t.Context(), dir, storedir.Options{Deep: test.deep})
			if err != nil {
				t.Fatal(err)
			}
			i := Inspect(store, Volume{})
			if i.AddDefects(); i.Status != test.status || test.want != "" && i.Findings[0].Name != test.want {
				t.Errorf("want %s, %s:\n%s", test.want, test.status, strings.Join(i.Page().Lines.Text(), "\n"))
			}
		})
	}
}

// TestLostBesideTombstones: without a state file, deletes near a missing block do not tell that it went by deletes.
func TestLostBesideTombstones(t *testing.T) {
	for name, test := range map[string]struct {
		messages, size int
		purged         func(seq int) bool
		emptyLast      bool
	}{
		"its neighbours were purged":     {80, 969, func(seq int) bool { return seq%3 != 1 }, false}, // 32 to a block
		"it had one message":             {3, 30_000, func(int) bool { return false }, false},
		"a kill left the next one empty": {65, 969, func(int) bool { return false }, true},
	} {
		dir := t.TempDir()
		served(t, dir, "", func(js nats.JetStreamContext) error {
			_, err := js.AddStream(&nats.StreamConfig{Name: "S", Subjects: []string{"0", "1"}, MaxBytes: 120_000})
			for seq := 1; seq <= test.messages && err == nil; seq++ {
				_, err = js.Publish(map[bool]string{true: "1", false: "0"}[test.purged(seq)], make([]byte, test.size))
			}
			return errors.Join(err, js.PurgeStream("S", &nats.StreamPurgeRequest{Subject: "1"}))
		})
		msgs := filepath.Join(dir, "jetstream/$G/streams/S/msgs")
		err := errors.Join(os.Remove(filepath.Join(msgs, "2.blk")), os.Remove(filepath.Join(msgs, "index.db")))
		if test.emptyLast {
			err = errors.Join(err, os.Truncate(filepath.Join(msgs, "3.blk"), 0))
		}
		store, unread := storedir.Read(t.Context(), filepath.Join(dir, "jetstream"), storedir.Options{Deep: true})
		if err = errors.Join(err, unread); err != nil {
			t.Fatal(err)
		}
		if i := Inspect(store, Volume{}); i.Status != results.Warn {
			t.Errorf("%s:\n%s", name, strings.Join(i.Page().Lines.Text(), "\n"))
		}
	}
}

// TestNoProofOfLoss: a replica that may only be behind, or have deleted, is a warning.
func TestNoProofOfLoss(t *testing.T) {
	for name, state := range map[string]storedir.State{
		"behind its snapshot": {Intact: true, Known: true, Last: 80},
		"a block is absent":   {Intact: true, Known: true, Last: 3000, Outdated: "blocks are missing", Absent: 1},
	} {
		i := Inspect(&storedir.Store{
			ReadAt:  time.Now(),
			Streams: []storedir.Stream{{Name: "S", Group: "G", Log: storedir.Log{State: &state}}},
			Groups:  []storedir.Group{{Name: "G", Snapshot: &storedir.Snapshot{Intact: true, Stream: &storedir.SnapshotState{Last: 3000}}}},
		}, Volume{})
		if i.Status != results.Warn || i.Findings[0].Name != "block-gap" {
			t.Errorf("%s:\n%s", name, strings.Join(i.Page().Lines.Text(), "\n"))
		}
	}
}

// TestNoMetaGroup: a start may delete every stream, so it is no warning among others.
func TestNoMetaGroup(t *testing.T) {
	store := &storedir.Store{Groups: []storedir.Group{{Name: "_meta_", Snapshot: &storedir.Snapshot{}}}}
	if i := Inspect(store, Volume{}); i.Status != results.Fail || len(i.Findings) != 1 || i.Findings[0].Name != "meta-snapshot-lost" {
		t.Errorf("a damaged snapshot: %+v", i.Findings)
	}
	store = &storedir.Store{}
	store.Unread.Items = []storedir.Item{{Path: storedir.MetaGroupPath, Damaged: true}}
	i := Inspect(store, Volume{})
	if text := strings.Join(i.Page().Lines.Text(), "\n"); i.Status != results.Fail || len(i.Findings) != 1 || !strings.Contains(text, "start no server yet") || !strings.Contains(text, "in no cluster") {
		t.Errorf("%s, %d findings:\n%s", i.Status, len(i.Findings), text)
	}
}

// TestRaftLogs: the first record tells what a state file cannot that is older than the log. A stream has the files of a Raft log.
func TestRaftLogs(t *testing.T) {
	for name, test := range map[string]struct {
		group        string
		before, then []int // sizes of entries up to the state file, and behind it
		want         string
	}{
		"a snapshot is gone after a kill":          {"S-R3F-A", []int{9, purge}, []int{9}, "file-damaged"},
		"that of the meta group":                   {"_meta_", []int{9, purge}, []int{9}, "meta-snapshot-lost"},
		"the state file is older than the purge":   {"_meta_", []int{9, 9}, []int{purge, 9}, "meta-snapshot-lost"},
		"a reset left the state file":              {"_meta_", []int{9, purge, 900}, []int{reset, 9}, ""},
		"the same, and it knows a longer 1.blk":    {"_meta_", []int{900}, []int{reset, 9}, ""},
		"a log without a snapshot is written into": {"_meta_", []int{9}, []int{9}, ""},
	} {
		dir := t.TempDir()
		account := filepath.Join(dir, "jetstream", "$G")
		state := filepath.Join(account, "streams", test.group, "msgs", "index.db")
		served(t, dir, "", entries(test.group, test.before))
		old, err := os.ReadFile(state)
		served(t, dir, "", entries(test.group, test.then))
		if err = errors.Join(err, os.WriteFile(state, old, 0o600), os.Rename(filepath.Join(account, "streams"), filepath.Join(account, "_js_"))); err != nil {
			t.Fatal(err)
		}
		store, err := storedir.Read(t.Context(), filepath.Dir(account), storedir.Options{})
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		for _, f := range Inspect(store, Volume{}).Findings {
			got += f.Name
		}
		if got != test.want {
			t.Errorf("%s: %q, want %q", name, got, test.want)
		}
	}
}

// TestEncryptedRaftLog: the number of its first block tells of a snapshot; where that does not, it is not known.
func TestEncryptedRaftLog(t *testing.T) {
	for want, sizes := range map[string][]int{"is damaged or missing": {9, purge, 9}, "does not tell whether it had one": {9, purge, reset, 9}} {
		dir := t.TempDir()
		served(t, dir, "the key of a test", entries("_meta_", sizes))
		account := filepath.Join(dir, "jetstream", "$G")
		err := os.Rename(filepath.Join(account, "streams"), filepath.Join(account, "_js_"))
		served(t, dir, "the key of a test", entries("S", []int{9}))
		store, unread := storedir.Read(t.Context(), filepath.Dir(account), storedir.Options{})
		if err = errors.Join(err, unread); err != nil {
			t.Fatal(err)
		}
		if got := Inspect(store, Volume{}).Page().Lines[0].Value; !strings.Contains(got, want) {
			t.Errorf("%v: %s", sizes, got)
		}
	}
}

// TestDefectsByVersion: settings count for a version that has the defect, and good news asks for one that is not known.
func TestDefectsByVersion(t *testing.T) {
	numbered, cut, killed, unused := t.TempDir(), t.TempDir(), t.TempDir(), t.TempDir()
	served(t, numbered, "", func(js nats.JetStreamContext) error {
		_, err := js.AddStream(&nats.StreamConfig{Name: "S", FirstSeq: 1000})
		_, unsent := js.Publish("S", nil)
		return errors.Join(err, unsent)
	})
	served(t, cut, "the key of a test", entries("S", []int{9}))
	served(t, killed, "the key of a test", entries("S", []int{9}))
	served(t, unused, "", entries("S", nil)) // it has an empty block, and no sequence to lose
	const msgs = "jetstream/$G/streams/S/msgs"
	if err := errors.Join(os.Truncate(filepath.Join(cut, msgs, "1.key"), 9), os.Remove(filepath.Join(killed, msgs, "index.db"))); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct{ dir, version, want string }{
		{numbered, "2.10.25", "custom-first-sequence-purged"}, {numbered, "2.10.28", ""}, {numbered, "", ""},
		{killed, "2.10.29", "encrypted-meta-key-reset"}, {killed, "2.12.4", ""}, {unused, "2.10.29", ""},
		{cut, "2.14.3", "meta-damaged block-key-truncated"}, {cut, "2.14.4", "meta-damaged"},
	} {
		store, err := storedir.Read(t.Context(), filepath.Join(test.dir, "jetstream"), storedir.Options{})
		if err != nil {
			t.Fatal(err)
		}
		i := Inspect(store, Volume{})
		i.Server.Version = test.version
		i.AddDefects()
		var got []string
		for _, f := range i.Findings {
			got = append(got, f.Name)
		}
		if first := i.Page().Lines[0].Value; strings.Join(got, " ") != test.want || strings.Contains(first, "--nats-version") != (test.version == "") {
			t.Errorf("%q: %q, want %q: %s", test.version, got, test.want, first)
		}
	}
}

// TestOnlyUser: good news says that the server's user was guessed.
func TestOnlyUser(t *testing.T) {
	if got := Inspect(&storedir.Store{OnlyUser: 2000}, Volume{}).Page().Lines[0].Value; !strings.Contains(got, "user 2000 alone") {
		t.Error(got)
	}
}

// What entries takes besides sizes.
const purge, reset = -1, -2

// entries writes messages of some sizes to a stream.
func entries(stream string, sizes []int) func(nats.JetStreamContext) error {
	return func(js nats.JetStreamContext) error {
		config := &nats.StreamConfig{Name: stream}
		_, err := js.AddStream(config)
		for _, size := range sizes {
			var other error
			switch size {
			case purge:
				other = js.PurgeStream(stream)
			case reset:
				err = errors.Join(err, js.DeleteStream(stream))
				_, other = js.AddStream(config)
			default:
				_, other = js.Publish(stream, make([]byte, size))
			}
			err = errors.Join(err, other)
		}
		return err
	}
}

// TestPurgeOfRaftLog: a log that a snapshot takes away while it is read is not lost.
func TestPurgeOfRaftLog(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows cannot move or remove an open file")
	}
	dir := t.TempDir()
	served(t, dir, "", entries("S-R3F-A", []int{5000}))
	account := filepath.Join(dir, "jetstream", "$G")
	msgs := filepath.Join(account, "_js_", "S-R3F-A", "msgs")
	if err := os.Rename(filepath.Join(account, "streams"), filepath.Join(account, "_js_")); err != nil {
		t.Fatal(err)
	}
	done := false
	store, err := storedir.Read(t.Context(), filepath.Dir(account), storedir.Options{Progress: func(_, bytes int64) {
		if old := filepath.Join(dir, "old"); !done && bytes > 5000 {
			done = true
			if err := errors.Join(os.Rename(msgs, old), os.Mkdir(msgs, 0o700), os.Remove(filepath.Join(old, "1.blk"))); err != nil {
				t.Fatal(err)
			}
		}
	}})
	if err != nil || !done || store.Unread.Count > 0 {
		t.Errorf("%v, done %v, %+v", err, done, store)
	}
}
