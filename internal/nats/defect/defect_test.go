package defect

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"storebench/internal/nats/serverlog"
)

var update = flag.Bool("update", false, "write docs/known-defects.md anew")

const (
	orders        = "/data/jetstream/SHOP/streams/ORDERS"
	unknownPolicy = `[WRN]     Error unmarshalling consumer metafile "` + orders + `/obs/copy/meta.inf": can not unmarshal "\"flow_control\""`
	ofRaft        = "RAFT [aB3dE5fG - S-R3F-hJ7kL9mN] "
)

// shown has for each defect that a log or a store can show a version that has it, one that has not, and a line as
// nats-server writes it, or none where the facts tell what is ahead.
var shown = map[string]struct {
	affected, mended string
	line             string
	facts            []Fact
}{
	"unopenable-stream-deleted":         {"2.12.4", "2.14.10", `[WRN]   Error recreating stream "ORDERS": open ` + orders + `/msgs/3.blk: permission denied (10077)`, nil},
	"create-over-encrypted-stream":      {"2.15.2", "2.15.3", "[WRN]   Error decrypting our stream metafile: encryption not enabled", []Fact{"single-server"}},
	"encrypted-meta-key-reset":          {"2.12.3", "2.12.4", "[WRN] Filestore [ORDERS] Recovering stream state from index errored: corrupt state file", []Fact{"encrypted"}},
	"purge-of-compressed-stream":        {"2.12.4", "2.12.12", "[WRN] Filestore [ORDERS] indexCacheBuf corrupt record state in " + orders + "/msgs/3.blk: dlen 9 slen 8 index 7 rl 6 lbuf 5", []Fact{"compressed"}},
	"erase-in-compressed-stream":        {"2.11.6", "2.11.7", "", []Fact{"compressed-in-clear"}},
	"custom-first-sequence-purged":      {"2.10.25", "2.10.28", "", []Fact{"first-seq"}},
	"block-key-truncated":               {"2.14.3", "2.14.4", `[WRN]   Error recreating stream "ORDERS": encryption bad key size (10077)`, []Fact{"encrypted"}},
	"record-taken-for-compressed":       {"2.12.15", "2.14.7", "", []Fact{"big-record"}},
	"interest-stream-scaled-up":         {"2.15.4", "2.15.0", "[WRN] All consumers not online for 'SHOP > ORDERS': expected 3 but only have 0", nil},
	"disk-full-drops-metadata":          {"2.12.8", "2.12.9", "[ERR] JetStream out of resources, will be DISABLED", nil},
	"permission-drops-metadata":         {"2.10.25", "2.10.24", "[WRN] Filesystem permission denied while writing msg, disabling JetStream: open " + orders + "/msgs/3.blk: permission denied", []Fact{"clustered"}},
	"damaged-metadata-snapshot":         {"2.12.15", "2.14.0", "[WRN] RAFT [aB3dE5fG - _meta_] Snapshot corrupt, checksums did not match", nil},
	"damaged-block-loses-more":          {"2.15.3", "2.11.17", "[WRN] Filestore [ORDERS] indexCacheBuf corrupt state in " + orders + "/msgs/3.blk: mb.first 9 mb.last 3", nil},
	"purge-then-kill":                   {"2.12.15", "2.14.0", "", []Fact{"purge-interrupted"}},
	"work-queue-back-to-zero":           {"2.11.3", "2.11.4", "[WRN] JetStream consumer 'SHOP > JOBS > worker' ACK sequence 900 past last stream sequence of 3", []Fact{"one-replica"}},
	"deleted-messages-return":           {"2.12.0", "2.12.1", "[WRN] Filestore [JOBS] Stream state encountered internal inconsistency on write", nil},
	"stale-index-missing-block":         {"2.11.6", "2.11.7", "[WRN] Filestore [ORDERS] loadBlock error: message block data missing", nil},
	"encrypted-plaintext-after-restart": {"2.11.5", "2.11.6", "[WRN] Filestore [ORDERS] indexCacheBuf corrupt state in " + orders + "/msgs/3.blk: mb.first 9 mb.last 3", []Fact{"encrypted"}},
	"cipher-change-damages-blocks":      {"2.11.6", "2.11.7", "[WRN] Filestore [ORDERS] indexCacheBuf corrupt state in " + orders + "/msgs/3.blk: mb.first 9 mb.last 3", []Fact{"encrypted"}},
	"key-change-loses-consumers":        {"2.15.4", "2.9.25", "[WRN]     Error adding consumer 'SHOP > ORDERS > mailer': error creating store for consumer: cipher: message authentication failed (10104)", nil},
	"consumer-state-zeroed":             {"2.15.4", "2.9.25", "[WRN]     Error adding consumer 'SHOP > ORDERS > mailer': error creating store for consumer: corrupt state file (10104)", []Fact{"single-server"}},
	"consumer-checksum-refused":         {"2.14.11", "2.15.3", `[WRN]     Consumer metafile "` + orders + `/obs/mailer/meta.inf": checksums do not match`, []Fact{"single-server"}},
	"compressed-block-appended-to":      {"2.15.3", "2.15.4", `[WRN]   Error recreating stream "ORDERS": error reading compression reader: s2: corrupt input (10077)`, []Fact{"compressed"}},
	"staged-change-not-finished":        {"2.15.3", "2.15.4", "", []Fact{"staged-meta"}},
	"active-consumer-deleted":           {"2.14.0", "2.14.1", `[WRN] Healthcheck failed: "JetStream consumer 'SHOP > ORDERS > mailer' is not current: consumer not found"`, nil},
	"consumer-lost-old-update":          {"2.12.4", "2.12.5", "[WRN] Consumer 'SHOP > ORDERS > mailer' error on store update from snapshot entry: old update ignored", nil},
	"work-queue-source-acks-too-much":   {"2.14.5", "2.14.6", "", []Fact{"work-queue-source"}},
	"r1-assets-deleted-as-orphans":      {"2.10.18", "2.10.19", "[WRN] Detected orphaned stream 'SHOP > ORDERS', will cleanup", nil},
	"raft-damage-disables-jetstream":    {"2.8.4", "2.10.0", "[ERR] JetStream out of resources, will be DISABLED", nil},
	"message-over-32-MB":                {"2.12.4", "2.12.14", "[ERR] " + ofRaft + "Critical write error: message too large", nil},
	"too-few-io-slots":                  {"2.12.4", "2.12.14", "[WRN] JetStream cluster stream 'SHOP > ORDERS' has NO quorum, stalled", nil},
	"write-error-by-race":               {"2.14.3", "2.14.4", "[ERR] Filestore [KV_a] Critical write error: no message found", nil},
	"reset-removes-its-own-files":       {"2.10.29", "2.11.5", "[WRN] Detected stream cluster node skew 'SHOP > ORDERS'", nil},
	"write-full-state-minutes":          {"2.10.18", "2.14.0", "[WRN] Filestore [ORDERS] WriteFullState took 2m1s (137235 bytes)", nil},
	"damaged-index-stops-start":         {"2.14.9", "2.14.10", "panic: makeslice: len out of range\ngoroutine 1 [running]:\ngithub.com/nats-io/nats-server/v2/server.(*fileStore).recoverFullState(0xc00021c008)", nil},
	"flow-control-downgrade-deletes":    {"2.12.0", "2.12.1", unknownPolicy, []Fact{"clustered"}},
	"flow-control-downgrade-stops":      {"2.12.15", "2.14.0", unknownPolicy, []Fact{"clustered"}},
	"unfinished-snapshot-chosen":        {"2.12.8", "2.12.9", "", []Fact{"unfinished-snapshot"}},
	"shrinking-max-storage":             {"2.14.5", "2.14.6", "", []Fact{"no-max-file-store"}},
	"leader-keeps-all-pending":          {"2.11.8", "2.11.9", "[WRN] " + ofRaft + "250000 append entries pending", nil},
	"health-ok-though-broken":           {"2.14.9", "2.14.10", "[ERR] JetStream stream 'SHOP > ORDERS' critical write error: input/output error", []Fact{"one-replica", "clustered"}},
	"false-quorum-alarm":                {"2.12.1", "2.12.2", "[WRN] JetStream cluster consumer 'SHOP > ORDERS > mailer' has NO quorum, stalled.", nil},
	"downgrade":                         {"2.12.4", "2.9.25", "[WRN] Filestore [ORDERS] Stream state magic and version mismatch", nil},
}

// eventsOf are those of a log that begins with a version, where one is named.
func eventsOf(t *testing.T, version, lines string) []serverlog.Event {
	t.Helper()
	var log Log
	text := "[7] 2026/05/02 03:10:00.100000 [INF] Starting nats-server\n"
	if version != "" {
		text += "[7] 2026/05/02 03:10:00.100100 [INF]   Version:  " + version + "\n"
	}
	for line := range strings.Lines(lines) {
		if strings.HasPrefix(line, "[") {
			line = "[7] 2026/05/02 03:10:01.100000 " + line
		}
		text += line
	}
	if err := (serverlog.Parser{}).Read(strings.NewReader(text), log.Add); err != nil {
		t.Fatal(err)
	}
	return log.Events()
}

func find(t *testing.T, name string, seen Seen) *Match {
	t.Helper()
	found := Find(seen)
	i := slices.IndexFunc(found, func(m Match) bool { return m.Name == name })
	if i < 0 {
		return nil
	}
	return &found[i]
}

// TestFind: a defect is found in a version that has it, and in no other; where the version is not known, or a fact,
// it is asked for.
func TestFind(t *testing.T) {
	for _, d := range All() {
		tt, ok := shown[d.Name]
		if ok != (d.Lines != nil || d.Ahead != nil) {
			t.Errorf("%s: is there an example? %v, want %v", d.Name, ok, !ok)
		}
		if !ok {
			continue
		}
		facts := map[Fact]bool{}
		for _, f := range tt.facts {
			facts[f] = true
		}
		m := find(t, d.Name, Seen{Events: eventsOf(t, tt.affected, tt.line), Facts: facts})
		switch {
		case m == nil:
			t.Errorf("%s is not found in %s", d.Name, tt.affected)
			continue
		case m.Certain() != (d.Ask == "") || m.Version != tt.affected || (m.Event.Text == "") != (tt.line == ""):
			t.Errorf("%s in %s: %+v", d.Name, tt.affected, m)
		}
		if m := find(t, d.Name, Seen{Events: eventsOf(t, tt.mended, tt.line), Facts: facts}); m != nil {
			t.Errorf("%s is found in %s, which does not have it", d.Name, tt.mended)
		}
		if tt.line == "" {
			continue
		}
		if m := find(t, d.Name, Seen{Events: eventsOf(t, "", tt.line), Facts: facts}); m == nil || !strings.HasPrefix(m.Ask[0], "Which version") {
			t.Errorf("%s in an unknown version: %+v", d.Name, m)
		}
		for _, f := range d.Facts {
			if m := find(t, d.Name, Seen{Events: eventsOf(t, tt.affected, tt.line), Facts: map[Fact]bool{f: false}}); m != nil {
				t.Errorf("%s is found though %s does not hold", d.Name, f)
			}
			if m := find(t, d.Name, Seen{Events: eventsOf(t, tt.affected, tt.line)}); m == nil || !slices.Contains(m.Ask, questions()[f]) {
				t.Errorf("%s does not ask: %s", d.Name, questions()[f])
			}
		}
	}
}

// TestLookalikes: a line that has other causes too is not taken for the defect, or leaves a question.
func TestLookalikes(t *testing.T) {
	alike := []struct{ name, version, line, want string }{
		{"encrypted-meta-key-reset", "2.10.29", "[WRN]   Error decrypting our stream metafile: unable to recover keys", "asks"},
		{"encrypted-meta-key-reset", "2.10.29", "[WRN] Filestore [ORDERS] Recovering stream state from index errored: prior state file", "none"},
		{"unopenable-stream-deleted", "2.12.4", `[WRN]   Error recreating stream "ORDERS": subjects overlap with an existing stream (10065)`, "none"},
		{"block-key-truncated", "2.12.4", "[WRN]   Error decrypting our consumer metafile: encryption bad key size", "none"},
		{"consumer-state-zeroed", "2.12.4", "[WRN]     Error adding consumer 'SHOP > ORDERS > mailer': error creating store for consumer: corrupt state file (10104)", "none"},
		{"damaged-index-stops-start", "2.12.4", "SIGQUIT: quit\ncreated by github.com/nats-io/nats-server/v2/server.newFileStoreWithCreated in goroutine 9", "none"},
		{"damaged-index-stops-start", "2.12.4", "SIGQUIT: quit\ngithub.com/nats-io/nats-server/v2/server.newFileStoreWithCreated(0xc00021c008)", "asks"},
		{"message-over-32-MB", "2.10.29", "[ERR] " + ofRaft + "Critical write error: message to large", "certain"},
		{"message-over-32-MB", "2.12.4", "[DBG] JetStream failed to store a msg on stream 'SHOP > ORDERS': message too large", "none"},
		{"write-error-by-race", "2.14.3", "[ERR] Filestore [KV_a] Critical write error: message block data missing", "asks"},
	}
	for _, tt := range alike {
		got := "none"
		facts := map[Fact]bool{"encrypted": true, "single-server": false}
		if m := find(t, tt.name, Seen{Events: eventsOf(t, tt.version, tt.line), Facts: facts}); m != nil {
			got = map[bool]string{true: "certain", false: "asks"}[m.Certain()]
		}
		if got != tt.want {
			t.Errorf("%s by %q: %s, want %s", tt.name, tt.line, got, tt.want)
		}
	}
}

// TestFindVersion: each line counts for the version that ran when it was written, whatever the order of the files.
func TestFindVersion(t *testing.T) {
	const name, line = "unopenable-stream-deleted", `   Error recreating stream "ORDERS": x (10077)`
	log := func(lines ...string) (events []serverlog.Event) {
		for i, l := range lines {
			events = append(events, serverlog.Parse(fmt.Sprintf("[7] 2026/05/02 03:1%d:00.000000 %s", i, l)))
		}
		return events
	}
	for _, tt := range []struct {
		name    string
		events  []serverlog.Event
		version string
		want    string
	}{
		{"before the upgrade", log("[INF]   Version:  2.12.4", "[WRN]"+line, "[INF]   Version:  2.15.3"), "", "2.12.4"},
		{"after the upgrade", log("[INF]   Version:  2.12.4", "[INF]   Version:  2.15.3", "[WRN]"+line), "", "none"},
		{"asked of the server", log("[WRN]" + line), "v2.14.9", "2.14.9"},
		{"the log knows better", log("[INF]   Version:  2.15.3", "[WRN]"+line), "2.14.9", "none"},
		{"before the only start", log("[WRN]"+line, "[INF]   Version:  2.15.3"), "", ""},
		{"a preview", log("[INF]   Version:  2.14.0-RC.3", "[WRN]"+line), "", "2.14.0"},
		{"nothing happened", log("[INF]   Version:  2.12.4"), "", "none"},
	} {
		slices.Reverse(tt.events)
		m := find(t, name, Seen{Events: tt.events, Version: tt.version})
		if got := "none"; m != nil {
			got = m.Version
			if got != tt.want || (got == "") == m.Certain() {
				t.Errorf("%s: %+v", tt.name, m)
			}
		} else if got != tt.want {
			t.Errorf("%s: not found", tt.name)
		}
	}
	// A line that only older versions write excludes the defects of later ones.
	old := serverlog.Parse("[WRN]   Error recreating Stream \"ORDERS\": x")
	if m := find(t, name, Seen{Events: []serverlog.Event{old}}); m != nil {
		t.Errorf("%s is found in a log of %s", name, old.Until)
	}
}

// TestLearn: a server's own start tells whether it has a key and a cluster.
func TestLearn(t *testing.T) {
	const denied = "[ERR] File system permission denied while writing, disabling JetStream\n"
	start := func(more string) string {
		return `[INF]   Store Directory: "/data/jetstream"` + "\n" + more + "[INF] Server is ready\n" + "[WRN]   Error decrypting our stream metafile: unable to recover keys"
	}
	for name, tt := range map[string]struct {
		log  string
		want []string
	}{
		"no key":               {start(""), []string{"create-over-encrypted-stream"}},
		"with a key":           {start("[INF]   Encryption:      ChaCha20-Poly1305\n"), []string{"create-over-encrypted-stream", "encrypted-meta-key-reset"}},
		"in a cluster":         {start("[INF] JetStream cluster recovering state\n"), nil},
		"denied, alone":        {start(denied), []string{"create-over-encrypted-stream"}},
		"denied, in a cluster": {start("[INF] JetStream cluster recovering state\n" + denied), []string{"permission-drops-metadata"}},
	} {
		var got []string
		for _, m := range Find(Seen{Events: eventsOf(t, "2.12.3", tt.log)}) {
			got = append(got, m.Name)
		}
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

// TestLogIsBounded: a million lines of the same keep no more memory than a few.
func TestLogIsBounded(t *testing.T) {
	var log Log
	e := serverlog.Parse("[WRN] " + ofRaft + "250000 append entries pending")
	for i := range 100_000 {
		e.At = time.Unix(int64(1_000_000-i), 0)
		log.Add(e)
		log.Add(serverlog.Event{Kind: serverlog.Ready, At: e.At})
	}
	if first := log.Events()[0].At; !first.Equal(e.At) {
		t.Errorf("the first one is of %s, want %s", first, e.At)
	}
	if n := len(log.Events()); n > mostOfLine+mostOfStarts {
		t.Errorf("%d events are kept", n)
	}
}

// TestTable: the table is whole, and what loses data stands first.
func TestTable(t *testing.T) {
	if _, err := read(source); err != nil {
		t.Fatal(err)
	}
	names, asked, harmless := map[string]bool{}, map[Fact]bool{}, false
	for _, d := range All() {
		if names[d.Name] || d.What == "" || d.Affected == nil || d.Before == "" || d.Now == "" || len(d.Sources) == 0 {
			t.Errorf("%s is not whole, or there twice: %+v", d.Name, d)
		}
		names[d.Name] = true
		if harmless = harmless || d.Loses == ""; harmless && d.Loses != "" {
			t.Errorf("%s loses data and stands behind those that do not", d.Name)
		}
		if !slices.Contains([]string{"start", "stop", "upgrade", "kill", "change", "request", "run"}, d.When) || !slices.Contains([]string{"seen", "read", "told"}, d.Known) {
			t.Errorf("%s: when %q, known %q", d.Name, d.When, d.Known)
		}
		for _, l := range d.Lines {
			if !slices.Contains(serverlog.Kinds(), l.Kind) || l.Text == "" {
				t.Errorf("%s: no line is %+v", d.Name, l)
			}
		}
		for _, f := range slices.Concat(d.Ahead, d.Facts) {
			asked[f] = true
			if questions()[f] == "" {
				t.Errorf("%s needs %s, which nothing asks for", d.Name, f)
			}
		}
		for v := range strings.SplitSeq(d.Mended, ", ") {
			if mended, ok := parseVersion(v); d.Mended != "" && (!ok || d.Affected.has(mended)) {
				t.Errorf("%s is mended in %s, and that has it", d.Name, v)
			}
		}
	}
	for f := range questions() {
		if !asked[f] {
			t.Errorf("no defect needs %s", f)
		}
	}
}

// TestOnlyARepairEndsADefect: a release is not free of a defect for being newer than the table.
func TestOnlyARepairEndsADefect(t *testing.T) {
	maintained := version{2, 14, 0} // the oldest line that still gets releases
	for _, d := range All() {
		// 2.14.0 changed write-full-state-minutes into a lesser trouble.
		if d.Mended == "" && !MayHave(d.Name, "9.0.0") && d.Name != "write-full-state-minutes" {
			t.Errorf("%s has no repair, and ends: %s", d.Name, d.Affected)
		}
		for _, r := range d.Affected {
			end := r[1]
			if end.compare(maintained) >= 0 && end[2] != anyPatch && !strings.Contains(d.Mended, fmt.Sprintf("%d.%d.", end[0], end[1])) {
				t.Errorf("%s ends with %s, and that line has no repair", d.Name, end)
			}
		}
	}
}

func TestVersions(t *testing.T) {
	for text, want := range map[string]string{
		"..2.10.29, 2.12.0..2.12.3": "up to 2.10.29, 2.12.0 to 2.12.3", "2.12.5..2.12.5": "2.12.5", "2.10.0..": "2.10.0 and later",
		"2.14.0..2.14.x": "2.14.0 to 2.14.x", "2.14.x..": "",
		"2.12.3..2.12.0": "", "2.12": "", "..": "", "": "", "a..b": "", "2.12.0..2.12": "",
	} {
		var v Versions
		if err := v.UnmarshalText([]byte(text)); (err == nil) != (want != "") || err == nil && v.String() != want {
			t.Errorf("%q: %s, %v", text, v, err)
		}
	}
}
