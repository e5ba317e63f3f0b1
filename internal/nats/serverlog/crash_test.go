package serverlog

import (
	"fmt"
	"strings"
	"testing"
)

// TestCrashes checks that a crash is attributed to nats-server only if it has the same prefix as the
// server's other lines.
func TestCrashes(t *testing.T) {
	const (
		panicked = "panic: runtime error: index out of range [3] with length 3"
		fatal    = "[12] 2026/05/02 03:10:02.100000 [FTL] "
		exporter = "Got an error starting the exporter: no such host"
	)
	before, after := "[7] 2026/05/02 03:10:02.100000 [INF] Server is ready", "[9] 2026/05/02 05:10:09.100000 [INF] Starting nats-server"
	for _, tt := range []struct {
		name, line, other string // formats for a line of the server and of another program
	}{
		{"plain", "%s", ""},
		{"docker", `{"log":"%s\n","stream":"stderr","time":"2026-05-02T03:11:02.1Z"}`, ""},
		{"containerd", "2026-05-02T03:11:02.100000000Z stderr F %s", ""},
		{"journalctl", "May 02 03:11:02 host1 nats-server[7]: %s", "May 02 03:11:02 host1 reloader[8]: %s"},
		{"journalctl of a container", "May 02 03:11:02 host1 3f2a1b4c5d6e[7]: %s", "May 02 03:11:02 host1 reloader[8]: %s"},
		{"journalctl -o json", `{"_HOSTNAME":"host1","PRIORITY":"6","__REALTIME_TIMESTAMP":"1777691462100000","MESSAGE":"%s"}`, ""},
		{"RFC 5424", "<30>1 2026-05-02T03:11:02.1Z host1 nats 7 - - %s", "<30>1 2026-05-02T03:11:02.1Z host1 reloader 8 - - %s"},
		{"kubectl --prefix", "[pod/nats-0/nats] %s", "[pod/nats-0/reloader] %s"},
		{"kubectl --prefix --timestamps", "[pod/nats-0/nats] 2026-05-02T03:11:02.100000000Z %s", "[pod/nats-0/reloader] 2026-05-02T03:11:02.100000000Z %s"},
		{"stern", "nats-0 nats %s", "nats-0 reloader %s"},
		{"stern -A", "prod nats-0 nats %s", "prod nats-0 reloader %s"},
		{"compose", "nats-0  | %s", "web-1   | %s"},
		{"Google Cloud", `{"textPayload":"%s","timestamp":"2026-05-02T03:11:02.1Z","severity":"ERROR"}`, ""},
		{
			"Fluent Bit", `{"log":"%s","stream":"stderr","kubernetes":{"pod_name":"nats-0","container_name":"nats"}}`,
			`{"log":"%s","stream":"stderr","kubernetes":{"pod_name":"nats-0","container_name":"reloader"}}`,
		},
		{
			"Loki", `{"stream":{"pod":"nats-0","container":"nats"},"values":[["1777691462100000000","%s"]]}`,
			`{"stream":{"pod":"nats-0","container":"reloader"},"values":[["1777691462100000000","%s"]]}`,
		},
	} {
		for text, want := range map[string]Kind{panicked: Panic, "fatal error: concurrent map writes": Panic, fatal + "Could not write pidfile: x": Died} {
			crash := fmt.Sprintf(tt.line, text)
			for order, log := range map[string][]string{
				"": {fmt.Sprintf(tt.line, before), crash, fmt.Sprintf(tt.line, after)}, ", newest first": {fmt.Sprintf(tt.line, after), crash, fmt.Sprintf(tt.line, before)},
			} {
				if e := secondEvent(t, log); e.Kind != want || e.Foreign || e.Text != strings.TrimPrefix(text, fatal) {
					t.Errorf("%s%s: %+v", tt.name, order, e)
				}
			}
		}
		if tt.other != "" {
			for _, text := range []string{panicked, fatal + exporter} { // the exporter uses the same logger
				if e := secondEvent(t, []string{fmt.Sprintf(tt.line, before), fmt.Sprintf(tt.other, text)}); !e.Foreign || e.Kind != Other {
					t.Errorf("%s: another program's crash is attributed to the server: %+v", tt.name, e)
				}
			}
		}
	}
	for _, line := range []string{"http: panic serving 10.0.0.1:5: x", "recovered panic: x", before + " panic: x"} {
		if e := secondEvent(t, []string{before, line}); e.Kind == Panic {
			t.Errorf("%q is classified as a crash", line)
		}
	}
}

func TestCrashAttribution(t *testing.T) {
	const (
		ready  = "[1] 2026/05/02 03:10:02.100000 [INF] Server is ready"
		closed = "[1] 2026/05/02 03:10:02.100000 [INF] 10.0.0.3:1 - cid:9 - Client connection closed: Client Closed"
	)
	for _, tt := range []struct {
		name string
		log  []string
		ours bool
	}{
		{"reloader", []string{"2026/05/02 03:10:00 Starting NATS Server Config Reloader", "panic: too many open files"}, false},
		{"exporter", []string{"[1] 2026/05/02 03:10:00.10 [INF] Prometheus exporter listening at http://0.0.0.0:7777/metrics", "fatal error: concurrent map writes"}, false},
		{"exporter fatal line", []string{"[12] 2026/05/02 03:10:02.10 [FTL] Got an error starting the exporter: no such host"}, false},
		{"server stack", []string{"panic: x", "goroutine 41 [running]:", "github.com/nats-io/nats-server/v2/server.(*stream).processJetStreamMsg(0xc0001)", "\t/src/server/stream.go:5211 +0x1d"}, true},
		{"server stack in containerd format", []string{"2026-05-02T03:11:02.1Z stderr F panic: x", "2026-05-02T03:11:02.1Z stderr F created by github.com/nats-io/nats-server/v2/server.(*Server).startGoRoutine in goroutine 1"}, true},
		{"server main stack", []string{"panic: x", "main.main()", "\tgithub.com/nats-io/nats-server/v2/main.go:133 +0x1d"}, true},
		{"another program's stack", []string{"panic: x", "main.main()", "\t/go/src/github.com/nats-io/prometheus-nats-exporter/main.go:297 +0x1d"}, false},
		{"server stack with sidecar crash", []string{"[pod/nats-0/reloader] panic: x", "[pod/nats-0/nats] github.com/nats-io/nats-server/v2/server.(*Server).Start(0xc0001)"}, false},
		{"server-specific panic", []string{"panic: JetStream Cluster Unknown group entry op type: 8"}, true},
		{"client panic", []string{"panic: nats: JetStream not enabled"}, false},
		{"only client lines", []string{closed, "panic: x"}, true},
		{"crash before server lines", []string{"panic: x", "goroutine 1 [running]:", ready}, true},
		{"store file", []string{ready, "panic: sync /data/jetstream/$SYS/_js_/_meta_/tav.idx: input/output error"}, true},
		{"configuration file", []string{ready, "panic: open /etc/nats-config/nats.conf: no such file or directory"}, false},
	} {
		crashed, lines := false, 0
		err := Parser{}.Read(strings.NewReader(strings.Join(tt.log, "\n")), func(e Event) {
			crashed = crashed || e.Kind == Panic || e.Kind == Died
			lines++
		})
		if err != nil || crashed != tt.ours || lines != len(tt.log) {
			t.Errorf("%s: attributed to nats-server = %v, want %v; %d lines, error %v", tt.name, crashed, tt.ours, lines, err)
		}
	}
}

func TestWarningAttribution(t *testing.T) {
	const ready, unknown = "[1] 2026/05/02 03:10:02.100000 [INF] Server is ready", "[1] 2026/05/02 03:10:03.100000 [WRN] a new warning"
	for _, tt := range []struct {
		name string
		log  []string
		ours bool
	}{
		{"only line", []string{unknown}, true},
		{"after a server line", []string{ready, unknown}, true},
		{"before a server line", []string{unknown, ready}, true},
		{"exporter only", []string{"[1] 2026/05/02 03:10:03.100000 [ERR] Could not find server id: Get \"http://localhost:8222/varz\": connection refused"}, false},
		{"exporter", []string{"[pod/nats-0/metrics] " + unknown, "[pod/nats-0/nats] " + ready}, false},
		{"exporter last", []string{"[pod/nats-0/nats] " + ready, "[pod/nats-0/metrics] " + unknown}, false},
	} {
		ours := false
		if err := (Parser{}).Read(strings.NewReader(strings.Join(tt.log, "\n")), func(e Event) {
			ownWarning := e.Level == Warning && !e.Foreign && e.Kind == Other
			ours = ours || ownWarning
		}); err != nil || ours != tt.ours {
			t.Errorf("%s: attributed to nats-server = %v, want %v; error %v", tt.name, ours, tt.ours, err)
		}
	}
}

// secondEvent returns the event of a log's secondEvent line.
func secondEvent(t *testing.T, log []string) Event {
	t.Helper()
	var events []Event
	if err := (Parser{}).Read(strings.NewReader(strings.Join(log, "\n")), func(e Event) { events = append(events, e) }); err != nil || len(events) != len(log) {
		t.Fatalf("Read(%q) = %d events, %v; want one per line", log, len(events), err)
	}
	return events[1]
}

// The hex digits of a TAI64N timestamp must not count as another program's name.
func TestCrashAfterTAITimestamp(t *testing.T) {
	if e := secondEvent(t, []string{"@400000006a028c363ad468c0 [7] [INF] Server is ready", "@400000006a028c37000fffff panic: oops"}); e.Kind != Panic {
		t.Errorf("got %+v, want a panic", e)
	}
}
