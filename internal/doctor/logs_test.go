package doctor

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestLogLabels(t *testing.T) {
	got := logLabels([]string{
		"/v/nats-0.log", "/v/nats-0.log.1.gz", "/v/nats-0.log.2026.11.22.06.31.08.123456789", "/v/nats-1.log-20261122.zst", "-",
		"n0/server.log", "n1/server.log", "/v/2.log",
		"/var/log/pods/prod_nats-2_0b1c2d3e-4f50-4a6b-8c7d-9e0f1a2b3c4d/nats/0.log", "/var/log/pods/prod_nats-2_0b1c2d3e-4f50-4a6b-8c7d-9e0f1a2b3c4d/reloader/3.log.20261222-110000.gz",
		"prod_js-0_0b1c/nats/0.log", "test_js-0_0b1c/nats/0.log",
	})
	want := []string{"nats-0", "nats-0", "nats-0", "nats-1", "stdin", "n0/server", "n1/server", "2", "nats-2", "nats-2", "prod/js-0", "test/js-0"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
