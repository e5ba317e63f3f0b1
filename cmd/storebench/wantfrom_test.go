package main

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"storebench/profiles"
)

// showProfile runs storebench profiles show with hardly any time between its looks.
func showProfile(t *testing.T, args ...string) (stdout, stderr string, err error) {
	t.Helper()
	var out, told bytes.Buffer
	cmd := newProfiles()
	cmd.SetArgs(append([]string{"show"}, args...))
	cmd.SetOut(&out)
	cmd.SetErr(&told)
	cmd.SilenceErrors, cmd.SilenceUsage = true, true
	err = cmd.ExecuteContext(t.Context())
	return out.String(), told.String(), err
}

// busy is a server with two streams of 300 messages of 500 bytes each, and three consumers. Its own word for everything
// secret is the canary.
func busy(t *testing.T, more string) (s *server.Server, store string) {
	t.Helper()
	store = t.TempDir()
	s = started(t, fmt.Sprintf(`server_name: busy
accounts {
  APP { jetstream: enabled, users: [ { user: app, password: %[1]s } ] }
  EMPTY { jetstream: enabled, users: [ { user: empty, password: %[1]s } ] }
  SYSTEM { users: [ { user: system, password: %[1]s } ] }
}
system_account: SYSTEM
jetstream { store_dir: %[2]q, max_file_store: 1GB %[3]s }
`, canary, store, more))
	nc, err := nats.Connect(fmt.Sprintf("nats://app:%s@%s", canary, s.Addr()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(nc.Close)
	js, err := jetstream.New(nc)
	if err != nil {
		t.Fatal(err)
	}
	for i, name := range []string{"ORDERS", "LOGS"} {
		stream, err := js.CreateStream(t.Context(), jetstream.StreamConfig{Name: name, Subjects: []string{strings.ToLower(name)}})
		if err != nil {
			t.Fatal(err)
		}
		for c := range i + 1 {
			if _, err := stream.CreateConsumer(t.Context(), jetstream.ConsumerConfig{Durable: fmt.Sprint("C", c)}); err != nil {
				t.Fatal(err)
			}
		}
		for range 300 {
			if _, err := js.Publish(t.Context(), strings.ToLower(name), []byte(strings.Repeat(canary, 38)+"123456")); err != nil {
				t.Fatal(err)
			}
		}
	}
	return s, store
}

// refusing stands before a server's monitoring port and lets only some endpoints through.
func refusing(t *testing.T, s *server.Server, endpoint string) string {
	t.Helper()
	to := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: s.MonitorAddr().String()})
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/"+endpoint) {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		to.ServeHTTP(w, r)
	}))
	t.Cleanup(proxy.Close)
	return proxy.URL
}

// TestWantFrom: each place fills the workload as far as it tells it, asks for the rest by the flag's name, and what the
// user says wins. No password is told.
func TestWantFrom(t *testing.T) {
	defer func(before time.Duration) { presentTime = before }(presentTime)
	presentTime = 10 * time.Millisecond
	plain, store := busy(t, "")
	encrypted, hidden := busy(t, ", cipher: aes, key: "+canary)
	login := func(user string) string { return fmt.Sprintf("nats://%s:%s@%s", user, canary, plain.Addr()) }
	always := filepath.Join(t.TempDir(), "always.conf")
	if err := os.WriteFile(always, []byte("jetstream { sync_interval: always, key: "+canary+" }"), 0o600); err != nil {
		t.Fatal(err)
	}
	context := filepath.Join(t.TempDir(), "app.json")
	if err := os.WriteFile(context, fmt.Appendf(nil, `{"url": "nats://%s", "user": "app", "password": %q}`, plain.Addr(), canary), 0o600); err != nil {
		t.Fatal(err)
	}
	port := plain.MonitorAddr().String()
	const counts = " --streams 2 --consumers 3 --replicas 1 "
	for _, test := range []struct {
		name string
		args []string
		code int
		says []string
	}{
		{"a port", []string{port, "--cipher", "none"}, exitPass, []string{"busy stores 2 streams with 1 replica, 3 consumers", counts + "--sync default --cipher none --server-version 2.15.3"}},
		{"a port with a password", []string{"http://me:" + canary + "@" + port + "/varz", "--cipher", "none"}, exitPass, []string{counts}},
		{"the cipher is asked for", []string{encrypted.MonitorAddr().String()}, exitUsage, []string{counts, "add --cipher none, chacha or aes"}},
		{"the version is asked for", []string{refusing(t, plain, "varz"), "--cipher", "none"}, exitUsage, []string{counts, "add --server-version"}},
		{"no streams are told", []string{refusing(t, plain, "jsz"), "--cipher", "none"}, exitTool, []string{"for jsz: it is refused"}},
		{"the system account", []string{login("system"), "--cipher", "none"}, exitPass, []string{counts + "--sync default"}},
		{"an account", []string{login("app"), "--nats-config", always}, exitPass, []string{"using the ", " --size 500B" + counts + "--nats-config"}},
		{"an account does not tell how the server is set up", []string{login("app")}, exitUsage, []string{"the cluster does not tell everything; add --sync default or always (sync_interval), and --cipher"}},
		{"a context", []string{context, "--sync", "always", "--cipher", "aes"}, exitPass, []string{" --size 500B" + counts + "--sync always --cipher aes"}},
		{"a store", []string{store, "--rate", "10", "--sync", "default", "--server-version", "2.12.4"}, exitPass, []string{" --size 500B" + counts + "--sync default --cipher none --server-version 2.12.4"}},
		{"an encrypted store", []string{hidden}, exitUsage, []string{"--cipher aes", "add --rate (msg/s), and --size"}},
		{"what the user says wins", []string{store, "--rate", "77", "--streams", "9", "--sync", "always", "--cipher", "chacha", "--io-semaphore", "64"}, exitPass, []string{"--rate 77 --size 500B --streams 9 --consumers 3 --replicas 1 --sync always --cipher chacha --io-semaphore 64"}},
		{"an account without streams", []string{login("empty")}, exitTool, []string{"no streams are stored there: give the workload with --rate"}},
		{"an unknown context", []string{"nats-0"}, exitUsage, []string{"no context nats-0 (a monitoring port is written as nats-0:8222, a directory as ./nats-0)"}},
		{"a wrong password", []string{"nats://app:wrong-" + canary + "@" + plain.Addr().String()}, exitTool, []string{"refused"}},
		{"no store", []string{t.TempDir()}, exitUsage, []string{"is not a JetStream store"}},
		{"a port for clients", []string{plain.Addr().String()}, exitTool, []string{"4222 is for clients"}},
		{"creds alone", []string{port, "--creds", "x"}, exitUsage, []string{"--creds goes with --workload-from nats://HOST"}},
		{"a contradiction", []string{store, "--sync", "default", "--server-version", "2.15", "--replicas", "3", "--raft-groups", "1"}, exitUsage, []string{"--raft-groups 1: expected at least 2"}},
		{"too many replicas", []string{store, "--sync", "default", "--server-version", "2.15", "--replicas", "7"}, exitUsage, []string{"expected a whole number from 1 to 5"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			stdout, stderr, err := showProfile(t, append([]string{"raft", "--workload-from"}, test.args...)...)
			told := stderr + fmt.Sprint(err)
			if exitCode(err) != test.code || (err == nil) != (stdout != "") {
				t.Errorf("exit code %d, want %d:\n%s", exitCode(err), test.code, told)
			}
			for _, says := range test.says {
				if !strings.Contains(told, says) {
					t.Errorf("it does not say %q:\n%s", says, told)
				}
			}
			if strings.Contains(told+stdout, canary) {
				t.Errorf("it tells a secret:\n%s", told)
			}
			if err != nil {
				return
			}
			if p, err := profiles.Parse("mine.yaml", []byte(stdout)); err != nil || p.ID() != "my-raft/1" || p.Workload.Replicas != 1 || !strings.Contains(stdout, "# ") {
				t.Errorf("%+v, %v", p, err)
			}
		})
	}
}

// TestWantFromSilent: a server that gives no answer is named, with what to do.
func TestWantFromSilent(t *testing.T) {
	err := place{where: "nats-0:8222"}.failed(fmt.Errorf("ask for jsz: %w", context.DeadlineExceeded))
	if !strings.Contains(err.Error(), "nats-0:8222 gives no answer in time: name another server") {
		t.Error(err)
	}
}
