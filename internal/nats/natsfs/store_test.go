package natsfs

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// openServer starts a server in a temporary directory and closes it at the end of the test.
func openServer(t *testing.T, opts Options) *Server {
	t.Helper()
	if opts.StoreDir == "" {
		opts.StoreDir = t.TempDir()
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	s, err := Open(ctx, opts)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { closeServer(t, s) })
	return s
}

func closeServer(t *testing.T, s *Server) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := s.Close(ctx); err != nil {
		t.Error(err)
	}
}

func createStream(t *testing.T, s *Server, cfg StreamConfig) *Store {
	t.Helper()
	if cfg.Name == "" {
		cfg.Name, cfg.Subjects = "ORDERS", []string{"orders.>"}
	}
	st, err := s.CreateStream(context.Background(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	return st
}

// storeMessages stores n messages of 1 KiB on ten subjects.
func storeMessages(t *testing.T, st *Store, n int) {
	t.Helper()
	msg := make([]byte, 1<<10)
	for i := range n {
		if _, err := st.StoreMsg(fmt.Sprintf("orders.%d", i%10), nil, msg); err != nil {
			t.Fatal(err)
		}
	}
}

// modes are the store configurations under test.
var modes = []struct {
	name   string
	opts   Options
	stream StreamConfig
}{
	{name: "plain"},
	{name: "sync always", opts: Options{SyncAlways: true}},
	{name: "aes", opts: Options{Cipher: CipherAES}},
	{name: "chacha", opts: Options{Cipher: CipherChaCha}},
	{name: "s2", stream: StreamConfig{Name: "S", Subjects: []string{"s"}, Compression: CompressionS2}},
	{name: "aes and s2", opts: Options{Cipher: CipherAES}, stream: StreamConfig{Name: "S", Subjects: []string{"s"}, Compression: CompressionS2}},
}

func TestStore(t *testing.T) {
	const messages = 20
	for _, m := range modes {
		t.Run(m.name, func(t *testing.T) {
			s := openServer(t, m.opts)
			st := createStream(t, s, m.stream)
			storeMessages(t, st, messages)
			checkWritten(t, st, messages)
			state := st.State()
			closeServer(t, s)
			if err := st.SyncBlocks(); !errors.Is(err, ErrClosed) {
				t.Errorf("sync of a closed store: %v", err)
			}
			if _, err := st.StoreMsg("orders.1", nil, nil); err == nil {
				t.Error("StoreMsg succeeded on a closed store")
			}
			if w := s.Warnings(); len(w) > 0 {
				t.Errorf("unexpected warnings: %q", w)
			}
			checkReopened(t, st, state)
		})
	}
}

// checkWritten syncs a server's store, writes its state, and checks that it holds the given number of messages.
func checkWritten(t *testing.T, st *Store, messages uint64) {
	t.Helper()
	index := filepath.Join(st.Dir(), "msgs", "index.db")
	if _, err := os.Stat(index); err == nil {
		t.Error("index.db exists before the state was written")
	}
	for name, do := range map[string]func() error{"sync": st.SyncBlocks, "state": st.WriteFullState, "forced state": st.ForceWriteFullState} {
		if err := do(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	if _, err := os.Stat(index); err != nil {
		t.Errorf("after the state was written: %v", err)
	}
	got := st.State()
	want := StoreState{Msgs: messages, Bytes: got.Bytes, FirstSeq: 1, LastSeq: messages, Blocks: 1}
	if diff := cmp.Diff(want, got); diff != "" || got.Bytes < messages<<10 {
		t.Errorf("state (- want, + got), %d bytes:\n%s", got.Bytes, diff)
	}
	if _, err := st.LastChecksum(); err == nil {
		t.Error("LastChecksum succeeded on a server's store")
	}
	if err := st.Close(); err == nil {
		t.Error("Close succeeded on a server's store")
	}
}

// checkReopened reopens the store without its server, with and without index.db.
func checkReopened(t *testing.T, st *Store, want StoreState) {
	t.Helper()
	for _, how := range []string{"from its state", "from its blocks"} {
		if how == "from its blocks" {
			if err := os.Remove(filepath.Join(st.Dir(), "msgs", "index.db")); err != nil {
				t.Fatal(err)
			}
		}
		reopened, err := OpenStore(st.Dir(), st.Config())
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(want, reopened.State()); diff != "" {
			t.Errorf("recovered %s (- want, + got):\n%s", how, diff)
		}
		checkChecksum(t, reopened)
		if err := reopened.Close(); err != nil {
			t.Error(err)
		}
		if err := reopened.Close(); !errors.Is(err, ErrClosed) {
			t.Errorf("second close: %v", err)
		}
		if _, err := reopened.LastChecksum(); !errors.Is(err, ErrClosed) {
			t.Errorf("checksum of a closed store: %v", err)
		}
	}
}

// checkChecksum compares LastChecksum with the last bytes of the block file. They must be equal for
// a plain block and differ for an encrypted one.
func checkChecksum(t *testing.T, st *Store) {
	t.Helper()
	first, err := st.LastChecksum()
	if err != nil {
		t.Fatal(err)
	}
	second, err := st.LastChecksum()
	if err != nil {
		t.Fatal(err)
	}
	if first != second || first == ([8]byte{}) {
		t.Errorf("read %x, then %x", first, second)
	}
	raw, err := os.ReadFile(filepath.Join(st.Dir(), "msgs", "1.blk"))
	if err != nil {
		t.Fatal(err)
	}
	end := [8]byte(raw[len(raw)-8:])
	if encrypted := st.Config().Cipher.encrypts(); (end == first) == encrypted {
		t.Errorf("checksum %x, the file ends with %x, encrypted: %v", first, end, encrypted)
	}
}

// LastChecksum modifies the block's cipher stream. Messages stored afterwards must still be
// recoverable.
func TestLastChecksumThenStore(t *testing.T) {
	for _, cipher := range []Cipher{CipherNone, CipherAES, CipherChaCha} {
		t.Run(string(cipher), func(t *testing.T) {
			dir, cfg := t.TempDir(), StoreConfig{Name: "S", Cipher: cipher, Key: NewKey()}
			for round := range uint64(3) {
				st, err := OpenStore(dir, cfg)
				if err != nil {
					t.Fatal(err)
				}
				if got := st.State().Msgs; got != 10*round {
					t.Fatalf("round %d: recovered %d messages", round, got)
				}
				// The checksum of an empty store is zero.
				if sum, err := st.LastChecksum(); err != nil || (sum == [8]byte{}) != (round == 0) {
					t.Errorf("round %d: %x, %v", round, sum, err)
				}
				storeMessages(t, st, 10)
				if _, err := st.LastChecksum(); err == nil {
					t.Error("LastChecksum succeeded after a write")
				}
				if err := st.Close(); err != nil {
					t.Fatal(err)
				}
				if round == 1 {
					// Recover the blocks, not the state.
					if err := os.Remove(filepath.Join(dir, "msgs", "index.db")); err != nil {
						t.Fatal(err)
					}
				}
			}
		})
	}
}

func TestLastChecksumUnreadable(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows cannot move or remove an open file")
	}
	dir, cfg := t.TempDir(), StoreConfig{Name: "S"}
	st, err := OpenStore(dir, cfg)
	if err != nil {
		t.Fatal(err)
	}
	storeMessages(t, st, 1)
	if err := st.Close(); err != nil {
		t.Fatal(err)
	}
	st, err = OpenStore(dir, cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = st.Close() }()
	if err := os.Remove(filepath.Join(dir, "msgs", "1.blk")); err != nil {
		t.Fatal(err)
	}
	if _, err := st.LastChecksum(); err == nil || !strings.Contains(err.Error(), "1.blk") {
		t.Errorf("LastChecksum of a removed block = %v, want an error that names it", err)
	}
}

// SyncBlocks returns the error that nats-server only records. A directory named index.db causes it.
func TestSyncBlocksError(t *testing.T) {
	s := openServer(t, Options{})
	st := createStream(t, s, StreamConfig{})
	storeMessages(t, st, 5)
	if err := os.Mkdir(filepath.Join(st.Dir(), "msgs", "index.db"), 0o700); err != nil {
		t.Fatal(err)
	}
	first := st.SyncBlocks()
	if first == nil {
		t.Fatal("SyncBlocks succeeded, want an error")
	}
	if err := st.SyncBlocks(); err == nil {
		t.Error("SyncBlocks succeeded after a failed sync")
	}
	if _, err := st.StoreMsg("orders.1", nil, nil); err == nil {
		t.Error("StoreMsg succeeded after a failed sync")
	}
	if w := strings.Join(s.Warnings(), "\n"); !strings.Contains(w, "[ERR]") || !strings.Contains(w, "Critical write error") {
		t.Errorf("warnings = %q, want a critical write error", w)
	}
}

func TestMaxBytesDiscardsOld(t *testing.T) {
	st := createStream(t, openServer(t, Options{}), StreamConfig{Name: "S", Subjects: []string{"s"}, MaxBytes: 256 << 10})
	storeMessages(t, st, 1000)
	if got := st.State(); got.LastSeq != 1000 || got.FirstSeq == 1 || got.Bytes > 256<<10 {
		t.Errorf("state = %+v, want the oldest messages discarded", got)
	}
}

func TestWrongKey(t *testing.T) {
	dir, cfg := t.TempDir(), StoreConfig{Name: "S", Cipher: CipherAES, Key: NewKey()}
	st, err := OpenStore(dir, cfg)
	if err != nil {
		t.Fatal(err)
	}
	storeMessages(t, st, 1)
	if err := st.Close(); err != nil {
		t.Fatal(err)
	}
	cfg.Key = NewKey()
	if _, err := OpenStore(dir, cfg); err == nil {
		t.Error("OpenStore succeeded with the wrong key")
	}
}

func TestOpenErrors(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	tests := []struct {
		name string
		opts Options
		want string
	}{
		{"no directory", Options{}, "store directory"},
		{"semaphore too small", Options{StoreDir: "x", MaxConcurrentIO: 3}, "4 to 8192"},
		{"semaphore too large", Options{StoreDir: "x", MaxConcurrentIO: 9000}, "4 to 8192"},
		{"cipher", Options{StoreDir: "x", Cipher: "rot13"}, "rot13"},
		{"not a directory", Options{StoreDir: file}, "start nats-server"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if _, err := Open(context.Background(), tt.opts); err == nil || !strings.Contains(err.Error(), tt.want) {
				t.Errorf("Open = %v, want an error containing %q", err, tt.want)
			}
		})
	}
}

func TestCreateStreamErrors(t *testing.T) {
	s := openServer(t, Options{})
	tests := []struct {
		name string
		cfg  StreamConfig
	}{
		{"no name", StreamConfig{}},
		{"bad name", StreamConfig{Name: "a.b"}},
		{"compression", StreamConfig{Name: "A", Compression: "zip"}},
		{"negative size", StreamConfig{Name: "A", MaxBytes: -5}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if _, err := s.CreateStream(context.Background(), tt.cfg); err == nil {
				t.Error("CreateStream succeeded, want an error")
			}
		})
	}
}

func TestOpenStoreErrors(t *testing.T) {
	tests := map[string]StoreConfig{
		"no name":     {},
		"no key":      {Name: "S", Cipher: CipherAES},
		"cipher":      {Name: "S", Cipher: "rot13", Key: NewKey()},
		"compression": {Name: "S", Compression: "zip"},
		"block size":  {Name: "S", BlockSize: 1 << 30},
	}
	for name, cfg := range tests {
		t.Run(name, func(t *testing.T) {
			if _, err := OpenStore(t.TempDir(), cfg); err == nil {
				t.Error("OpenStore succeeded, want an error")
			}
		})
	}
}

func TestKeyIsRedacted(t *testing.T) {
	k := NewKey()
	cfg := StoreConfig{Name: "S", Key: k}
	for _, verb := range []string{"%v", "%+v", "%#v", "%s", "%x"} {
		for _, v := range []any{k, cfg, &cfg} {
			if got := fmt.Sprintf(verb, v); strings.Contains(got, k.Text()) {
				t.Errorf("%s leaks the key", verb)
			}
		}
	}
	if s := openServer(t, Options{Cipher: CipherAES}); strings.Contains(strings.Join(s.Warnings(), ""), s.key.Text()) {
		t.Error("the log leaks the key")
	}
	if k.Text() == NewKey().Text() {
		t.Error("NewKey returned the same key twice")
	}
}

func TestLogBufferIsBounded(t *testing.T) {
	var l logBuffer
	for i := range maxLogLines + 10 {
		l.Warnf("line %d %s", i, strings.Repeat("x", 2*maxLineBytes))
	}
	l.Noticef("not kept")
	l.Fatalf("end %d", 1)
	l.Fatalf("end %d", 2)
	got := l.recentLines()
	if len(got) != maxLogLines || !strings.HasPrefix(got[0], "[WRN] line 12 ") || len(got[0]) > 2*maxLineBytes {
		t.Errorf("%d lines, the first is %.20q", len(got), got[0])
	}
	if l.fatalLine() != "[FTL] end 1" {
		t.Errorf("fatal line is %q", l.fatalLine())
	}
}

// The wrapper adds no allocations to nats-server's StoreMsg.
func TestStoreMsgAllocations(t *testing.T) {
	st := createStream(t, openServer(t, Options{}), StreamConfig{Name: "S", Subjects: []string{"s"}, MaxBytes: 1 << 20})
	msg := make([]byte, 128)
	ours := testing.AllocsPerRun(2000, func() { _, _ = st.StoreMsg("s", nil, msg) })
	theirs := testing.AllocsPerRun(2000, func() { _, _, _ = st.ss.StoreMsg("s", nil, msg, 0) })
	if ours > theirs {
		t.Errorf("%v allocations per message, want at most nats-server's %v", ours, theirs)
	}
}

// TestLoadMsg reads messages after reopening a store with a key from DeriveKey.
func TestLoadMsg(t *testing.T) {
	for _, cipher := range []Cipher{CipherNone, CipherChaCha} {
		t.Run(string(cipher), func(t *testing.T) {
			dir := t.TempDir()
			reopen := func() *Store {
				t.Helper()
				st, err := OpenStore(dir, StoreConfig{Name: "S", Cipher: cipher, Key: DeriveKey("a test")})
				if err != nil {
					t.Fatal(err)
				}
				return st
			}
			st := reopen()
			for _, payload := range []string{"one", "two"} {
				if _, err := st.StoreMsg("", nil, []byte(payload)); err != nil {
					t.Fatal(err)
				}
			}
			if err := st.Close(); err != nil {
				t.Fatal(err)
			}
			st = reopen()
			for seq, want := range map[uint64]string{1: "one", 2: "two", 3: ""} {
				if got, err := st.LoadMsg(seq); err != nil || string(got) != want {
					t.Errorf("message %d: %q, %v; want %q", seq, got, err, want)
				}
			}
			if err := st.Close(); err != nil {
				t.Error(err)
			}
			if _, err := st.LoadMsg(1); err == nil {
				t.Error("LoadMsg succeeded on a closed store")
			}
		})
	}
}
