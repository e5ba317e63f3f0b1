package store

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"storebench/internal/nats/storedir"
)

const (
	plaintext, encryptionKey = "", "test key"

	healthy      = "clear none:"
	leftovers    = "clear none: leftovers"
	messagesLost = "failing yes damaged: messages-lost"
	filesDamaged = "failing yes damaged: files-damaged"
	metaLost     = "failing yes damaged: meta-group-lost"
	blocksAbsent = "unknown unknown: blocks-absent"
	incomplete   = "unknown unknown: files-incomplete"
)

// withServer runs work against a server on dir, and then shuts the server down.
func withServer(t *testing.T, dir, key string, work func(nats.JetStreamContext)) {
	t.Helper()
	s, err := server.NewServer(&server.Options{DontListen: true, JetStream: true, StoreDir: dir, JetStreamKey: key, MaxPayload: 8 << 20, NoSigs: true, NoLog: true})
	must(t, err)
	s.Start()
	defer func() { s.Shutdown(); s.WaitForShutdown() }()
	if !s.ReadyForConnections(time.Minute) {
		t.Fatal("the server did not start")
	}
	nc, err := nats.Connect("", nats.InProcessServer(s))
	must(t, err)
	defer nc.Close()
	js, err := nc.JetStream(nats.MaxWait(time.Minute))
	must(t, err)
	work(js)
}

// addStream creates a stream, unless it exists, with n messages of the given size.
func addStream(t *testing.T, js nats.JetStreamContext, config nats.StreamConfig, n, size int) {
	t.Helper()
	_, err := js.AddStream(&config)
	must(t, err)
	for range n {
		_, err := js.Publish(config.Name, []byte(strings.Repeat("x", size)))
		must(t, err)
	}
}

// backdate gives everything below dir the same old modification time, so that no file appears to
// be in progress or newer than another.
func backdate(t *testing.T, dir string) {
	t.Helper()
	old := time.Now().Add(-time.Minute)
	must(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.Type() == fs.ModeSymlink {
			return err
		}
		return os.Chtimes(path, old, old)
	}))
}

func readFacts(t *testing.T, dir string, deep bool) *Facts {
	t.Helper()
	s, err := storedir.Read(t.Context(), dir, storedir.Options{Deep: deep})
	must(t, err)
	return &Facts{Store: s}
}

// A fault modifies the files below an account's directory.
type fault func(account string) error

func remove(name string) fault {
	return func(account string) error { return os.RemoveAll(filepath.Join(account, name)) }
}

func rename(from, to string) fault {
	return func(account string) error {
		to := filepath.Join(account, to)
		return errors.Join(os.MkdirAll(filepath.Dir(to), 0o700), os.Rename(filepath.Join(account, from), to))
	}
}

func write(name, content string) fault {
	return func(account string) error {
		path := filepath.Join(account, name)
		return errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(content), 0o600))
	}
}

func edit(name string, change func([]byte) []byte) fault {
	return func(account string) error {
		data, err := os.ReadFile(filepath.Join(account, name))
		if err != nil {
			return err
		}
		return write(name, string(change(data)))(account)
	}
}

func truncate(name string, size int) fault {
	return edit(name, func(b []byte) []byte { return b[:size] })
}
func dropTail(name string) fault { return edit(name, func(b []byte) []byte { return b[:len(b)-20] }) }
func zero(name string) fault     { return edit(name, func(b []byte) []byte { clear(b); return b }) }
func flipBit(name string) fault {
	return edit(name, func(b []byte) []byte { b[len(b)/2] ^= 1; return b })
}

// TestDamagedStores applies faults to copies of real stores with these streams:
//
//	S    three blocks; consumer C has read everything, and LATER waits for a future sequence
//	Z    like S, but compressed and without consumers
//	ONE  three blocks of one message each
//	P    a limit has removed its first message, as a snapshot does in a Raft log
func TestDamagedStores(t *testing.T) {
	originals := map[string]string{plaintext: t.TempDir(), encryptionKey: t.TempDir()}
	for key, dir := range originals {
		withServer(t, dir, key, func(js nats.JetStreamContext) {
			addStream(t, js, nats.StreamConfig{Name: "S", MaxBytes: 120_000}, 80, 969) // records of 1,000 bytes
			addStream(t, js, nats.StreamConfig{Name: "Z", MaxBytes: 120_000, Compression: nats.S2Compression}, 80, 969)
			addStream(t, js, nats.StreamConfig{Name: "ONE", MaxBytes: 120_000}, 3, 30_000)
			addStream(t, js, nats.StreamConfig{Name: "P", MaxMsgs: 2}, 3, 9)
			_, err := js.AddConsumer("S", &nats.ConsumerConfig{Durable: "LATER", DeliverPolicy: nats.DeliverByStartSequencePolicy, OptStartSeq: 5000})
			must(t, err)
			sub, err := js.PullSubscribe("S", "C")
			must(t, err)
			_, err = sub.Fetch(80)
			must(t, err)
		})
	}
	const s, z = "streams/S/", "streams/Z/"
	plainBlock, err := os.ReadFile(filepath.Join(originals[plaintext], "jetstream/$G", s, "msgs/2.blk"))
	must(t, err)
	killed := remove(s + "msgs/index.db")
	for name, test := range map[string]struct {
		faults []fault
		key    string
		deep   bool
		want   string
	}{
		"healthy":                {deep: true, want: healthy},
		"healthy, encrypted":     {key: encryptionKey, deep: true, want: healthy},
		"killed":                 {faults: []fault{killed, remove(z + "msgs/index.db")}, deep: true, want: healthy},
		"killed during a write":  {faults: []fault{killed, edit(s+"msgs/3.blk", func(b []byte) []byte { return append(b, b[:500]...) })}, deep: true, want: incomplete},
		"killed during a purge":  {faults: []fault{rename(s+"msgs", s+"__new_msgs__"), write(s+"msgs/thw.db", "")}, want: leftovers},
		"killed during an edit":  {faults: []fault{rename(s+"meta.inf", s+"meta.inf.new"), write(s+"meta.inf", "{}")}, want: leftovers},
		"killed during a delete": {faults: []fault{rename("streams/ONE", "_js_/.ONE")}, deep: true, want: leftovers},
		"leaf node's peers":      {faults: []fault{write("../peers.idx", "0123456789")}, want: healthy},
		"old Raft log":           {faults: []fault{write("_js_/G/__msgs__/1.blk", "")}, want: healthy},
		"block predates the key": {faults: []fault{write(s+"msgs/2.blk", string(plainBlock)), remove(s + "msgs/2.key")}, key: encryptionKey, want: healthy},

		"first block missing":           {faults: []fault{remove(s + "msgs/1.blk")}, want: messagesLost},
		"middle block missing":          {faults: []fault{remove(s + "msgs/2.blk")}, want: messagesLost},
		"last block missing":            {faults: []fault{remove(s + "msgs/3.blk")}, want: messagesLost},
		"middle block truncated":        {faults: []fault{truncate(s+"msgs/2.blk", 5000)}, want: messagesLost},
		"last block truncated":          {faults: []fault{truncate(s+"msgs/3.blk", 5000)}, want: messagesLost},
		"last block zeroed":             {faults: []fault{zero(s + "msgs/3.blk")}, want: messagesLost},
		"killed, block emptied":         {faults: []fault{killed, truncate(s+"msgs/2.blk", 5)}, want: messagesLost},
		"killed, last block missing":    {faults: []fault{killed, remove(s + "msgs/3.blk")}, deep: true, want: messagesLost},
		"killed, middle block missing":  {faults: []fault{killed, remove(s + "msgs/2.blk")}, deep: true, want: blocksAbsent},
		"single-message block missing":  {faults: []fault{remove("streams/ONE/msgs/2.blk")}, want: blocksAbsent},
		"compressed, truncated":         {faults: []fault{dropTail(z + "msgs/1.blk")}, want: messagesLost},
		"compressed, killed, truncated": {faults: []fault{dropTail(z + "msgs/1.blk"), remove(z + "msgs/index.db")}, want: messagesLost},
		"compressed, zeroed":            {faults: []fault{zero(z + "msgs/1.blk")}, want: messagesLost},
		"bit flip":                      {faults: []fault{flipBit(s + "msgs/3.blk")}, deep: true, want: "failing yes damaged: blocks-damaged"},
		"killed, bit flip":              {faults: []fault{flipBit(z + "msgs/3.blk"), remove(z + "msgs/index.db")}, deep: true, want: "failing yes damaged: blocks-damaged"},
		"msgs missing":                  {faults: []fault{remove(z + "msgs")}, want: filesDamaged},
		"msgs missing, with consumer":   {faults: []fault{remove(s + "msgs")}, want: messagesLost + " files-damaged"},
		"state file corrupt":            {faults: []fault{flipBit(s + "msgs/index.db")}, want: "warning yes damaged: state-file-damaged"},

		"meta.inf truncated":           {faults: []fault{truncate(s+"meta.inf", 20)}, want: filesDamaged},
		"meta.inf edited":              {faults: []fault{edit(s+"meta.inf", func(b []byte) []byte { return append(b, '\n') })}, want: filesDamaged},
		"meta.inf missing":             {faults: []fault{remove(s + "meta.inf")}, want: filesDamaged + " leftovers"},
		"meta.sum missing":             {faults: []fault{remove(s + "meta.sum")}, want: filesDamaged},
		"block key missing":            {faults: []fault{remove(s + "msgs/2.key")}, key: encryptionKey, want: filesDamaged},
		"block key empty":              {faults: []fault{truncate(s+"msgs/2.key", 0)}, key: encryptionKey, want: filesDamaged},
		"consumer meta.inf":            {faults: []fault{truncate(s+"obs/C/meta.inf", 20)}, want: filesDamaged},
		"consumer meta.inf, encrypted": {faults: []fault{truncate(s+"obs/C/meta.inf", 20)}, key: encryptionKey, want: filesDamaged},
		"consumer state empty":         {faults: []fault{truncate(s+"obs/C/o.dat", 0)}, want: filesDamaged},
		"consumer state missing":       {faults: []fault{remove(s + "obs/C/o.dat")}, key: encryptionKey, want: incomplete},

		"Raft log missing":      {faults: []fault{write("_js_/G/meta.inf", "{}")}, want: filesDamaged},
		"Raft log truncated":    {faults: []fault{rename("streams/ONE", "_js_/ONE"), truncate("_js_/ONE/msgs/3.blk", 500)}, want: filesDamaged},
		"Raft snapshot missing": {faults: []fault{rename("streams/P", "_js_/P")}, want: filesDamaged},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			must(t, os.CopyFS(dir, os.DirFS(filepath.Join(originals[test.key], "jetstream"))))
			for _, apply := range test.faults {
				must(t, apply(filepath.Join(dir, "$G")))
			}
			backdate(t, dir)
			if r, got := diagnose(t, readFacts(t, dir, test.deep)); got != test.want {
				t.Errorf("got %q, want %q:\n%s", got, test.want, render(t, r))
			}
		})
	}
}

func TestBlockThatLooksCompressed(t *testing.T) {
	dir := t.TempDir()
	withServer(t, dir, plaintext, func(js nats.JetStreamContext) {
		addStream(t, js, nats.StreamConfig{Name: "S"}, 1, 7_368_035-31) // the record adds 31 bytes
	})
	if _, got := diagnose(t, readFacts(t, filepath.Join(dir, "jetstream"), true)); got != "warning none: block-looks-compressed" {
		t.Errorf("got %q", got)
	}
}

// TestMetaLog builds the log of the meta group as a stream, which has the same files. The state
// file is from before the second list of operations, as after a kill.
func TestMetaLog(t *testing.T) {
	const compact, reset = -1, -2 // any other operation appends an entry of that size
	for name, test := range map[string]struct {
		key           string
		before, after []int
		want          string
	}{
		"never compacted":            {plaintext, []int{9}, []int{9}, healthy},
		"compacted before the state": {plaintext, []int{9, compact}, []int{9}, metaLost},
		"compacted after the state":  {plaintext, []int{9, 9}, []int{compact, 9}, metaLost},
		"reset after compaction":     {plaintext, []int{9, compact, 900}, []int{reset, 9}, healthy},
		"reset to a shorter 1.blk":   {plaintext, []int{900}, []int{reset, 9}, healthy},
		"encrypted, compacted":       {encryptionKey, []int{9, compact}, []int{9}, metaLost},
		"encrypted, starts at 1.blk": {encryptionKey, []int{9}, []int{9}, "unknown unknown: meta-snapshot-absent"},
	} {
		t.Run(name, func(t *testing.T) {
			dir, config := t.TempDir(), nats.StreamConfig{Name: storedir.MetaGroup}
			apply := func(operations []int) {
				withServer(t, dir, test.key, func(js nats.JetStreamContext) {
					addStream(t, js, nats.StreamConfig{Name: "S"}, 0, 0)
					for _, op := range operations {
						switch op {
						case compact:
							must(t, js.PurgeStream(config.Name))
						case reset:
							must(t, js.DeleteStream(config.Name))
						default:
							addStream(t, js, config, 1, op)
						}
					}
				})
			}
			const log = "streams/" + storedir.MetaGroup
			account := filepath.Join(dir, "jetstream", "$G")
			apply(test.before)
			state, err := os.ReadFile(filepath.Join(account, log, "msgs/index.db"))
			must(t, err)
			apply(test.after)

			// Copy only the live files: the server removes purged and deleted ones in the background.
			store := t.TempDir()
			group := filepath.Join(store, "$G/_js_", storedir.MetaGroup)
			must(t, os.CopyFS(filepath.Join(store, "$G/streams/S"), os.DirFS(filepath.Join(account, "streams/S"))))
			must(t, os.CopyFS(filepath.Join(group, "msgs"), os.DirFS(filepath.Join(account, log, "msgs"))))
			must(t, errors.Join(write("meta.inf", "{}")(group), write("msgs/index.db", string(state))(group)))
			backdate(t, store)
			if r, got := diagnose(t, readFacts(t, store, false)); got != test.want {
				t.Errorf("got %q, want %q:\n%s", got, test.want, render(t, r))
			}
		})
	}
}
