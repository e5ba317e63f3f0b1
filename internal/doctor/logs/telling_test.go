package logs

import (
	"strings"
	"testing"
	"time"
)

// TestTelling: the first sentence says whom, how much and why, in the words of the telling line, and whether it is over.
func TestTelling(t *testing.T) {
	const d = "[7] 2026/05/02 03:1"
	for text, want := range map[string][]string{
		d + `0:00.1 [ERR] 10.0.0.9:5100 - cid:7 - "v1.47:go:shop" - authentication error - User "joe"`: {`client 10.0.0.9 "v1.47:go:shop"`, `User "joe"`, "no credentials"},
		strings.Repeat(d+"0:00.1 [INF] 10.0.0.9:5100 - cid:7 - Slow Consumer Detected: MaxPending of 67108864 Exceeded\n", 2) +
			d + "0:01.1 [INF] 10.0.0.8:5100 - cid:8 - Slow Consumer Detected: MaxPending of 67108864 Exceeded": {"client 10.0.0.9", "3 lines like this"},
		d + "0:00.1 [INF] 10.0.0.7:7422 - lid:7 - Leafnode connection closed: Read Error account: SHOP\n" +
			d + "1:04.1 [INF] 10.0.0.7:7488 - lid:9 - Leafnode connection created": {"hub 10.0.0.7: cut off from this server for 64", "and connected again"},
		d + "0:00.1 [WRN] 10.0.0.9:5100 - cid:7 - Readloop processing time: 7.1s\n" + d + "0:01.1 [INF] 10.0.0.9:5101 - cid:8 - Client connection created": {"held up for 7.1 s, by what client 10.0.0.9 had sent, and went on"},
		d + "0:00.1 [INF] 10.0.0.7:6222 - rid:7 - Slow Consumer Detected: WriteDeadline of 10s exceeded with 9 chunks of 104857600 total bytes.\n" +
			d + "0:10.1 [INF] 10.0.0.7:6222 - rid:7 - Slow Consumer State: WriteDeadline of 10s exceeded with 99 chunks of 314572800 total bytes.": {"10.0.0.7", "300 MiB wait in this server's memory, and it grows"},
		"[ERR] monitoring: TLS handshake error from 10.0.0.9:5100: read tcp 10.0.0.1:8443->10.0.0.9:5100: i/o timeout":   {"the HTTPS monitoring port (8443)", "sent nothing"},
		d + "0:00.1 [ERR] 10.0.0.9:5100 - wid:7 - TLS handshake error: remote error: tls: unknown certificate":           {"refuses the certificate of the WebSocket port"},
		"Filestore [ORDERS] WriteFullState took 4m31.92s":                                                                {"the store of ORDERS was held up for 4m31s: "},
		"Filestore [ORDERS] WriteFullState took 4m3":                                                                     {"the store of ORDERS was held up for over 1m: "},
		d + `0:00.1 [INF]   Max Storage:     99.00 MB` + "\n" + d + `0:00.1 [INF]   Store Directory: "/tmp/n/jetstream"`: {"no more than 99", "/tmp/n/jetstream"},
		"[7] 2026/05/02 03:10:00.1 [WRN] Waiting for routing to be established...\n[8] 2026/05/03 03:10:00.1 [WRN] RAFT [aB3dE5fG - _meta_] Resetting WAL state\n" +
			"[9] 2026/05/04 03:10:00.1 [WRN] Waiting for routing to be established...": {"threw away its log of the cluster's metadata"},
		d + "0:00.1 [WRN] JetStream cluster stream 'SHOP > ORDERS' has NO quorum, stalled\n" + d + "0:44.1 [INF] JetStream cluster new stream leader for 'SHOP > ORDERS'": {"for a while there was no quorum: SHOP > ORDERS", "a leader again"},
		d + "0:00.1 [INF] 10.0.0.7:6222 - rid:7 - Router connection closed: Stale Connection\n" + d + "0:31.1 [INF] 10.0.0.7:6222 - rid:9 - Route connection created":     {"route 10.0.0.7: cut off from this server for 31 s"},
		d + "0:00.1 [INF]   Max Storage:     10.00 MB\n" + d + "0:00.2 [INF] Server is ready":                                                                             {"became ready", "no more than 10"},
		d + "0:00.1 [WRN] JetStream API queue limit reached, dropping 9000 requests":                                                                                      {"probably: JetStream API queue limit reached, dropping 9000 requests"},
		d + "0:00.1 [ERR] 10.0.0.7:6222 - rid:7 - Route Error 'Authorization Violation'":                                                                                  {"the other server refuses the login of this one: route 10.0.0.7"},
		d + "0:00.1 [WRN] JetStream cluster stream 'SHOP > ORDERS' has NO quor":                                                                                           {"no quorum", "SHOP > ORDERS"},
	} {
		answer, _ := diagnoseFiles(t, []file{{"n0", text + "\n"}}, time.Time{}).Answer()
		for _, says := range want {
			if got := answer[0].Value; !strings.Contains(got, says) {
				t.Errorf("%s\n\t%s\n\twant %s", text, got, says)
			}
		}
	}
}
