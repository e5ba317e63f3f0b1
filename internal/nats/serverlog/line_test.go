package serverlog

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"
)

// TestPrefixes: one line as servers and collectors of many kinds have it.
func TestPrefixes(t *testing.T) {
	const text = "Filestore [ORDERS] WriteFullState took 1m6.1s (73 bytes)"
	at := time.Date(2026, 11, 22, 6, 31, 8, 123456000, time.UTC)
	second := at.Truncate(time.Second)
	nano := second.Add(987654321)
	berlin := time.FixedZone("CET", 3600)
	tests := []struct {
		name, line string
		zone       *time.Location
		level      Level
		at         time.Time
		source     string
		process    int
	}{
		{"as it is", "[1] 2026/11/22 06:31:08.123456 [WRN] " + text, nil, Warning, at, "", 1},
		{"line end of a rotated file", "[1] 2026/11/22 06:31:08.123456 [WRN] " + text + "\r\n", nil, Warning, at, "", 1},
		{"a clock elsewhere", "[1] 2026/11/22 07:31:08.123456 [WRN] " + text, berlin, Warning, at, "", 1},
		{"whole seconds", "[1] 2026/11/22 06:31:08 [WRN] " + text, nil, Warning, second, "", 1},
		{"no such day", "[1] 2026/02/31 06:31:08 [WRN] " + text, nil, Warning, time.Time{}, "", 1},
		{"no process", "2026/11/22 06:31:08.123456 [WRN] " + text, nil, Warning, at, "", 0},
		{"no time", "[1] [WRN] " + text, nil, Warning, time.Time{}, "", 1},
		{"level alone", "[WRN] " + text, nil, Warning, time.Time{}, "", 0},
		{"text alone", text, nil, Unknown, time.Time{}, "", 0},
		{"in colours", "[1] 2026/11/22 06:31:08.123456 [\x1b[0;93mWRN\x1b[0m] " + text, nil, Warning, at, "", 1},
		{"error", "[1] 2026/11/22 06:31:08.123456 [ERR] " + text, nil, Error, at, "", 1},
		{"kubectl --prefix", "[pod/nats-0/nats] [7] 2026/11/22 06:31:08.123456 [WRN] " + text, nil, Warning, at, "pod/nats-0/nats", 7},
		{"kubectl --prefix --timestamps", "[pod/nats-0/nats] 2026-11-22T06:31:08.987654321Z [7] [WRN] " + text, nil, Warning, nano, "pod/nats-0/nats", 7},
		{"the server's own time comes first", "2026-11-22T09:00:00Z [7] 2026/11/22 06:31:08.123456 [WRN] " + text, nil, Warning, at, "", 7},
		{"a container's file", "2026-11-22T07:31:08.987654321+01:00 stderr F [7] [WRN] " + text, nil, Warning, nano, "", 7},
		{"compose", "nats-0  | [7] 2026/11/22 06:31:08.123456 [WRN] " + text, nil, Warning, at, "nats-0", 7},
		{"server's name", "[nats-0] [7] 2026/11/22 06:31:08.123456 [WRN] " + text, nil, Warning, at, "nats-0", 7},
		{"journal", "Nov 22 06:31:08 host7 nats-server[7]: [7] 2026/11/22 06:31:08.123456 [WRN] " + text, nil, Warning, at, "host7", 7},
		{"syslog", "Nov 22 06:31:08 host7 nats-server[7]: " + text, nil, Unknown, time.Time{}, "host7", 7},
		{"syslog of now", "2026-11-22T06:31:08.987654321Z host7 nats-server[7]: " + text, nil, Unknown, nano, "host7", 7},
		{"docker", `{"log":"[7] 2026/11/22 06:31:08.123456 [WRN] ` + text + `\n","stream":"stderr","time":"2026-11-22T06:31:09Z"}`, nil, Warning, at, "", 7},
		{"docker, no time", `{"log":"[7] [WRN] ` + text + `\n","stream":"stderr","time":"2026-11-22T06:31:08.987654321Z"}`, nil, Warning, nano, "", 7},
		{"journal as JSON", `{"MESSAGE":"[7] [WRN] ` + text + `","PRIORITY":6}`, nil, Warning, time.Time{}, "", 7},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			want := Event{
				At: tt.at, Source: tt.source, Process: tt.process, Level: tt.level, Text: text,
				Kind: StateWriteSlow, Subject: "ORDERS", Took: 66100 * time.Millisecond, Bytes: 73,
			}
			if diff := cmp.Diff(want, Parser{Location: tt.zone}.Parse(tt.line)); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

// TestNotFooled: a client must not write a line of the server's.
func TestNotFooled(t *testing.T) {
	const slow = "Readloop processing time: 9s"
	for name, line := range map[string]string{
		"a message that is traced":    "[1] [TRC] 10.0.0.9:5 - cid:7 - <<- MSG_PAYLOAD: [\"" + slow + "\"]",
		"the message alone":           "[1] [TRC] 10.0.0.9:5 - cid:7 - " + slow,
		"a debug line":                "[1] [DBG] 10.0.0.9:5 - cid:7 - " + slow,
		"a level in a message":        "[1] [TRC] 10.0.0.9:5 - cid:7 - <<- [WRN] " + slow,
		"a client's name":             "[1] [ERR] 10.0.0.9:5 - cid:7 - \"v1:go:x - " + slow + "\" - authentication error",
		"a client's name with quotes": "[1] [ERR] 10.0.0.9:5 - cid:7 - \"v1:go:x\\\" - " + slow + "\" - authentication error",
		"a subject":                   "[1] [ERR] 10.0.0.9:5 - cid:7 - Publish Violation - Subject \"a - " + slow + "\"",
		"words in between":            "[1] [WRN] he said: " + slow,
		"panic in a log line":         "[1] [INF] panic: not really",
	} {
		if e := Parse(line); e.Kind != Other && e.Kind != NotStorage || e.Took != 0 {
			t.Errorf("%s: %+v", name, e)
		}
	}
}

// TestCutLines: a line that ended at the edge of a screen tells what it began to tell, if that is sure.
func TestCutLines(t *testing.T) {
	for line, want := range map[string]Kind{
		`[WRN] Healthcheck failed: "JetStream has not established contact wi`:   HealthcheckFailed,
		`[WRN] Internal subscription on "$JS.API.STREAM.INFO.KV_a" took too l`:  SubscriptionSlow,
		`[WRN] Detected orphaned stream 'SHOP > ORD`:                            Orphaned,
		`[WRN] Consumer 'SHOP > ORDERS > mail' err`:                             Other, // several may be meant
		`[WRN] JetStream has not established con`:                               HealthcheckFailed,
		`[WRN] Detected orphaned stream 'SHOP \\u003e ORDERS', will cleanup"}}`: Orphaned,
		`[WRN] Healthch`: Other,
		`[WRN] Internal subscription on "a" took too long: as long as it takes`: Other,
	} {
		if got := Parse(line).Kind; got != want {
			t.Errorf("%q is a %s, want a %s", line, got, want)
		}
	}
}

// TestCopiedLines: what clipboards, consoles and people do to a line takes nothing from what it tells.
func TestCopiedLines(t *testing.T) {
	for line, want := range map[string]Kind{
		"[7] 2026/05/02 03:10:00.100000 [←[0;93mWRN←[0m] Detected orphaned stream 'SHOP > ORDERS', will cleanup":    Orphaned,
		"[7] 2026/05/02 03:10:00.100000 [[0;93mWRN[0m] Detected orphaned stream 'SHOP > ORDERS', will cleanup":      Orphaned,
		`[7] 2026/05/02 03:10:00.100000 [\u001b[31mERR\u001b[0m] JetStream out of File resources, will be DISABLED`: OutOfResources,
		"cid:17 - TLS handshake error: remote error: tls: bad certificate":                                          NotStorage,
		`- mid: 17 - "pump" - Unable to persist session "pump": Timeout after 4.1s. Request type "SP"`:              APISilent,
		"- `[7] 2026/05/02 03:10:00.100000 [WRN] Detected orphaned stream 'SHOP > ORDERS', will cleanup`":           Orphaned,
		"> * Error listening on router port: 6222 - listen tcp 0.0.0.0:6222: bind: address already in use":          AddressInUse,
		"[7] 2026/05/02 03:10:00.100000 [ERROR] JetStream out of File resources, will be DISABLED":                  OutOfResources,
		"[7] 2026/05/02 03:10:00.100000 [ERR] Failed to reload server configu":                                      NotStorage,
		"cid:17 - Client connection created":                                                                                       Other,
		`JETSTREAM - JetStream resource limits exceeded for account: "SHOP"`:                                                       AccountLimit,
		"[7] 2026/05/02 03:10:00.100000 [WRN] resource limits exceeded for account (10002)":                                        AccountLimit,
		"[7] 2026/05/02 03:10:00.100000 [WRN] no suitable peers for placement, insufficient resources (10023)":                     PlacementFailed,
		"[7] 2026/05/02 03:10:00.100000 [ERR] something new about a stream (10212)":                                                RequestFailed,
		"n-1 nats nats-server: cluster name conflicts between cluster and gateway definitions":                                     StartFailed,
		"nats-1  | nats-server: Parse error on line 9: 'Expected a top-level item to end'":                                         StartFailed,
		"nats-server: configuration file /etc/nats.conf is valid (sha256:5f)":                                                      Harmless,
		"`May 02 03:10:00 host1 shop[9]: {\"level\":\"fatal\",\"message\":\"Can't start JetStream: failed to create the store\"}`": JetStreamFailed,
	} {
		if e := Parse(line); e.Kind != want || e.Foreign {
			t.Errorf("%q is a %s, want a %s: %+v", line, e.Kind, want, e)
		}
	}
	for _, line := range []string{"why does nats-server: x", `E0502 03:10:00.076668 1 controller.go:460] failed to create a consumer: stream not found (10059)`} {
		if e := Parse(line); !e.Foreign {
			t.Errorf("%q is taken for nats-server's: %+v", line, e)
		}
	}
}

// TestLongNames parses lines with very many names that match no rule.
func TestLongNames(t *testing.T) {
	if e := Parse("[WRN] Error applying stream entries to 'x" + strings.Repeat(" > x', ': ", 6000)); e.Kind == "" {
		t.Error("the line has no kind")
	}
	if e := Parse("[INF] JetStream cluster new consumer leader for 'x" + strings.Repeat(" > x", 16000)); e.Kind != Other {
		t.Errorf("got %s, want %s", e.Kind, Other)
	}
}

// TestSeveralInALine: a page that shows text without its line ends runs lines together. What a client sent may hold
// lines, too.
func TestSeveralInALine(t *testing.T) {
	const (
		first  = `[7] 2026/05/02 03:10:00.100000 [ERR] 10.0.0.9:5100 - mid:7 - "pump" - unable to connect: JetStream system temporarily unavailable (10008)`
		second = `[7] 2026/05/02 03:10:04.100000 [WRN] JetStream cluster stream 'SHOP > ORDERS' has NO quorum, stalled`
	)
	for line, want := range map[string][]Kind{
		"> " + first + " " + second + " " + first:                                                                      {APISilent, NoQuorum, APISilent},
		`[7] 2026/05/02 03:10:00.100000 [TRC] 10.0.0.9:5 - cid:7 - <<- MSG_PAYLOAD: ` + second:                         {Other},
		"[1][INF] Starting nats-server " + second:                                                                      {Starting, NoQuorum},
		"n-1 | [1] [INF] Starting nats-server n-1 | [1] [INF] Server is ready":                                         {Starting, Ready},
		"[1] [INF] Server is ready panic: it broke" + strings.Repeat(" ", 300) + " goroutine 7 [running]: main.main()": {Ready, Panic},
	} {
		var got []Kind
		if err := (Parser{}).Read(strings.NewReader(line), func(e Event) { got = append(got, e.Kind) }); err != nil || !slices.Equal(got, want) {
			t.Errorf("%v, %v, want %v of %q", got, err, want, line)
		}
	}
}

func TestUnreadableLines(t *testing.T) {
	for _, line := range []string{
		"", "\n", "[", "[WRN", "[WRN]", "[WRN] ", "{", "{}", "{\"log\":7}", "{\"log\":\"\"}", "[1]", "\x00", "\xff\xfe",
		"[WRN] RAFT [", "[WRN] Filestore [] WriteFullState took  ( bytes)", "[WRN] Internal subscription on \" took too long: ",
	} {
		if e := Parse(line); e.Kind != Other {
			t.Errorf("%q is a %s", line, e.Kind)
		}
	}
}

func TestTextIsPrintable(t *testing.T) {
	tests := []struct{ name, text, want string }{
		{"as it is", "  two  spaces, ümläut, 漢字 %s", "  two  spaces, ümläut, 漢字 %s"},
		{"escape", "a\x1b]0;title\x07b", "a\ufffd]0;title\ufffdb"},
		{"colour", "a\x1b[31mb\x1b[0m", "ab"},
		{"carriage return", "a\rb", "a\ufffdb"},
		{"tab", "a\tb", "a b"},
		{"right to left", "a\u202eb", "a\ufffdb"},
		{"C1", "a\u009b31mb", "a\ufffd31mb"},
		{"not UTF-8", "a\xffb", "a\ufffdb"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := Parse("[1] [INF] " + tt.text).Text; got != tt.want {
				t.Errorf("%q, want %q", got, tt.want)
			}
		})
	}
	if e := Parse(`[1] [WRN] Internal subscription on "a\x1b[31m\nb" took too long: 3s`); e.Subject != "a\ufffd[31m\ufffdb" {
		t.Errorf("subject %q", e.Subject)
	}
	if e := Parse("\x1b]0;x\x07 [1] [INF] hello"); e.Source != "\ufffd]0;x\ufffd" {
		t.Errorf("source %q", e.Source)
	}
}

func TestLongLines(t *testing.T) {
	long := Parse("[1] [WRN] JetStream stream 'APP > " + strings.Repeat("ü", MaxText) + "' has high message lag")
	if long.Kind != StreamLag {
		t.Errorf("a line longer than its text is a %s", long.Kind)
	}
	if n := len(long.Text); n > MaxText || n < MaxText-4 || !strings.HasSuffix(long.Text, ellipsis) || !utf8.ValidString(long.Text) {
		t.Errorf("text of %d bytes", n)
	}
	if n := len(long.Subject); n > maxName || !utf8.ValidString(long.Subject) {
		t.Errorf("subject of %d bytes", n)
	}
	if e := Parse("[1] [WRN] " + strings.Repeat("x", 10*MaxLine)); len(e.Text) > MaxText || e.Level != Warning {
		t.Errorf("text of %d bytes, %v", len(e.Text), e.Level)
	}
	if e := Parse(strings.Repeat(" ", maxHead) + "[WRN] Server is ready"); e.Level != Unknown {
		t.Errorf("a level far into the line: %v", e.Level)
	}
	wrapped, err := json.Marshal(map[string]string{"log": "[1] [WRN] " + strings.Repeat("x", 2*MaxText)})
	if err != nil {
		t.Fatal(err)
	}
	if e := Parse(string(wrapped)); len(e.Text) > MaxText || e.Level != Warning {
		t.Errorf("text of %d bytes, %v", len(e.Text), e.Level)
	}
}

func TestLevelString(t *testing.T) {
	for level, want := range map[Level]string{Unknown: "unknown", Info: "info", Warning: "warning", Fatal: "fatal", -1: "unknown", 99: "unknown"} {
		if got := level.String(); got != want {
			t.Errorf("%d is %q", level, got)
		}
	}
}
