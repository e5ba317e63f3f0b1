package logs

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"storebench/internal/doctor/finding"
)

// lineEach is a line for each of some words.
func lineEach(format string, words ...any) (lines string) {
	for _, w := range words {
		lines += fmt.Sprintf(format+"\n", w)
	}
	return lines
}

// TestFirstStep: however long names are, an answer has a step, and keeps to its lines.
func TestFirstStep(t *testing.T) {
	const at = "[7] 2026/05/02 03:10:00.100000 "
	for _, of := range []string{"A" + strings.Repeat("BC234", 11) + " > ORDERS", "SHOP > " + strings.Repeat("orders-of-", 20)} {
		client := `10.0.0.9:5100 - cid:7 - "v1.37.0:go:` + of + `" - authentication error - User "` + of + `"`
		for _, log := range []string{
			at + "[ERR] Error trying to connect to route (attempt 1): lookup for host \"n2.nats-headless.production.svc.cluster.local\": lookup n2.nats-headless.production.svc.cluster.local on 10.0.0.10:53: no such host\n" +
				lineEach(at+"[WRN] JetStream cluster consumer '"+of+" > %s' has NO quorum, stalled.", "mail", "post", "fax"),
			lineEach(at+"[WRN] Detected orphaned stream '"+of+"%d', will cleanup", 1, 2, 3),
			lineEach(at+"[WRN] Healthcheck failed: \"JetStream stream '"+of+"%d' is not current\"", 1, 2, 3),
			lineEach(at+"[WRN] Catchup for stream '"+of+"%d' errored, will retry: last sequence mismatch", 1, 2, 3),
			at + "[WRN] Error decrypting our stream metafile: " + of,
			at + "[INF] Server is ready\n" + at + "[ERR] " + client,
		} {
			answer, _ := diagnoseFiles(t, []file{{"n0", log}}, time.Time{}).Answer()
			if rows := answer.Text(); len(rows) > finding.MostLines || !strings.Contains(strings.Join(rows, "\n"), "\nnow ") {
				t.Errorf("no step, or too long:\n%s", strings.Join(rows, "\n"))
			}
		}
	}
}

// TestFirstBlock: it says who, how many, how much and how it ended, and what lines tell by their number.
func TestFirstBlock(t *testing.T) {
	const (
		temporary = "[WRN] Temporary storage directory used, data could be lost on system reboot\n[INF] Server is ready\n"
		refused   = "[ERR] 10.0.0.9:5100 - cid:7 - authentication error\n"
		waited    = "[WRN] 10.0.0.9:5100 - cid:%d - Readloop processing time: 2.001s"
		leader    = "[INF] JetStream cluster new consumer leader for 'SHOP > ORDERS > %s'"
		stop      = "[INF] Initiating Shutdown...\n[INF] Server Exiting..\n"
		again     = "[INF] Starting nats-server\n[INF] Server is ready\n"
	)
	for _, tt := range []struct{ name, log, says, not string }{
		{"logins before what every start says", temporary + refused, "n0: a login is refused", ""},
		{"logins beside other trouble", "[INF] Server is ready\n[WRN] Catchup for stream 'SHOP > ORDERS' stalled\n" + refused, "also a login", ""},
		{"logins that waited", strings.Repeat(refused+lineEach(waited, 7), 3), "refused after seconds of waiting", "too little CPU"},
		{"others that waited", refused + lineEach(waited, 8, 9, 10), "too little CPU", "seconds of waiting"},
		{"a hub by its port", "[INF] 10.0.0.8:7422 - lid:7 - Leafnode connection closed: Read Error", "hub 10.0.0.8", "leaf node 10"},
		{"a hub by its word", "[ERR] 10.0.0.8:31000 - lid:7 - Leafnode Error 'Authorization Violation'", "hub 10.0.0.8", ""},
		{"a leaf node", "[INF] 10.0.0.8:47422 - lid:7 - Leafnode connection closed: Read Error", "leaf node 10.0.0.8", "hub"},
		{"a leaf node behind NAT", "[INF] 10.0.0.8:7913 - lid:7 - Leafnode connection closed: Read Error", "leaf node 10.0.0.8", "hub"},
		{"a second hub of a machine", "[INF] 10.0.0.8:7522 - lid:7 - Leafnode connection closed: Read Error", "hub 10.0.0.8", "leaf node 10"},
		{"a hub that was too slow", "[ERR] 10.0.0.8:7422 - lid:7 - Leafnode Error 'Authentication Timeout'", "within the time", "password"},
		{"a hub that hangs up", lineEach("[INF] 10.0.0.8:7422 - lid:%d - Leafnode connection closed: Client Closed", 1, 2, 3, 4), "again and again", "CLEAR"},
		{"made-up consumers", lineEach(leader, "aB3dE5fG", "hJ7kL9mN", "pQ5rS7tU"), "made-up names", "WARNING"},
		{"many consumers", lineEach(leader, "worker01", "worker02", "worker03"), "many consumers got a leader", "made-up"},
		{"the same in a start", again + lineEach(leader, "worker01", "worker02", "worker03"), "CLEAR", "besides"},
		{"one consumer", lineEach(leader, "mail", "mail", "mail", "mail"), "mail gets a new leader again and again", "CLEAR"},
		{"all replicas", lineEach("[WRN] RAFT [%s - S-R3F-hJ7kL9mN] 15000 append entries pending", "aB3dE5fG", "bB3dE5fG", "cB3dE5fG"), "on each of 3 servers", ""},
		{"remarks behind them", lineEach("[WRN] RAFT [%[1]s - S-R3F-hJ7kL9mN] 15000 append entries pending   (on %[1]s)", "aB3dE5fG", "bB3dE5fG"), "on each of 2 servers", "does not know"},
		{"a comment", "[INF] JetStream cluster no metadata leader    # for ever", "without a leader", "for ever"},
		{"a node that is called as its role", "hub  | [INF] 10.0.0.8:7422 - lid:7 - Leafnode connection closed: Read Error", "not storage: hub: a connection", ""},
		{"all that checks name", lineEach(`[WRN] Healthcheck failed: "JetStream stream 'SHOP > %s' is not current"`, "A", "B"), "SHOP > A and SHOP > B", ""},
		{"a backlog", "[WRN] RAFT [aB3dE5fG - _meta_] Falling behind in health check, commit 5200 != applied 4100", "1,100 behind", "each of"},
		{"a large one", "[WRN] RAFT [aB3dE5fG - _meta_] Falling behind in health check, commit 54100 != applied 4100", "(_meta_) (up to 50,000", ""},
		{"a duration beside a name", "[WRN] Metalayer snapshot took 3.200s (streams: 30, consumers: 40000, marshal: 2.900s, s2: 0.100s, uncompressed: 40000000, compressed: 3000000)", "took 3.200s", ""},
		{"a large index", "[WRN] Filestore [ORDERS] WriteFullState took 2m3s (120034567 bytes)", "millions of subjects", ""},
		{"slow snapshots", lineEach("[WRN] Metalayer async snapshot took %d.000s (streams: 3, consumers: 4, compacted: 2.00 MB)", 3, 4), "took up to 4 s", ""},
		{"a stop behind trouble", refused + stop, "n0 was asked to stop", ""},
		{"a stop and a start", stop + again, "after a stop in order", ""},
		{"why catch-ups fail", lineEach("[WRN] Catchup for stream 'SHOP > ORDERS' completed, but requested sequence %d was larger then current state: {}", 7, 7), "the leader does not have", ""},
		{"acknowledgements alone", lineEach("[WRN] JetStream consumer 'SHOP > ORDERS > mail' ACK sequence %d past last stream sequence of 7", 90, 91), "has lost its end", "iostat"},
		{"an index that is rebuilt", "[WRN] Filestore [ORDERS] Stream state checksum did not match", "let the start finish", ""},
		{"an older word", "[ERR] JetStream failed to store a msg on stream 'SHOP > ORDERS': message to large", "32 MiB", ""},
		{"a restore", "[WRN] Stream restore failed for 'SHOP > ORDERS': unexpected EOF", "nats stream restore", ""},
		{"a mount without its file", "nats-server: read /etc/n.conf: is a directory", "mount", ""},
		{"settings", "nats-server: websocket requires TLS configuration", "no_tls", ""},
		{"a flag", "flag provided but not defined: -max_payload", "does not know the flag -max_payload", ""},
		{"a bare crash", "fatal error: concurrent map writes", "start it again", ""},
	} {
		if got := answerTo(t, tt.log); !strings.Contains(got, tt.says) || tt.not != "" && strings.Contains(got, tt.not) {
			t.Errorf("%s: %s\n\twant %q, and not %q", tt.name, got, tt.says, tt.not)
		}
	}
}
