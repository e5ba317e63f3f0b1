package logs

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// answerTo is the answer to lines that are 10 s apart, in one row.
func answerTo(t *testing.T, lines string) string {
	t.Helper()
	var log strings.Builder
	for i, line := range strings.Split(strings.TrimSpace(lines), "\n") {
		if strings.HasPrefix(line, "[") {
			fmt.Fprintf(&log, "[7] 2026/05/02 03:%d:%d0.100000 ", 10+i/6, i%6)
		}
		log.WriteString(line + "\n")
	}
	answer, _ := diagnoseFiles(t, []file{{"n0", log.String()}}, time.Time{}).Answer()
	return strings.Join(strings.Fields(strings.Join(answer.Text(), " ")), " ")
}

// TestMeanings: the error decides what a line means, a cause stands before what follows from it, and neither the disk nor
// good news is told without proof.
func TestMeanings(t *testing.T) {
	const (
		ready    = "[INF] Server is ready\n[INF] 10.0.0.2:6222 - rid:7 - Route connection created\n"
		group    = "[WRN] RAFT [aB3dE5fG - S-R3F-hJ7kL9mN] "
		client   = "10.0.0.9:5100 - cid:7 - "
		noLeader = "[WRN] Healthcheck failed: \"JetStream has not established contact with a meta leader\"\n"
		behind   = "[WRN] Healthcheck failed: \"JetStream stream 'SHOP > ORDERS' is not current: stream catching up\"\n"
		hub      = `[ERR] Error trying to connect as leafnode to remote server "hub:7422" (attempt 1): dial tcp`
		names    = "[ERR] 10.0.0.3:6222 - rid:8 - Rejecting connection, cluster name \"a\" does not match \"b\"\n"
		get      = `2026/05/02 03:10:00.100000 [WRN] Internal subscription on "$JS.API.STREAM.INFO.ORDERS" took too long: `
	)
	for _, tt := range []struct{ name, log, says, not string }{
		{"one text, a name", hub + ": lookup hub: no such host", "its hub, as DNS", ""},
		{"one text, a port", hub + " 10.0.0.1:7422: connect: connection refused", "its hub, as nothing listens", ""},
		{"a reason before a certificate", "[ERR] 10.0.0.9:7422 - lid:7 - TLS leafnode handshake error: tls: failed to verify certificate: x509: certificate is valid for hub.shop.example, not edge.shop.example (CN=hub,O=Shop SHA-256: " + strings.Repeat("ab", 32) + ")", "not edge.shop.example", "abab"},
		{"words with two meanings", "[ERR] " + client + "maximum account active connections exceeded", "auth callout", ""},
		{"a line within other words", `we see Loop detected for leafnode account="hunter2". Delaying attempt to reconnect for 30s here`, "form a loop", "hunter2"},

		{"counts", "[WRN] Filestore [ORDERS] Detected skew in subject-based total (7) vs raw total (9), rebuilding", "own counts for ORDERS", "damaged"},
		{"a missing entry", group + "Could not load 7 from WAL [{Msgs:1}]: no message found", "lacks an entry", "damaged"},
		{"a damaged entry", group + "Could not load 7 from WAL [{Msgs:1}]: malformed or corrupt message", "is damaged", ""},
		{"a snapshot", "[WRN] Failed to install snapshot for 'SHOP > ORDERS' [S-R3F-hJ7kL9mN]: no message found", "no write failed", "dmesg"},
		{"a call that is not taken", "[ERR] Filestore [ORDERS] Critical write error: rename /data/a /data/b: file exists", "FAILING n0: writes fail for ORDERS", "dmesg"},
		{"a start without a volume", "[FTL] Can't start JetStream: could not create storage directory - mkdir /data: read-only file system", "cannot write to its store_dir", "fsck"},
		{"what the system says counts", `[WRN]   Error recreating stream "mirror": read /data/jetstream/7.blk: input/output error (10077)`, "I/O errors", "configuration"},

		{"the resolver before the login", "[ERR] " + client + "authentication error\n[WRN] Account fetch failed: fetching jwt timed out", "n0: the resolver", ""},
		{"a debug line before the login", "[DBG] " + client + "User JWT not valid: eyJhbGc.eyJzdWI.c2ln\n[ERR] " + client + "authentication error", "n0: a login is refused for the user's JWT", "eyJ"},
		{"the route before the leader", strings.Repeat(noLeader, 12) + "[ERR] Error trying to connect to route (attempt 1): lookup for host \"n1\": no such host", "n0: this server does not reach", ""},
		{"a kill that is shown", ready + "[INF] Starting nats-server\n[WRN] Filestore [ORDERS] Stream state has no checksum present", "n0: a server was killed", "upgraded"},
		{"a server that left", "[INF] 10.0.0.2:6222 - rid:7 - Router connection closed: Client Closed\n[WRN] JetStream cluster stream 'SHOP > ORDERS' has NO quorum, stalled", "closed its route", "do not show why"},
		{"why a replica is reset", strings.Repeat("[WRN] Error applying entries to 'SHOP > ORDERS': last sequence mismatch\n[WRN] Resetting stream cluster state for 'SHOP > ORDERS'\n", 2), "sequence numbers differ", "max_outstanding"},
		{"one stream's lock", get + "7.1s\n" + get + "7.1s\n" + get + "9s", "waited for one lock", "stood still"},
		{"where it crashed", "panic: runtime error: index out of range [7]\ngoroutine 7 [running]:\ngithub.com/nats-io/nats-server/v2/server.(*stream).stop(0x1)\ngithub.com/nats-io/nats-server/v2/server.(*Account).drop(0x1)", "in (*stream).stop", ""},
		{"a warning in a start that is cut off", "[INF] Starting nats-server\n[WRN] Temporary storage directory used, data could be lost on system reboot", "end while the server starts", ""},

		{"no leader until the end", ready + strings.Repeat(noLeader, 3), "WARNING", ""},
		{"a leader at last", ready + strings.Repeat(noLeader, 3) + "[INF] Self is new JetStream cluster metadata leader", "CLEAR", ""},
		{"a short catch-up", ready + strings.Repeat(behind, 4), "CLEAR", ""},
		{"a long one", ready + strings.Repeat(behind, 9), "WARNING", ""},
		{"servers that refuse each other", ready + names, "WARNING", ""},
		{"the same long ago", ready + names + strings.Repeat("[INF] JetStream cluster new stream leader for 'SHOP > ORDERS'\n", 20), "CLEAR", ""},
	} {
		got := answerTo(t, tt.log)
		if !strings.Contains(got, tt.says) || tt.not != "" && strings.Contains(got, tt.not) || strings.Contains(got, "{why}") {
			t.Errorf("%s: %s\n\twant %q, and not %q", tt.name, got, tt.says, tt.not)
		}
	}
}
