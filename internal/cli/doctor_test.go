package cli

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"storebench/internal/command"
	"storebench/internal/doctor/diagnosis"
	"storebench/internal/doctor/doctorcmd"
)

const (
	recordedLogs = "../doctor/testdata/logs/"
	recordedHeap = "../nats/heap/testdata/receiver-2.15.3.pb.gz"

	readyLine = "[7] 2026/05/02 03:10:00.100000 [INF] Server is ready\n"
	slowLine  = "[7] 2026/11/22 06:31:00.123456 [WRN] Filestore [S] WriteFullState took 1m6.1s (73 bytes)\n"
)

// runDoctor runs doctor with a minimal interval between snapshots and returns its stdout.
func runDoctor(t *testing.T, args ...string) (string, error) {
	t.Helper()
	return executeRoot(t, append([]string{"doctor", "--interval", "10ms"}, args...)...)
}

// doctorCase is a command line with its expected result.
type doctorCase struct {
	name   string
	args   []string
	code   int
	answer string // "STORAGE" or "STORAGE/KIND"; empty if there is no report
	text   string // in the JSON report or the error
}

// run runs doctor --json and checks its exit code, answer and text, and that no secret leaks.
func (c doctorCase) run(t *testing.T) {
	t.Helper()
	out, err := runDoctor(t, append([]string{"--json"}, c.args...)...)
	var r diagnosis.Report
	if out != "" {
		if err := json.Unmarshal([]byte(out), &r); err != nil {
			t.Fatalf("%s: %v:\n%s", c.name, err, out)
		}
		if len(strings.Fields(r.Severity.String()+" "+r.Headline)) > 15 || len(r.Steps) > diagnosis.MaxSteps {
			t.Errorf("%s: the headline or the steps are too long:\n%s", c.name, out)
		}
	}
	all := strings.ReplaceAll(out, `\u003e`, ">") + command.ErrorText(err)
	answer := strings.TrimSuffix(string(r.Storage)+"/"+string(r.Kind), "/")
	if strings.Contains(all, canary) {
		t.Errorf("%s: the output contains %q:\n%s", c.name, canary, all)
	}
	if command.ExitCode(err) != c.code || answer != c.answer || !strings.Contains(all, c.text) {
		t.Errorf("%s: exit code %d and %q, want %d, %q and %q:\n%s", c.name, command.ExitCode(err), answer, c.code, c.answer, c.text, all)
	}
}

// compressed returns text as compressed by newWriter.
func compressed(t *testing.T, text string, newWriter func(io.Writer) io.WriteCloser) string {
	t.Helper()
	var buf bytes.Buffer
	w := newWriter(&buf)
	_, err := io.WriteString(w, text)
	if err := errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	return buf.String()
}

func TestDoctorFiles(t *testing.T) {
	t.Parallel()
	file := func(name, text string) string { return tempFile(t, name, text) }
	gzipped := compressed(t, slowLine, func(w io.Writer) io.WriteCloser { return gzip.NewWriter(w) })
	zstded := compressed(t, slowLine, func(w io.Writer) io.WriteCloser { z, _ := zstd.NewWriter(w); return z })
	ready := file("a.log", readyLine)
	rotated := file("b.log.1", readyLine)
	current := filepath.Join(filepath.Dir(rotated), "b.log")
	if err := os.WriteFile(current, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []doctorCase{
		{"a log", []string{ready}, command.ExitPass, "none", `"severity": "clear"`},
		{"gzip", []string{file("n0.log", gzipped)}, command.ExitFail, "yes/slow", "too slow on n0"},
		{"zstd", []string{file("n0.log", zstded)}, command.ExitFail, "yes/slow", "too slow on n0"},
		{"truncated gzip", []string{file("n0.log", gzipped[:20])}, command.ExitTool, "", "n0.log"},
		{"a log and a truncated one", []string{ready, file("n0.log", gzipped[:20])}, command.ExitInconclusive, "unknown", "n0.log"},
		{"a log with binary and huge lines", []string{file("n0.log", "\x00\xff\n"+strings.Repeat("y", 2<<20)+"\n"+slowLine)}, command.ExitFail, "yes/slow", ""},
		{"a log and another file", []string{ready, file("notes.txt", strings.Repeat("x\n", 20))}, command.ExitInconclusive, "unknown", "notes.txt"},
		{"a log and an empty one", []string{ready, file("c.log", "")}, command.ExitInconclusive, "unknown", "c.log"},
		{"a log that was just rotated", []string{rotated, current}, command.ExitPass, "none", `"severity": "clear"`},
		{"no line in the time range", []string{ready, "--since", "2030-01-01"}, command.ExitInconclusive, "unknown", ""},
		{"empty", []string{file("x", "")}, command.ExitUsage, "", "no nats-server log line"},
		{"NUL bytes", []string{file("x", strings.Repeat("\x00", 5000))}, command.ExitUsage, "", "no nats-server log line"},
		{"one huge line", []string{file("x", strings.Repeat("x", 3<<20))}, command.ExitUsage, "", "no nats-server log line"},
		{"another program's log", []string{file("x", "password="+canary+"\n")}, command.ExitUsage, "", "no nats-server log line"},
		{"an executable", []string{file("x", "\x7fELF\x00"+slowLine)}, command.ExitUsage, "", "executable"},
		{"a directory of logs", []string{filepath.Dir(ready)}, command.ExitUsage, "", "*.log"},
		{"a directory of logs in upper case", []string{filepath.Dir(file("NATS.LOG", slowLine))}, command.ExitUsage, "", "*.[lL][oO][gG]*"},
		{"a log in upper case", []string{file("N0.LOG.1", slowLine)}, command.ExitFail, "yes/slow", "too slow on N0 "},
		{"a log after NUL bytes", []string{file("n0.log", strings.Repeat("\x00", 1<<17)+"\n"+slowLine)}, command.ExitFail, "yes/slow", ""},
		{"a heap profile over the limit", []string{file("big.pb", strings.Repeat("\x0a\x02\x08\x00", 3<<20))}, command.ExitUsage, "", "big.pb is not a text file, and not a nats-server heap profile: it is larger than 8 MiB"},
		{"a missing file", []string{"missing.log"}, command.ExitUsage, "", "missing.log"},
		{"an empty argument", []string{""}, command.ExitUsage, "", "empty"},

		{"a peer's disk hung", []string{recordedLogs + "hang-long-2/nats-1.log.gz"}, command.ExitInconclusive, "unknown", "Add the log of nats-0"},
		{"a small heap", []string{recordedHeap}, command.ExitPass, "none", "on receiver-2.15.3."},
		{"a heap profile of a large process", []string{recordedHeap, "--rss", "3GB", "-v"}, command.ExitPass, "likely/catchup-memory", `"resident": 3000000000`},
		{"--rss without a unit", []string{recordedHeap, "--rss", "77"}, command.ExitUsage, "", "77GiB"},
		{"--rss without a profile", []string{ready, "--rss", "1GB"}, command.ExitUsage, "", "heap profile"},

		{"no source", nil, command.ExitUsage, "", "specify a log"},
		{"a nats.conf", []string{file("nats.conf", "jetstream { key: "+canary+" }")}, command.ExitUsage, "", "no nats-server log line"},

		{"a bad time", []string{ready, "--since", "yesterday"}, command.ExitUsage, "", "2h"},
		{"an empty time range", []string{ready, "--since", "1h", "--until", "2h"}, command.ExitUsage, "", "before --since"},
	} {
		c.run(t)
	}
}

func TestDoctorDecodesLogs(t *testing.T) {
	t.Parallel()
	const dir = "../doctor/logs/testdata/"
	plain, plainErr := os.ReadFile(dir + "file-size-limit.log")
	utf16, utf16Err := os.ReadFile(dir + "utf16-server.log")
	if err := errors.Join(plainErr, utf16Err); err != nil {
		t.Fatal(err)
	}
	want, _ := runDoctor(t, "--json", tempFile(t, "n.log", string(plain)))
	for name, log := range map[string]string{
		"byte-order mark":   "\ufeff" + string(plain),
		"UTF-16":            string(utf16),
		"compressed UTF-16": compressed(t, string(utf16), func(w io.Writer) io.WriteCloser { return gzip.NewWriter(w) }),
	} {
		if got, err := runDoctor(t, "--json", tempFile(t, "n.log", log)); got != want || command.ExitCode(err) != command.ExitFail {
			t.Errorf("%s: got %v and\n%s\nwant\n%s", name, err, got, want)
		}
	}
	mixed := tempFile(t, "n.log", readyLine+string(utf16))
	doctorCase{"UTF-16 after UTF-8", []string{mixed}, command.ExitInconclusive, "unknown", "UTF-16"}.run(t)
}

// serve returns the URL of an HTTP server that runs until the test ends.
func serve(t *testing.T, handler http.HandlerFunc) string {
	s := httptest.NewServer(handler)
	t.Cleanup(s.Close)
	return s.URL
}

func TestDoctorAddresses(t *testing.T) {
	t.Parallel()
	s := startServerWithSecrets(t)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	closed := listener.Addr().String()
	if err := listener.Close(); err != nil {
		t.Fatal(err)
	}
	webPage := serve(t, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "<html>") })
	unauthorized := serve(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusUnauthorized) })
	profiler := serve(t, func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, recordedHeap) })
	withPassword := func(url string) string { return strings.Replace(url, "//", "//me:"+canary+"@", 1) }
	const clear = `"severity": "clear"`
	oldLog := func(message string) string {
		return tempFile(t, "alpha.log", "[7] 2020/06/14 02:00:00.000000 "+message+"\n")
	}
	for _, c := range []doctorCase{
		{"healthy", []string{s.Monitor}, command.ExitPass, "none", "No sign of a storage problem on alpha."},
		{"a temporary store", []string{startServer(t, fmt.Sprintf("jetstream { store_dir: %q }", t.TempDir())).Monitor}, command.ExitPass, "yes/not-persistent", "/jetstream NEW_DIR/"},
		{"an endpoint", []string{s.Monitor + "/varz"}, command.ExitPass, "none", clear},
		{"the same server twice", []string{s.Monitor, strings.Replace(s.Monitor, "127.0.0.1", "localhost", 1)}, command.ExitPass, "none", clear},
		{"a closed port", []string{closed}, command.ExitTool, "", closed},
		{"one of two ports closed", []string{s.Monitor, closed}, command.ExitInconclusive, "unknown", "Could not examine http://" + closed},
		{"a login is required", []string{unauthorized}, command.ExitTool, "", "USER:PASSWORD@HOST"},
		{"the client port", []string{s.Client}, command.ExitTool, "", "clients"},
		{"a client URL", []string{withPassword("nats://" + s.Client)}, command.ExitUsage, "", "for clients"},
		{"a web page", []string{webPage, s.Monitor}, command.ExitInconclusive, "unknown", webPage},
		{"a profiling port", []string{withPassword(profiler) + "/debug/pprof/heap", "--rss", "3GB"}, command.ExitPass, "likely/catchup-memory", ""},
		{"not a profiling port", []string{withPassword(webPage) + "/debug/pprof/heap"}, command.ExitUsage, "", "heap profile"},
		{"a slow disk long ago", []string{s.Monitor, oldLog("[WRN] Filestore [S] WriteFullState took 1m6.1s (73 bytes)")}, command.ExitPass, "yes/slow", "Earlier: "},
		{"a slow request long ago", []string{s.Monitor, oldLog(`[WRN] Internal subscription on "$JS.API.INFO" took too long: 9m0s`)}, command.ExitPass, "none", "Earlier: "},
		{"a stream deleted long ago", []string{s.Monitor, oldLog("[WRN] Detected orphaned stream 'SHOP > ORDERS', will cleanup")}, command.ExitFail, "likely/damaged", "SHOP > ORDERS"},
	} {
		c.run(t)
	}
}

// A server is not CLEAR if a proxy blocks an endpoint, even in only one of the two snapshots.
func TestDoctorBlockedEndpoint(t *testing.T) {
	t.Parallel()
	responses := map[string]string{
		"/varz": `{"server_id":"A","server_name":"alpha","version":"2.15.3"}`, "/healthz": `{"status":"ok"}`,
		"/jsz": `{"now":"2026-05-02T03:00:00Z"}`, "/raftz": `{}`, "/routez": `{"server_name":"alpha"}`,
	}
	const loginPage = "<html>log in</html>"
	for _, tt := range []struct {
		path   string
		status int
		body   string // empty to block only the first request
	}{
		{}, {"/jsz", http.StatusForbidden, loginPage}, {"/varz", http.StatusForbidden, loginPage},
		{"/healthz", http.StatusOK, loginPage}, {"/healthz", http.StatusNotFound, loginPage},
		{"/jsz", http.StatusOK, `{"message":"log in"}`}, {"/jsz", http.StatusOK, "null"}, {"/jsz", http.StatusBadGateway, ""},
	} {
		var requests atomic.Int32
		url := serve(t, func(w http.ResponseWriter, r *http.Request) {
			switch response, known := responses[r.URL.Path]; {
			case r.URL.Path == tt.path && (requests.Add(1) == 1 || tt.body != ""):
				w.WriteHeader(tt.status)
				fmt.Fprint(w, tt.body)
			case known:
				fmt.Fprint(w, response)
			default:
				http.NotFound(w, r)
			}
		})
		c := doctorCase{fmt.Sprint(tt), []string{url}, command.ExitInconclusive, "unknown", tt.path}
		if tt.path == "" {
			c.code, c.answer = command.ExitPass, "none"
		}
		c.run(t)
	}
}

// A stream that a real server cannot load is found through its monitoring port, which does not give the reason.
func TestDoctorDamagedStream(t *testing.T) {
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
	if _, err := js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "ORDERS"}); err != nil {
		t.Fatal(err)
	}
	s.stop()
	if err := os.WriteFile(filepath.Join(store, "jetstream", "$G", "streams", "ORDERS", "meta.sum"), []byte("0000000000000000"), 0o600); err != nil {
		t.Fatal(err)
	}
	address := startServer(t, config).Monitor
	doctorCase{"monitoring", []string{address}, command.ExitFail, "unknown", "'$G > ORDERS' could not be recovered"}.run(t)
}

func TestDoctorInterruptedOnOpenPipe(t *testing.T) {
	stdin, writer := io.Pipe()
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		_, _ = io.WriteString(writer, readyLine) // returns once doctor is reading
		cancel()
	}()
	defer writer.Close()
	root := newRoot()
	root.SetArgs([]string{"doctor", "-"})
	root.SetIn(stdin)
	if err := root.ExecuteContext(ctx); command.ExitCode(err) != command.ExitInterrupted {
		t.Errorf("got %v, want an interruption", err)
	}
}

func TestParseTime(t *testing.T) {
	now := time.Date(2026, 11, 22, 12, 0, 0, 0, time.UTC)
	for value, want := range map[string]string{
		"2h": "2026-11-22T10:00:00Z", "2026-11-22 06:30": "2026-11-22T06:30:00Z", "2026-11-22T07:30:00+01:00": "2026-11-22T06:30:00Z",
		"2d": "2026-11-20T12:00:00Z", "yesterday": "", "-2h": "", "25:00": "", "1.500s": "",
	} {
		got, err := doctorcmd.ParseTime("--since", value, now)
		if (err != nil) != (want == "") || err == nil && got.UTC().Format(time.RFC3339) != want {
			t.Errorf("%s: got %v, %v, want %q", value, got, err, want)
		}
	}
}
