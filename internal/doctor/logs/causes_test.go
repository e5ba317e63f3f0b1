package logs

import (
	"strings"
	"testing"
	"time"
)

// TestOtherCauses: a line that has several causes in nats-server's source is not told as one of them, and advice names what it loses.
func TestOtherCauses(t *testing.T) {
	const (
		group    = "[WRN] RAFT [aB3dE5fG - S-R3F-hJ7kL9mN] "
		store    = "[WRN] Filestore [ORDERS] "
		dir      = "/data/jetstream/SHOP/streams/ORDERS"
		recreate = `[WRN]   Error recreating stream "ORDERS": `
		create   = "[WRN] Stream create failed for 'SHOP > ORDERS': "
		consumer = "[WRN] Consumer create failed for 'SHOP > ORDERS > w': "
		route    = "[ERR] Error trying to connect to route (attempt 1): "
		restore  = "[WRN] Stream restore failed for 'SHOP > ORDERS': "
	)
	for _, tt := range []struct{ name, log, says, not string }{
		{"no name server", route + `lookup for host "n1": lookup n1 on 10.0.0.10:53: read udp 10.0.0.1:4000->10.0.0.10:53: i/o timeout`, "does the name server answer", "does not know"},
		{"a stream that is looked up", `[ERR] 10.0.0.9:5100 - mid:7 - unable to connect: lookup sessions stream for account "SHOP": JetStream not enabled for account (10039)`, "not enabled", "DNS"},
		{"no local address", route + "dial tcp [::1]:6222: connect: cannot assign requested address", "IPv6", "gives no answer"},
		{"JetStream is off", create + "JetStream not enabled (10076)", "on that server", ""},
		{"a work queue from its end", consumer + "consumer must be deliver all on workqueue stream (10101)", "deliver all,", ""},
		{"a consumer that exists", consumer + "deliver policy can not be updated (10012)", "nats consumer info", ""},
		{"a restore over a stream", restore + "stream name already in use, cannot restore (10130)", "exists already", "other settings"},
		{"retries", "[WRN] Error applying entries to 'SHOP > ORDERS': catchup failed, too many retries", "was not stored", ""},
		{"a slow resolver", `nats-server: could not fetch <"http://r/">: Get "http://r/": context deadline exceeded`, "account resolver", "JetStream"},
		{"a resolver that refuses", `nats-server: could not fetch <"http://r/">: 404 Not Found`, "or an error", ""},
		{"headers", `[WRN] Error processing inbound source "B" for 'SHOP' > 'ORDERS': header size exceeds maximum allowed of 64k (10097)`, "a source", "max_payload"},
		{"a peer is away", create + "no suitable peers for placement, peer offline (10005)", "which servers run", "still promise"},

		{"a damaged store", recreate + "malformed or corrupt message in 3.blk: invalid checksum (10077)", "is damaged", "configuration"},
		{"a store that is not read", recreate + "read " + dir + "/msgs/1.blk: is a directory (10077)", "could not open its files", "configuration"},
		{"an account's rule", recreate + "account requires a stream config to have max bytes set (10113)", "limits of the server or the account", "this version"},
		{"a subject", recreate + "invalid subject", "refuses its configuration", "damaged"},
		{"memory", recreate + "insufficient memory resources available (10028)", "max_memory_store", ""},
		{"a newer setting", `[WRN]   Error unmarshalling stream metafile "` + dir + `/meta.inf": json: unknown field "later"`, "downgrade", "damaged"},
		{"that of a consumer", `[WRN]   Error unmarshalling consumer metafile "` + dir + `/obs/w/meta.inf": json: unknown field "later"`, "downgrade", "create those again"},
		{"a copy beside the stream", `[WRN]   Stream metafile "` + dir + `-copy/meta.inf": checksums do not match "aa" vs "bb"`, "renamed", ""},
		{"a batch", "[ERR]   Failed restoring partial batch write for stream 'SHOP > ORDERS' at sequence 3: stat " + dir + "/batches/x: no such file or directory", "first part", "cleaner"},
		{"a new key", store + "Stream state magic and version mismatch", "key or cipher", ""},
		{"a short key file", "[WRN]   Bad stream encryption key length of 0", "wrong length", "does not open"},
		{"any block", store + "Stream state detected prior state, could not locate msg block 4", "names a block", ""},
		{"another index", store + "TTL state is outdated; attempting to recover using linear scan (seq 1 to 9)", "an index", "index.db"},
		{"a meta entry that is not known", `[WRN] Healthcheck failed: "JetStream meta layer apply error: JetStream cluster unknown meta entry op type: 77"`, "could not decode or apply", "dmesg"},
		{"another sequence", "[ERR] JetStream failed to store a msg on stream 'SHOP > ORDERS': expected sequence does not match store", "or by a defect of the server", ""},
		{"a replica that lags", "[WRN] Detected consumer 'SHOP > ORDERS > w' ack floor 90 is ahead of stream's last sequence 40", "was behind", ""},
		{"a stream being deleted", `[WRN] Healthcheck failed: "JetStream stream 'SHOP > .ORDERS' could not be recovered"`, "", "FAILING"},
		{"or just made", `[WRN] Healthcheck failed: "JetStream stream 'SHOP > ORDERS' could not be recovered"`, "created or deleted", ""},
		{"an update that does not fit", `[WRN] JetStream cluster error updating stream "ORDERS" for account "SHOP": insufficient storage resources available (10047)`, "was not updated", "stores nothing"},
		{"a restore that does not fit", "[ERR] JetStream resource limits exceeded for server\n" + restore + "insufficient resources (10023)", "a restore that does not fit", ""},
		{"names", "[WRN] Snapshot of stream 'SHOP > restored' failed: stream not found", "a backup", "nats stream restore"},
		{"names again", "[WRN] Stream create failed for 'SHOP > mqtt_in': JetStream system temporarily unavailable (10008)", "meta group", "MQTT"},

		{"a missing entry", group + "Error while looking for membership changes in WAL: no message found", "lacks an entry", "damaged"},
		{"a cut that fails", group + "Error truncating WAL: truncate /data/1.blk: invalid argument", "writes fail", "damaged"},
		{"the commit file", group + "Commit file corrupt, too short", "ignores", "FAILING"},
		{"evicted", group + "Evicted peers [kL9mN1pQ], cluster size is now 1", "were removed", "somebody"},
		{"skew", "[WRN] Detected stream cluster node skew 'SHOP > ORDERS'", "another Raft group", "copied"},
		{"a reset keeps messages", "[WRN] Resetting stream cluster state for 'SHOP > ORDERS'", "same messages", "copied"},
		{"a removal that is refused", "[WRN] JetStream cluster rejected peer removal, no replacement available for stream 'SHOP > ORDERS'", "was not removed", "lacks"},

		{"a full volume at the start", "[FTL] Can't start JetStream: storage directory is not writable", "df -h", "may not write"},
		{"a name to listen on", `[FTL] Error listening on port: n0:4222, "listen tcp: lookup n0: i/o timeout"`, "DNS", ""},
		{"a store below .config", "[FTL] Can't start JetStream: mkdir /home/n/.config/nats/jetstream/SYS: permission denied", "its own files", "a file that it is to read"},
		{"a variable that is set", "nats-server: variable reference for 'PASS' on line 3 could not be parsed: parse error on line 1", "cannot parse", ""},
		{"a system account that is there", `nats-server: system account "SYS" can not be in default_js_domain`, "refuses its settings", "missing"},
		{"rights on Windows", `[ERR] Filestore [ORDERS] Critical write error: open D:\js\1.blk: Access is denied.`, "rights", ""},

		{"a removed server", "[ERR] JetStream being DISABLED, our server was removed from the cluster", "Copy its store before", ""},
		{"a backup", "[WRN] JetStream consumer 'SHOP > ORDERS > w' delivered sequence 90 past last stream sequence of 40", "lacks what came since", ""},
	} {
		if got := answerTo(t, tt.log); !strings.Contains(got, tt.says) || tt.not != "" && strings.Contains(got, tt.not) {
			t.Errorf("%s: %s\n\twant %q, and not %q", tt.name, got, tt.says, tt.not)
		}
	}
	const failed = "[ERR] Filestore [ORDERS] Critical write error: write " + dir + "/msgs/1.blk: "
	for line, want := range map[string]string{
		failed + "input/output error":    "streams and consumers with one replica",
		failed + "read-only file system": "streams and consumers with one replica",
		failed + "bad message":           "streams and consumers with one replica",
		group + "Error sending snapshot to follower [kL9mN1pQ]: raft: no snapshot available": "back the stream up",
	} {
		if d := diagnoseFiles(t, []file{{"n0", line + "\n"}}, time.Time{}); !has(d.Ranked()[0].After, want) {
			t.Errorf("%s: then %q, want %q", line, d.Ranked()[0].After, want)
		}
	}
}

// TestStepsNameLoss: who is told to replace a consumer, or to restart a server without JetStream, is told what that may cost.
func TestStepsNameLoss(t *testing.T) {
	const ahead = "[WRN] JetStream consumer 'SHOP > ORDERS > mail' ACK sequence 90 past last stream sequence of 40\n"
	for _, tt := range []struct {
		line, want string
		times      []int
	}{
		{ahead, "interest stream", []int{1, 3, 50}},
		{"[WRN] Healthcheck failed: \"JetStream consumer 'SHOP > ORDERS > mail' is not current: consumer not found\"\n", "interest stream", []int{300}},
		{"[WRN] JetStream initiating meta leader transfer\n", "copy the stores first", []int{1}},
	} {
		for _, times := range tt.times {
			var log string
			for i := range times {
				log += "[7] " + time.Date(2026, 5, 2, 3, 0, 10*i, 0, time.UTC).Format("2006/01/02 15:04:05.000000 ") + tt.line
			}
			if f := diagnoseFiles(t, []file{{"n0", log}}, time.Time{}).Ranked()[0]; !has(f.Now, tt.want) && !has(f.After, tt.want) {
				t.Errorf("%d times %s%s: %q, then %q; want %q", times, tt.line, f.Name, f.Now, f.After, tt.want)
			}
		}
	}
}
