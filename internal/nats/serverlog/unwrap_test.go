package serverlog

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// asBytes is how journald exports a line that is not plain text.
func asBytes(t *testing.T, line string) string {
	t.Helper()
	var numbers []int
	for i := range len(line) {
		numbers = append(numbers, int(line[i]))
	}
	text, err := json.Marshal(numbers)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// TestWrappers: a line with a time of its own, and one without, as collectors and
// viewers carry them.
func TestWrappers(t *testing.T) {
	const (
		text = "Filestore [ORDERS] WriteFullState took 1m6.1s (73 bytes)"
		own  = "[7] 2026/11/22 06:31:08.123456 [WRN] " + text
		bare = "[7] [WRN] " + text
	)
	at := time.Date(2026, 11, 22, 6, 31, 8, 123456000, time.UTC)
	second := at.Truncate(time.Second)
	milli := second.Add(987 * time.Millisecond)
	tests := []struct {
		name, line string
		level      Level
		at         time.Time
		source     string
		process    int
	}{
		{"compose before Docker's JSON", `nats-0  | {"log":"` + own + `\n","stream":"stderr"}`, Warning, at, "nats-0", 7},
		{"kubectl --prefix before JSON", `[pod/nats-0/nats] {"log":"` + own + `\n"}`, Warning, at, "pod/nats-0/nats", 7},
		{"JSON in JSON", `{"line":"{\"log\":\"` + bare + `\\n\",\"time\":\"2026-11-22T06:31:08.987Z\"}","pod":"nats-0"}`, Warning, milli, "nats-0", 7},
		{"stern", "nats-0 › nats " + own, Warning, at, "nats-0 › nats", 7},
		{"stern -A", "prod nats-0 nats " + own, Warning, at, "nats-0 nats", 7},
		{"stern -A --timestamps", "prod nats-0 nats 2026-11-22T06:31:08.987000000Z " + bare, Warning, milli, "nats-0 nats", 7},
		{"stern -A before JSON", `prod nats-0 nats {"log":"` + own + `\n"}`, Warning, at, "nats-0 nats", 7},
		{"stern's JSON", `{"message":"` + own + `","podName":"nats-0","containerName":"nats"}`, Warning, at, "nats-0", 7},
		{"journal's bytes", `{"__REALTIME_TIMESTAMP":"1795329068987000","_HOSTNAME":"host7","PRIORITY":"6","MESSAGE":` + asBytes(t, bare) + `}`, Warning, milli, "host7", 7},
		{"journal's priority", `{"_HOSTNAME":"host7","PRIORITY":"4","MESSAGE":"` + text + `"}`, Warning, time.Time{}, "host7", 0},
		{"Elasticsearch", `{"_index":"logs","_source":{"@timestamp":"2026-11-22T06:31:08.987Z","message":"` + bare + `","kubernetes":{"pod":{"name":"nats-0"}}}}`, Warning, milli, "nats-0", 7},
		{"Google Cloud", `{"textPayload":"` + bare + `","timestamp":"2026-11-22T06:31:08.987Z","resource":{"labels":{"pod_name":"nats-0"}},"severity":"ERROR"}`, Warning, milli, "nats-0", 7},
		{"CloudWatch", `{"@timestamp":"2026-11-22 06:31:08.987","@message":"` + bare + `"}`, Warning, milli, "", 7},
		{"Fluent Bit", `{"date":1795329068.987,"log":"` + bare + `","kubernetes":{"pod_name":"nats-0"}}`, Warning, milli, "nats-0", 7},
		{"Loki", `{"stream":{"pod":"nats-0"},"values":[["1795329068987000000","` + bare + `"]]}`, Warning, milli, "nats-0", 7},
		{"logcli", `{"labels":{"pod":"nats-0"},"line":"` + bare + `","timestamp":"2026-11-22T06:31:08.987Z"}`, Warning, milli, "nats-0", 7},
		{"another library's JSON", `{"level":"warn","ts":1795329068.987,"caller":"server/log.go:93","msg":"` + text + `"}`, Warning, milli, "", 0},
		{"logfmt", `ts=2026-11-22T06:31:08.987Z lvl=warn pod=nats-0 msg="` + text + `"`, Warning, milli, "nats-0", 0},
		{"logfmt around a line", `time="2026-11-22T06:31:08.987Z" level=info msg="` + own + `"`, Warning, at, "", 7},
		{"Grafana", "2026-11-22 06:31:08.987 | " + bare, Warning, milli, "", 7},
		{"a console without levels", "Nov 22, 2026  06:31:08.987 " + text, Unknown, milli, "", 0},
		{"a date without a level", "2026-11-22 06:31:08,987 " + text, Unknown, milli, "", 0},
		{"the server's date without a level", "[7] 2026/11/22 06:31:08.123456 " + text, Unknown, at, "", 7},
		{"a date and a process", "2026/11/22 06:31:08.123456 [7] " + text, Unknown, at, "", 7},
		{"German months", "22. Nov 2026 06:31:08 host7 nats-server[7]: " + text, Unknown, second, "host7", 7},
		{"French months", "22 nov. 06:31:08 host7 nats-server[7]: " + text, Unknown, second, "host7", 7},
		{"syslog without a year", "Nov 22 06:31:08 host7 nats-server[7]: " + text, Unknown, second, "host7", 7},
		{"syslog under another name", "Nov 22 06:31:08 host7 queue[7]: " + text, Unknown, second, "host7", 0},
		{"syslog's severity", "<28>Nov 22 06:31:08 host7 queue[7]: " + text, Warning, second, "host7", 0},
		{"RFC 5424", "<28>1 2026-11-22T06:31:08.987Z host7 nats-server 7 - - " + text, Warning, milli, "host7", 7},
		{"RFC 5424 with data", `<30>1 2026-11-22T06:31:08.987Z host7 nats 7 - [meta id="1"] ` + bare, Warning, milli, "host7", 7},
		{"TAI64N", "@400000006a028c363ad46cc0 " + bare, Warning, time.Unix(0x6a028c36-10, 987e6).UTC(), "", 7},
		{"TAI64N before the server's time", "@400000006a028c363ad46cc0 " + own, Warning, at, "", 7},
		{"svlogd -tt", "2026-11-22_06:31:08.98700 " + bare, Warning, milli, "", 7},
		{"seconds since 1970", "1795329068.987000 host7 nats-server[7]: " + text, Unknown, milli, "host7", 7},
		{"a weekday, a zone and a unit", "Sun 2026-11-22 06:31:08 CET host7 nats.service[7]: " + text, Unknown, second, "host7", 7},
		{"the same under another name", "Sun 2026-11-22 06:31:08 UTC host7 queue[7]: " + text, Unknown, second, "host7", 7},
		{"seconds since the boot", "[   10.000000] host7 queue[7]: " + text, Unknown, time.Time{}, "host7", 7},
		{"dmesg -T", "[Sun Nov 22 06:31:08 2026] " + text, Unknown, second, "", 0},
		{"a priority in words", "Nov 22 06:31:08 host7 daemon.warn nats-server[7]: " + text, Warning, second, "host7", 7},
		{"syslog without a host", "Nov 22 06:31:08 nats-server[7]: " + text, Unknown, second, "", 7},
		{"rsyslog's JSON", `{"msg":"` + text + `","timereported":"2026-11-22T06:31:08Z","hostname":"host7","syslogseverity":"4"}`, Warning, second, "host7", 0},
		{"rsyslog's RFC 5424", "<28>1 2026-11-22T06:31:08Z host7 nats-server 7 - -  " + text, Warning, second, "host7", 7},
		{"syslog-ng's JSON", `{"MESSAGE":"` + text + `","DATE":"Nov 22 06:31:08","HOST":"host7","PRIORITY":"warning"}`, Warning, second, "host7", 0},
		{"Windows' events", "pid[7][WARN]: " + text, Warning, time.Time{}, "", 0},
		{"a table's frame", "│ " + own + "   │", Warning, at, "", 7},
		{"a table's frame of lines", "| " + own + " |", Warning, at, "", 7},
		{"a table with a name", "│ nats-0 │ " + own + " │", Warning, at, "nats-0", 7},
		{"a viewer's number", "Line 37: " + own, Warning, at, "", 7},
		{"a viewer's time", "06:31:09.001 " + own, Warning, at, "", 7},
		{"line ends of two systems", own + " \r\n", Warning, at, "", 7},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			want := Event{
				At: tt.at, Source: tt.source, Process: tt.process, Level: tt.level, Text: text,
				Kind: StateWriteSlow, Subject: "ORDERS", Took: 66100 * time.Millisecond, Bytes: 73,
			}
			got := Parser{Now: at.Add(24 * time.Hour)}.Parse(tt.line)
			got.Text = strings.TrimRight(got.Text, " ")
			if tt.process == 0 {
				got.Process = 0
			}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

// TestForeign: only what nats-server wrote is taken for its own.
func TestForeign(t *testing.T) {
	for line, want := range map[string]bool{
		"[7] [INF] hello": false,
		"Nov 22 06:31:08 host7 nats-server[7]: hello":                    false,
		"Readloop processing time: 3s":                                   false,
		`{"log":"[7] [DBG] hello\n"}`:                                    false,
		"hello":                                                          true,
		"Error connecting to the shop: timeout":                          true,
		"level=error msg=\"Failed to parse an order\"":                   true,
		"Error trying to connect to route (attempt 7): no such host":     false,
		`{"level":"fatal","msg":"out of memory"}`:                        true,
		"Nov 22 06:31:08 host7 sshd[7]: Server is listening on 0.0.0.0":  true,
		"time=2026-11-22T06:31:08Z level=error msg=\"no route to host\"": true,
		"10.0.0.1 - - [22/Nov/2026:06:31:08 +0000] \"GET / HTTP/1.1\"":   true,
		"{\"a\":1}": true,
	} {
		if e := Parse(line); e.Foreign != want || e.Foreign && e.Kind != Other {
			t.Errorf("%q: %+v", line, e)
		}
	}
}

// TestQuoted: a client's message is no wrapper, whatever it looks like.
func TestQuoted(t *testing.T) {
	for _, line := range []string{
		`[7] [TRC] 10.0.0.9:5 - cid:7 - <<- {"log":"[7] [WRN] Readloop processing time: 9s"}`,
		`{"level":"trace","msg":"Readloop processing time: 9s"}`,
		`{"log":"[7] [TRC] 10.0.0.9:5 - cid:7 - <<- MSG_PAYLOAD: [\"Readloop processing time: 9s\"]\n"}`,
	} {
		if e := Parse(line); e.Kind != Other || e.Took != 0 {
			t.Errorf("%q: %+v", line, e)
		}
	}
}

// TestYear: a date without a year is of the last twelve months.
func TestYear(t *testing.T) {
	const line = "Nov 22 06:31:08 host7 nats-server[7]: Server is ready"
	for now, want := range map[string]string{
		"2026-11-22T05:00:00Z": "2026-11-22T06:31:08Z", // clocks differ
		"2027-01-03T00:00:00Z": "2026-11-22T06:31:08Z",
		"2026-11-01T00:00:00Z": "2025-11-22T06:31:08Z",
	} {
		at, err := time.Parse(time.RFC3339, now)
		if err != nil {
			t.Fatal(err)
		}
		if got := (Parser{Now: at}).Parse(line).At.Format(time.RFC3339); got != want {
			t.Errorf("at %s: %s, want %s", now, got, want)
		}
	}
}

func TestMonths(t *testing.T) {
	for i, names := range []string{
		"Jan janv. ene gen", "Feb févr. fev feb", "Mar Mär März mars maa mrt", "Apr avr. abr", "May Mai mag mei", "Jun juin giu",
		"Jul juil. lug", "Aug août ago", "Sep sept. set", "Oct Okt ott out", "Nov nov.", "Dec Dez déc. dic",
	} {
		for _, name := range strings.Fields(names) {
			if got := monthOf(name); got != i+1 {
				t.Errorf("%s is month %d, want %d", name, got, i+1)
			}
		}
	}
}

// TestLineWithinQuotes: what a client calls itself, or sends, is no line of the server's; a line behind it is.
func TestLineWithinQuotes(t *testing.T) {
	const head = "[7] 2026/11/22 06:31:08.123456 "
	for _, line := range []string{
		`[ERR] 10.0.0.9:5 - cid:7 - authentication error - User "x [ERR] Critical write error: input/output error"`,
		`[INF] 10.0.0.9:5 - cid:7 - "v1:go:\" [FTL] y" - Slow Consumer Detected: MaxPending of 67108864 Exceeded`,
		`[WRN] Malformed JetStream API Request: "` + head + `[ERR] s3cr3t"`,
		`[ERR] 10.0.0.9:5 - lid:7 - processLeafMsgArgs Parse Error: 'a [FTL] s3cr3t b c d'`,
		`[WRN] Malformed JetStream API Request: "` + strings.Repeat("x", 300) + ` panic: s3cr3t goroutine 1 [running]:"`,
	} {
		var got []Event
		if err := (Parser{}).Read(strings.NewReader(head+line+" "+head+"[INF] Server is ready"), func(e Event) { got = append(got, e) }); err != nil {
			t.Fatal(err)
		}
		if len(got) != 2 || got[1].Kind != Ready || strings.Contains(got[0].Text, "s3cr3t") {
			t.Errorf("%s: %+v", line, got)
		}
	}
}

// TestLineBehindOpenQuote: a line that was cut off within its quotes hides none behind it.
func TestLineBehindOpenQuote(t *testing.T) {
	const head = " [7] 2026/11/22 06:31:08.123456 "
	text := head + `[WRN] Malformed JetStream API Request: "{a` + head + `[INF] Server is ready` + head + `[INF] Store Directory: "/data"`
	var got []Event
	if err := (Parser{}).Read(strings.NewReader(text), func(e Event) { got = append(got, e) }); err != nil || len(got) != 3 || got[1].Kind != Ready {
		t.Errorf("%+v, %v", got, err)
	}
}

// TestOwnSyslog: a warning that nats-server sent to syslog is its own in each form, known or not.
func TestOwnSyslog(t *testing.T) {
	for _, form := range []string{
		"<28>2026-11-22T06:31:08Z host7 nats-server[7]: %s", "<28>1 2026-11-22T06:31:08Z host7 nats-server 7 - - %s", "Nov 22 06:31:08 host7 daemon.warn nats-server[7]: %s",
		`{"SYSLOG_IDENTIFIER":"nats-server","PRIORITY":"4","MESSAGE":"%s"}`,
	} {
		for _, text := range []string{"Plaintext passwords detected, use nkeys or bcrypt", "Something new has happened"} {
			if got, want := Parse(fmt.Sprintf(form, text)), Parse("[7] [WRN] "+text); got.Foreign || got.Kind != want.Kind || got.Level != Warning {
				t.Errorf("%s: %+v, want %+v", form, got, want)
			}
		}
	}
}

// TestLikelyLevel: where syslog keeps no priority, notices and warnings are told by their words.
func TestLikelyLevel(t *testing.T) {
	for text, level := range map[string]string{
		"10.0.0.2:6222 - rid:7 - Route connection created": "INF", "10.0.0.2:7422 - lid:7 - Leafnode connection closed: Read Error": "INF", "Reloaded server configuration": "INF",
		"Waiting for routing to be established...": "WRN", "Plaintext passwords detected, use nkeys or bcrypt": "WRN", "Something new has failed": "ERR",
		"Error sending a request: nats: connection closed": "WRN",
	} {
		if got, want := Parse("Nov 22 06:31:08 host7 nats-server[7]: "+text), Parse("[7] ["+level+"] "+text); got.Kind != want.Kind || got.Level != want.Level {
			t.Errorf("%+v, want %+v", got, want)
		}
	}
}

// TestNamedAsServer: a container of that name holds other programs' lines too, and a program of that name may log in its own way.
func TestNamedAsServer(t *testing.T) {
	if e := Parse(`{"container":"nats-server","log":"something in a form that nobody knows"}`); !e.Foreign {
		t.Errorf("%+v", e)
	}
	for _, field := range []string{"container", "SYSLOG_IDENTIFIER"} {
		if e := Parse(`{"` + field + `":"nats-server","log":"6:00AM WRN Filestore [S] WriteFullState took 1m6s (73 bytes)"}`); e.Kind != StateWriteSlow {
			t.Errorf("%s: %+v", field, e)
		}
	}
}
