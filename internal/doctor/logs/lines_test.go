package logs

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"storebench/internal/doctor/finding"
	"storebench/internal/nats/serverlog"
	"storebench/results"
)

// diagnoseText reads a log, a line a minute where it has no time of its own; "v2.12.4" stands for the start of that version.
func diagnoseText(t *testing.T, lines ...string) *Diagnosis {
	t.Helper()
	var text strings.Builder
	for i, line := range lines {
		head := fmt.Sprintf("[7] 2026/05/02 03:%02d:00.100000 ", i)
		switch version, start := strings.CutPrefix(line, "v"); {
		case start:
			fmt.Fprintf(&text, "%s[INF] Starting nats-server\n%s[INF]   Version:  %s\n", head, head, version)
		case strings.HasPrefix(line, "["):
			text.WriteString(head + line + "\n")
		default:
			text.WriteString(line + "\n")
		}
	}
	logs := &Lines{}
	source := logs.Source("n0")
	if err := (serverlog.Parser{}).Read(strings.NewReader(text.String()), source.Add); err != nil {
		t.Fatal(err)
	}
	return logs.Diagnose()
}

// TestLinesOfTheirOwn: what a line means, and what it does not. The first finding and its words were written down
// before the first run.
func TestLinesOfTheirOwn(t *testing.T) {
	const (
		group  = "RAFT [aB3dE5fG - S-R3F-hJ7kL9mN] "
		orders = "/data/jetstream/SHOP/streams/ORDERS/msgs/7.blk"
	)
	for _, tt := range []struct {
		name   string
		log    []string
		status results.Status
		first  string
		says   string // in the first finding
		not    string // in none
	}{
		{"a library's console", []string{"[INF] Server is ready", "2026-05-02T03:10:09.100Z\tERROR\tnats/log.go:12\tJetStream failed to store a msg on stream 'SHOP > ORDERS': write " + orders + ": no space left on device"}, results.Fail, "out-of-space", "the volume is full", "max_file_store is used"},
		{"a warning that nobody knows", []string{"v2.15.3", "[WRN] The tea of stream 'SHOP > ORDERS' is cold"}, results.Inconclusive, "not-understood", "The tea of stream", ""},
		{"a full volume by its last word", []string{"[ERR] JetStream out of space, will be DISABLED"}, results.Fail, "out-of-space", "the volume is full", "used up"},
		{"a limit that is used up", []string{"[ERR] JetStream file resource limits exceeded for server"}, results.Fail, "limit-reached", "max_file_store", "the volume is full"},
		{"damage, and an old server", []string{"v2.9.11", "[ERR] " + group + "Critical write error: malformed or corrupt message", "[ERR] JetStream out of resources, will be DISABLED"}, results.Fail, "corruption", "a Raft log is damaged", "used up"},
		{"another entry than the leader's", []string{"[WRN] " + group + "Wrong index, ae is {leader:x}, index stored was 9, n.pindex is 7, will reset", "[WRN] " + group + "Error storing entry to WAL: raft: could not store entry to WAL"}, results.Pass, "raft-log-reset", "other entries than their leader", "writes of a store"},
		{"an entry that could not be written", []string{"[WRN] " + group + "Error storing entry to WAL: write /data/jetstream/$SYS/_js_/S-R3F-hJ7kL9mN/msgs/1.blk: no space left on device"}, results.Fail, "out-of-space", "the volume is full", "other entries"},
		{"a reset for damage", []string{"[WRN] " + group + "Snapshot corrupt, checksums did not match", "[WRN] " + group + "Resetting WAL state"}, results.Fail, "corruption", "the Raft snapshot of", ""},
		{"a reset for a slow replica", []string{"[WRN] " + group + "812 append entries pending, 160.01 MB", "[WRN] " + group + "Resetting WAL state"}, results.Warn, "raft-log-reset", "too slow", "damaged, and"},
		{"a reset behind a long queue", []string{"[WRN] " + group + "Falling behind in health check, commit 90000 != applied 100", "[WRN] " + group + "Resetting WAL state"}, results.Fail, "apply-queue", "more slowly", "damaged, and"},
		{"files of a group that was reset", []string{"[WRN] Detected consumer cluster node skew 'SHOP > ORDERS > mailer'", "[WRN] RAFT [aB3dE5fG - C-R3F-xY7kL9mN] Resource not found: open /srv/js/jetstream/$SYS/_js_/C-R3F-xY7kL9mN/peers.idx: no such file or directory"}, results.Warn, "group-removed", "removed a Raft group itself", "a cleaner"},
		{"files of two groups", []string{"[WRN] Detected stream cluster node skew 'SHOP > ORDERS'", "[WRN] " + group + "Resource not found: open /srv/js/jetstream/$SYS/_js_/a/peers.idx: no such file or directory", "[WRN] RAFT [aB3dE5fG - _meta_] Resource not found: open /srv/js/jetstream/$SYS/_js_/_meta_/tav.idx: no such file or directory"}, results.Fail, "store-removed", "a cleaner", ""},
		{"no resources, told to debuggers", []string{"[DBG] " + group + "AppendEntry not processing inbound, no resources"}, results.Fail, "limit-reached", "max_file_store", ""},
		{"memory ran out", []string{"v2.15.3", "May 02 03:11:02 host1 systemd[1]: nats-server.service: A process of this unit has been killed by the OOM killer."}, results.Fail, "killed", "memory ran out", ""},
		{"an old server that is well", []string{"v2.9.25", "[INF] Server is ready"}, results.Inconclusive, "too-old", "before 2.10", ""},
		{"messages that are gone", []string{"v2.15.3", "[WRN] JetStream consumer 'SHOP > ORDERS > mailer' delivered sequence 900 past last stream sequence of 700"}, results.Fail, "messages-lost", "messages are lost", ""},
		{"a stream deleted by a defect", []string{"v2.14.6", `[WRN]   Error recreating stream "ORDERS": open ` + orders + ": permission denied (10077)"}, results.Fail, "unopenable-stream-deleted", "lost: the stream", ""},
		{"a cluster stopped by a downgrade", []string{
			"v2.12.4", `[INF]   Store Directory: "/data/jetstream"`, "[INF] JetStream cluster recovering state", "[INF] Server is ready",
			`[WRN] Error applying JetStream cluster entries: can not unmarshal "\"flow_control\""`,
		}, results.Fail, "flow-control-downgrade-stops", "downgraded", "lost:"},
		{"the same without the defect", []string{"v2.14.10", `[WRN]   Error recreating stream "ORDERS": open ` + orders + ": permission denied (10077)"}, results.Fail, "permission", "may not write", "lost:"},
		{"a stop that will lose a stream", []string{"v2.12.3", `[INF]   Store Directory: "/data/jetstream"`, "[INF]   Encryption:      AES-GCM", "[INF] Server is ready", "[WRN] Filestore [ORDERS] Recovering stream state from index errored: corrupt state file"}, results.Warn, "unclean-stop", "killed", ""},
		{"killed while it restored", []string{"v2.15.3", "[INF]   Starting restore for stream 'SHOP > CARTS'", "[INF]   Starting restore for stream 'SHOP > ORDERS'", "[INF]   Restored 900 messages for stream 'SHOP > CARTS' in 3ms", "v2.15.3", "[INF] Server is ready"}, results.Fail, "killed-in-start", "while it restored SHOP > ORDERS,", ""},
		{"a start after a clean stop", []string{"v2.15.3", "[INF]   Starting restore for stream 'SHOP > ORDERS'", "[INF] Initiating Shutdown...", "v2.15.3", "[INF] Server is ready"}, results.Pass, "", "", ""},
		{"a start of minutes", []string{"v2.15.3", "[INF]   Restored 7,100,000 messages for stream 'SHOP > AUDIT' in 4m7.2s", "[INF] Server is ready"}, results.Warn, "long-start", "4m7s for the stream SHOP > AUDIT", ""},
		{"lag alone", []string{"v2.15.3", "[WRN] JetStream stream 'SHOP > CLICKS' has high message lag", "[WRN] JetStream stream 'SHOP > CLICKS' has high message lag"}, results.Warn, "stream-overrun", "publishers send faster", "replicas are behind"},
		{"lag behind slow writes", []string{"v2.15.3", "[WRN] Filestore [CLICKS] WriteFullState took 2m1s (73 bytes)", "[WRN] JetStream stream 'SHOP > CLICKS' has high message lag"}, results.Fail, "slow-storage", "storage is too slow", "publishers send"},
		{"everyday noise", []string{
			"v2.15.3", "[WRN] Cluster name was dynamically generated, consider setting one", "[INF] Server is ready",
			`[ERR] 10.0.0.9:5100 - cid:7 - authentication error - User "joe"`, "[ERR] 10.0.0.9:5100 - cid:8 - TLS handshake error: EOF",
			"[ERR] Error trying to connect to route (attempt 1): dial tcp 10.0.0.2:6222: connect: connection refused",
			"[WRN] Waiting for routing to be established...", "[WRN] Filestore [KV_a] Partial cache: seq 7 is less than cache fseq 9",
			`[WRN] Healthcheck failed: "JetStream consumer 'SHOP > ORDERS > mailer' is not current: consumer not found"`,
		}, results.Pass, "", "", ""},
	} {
		d := diagnoseText(t, tt.log...)
		first := &finding.Finding{}
		if len(d.Findings) > 0 {
			first = d.Findings[0]
		}
		if d.Status != tt.status || first.Name != tt.first || !strings.Contains(first.What, tt.says) {
			t.Errorf("%s: %s, %s: %s; want %s, %s: …%s…", tt.name, d.Status, first.Name, first.What, tt.status, tt.first, tt.says)
		}
		if old := slices.ContainsFunc(d.Findings, func(f *finding.Finding) bool { return strings.Contains(f.What, "need not be full") }); old != (tt.name == "damage, and an old server") {
			t.Errorf("%s: an old server turned JetStream off: %v", tt.name, old)
		}
		for _, f := range d.Findings {
			if tt.not != "" && strings.Contains(f.What, tt.not) {
				t.Errorf("%s: %s says %s", tt.name, f.Name, f.What)
			}
		}
	}
}

// TestVersionIsAskedFor where it decides about a defect, and only there.
func TestVersionIsAskedFor(t *testing.T) {
	const slow = "[WRN] Filestore [S-R3F-hJ7kL9mN] WriteFullState took 2m46s (45 bytes)"
	for version, want := range map[string]struct{ asks, notes bool }{"": {true, true}, "v2.12.4": {false, true}, "v2.15.3": {false, false}} {
		log := []string{slow}
		if version != "" {
			log = []string{version, slow}
		}
		d := diagnoseText(t, log...)
		asks := strings.Contains(strings.Join(d.Findings[0].Now, " "), "which version of nats-server")
		notes := slices.ContainsFunc(d.Notes, func(n string) bool { return strings.Contains(n, "too-few-io-slots") })
		if asks != want.asks || notes != want.notes {
			t.Errorf("%q: asks for the version: %v, names the defect: %v; want %v", version, asks, notes, want)
		}
	}
}
