package servers

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"storebench/internal/nats/monitor"
	"storebench/internal/sys/host"
)

func TestCollect(t *testing.T) {
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/jsz":
			w.WriteHeader(http.StatusForbidden)
		case "/raftz":
			w.WriteHeader(http.StatusNotFound)
		default:
			_, _ = io.WriteString(w, `{"server_id":"A","server_name":"n0","status":"ok"}`)
		}
	}))
	defer proxy.Close()
	expired, cancel := context.WithTimeout(t.Context(), 0)
	defer cancel()
	const closed = "http://me:SECRET@127.0.0.1:1"
	for name, tt := range map[string]struct {
		ctx      context.Context
		connect  func(string) (*monitor.Server, error)
		address  string
		samples  int
		failure  string
		required bool
	}{
		"connection refused":         {t.Context(), monitor.NewDiscoveredServer, closed, 0, "connection refused", true},
		"timeout of a remote server": {expired, monitor.NewServer, closed, 0, "timed out after 4s", true},
		"timeout of a local server":  {expired, monitor.NewDiscoveredServer, closed, 1, "timed out after 4s", false},
		"blocked endpoint":           {t.Context(), monitor.NewServer, proxy.URL, 1, "/jsz of n0: access denied", true},
	} {
		t.Run(name, func(t *testing.T) {
			target, err := tt.connect(tt.address)
			if err != nil {
				t.Fatal(err)
			}
			samples, failures := Collect(tt.ctx, []*monitor.Server{target}, nil, 0)
			if len(samples) != tt.samples || len(failures) != 1 {
				t.Fatalf("%d samples, failures %+v", len(samples), failures)
			}
			f := failures[0]
			if text := f.Target + ": " + f.Reason; f.Required != tt.required || !strings.Contains(text, tt.failure) || strings.Contains(text, "SECRET") {
				t.Errorf("got %+v, want %q", f, tt.failure)
			}
			if !f.Required {
				checkOutcome(t, samples, "unknown unknown unresponsive http://127.0.0.1:1")
			}
		})
	}
}

// Servers on other machines can have the same name or store_dir as a local process.
func TestFindProcess(t *testing.T) {
	now, n0, n1 := time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC), host.NameSum("n0"), host.NameSum("n1")
	for name, tt := range map[string]struct {
		storeDir string // in /varz; empty if /varz hangs
		process  host.Server
		want     bool
	}{
		"same name and store":    {"/data/jetstream", host.Server{NameSum: n0, StoreDir: "/data"}, true},
		"another pod":            {"/data/jetstream", host.Server{NameSum: n1, StoreDir: "/data", Started: now}, false},
		"another cluster":        {"/data/jetstream", host.Server{NameSum: n0, StoreDir: "/srv/data"}, false},
		"same store and start":   {"/data/jetstream", host.Server{StoreDir: "/data", Started: now}, true},
		"same store only":        {"/data/jetstream", host.Server{StoreDir: "/data"}, false},
		"relative store_dir":     {"data/jetstream", host.Server{NameSum: n0, StoreDir: "/srv/data"}, true},
		"store_dir in a parent":  {"../data/jetstream", host.Server{NameSum: n0, StoreDir: "/srv/data"}, true},
		"store_dir is a symlink": {"/data/jetstream", host.Server{NameSum: n0, StoreDir: "/mnt/a", Started: now}, true},
		"varz hangs":             {"", host.Server{NameSum: n0}, true},
		"varz hangs, other name": {"", host.Server{NameSum: n1}, false},
	} {
		snap := &monitor.Snapshot{Routes: &monitor.Routez{Name: "n0"}}
		if tt.storeDir != "" {
			snap.Varz = &monitor.Varz{Name: "n0", Start: now}
			snap.Varz.JetStream.Config = &monitor.JetStreamConfig{StoreDir: tt.storeDir}
		}
		s := Sample{Sample: monitor.Sample{Before: snap, After: snap}}
		if got := s.findProcess([]host.Server{tt.process}) == 0; got != tt.want {
			t.Errorf("%s: got %v, want %v", name, got, tt.want)
		}
		if s.findProcess([]host.Server{tt.process, tt.process}) >= 0 {
			t.Errorf("%s: a tie was resolved", name)
		}
		if s.findProcess([]host.Server{tt.process, {NameSum: n0, StoreDir: "/data", Started: now}}) != 1 && snap.Varz != nil {
			t.Errorf("%s: a better match was ignored", name)
		}
	}
}
