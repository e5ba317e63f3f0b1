package probes

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"

	"storebench/internal/nats/corruption"
	"storebench/internal/nats/natsfs"
	"storebench/internal/nats/serverlog"
	"storebench/internal/nats/testcluster"
	"storebench/internal/profiles/workload"
	"storebench/internal/sys/randdata"
	"storebench/internal/testutil/workloadtest"
)

// damages change the contents of a file of at least 16 KiB.
var damages = map[string]func([]byte) []byte{
	"flipped bit":     func(b []byte) []byte { b[9000] ^= 1; return b },
	"zeros":           func(b []byte) []byte { clear(b[8192:][:4096]); return b },
	"misplaced block": func(b []byte) []byte { copy(b[8192:], b[:4096]); return b },
	"lost tail":       func(b []byte) []byte { return b[:len(b)-4096] },
}

func requireNoError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func requireCorruption(t *testing.T, err error) {
	t.Helper()
	if !corruption.Is(err) {
		t.Fatalf("got %v, want corruption", err)
	}
}

// damageFile changes the first file in dir that matches a pattern.
func damageFile(t *testing.T, dir, pattern string, damage func([]byte) []byte) {
	t.Helper()
	paths, _ := filepath.Glob(filepath.Join(dir, pattern))
	if len(paths) == 0 {
		t.Fatalf("no file matches %s", pattern)
	}
	data, err := os.ReadFile(paths[0])
	requireNoError(t, err)
	requireNoError(t, os.WriteFile(paths[0], damage(data), 0o600))
}

func TestThroughputFindsWrongData(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // verifyTime never passes
		ring := writeRing(t, &Throughput{Overwrite: true}, throughputReaders)
		verify := func() error { return ring.verify(t.Context(), ring.written, make([]byte, sequentialChunk)) }
		original, err := os.ReadFile(ring.path(0))
		requireNoError(t, err)
		for _, damage := range damages {
			requireNoError(t, os.WriteFile(ring.path(0), damage(slices.Clone(original)), 0o600))
			requireCorruption(t, verify())
		}

		_, err = ring.writeBatch(1) // replaces file 0
		requireNoError(t, err)
		requireNoError(t, verify())
		requireNoError(t, os.WriteFile(ring.path(0), original, 0o600)) // stale
		requireCorruption(t, verify())
	})
}

func TestWriteIOPSFindsWrongData(t *testing.T) {
	env := &Env{Dir: t.TempDir()}
	path := filepath.Join(env.Dir, "blocks")
	data := randdata.New(blockFileUnit)
	for _, damage := range damages {
		requireNoError(t, os.WriteFile(path, damage(slices.Clone(data)), 0o600))
		requireCorruption(t, verifyCopy(env, path, data))
	}
}

func TestLastChecksumFindsWrongData(t *testing.T) {
	for name, damage := range damages {
		t.Run(name, func(t *testing.T) {
			p := &LastChecksum{Server: server{Cipher: workload.CipherChaCha}, Concurrency: 1, BlockSize: 64 << 10}
			s, err := p.open(t.Context(), &Env{Dir: t.TempDir()})
			requireNoError(t, err)
			defer func() { _ = s.close(t.Context()) }()
			r := &checksumReader{stores: s.stores}
			requireNoError(t, r.noteWritten())
			damageFile(t, s.stores[0].Dir(), "msgs/1.blk", damage)
			if name == "lost tail" {
				_, err := r.readAll(t.Context())
				requireCorruption(t, err)
			}
			requireCorruption(t, r.verifyBlocks(t.Context()))
		})
	}
}

func TestRecoveryFindsWrongData(t *testing.T) {
	embedded, err := natsfs.Open(t.Context(), natsfs.Options{StoreDir: t.TempDir()})
	requireNoError(t, err)
	defer func() { _ = embedded.Close(t.Context()) }()
	openOnServer := func(s sampleStore) error {
		_ = os.Remove(filepath.Join(s.dir, "msgs", "index.db"))
		store, err := embedded.OpenStore(s.dir, s.config)
		if err != nil {
			return err
		}
		return store.Abandon()
	}
	for opName, op := range map[string]storeOp{"crash": openCrashed, "scan": scanStore, "server": openOnServer} {
		for name, damage := range damages {
			t.Run(opName+"/"+name, func(t *testing.T) {
				sampler := &storeSampler{dir: t.TempDir()}
				store, err := sampler.buildStore(t.Context(), "S", sampleGroup{StreamGroup: workloadtest.OneGroup().Streams[0]}, 100)
				requireNoError(t, err)
				requireNoError(t, op(store))
				damageFile(t, store.dir, "msgs/1.blk", damage)
				requireCorruption(t, op(store))
			})
		}
	}
}

// This test also shows that nats-server still words its errors as package corruption expects.
func TestRestartFindsWrongData(t *testing.T) {
	invert := func(b []byte) []byte {
		for i := range b {
			b[i] ^= 0xff
		}
		return b
	}
	plainFiles := []string{
		"streams/*/meta.inf", "streams/*/meta.sum", "streams/*/msgs/1.blk", "streams/*/msgs/index.db",
		"streams/*/obs/*/meta.inf", "streams/*/obs/*/o.dat", "_js_/*/peers.idx", "_js_/*/snapshots/*",
	}
	encryptedFiles := []string{
		"streams/*/meta.key", "streams/*/msgs/1.key", "streams/*/obs/*/meta.inf", "_js_/*/meta.key",
	}
	for cipher, patterns := range map[string][]string{"": plainFiles, workload.CipherAES: encryptedFiles} {
		for _, pattern := range patterns {
			t.Run(cipher+":"+pattern, func(t *testing.T) {
				node := &restartNode{
					assetSample: assetSample{streams: 1, consumers: 1, groups: 1},
					config:      server{Cipher: cipher}, dir: t.TempDir(), key: natsfs.NewKey(),
				}
				requireNoError(t, node.build(t.Context()))
				damageFile(t, node.dir, "jetstream/*/"+pattern, invert)
				requireCorruption(t, errors.Join(node.start(t.Context()), node.verify(), node.close(t.Context())))
			})
		}
	}
}

func TestClusterLogShowsWrongData(t *testing.T) {
	var logs [testcluster.Size][]serverlog.Event
	logs[targetServer] = []serverlog.Event{{Text: "Snapshot corrupt, checksums did not match"}}
	requireCorruption(t, loggedCorruption(logs))
	logs[targetServer+1] = logs[targetServer]
	requireNoError(t, loggedCorruption(logs))
}
