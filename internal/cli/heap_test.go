package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"storebench/internal/doctor/servers"
)

// profileHeap runs storebench heap.
func profileHeap(t *testing.T, args ...string) (out string, err error) {
	t.Helper()
	var text bytes.Buffer
	cmd := newHeap()
	cmd.SetArgs(args)
	cmd.SetOut(&text)
	cmd.SilenceErrors, cmd.SilenceUsage = true, true
	err = cmd.ExecuteContext(t.Context())
	return text.String(), err
}

// TestProfileHeapOfServer asks a real nats-server, which is the linked-in one in this
// process: its profile is known, and with the runtime's figures the parts of its resident
// memory.
func TestProfileHeapOfServer(t *testing.T) {
	rate := runtime.MemProfileRate
	runtime.MemProfileRate = 1 << 10 // so that a small server is seen
	defer func() { runtime.MemProfileRate = rate }()
	s, err := server.NewServer(&server.Options{
		Host: "127.0.0.1", Port: -1, HTTPHost: "127.0.0.1", HTTPPort: -1, ProfPort: -1, JetStream: true, StoreDir: t.TempDir(), NoSigs: true, NoLog: true,
	})
	if err != nil {
		t.Fatal(err)
	}
	s.Start()
	t.Cleanup(func() { s.Shutdown(); s.WaitForShutdown() })
	if !s.ReadyForConnections(30 * time.Second) {
		t.Fatal("the server does not start")
	}
	out, err := profileHeap(t, "http://"+s.ProfilerAddr().String(), "--gc", "--monitor", "http://"+s.MonitorAddr().String(), "-o", "json")
	if err != nil {
		t.Fatal(err)
	}
	var h servers.Heap
	if err := json.Unmarshal([]byte(out), &h); err != nil {
		t.Fatal(err)
	}
	parts := map[string]int64{}
	for _, p := range h.Parts {
		parts[p.Name] = p.Bytes
	}
	if h.Version == "" || h.Profile.Bytes <= 0 || h.Stats == nil || h.Stats.HeapAlloc <= 0 || h.Resident < 1<<20 {
		t.Errorf("%s", out)
	}
	var sum int64
	for _, bytes := range parts {
		sum += bytes
	}
	if parts["runtime"] <= 0 || parts["stacks"] <= 0 || sum != h.Resident {
		t.Errorf("parts %v of %d", parts, h.Resident)
	}
}

const recordedHeap = "../../internal/nats/heap/testdata/receiver-2.15.3.pb.gz"

// TestProfileHeapFormats: each format tells the largest factor, its share, and what is
// outside of the profile.
func TestProfileHeapFormats(t *testing.T) {
	for format, words := range map[string][]string{
		"text":     {"heap      59 % of the 253 MiB in use is for: Catch-up", "resident  536 MiB", "outside", "max_outstanding_catchup"},
		"json":     {`"name": "catchup-blocks"`, `"resident": 562000000`},
		"markdown": {"| catchup-blocks | 149 MiB | 59 % |", "| outside |"},
		"html":     {"<h1>heap</h1>", ">catchup-blocks<", ">outside<"},
	} {
		out, err := profileHeap(t, recordedHeap, "--rss", "562MB", "-o", format)
		if err != nil {
			t.Fatal(err)
		}
		for _, word := range words {
			if !strings.Contains(out, word) {
				t.Errorf("%s does not say %q:\n%s", format, word, out)
			}
		}
	}
}

// TestProfileHeapRefused: what is not asked rightly is the user's to mend, and what a
// server does not answer is told; a password in the URL is in no error.
func TestProfileHeapRefused(t *testing.T) {
	missing := filepath.Join(t.TempDir(), "heap.pb.gz")
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/debug/pprof/heap":
			http.ServeFile(w, r, recordedHeap)
		case "/page":
			fmt.Fprint(w, "<html>")
		default:
			http.NotFound(w, r)
		}
	}))
	defer server.Close()
	secret := strings.Replace(server.URL, "http://", "http://me:canary-secret@", 1)
	for _, test := range []struct {
		args []string
		code int
		says string
	}{
		{[]string{missing}, exitUsage, "open the profile"},
		{[]string{"heap_test.go"}, exitUsage, "no heap profile of a nats-server"},
		{[]string{recordedHeap, "--rss", "much"}, exitUsage, "77GB"},
		{[]string{recordedHeap, "--rss", "1GB", "--monitor", "http://x"}, exitUsage, "give one"},
		{[]string{recordedHeap, "--gc"}, exitUsage, "profiling port"},
		{[]string{recordedHeap, "--monitor", "nats://nats-0:4222"}, exitUsage, "takes the URL"},
		{[]string{recordedHeap, "--monitor", secret + "/page"}, exitTool, "404"},
		{[]string{secret + "/page"}, exitUsage, "no heap profile of a nats-server"},
		{[]string{secret + "/nothing"}, exitTool, "is it the port that was meant?"},
	} {
		_, err := profileHeap(t, test.args...)
		if exitCode(err) != test.code || !strings.Contains(fmt.Sprint(err), test.says) || strings.Contains(fmt.Sprint(err), "canary-secret") {
			t.Errorf("%v: exit code %d, %v; want %d, %q", test.args, exitCode(err), err, test.code, test.says)
		}
	}
	if out, err := profileHeap(t, secret); err != nil || !strings.Contains(out, "catchup-blocks") || strings.Contains(out, "canary-secret") {
		t.Errorf("%v:\n%s", err, out)
	}
}
