package storedir

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// startServer starts an in-process server. It runs until stop is called or the test ends.
func startServer(t *testing.T, opts *server.Options, cipher server.StoreCipher) (s *server.Server, stop func()) {
	t.Helper()
	opts.JetStream, opts.NoSigs, opts.NoLog = true, true, true
	if cipher != server.NoCipher {
		opts.JetStreamKey, opts.JetStreamCipher = "test key", cipher
	}
	s, err := server.NewServer(opts)
	must(t, err)
	s.Start()
	stop = func() { s.Shutdown(); s.WaitForShutdown() }
	t.Cleanup(stop)
	if !s.ReadyForConnections(time.Minute) {
		t.Fatal("the server did not start")
	}
	return s, stop
}

func connect(t *testing.T, s *server.Server) jetstream.JetStream {
	t.Helper()
	nc, err := nats.Connect("", nats.InProcessServer(s))
	must(t, err)
	t.Cleanup(nc.Close)
	js, err := jetstream.New(nc, jetstream.WithDefaultTimeout(time.Minute))
	must(t, err)
	return js
}

// startStandalone starts an unclustered server and returns its store_dir and a client.
func startStandalone(t *testing.T, cipher server.StoreCipher) (dir string, js jetstream.JetStream, stop func()) {
	t.Helper()
	dir = t.TempDir()
	s, stop := startServer(t, &server.Options{DontListen: true, StoreDir: dir}, cipher)
	return dir, connect(t, s), stop
}

// streamInfo is what both the server and Read know about a stream and its one consumer.
type streamInfo struct {
	Totals                                Totals
	Subjects, Deleted, Pending, Delivered uint64
}

// populate creates streams of several kinds, and returns the server's view of them.
func populate(t *testing.T, js jetstream.JetStream) map[string]streamInfo {
	t.Helper()
	ctx, infos := t.Context(), map[string]streamInfo{}
	for i, cfg := range []jetstream.StreamConfig{
		{Name: "PLAIN"}, {Name: "SMALL", MaxBytes: 100_000}, {Name: "S2", Compression: jetstream.S2Compression},
		{Name: "KV", MaxMsgsPerSubject: 1}, {Name: "WORK", Retention: jetstream.WorkQueuePolicy},
		{Name: "SMALL_S2", Compression: jetstream.S2Compression, MaxBytes: 100_000}, {Name: "COUNT", MaxMsgs: 120},
		{Name: "TRIMMED"}, {Name: "PURGED"}, {Name: "EMPTY"},
	} {
		cfg.Subjects = []string{cfg.Name + ".>"}
		stream, err := js.CreateStream(ctx, cfg)
		must(t, err)
		for n := 0; n < 300 && cfg.Name != "EMPTY"; n++ {
			msg := nats.NewMsg(fmt.Sprintf("%s.%d", cfg.Name, n%(7+i)))
			msg.Data = []byte(strings.Repeat("x", 1+n*7))
			if n%3 == 0 {
				msg.Header.Set("K", "v")
			}
			_, err := js.PublishMsg(ctx, msg)
			must(t, err)
		}
		for _, seq := range []uint64{250, 251, 280} {
			_ = stream.DeleteMsg(ctx, seq) // some streams no longer have it
		}
		_ = stream.SecureDeleteMsg(ctx, 290)
		switch cfg.Name {
		case "TRIMMED":
			must(t, errors.Join(stream.Purge(ctx, jetstream.WithPurgeSequence(100)), stream.Purge(ctx, jetstream.WithPurgeSubject("TRIMMED.3"))))
		case "PURGED":
			must(t, stream.Purge(ctx))
		}
		infos[cfg.Name] = consume(t, stream)
	}
	return infos
}

// consume creates a consumer that acknowledges three of six messages.
func consume(t *testing.T, stream jetstream.Stream) streamInfo {
	t.Helper()
	ctx := t.Context()
	consumer, err := stream.CreateConsumer(ctx, jetstream.ConsumerConfig{Durable: "C", AckPolicy: jetstream.AckExplicitPolicy})
	must(t, err)
	batch, err := consumer.FetchNoWait(6)
	must(t, err)
	n := 0
	for msg := range batch.Messages() {
		if n++; n <= 4 && n != 2 {
			must(t, msg.DoubleAck(ctx))
		}
	}
	info, err := stream.Info(ctx, jetstream.WithSubjectFilter(">"))
	must(t, err)
	c, err := consumer.Info(ctx)
	must(t, err)
	s := info.State
	return streamInfo{Totals{s.Msgs, s.Bytes, s.FirstSeq, s.LastSeq}, s.NumSubjects, uint64(s.NumDeleted), uint64(c.NumAckPending), c.Delivered.Stream}
}

// fingerprint hashes the name, mode, modification time and content of everything below dir.
func fingerprint(t *testing.T, dir string) string {
	t.Helper()
	h := sha256.New()
	must(t, filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		var data []byte
		if !info.IsDir() {
			data, err = os.ReadFile(path)
		}
		fmt.Fprintf(h, "%s %v %v %s\n", path, info.Mode(), info.ModTime(), data)
		return err
	}))
	return string(h.Sum(nil))
}

func TestReadMatchesServer(t *testing.T) {
	for cipher, serverCipher := range map[Cipher]server.StoreCipher{Plain: server.NoCipher, ChaCha: server.ChaCha, AES: server.AES} {
		t.Run("cipher="+string(cipher), func(t *testing.T) {
			dir, js, stop := startStandalone(t, serverCipher)
			want := populate(t, js)
			wantNoProblems(t, mustRead(t, dir, Options{Deep: true}))
			stop()
			before := fingerprint(t, dir)
			store := mustRead(t, dir, Options{Deep: true})
			if fingerprint(t, dir) != before {
				t.Error("Read modified the store")
			}
			wantNoProblems(t, store)
			got, blocks := map[string]streamInfo{}, int64(0)
			for _, s := range store.Streams {
				l := s.Log
				wrongStream := s.Account != "$G" || s.Cipher != cipher || len(s.Consumers) != 1
				if wrongStream || l.State == nil || l.State.Stale {
					t.Fatalf("got %+v, want one consumer and a current state", s)
				}
				blocks += l.Blocks
				if cipher != Plain {
					got[s.Name], want[s.Name] = streamInfo{}, streamInfo{}
					continue
				}
				c := s.Consumers[0].State
				got[s.Name] = streamInfo{*l.Totals(), l.State.Subjects, l.State.Deleted(), c.Pending, c.DeliveredStream}
				if s.Config.MaxBytes <= 0 && s.Config.MaxMsgs <= 0 && *l.Counted != l.State.Totals { // see msgCounter for limits
					t.Errorf("%s: counted %+v, want %+v", s.Name, l.Counted, l.State.Totals)
				}
			}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("(-server +read):\n%s", diff)
			}
			if d := store.Deep; d.Blocks+d.EncryptedBlocks != blocks || (d.Blocks == blocks) != (cipher == Plain) {
				t.Errorf("got %+v for %d blocks", d, blocks)
			}
		})
	}
}

func TestBitFlips(t *testing.T) {
	dir, js, stop := startStandalone(t, server.NoCipher)
	populate(t, js)
	stop()
	var want []string
	for _, s := range mustRead(t, dir, Options{}).Streams {
		if !strings.HasPrefix(s.Name, "SMALL") {
			continue
		}
		name := "$G/streams/" + s.Name + "/msgs/" + blockName(s.Log.LastBlock-1)
		path := filepath.Join(dir, storeName, name)
		data, err := os.ReadFile(path)
		must(t, err)
		if compressed := strings.HasPrefix(string(data), compressedMagic); compressed != (s.Name == "SMALL_S2") {
			t.Fatalf("%s: compressed = %v", name, compressed)
		}
		data[len(data)-1] ^= 4
		must(t, errors.Join(os.WriteFile(path, data, 0o600), os.Chtimes(path, time.Time{}, time.Now().Add(-time.Minute))))
		want = append(want, name)
	}
	wantPaths(t, "DamagedBlocks", mustRead(t, dir, Options{Deep: true}).DamagedBlocks, want[0], want[1])
}
