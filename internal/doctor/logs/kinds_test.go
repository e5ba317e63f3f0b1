package logs

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"storebench/internal/doctor/finding"
	"storebench/results"
)

// TestKindsOfFault: what was reported of real servers, each kind with several inputs. The right answers were
// written down first.
func TestKindsOfFault(t *testing.T) {
	const (
		d     = "[7] 2026/05/02 "
		group = "RAFT [aB3dE5fG - S-R3F-hJ7kL9mN] "
		meta  = "RAFT [aB3dE5fG - _meta_] "
	)
	for _, tt := range []struct {
		name   string
		log    string
		status results.Status
		first  string
		says   string // in the first finding, or what to do about it
		not    string // in none of that
	}{
		{"1 an orphaned stream", d + "03:10:22.2 [WRN] Detected orphaned stream 'SHOP > ORDERS', will cleanup", results.Fail, "stream-deleted", "ORDERS", ""},
		{"1 several", d + "03:10:22.2 [WRN] Detected orphaned stream 'SHOP > CARTS', will cleanup\n" + d + "03:10:22.3 [WRN] Detected orphaned stream 'SHOP > AUDIT', will cleanup", results.Fail, "stream-deleted", "AUDIT", ""},
		{"2 a panic", d + "03:10:02.1 [INF] Server is ready\npanic: runtime error: index out of range [3] with length 3\n" + d + "05:10:09.1 [INF] Starting nats-server", results.Fail, "crash", "index out of range", ""},
		{"2 a panic of the volume", d + "03:10:02.1 [INF] Server is ready\npanic: sync /data/jetstream/$SYS/_js_/_meta_/tav.idx: input/output error", results.Fail, "io-error", "I/O errors", ""},
		{"2 another panic", d + "03:10:02.1 [INF] Server is ready\nfatal error: concurrent map writes", results.Fail, "crash", "concurrent map writes", ""},
		{"2 killed in its start", d + "03:10:00.1 [INF] Starting nats-server\n" + d + "03:10:00.2 [INF]   Starting restore for stream 'SHOP > ORDERS'\n" + d + "03:13:30.1 [INF] Starting nats-server", results.Fail, "killed-in-start", "ORDERS", ""},
		{"3 no meta leader", d + `03:10:00.1 [WRN] Healthcheck failed: "JetStream has not established contact with a meta leader"` + "\n" + d + `03:40:00.1 [WRN] Healthcheck failed: "JetStream has not established contact with a meta leader"`, results.Fail, "unhealthy", "30m", ""},
		{"3 a stream that does not catch up", d + `03:10:00.1 [WRN] Healthcheck failed: "JetStream stream 'SHOP > CARTS' is not current: stream catching up"` + "\n" + d + `03:31:00.1 [WRN] Healthcheck failed: "JetStream stream 'SHOP > CARTS' is not current: stream catching up"`, results.Fail, "unhealthy", "CARTS", ""},
		{"3 one line", d + `03:10:00.1 [WRN] Healthcheck failed: "JetStream stream 'SHOP > CARTS' is not current: stream catching up"`, results.Pass, "", "", ""},
		{"4 another library's format", d + "03:10:00.1 [INF] Server is ready\n2026-05-02T03:10:09Z ERR Filestore [ORDERS] Critical write error: sync /data/a.blk: input/output error service=nats", results.Fail, "io-error", "I/O errors", ""},
		{"4 a log that is mostly in another form", d + "03:10:00.1 [INF] Server is ready\n" + strings.Repeat("~~ 2026 ~~ something else ~~\n", 20), results.Inconclusive, "", "", ""},
		{"5 a damaged Raft log of an old server", d + "03:10:00.1 [ERR] " + group + "Critical write error: malformed or corrupt message\n" + d + "03:10:00.2 [ERR] JetStream out of resources, will be DISABLED", results.Fail, "corruption", "a Raft log is damaged", "max_file_store (or"},
		{"5 a full volume", d + "03:10:00.1 [ERR] JetStream out of File resources, will be DISABLED", results.Fail, "out-of-space", "volume is full", "max_file_store (or"},
		{"5 the same on Windows", d + `03:00:00.1 [INF]   Store Directory: "D:\nats\jetstream"` + "\n" + d + `03:10:00.1 [ERR] JetStream failed to store a msg on stream 'SHOP > ORDERS': write D:\nats\jetstream\SHOP\streams\ORDERS\msgs\7.blk: There is not enough space on the disk.`, results.Fail, "out-of-space", "volume is full", "df -"},
		{"5 Windows, without its start", d + `03:10:00.1 [ERR] Filestore [ORDERS] Critical write error: openfdat C:\Data\nats\jetstream\SHOP\streams\ORDERS\msgs: The parameter is incorrect.`, results.Fail, "write-failed", "writes fail", "df -"},
		{"5 the store's directory, from the error", d + "03:10:00.1 [ERR] JetStream failed to store a msg on stream 'SHOP > ORDERS': write /srv/n0/jetstream/SHOP/streams/ORDERS/msgs/7.blk: no space left on device", results.Fail, "out-of-space", "df -h /srv/n0`", "STORE_DIR"},
		{"6 an entry that the leader has otherwise", d + "03:10:00.1 [WRN] " + group + "Error storing entry to WAL: raft: could not store entry to WAL", results.Pass, "raft-log-reset", "copy their Raft log again", "dmesg"},
		{"6 an entry that is not there", d + "03:10:00.1 [WRN] " + group + "Got an error loading 7120033 index: no message found - will reset\n" + d + "03:10:00.1 [WRN] " + group + "Resetting WAL state", results.Warn, "raft-log-reset", "copies the log again", "damaged"},
		{"6 the same without names", "[WRN] RAFT [xxx] Got an error loading 7120033 index: no message found - will reset\n[WRN] RAFT [xxx] Resetting WAL state", results.Warn, "raft-log-reset", "copies the log again", "client"},
		{"6 a state that a check refuses", d + "03:10:00.1 [WRN] Consumer 'SHOP > ORDERS > mail' error on write store state from check pending: bad pending entry, sequence [7120] out of range", results.Pass, "consumer-state-wrong", "sequence [7120] out of range", "df "},
		{"6 a state that the system refuses", d + "03:10:00.1 [WRN] Consumer 'SHOP > ORDERS > mail' error on write store state from purge: write /data/jetstream/SHOP/streams/ORDERS/obs/mail/o.dat: no space left on device", results.Fail, "out-of-space", "df ", "the server's own"},
		{"6 a record above the threshold", d + "03:10:00.1 [WRN] Filestore [ORDERS] indexCacheBuf corrupt record state: dlen 40000078 slen 11 index 500 rl 40000100 lbuf 40000600\n" + d + "03:10:00.2 [ERR] Received an error looking up message for consumer 'SHOP > ORDERS > mail': malformed or corrupt message", results.Pass, "record-too-long", "max_payload", "dmesg"},
		{"6 a length that is damaged", d + "03:10:00.1 [WRN] Filestore [ORDERS] indexCacheBuf corrupt record state: dlen 40000078 slen 11 index 500 rl 40000100 lbuf 8000", results.Fail, "corruption", "dmesg", "max_payload"},
		{"7 a slow replica", d + "03:10:00.1 [WRN] " + group + "20000 append entries pending\n" + d + "03:10:01.1 [WRN] " + group + "25000 append entries pending\n" + d + "03:12:00.1 [WRN] " + group + "Resetting WAL state", results.Warn, "raft-log-reset", "too slow", "damaged"},
		{"7 another server is down", d + "03:10:01.1 [ERR] Error trying to connect to route (attempt 1): dial tcp 10.0.0.2:6222: connect: connection refused\n" + d + "03:12:16.1 [WRN] " + meta + "Resetting WAL state", results.Pass, "raft-log-reset", "another server is down", "damaged"},

		{"8 memory, behind a lock", d + "02:20:00.1 [WRN] Filestore [BIG] loadBlock error: message block data missing\n" + d + "03:00:00.1 [WRN] Filestore [BIG] WriteFullState took 38m20s (137235 bytes)\n" + d + "03:08:00.1 [INF] Starting nats-server", results.Fail, "ended-silently", "OOMKilled", ""},
		{"8 the same, with what waited", d + "03:00:00.1 [INF] Server is ready\n" + d + "03:20:00.1 [WRN] Filestore [EVENTS] WriteFullState took 12m3s (9120 bytes)\n" + d + "03:20:30.1 [INF] Starting nats-server\n" + d + "03:20:31.1 [INF] Server is ready", results.Fail, "ended-silently", "12m", ""},
		{"8 a clean restart behind a slow write", d + "03:00:00.1 [INF] Server is ready\n" + d + "03:20:00.1 [WRN] Filestore [EVENTS] WriteFullState took 12m3s (9120 bytes)\n" + d + "03:20:20.1 [INF] Initiating Shutdown...\n" + d + "03:20:30.1 [INF] Starting nats-server", results.Fail, "slow-storage", "held up for 12m", ""},
		{"8 a route to who was restarted", "[pod/n-0/nats] " + d + "03:10:10.0001 [INF] 10.0.0.2:6222 - rid:9 - Router connection closed: Slow Consumer (Write Deadline)\n[pod/n-1/nats] " + d + "03:10:16.0 [INF] Starting nats-server", results.Warn, "ended-silently", "n-1", "ping"},
		{"8 nothing but a restart", d + "03:00:00.1 [INF] Server is ready\n" + d + "03:20:30.1 [INF] Starting nats-server", results.Warn, "ended-silently", "", ""},
		{"8 the same, with its earlier life", "[pod/n-0/nats] " + d + "03:10:10.1 [INF] 10.0.0.2:6222 - rid:9 - Router connection closed: Stale Connection\n[pod/n-1/nats] " + d + "03:09:10.1 [INF] Server is ready\n[pod/n-1/nats] " + d + "03:10:46.0 [INF] Starting nats-server", results.Warn, "ended-silently", "n-1", "ping"},
		{"8 the same, seen by two", "[pod/n-0/nats] " + d + "03:10:10.0 [INF] 10.0.0.2:6222 - rid:9 - Router connection closed: Stale Connection\n[pod/n-2/nats] " + d + "03:10:11.0 [INF] 10.0.0.2:6222 - rid:4 - Router connection closed: Read Error\n[pod/n-1/nats] " + d + "03:10:41.0 [INF] Starting nats-server", results.Warn, "ended-silently", "n-1", "ping"},

		{"9 a new replica", d + "03:10:00.1 [WRN] " + group + "Falling behind in health check, commit 6000000000 != applied 0", results.Pass, "new-replica", "applied nothing yet", "in memory"},
		{"9 a group that stands still", d + "03:10:00.1 [WRN] " + meta + "Falling behind in health check, commit 5100 != applied 5000\n" + d + "03:30:00.1 [WRN] " + meta + "Falling behind in health check, commit 5900 != applied 5000", results.Fail, "not-applying", "20m", "in memory"},
		{"9 the same of a stream", d + "03:10:00.1 [WRN] " + group + "Falling behind in health check, commit 99000 != applied 70000\n" + d + "03:19:00.1 [WRN] " + group + "Falling behind in health check, commit 199000 != applied 70000", results.Fail, "not-applying", "S-R3F-hJ7kL9mN", "in memory"},
		{"9 a group that goes on", d + "03:10:00.1 [WRN] " + group + "Falling behind in health check, commit 5100 != applied 5000\n" + d + "03:30:00.1 [WRN] " + group + "Falling behind in health check, commit 9900 != applied 9800", results.Inconclusive, "unknown", "", "stands still"},

		{"9 a group that stands still, not for long", d + "03:10:00.1 [WRN] " + meta + "Falling behind in health check, commit 5100 != applied 5000\n" + d + "03:10:10.1 [WRN] " + meta + "Falling behind in health check, commit 5110 != applied 5000\n" + d + "03:10:20.1 [WRN] " + meta + `Falling behind in health check, commit 5400 != applied 5000` + "\n" + d + `03:10:20.2 [WRN] Healthcheck failed: "JetStream is not curr`, results.Inconclusive, "unknown", "_meta_", "does not know"},

		{"10 files of a group that was reset", d + "03:10:00.1 [WRN] Detected stream cluster node skew 'SHOP > ORDERS'\n" + d + "03:10:00.2 [ERR] " + group + "Resource not found: open /data/jetstream/$SYS/_js_/S-R3F-hJ7kL9mN/tav.idx: no such file or directory\n" + d + "03:10:00.3 [WRN] Resetting stream cluster state for 'SHOP > ORDERS'", results.Warn, "group-removed", "ORDERS", "/tmp"},

		{"11 one kind of request", d + `03:10:20.1 [WRN] Internal subscription on "$JS.API.CONSUMER.CREATE.BIG.c1" took too long: 21s` + "\n" + d + `03:30:20.1 [WRN] Internal subscription on "$JS.API.CONSUMER.CREATE.BIG.c2" took too long: 23s`, results.Warn, "slow-request", "CONSUMER.CREATE on the stream BIG", "cores"},
		{"11 another one", d + `03:10:20.1 [WRN] Internal subscription on "$JS.hub.API.STREAM.INFO.LOGS" took too long: 4s` + "\n" + d + `03:11:20.1 [WRN] Internal subscription on "$JS.hub.API.STREAM.INFO.LOGS" took too long: 5s`, results.Warn, "slow-request", "STREAM.INFO on the stream LOGS", "cores"},
		{"11 a request, and the connection that sent it", d + `03:10:20.1 [WRN] Internal subscription on "$JS.API.CONSUMER.CREATE.BIG.c1" took too long: 21s` + "\n" + d + `03:10:20.1002 [WRN] 10.0.0.9:5100 - cid:7 - Readloop processing time: 21s`, results.Warn, "slow-request", "CONSUMER.CREATE on the stream BIG", "cores"},
		{"11 one lock", d + `03:10:20.1 [WRN] Internal subscription on "$JS.API.STREAM.MSG.GET.KV_a" took too long: 20.1s` + "\n" + d + `03:10:20.1001 [WRN] Internal subscription on "$JS.API.STREAM.MSG.GET.KV_a" took too long: 16.4s` + "\n" + d + `03:10:20.1002 [WRN] Internal subscription on "$JS.API.STREAM.MSG.GET.KV_a" took too long: 11.9s`, results.Warn, "slow-request", "one lock", "cores"},
		{"11 one lock, and several requests", d + `03:10:20.1 [WRN] Internal subscription on "shop.orders" took too long: 19.7s` + "\n" + d + `03:10:20.1001 [WRN] Internal subscription on "shop.carts" took too long: 18.9s` + "\n" + d + `03:10:20.1002 [WRN] Internal subscription on "$JS.API.STREAM.INFO.SHOP" took too long: 18.2s`, results.Warn, "slow-request", "one lock", "stopped"},
		{"11 a process that was stopped", d + `03:10:20.1 [WRN] Internal subscription on "shop.orders" took too long: 19.71s` + "\n" + d + `03:10:20.1001 [WRN] Internal subscription on "shop.carts" took too long: 19.7s` + "\n" + d + `03:10:20.1002 [WRN] Internal subscription on "$JS.API.STREAM.INFO.SHOP" took too long: 19.7s`, results.Pass, "process-pause", "was stopped", "one lock"},

		{"12 a start of minutes", d + "03:00:00.1 [INF] Starting nats-server\n" + d + "03:21:40.2 [INF]   Restored 50,000,000 messages for stream 'SHOP > ORDERS' in 21m40s\n" + d + "03:21:40.3 [INF] Server is ready", results.Warn, "long-start", "21m", ""},
		{"12 a start that goes on", d + "03:00:00.1 [INF] Starting nats-server\n" + d + "03:00:02.1 [INF]   Starting restore for stream 'SHOP > ORDERS'\n" + d + "03:09:02.1 [INF]   Starting restore for stream 'SHOP > CARTS'", results.Warn, "long-start", "is not ready 9m", ""},
		{"13 very many consumers", d + "03:10:00.1 [WRN] Metalayer snapshot generation took 6.800s (streams: 1, consumers: 100000, marshal: 5.600s, s2: 0.400s, uncompressed: 58.00 MB, compressed: 5.10 MB)\n" + d + "03:10:23.1 [WRN] Metalayer async snapshot took 22.900s (streams: 1, consumers: 110000, compacted: 17.20 MB)", results.Warn, "meta-layer", "110,000 consumers", "storage is too slow"},
		{"13 very many streams", d + "03:10:23.1 [WRN] Metalayer async snapshot took 5.100s (streams: 24000, consumers: 9000, compacted: 7.20 MB)", results.Warn, "meta-layer", "24,000 streams", "storage is too slow"},
		{"13 what is certain stands first", d + "03:10:23.1 [WRN] Metalayer async snapshot took 2.900s (streams: 10, consumers: 110, compacted: 7.20 KB)\n" + d + "03:11:00.1 [INF]   Restored 7,100,000 messages for stream 'SHOP > AUDIT' in 4m7.2s", results.Warn, "long-start", "AUDIT", ""},
		{"13 few of both", d + "03:10:23.1 [WRN] Metalayer async snapshot took 22.900s (streams: 10, consumers: 110, compacted: 7.20 KB)", results.Warn, "slow-storage", "too slow", ""},
		{"14 lag alone", d + "03:10:00.1 [WRN] JetStream stream 'SHOP > ORDERS' has high message lag", results.Warn, "stream-overrun", "acknowledgements", ""},
		{"15 a limit that is used up", d + "03:10:00.1 [DBG] " + group + "Not switching to candidate, no resources", results.Fail, "limit-reached", "max_file_store", "restart"},
		{"15 the same by its own line", d + "03:10:00.1 [ERR] JetStream file resource limits exceeded for server", results.Fail, "limit-reached", "max_file_store", "df "},
		{"15 a temporary directory", d + "03:00:00.1 [WRN] Temporary storage directory used, data could be lost on system reboot\n" + d + `03:00:00.2 [INF]   Store Directory: "/tmp/nats/jetstream"`, results.Warn, "temporary-store", "store_dir", ""},
		{"16 the version decides", d + "03:10:00.1 [WRN] Filestore [ORDERS] WriteFullState took 2m46s (45 bytes)", results.Fail, "slow-storage", "which version", ""},
		{"17 an old wording", "[7] 2021/05/02 03:10:00.1 [WRN] JetStream cluster stream 'SHOP > ORDERS' has NO quorum, stalled.", results.Inconclusive, "unknown", "no quorum", ""},
		{"17 another one", "[6] 2021/05/02 06:40:00.9 [WRN] " + group + "AppendEntry failed to be placed on internal channel", results.Fail, "queue-full", "queues within the server", ""},

		{"18 no quorum, and nothing else", d + "03:10:00.1 [WRN] JetStream cluster stream 'SHOP > ORDERS' has NO quorum, stalled", results.Inconclusive, "unknown", "no quorum", "leaders were lost"},
		{"19 short troubles of several processes", "[70] 2026/05/02 03:10:00.1 [WRN] JetStream is not current with the meta leader\n[82] 2026/05/02 03:14:00.1 [WRN] JetStream is not current with the meta leader\n[91] 2026/05/02 03:17:00.1 [WRN] JetStream is not current with the meta leader", results.Warn, "ended-silently", "started again", "not been healthy"},
		{"18 no meta leader for minutes", d + "03:10:00.1 [INF] JetStream cluster no metadata leader\n" + d + "03:11:30.1 [INF] JetStream cluster no metadata leader\n" + d + "03:13:00.1 [WRN] JetStream has not established con", results.Inconclusive, "unknown", "no leader for 3m", "leaders were lost"},
		{"20 a slow replica in memory", d + "03:10:00.1 [WRN] RAFT [aB3dE5fG - C-R3M-hJ7kL9mN] 20000 append entries pending\n" + d + "03:12:00.1 [WRN] RAFT [aB3dE5fG - C-R3M-hJ7kL9mN] Resetting WAL state", results.Pass, "raft-log-reset", "in memory", "disk"},
		{"21 requests that waited together", d + `03:10:20.100 [WRN] Internal subscription on "$JS.API.STREAM.LIST" took too long: 2m1.01s` + "\n" + d + `03:10:20.110 [WRN] Internal subscription on "$JS.API.STREAM.LIST" took too long: 2m1.02s` + "\n" + d + `03:10:20.130 [WRN] Internal subscription on "$JS.API.STREAM.LIST" took too long: 2m1.04s`, results.Warn, "slow-request", "together for 2m1s", "cores"},
		{"22 no answer for MQTT", d + `03:10:00.1 [ERR] 10.0.0.9:5100 - mid:7 - "pump" - unable to connect: create messages stream for account "SHOP": timeout after 4.0002s: request type "SI" on "$JS.API.STREAM.INFO.$MQTT_msgs" (reply="x")` + "\n" + d + `03:10:00.1001 [WRN] 10.0.0.9:5100 - mid:7 - "pump" - Readloop processing time: 4.0002s`, results.Warn, "api-silent", "did not answer", ""},
	} {
		found := diagnoseFiles(t, []file{{"n0", tt.log + "\n"}}, time.Time{})
		first := &finding.Finding{}
		if len(found.Findings) > 0 {
			first = found.Findings[0]
		}
		told := strings.Join(append([]string{first.What}, append(first.Now, first.After...)...), "\n")
		if found.Status != tt.status || first.Name != tt.first || !strings.Contains(told, tt.says) || tt.not != "" && strings.Contains(told, tt.not) {
			t.Errorf("%s: %s, %s: %s\nwant %s, %s: …%s…, not …%s…", tt.name, found.Status, first.Name, told, tt.status, tt.first, tt.says, tt.not)
		}
	}
}

// TestEverydayNoise: healthy servers, with what their logs are full of, get good news in the first word.
func TestEverydayNoise(t *testing.T) {
	const (
		began  = "[INF] Starting nats-server\n[INF]   Version:  2.15.3\n[INF]   Name:     %n\n[INF] JetStream cluster recovering state\n[INF] Server is ready\n"
		ended  = "[INF] Trapped \"terminated\" signal\n[INF] Initiating Shutdown...\n[INF] Server Exiting..\n"
		client = `10.0.0.9:5100 - cid:7 - "v1.47:go:shop" - `
	)
	repeat := func(line string, n int) string { return began + strings.Repeat(line+"\n", n) }
	for name, nodes := range map[string][]string{
		"a start":                        {began},
		"slow consumers":                 {repeat("[INF] "+client+"Slow Consumer Detected: WriteDeadline of 10s exceeded with 4 chunks of 90000 total bytes.", 9)},
		"slow consumers by their bytes":  {repeat("[INF] "+client+"Slow Consumer Detected: MaxPending of 67108864 Exceeded", 3)},
		"failed logins":                  {repeat("[ERR] "+client+`authentication error - User "joe"`, 20)},
		"a client without authorization": {repeat("[ERR] "+client+`Publish Violation - User "joe", Subject "secret"`, 5)},
		"TLS handshakes that fail":       {repeat("[ERR] 10.0.0.9:5100 - cid:8 - TLS handshake error: EOF", 9)},
		"a port scanner":                 {repeat("[ERR] 10.0.0.9:5100 - cid:9 - Client parser ERROR, state=0, i=0: proto='\"GET / HTTP/1.1\"...'", 3)},
		"a route that is tried again":    {repeat("[ERR] Error trying to connect to route (attempt 1): dial tcp 10.0.0.2:6222: connect: connection refused", 3) + "[INF] 10.0.0.2:6222 - rid:9 - Route connection created\n"},
		"clients that come and go":       {repeat("[DBG] "+client+"Client connection closed: Client Closed", 50)},
		"a clean restart":                {began + ended + began},
		"a lame duck":                    {began + "[INF] Entering lame duck mode, stop accepting new clients\n" + ended + began},
		"a rolling upgrade": {
			began + "[INF] 10.0.0.2:6222 - rid:7 - Router connection closed: Client Closed\n[INF] 10.0.0.2:6222 - rid:9 - Route connection created\n" + ended + began,
			began + ended + began + "[INF] 10.0.0.1:6222 - rid:7 - Router connection closed: Client Closed\n",
			began + "[INF] JetStream cluster new metadata leader: n0/cluster\n[INF] 10.0.0.2:6222 - rid:7 - Router connection closed: Client Closed\n" + ended + began,
		},
		"leaders that move":             {repeat("[INF] JetStream cluster new stream leader for 'SHOP > ORDERS'", 12)},
		"one check that failed":         {repeat(`[WRN] Healthcheck failed: "JetStream stream 'SHOP > ORDERS' is not current: stream catching up"`, 1)},
		"a consumer that was deleted":   {repeat(`[WRN] Healthcheck failed: "JetStream consumer 'SHOP > ORDERS > mail' is not current: consumer not found"`, 1)},
		"a leaf node that is away":      {repeat("[ERR] Error trying to connect as leafnode to remote server \"hub:7422\" (attempt 5): dial tcp: lookup hub: no such host", 5)},
		"a gateway that is tried":       {repeat("[ERR] Error connecting to explicit gateway \"west\" (10.1.0.1:7222) at 10.1.0.1:7222 (attempt 3): dial tcp 10.1.0.1:7222: i/o timeout", 4)},
		"a reload":                      {repeat("[INF] Trapped \"hangup\" signal\n[INF] Reloaded server configuration", 2)},
		"an account at its connections": {repeat("[ERR] "+client+"maximum account active connections exceeded", 4)},
		"a certificate without a name":  {repeat("[ERR] 10.0.0.9:5100 - cid:8 - TLS handshake error: remote error: tls: bad certificate", 4)},
	} {
		var logs []file
		for i, text := range nodes {
			var lines strings.Builder
			for n, line := range strings.Split(strings.TrimSuffix(text, "\n"), "\n") {
				name := fmt.Sprintf("n%d", i)
				fmt.Fprintf(&lines, "[7] 2026/05/02 03:%02d:%02d.100000 %s\n", 10+i*3+n/30, 2*n%60, strings.ReplaceAll(line, "%n", name))
			}
			logs = append(logs, file{fmt.Sprintf("n%d", i), lines.String()})
		}
		d := diagnoseFiles(t, logs, time.Time{})
		if line := d.Page().Lines[0]; line.Name != "CLEAR" {
			t.Errorf("%s: %s %s", name, line.Name, line.Value)
		}
		if strings.Contains(nodes[0], "[ERR]") && d.NotStorage == nil {
			t.Errorf("%s: the answer leaves out what was in the log", name)
		}
	}
}
