package logs

import (
	"strings"
	"testing"
	"time"
)

// TestPasted: lines that were wrapped, causes beside what follows from them, and ends that are not in order.
func TestPasted(t *testing.T) {
	at := func(clock string) string { return "[7] 2026/05/02 " + clock + ".100000 " }
	ready := at("03:00:00") + "[INF] Starting nats-server\n" + at("03:00:01") + "[INF] Server is ready\n" + at("03:00:02") + "[INF] 10.0.0.2:6222 - rid:7 - Route connection created\n"
	left := ready + at("04:00:00") + "[INF] 10.0.0.2:6222 - rid:7 - Router connection closed: Client Closed\n" +
		at("04:00:01") + "[ERR] Error trying to connect to route (attempt 1): dial tcp 10.0.0.2:6222: connect: connection refused\n"
	goesOn := func(clock string) string {
		return at(clock) + "[INF] JetStream cluster new stream leader for 'SHOP > ORDERS'\n"
	}
	dial := ready + at("04:00:00") + "[INF] 10.1.0.2:7222 - gid:9 - Creating outbound gateway connection to \"west\"\n"
	duck := ready + at("04:00:00") + "[INF] Entering lame duck mode, stop accepting new clients\n"
	again := at("04:00:40") + "[INF] Starting nats-server\n" + at("04:00:41") + "[INF] Server is ready"
	const connect, refused = "[TRC] 10.0.0.9:5100 - cid:7 - <<- [CONNECT {", "\n[ERR] 10.0.0.9:5100 - cid:7 - authentication error"
	const unanswered = " - unable to connect: JetStream system temporarily unavailable (10008)\n"
	for _, tt := range []struct{ name, log, word, says, not string }{
		{"indented", "[ERR] 10.0.0.9:5100 - cid:7 - \"shop\"\n   - Publish Violation - Subject \"orders.new\"", "WARNING", "may not publish", ""},
		{"wrapped behind its connection", "[WRN] 10.0.0.9:5100 - cid:7\n   Readloop processing time: 3.5 s", "UNKNOWN", "held up", "not storage"},
		{"a consumer without its account", "[WRN] Consumer 'ORDERS > mail' error on write store state from check pending: bad pending entry, sequence [7] out of range", "FAILING", "a defect of the server", ""},
		{"wrapped between words", "[ERR] Failed to reload server\nconfiguration: config reload not supported for Port", "WARNING", "needs a restart", ""},
		{"wrapped within a word", "[ERR] JetStream failed to store a m\nsg on stream 'SHOP > ORDERS': write /d/jetstream/7.blk: no space left on device", "FAILING", "full", ""},
		{"another program's line", "[ERR] Failed to reload server configuration: x\ncard 4111", "WARNING", "not reloaded", "4111"},
		{"an indented crash", at("03:00:00") + "[WRN] Waiting for routing to be established...\n   panic: corrupt state file", "FAILING", "panic: corrupt state file", "established... panic"},
		{"an error with a capital", "[WRN] Auth callout service returned an error: no", "WARNING", "callout service refuses", ""},
		{"a wait without its time", "[WRN] Internal subscription on \"orders.new\" took too lo", "UNKNOWN", "held up by", ""},
		{"a long wait", "[ERR] Error trying to connect to route (attempt 1): dial tcp 10.0.0.2:6222: i/o timeout\n[WRN] 10.0.0.9:5100 - cid:7 - Readloop processing time: 48s", "UNKNOWN", "held up for 48 s", ""},
		{"a short one", "[ERR] Error trying to connect to route (attempt 1): dial tcp 10.0.0.2:6222: i/o timeout\n[WRN] 10.0.0.9:5100 - cid:7 - Readloop processing time: 3s", "UNKNOWN", "does not reach", ""},
		{"a revoked user", "[ERR] 10.0.0.2:7422 - lid:7 - Leafnode Error 'User Authentication Revoked'\n[ERR] 10.0.0.2:7422 - lid:8 - Leafnode Error 'Authorization Violation'", "WARNING", "was revoked", ""},
		{"a revoked certificate", "[WRN] OCSP verify fail for [CN=shop] with CA status [revoked]", "WARNING", "has revoked it", ""},
		{"a slow leaf node", "[INF] Slow Consumer Detected: MaxPending of 1024 Exceeded\n[INF] Leafnode connection closed: Slow Consumer (Pending Bytes)", "WARNING", "another server", ""},
		{"a reason without its connection", "[DBG] User in cert [\"CN=shop\"], not found\n[ERR] authentication error", "WARNING", "verify_and_map", ""},

		{"a peer that stays away", left + goesOn("05:00:00"), "WARNING", "is not back after 60m", ""},
		{"one that may be restarting", left + goesOn("04:02:00"), "CLEAR", "", ""},
		{"one that is back at another address", left + at("04:20:00") + "[INF] 10.0.0.5:6222 - rid:9 - Route connection created\n" + goesOn("05:00:00"), "CLEAR", "", ""},
		{"killed in lame duck mode", duck + again, "WARNING", "restarted without", ""},
		{"killed when its store was closed", duck + at("04:00:01") + "[INF] JetStream Shutdown\n" + again, "CLEAR", "", ""},
		{"stopped by lame duck mode", duck + at("04:00:30") + "[INF] Server Exiting..\n" + again, "CLEAR", "", ""},

		{"a kill below a warning", ready + "[WRN] Plaintext passwords detected, use nkeys or bcrypt\n   nats-server.service: Main process exited, code=killed, status=9/KILL", "FAILING", "9/KILL", "bcrypt"},
		{"a line without a level below one", ready + "[ERR] 10.0.0.9:5100 - cid:7 - authentication error\n   JetStream out of File resources, will be DISABLED", "FAILING", "", "authentication"},
		{"a remark below a whole line", "[WRN] Filestore [ORDERS] WriteFullState took 1m6s (73 bytes)\n   and so on", "UNKNOWN", "held up for 66 s", "does not know"},
		{"another program's indented line", at("03:00:00") + "[ERR] Failed to reload server configuration: x\n    card 4111", "WARNING", "not reloaded", "4111"},
		{"wrapped within a password", "[ERR] Error trying to connect to route (attempt 1): missing port in nats://shop:open\n   sesame@10.0.0.2", "WARNING", "does not reach", "open"},
		{"wrapped behind its level and within a name", at("03:00:00") + "[WRN]\nDetected orphaned stream 'SHOP >\nORDERS', will cleanup", "FAILING", "know: SHOP > ORDERS", ""},
		{"wrapped behind a blank", "[ERR] Error trying to connect to route (attempt 9): lookup for host \n\"n2\": lookup n2 \non 10.0.0.10:53: no such host", "WARNING", "n2 on 10.0.0.10:53", ""},
		{"wrapped within a collector's quotes", "level=info msg=\"[7] [FTL] Can't start monitoring:\n    listen tcp 0.0.0.0:8222: bind: address already in use", "FAILING", "port 8222", ""},
		{"wrapped in a comment", "# [FTL] Can't start JetStream: could not create storage\n#    directory - mkdir /d: permission denied", "FAILING", "mkdir /d: permission denied", ""},

		{"a spare route is no peer that left", ready + at("04:00:00") + "[INF] 10.0.0.5:4100 - rid:9 - Route connection created\n" + left[len(ready):] + goesOn("05:00:00"), "CLEAR", "", ""},
		{"a cluster that was stopped", left + at("04:00:02") + "[INF] Server Exiting..\n" + at("09:00:00") + "[INF] Starting nats-server\n" + at("09:00:01") + "[INF] Server is ready", "CLEAR", "", ""},
		{"an old reason", at("03:00:01") + "[ERR] Error trying to connect to route (attempt 1): lookup for host \"n3\": no such host\n" + left + goesOn("05:00:00"), "WARNING", "is not back", "DNS"},

		{"a gateway without an answer", dial + goesOn("04:30:00"), "WARNING", "gateway to west got a connection, but is not registered after 30m", ""},
		{"one that was just dialled", dial + goesOn("04:00:01"), "CLEAR", "", ""},
		{"one that is registered", dial + at("04:00:00") + "[INF] 10.1.0.2:7222 - gid:9 - Outbound gateway connection to \"west\" (NABC) registered\n" + goesOn("04:30:00"), "CLEAR", "", ""},

		{"a block without a file", "[ERR] JetStream failed to store a msg on stream 'SHOP > ORDERS': error opening msg block file [\"\"]: open : no such file or directory", "FAILING", "a cleaner or a lost mount", ""},
		{"a directory that went with the last stream", "[WRN] Stream create failed for 'SHOP > ORDERS': could not create storage directory - mkdir /d/jetstream/SHOP/streams/ORDERS: no such file or directory", "FAILING", "an account's last stream", ""},
		{"a newer server's request", "[WRN] Invalid JetStream request 'SHOP > $JS.API.CONSUMER.CREATE.ORDERS': json: unknown field \"sourcing\"", "WARNING", "a newer server", "a client"},
		{"a read loop without its connection", "[WRN] Readloop processing time: 4s", "UNKNOWN", "what a connection had sent", ""},
		{"code in a sentence", "we saw `[WRN] 10.0.0.9:5100 - cid:7 - Readloop processing time: 4s` at `noon`", "UNKNOWN", "held up for 4 s", "noon"},
		{"marks within code", "it said `[FTL] Can't start JetStream: jetstream cluster requires `server_name` to be set`, twice", "FAILING", "`server_name` to be set", "twice"},
		{"wrapped code", "// got `nats-server: n.conf:3:1:\n// unknown field \"shop\"`, and `so` on", "FAILING", "does not know", "so`"},
		{"words behind a wait", "[WRN] 10.0.0.9:5100 - cid:7 - Readloop processing time: 4s and more", "UNKNOWN", "held up", "not storage"},
		{"a store's new warning", "[WRN] Filestore [ORDERS] Something new: prior state file", "UNKNOWN", "Something new", "not storage"},
		{"a wrapped include", "error parsing include file '/a/u.conf',\nopen /b/a/u.conf: no such file or directory", "FAILING", "includes is not there", ""},
		{"a variable", "nats-server: variable reference for 'POD_NAME' on line 3 can not be found", "FAILING", "'POD_NAME'", ""},
		{"a password like one", "nats-server: variable reference for 'ECRET_WORD' on line 3 can not be found", "FAILING", "line 3", "ECRET"},
		{"no credentials", connect + `"name":"x","user":null}]` + refused, "WARNING", "sends no user", ""},
		{"credentials", connect + `"auth_token":"[REDACTED]"}]` + refused, "WARNING", "wrong or expired", ""},
		{"another one's CONNECT", connect + `"name":"x"}]` + strings.Replace(refused, "cid:7", "cid:8", 1), "WARNING", "wrong or expired", ""},
		{"no headers", "[ERR] 10.0.0.9:5100 - cid:7 - no responders requires headers support", "WARNING", "no_responders without headers", ""},
		{"two MQTT clients", "[ERR] 10.0.0.8:5100 - mid:7" + unanswered + "[ERR] 10.0.0.9:5100 - mid:8" + unanswered, "WARNING", "10.0.0.8 and MQTT client 10.0.0.9", ""},
		{"a replica that differs", "[WRN] Error applying entries to 'SHOP > ORDERS': last sequence mismatch\n[WRN] RAFT [abcdefgh - S-R3F-abcdefgh] Resetting WAL state", "WARNING", "has diverged", ""},
		{"one whose store refuses", "[ERR] JetStream failed to store a msg on stream 'SHOP > ORDERS': expected sequence does not match store\n[WRN] RAFT [abcdefgh - S-R3F-abcdefgh] Resetting WAL state", "FAILING", "has diverged", "an error of its own"},
		{"a violation in a sentence", "the second one got `Publish Violation - Subject \"orders.new\"`, card \"4111\"", "WARNING", `Subject "orders.new"`, "4111"},
		{"one with its user", `we see Publish Violation - User "till", Subject "orders.new" at noon`, "WARNING", `User "till", Subject "orders.new"`, "noon"},
		{"one of a queue", `we see Subscription Violation - Subject "orders.*", Queue: "packers", SID 3`, "WARNING", `Subject "orders.*", Queue: "packers"`, ""},
		{"an older snapshot at a start", ready + at("03:00:03") + "[WRN] Consumer 'SHOP > ORDERS > mail' error on store update from snapshot entry: old update ignored\n" + goesOn("04:00:00"), "WARNING", "usual at a restart", ""},
		{"two lines as code", "first `[7] 2026/05/02 03:00:00.100000 [INF] Server is ready`, then `[ERR] JetStream out of File resources, will be DISABLED`", "FAILING", "full", ""},
		{"a level before the line", "INFO: " + at("03:00:00") + "[ERR] 10.0.0.9:5100 - cid:7 - authentication error", "WARNING", "n0: ", "INFO"},
	} {
		line := diagnoseFiles(t, []file{{"n0", tt.log + "\n"}}, time.Time{}).Page().Lines[0]
		if line.Name != tt.word || !strings.Contains(line.Value, tt.says) || tt.not != "" && strings.Contains(line.Value, tt.not) {
			t.Errorf("%s: %s %s; want %s …%s…, without %q", tt.name, line.Name, line.Value, tt.word, tt.says, tt.not)
		}
	}
}
