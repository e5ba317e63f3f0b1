package logs

import (
	"strings"
	"testing"
)

// TestNotHarmless: lines of lost data, of files that fail and of JetStream that stops take good news away, also in a log that goes on.
func TestNotHarmless(t *testing.T) {
	const (
		store   = "[WRN] Filestore [ORDERS] "
		group   = "[WRN] RAFT [aB3dE5fG - S-R3F-hJ7kL9mN] "
		mqtt    = "[ERR] 10.0.0.9:5100 - mid:7 - JetStream failed a pipelined QoS1/2 operation (pi=7): "
		account = "[ERR] Error configuring jetstream for account [ASHOP]: "
	)
	for line, want := range map[string]string{
		store + "Ignoring non-write error: malformed or corrupt message in 7.blk: invalid checksum":              "FAILING n0: files of ORDERS are damaged",
		store + "Ignoring non-write error: unexpected EOF":                                                       "FAILING n0: files of ORDERS are damaged",
		store + "Ignoring non-write error: no message cache":                                                     "CLEAR",
		store + "Something new: msg scheduling: encoded version not known":                                       "UNKNOWN",
		group + "Something new: connection closed":                                                               "UNKNOWN",
		group + "Something new: raft: could not load entry from WAL":                                             "UNKNOWN",
		"[WRN] JetStream cluster detected something new":                                                         "UNKNOWN",
		group + "Leader snapshot [3:70] mismatches our log term 2, ignoring":                                     "WARNING n0: this replica",
		`[WRN] JetStream source stream "SALES" for stream 'SHOP > ORDERS' was recreated, resetting source state`: "WARNING n0: a source of SHOP > ORDERS",
		"[WRN] JetStream initiating meta leader transfer":                                                        "FAILING n0: JetStream is being turned off",
		`[WRN] Healthcheck failed: "JetStream meta layer apply error: unexpected end of JSON input"`:             "FAILING",
		"[WRN] Stream create failed for 'SHOP > ORDERS': storage directory is not a directory (10077)":           "WARNING n0: JetStream could not use",
		"[WRN] Consumer create failed for 'SHOP > ORDERS > c': error creating store for consumer: EOF (10104)":   "WARNING n0: JetStream could not use",
		"[WRN] Consumer create failed for 'SHOP > ORDERS > c': maximum consumers limit reached (10026)":          "CLEAR",
		`[WRN]   StreamTemplate checksums do not match "ab" vs "cd"`:                                             "WARNING n0: a stream template",
		account + "mkdir /data/jetstream/ASHOP: read-only file system":                                           "FAILING",
		account + "something new":                         "WARNING n0: JetStream was not enabled",
		account + "jetstream already enabled for account": "CLEAR",
		"[ERR] jwt update resulted in error - ASHOP - write /data/jwt/ASHOP.jwt: no space left on device":          "WARNING n0: a volume",
		`[ERR] 10.0.0.9:5100 - cid:7 - authentication error - User "no space left on device"`:                      "CLEAR",
		mqtt + "no JetStream ack within 4s; closing the connection":                                                "WARNING n0: MQTT clients are not served",
		mqtt + "write /data/jetstream/SHOP/streams/$MQTT_msgs/msgs/7.blk: input/output error; closing the session": "WARNING n0: a volume",
	} {
		got := answerTo(t, "[INF] Server is ready\n"+line+strings.Repeat("\n[INF] Reloaded server configuration", 12))
		if !strings.HasPrefix(got, want) {
			t.Errorf("%s\n\t%s\n\twant %s", line, got, want)
		}
	}
}

// TestAsidesSayNoMore: a line with several causes is not told as one of them, a name decides nothing, and advice fits the line.
func TestAsidesSayNoMore(t *testing.T) {
	const (
		client = "[ERR] 10.0.0.9:5100 - cid:7 - "
		health = "[WRN] Healthcheck failed: "
	)
	for _, tt := range []struct{ log, says, not string }{
		{`[ERR] Error trying to connect as leafnode to remote server "monkey:7422" (attempt 1): dial tcp: lookup monkey: no such host`, "does not reach its hub", "login"},
		{`[ERR] Error connecting to explicit gateway "certificates" (certificates:7222) at 10.0.0.2:7222 (attempt 1): dial tcp 10.0.0.2:7222: i/o timeout`, "does not reach a gateway", ""},
		{`[ERR] Error trying to connect to route (attempt 1): lookup for host "ocsp-1": lookup ocsp-1 on 10.0.0.10:53: no such host`, "DNS", "OCSP"},
		{"[INF] 10.0.0.2:7422 - lid:7 - Leafnode connection closed: Read Error - Remote: callout-1", "broke off", "login"},
		{`[WRN] Invalid JetStream request 'AUTHORIZATION > $JS.API.STREAM.CREATE.certificates': json: unknown field "x"`, "does not know", "login"},
		{"[WRN] Account [CALLOUT] fetch took 2s", "resolver was slow", ""},

		{health + `"JetStream stream 'SHOP > ORDERS' is not current: group node unhealthy"`, "is behind or has no leader", "does not work"},
		{health + `"JetStream meta layer is not running"`, "meta group does not run", "knows no leader"},
		{health + `"failed to be ready for connections after 1ms: server"`, "lame duck", ""},
		{"[INF] Server is ready" + strings.Repeat("\n"+health+`"JetStream stream 'SHOP > ORDERS' is not current: stream not found"`, 9), "WARNING", ""},
		{"[WRN] Filestore [ORDERS] Partial cache: offset slot index 9 is greater than index len 7", "that read failed", "reads the block again"},
		{"[WRN] Catchup for stream 'SHOP > ORDERS' resetting first sequence: 70 on catchup request", "a leader that has lost them", ""},
		{"[WRN] Cleanup of source consumer 'SALES > JS_SRC_a' failed for stream 'SHOP > ORDERS': timed out", "may still be there", "by itself"},
		{"[WRN] RAFT [aB3dE5fG - S-R3F-hJ7kL9mN] AppendEntry failed to be placed on internal channel: corrupt entry", "could not be decoded", "by itself"},
		{`[WRN] JetStream cluster detected duplicate assignment for stream "ORDERS" for account "SHOP"`, "drops a Raft group", ""},
		{"[WRN] JetStream header size exceeds limits for 'SHOP > ORDERS'", "64 KiB", ""},
		{"[WRN] 10.0.0.9:5100 - cid:7 - Producer was stalled for a total of 2s", "nats server request connections --sort pending", ""},
		{"[DBG] 10.0.0.9:5100 - cid:7 - Account does not allow bearer tokens", "for the user's JWT", "no user JWT"},
		{client + `Publish Violation - Reply "$JS.ACK.x"`, "reserved", "allow it"},
		{client + `Subscription Violation Too Many Tokens - Subject "a.b.c.d", SID 1`, "max_sub_tokens", "permissions"},
		{client + `Publish Violation - Subject "$JS.API.INFO"`, "also lets it delete streams", ""},
		{client + "Bad src Ip 10.0.0.9", "address or time", ""},
		{client + "maximum payload exceeded: 2048 vs 1024", "JWT", ""},
		{`[WRN] 10.0.0.9:5100 - mid:7 - Took too long to process subscription for "a": 120ms`, "over 100 ms", "seconds"},
		{"[ERR] Failed to reload server configuration: config reload does not support moving to or from an account resolver", "needs a restart", ""},
		{`[ERR] Received information about gateway "west" from NABC, but gateway is not configured`, "has no gateway block", ""},
		{`[ERR] Could not find any non-local IP for gateway "west" with listen specification "0.0.0.0"`, "or advertise", ""},
		{"[ERR] Unable to save OCSP peer cache: permission denied", "cache", "is bad, or its authority"},
		{`[WRN] Malformed JetStream API Request: "{}"`, "who sends it", "strict"},
		{`[WRN] Consumer "ORDERS" > "c" has a filter subject that overlaps with other consumers, which is not allowed for a stream with WorkQueue policy, it should be administratively deleted`, "filters overlap", "did not do"},

		{"Normal  Pulling  9s  kubelet  Pulling image \"nats:2.15\"\nWarning  BackOff  9s  kubelet  Back-off restarting failed container reloader", "-c CONTAINER", "cannot be pulled"},
		{"Unable to find image 'nats:2.15' locally\nexec /nats-server: exec format error", "another processor", "cannot be pulled"},
		{`Normal  BackOff  9s  kubelet  Back-off pulling image "nats:9.99"`, "nats:9.99 cannot be pulled", ""},
		{"Last State:  Terminated\nReason:  Error\nExit Code:  137", "was killed", "memory ran out,"},
		{"shop: cannot load the model: insufficient memory\nshop: nats: timeout", "got an error", "scheduled"},
		{"Warning  Unhealthy  9s  kubelet  Readiness probe failed: HTTP probe failed with statuscode: 503", "not healthy", ""},
		{"Error response from daemon: cannot stop container: shop-nats: permission denied", "Docker did not", "no server ran"},
	} {
		got := answerTo(t, tt.log)
		if !strings.Contains(got, tt.says) || tt.not != "" && strings.Contains(got, tt.not) {
			t.Errorf("%s\n\t%s\n\twant %q, and not %q", tt.log, got, tt.says, tt.not)
		}
	}
}
