//go:build e2e && linux

package rehearsal

import (
	"fmt"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// secret is the key of the servers that make stores.
const secret = "the key of a test, and of nothing else"

// made says what store is made: of one server alone, or of one in a cluster of three.
type made struct {
	servers int
	cipher  server.StoreCipher
	// duplicates is how far back messages are looked for twice. A start reads them again.
	duplicates time.Duration
}

// The stores of most tests: nothing in them is read again.
var (
	alone     = made{1, server.NoCipher, shortest}
	aloneAES  = made{1, server.AES, shortest}
	clustered = made{3, server.NoCipher, shortest}
)

// shortest is the least that nats-server takes for a window of duplicates.
const shortest = 100 * time.Millisecond

// making is held while a store is made, which several tests take copies of.
var (
	making  sync.Mutex
	already = map[made]string{}
)

// make returns the store_dir of a stopped server, a copy for this test alone.
func (m made) make(t *testing.T) string {
	t.Helper()
	making.Lock()
	defer making.Unlock()
	if already[m] == "" {
		already[m] = m.fresh(t)
	}
	store := filepath.Join(t.TempDir(), "store")
	if out, err := exec.Command("cp", "-a", already[m], store).CombinedOutput(); err != nil { // with all times
		t.Fatalf("%v: %s", err, out)
	}
	return store
}

// fresh has real servers make a store, stops them, and returns the store_dir of the first one.
func (m made) fresh(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "store-") // it goes with the package's tests
	if err != nil {
		t.Fatal(err)
	}
	servers, js := m.start(t, dir)
	fill(t, js, jetstream.StreamConfig{Replicas: m.servers, Duplicates: m.duplicates}, 1000, 64)
	await(t, "copy on the first server", func() error {
		info, err := servers[0].Jsz(&server.JSzOptions{})
		if err == nil && info.Messages != 1000 {
			err = fmt.Errorf("%d messages", info.Messages)
		}
		return err
	})
	last := time.Now()
	for _, s := range servers {
		s.Shutdown()
		s.WaitForShutdown()
	}
	if m.duplicates == shortest {
		<-time.After(time.Until(last.Add(m.duplicates)))
	}
	return filepath.Join(dir, "n0")
}

// fill makes the stream ORDERS with two consumers and so many messages. With 1,000 of 64 bytes they take 100 each, and 320 are in
// each block of 32,000 bytes.
func fill(t *testing.T, js jetstream.JetStream, cfg jetstream.StreamConfig, messages, payload int) {
	t.Helper()
	cfg.Name, cfg.Subjects, cfg.MaxBytes = "ORDERS", []string{"orders"}, 127_000
	if messages > 1000 {
		cfg.MaxBytes = 0
	}
	var stream jetstream.Stream
	await(t, "stream", func() (err error) {
		stream, err = js.CreateStream(t.Context(), cfg)
		return err
	})
	for _, durable := range []string{"WORKER", ""} {
		if _, err := stream.CreateConsumer(t.Context(), jetstream.ConsumerConfig{Durable: durable, InactiveThreshold: time.Hour}); err != nil {
			t.Fatal(err)
		}
	}
	for n := range messages {
		if _, err := js.PublishAsync("orders", []byte(strings.Repeat("x", payload))); err != nil {
			t.Fatal(n, err)
		}
		if n%1000 == 999 || n == messages-1 {
			<-js.PublishAsyncComplete()
		}
	}
	if info, err := stream.Info(t.Context()); err != nil || info.State.Msgs != uint64(messages) {
		t.Fatalf("%+v, %v", info, err)
	}
}

func (m made) start(t *testing.T, dir string) (servers []*server.Server, js jetstream.JetStream) {
	t.Helper()
	var routes []*url.URL
	for range m.servers {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close() // so that none is found twice
		routes = append(routes, &url.URL{Scheme: "nats-route", Host: l.Addr().String()})
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
	}
	for i := range m.servers {
		opts := &server.Options{ServerName: fmt.Sprintf("n%d", i), Host: "127.0.0.1", Port: -1, NoSigs: true, NoLog: true, JetStream: true, StoreDir: filepath.Join(dir, fmt.Sprintf("n%d", i)), JetStreamMaxStore: 1 << 30}
		if m.cipher != server.NoCipher {
			opts.JetStreamKey, opts.JetStreamCipher = secret, m.cipher
		}
		if m.servers > 1 {
			port, _ := net.LookupPort("tcp", routes[i].Port())
			opts.SystemAccount, opts.Accounts = "SYS", []*server.Account{server.NewAccount("SYS")}
			opts.Cluster, opts.Routes = server.ClusterOpts{Name: "c", Host: "127.0.0.1", Port: port}, routes
		}
		s, err := server.NewServer(opts)
		if err != nil {
			t.Fatal(err)
		}
		s.Start()
		t.Cleanup(func() { s.Shutdown(); s.WaitForShutdown() })
		servers = append(servers, s)
	}
	nc, err := nats.Connect("", nats.InProcessServer(servers[0]))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(nc.Close)
	if js, err = jetstream.New(nc); err != nil {
		t.Fatal(err)
	}
	return servers, js
}

func await(t *testing.T, what string, try func() error) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(50 * time.Millisecond) {
		err := try()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("no %s within a minute: %v", what, err)
		}
	}
}

// messages is the directory of the stream's blocks.
func messages(store string) string {
	return filepath.Join(store, "jetstream", "$G", "streams", "ORDERS", "msgs")
}

// writeConfig is a nats.conf with a key.
func writeConfig(t *testing.T, key string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "nats.conf")
	text := fmt.Sprintf("port: 4222\njetstream { store_dir: /data, key: %q, cipher: aes }\n", key)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}
