package logs

import (
	"strings"
	"testing"

	"storebench/internal/doctor/finding"
)

// outcome is a log, with what its first screen has to say, and must not.
type outcome struct{ name, log, says, not string }

func checkOutcomes(t *testing.T, all []outcome) {
	t.Helper()
	for _, tt := range all {
		if got := answerTo(t, tt.log); !strings.Contains(got, tt.says) || tt.not != "" && strings.Contains(got, tt.not) {
			t.Errorf("%s: %s\n\twant %q, and not %q", tt.name, got, tt.says, tt.not)
		}
	}
}

// TestOver: a trouble is told as over where a later line ends it, and only there.
func TestOver(t *testing.T) {
	const (
		none   = "[WRN] JetStream has not established contact with a meta leader\n"
		leader = "[INF] JetStream cluster new metadata leader: n-2/shop\n"
		stale  = "[WRN] Filestore [CARTS] Stream state outdated, found extra blocks, will rebuild\n[WRN] Filestore [ORDERS] Stream state outdated, found extra blocks, will rebuild\n"
		carts  = "[INF]   Restored 7 messages for stream 'SHOP > CARTS' in 2ms\n"
		orders = "[INF]   Restored 9 messages for stream 'SHOP > ORDERS' in 2ms\n"
		empty  = "[WRN] RAFT [aB3dE5fG - S-R3F-hJ7kL9mN] Falling behind in health check, commit 90 != applied 0\n"
		stall  = "[WRN] Catchup for stream 'SHOP > ORDERS' stalled\n"
	)
	long := strings.Repeat(none, 8)
	checkOutcomes(t, []outcome{
		{"a meta leader at last", long + leader, "has one now", "does not work"},
		{"of a new store", "[INF] JetStream cluster bootstrapping\n" + long + leader, "meant to be empty", ""},
		{"one before", leader + long, "knows no leader", "has one now"},
		{"one that is lost again", long + leader + "[INF] JetStream cluster no metadata leader", "leader", "has one now"},
		{"indexes that are rebuilt", stale + carts + orders, "has rebuilt the index of CARTS and ORDERS", "let the start finish"},
		{"and a server that is ready", stale + "[INF] Server is ready", "has rebuilt", ""},
		{"one of two", stale + carts, "CARTS and ORDERS does not fit", "has rebuilt"},
		{"streams of an earlier start", carts + orders + stale, "let the start finish", "has rebuilt"},
		{"a new replica that stalls", empty + stall, "is the leader overloaded", "being filled"},
		{"and goes on", empty + stall + "[INF] Catchup for stream 'SHOP > ORDERS' complete (took 1.3s)", "being filled", "one short"},
	})
}

// TestAllAffected: the first screen names all whom the lines name.
func TestAllAffected(t *testing.T) {
	const (
		twice = " - Replacing connection from same server\n"
		group = "[DBG] RAFT [aB3dE5fG - S-R3F-hJ7kL9mN] "
		vote  = group + "Received a voteRequest &{term:2 lastTerm:0 lastIndex:0 candidate:pQ5rS7tU reply:$NRG.R.x}\n"
	)
	checkOutcomes(t, []outcome{
		{"two leaf nodes", "[WRN] 10.0.0.8:5100 - lid:7" + twice + "[WRN] 10.0.0.9:5100 - lid:8" + twice, "leaf node 10.0.0.8 and leaf node 10.0.0.9", ""},
		{"one, twice", "[WRN] 10.0.0.8:5100 - lid:7" + twice + "[WRN] 10.0.0.8:5101 - lid:8" + twice, "of 2 connections", "and leaf node"},
		{"one, and a line that names a reason", "[ERR] 10.0.0.8:6222 - rid:7 - Router parser ERROR, state=41, i=9: proto='x'\n[ERR] 10.0.0.8:6222 - rid:8 - Router connection closed: Protocol Violation", "route 10.0.0.8", "and )"},
		{"two empty logs", group + "AppendEntry did not match 31 7120 with 31 0\n" + vote, "empty on pQ5rS7tU and this server", ""},
		{"a peer's alone", vote, "empty on pQ5rS7tU:", "this server"},
	})
}

// TestWithoutConnection: the error of a connection is read whole without its address, and without what a client sent.
func TestWithoutConnection(t *testing.T) {
	const loop = `Loop detected for leafnode account="SHOP". Delaying attempt to reconnect for 12s`
	checkOutcomes(t, []outcome{
		{"the other side's error", "Leafnode Error '" + loop + "'", `account="SHOP"`, "…"},
		{"among other words", "all night long we saw this, s3cr3t, " + loop, "Loop detected for leafnode", "s3cr3t"},
		{"a line end too many", `Client parser ERROR, state=0, i=0: proto='"\r\nPUB s3cr3t 2\r\n"...'`, "a line end too many", "s3cr3t"},
		{"a scanner's empty lines", `Client parser ERROR, state=0, i=0: proto='"\r\n\r\n"...'`, "does not speak NATS's protocol", ""},
		{"of a route", `Router parser ERROR, state=41, i=9: proto='"s3cr3t"...'`, "breaks NATS's protocol", "s3cr3t"},
	})
}

// TestWhatFollows: the answer says what may come of a line, and its first step does no harm.
func TestWhatFollows(t *testing.T) {
	const (
		stack = "\ngoroutine 7 [running]:\ngithub.com/nats-io/nats-server/v2/server."
		group = "RAFT [aB3dE5fG - C-R3F-hJ7kL9mN] "
		gone  = "open /js/jetstream/$SYS/_js_/C-R3F-hJ7kL9mN/msgs/2.blk: no such file or directory"
	)
	checkOutcomes(t, []outcome{
		{"a stranger without a certificate", "[ERR] 10.0.0.9:5100 - gid:7 - TLS gateway handshake error: tls: client didn't provide a certificate", "1. whose address is it?", ""},
		{"a crash on a block", "panic: runtime error: slice bounds out of range [9:7]" + stack + "(*msgBlock).msgFromBuf(0x1)", "copy the store", ""},
		{"a crash elsewhere", "panic: runtime error: slice bounds out of range [9:7]" + stack + "(*client).parse(0x1)", "crashed", "block"},
		{"a catch-up that is given up", "[WRN] Error applying entries to 'SHOP > ORDERS': catchup failed, too many retries", "delete its Raft state", ""},
		{"a consumer's group that stopped for its files", "[ERR] " + group + "Critical write error: error creating msg block file: " + gone, "FAILING", ""},
	})
}

// TestVerdict: the first word and the exit code are one thing, and neither hides what is not known.
func TestVerdict(t *testing.T) {
	const (
		files   = "[ERR] Temporary Route Accept Error(accept tcp 10.0.0.1:6222: accept4: too many open files), sleeping 10ms\n"
		login   = "[ERR] 10.0.0.9:5100 - cid:7 - authentication error\n"
		unknown = "[WRN] The moon is full\n"
	)
	for log, want := range map[string]string{files: "FAILING", files + unknown: "FAILING", login: "WARNING", login + unknown: "UNKNOWN"} {
		d := diagnose(t, map[string][]string{"n0": {log}})
		if word := d.Page().Lines[0].Name; word != want || finding.Words[d.Verdict] != want {
			t.Errorf("%s%s and %s, want %s", log, word, d.Verdict, want)
		}
	}
}

// TestNoFalseLead: the answer claims no cause that the line does not show, and advises nothing that cannot work.
func TestNoFalseLead(t *testing.T) {
	const (
		inUse   = ": bind: address already in use"
		session = `[ERR] 10.0.0.9:5100 - mid:7 - "door" - unable to persist session "door" (seq=12): wrong last sequence: `
		missing = "] Got an error loading 912 index: no message found - will reset"
	)
	checkOutcomes(t, []outcome{
		{"routes on the clients' port", "[FTL] Error listening on router port: 4222 - listen tcp 10.0.0.1:4222" + inUse, "a port of its own", "another process"},
		{"another port", "[FTL] Error listening on leafnode port: 7422 - listen tcp 10.0.0.1:7422" + inUse, "has that port twice", "stop it"},
		{"settings that do not fit", "nats-server: max_payload (9000) cannot be higher than max_pending (8000)", "mend what the line names", "nats-server -t"},
		{"a mistake at a place", "nats-server: shop.conf:7:3: error parsing tls config", "nats-server -t", ""},
		{"a session without a record", session + "0 (10071)", "$MQTT_sess has none", "changed"},
		{"a session with another one", session + "10 (10071)", "changed meanwhile", ""},
		{"a transform", "[ERR] Unable to get subject transform for source: invalid mapping destination: too many arguments passed to the function in {{wildcard(1,2)}}", "transform or mapping is not valid", "limit"},
		{"a login that came too late", `[ERR] 10.0.0.9:5100 - cid:7 - Problem registering with account "SHOP": connection closed`, "closed before its login", "JWT"},
		{"an entry that is missing", "[WRN] RAFT [aB3dE5fG - S-R3F-hJ7kL9mN" + missing, "does it become current", "not storage"},
		{"one in memory", "[WRN] RAFT [aB3dE5fG - S-R3M-hJ7kL9mN" + missing, "not storage", ""},
	})
	d := diagnose(t, map[string][]string{"n0": {"[WRN] JetStream has not established contact with a meta leader"}})
	if then := d.Ranked()[0].After; has(then, "peer-remove") || !has(then, "majority") {
		t.Errorf("without a meta leader: %q", then)
	}
}

// TestShortExcerpts: what people have shortened is still read, and what is missing is not taken for known.
func TestShortExcerpts(t *testing.T) {
	const (
		bare  = "Did not receive signal for successful shutdown of cluster routine\n"
		among = "then it said: last sequence by subject mismatch\n"
	)
	checkOutcomes(t, []outcome{
		{"a size without a space", "[WRN] Metalayer async snapshot took 9.100s (streams: 3, consumers: 70000, compacted: 9MB)", "70,000 consumers are too many", ""},
		{"a stop that is slow", bare, "had not ended after 10 s", ""},
		{"an error before bare lines", among + bare, "JetStream did not do", ""},
		{"and behind them", bare + among, "JetStream did not do", ""},
		{"the same in a log", "[WRN] " + bare + among, "had not ended", "JetStream did not do"},
		{"a state of unknown size", "Filestore [CARTS] WriteFullState took 3m2.1s", "very large state", ""},
		{"a small one", "[WRN] Filestore [CARTS] WriteFullState took 3m2.1s (90 bytes)", "by a lock", "very large"},
		{"one request among waits", `[WRN] Internal subscription on "$JS.API.STREAM.PURGE.CARTS" took too long: 2.5s` + "\n[WRN] 10.0.0.9:5100 - cid:7 - Readloop processing time: 6s", "STREAM.PURGE on CARTS", ""},
	})
}

// TestProvoked: lines as real servers write them for mistakes that operators make, whole and as people paste them.
func TestProvoked(t *testing.T) {
	const (
		ready  = "[INF] Starting nats-server\n[INF] Server is ready\n"
		client = "[ERR] 10.0.0.9:5100 - cid:7 - "
		inUse  = "listen tcp 0.0.0.0:4222: bind: Only one usage of each socket address"
		route  = "10.0.0.2:6222 - rid:7 - "
	)
	checkOutcomes(t, []outcome{
		{"settings that are refused, without the program's name", "websocket requires TLS configuration", "did not start", "other side"},
		{"names that differ in one file", "cluster name conflicts between cluster and gateway definitions", "give both blocks the same name", "each other"},
		{"a mistake's place alone", "/etc/shop.conf:2:1: interface conversion: interface {} is string, not int64", "for a line of its configuration", ""},
		{"a setting with which it starts", "/etc/shop.conf:4:3: invalid use of field \"ping_interval\": ping_interval should be converted to a duration\n" + ready, "CLEAR", "did not start"},
		{"a machine without a network", ready + `[ERR] Address "0.0.0.0" can not be resolved properly`, "no address but its loopback", "DNS"},
		{"a route that the other side ends", "[INF] " + route + "Router connection closed: Parse Error", "the other server sent an error", "breaks"},
		{"a wrapped one", "nats-server: jetstream cluster requires\n`server_name` to be set", "needs a server_name", "asked for"},
		{"a listener without a level", "Unable to listen for websocket connections: listen tcp 0.0.0.0:443: bind: permission denied", "may not listen", "proxy"},
		{"a resolver", `nats-server: could not fetch <"http://jwt:9090/a/">: dial tcp 10.0.0.4:9090: connect: connection refused`, "account resolver", ""},
		{"a user without its connection", `"SHOP/user:joe" - Publish Violation - Subject "carts.new"`, `user:joe" - Publish Violation - Subject "carts.new"`, ""},
		{"a port on Windows", inUse, "netstat", "ss -"},
		{"that of routes", "[FTL] Error listening on router port: 4222 - " + inUse, "netstat", "ss -"},
		{"port 0", "[ERR] Error trying to connect to route (attempt 1): dial tcp 10.0.0.2:0: connect: connection refused", "has port 0", "does that server run"},
		{"a route to the client port", "[ERR] " + route + "Route Error 'Unknown Protocol Operation'", "a route leads to a port", ""},
		{"its other end", client + `Client parser ERROR, state=0, i=90: proto='"RS+ SHOP s3cr3t\r\n"...'`, "route or leaf node connects to the client port", "s3cr3t"},
		{"the warning has the names", "[INF] " + route + "Router connection closed: Cluster Name Conflict\n[ERR] " + route + `Rejecting connection, cluster name "a" does not match "b"`, `"a" does not match "b"`, ""},
		{"a client that breaks off", client + "TLS handshake error: local error: tls: bad record MAC", "does not trust", ""},
		{"no more connections", ready + client + "maximum connections exceeded", "WARNING", ""},
		{"an account that has expired", ready + "[WRN] Account [ASHOP] has validation issues:\n[WRN]   - claim is expired\n" + client + "authentication error", "JWT of an account has expired", "CLEAR"},
		{"an account that is gone", ready + "[WRN] Account [SHOP] lookup for stream create failed: account missing", "replica is missing", "CLEAR"},
		{"a downgrade", "[WRN] Filestore [CARTS] Stream state magic and version mismatch", "after a downgrade", "were damaged"},
		{"an edited stream", `[WRN]   Stream metafile "/js/jetstream/SHOP/streams/CARTS/meta.inf": checksums do not match "aa" vs "bb"`, "was not loaded", "other replicas alone"},
		{"TLS that begins too early", client + "TLS handshake error: tls: received record with version 302 when expecting version 303", "handshake_first", "trust"},
		{"a start that a client shows to be over", "[INF]   Version:  2.15.3\n" + client + "authentication error", "WARNING", "while the server starts"},
		{"alone, said once", ready + "[ERR] Error trying to connect to route (attempt 1): dial tcp 10.0.0.2:6222: i/o timeout", "has reached no other", "also"},
		{"a long start", "[INF]   Restored 9 messages for stream 'SHOP > CARTS' in 4m2s", "startup probe", ""},
		{"a directory that takes no file", "[ERR] Error creating filestore WAL: storage directory is not writable", "could not create a file", "a bug"},
		{"a scanner on the MQTT port", `[ERR] 10.0.0.9:5100 - mid:8 - "" - error reading protocol name: unexpected EOF`, "sends no MQTT CONNECT", "3.1.1"},
		{"another program's mistake", ready + "/etc/proxy/x.conf:1:2: unexpected token", "CLEAR", "did not start"},
		{"one in the server's file", "/etc/nats/x.conf:1:2: unexpected token", "did not start", ""},
		{"one in the server's words", "x.conf:1:2: error parsing X509 certificate/key pair: tls: private key does not match public key", "do not belong together", ""},
		{"a hub without a network", ready + `[WRN] Could not find any non-local IP for leafnode's listen specification "0.0.0.0"`, "no address but its loopback", "lose their connection"},
		{"no key", "[WRN]   Error decrypting our stream metafile: encryption not enabled", "started without a key", "does not open"},
	})
}
