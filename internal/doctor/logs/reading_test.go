package logs

import (
	"fmt"
	"strings"
	"testing"
)

// TestSaysWhatWasSeen: an answer claims no more than its lines show, and names what they do.
func TestSaysWhatWasSeen(t *testing.T) {
	const (
		syslog = "2026-05-02T03:00:00Z n0 nats-server[7]: "
		client = "10.0.0.9:5100 - cid:7 - "
		route  = "[INF] 10.0.0.2:6222 - rid:7 - "
		life   = "[INF] Starting nats-server\n[INF] Server is ready\n"
		left   = route + "Router connection closed: Client Closed - Remote: n1\n"
		made   = route + "Route connection created\n"
		reset  = "[INF] 10.0.0.%d:6222 - rid:7 - Router connection closed: Read Error - Remote: n%[1]d\n"
		dial   = "[ERR] Error trying to connect to route (attempt 1): dial tcp 10.0.0.2:6222: connect: connection refused\n"
	)
	for _, tt := range []struct{ name, log, says, not string }{
		{"syslog without priorities", syslog + "Server is ready\n" + syslog + "Something new has happened", "a new warning would be missed", ""},
		{"syslog with them", "<29>" + syslog + "Server is ready\n<29>" + syslog + "Something new has happened", "CLEAR no trouble in", "would be missed"},
		{"a stall cuts off a client", "[WRN] " + client + "Readloop processing time: 31s\n[INF] 10.0.0.8:5100 - cid:8 - Slow Consumer Detected: WriteDeadline of 10s exceeded with 1 chunks of 9 total bytes.", "a lock or the disk line", "not storage"},
		{"a peer left", left + "[INF] JetStream cluster new stream leader for 'SHOP > ORDERS'", "n1 closed its route", "CLEAR"},
		{"a peer left, and is back", left + made, "CLEAR", ""},
		{"a peer is back, and another left", left + made + strings.Replace(left, "n1", "n2", 1), "n2 closed its route", "n1"},
		{"a peer restarted", fmt.Sprintf(reset, 2) + dial + made, "n2's process was gone", ""},
		{"two peers restarted", fmt.Sprintf(reset, 2) + fmt.Sprintf(reset, 3) + dial + made, "another server's process was gone", "n0's"},
		{"a subject that is not JetStream's", "[ERR] " + client + `Publish Violation - Subject "orders.new"`, "may not publish", "$JS.API"},
		{"a sequence without a block", "[WRN] Filestore [ORDERS] Error loading msg block with seq 9 for recovering TTL", "were deleted, or are lost", "damaged"},
		{"a start without a stop", strings.Repeat("[INF] Starting nats-server\n[INF] Server is ready\n", 2), "without having logged a stop", "Starting nats-server"},
		{"one second", syslog + "JetStream cluster stream 'A > S' has NO quorum, stalled\n" + strings.Replace(syslog, "Z", ".5Z", 1) + "JetStream cluster stream 'A > S' has NO quorum, stalled", "there is no quorum", "until"},
		{"a replica is behind", `[WRN] Healthcheck failed: "JetStream consumer 'A > S > C' is not current"`, "is behind", "not storage"},
		{"a restore lasts", "[INF]   Starting restore for stream 'A > S'\n" + `[WRN] Healthcheck failed: "failed to be ready for connections after 1ms: server"`, "still restores A > S", "not storage"},
		{"a read loop goes on behind its request", `[WRN] Internal subscription on "$JS.API.CONSUMER.CREATE.S.c" took too long: 30s` + "\n[WRN] " + client + "Readloop processing time: 40.1s", "kind CONSUMER.CREATE on the stream S", ""},
		{"a read loop that began later", `[WRN] Internal subscription on "$JS.API.CONSUMER.CREATE.S.c" took too long: 30s` + "\n[WRN] " + client + "Readloop processing time: 30s", "held up 2 times", ""},
		{"consumers pile up", "[WRN] " + client + "Readloop processing time: 31s\n[WRN] Consumer assignment for 'A > S > c' not cleaned up, retrying", "unused consumers pile up", ""},
		{"Windows syncs no directory", `[FTL] Can't start JetStream: sync C:\nats\jetstream\$SYS\_js_\_meta_: Access is denied.`, "syncs a directory", "scanner"},
		{"Windows refuses a file", `[FTL] Can't start JetStream: sync C:\nats\jetstream\$SYS\_js_\_meta_\tav.idx: Access is denied.`, "scanner", "syncs a directory"},
		{"accounts ask for too much", "[FTL] Can't start JetStream: Error enabling jetstream on configured accounts: insufficient memory resources available (10028)", "limits of its accounts", "max_bytes"},
		{"a consumer's file is cut", `[WRN]     Error unmarshalling consumer metafile "/data/jetstream/A/streams/S/obs/C/meta.inf": unexpected end of JSON input`, "A > S > C was not loaded, as its meta.inf is empty or cut short", ""},
		{"a call is refused", `[ERR] Filestore [ORDERS] Critical write error: open C:\nats\jetstream\A\streams\ORDERS\msgs: The parameter is incorrect.`, "until a restart", ""},
		{"a leader behind a failed check", `[WRN] Healthcheck failed: "JetStream stream 'A > S' is not current"` + "\n[INF] Self is new JetStream cluster metadata leader\n" + dial + made, "CLEAR", ""},
		{"a restart, and a kill", life + "[INF] Initiating Shutdown...\n[INF] Server Exiting..\n" + life + life, "without having logged a stop", "again and again"},
		{"no times", "n0 | [INF] Server is ready", "1 line, 1 node", "unknown time"},
		{"no server_name", "[INF] Starting nats-server\n[INF]   Name:     N" + strings.Repeat("A", 55), "UNKNOWN NAAAAAAA…: these lines end", ""},
	} {
		if got := answerTo(t, tt.log); !strings.Contains(got, tt.says) || tt.not != "" && strings.Contains(got, tt.not) {
			t.Errorf("%s: %s\n\twant %q, and not %q", tt.name, got, tt.says, tt.not)
		}
	}
}
