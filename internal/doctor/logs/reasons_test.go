package logs

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"storebench/results"
)

// TestErrorDecides: what the system refused is told as that, whichever line carries it.
func TestErrorDecides(t *testing.T) {
	carriers := []string{
		"[ERR] Filestore [ORDERS] Critical write error: %s",
		`[WRN] Healthcheck failed: "JetStream stream 'SHOP > ORDERS' is not current: node write error: %s"`,
		"[WRN] JetStream stream 'SHOP > ORDERS' is not current: stream assignment error: %s",
		"[WRN] Filestore [ORDERS] loadBlock error: %s",
		`[WRN]   Error recreating stream "ORDERS": %s`,
		"[WRN] Consumer create failed for 'SHOP > ORDERS > mail': %s",
		"[WRN] Error applying entries to 'SHOP > ORDERS': %s",
	}
	for cause, says := range map[string]string{
		"cannot allocate memory":              "had no memory for work on the files of",
		"transport endpoint is not connected": "has lost its device or its file server",
		"structure needs cleaning":            "the kernel finds the file system",
		"file too large":                      "limits the size of files",
	} {
		for _, carrier := range carriers {
			got := answerTo(t, fmt.Sprintf(carrier, "write /js/7.blk: "+cause))
			if sentence, _, _ := strings.Cut(got, "/js/7.blk"); !strings.HasPrefix(got, "FAILING") || !strings.Contains(got, says) || !strings.Contains(sentence, "ORDERS") {
				t.Errorf("%s\n\twant %q", got, says)
			}
		}
	}
}

// TestWhatToWhomAndWhy: the first screen has all three, and a step that fits them.
func TestWhatToWhomAndWhy(t *testing.T) {
	const (
		client  = "10.0.0.9:5100 - cid:7 - "
		stopped = `[WRN] Healthcheck failed: "JetStream stream 'SHOP > ORDERS' is not current: node write error: `
		long    = "indexCacheBuf corrupt record state: dlen 40000078 slen 0 index 0 rl 40000100 lbuf 40000100"
		rebuilt = "[WRN] Filestore [ORDERS] Stream state detected prior state, could not locate msg block 7\n"
		slow    = `2026/05/02 03:10:00.100000 [WRN] Internal subscription on "$JS.API.STREAM.INFO.ORDERS" took too long: `
		stack   = "\ngoroutine 7 [running]:\ngithub.com/nats-io/nats-server/v2/server."
		restore = "[INF]   Starting restore for stream 'SHOP > CARTS'\n[INF]   Restored 7 messages for stream 'SHOP > CARTS' in 2ms\n[INF]   Starting restore for stream 'SHOP > ORDERS'\n"
		route   = "[ERR] Error trying to connect to route (attempt 1): dial tcp 10.0.0.2:6222: "
		pending = " - Slow Consumer Detected: MaxPending of 67108864 Exceeded\n"
	)
	for _, tt := range []struct{ name, log, says, not string }{
		{"a health check of a large message", stopped + `message too large"`, "a message for SHOP > ORDERS is over the 32 MiB", "dmesg"},
		{"of an error of the server", stopped + `partial cache"`, "failed write of SHOP > ORDERS: a bug of the server", "dmesg"},
		{"of damage", stopped + `malformed or corrupt message"`, "files of SHOP > ORDERS are damaged", ""},
		{"of a store that stays closed", stopped + `store is closed"`, "FAILING", "dmesg"},
		{"of the meta group", `[WRN] Healthcheck failed: "JetStream meta layer write error: unexpected end of JSON input"`, "the meta group (_meta_) stopped", "dmesg"},
		{"of a create", `[WRN] Healthcheck failed: "JetStream stream 'SHOP > ORDERS' is not current: stream assignment error: subjects overlap with an existing stream (10065)"`, "could not be created on this server, as another stream", "lag"},
		{"without JetStream", `[WRN] Healthcheck failed: "JetStream not enabled (10076)"`, "JetStream is off on this server", "account"},
		{"a replica with its reason", "[WRN] JetStream stream 'SHOP > ORDERS' is not current: monitor goroutine not running", "as its Raft group does not run", "the disk"},
		{"a catch-up that begins again", "[WRN] RAFT [aB3dE5fG - S-R3F-hJ7kL9mN] Draining and replaying snapshot", "gave up its catch-up", "memory"},
		{"a file that Windows holds", `[WRN] Filestore [ORDERS] loadBlock error: open D:\js\7.blk: The process cannot access the file because it is being used by another process.`, "Windows keeps the server from a file of ORDERS", "are damaged"},
		{"a block that was not opened", "[WRN] Filestore [ORDERS] loadBlock error: open /js/7.blk: too many open files", "out of file descriptors", "damaged"},
		{"a reason that is not known", "[WRN] Catchup for stream 'SHOP > ORDERS' errored, will retry: short read", "short read", "do not show why"},
		{"a long record of Raft", "[WRN] Detected stream cluster node skew 'SHOP > ORDERS'\n[WRN] Filestore [S-R3F-hJ7kL9mN] " + long, "(probably SHOP > ORDERS) has an entry over", "consumer"},
		{"a long record of a stream", "[WRN] Filestore [ORDERS] " + long, "a message of ORDERS is over", "Raft"},
		{"limits in memory", "[ERR] JetStream memory resource limits exceeded for server", "used up max_memory_store", "max_file_store"},
		{"work under a lock", "[WRN] Filestore [ORDERS] enforceMsgPerSubjectLimit took 1m20s", "applied its limits", "storage is too slow"},
		{"two requests that end together", slow + "2.5s\n" + slow + "8s", "waited for one lock", "nothing else does"},

		{"a loss before its rebuild", rebuilt + "[WRN] Detected consumer 'SHOP > ORDERS > mail' ack floor 900 is ahead of stream's last sequence 0", "FAILING n0: at a start the consumer SHOP > ORDERS > mail was ahead of its stream: the stream lost", ""},
		{"the same of newer servers", rebuilt + "[WRN] JetStream consumer 'SHOP > ORDERS > mail' delivered sequence 900 past last stream sequence of 0", "FAILING n0: a stream ends before", ""},
		{"JetStream is off", "[ERR] JetStream out of File resources, will be DISABLED", "JetStream is off there", ""},
		{"the files of one consumer", "[WRN] RAFT [aB3dE5fG - C-R3F-hJ7kL9mN] Resource not found: open /js/jetstream/$SYS/_js_/C-R3F-hJ7kL9mN/tav.idx: no such file or directory", "WARNING", ""},
		{"no sign of encryption", "[WRN] Filestore [ORDERS] Recovering stream state from index errored: prior state file", "does not fit its blocks", "encrypted"},

		{"two streams", rebuilt + strings.Replace(rebuilt, "ORDERS", "CARTS", 1), "of CARTS and ORDERS", ""},
		{"two clients", "[INF] 10.0.0.8:5100 - cid:7" + pending + "[INF] 10.0.0.9:5100 - cid:8" + pending, "of 2 connections", ""},
		{"a stream by its file", `[WRN]   Stream metafile "/js/jetstream/SHOP/streams/ORDERS/meta.inf": checksums do not match "aa" vs "bb"`, "files of SHOP > ORDERS", ""},
		{"what a start restores", restore + `[WRN] Healthcheck failed: "failed to be ready for connections after 1ms: server"`, "still restores SHOP > ORDERS", "CARTS"},
		{"the same in a start that is cut off", "[INF] Starting nats-server\n" + restore, "still restores SHOP > ORDERS", "CARTS"},
		{"the user behind a trace", "[TRC] " + client + `->> [-ERR Permissions Violation for Publish to "a.b"]` + "\n[ERR] " + client + `Publish Violation - User "till", Subject "a.b"`, `User "till"`, "->>"},
		{"a user's name", "[ERR] " + client + `authentication error - User "callout"`, "a login is refused", "auth_callout"},
		{"a subject's name", "[ERR] " + client + `"v1:go:ocsp-checker" - Publish Violation - Subject "ocsp.check"`, "may not publish", "certificate"},
		{"a route that is forbidden", route + "connect: operation not permitted", "this machine does not let", "subject"},
		{"a route without descriptors", route + "socket: too many open files", "no file descriptors", "account"},
		{"a subject that is none", "[ERR] " + client + `invalid publish subject "a..b"`, "permissions name a subject", ""},

		{"store_dir is a file", "[FTL] Can't start JetStream: storage directory is not a directory", "namei -l", "may not write"},
		{"a pid file", "[FTL] Could not write pidfile: open /run/nats/nats.pid: no such file or directory", "not one of the store", "STORE_DIR"},
		{"the resolver's directory", "[FTL] Could not start resolver: mkdir /jwt: read-only file system", "not one of the store", "fsck"},
		{"a low port", `[FTL] Error listening on port: 0.0.0.0:443, "listen tcp 0.0.0.0:443: bind: permission denied"`, "may not listen on that port", ""},
		{"a key of another certificate", "nats-server: n.conf:7:3: error parsing X509 certificate/key pair: tls: private key does not match public key", "do not belong together", ""},
		{"a consumer over a limit", `[WRN]     Error adding consumer "mail": maximum consumers limit reached (10026)`, "refuses its settings", "files could not"},
		{"a stream over a limit", `[WRN]   Error recreating stream "ORDERS": maximum number of streams reached (10027)`, "may have no more", "this version"},
		{"a crash on a vote", "panic: runtime error: index out of range [7] with length 0" + stack + "(*raft).readTermVote(0x1)", "find STORE_DIR -name tav.idx", ""},
		{"a crash on a block", "panic: runtime error: slice bounds out of range [9:3]" + stack + "(*fileStore).recoverMsgBlock(0x1)", "crash there again", ""},
		{"a crash for threads", "fatal error: thread exhaustion" + stack + "(*msgBlock).loadBlock(0x1)", "no more threads", ""},
		{"no crash", "SIGQUIT: quit" + stack + "(*raft).run(0x1)", "ended from outside", "issues of"},
	} {
		got := answerTo(t, tt.log)
		if !strings.Contains(got, tt.says) || tt.not != "" && strings.Contains(got, tt.not) || !strings.Contains(got, " now ") {
			t.Errorf("%s: %s\n\twant %q and a step, and not %q", tt.name, got, tt.says, tt.not)
		}
	}
	if d := diagnoseFiles(t, []file{{"n0", stopped + `message too large"`}}, time.Time{}); d.Status != results.Fail {
		t.Errorf("a replica that has stopped is %v", d.Status)
	}
	crash := "panic: runtime error: index out of range [7]" + stack + "(*raft).run(0x1)\n\t/go/pkg/mod/github.com/nats-io/nats-server/v2@v2.11.3/server/raft.go:7 +0x1"
	if d := diagnoseFiles(t, []file{{"n0", crash}}, time.Time{}); d.Nodes[0].Version != "2.11.3" {
		t.Errorf("the version of a stack is %q", d.Nodes[0].Version)
	}
}
