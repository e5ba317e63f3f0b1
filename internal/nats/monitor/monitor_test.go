package monitor

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// secret must not appear in any response or error.
const secret = "canary-secret"

// startServer starts a nats-server with a system account and JetStream.
func startServer(t *testing.T, extraConfig string) *server.Server {
	t.Helper()
	file := filepath.Join(t.TempDir(), "nats.conf")
	config := fmt.Sprintf(`server_name: one
listen: "127.0.0.1:-1"
accounts {
  APP { jetstream: enabled, users: [ { user: app, password: %[1]s } ] }
  SYSTEM { users: [ { user: system, password: %[1]s } ] }
}
system_account: SYSTEM
jetstream { store_dir: %[2]q, max_file_store: 1GB }
%[3]s
`, secret, t.TempDir(), extraConfig)
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	opts, err := server.ProcessConfigFile(file)
	if err != nil {
		t.Fatal(err)
	}
	opts.NoLog, opts.NoSigs = true, true
	s, err := server.NewServer(opts)
	if err != nil {
		t.Fatal(err)
	}
	s.Start()
	t.Cleanup(func() { s.Shutdown(); s.WaitForShutdown() })
	if !s.ReadyForConnections(30 * time.Second) {
		t.Fatal("the server did not start")
	}
	return s
}

const httpPortConfig = `http: "127.0.0.1:-1"`

func clientURL(s *server.Server, user string) string {
	return fmt.Sprintf("nats://%s:%s@%s", user, secret, s.Addr())
}

// TestTake checks that HTTP and the system account return the same data, without secrets.
func TestTake(t *testing.T) {
	s := startServer(t, httpPortConfig)
	nc, err := nats.Connect(clientURL(s, "app"))
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	js, err := jetstream.New(nc)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "ORDERS", Subjects: []string{"orders"}, MaxBytes: 1 << 20}); err != nil {
		t.Fatal(err)
	}
	if _, err := js.Publish(t.Context(), "orders", []byte(secret)); err != nil {
		t.Fatal(err)
	}
	byHTTP, err := NewServer(s.MonitorAddr().String())
	if err != nil {
		t.Fatal(err)
	}
	system, err := Connect(Login{URL: clientURL(s, "system")})
	if err != nil {
		t.Fatal(err)
	}
	defer system.Close()
	all, err := system.Servers(t.Context())
	if err != nil || len(all) != 1 || all[0].Name != "one" {
		t.Fatalf("Servers = %v, %v; want one server", all, err)
	}
	for _, target := range []*Server{byHTTP, all[0]} {
		snap := TakeSnapshot(t.Context(), target, 10*time.Second)
		missingResponse := snap.Varz == nil || snap.Jsz == nil || snap.Health == nil
		if missingResponse || snap.Timing("connz").Error != "" {
			t.Fatalf("incomplete snapshot: %+v", snap)
		}
		v := snap.Varz
		wrongConfig := v.Name != "one" || v.JetStream.Config.MaxStore != 1<<30 || v.MemoryLimit != nil
		if wrongConfig || v.DiskWait == nil || v.Memory <= 0 {
			t.Errorf("unexpected varz: %+v", v)
		}
		a := snap.Jsz.Accounts
		oneStream := len(a) == 1 && len(a[0].Streams) == 1
		if !oneStream || a[0].Streams[0].State.Last != 1 || a[0].Streams[0].Config.Storage != "file" {
			t.Errorf("unexpected accounts: %+v", a)
		}
		if snap.Health.Status != "ok" || !snap.Responded() {
			t.Errorf("health = %+v, want ok", snap.Health)
		}
		if text := fmt.Sprintf("%+v", snap); strings.Contains(text, secret) {
			t.Error("the snapshot contains a secret")
		}
	}
}

func TestAddressErrors(t *testing.T) {
	s := startServer(t, httpPortConfig)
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
	tlsServer := httptest.NewUnstartedServer(http.NotFoundHandler())
	tlsServer.Config.ErrorLog = log.New(io.Discard, "", 0)
	tlsServer.StartTLS()
	defer tlsServer.Close()
	followed := false
	other := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { followed = true }))
	defer other.Close()
	redirect := httptest.NewServer(http.RedirectHandler(strings.Replace(other.URL, "//", "//me:"+secret+"@", 1), http.StatusFound))
	defer redirect.Close()
	for address, want := range map[string]string{
		"http://me:" + secret + "@" + free:                 "connection refused",
		s.Addr().String():                                  "4222 is for clients",
		"https://" + s.MonitorAddr().String():              "use http://",
		strings.Replace(tlsServer.URL, "https", "http", 1): "use https://",
		redirect.URL:                  "redirected to " + other.URL,
		tlsServer.URL:                 "SSL_CERT_FILE",
		page.URL + "?token=" + secret: "not a nats-server monitoring port",
		"http://" + s.MonitorAddr().String() + "/elsewhere": "check the port",
	} {
		server, err := NewServer(address)
		if err != nil {
			t.Fatal(err)
		}
		_, err = server.Varz(t.Context())
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), secret) {
			t.Errorf("%s: %v, want %q", address, err, want)
		}
	}
	if followed {
		t.Error("a redirect was followed")
	}
	for _, address := range []string{"", "nats://127.0.0.1:4222", "http://", "::", "http://me:12/pw@127.0.0.1:8222"} {
		if _, err := NewServer(address); err == nil {
			t.Errorf("%q was accepted", address)
		}
	}
}

func TestLoginErrors(t *testing.T) {
	s := startServer(t, "")
	wrong := fmt.Sprintf("nats://nobody:%s@%s", secret, s.Addr())
	for url, want := range map[string]error{wrong: ErrRefused, "nats://me:" + secret + "@127.0.0.1:1": ErrUnreachable, "nats://me:" + secret + "@[::1": errInvalidAddress,
		"me:" + secret + "#1@127.0.0.1:1": errInvalidAddress} {
		_, err := Connect(Login{URL: url})
		wrongError := err == nil || want != nil && !errors.Is(err, want)
		if wrongError || strings.Contains(err.Error(), secret) {
			t.Errorf("Connect = %v, want %v without the password", err, want)
		}
	}
	system, err := Connect(Login{URL: clientURL(s, "app")})
	if err != nil {
		t.Fatal(err)
	}
	defer system.Close()
	if _, err := system.Servers(t.Context()); !errors.Is(err, ErrRefused) {
		t.Errorf("Servers = %v, want ErrRefused", err)
	}
}

// A hung endpoint does not block the others.
func TestHungEndpoint(t *testing.T) {
	const timeout = 200 * time.Millisecond
	responses := func(ctx context.Context, req request) (io.ReadCloser, error) {
		if req.endpoint == "raftz" {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		return io.NopCloser(strings.NewReader(`{"server_id":"A"}`)), nil
	}
	snap := TakeSnapshot(t.Context(), &Server{Name: "one", send: responses}, timeout)
	if hung := snap.Timing("raftz"); !hung.Hung || hung.Took < timeout || snap.Varz == nil || snap.Health == nil {
		t.Errorf("timings = %+v, want raftz to time out, and varz and healthz to succeed", snap.Timings)
	}
}

// TestRecheckHealth checks which health errors are treated as transient. Each key is a sequence of responses.
func TestRecheckHealth(t *testing.T) {
	texts := map[byte]string{'.': `{"status":"ok"}`, 'c': `{"errors":[{"error":"JetStream consumer 'A > S > C' is not current"}]}`, 's': `{"errors":[{"error":"JetStream stream 'A > S' is not current"}]}`}
	texts['n'], texts['l'] = `{"error":"failed to be ready for connections after 1ms: "}`, `{"error":"failed to be ready for connections after 1ms: server"}`
	texts['m'] = `{"error":"JetStream stream 'A > S' could not be recovered"}`
	for responses, healthy := range map[string]bool{".m.": true, "mmml.": true, ".mmmmm": false, ".m?": false, ".n.": true, ".nn": false, ".l.": false, "..": true, ".c.": true, ".cc": false, ".cs": false, ".c?": false, "cc.": false, ".s.": false} {
		n := 0
		send := func(_ context.Context, req request) (io.ReadCloser, error) {
			if req.endpoint != "healthz" {
				return io.NopCloser(strings.NewReader("{}")), nil
			}
			n++
			return io.NopCloser(strings.NewReader(texts[responses[n-1]])), nil
		}
		if h := TakeSamples(t.Context(), []*Server{{Name: "one", send: send}}, 0, time.Minute)[0].After.Health; (h.Reasons() == nil) != healthy {
			t.Errorf("responses %q: health = %+v, want healthy = %v", responses, h, healthy)
		}
	}
}

// At max_connections the server usually closes the connection before the client has read the reason.
func TestLoginAtMaxConnections(t *testing.T) {
	if err := explainConnectError(errors.New("write tcp: write: broken pipe")); !strings.Contains(err.Error(), "max_connections") {
		t.Error(err)
	}
}
