package serverlog

import (
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"
)

// checkEvent verifies that the strings of an event are bounded and safe to print.
func checkEvent(t *testing.T, e Event) {
	t.Helper()
	if len(e.Text) > MaxText || len(e.Subject) > maxNameLen || len(e.Source) > maxNameLen {
		t.Errorf("text, subject and source have %d, %d and %d bytes", len(e.Text), len(e.Subject), len(e.Source))
	}
	for _, text := range []string{e.Text, e.Subject, e.Source} {
		if !utf8.ValidString(text) || strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsGraphic(r) }) {
			t.Errorf("not printable: %q", text)
		}
	}
}

func FuzzParse(f *testing.F) {
	for _, line := range []string{
		"", "\x1b[31m[WRN]\x1b[0m", "[pod/nats-0/nats] 2026-11-22T06:31:08Z stderr F [7] 2026/11/22 06:31:08 [ERR] x\xff",
		`{"log":"[7] [WRN] Server is ready\n","time":"2026-11-22T06:31:08.9Z"}`, "Nov 22 06:31:08 h nats-server[7]: Server is ready",
		`nats-0 | {"MESSAGE":[91,87,82,78,93],"PRIORITY":"4"}`, `{"stream":{"pod":"a"},"values":[["1795329068000000001","[WRN] x"],["",""]]}`,
		`ts=1 lvl=warn msg="Server is ready"`, "<28>1 2026-11-22T06:31:08Z h n 7 - [a b=\"]\"] x", "│ Line 37: 22 nov. 06:31:08 [7] Server is ready │",
		"@400000006a028c363ad46cc0 [7] [INF] x", "Sun 2026-11-22 06:31:08 CET h nats.service[7]: x", "[Sun Nov 22 06:31:08 2026] x", "2026-11-22_06:31:08.98700 x",
		"1795329068.987000 h daemon.warn nats-server[7]:  x",
		"12:43AM WRN x service=nats", "1.79e+09\twarn\tx.go:40\tServer is ready\t{}", "main.main()\n\t/a.go:3 +0x1",
		"2026-11-22T06:31:08.987654321Z stderr P [7] [WRN] Internal", "pid[7][NOTICE]: Server is ready", `{"_source":{"log":"{\"msg\":\"x\"}"}}`,
		"[7] 2026/11/22 06:31:08.123456 [WRN] " + slowWrite,
	} {
		f.Add(line)
	}
	f.Fuzz(func(t *testing.T, line string) {
		e := Parse(line)
		checkEvent(t, e)
		if e.Kind == "" || e.Level < Unknown || e.Level > Fatal {
			t.Errorf("kind %q, level %d", e.Kind, e.Level)
		}
	})
}

func FuzzRead(f *testing.F) {
	f.Add("[1] [INF] Server is ready\n\n\x00\n{\"log\":")
	f.Add("2026-11-22T06:31:08.987654321Z stderr P a\n2026-11-22T06:31:08.987654321Z stderr F b\n")
	f.Add("{\n \"log\": \"[WRN] x\"\n},\n {\n")
	f.Fuzz(func(t *testing.T, log string) {
		for _, e := range readEvents(t, strings.NewReader(log)) {
			checkEvent(t, e)
		}
	})
}
