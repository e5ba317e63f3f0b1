package main

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"storebench/internal/natscluster/natstest"
)

// TestWantFromHere: of a server on this machine each place tells everything: its monitoring port, and its store.
func TestWantFromHere(t *testing.T) {
	defer func(before time.Duration) { presentTime = before }(presentTime)
	presentTime = 10 * time.Millisecond
	store, config := t.TempDir(), filepath.Join(t.TempDir(), "nats.conf")
	client, monitored := freePort(t), freePort(t)
	text := fmt.Sprintf("server_name: here\nlisten: %q\nhttp: %q\njetstream { store_dir: %q, max_file_store: 1GB, sync_interval: always, max_concurrent_io: 64 }\n", client, monitored, store)
	if err := os.WriteFile(config, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), natstest.Program(t), "-c", config)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _, _ = cmd.Process.Kill(), cmd.Wait() }()
	nc, err := nats.Connect(client, nats.RetryOnFailedConnect(true), nats.ReconnectWait(50*time.Millisecond), nats.MaxReconnects(-1))
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	js, err := jetstream.New(nc)
	if err != nil {
		t.Fatal(err)
	}
	for deadline := time.Now().Add(time.Minute); ; {
		if _, err = js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "S", Subjects: []string{"s"}}); err == nil {
			break
		} else if time.Now().After(deadline) {
			t.Fatal(err)
		}
	}
	for range 50 {
		if _, err := js.Publish(t.Context(), "s", make([]byte, 500)); err != nil {
			t.Fatal(err)
		}
	}
	for _, place := range []string{monitored, store, store + "/jetstream"} {
		_, told, err := showProfile(t, "raft", "--workload-from", place)
		const want = ",size=500B,streams=1,consumers=0,replicas=1 --sync always --cipher none --server-version 2.15.3 --io-semaphore 64\n"
		if err != nil || !strings.HasSuffix(told, want) || !strings.Contains(told, "using the ") {
			t.Errorf("%s: %v, want %q:\n%s", place, err, want, told)
		}
	}
}

// freePort is an address that nobody listened on a moment ago.
func freePort(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return l.Addr().String()
}
