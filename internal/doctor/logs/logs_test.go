package logs

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"storebench/internal/doctor/finding"
	"storebench/internal/nats/serverlog"
	"storebench/internal/page"
	"storebench/results"
)

var epochStart = time.Date(2026, 11, 22, 6, 30, 0, 0, time.UTC)

// at is a line that a server wrote so long after the beginning.
func at(after time.Duration, format string, args ...any) string {
	return "[7] " + epochStart.Add(after).Format("2006/01/02 15:04:05.000000") + " " + fmt.Sprintf(format, args...)
}

// diagnose reads logs by node.
func diagnose(t *testing.T, logs map[string][]string) *Diagnosis {
	t.Helper()
	var l Lines
	for node, lines := range logs {
		if err := (serverlog.Parser{}).Read(strings.NewReader(strings.Join(lines, "\n")), l.Source(node).Add); err != nil {
			t.Fatal(err)
		}
	}
	return l.Diagnose()
}

// banner is a server's start.
func banner(after time.Duration, name, version string) []string {
	return []string{
		at(after, "[INF] Starting nats-server"), at(after, "[INF]   Version:  %s", version), at(after, "[INF]   Name:     %s", name),
		at(after, "[INF] JetStream cluster recovering state"), at(after+time.Second, "[INF] Server is ready"),
	}
}

const sec = time.Second

// outage is the one that this project was born from, with its own figures.
func outage() map[string][]string {
	logs := map[string][]string{}
	for i := range 3 {
		name, late := fmt.Sprintf("nats-%d", i), time.Duration(i)*300*time.Millisecond
		logs[name] = append(banner(-2*time.Hour, name, "2.12.4"),
			at(66*sec+late, "[WRN] Filestore [S-R3F-7vzGqwRW] WriteFullState took 1m6s (73 bytes)"),
			at(70*sec+late, "[WRN] Metalayer snapshot took 61.000s (streams: 4, consumers: 43, marshal: 0.000s, s2: 0.000s, uncompressed: 9000, compressed: 2000)"),
			at(71*sec+late, "[WRN] Internal subscription on \"$NRG.P.7vzGqwRW\" took too long: 2.27s"),
			at(72*sec+late, "[WRN] 10.0.0.%d:6222 - rid:7 - Readloop processing time: 2.4s", i),
			at(80*sec+late, "[WRN] JetStream stream 'APP > ORDERS' has high message lag"),
			at(90*sec+late, "[WRN] RAFT [6DVFpukC - S-R3F-7vzGqwRW] 10000 append entries pending"))
	}
	return logs
}

// has reports whether a part of the diagnosis holds a text.
func has(list []string, text string) bool { return strings.Contains(strings.Join(list, "\n"), text) }

func TestOutage(t *testing.T) {
	logs := outage()
	for name := range logs { // a second line gives a rate: 5,000 in 50 s
		logs[name] = append(logs[name], at(140*sec, "[WRN] RAFT [6DVFpukC - S-R3F-7vzGqwRW] 15000 append entries pending"))
	}
	d := diagnose(t, logs)
	if d.Status != results.Fail || len(d.Findings) == 0 || d.Findings[0].Name != "slow-storage" {
		t.Fatalf("%+v", d)
	}
	f := d.Findings[0]
	if !strings.Contains(f.What, "3 of 3 nodes") || f.Certainty != finding.Likely || len(f.Nodes) != 3 || !f.Since.Equal(epochStart) {
		t.Errorf("%+v", f)
	}
	last := -1
	for _, step := range []string{"WriteFullState (66 s for 73 B)", "metalayer snapshot (61 s)", "$NRG) (2.27 s)", "high message lag", "pending (15,000)"} {
		i := strings.Index(strings.Join(f.Order, "\n"), step)
		if i <= last {
			t.Errorf("%q is not in its place in %q", step, f.Order)
		}
		last = i
	}
	for _, want := range []string{"means that it waited", "reaches 20,000 in 49.4 s", "Nothing is lost"} {
		if !has(f.For, want) {
			t.Errorf("%q does not speak for it: %q", want, f.For)
		}
	}
	if !has(f.Against, "up to 2.12 nats-server does not log a failed fsync") || !has(f.After, "4,096 I/O slots") {
		t.Errorf("%q, %q", f.Against, f.After)
	}
	if n := len(d.Page().Lines); n > 10 {
		t.Errorf("the diagnosis has %d lines", n)
	}
}

// TestOrder: newest first is what exports give, and changes nothing.
func TestOrder(t *testing.T) {
	forward := diagnose(t, outage())
	turned := outage()
	for _, lines := range turned {
		for i, j := 0, len(lines)-1; i < j; i, j = i+1, j-1 {
			lines[i], lines[j] = lines[j], lines[i]
		}
	}
	backward := diagnose(t, turned)
	a, b := strings.Join(forward.Findings[0].Order, "\n"), strings.Join(backward.Findings[0].Order, "\n")
	if a != b || !forward.Findings[0].Since.Equal(backward.Findings[0].Since) {
		t.Errorf("%s\nand newest first\n%s", a, b)
	}
}

// TestPatterns: what each log is called, and whether it is storage's.
func TestPatterns(t *testing.T) {
	var pause, scattered []string
	for i := range 8 {
		pause = append(pause, at(10*sec+time.Duration(i)*90*time.Microsecond, "[WRN] 10.0.0.9:%d - cid:%d - Readloop processing time: 2.%d2s", 5000+i, i, i%4+1))
		scattered = append(scattered, at(time.Duration(i)*sec, "[WRN] Internal subscription on \"$JS.API.STREAM.INFO.KV_%d\" took too long: 2.%ds", i, i+1))
	}
	tests := []struct {
		name, want string
		status     results.Status
		lines      []string
	}{
		{"healthy", "", results.Pass, append(banner(0, "n0", "2.15.2"), at(5*sec, "[INF] JetStream cluster new stream leader for 'APP > ORDERS'"))},
		{"a pause", "process-pause", results.Pass, pause},
		{"CPU", "cpu", results.Pass, append(scattered, at(3*sec, "[WRN] 10.0.0.9:1 - cid:1 - Producer was stalled for a total of 3s"))},
		{"slow, and nothing else", "unknown", results.Inconclusive, scattered},
		{"network", "network", results.Pass, []string{
			at(sec, "[INF] 10.0.0.2:6222 - rid:7 - Router connection closed: Stale Connection"), at(2*sec, "[INF] 10.0.0.2:6222 - rid:8 - Route connection created"),
			at(30*sec, "[INF] 10.0.0.2:6222 - rid:8 - Router connection closed: Stale Connection"),
		}},
		{"EIO before all else", "io-error", results.Fail, []string{
			at(sec, "[WRN] Filestore [S] WriteFullState took 1m6s (73 bytes)"),
			at(2*sec, "[ERR] Filestore [ORDERS] Critical write error: write /data/jetstream/APP/streams/ORDERS/msgs/7.blk: input/output error"),
		}},
		{"read-only", "read-only", results.Fail, []string{at(sec, "[WRN] RAFT [a - g] Error writing term and vote file for \"g\": open /data/jetstream/x: read-only file system")}},
		{"full", "out-of-space", results.Fail, []string{at(sec, "[ERR] JetStream failed to store a msg on stream 'APP > ORDERS': write /data/jetstream/7.blk: no space left on device")}},
		{"limit", "limit-reached", results.Fail, []string{at(sec, "[ERR] JetStream file resource limits exceeded for server")}},
		{"store removed", "store-removed", results.Fail, []string{at(sec, "[WRN] Filestore [ORDERS] Resource not found: open /tmp/nats/jetstream/x/7.blk: no such file or directory")}},
		{"key lost", "encryption-key", results.Fail, []string{at(sec, "[WRN]   Error decrypting our stream metafile: chacha20poly1305: message authentication failed")}},
		{"permission", "permission", results.Fail, []string{at(sec, "[ERR] File system permission denied while writing, disabling JetStream")}},
		{"corruption", "corruption", results.Fail, []string{at(sec, "[WRN] Filestore [ORDERS] loadBlock error: checksum mismatch")}},
		{"a defect", "server-defect", results.Pass, []string{at(sec, "[ERR] Filestore [ORDERS] Critical write error: message too large"), at(sec, "[INF] x")}},
		{"a write that failed", "write-failed", results.Fail, []string{at(sec, "[ERR] Filestore [ORDERS] Critical write error: bad address")}},
		{"apply queue", "apply-queue", results.Fail, []string{at(sec, "[WRN] RAFT [a - g] Quorum paused, falling behind: commit 250000 != applied 100000, WAL size 1.00 GB")}},
		{"ingest", "ingest", results.Fail, []string{at(sec, "[WRN] Dropping messages due to excessive stream ingest rate on 'APP' > 'ORDERS': IPQ len limit reached")}},
		{"a lag alone", "stream-overrun", results.Warn, []string{at(sec, "[WRN] JetStream stream 'APP > ORDERS' has high message lag")}},
		{"no times", "slow-storage", results.Inconclusive, []string{"[WRN] Filestore [S] WriteFullState took 1m6s (73 bytes)", "[WRN] 1.2.3.4:5 - cid:7 - Readloop processing time: 9s"}},
		{"killed in recovery", "restart-storm", results.Pass, []string{
			at(0, "[INF] Starting nats-server"), at(sec, "[INF]   Starting restore for stream 'APP > ORDERS'"),
			at(60*sec, "[INF] Starting nats-server"), at(120*sec, "[INF] Starting nats-server"),
		}},
		{"an empty volume", "empty-volume", results.Fail, append(banner(0, "n0", "2.15.2"),
			at(60*sec, "[INF] Server Exiting.."), at(70*sec, "[INF] Starting nats-server"), at(70*sec, "[INF] JetStream cluster bootstrapping"), at(71*sec, "[INF] Server is ready"))},
		{"a meta leader moved", "", results.Pass, []string{
			at(sec, "[INF] JetStream cluster no metadata leader"), at(sec+30*time.Millisecond, "[INF] JetStream cluster new metadata leader: nats-1/nats"), at(60*sec, "[INF] x"),
		}},
		{"no meta leader for long", "unknown", results.Inconclusive, []string{
			at(sec, "[INF] JetStream cluster no metadata leader"), at(21*sec, "[INF] Self is new JetStream cluster metadata leader"),
		}},
		{"a snapshot put off", "", results.Pass, []string{at(sec, "[WRN] Failed to install snapshot for 'APP > ORDERS' [S-R3F-7vzGqwRW]: raft: snapshot can not be installed while catchups running")}},
		{"a clean stop", "", results.Pass, []string{
			at(sec, "[INF] Initiating Shutdown..."), at(sec, "[WRN] Metalayer blocking snapshot starting"),
			at(sec, "[WRN] Metalayer blocking snapshot took 0.015s (streams: 4, consumers: 4, compacted: 7.18 KB)"),
			at(sec, "[WRN] Failed to install snapshot for 'APP > ORDERS > mailer' [C-R3F-mgAQn4u6]: store is closed"), at(2*sec, "[INF] Server Exiting.."),
		}},
		{"a lock held", "slow-storage", results.Inconclusive, []string{
			at(sec, "[WRN] Internal subscription on \"$JSC.ARU.APP.7vzGqwRW\" took too long: 2.2s"), at(sec, "[WRN] 10.0.0.2:6222 - rid:7 - Readloop processing time: 2.2s"),
			at(sec, "[WRN] Internal subscription on \"$JS.API.CONSUMER.CREATE.ORDERS.c\" took too long: 2.6s"),
		}},
		{"one request that takes long", "slow-request", results.Warn, []string{
			at(sec, "[WRN] Internal subscription on \"$JS.API.CONSUMER.CREATE.ORDERS.a\" took too long: 24s"), at(40*sec, "[WRN] Internal subscription on \"$JS.API.CONSUMER.CREATE.ORDERS.b\" took too long: 22s"),
			at(80*sec, "[WRN] Internal subscription on \"$JS.API.CONSUMER.CREATE.ORDERS.c\" took too long: 23s"),
		}},
		{"a snapshot without processors", "cpu", results.Pass, []string{
			at(sec, "[WRN] Metalayer snapshot took 3.200s (streams: 40, consumers: 86, marshal: 3.200s, s2: 0.000s, uncompressed: 77661, compressed: 7467)"),
			at(sec, "[WRN] Internal subscription on \"$KV.state.a\" took too long: 2.2s"),
		}},
		{"a replica that stands still", "slow-storage", results.Inconclusive, []string{
			at(sec, "[WRN] JetStream consumer 'APP > ORDERS > c' ACK sequence 1205 past last stream sequence of 1203"), at(30*sec, "[WRN] JetStream consumer 'APP > ORDERS > c' ACK sequence 9205 past last stream sequence of 1203"),
		}},
		{"a replica that catches up", "unknown", results.Inconclusive, append(banner(0, "n0", "2.15.3"),
			at(sec, "[WRN] JetStream consumer 'APP > ORDERS > c' ACK sequence 1205 past last stream sequence of 1203"), at(30*sec, "[WRN] JetStream consumer 'APP > ORDERS > c' ACK sequence 9205 past last stream sequence of 9203"))},
		{"what a client sent", "", results.Pass, []string{at(sec, "[TRC] 1.2.3.4:5 - cid:7 - <<- MSG_PAYLOAD: [\"[ERR] input/output error jetstream\"]")}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			d := diagnose(t, map[string][]string{"n0": tt.lines})
			first := ""
			if len(d.Findings) > 0 {
				first = d.Findings[0].Name
			}
			if first != tt.want || d.Status != tt.status {
				t.Errorf("%q, %s; want %q, %s: %+v", first, d.Status, tt.want, tt.status, d.Findings)
			}
			for _, f := range d.Findings {
				if f.What == "" || len(f.For) == 0 || len(f.Now) == 0 || len(f.After) == 0 || f.Certainty == "" || len(f.Nodes) == 0 {
					t.Errorf("%s is not whole: %+v", f.Name, f)
				}
			}
			if n := len(d.Page().Lines); n > 10 {
				t.Errorf("the diagnosis has %d lines", n)
			}
		})
	}
}

// TestTwoLives: what lies months apart is two incidents.
func TestTwoLives(t *testing.T) {
	lines := outage()["nats-0"]
	lines = append(lines, at(60*24*time.Hour, "[WRN] Filestore [ORDERS] WriteFullState took 2m6s (9 bytes)"))
	d := diagnose(t, map[string][]string{"nats-0": lines})
	if len(d.Others) != 1 || len(d.Findings) == 0 {
		t.Errorf("%+v", d)
	}
}

// TestDeletedBefore: streams that were deleted stay so, whatever happened since.
func TestDeletedBefore(t *testing.T) {
	d := diagnose(t, map[string][]string{"n0": {
		at(0, "[WRN] Detected orphaned stream 'SHOP > ORDERS', will cleanup"),
		at(5*time.Hour, "[ERR] Filestore [RETURNS] Critical write error: write /data/jetstream/7.blk: input/output error"),
	}})
	if len(d.Findings) != 2 || d.Findings[0].Name != "io-error" || d.Findings[1].Name != "stream-deleted" {
		t.Errorf("%+v", d.Findings)
	}
}

// TestBounded: however much trouble there is, memory is not more.
func TestBounded(t *testing.T) {
	var l Lines
	s := l.Source("n0")
	for i := range 300_000 {
		s.Add(serverlog.Event{At: epochStart.Add(time.Duration(i) * time.Minute), Level: serverlog.Warning, Kind: serverlog.ReadLoopSlow, Subject: fmt.Sprint(i), Took: 3 * sec})
	}
	if l.cells > maxCells || len(l.nodes["n0"].endings) > maxEndings {
		t.Errorf("%d cells, %d endings", l.cells, len(l.nodes["n0"].endings))
	}
	d := l.Diagnose()
	if len(d.Kinds) != 1 || d.Kinds[0].Count != 300_000 || len(d.Strip.Rows[0].Counts) > maxSteps {
		t.Errorf("%+v", d.Kinds)
	}
}

// TestFormats: each format tells the status and the first finding, and nothing of a
// log changes a terminal or a page.
func TestFormats(t *testing.T) {
	logs := outage()
	logs["nats-0"] = append(logs["nats-0"], at(95*sec, "[WRN] JetStream stream 'APP > <b>\x1b[31m|x' has high message lag"))
	logs["@octocat\x1b[31m"] = []string{at(96*sec, "[WRN] JetStream stream '@octocat > x' has high message lag")} // as a file is called
	d := diagnose(t, logs)
	for format, want := range map[string]string{"text": "FAILING", "markdown": "## FAILING", "json": `"status": "fail"`, "html": "<h1>FAILING</h1>"} {
		var told strings.Builder
		if err := page.Write(&told, format, d); err != nil {
			t.Fatal(err)
		}
		if format == "markdown" && strings.Contains(told.String(), "@octocat") {
			t.Errorf("pasted, it calls a person:\n%s", told.String())
		}
		if text := told.String(); !strings.Contains(text, want) || strings.Contains(text, "\x1b") || strings.Contains(format, "m") && strings.Contains(text, "<b>") {
			t.Errorf("%s:\n%s", format, text)
		}
	}
	if err := page.Write(&strings.Builder{}, "junit", d); err == nil {
		t.Error("an unknown format is taken")
	}
}

// TestLongSnapshot: a snapshot that took a minute is storage, whatever else was slow for
// two seconds.
func TestLongSnapshot(t *testing.T) {
	d := diagnose(t, map[string][]string{"nats-0": append(banner(-2*time.Hour, "nats-0", "2.12.4"),
		at(70*sec, "[WRN] Metalayer snapshot took 61.000s (streams: 4, consumers: 43, marshal: 0.000s, s2: 0.000s, uncompressed: 9000, compressed: 2000)"),
		at(71*sec, "[WRN] Internal subscription on \"ORDERS.new\" took too long: 2.1s"))})
	if d.Status != results.Fail || len(d.Findings) == 0 || d.Findings[0].Name != "slow-storage" {
		t.Errorf("%s: %+v", d.Status, d.Findings)
	}
}

// TestLeaderlessNight: a server that was stopped for a night was not without a meta leader
// for it.
func TestLeaderlessNight(t *testing.T) {
	for name, end := range map[string][]string{
		"stopped": {at(10*sec, "[INF] Initiating Shutdown...")}, "killed": nil,
	} {
		lines := append(banner(-time.Hour, "nats-0", "2.15.3"), at(0, "[WRN] JetStream cluster no metadata leader"))
		lines = append(append(lines, end...), banner(10*time.Hour, "nats-0", "2.15.3")...)
		d := diagnose(t, map[string][]string{"nats-0": append(lines, at(11*time.Hour, "[INF] Server is ready"))})
		for _, k := range d.Kinds {
			if k.Took > time.Minute {
				t.Errorf("%s: %+v", name, k)
			}
		}
	}
}

// TestServerItself: what a server does or says of itself is failing: it deletes streams, it
// crashes, it is not healthy for long. What is over soon is not.
func TestServerItself(t *testing.T) {
	check := func(after time.Duration, text string) string {
		return at(after, "[WRN] Healthcheck failed: %q", text)
	}
	const (
		noLeader   = "JetStream has not established contact with a meta leader"
		notCurrent = "JetStream is not current with the meta leader"
		catchesUp  = "JetStream stream 'SHOP > ORDERS' is not current: stream catching up"
		missing    = "JetStream consumer 'SHOP > ORDERS > %d' is not current: consumer not found"
	)
	var probed, deleted, away []string
	for i := range 60 { // every 10 s, another stream or consumer each time
		after := time.Duration(i) * 10 * sec
		probed = append(probed, check(after, strings.Replace(catchesUp, "ORDERS", []string{"ORDERS", "RETURNS"}[i%2], 1)))
		deleted = append(deleted, check(after, fmt.Sprintf(missing, i)))
		away = append(away, check(after, fmt.Sprintf(missing, 1)))
	}
	elections := []string{check(-20*time.Minute, notCurrent)} // one that was seen once
	for i := range 4 {                                        // two that took seconds, minutes apart
		elections = append(elections, check(time.Duration(i)*sec, notCurrent), check(6*time.Minute+time.Duration(i)*sec, notCurrent))
	}
	var flapping []string
	for i := range 40 { // leaders come and go, and no check passes
		after := time.Duration(i) * 10 * sec
		flapping = append(flapping, check(after, noLeader), at(after+sec, "[INF] JetStream cluster new metadata leader: n%d/prod", i%3))
	}
	asked := func(fails func(i int) bool, text func(i int) string) (lines []string) { // every 10 s for 2 hours
		for i := range 720 {
			if fails(i) {
				lines = append(lines, check(time.Duration(i)*10*sec, text(i)))
			}
		}
		return lines
	}
	always := func(int) bool { return true }
	behind := func(i int) string { return strings.Replace(catchesUp, "ORDERS", fmt.Sprint("S", i/24), 1) } // another every 4 minutes
	gone := func(i int) string { return fmt.Sprintf(missing, i*7919%300) }
	restarts := append(append(banner(0, "n0", "2.15.3"), check(2*sec, noLeader), at(19*time.Minute, "[INF] Initiating Shutdown...")), append(banner(20*time.Minute, "n0", "2.15.3"), check(20*time.Minute+2*sec, noLeader))...)
	for _, tt := range []struct {
		name  string
		lines []string
		want  []string // findings; none where it is clear
		says  string
	}{
		{"a stream deleted", []string{at(0, "[WRN] Detected orphaned stream 'SHOP > ORDERS', will cleanup")}, []string{"stream-deleted"}, "SHOP > ORDERS"},
		{"a consumer deleted", []string{at(0, "[WRN] Detected orphaned durable consumer 'SHOP > ORDERS > c', will cleanup")}, nil, ""},
		{"a panic", append(banner(0, "n0", "2.15.3"), "panic: runtime error: index out of range [3] with length 3"), []string{"crash"}, "index out of range"},
		{"the runtime's error", append(banner(0, "n0", "2.15.3"), "fatal error: concurrent map writes"), []string{"crash"}, "concurrent map writes"},
		{"a panic for the volume", append(banner(0, "n0", "2.15.3"), "panic: sync /data/jetstream/$SYS/_js_/_meta_/tav.idx: input/output error"), []string{"io-error", "crash"}, "I/O errors"},
		{"JetStream does not start", []string{at(0, "[FTL] Can't start JetStream: raft: snapshot corrupt")}, []string{"not-started"}, "snapshot corrupt"},
		{"no meta leader", []string{check(0, noLeader), check(30*time.Minute, noLeader)}, []string{"unhealthy"}, "does not work there"},
		{"no meta leader for a moment", []string{check(0, noLeader), check(10*sec, noLeader), at(time.Hour, "[INF] x")}, nil, ""},
		{"a stream behind", []string{check(0, catchesUp), check(30*time.Minute, catchesUp)}, []string{"unhealthy"}, "SHOP > ORDERS"},
		{"streams behind, probed", probed, []string{"unhealthy"}, "SHOP > ORDERS"},
		{"one line", []string{check(0, catchesUp), at(time.Hour, "[INF] x")}, nil, ""},
		{"consumers that come and go", deleted, nil, ""},
		{"a consumer that stays away", away, []string{"unhealthy"}, "SHOP > ORDERS > 1"},
		{"a consumer made anew every 10 minutes", []string{check(0, fmt.Sprintf(missing, 1)), check(10*time.Minute, fmt.Sprintf(missing, 1)), check(20*time.Minute, fmt.Sprintf(missing, 1))}, nil, ""},
		{"three elections", elections, nil, ""},
		{"a new meta leader between", []string{check(0, notCurrent), at(3*sec, "[INF] JetStream cluster new metadata leader: n2/prod"), check(12*time.Minute, notCurrent)}, nil, ""},
		{"a new meta leader at the end", []string{check(0, noLeader), at(12*time.Minute, "[INF] JetStream cluster new metadata leader: n2/prod"), check(12*time.Minute+sec, notCurrent)}, []string{"unhealthy"}, "12m"},
		{"a new stream leader between", []string{check(0, catchesUp), at(3*sec, "[INF] JetStream cluster new stream leader for 'SHOP > ORDERS'"), check(12*time.Minute, catchesUp)}, nil, ""},
		{"another stream's leader between", []string{check(0, catchesUp), at(3*sec, "[INF] JetStream cluster new stream leader for 'SHOP > RETURNS'"), check(12*time.Minute, catchesUp)}, []string{"unhealthy"}, "SHOP > ORDERS"},
		{"ready between", []string{check(0, "2 errors"), at(3*sec, "[INF] Server is ready"), check(12*time.Minute, "2 errors")}, nil, ""},
		{"elections without end", flapping, []string{"unhealthy"}, "does not work there"},
		{"several errors", []string{at(0, "[WRN] Healthcheck failed: 3 errors"), at(30*time.Minute, "[WRN] Healthcheck failed: 2 errors")}, []string{"unhealthy"}, "several errors"},
		{"two restarts", restarts, nil, ""},
		{"another stream behind every 4 minutes", asked(always, behind), []string{"unhealthy"}, "for 119m: JetStream stream 'SHOP > S0'"},
		{"the same for 14 minutes", asked(func(i int) bool { return i < 85 }, behind), nil, ""},
		{"the same, asked once a minute", asked(func(i int) bool { return i%6 == 0 }, behind), []string{"unhealthy"}, "for 119m"},
		{"one of many missing consumers each time", asked(always, gone), []string{"unhealthy"}, "and other errors"},
		{"one check of seven", asked(func(i int) bool { return i*7919%101 < 15 }, gone), nil, ""},
		{"a minute of every five", asked(func(i int) bool { return i%30 < 6 }, gone), nil, ""},
		{"one check every 2 minutes", asked(func(i int) bool { return i%12 == 0 }, gone), nil, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			d := diagnose(t, map[string][]string{"n0": tt.lines})
			var found []string
			for _, f := range d.Findings {
				found = append(found, f.Name)
			}
			if !slices.Equal(found, tt.want) || (d.Status == results.Fail) != (tt.want != nil) || !strings.Contains(d.Page().Lines[0].Value, tt.says) {
				t.Errorf("%s, %q: %s; want %q", d.Status, found, d.Page().Lines[0].Value, tt.want)
			}
		})
	}
}
