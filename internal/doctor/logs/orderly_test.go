package logs

import (
	"strings"
	"testing"
)

// TestAlsoInOrderlyWork: lines that a running server writes for everyday work, too, are judged by when and how often they come.
func TestAlsoInOrderlyWork(t *testing.T) {
	const (
		starting = "[INF] Starting nats-server\n"
		ready    = "[INF] Server is ready\n"
		goesOn   = "[INF] Reloaded server configuration\n"
		advice   = "[WRN] Plaintext passwords detected, use nkeys or bcrypt\n"
		index    = "[WRN] Filestore [ORDERS] TTL state is outdated; attempting to recover using linear scan (seq 1 to 9)\n"
		unloaded = "[WRN] Healthcheck failed: \"JetStream stream 'SHOP > ORDERS' could not be recovered\"\n"
		dial     = "[ERR] Error trying to connect to route (attempt 1): dial tcp 10.0.0.2:6222: connect: connection refused\n"
		route    = "[INF] 10.0.0.2:6222 - rid:7 - Route connection created\n"
		reset    = "[WRN] RAFT [aB3dE5fG - S-R3F-hJ7kL9mN] Resetting WAL state\n"
	)
	for _, tt := range []struct{ name, log, says, not string }{
		{"a stream gets TTLs", starting + ready + index + goesOn, "CLEAR", ""},
		{"a start makes that index", starting + index + ready + goesOn, "WARNING", ""},
		{"a stream is created during a check", starting + ready + unloaded + goesOn, "WARNING", ""},
		{"a stream fails every check", starting + ready + strings.Repeat(unloaded, 3), "FAILING", ""},
		{"it fails two checks, minutes apart", starting + ready + unloaded + strings.Repeat(goesOn, 12) + unloaded, "FAILING", ""},
		{"a log of warnings, which shows no start", strings.Repeat(advice, 200) + index, "WARNING", ""},
		{"a peer came later, and is there", starting + ready + dial + route + reset, "WARNING", "is down"},
		{"a peer did not come", starting + ready + dial + reset, "is down", ""},
		{"a snapshot is damaged", "[WRN] RAFT [aB3dE5fG - _meta_] Snapshot corrupt, too short", "snapshot of the meta group", "copied again"},
		{"an entry is not known", "[ERR] JetStream consumer 'SHOP > ORDERS > w' critical write error: unknown consumer entry op type: 77", "could not decode", "dmesg"},
	} {
		if got := answerTo(t, tt.log); !strings.Contains(got, tt.says) || tt.not != "" && strings.Contains(got, tt.not) {
			t.Errorf("%s: %s\n\twant %q, and not %q", tt.name, got, tt.says, tt.not)
		}
	}
}
