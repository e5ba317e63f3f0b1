package servers

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"storebench/internal/nats/monitor"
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
		ctx     context.Context
		address string
		samples int
		failure string
	}{
		"connection refused": {t.Context(), closed, 0, "connection refused"},
		"timeout":            {expired, closed, 0, "timed out after 4s"},
		"blocked endpoint":   {t.Context(), proxy.URL, 1, "/jsz of n0: access denied"},
	} {
		t.Run(name, func(t *testing.T) {
			target, err := monitor.NewServer(tt.address)
			if err != nil {
				t.Fatal(err)
			}
			samples, failures := Collect(tt.ctx, []*monitor.Server{target}, 0)
			if len(samples) != tt.samples || len(failures) != 1 {
				t.Fatalf("%d samples, failures %+v", len(samples), failures)
			}
			f := failures[0]
			if text := f.Target + ": " + f.Reason; !f.Required || !strings.Contains(text, tt.failure) || strings.Contains(text, "SECRET") {
				t.Errorf("got %+v, want %q", f, tt.failure)
			}
		})
	}
}
