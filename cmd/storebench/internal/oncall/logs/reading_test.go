package logs

import (
	"strings"
	"testing"
)

// TestSaysWhatWasSeen: an answer claims no more than its lines show, and names what they do.
func TestSaysWhatWasSeen(t *testing.T) {
	const (
		syslog = "2026-05-02T03:00:00Z n0 nats-server[7]: "
		client = "10.0.0.9:5100 - cid:7 - "
	)
	for _, tt := range []struct{ name, log, says, not string }{
		{"syslog without priorities", syslog + "Server is ready\n" + syslog + "Something new has happened", "a new warning would be missed", ""},
		{"syslog with them", "<29>" + syslog + "Server is ready\n<29>" + syslog + "Something new has happened", "CLEAR no trouble in", "would be missed"},
		{"a stall cuts off a client", "[WRN] " + client + "Readloop processing time: 31s\n[INF] 10.0.0.8:5100 - cid:8 - Slow Consumer Detected: WriteDeadline of 10s exceeded with 1 chunks of 9 total bytes.", "a lock or the disk line", "not storage"},
	} {
		if got := answerTo(t, tt.log); !strings.Contains(got, tt.says) || tt.not != "" && strings.Contains(got, tt.not) {
			t.Errorf("%s: %s\n\twant %q, and not %q", tt.name, got, tt.says, tt.not)
		}
	}
}
