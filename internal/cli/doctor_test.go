package cli

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"storebench/internal/input"
)

// askDoctor runs storebench doctor with hardly any time between its looks.
func askDoctor(t *testing.T, args ...string) (out string, err error) {
	t.Helper()
	var text bytes.Buffer
	cmd := newDoctor()
	cmd.SetArgs(append([]string{"--interval", "10ms"}, args...))
	cmd.SetOut(&text)
	cmd.SilenceErrors, cmd.SilenceUsage = true, true
	err = cmd.ExecuteContext(t.Context())
	return text.String(), err
}

// canary is a secret that stands wherever one may stand, and must come out nowhere.
const canary = "canary-secret"

// patient is a healthy server with secrets in its configuration, its streams and its
// messages.
func patient(t *testing.T) *testServer {
	t.Helper()
	s := startServer(t, fmt.Sprintf(`server_name: patient
accounts {
  APP { jetstream: enabled, users: [ { user: app, password: %[1]s } ] }
  SYSTEM { users: [ { user: system, password: %[1]s } ] }
}
system_account: SYSTEM
jetstream { store_dir: %[2]q, max_file_store: 1GB, cipher: aes, key: %[1]s }
`, canary, t.TempDir()))
	nc, err := nats.Connect(fmt.Sprintf("nats://app:%s@%s", canary, s.Client))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(nc.Close)
	js, err := jetstream.New(nc)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "ORDERS", Subjects: []string{canary + ".>"}, Metadata: map[string]string{"token": canary}}); err != nil {
		t.Fatal(err)
	}
	if _, err := js.Publish(t.Context(), canary+".1", []byte(canary)); err != nil {
		t.Fatal(err)
	}
	return s
}

// TestDoctorKeepsSecrets: what is secret in URLs, the environment, a server's
// configuration, its messages and its log is in no output and in no bundle, and a bundle
// tells the same as the servers did.
func TestDoctorKeepsSecrets(t *testing.T) {
	t.Setenv("NATS_PASSWORD", canary)
	s := patient(t)
	log := filepath.Join(t.TempDir(), "nats.log")
	lines := fmt.Sprintf(`[7] 2026/11/22 06:31:08.123456 [INF] Server is ready
[7] 2026/11/22 06:32:08.123456 [WRN] Internal subscription on "%[1]s.1" took too long: 3.1s
[7] 2026/11/22 06:32:09.123456 [ERR] Error trying to connect to route (attempt 1): nats-route://route:%[1]s@nats-1:6222
[7] 2026/11/22 06:32:10.123456 [WRN] Internal subscription on "$JS.API.DIRECT.GET.KV_b.$KV.b.%[1]s" took too long: 3.1s
[7] 2026/11/22 06:32:11.123456 [ERR] 10.0.0.9:5 - cid:7 - Publish Violation - Subject "orders.%[1]s"
[7] 2026/11/22 06:32:12.123456 [ERR] 10.0.0.9:5 - lid:8 - Leafnode Error Permissions Violation for Publish to "orders.%[1]s"
PASSWORD=%[1]s
`, canary)
	if err := os.WriteFile(log, []byte(lines), 0o600); err != nil {
		t.Fatal(err)
	}
	bundle := filepath.Join(t.TempDir(), "bundle.tar.zst")
	seen := []string{
		"--monitor", fmt.Sprintf("http://me:%s@%s/?token=%[1]s", canary, s.Monitor),
		"--server", fmt.Sprintf("nats://system:%s@%s", canary, s.Client), "--log", log, "--out", bundle,
	}
	live, liveErr := askDoctor(t, seen...)
	again, err := askDoctor(t, bundle)
	if live == "" || live != again || exitCode(liveErr) != exitCode(err) {
		t.Errorf("the bundle tells\n%s\nand the servers told\n%s", again, live)
	}
	if info, err := os.Stat(bundle); err != nil || runtime.GOOS != "windows" && info.Mode() != 0o600 {
		t.Errorf("others can read the bundle, which names streams: %v, %v", info.Mode(), err)
	}
	requireNone(t, bundle, "patient", canary)
	for _, redacted := range []bool{false, true} {
		if redacted {
			if _, err := askDoctor(t, append(seen, "--redact")...); exitCode(err) == exitTool {
				t.Fatal(err)
			}
		}
		kept := unpacked(t, bundle)
		if strings.Contains(kept, canary) || strings.Contains(kept, "ORDERS") == redacted || accountName.MatchString(kept) == redacted {
			t.Errorf("redacted %v: it holds a secret, or a name that it must not, or not one that it must", redacted)
		}
	}
}

// accountName finds the account of the patient. The ids of servers and keys are random letters, and may hold its three.
var accountName = regexp.MustCompile(`\bAPP\b`)

// requireNone looks for secrets in a bundle, and in what each format tells of it, which is what
// it told of the servers.
func requireNone(t *testing.T, bundle, server string, secrets ...string) {
	t.Helper()
	told := map[string]string{"bundle": unpacked(t, bundle)}
	for _, format := range []string{"text", "json", "markdown", "html"} {
		told[format], _ = askDoctor(t, bundle, "-o", format) // its exit code is of the server
	}
	for format, text := range told {
		if !strings.Contains(text, server) {
			t.Errorf("%s does not tell of %s:\n%s", format, server, text)
		}
		for _, secret := range secrets {
			if strings.Contains(text, secret) {
				t.Errorf("%s holds a secret", format)
			}
		}
	}
}

func unpacked(t *testing.T, file string) string {
	t.Helper()
	f, err := os.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	in, err := input.Decompress(f)
	if err != nil {
		t.Fatal(err)
	}
	data, err := io.ReadAll(in)
	if err != nil || len(data) == 0 {
		t.Fatal(len(data), err)
	}
	return string(data)
}

// TestDoctorBadInput: what cannot be looked at is named, with what lets it be, and the rest
// is diagnosed all the same.
func TestDoctorBadInput(t *testing.T) {
	t.Parallel()
	s := patient(t)
	port := "http://" + s.Monitor
	closed, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	free := closed.Addr().String()
	if err := closed.Close(); err != nil {
		t.Fatal(err)
	}
	page := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "<html>") }))
	defer page.Close()
	old := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { // a version without most endpoints and fields
		if r.URL.Path != "/varz" && r.URL.Path != "/jsz" && r.URL.Path != "/healthz" { // which 2.10.0 has
			http.NotFound(w, r)
			return
		}
		fmt.Fprint(w, `{"server_id":"A","server_name":"old","version":"2.10.0","status":"ok",`+answeredAt+`}`)
	}))
	defer old.Close()
	guard := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusUnauthorized) }))
	defer guard.Close()
	context := filepath.Join(t.TempDir(), "system.json")
	if err := os.WriteFile(context, fmt.Appendf(nil, `{"url": "nats://%s", "user": "system", "password": %q}`, s.Client, canary), 0o600); err != nil {
		t.Fatal(err)
	}
	login := func(user string) string { return fmt.Sprintf("nats://%s:%s@%s", user, canary, s.Client) }
	for _, test := range []struct {
		name string
		args []string
		code int
		says string
	}{
		{"healthy", []string{"--monitor", port}, exitPass, "healthy"},
		{"one of two answers", []string{"--monitor", port, "--monitor", free}, exitInconclusive, "UNKNOWN http://" + free + " could not be looked at: nothing listens there"},
		{"closed", []string{"--monitor", free}, exitTool, "nothing listens there"},
		{"a login", []string{"--monitor", guard.URL}, exitTool, "http://USER:PASSWORD@HOST"},
		{"clients' port", []string{"--monitor", s.Client}, exitTool, "4222 is for clients"},
		{"a page", []string{"--monitor", page.URL, "--monitor", port}, exitInconclusive, "no monitoring port of a nats-server"},
		{"TLS", []string{"--monitor", strings.Replace(port, "http", "https", 1), "--monitor", port}, exitInconclusive, "write http://"},
		{"older", []string{"--monitor", old.URL}, exitPass, "?"},
		{"system account", []string{"--server", login("system")}, exitPass, "patient"},
		{"context", []string{"--context", context}, exitPass, "patient"},
		{"no context", []string{"--context", "missing", "--monitor", port}, exitInconclusive, "the servers of the system account: log in: "},
		{"another account", []string{"--server", login("app")}, exitTool, "not one of the system account"},
		{"unknown user", []string{"--server", login("nobody"), "--monitor", port}, exitInconclusive, "refused"},
		{"no store", []string{"--store", t.TempDir(), "--monitor", port}, exitInconclusive, "UNKNOWN the store /"},
		{"no address", []string{"--monitor", "nats://nats-0:4222"}, exitUsage, "it takes the URL"},
		{"creds alone", []string{"--creds", "x"}, exitUsage, "--server"},
		{"probe alone", []string{"--probe", "5s"}, exitUsage, "--store"},
		{"no log", []string{"--log", "missing.log"}, exitUsage, "open the log"},
		{"no log", []string{"main.go"}, exitUsage, "none is nats-server's"},
		{"bundle and server", []string{"../doctor/checkup/testdata/checkups/full.tar.zst", "--monitor", port}, exitUsage, "alone"},
	} {
		t.Run(test.name, func(t *testing.T) {
			out, err := askDoctor(t, test.args...)
			told := out + fmt.Sprint(err)
			if exitCode(err) != test.code || !strings.Contains(strings.Join(strings.Fields(told), " "), test.says) || strings.Contains(told, canary) {
				t.Errorf("exit code %d, want %d and %q:\n%s", exitCode(err), test.code, test.says, told)
			}
		})
	}
}
