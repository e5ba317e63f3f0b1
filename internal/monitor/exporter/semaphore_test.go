package exporter

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"storebench/internal/nats/monitor"
)

// TestSemaphore checks that the series disappear when the server stops reporting them.
func TestSemaphore(t *testing.T) {
	varz := `{"server_id": "A", "disk_io_wait_stats": {"waits": 7, "wait_time": 1500000000}}`
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, varz) }))
	defer server.Close()
	endpoint, err := monitor.NewServer(server.URL)
	if err != nil {
		t.Fatal(err)
	}
	s := newFixture()
	s.semaphore.server = endpoint
	wait := func() float64 {
		s.semaphore.poll(t.Context())
		m := s.families(t, asText)["storebench_io_semaphore_wait_seconds_total"].GetMetric()
		if len(m) == 0 {
			return -1
		}
		return m[0].GetCounter().GetValue()
	}
	if got := wait(); got != 1.5 {
		t.Errorf("wait time = %v s, want 1.5", got)
	}
	varz = `{"server_id": "A"}` // an older version
	if got := wait(); got != -1 {
		t.Errorf("wait time of an older server = %v s, want no series", got)
	}
	server.Close()
	wait()
	if logged := s.logged.String(); strings.Count(logged, "--monitor") != 1 {
		t.Errorf("log = %q, want one error for the unreachable server", logged)
	}
}
