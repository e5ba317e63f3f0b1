package cli

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// TestDoctorLostStream: a server that could not load a stream is failing, and the stream is named;
// a redacted bundle tells the same without the name.
func TestDoctorLostStream(t *testing.T) {
	t.Parallel()
	store := t.TempDir()
	config := fmt.Sprintf("server_name: alpha\njetstream { store_dir: %q }", store)
	s := startServer(t, config)
	nc, err := nats.Connect(s.Client)
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	js, err := jetstream.New(nc)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"ORDERS", "PAYMENTS"} {
		if _, err := js.CreateStream(t.Context(), jetstream.StreamConfig{Name: name}); err != nil {
			t.Fatal(err)
		}
	}
	s.stop()
	if err := os.WriteFile(filepath.Join(store, "jetstream", "$G", "streams", "ORDERS", "meta.sum"), []byte("0000000000000000"), 0o600); err != nil {
		t.Fatal(err)
	}
	port := "http://" + startServer(t, config).Monitor
	bundle := filepath.Join(t.TempDir(), "bundle.tar")
	out, err := askDoctor(t, "--monitor", port, "--out", bundle, "--redact")
	if exitCode(err) != exitFail || !strings.HasPrefix(out, "FAILING ") || !strings.Contains(out, "'$G > ORDERS' could not be recovered") || strings.Contains(out, "$G > PAYMENTS' could") {
		t.Errorf("exit code %d:\n%s", exitCode(err), out)
	}
	out, err = askDoctor(t, bundle)
	if exitCode(err) != exitFail || !strings.Contains(out, "could not be recovered") || strings.Contains(unpacked(t, bundle), "ORDERS") {
		t.Errorf("redacted, exit code %d:\n%s", exitCode(err), out)
	}
}

// TestDoctorUnhealthy: no server is clear that says of itself that it is not healthy, and its own
// words are told.
func TestDoctorUnhealthy(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name   string
		status int
		health string
		code   int
		says   string
	}{
		{"healthy", 200, `{"status":"ok"}`, exitPass, "CLEAR healthy"},
		{"a stream is lost", 503, `{"status":"error","errors":[{"type":"STREAM","account":"A","stream":"ORDERS","error":"JetStream stream 'A > ORDERS' could not be recovered"}]}`, exitFail, "'A > ORDERS' could not be recovered"},
		{"without details", 503, `{"status":"unavailable","error":"JetStream stream 'A > ORDERS' could not be recovered"}`, exitFail, "'A > ORDERS' could not be recovered"},
		{"a stream is on no disk", 503, `{"status":"error","errors":[{"type":"STREAM","account":"A","stream":"ORDERS","error":"JetStream stream 'A > ORDERS' is not current: stream not found"}]}`, exitFail, "'A > ORDERS' is not current: stream not found"},
		{"a stream was not opened", 503, `{"status":"error","errors":[{"type":"STREAM","account":"A","stream":"ORDERS","error":"JetStream stream 'A > ORDERS' is not current: stream assignment error: error creating store for stream"}]}`, exitFail, "streams cannot be used on alpha"},
		{"a stream takes no writes", 503, `{"status":"error","errors":[{"type":"STREAM","account":"A","stream":"ORDERS","error":"JetStream stream 'A > ORDERS' write error: input/output error"}]}`, exitFail, "write error: input/output error"},
		{"a message is too large", 503, `{"status":"error","errors":[{"type":"STREAM","account":"A","stream":"ORDERS","error":"JetStream stream 'A > ORDERS' write error: message too large"}]}`, exitFail, "stopped at it: not the disk"},
		{"no memory for a write", 503, `{"status":"error","errors":[{"type":"STREAM","account":"A","stream":"ORDERS","error":"JetStream stream 'A > ORDERS' write error: cannot allocate memory"}]}`, exitFail, "the system had no memory"},
		{"the disk besides", 503, `{"status":"error","errors":[{"type":"STREAM","account":"A","stream":"CARTS","error":"JetStream stream 'A > CARTS' write error: input/output error"},{"type":"STREAM","account":"A","stream":"ORDERS","error":"JetStream stream 'A > ORDERS' write error: message too large"}]}`, exitFail, "writes fail on alpha"},
		{"JetStream is off", 503, `{"status":"error","errors":[{"type":"JETSTREAM","error":"JetStream not enabled (10076)"}]}`, exitFail, "JetStream not enabled"},
		{"a consumer is lost", 503, `{"status":"error","errors":[{"type":"CONSUMER","account":"A","stream":"ORDERS","consumer":"mail","error":"JetStream consumer 'A > ORDERS > mail' is not current: consumer not found"}]}`, exitInconclusive, "'A > ORDERS > mail' is not current: consumer not found"},
		{"no meta leader", 503, `{"status":"error","errors":[{"type":"JETSTREAM","error":"JetStream has not established contact with a meta leader"}]}`, exitFail, "FAILING JetStream does not work on alpha without a meta leader"},
		{"it starts", 500, `{"status":"error","errors":[{"type":"CONNECTION","error":"failed to be ready for connections after 1ms"}]}`, exitInconclusive, "failed to be ready for connections"},
		{"no reason", 503, `{"status":"unavailable"}`, exitInconclusive, "unavailable"},
		{"nothing", 503, "", exitInconclusive, "alpha: it answers 503 Service Unavailable"},
		{"a page", 502, "<html>Bad Gateway</html>", exitInconclusive, "alpha: it answers 502 Bad Gateway"},
		{"an error that is ok", 500, `{"status":"ok"}`, exitInconclusive, "alpha: it answers 500 Internal Server Error"},
	} {
		t.Run(test.name, func(t *testing.T) {
			s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				switch r.URL.Path {
				case "/varz":
					fmt.Fprint(w, `{"server_id":"A","server_name":"alpha","version":"2.15.3"}`)
				case "/jsz":
					fmt.Fprint(w, `{`+answeredAt+`}`)
				case "/healthz":
					w.WriteHeader(test.status)
					fmt.Fprint(w, test.health)
				default:
					http.NotFound(w, r)
				}
			}))
			defer s.Close()
			out, err := askDoctor(t, "--monitor", s.URL)
			if exitCode(err) != test.code || !strings.Contains(strings.Join(strings.Fields(out), " "), test.says) {
				t.Errorf("exit code %d, want %d and %q:\n%s", exitCode(err), test.code, test.says, out)
			}
		})
	}
}

// TestDoctorDeletedStream: a stream that a server deleted hours ago is still gone, however healthy the server is.
func TestDoctorDeletedStream(t *testing.T) {
	t.Parallel()
	log := filepath.Join(t.TempDir(), "alpha.log")
	const lines = "[7] 2026/06/14 02:00:00.000000 [WRN] Detected orphaned stream 'SHOP > ORDERS', will cleanup\n" +
		"[7] 2026/06/14 09:00:00.000000 [INF] Server is ready\n"
	if err := os.WriteFile(log, []byte(lines), 0o600); err != nil {
		t.Fatal(err)
	}
	out, err := askDoctor(t, "--monitor", "http://"+startServer(t, "server_name: alpha").Monitor, "--log", log)
	if exitCode(err) != exitFail || !strings.HasPrefix(out, "FAILING ") || !strings.Contains(out, "SHOP > ORDERS") || strings.Contains(out, "nothing of it now") {
		t.Errorf("exit code %d:\n%s", exitCode(err), out)
	}
}

// TestDoctorWithoutLeader: where the other server of two is gone, JetStream does not work, and that server is named.
func TestDoctorWithoutLeader(t *testing.T) {
	t.Parallel()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		answer, known := map[string]string{
			"/varz":    `{"server_id":"A","server_name":"alpha","version":"2.15.3","cluster":{"name":"east"},"gomaxprocs":1,"cpu":99}`,
			"/healthz": `{"status":"error","errors":[{"type":"JETSTREAM","error":"JetStream has not established contact with a meta leader"}]}`,
			"/jsz":     `{` + answeredAt + `,"meta_cluster":{"name":"east","cluster_size":2,"replicas":[{"name":"alpha","current":true,"active":60000000000},{"name":"beta","current":false,"active":0}]}}`,
			"/routez":  `{"server_name":"alpha","routes":[]}`,
		}[r.URL.Path]
		switch {
		case !known:
			http.NotFound(w, r)
			return
		case r.URL.Path == "/healthz":
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		fmt.Fprint(w, answer)
	}))
	defer s.Close()
	out, err := askDoctor(t, "--monitor", s.URL)
	if first, _, _ := strings.Cut(out, "\nsince"); exitCode(err) != exitFail || !strings.HasPrefix(out, "FAILING ") || !strings.Contains(first, "lost beta") || strings.Contains(first, "lost alpha") {
		t.Errorf("exit code %d:\n%s", exitCode(err), out)
	}
}

// TestDoctorRefused: a server that may not tell its streams, its groups or its health is not clear.
func TestDoctorRefused(t *testing.T) {
	t.Parallel()
	const page = "<html>log in</html>"
	for _, test := range []struct {
		refused string
		status  int
		body    string // empty where only the first request is refused
	}{
		{"/jsz", http.StatusForbidden, page}, {"/raftz", http.StatusForbidden, page}, {"/varz", http.StatusForbidden, page}, {"/healthz", http.StatusOK, page},
		{"/jsz", http.StatusNotFound, page}, {"/varz", http.StatusNotFound, page}, {"/healthz", http.StatusNotFound, page},
		{"/jsz", http.StatusOK, `{"message":"log in"}`}, {"/jsz", http.StatusOK, "null"}, {"/jsz", http.StatusBadGateway, ""}, {},
	} {
		refused := test.refused
		var asked atomic.Int32
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			answer, known := map[string]string{
				"/varz": `{"server_id":"A","server_name":"alpha","version":"2.15.3"}`, "/healthz": `{"status":"ok"}`, "/jsz": `{` + answeredAt + `}`, "/raftz": `{}`,
				"/routez": `{"server_name":"alpha"}`,
			}[r.URL.Path]
			switch {
			case r.URL.Path == refused && (asked.Add(1) == 1 || test.body != ""):
				w.WriteHeader(test.status)
				fmt.Fprint(w, test.body)
			case known:
				fmt.Fprint(w, answer)
			default:
				http.NotFound(w, r)
			}
		}))
		out, err := askDoctor(t, "--monitor", s.URL)
		s.Close()
		if refused == "" {
			if exitCode(err) != exitPass || !strings.HasPrefix(out, "CLEAR ") {
				t.Errorf("nothing refused, exit code %d:\n%s", exitCode(err), out)
			}
		} else if first, _, _ := strings.Cut(out, "\nsince"); exitCode(err) != exitInconclusive || !strings.Contains(first, refused+" of alpha") {
			t.Errorf("%s refused, exit code %d:\n%s", refused, exitCode(err), out)
		}
	}
}

// answeredAt is in each answer of /jsz.
const answeredAt = `"now":"2026-05-02T03:00:00Z"`
