package logs

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"storebench/results"
)

// TestExcerpts: what people paste is short, cut, and often without what stands before a line.
func TestExcerpts(t *testing.T) {
	const d = "[7] 2026/05/02 03:10:00.100000 "
	for _, tt := range []struct {
		name, log string
		status    results.Status
		first     string // finding; of good news what it says besides
		says      string
	}{
		{"a start that is cut off", d + "[INF] Starting nats-server\n" + d + "[INF]   Version:  2.12.4\n" + d + "[INF]   Name:     n-4\n" + d + "[IN", results.Inconclusive, "still-starting", "n-4"},
		{"a piece of one", d + `[INF]   Store Directory: "/data/jetstream"` + "\n" + d + "[INF] JetStream cluster recovering state", results.Inconclusive, "still-starting", ""},
		{"a whole one", d + `[INF]   Store Directory: "/data/jetstream"` + "\n" + d + "[INF] Server is ready", results.Pass, "", ""},
		{"a configuration with a mistake", "n-4 nats nats-server: /etc/nats/n.conf:7:3: expected a map", results.Fail, "not-started", "n.conf:7:3"},
		{"another mistake", "│ nats-server: variable reference for 'NAME' on line 7 can not be found   │", results.Fail, "not-started", "'NAME' on line 7"},
		{"a crash without its first letter", "atal error: concurrent map writes\n\ngoroutine 7 [running]:\ngithub.com/nats-io/nats-server/v2/server.(*stream).stop(0xc00048de18)", results.Fail, "crash", "fatal error: concurrent"},
		{"cut behind a duration", "Filestore [ORDERS] WriteFullState took 7m31.92s", results.Inconclusive, "slow-storage", ""},
		{"no quorum without a server", "JetStream cluster stream 'SHOP > ORDERS' has NO quorum, stalled\nError trying to connect to route (attempt 7): lookup for host \"n-2\": no such host", results.Inconclusive, "unknown", "n-2"},
		{"a replica that is made anew", d + "[WRN] Error applying entries to 'SHOP > ORDERS': stream store EOF\n" + d + "[WRN] Resetting stream cluster state for 'SHOP > ORDERS'", results.Warn, "replica-reset", "EOF"},
		{"no port", d + `[FTL] Error listening on port: 0.0.0.0:4222, "listen tcp 0.0.0.0:4222: bind: address already in use"`, results.Fail, "not-started", "in use"},
		{"another key, told by a consumer", d + "[WRN] Consumer create failed for 'SHOP > ORDERS > mail': error creating store for consumer: cipher: message authentication failed (10104)", results.Fail, "encryption-key", ""},
		{"a stream that a start could not load", d + `[WRN] Healthcheck failed: "JetStream stream 'SHOP > ORDERS' could not be recovered"`, results.Fail, "streams-lost", ""},
		{"no level, and no name of the group", "Detected stream cluster node skew\nResource not found: open /data/jetstream/$SYS/_js_/S-R3F-hJ7kL9mN/tav.idx: no such file or directory\nError writing term and vote file for \"S-R3F-hJ7kL9mN\": open /data/jetstream/$SYS/_js_/S-R3F-hJ7kL9mN/tav.idx: no such file or directory", results.Warn, "group-removed", "S-R3F-hJ7kL9mN"},
		{"no level, and a full volume", "JetStream failed to store a msg on stream 'SHOP > ORDERS': write /data/jetstream/SHOP/streams/ORDERS/msgs/7.blk: no space left on device", results.Fail, "out-of-space", "full"},
		{"no name of the store", "WriteFullState took 2m46s (45 bytes)", results.Inconclusive, "slow-storage", ""},
		{"cut within its head", "[WRN] JetStream cluster stream 'SHOP > ORDERS' has NO quorum, stalled\n[WRN] RAFT [aB3dE5fG - S-R3", results.Inconclusive, "unknown", "ORDERS"},
		{"a stack without its first line", "goroutine 7 [running]:\ngithub.com/nats-io/nats-server/v2/server.(*stream).stop(0xc00048de18)", results.Inconclusive, "stack", "crashed"},
		{"a crash in one line", "panic: runtime error: index out of range [7] goroutine 1 [running]: github.com/nats-io/nats-server/v2/server.(*msgBlock).fetch(0xc0000dab60)", results.Fail, "crash", "index out of range [7]"},
		{"marks of code", "`" + d + "[WRN] Detected orphaned stream 'SHOP > ORDERS', will cleanup`", results.Fail, "stream-deleted", "ORDERS"},
		{"JSON that is cut off", `{"time":"2026-05-02T03:10:00Z","log":"` + d + `[WRN] Detected orphaned stream 'SHOP > ORDERS', will`, results.Fail, "stream-deleted", ""},
		{"a key's file that is damaged", "[363] ... [ERR] Error creating filestore: encryption bad key size\n[363] ... [FTL] Can't start JetStream: encryption bad key size", results.Fail, "encryption-key", ""},
		{"a block without a name", d + "[ERR] JetStream failed to store a msg on stream 'SHOP > ORDERS': error opening msg block file [\"\"]: open : no such file or directory", results.Pass, "server-defect", "not the disk"},
		{"a sequence", d + "[ERR] JetStream failed to store a msg on stream 'SHOP > ORDERS': last sequence mismatch", results.Pass, "server-defect", ""},
		{"a flush that failed unseen", d + "[ERR] JetStream failed to store a msg on stream 'SHOP > ORDERS': expected sequence does not match store", results.Fail, "write-failed", ""},
		{"a catch-up that went on", d + "[WRN] Catchup for stream 'SHOP > ORDERS' stalled\n" + d + "[INF] Catchup for stream 'SHOP > ORDERS' complete (took 1.3s)", results.Pass, "", ""},
		{"a connection without its address", "cid:17 - Readloop processing time: 3.5s", results.Inconclusive, "unknown", "held up for 3.5 s, by what client cid:17 had sent"},
		{"another server", d + "[INF] STREAM: Recovering the state...", results.Inconclusive, "other-server", "STAN"},
		{"a replica with an empty log, told to debuggers", d + "[DBG] RAFT [aB3dE5fG - S-R3F-hJ7kL9mN] AppendEntry did not match 31 7120 with 31 0\n" + d + "[DBG] RAFT [aB3dE5fG - S-R3F-hJ7kL9mN] Not current, no commits", results.Inconclusive, "group-behind", "is empty"},
		{"catch-ups, told to debuggers", d + `[DBG] RAFT [aB3dE5fG - C-R3F-hJ7kL9mN] Running catchup for "pQ5rS7tU"`, results.Inconclusive, "group-behind", "C-R3F-hJ7kL9mN"},
		{"the same in a start", d + "[INF] Server is ready\n" + d + `[DBG] RAFT [aB3dE5fG - C-R3F-hJ7kL9mN] Running catchup for "pQ5rS7tU"`, results.Pass, "", ""},
		{"no room", d + "[WRN] Retrying cluster placement for stream 'SHOP > ORDERS' due to insufficient resources", results.Pass, "no-room", "ORDERS"},

		{"slow clients", d + "[INF] 10.0.0.9:5100 - cid:7 - Slow Consumer Detected: MaxPending of 67108864 Exceeded", results.Pass, "slow-clients", "take their messages"},
		{"a login", d + "[ERR] 10.0.0.9:5100 - cid:7 - authentication error", results.Pass, "refused", ""},
		{"a leaf node", d + "[INF] 10.0.0.9:7422 - lid:7 - Leafnode connection closed: Stale Connection - Remote: hub", results.Pass, "stale", ""},
		{"a certificate", d + "[ERR] 10.0.0.9:5100 - lid:7 - TLS leafnode handshake error: x509: certificate has expired", results.Pass, "certificate", "expired"},
		{"a request", d + "[WRN] Stream create failed for 'SHOP > ORDERS': subjects overlap with an existing stream (10065)", results.Pass, "request-refused", ""},
		{"leaf nodes with one name", d + "[ERR] 10.0.0.9:7422 - lid:7 - Duplicate Remote LeafNode Connection", results.Pass, "same-leaf-node", ""},
		{"a browser", d + `[ERR] 10.0.0.9:5100 - cid:7 - Client parser ERROR, state=0, i=0: proto='"GET / HTTP/1.1"...'`, results.Pass, "not-nats", "GET"},
		{"a permission, told to debuggers", d + "[DBG] 10.0.0.9:5100 - cid:7 - Client connection closed: Maximum Subscriptions Exceeded", results.Pass, "over-limit", ""},
		{"a login of MQTT", d + `[ERR] 10.0.0.9:5100 - mid:7 - "pump" - authentication error - User "joe"`, results.Pass, "refused", "joe"},
		{"a deadline without its unit", d + "[INF] 10.0.0.9:5100 - cid:7 - Slow Consumer Detected: WriteDeadline of 10ns exceeded with 1 chunks of 90 total bytes.", results.Pass, "short-deadline", ""},
		{"cluster names", d + `[ERR] 10.0.0.9:6222 - rid:7 - Rejecting connection, cluster name "a" does not match "b"`, results.Pass, "cluster-names", ""},
		{"a reload", d + "[ERR] Failed to reload server configuration: config reload not supported for JetStream max memory", results.Pass, "not-reloaded", "max memory"},
		{"a start without the others", d + "[INF] Server is ready\n" + d + "[ERR] Error trying to connect to route (attempt 1): dial tcp 10.0.0.2:6222: connect: connection refused", results.Pass, "no-cluster", "n0 has reached no other server"},
		{"a start that found them", d + "[ERR] Error trying to connect to route (attempt 1): dial tcp 10.0.0.2:6222: connect: connection refused\n" + d + "[INF] Server is ready\n" + d + "[INF] 10.0.0.2:6222 - rid:7 - Route connection created", results.Pass, "routes", ""},
		{"harmless warnings", d + "[WRN] Failed placing request response on internal channel", results.Pass, "harmless", ""},
		{"a read that missed the cache", d + "[WRN] Filestore [ORDERS] Partial cache: seq 7 is less than cache fseq 9", results.Pass, "cache-miss", ""},
		{"settings that a version refuses", d + `[WRN]   Error recreating stream "ORDERS": stream mirrors can not contain subjects (10034)`, results.Fail, "not-loaded", "mirrors"},
		{"no snapshot for a follower", d + "[ERR] RAFT [aB3dE5fG - C-R3F-hJ7kL9mN] Error sending snapshot to follower [xY3dE5fG]: raft: no snapshot available", results.Pass, "snapshot-missing", "C-R3F-hJ7kL9mN"},
		{"a client that does not read", d + "[INF] 10.0.0.9:5100 - cid:7 - Slow Consumer Detected: WriteDeadline of 2s exceeded with 1 chunks of 90 total bytes.\n" + d + "[WRN] 10.0.0.8:5100 - cid:9 - Readloop processing time: 2.0004s", results.Pass, "slow-clients", ""},
		{"one slow snapshot", d + "[WRN] Metalayer async snapshot took 3.900s (streams: 10, consumers: 110, compacted: 7.20 KB)\n" + d + "[WRN] JetStream cluster stream 'SHOP > ORDERS' has NO quorum, stalled", results.Inconclusive, "slow-storage", "the processors are busy"},
		{"little data in a long time", d + "[WRN] Filestore [ORDERS] WriteFullState took 31m2.1s (45 bytes)", results.Fail, "slow-storage", "held up for 31m"},
	} {
		found := diagnoseFiles(t, []file{{"n0", tt.log + "\n"}}, time.Time{})
		all, first, what := append(found.Findings, found.NotStorage...), "", ""
		if len(all) > 0 {
			first, what = all[0].Name, all[0].What+" "+all[0].Line+" "+strings.Join(all[0].Nodes, " ")
		}
		if found.Status != tt.status || first != tt.first || !strings.Contains(what, tt.says) {
			t.Errorf("%s: %s, %s: %s; want %s, %s: …%s…", tt.name, found.Status, first, what, tt.status, tt.first, tt.says)
		}
	}
}

// TestFirstLines: what an engineer reads first has the telling line, whose it is, and what else is wrong.
func TestFirstLines(t *testing.T) {
	const d = "[7] 2026/05/02 03:10:0"
	upgrade := ""
	for i := range 9 {
		upgrade += d + strconv.Itoa(i) + ".1 [ERR] 10.0.0.9:5100 - websocket handshake error: invalid value for header 'Connection'\n"
	}
	for name, tt := range map[string]struct {
		log  string
		says []string
		not  string
	}{
		"an error alone":                   {"maximum subscriptions exceeded", []string{"a limit of the account", "maximum subscriptions exceeded"}, "none is"},
		"an error of the API":              {"insufficient storage resources available", []string{"asks for more"}, "disk"},
		"another program's words":          {`{"card":"4111 1111","msg":"maximum subscriptions exceeded"}`, []string{"maximum subscriptions exceeded"}, "4111"},
		"the kernel's own log":             {"[ 8812.110000] Out of memory: Killed process 77 (nats-server) total-vm:9123456kB", []string{"memory ran out"}, "CLEAR"},
		"an end that no rule knows":        {"nats-server[77]: segfault at 0 ip 0000004 sp 00007ff error 4", []string{"does not know", "segfault"}, "CLEAR"},
		"a health check that passes again": {d + "1.1 [WRN] RAFT [aB3dE5fG - _meta_] Falling behind in health check, commit 90 != applied 80\n" + d + "2.1 [INF] RAFT [aB3dE5fG - _meta_] Health check OK, no longer falling behind", []string{"CLEAR"}, ""},
		"a message that was refused":       {d + "1.1 [ERR] JetStream failed to store a msg on stream 'SHOP > ORDERS': wrong last sequence: 7", []string{"not the disk"}, "df"},
		"a warning that is cut twice":      {"...er 'SHOP > ORDERS > mail' has NO quorum, stal", []string{"no quorum"}, "none is"},
		"a line of Raft that is new":       {d + "1.1 [WRN] RAFT [aB3dE5fG - S-R3F-hJ7kL9mN] Could not keep a thing: no space left on device", []string{"the volume is full"}, ""},
		"a piece of an error":              {"aximum account active connecti", []string{"aximum account active connecti"}, "storage is"},
		"an error that a client repeats":   {"2026/05/02 nats: JetStream system temporarily unavailable", []string{"was not available", "a client's log"}, ""},
		"a fatal line that nobody knows":   {d + "1.1 [FTL] Error starting the teapot: no tea", []string{"and ended", "no tea"}, ""},
		"a rare grave line among many":     {upgrade + d + "9.1 [ERR] 10.0.0.2:6222 - rid:7 - Router parser ERROR, state=41, i=9: proto='x'\n", []string{"breaks NATS's protocol", "route 10.0.0.2", "also"}, "a client breaks"},
		"a name in two clusters":           {d + `1.1 [ERR] 10.0.0.2:7222 - gid:7 - Remote server has a duplicate name: "n-1"`, []string{"two clusters", "n-1"}, ""},
		"TLS on the plain port":            {d + `1.1 [ERR] 10.0.0.9:5100 - cid:7 - Client parser ERROR, state=0, i=0: proto='"\x16\x03\x01"...'`, []string{"the other side begins TLS"}, ""},
		"a consumer that is not there":     {d + `1.1 [WRN] Healthcheck failed: "JetStream consumer 'SHOP > ORDERS > x7Yz' is not current: consumer not found"`, []string{"not there on this server", "x7Yz"}, "behind"},
		"a consumer's group":               {d + "1.1 [WRN] RAFT [aB3dE5fG - C-R3F-hJ7kL9mN] Resetting WAL state\n" + d + "2.1 [INF] JetStream cluster new consumer leader for 'SHOP > ORDERS > mail'", []string{"a consumer's group C-R3F-hJ7kL9mN (probably SHOP > ORDERS > mail)"}, "scale"},
		"a state that lasts":               {d + "1.1 [INF] JetStream cluster no metadata leader\n" + "[7] 2026/05/02 03:14:00.1 [INF] JetStream cluster no metadata leader", []string{"has no leader for 3m59s", "still so when the log ends"}, "until"},
		"a catch-up that stalls":           {d + "1.1 [WRN] RAFT [aB3dE5fG - S-R3F-hJ7kL9mN] Falling behind in health check, commit 90 != applied 0\n" + d + "9.1 [WRN] Catchup for stream 'SHOP > ORDERS' stalled", []string{"catch-ups stalled: SHOP > ORDERS"}, ""},
		"streams without quorum meanwhile": {d + "1.1 [WRN] 10.0.0.9:5100 - cid:7 - Readloop processing time: 5.2s\n" + d + "2.1 [WRN] JetStream cluster stream 'SHOP > ORDERS' has NO quorum, stalled", []string{"no quorum: SHOP > ORDERS"}, ""},
		"votes without end":                {strings.Repeat(d+"1.1 [DBG] RAFT [aB3dE5fG - S-R3F-hJ7kL9mN] Switching to candidate\n", 5), []string{"no leader is elected", "S-R3F-hJ7kL9mN"}, "CLEAR"},
		"an old server that is well":       {d + "1.1 [INF] Starting nats-server version 2.1.9\n" + d + "2.1 [INF] Server is ready", []string{"nothing is wrong in these lines"}, ""},
	} {
		answer, _ := diagnoseFiles(t, []file{{"n0", tt.log + "\n"}}, time.Time{}).Answer()
		text := strings.Join(strings.Fields(strings.Join(answer.Text(), " ")), " ")
		for _, says := range tt.says {
			if !strings.Contains(text, says) {
				t.Errorf("%s: %s\n\twant %s", name, text, says)
			}
		}
		if tt.not != "" && strings.Contains(text, tt.not) {
			t.Errorf("%s: %s\n\twant no %s", name, text, tt.not)
		}
	}
}

// TestFirstWords: lines that somebody chose for what is wrong in them are answered with that; the same lines in the log of
// a server that is well take nothing from the good news.
func TestFirstWords(t *testing.T) {
	const (
		d     = "[7] 2026/05/02 03:10:00.100000 "
		login = d + "[ERR] 10.0.0.9:5100 - cid:7 - authentication error\n"
		fine  = d + "[INF] 10.0.0.9:5100 - cid:7 - Client connection created\n"
	)
	for _, tt := range []struct{ name, log, word, says string }{
		{"a login", login, "WARNING", "not storage: n0: a login is refused"},
		{"logins alone, for long", strings.Repeat(login, 200), "WARNING", "a login is refused"},
		{"a server that is ready", d + "[INF] Server is ready\n" + login, "CLEAR", "no trouble with storage"},
		{"a long log", strings.Repeat(fine, 200) + login, "CLEAR", "no trouble with storage"},
		{"a leader behind it", `[7] 2026/05/02 03:00:00.1 [WRN] JetStream has not established contact with a meta leader` + "\n" + d + "[INF] Self is new JetStream cluster metadata leader\n", "CLEAR", "no trouble in the logs"},
		{"a stop", d + "[INF] Server is ready\n" + d + "[INF] Trapped \"terminated\" signal\n" + d + "[INF] Initiating Shutdown...\n", "CLEAR", "n0 was asked to stop"},
		{"no leader at the end", d + "[INF] JetStream cluster no metadata leader\n", "UNKNOWN", "without a leader of the meta group"},
		{"the end of JetStream alone", d + "[INF] Initiating JetStream Shutdown...\n" + d + "[INF] JetStream Shutdown\n", "UNKNOWN", "JetStream ends on this server"},
		{"a limit in a catch-up", d + "[WRN] Catchup for stream 'SHOP > ORDERS' errored, will retry: insufficient storage resources available (10047)\n", "FAILING", "the storage limit of JetStream is used up"},
		{"NATS Streaming", d + "[INF] STREAM: Starting\n" + d + "[FTL] STREAM: Failed to start: no servers\n", "FAILING", "Failed to start: no servers"},
		{"advice", d + "[WRN] Plaintext passwords detected, use nkeys or bcrypt\n", "CLEAR", "no trouble with storage"},
		{"an old server", d + "[INF] Starting nats-server version 2.1.9\n" + login, "UNKNOWN", "a login is refused"},
		{"a start that is cut off", d + "[INF] Starting nats-server\n" + login, "UNKNOWN", "a login is refused"},
	} {
		line := diagnoseFiles(t, []file{{"n0", tt.log}}, time.Time{}).Page().Lines[0]
		if line.Name != tt.word || !strings.Contains(line.Value, tt.says) {
			t.Errorf("%s: %s %s; want %s …%s…", tt.name, line.Name, line.Value, tt.word, tt.says)
		}
	}
}
