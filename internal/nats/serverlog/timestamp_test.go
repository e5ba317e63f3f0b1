package serverlog

import (
	"strings"
	"testing"
	"time"
)

func TestParseInfersYear(t *testing.T) {
	const line = "Nov 22 06:31:08 host7 nats-server[7]: Server is ready"
	for now, want := range map[string]string{
		"2026-11-22T05:00:00Z": "2026-11-22T06:31:08Z", // clock skew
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

func TestParseMonth(t *testing.T) {
	for i, names := range []string{
		"Jan janv. ene gen", "Feb févr. fev feb", "Mar Mär März mars maa mrt", "Apr avr. abr", "May Mai mag mei", "Jun juin giu",
		"Jul juil. lug", "Aug août ago", "Sep sept. set", "Oct Okt ott out", "Nov nov.", "Dec Dez déc. dic",
	} {
		for _, name := range strings.Fields(names) {
			if got := parseMonth(name); got != i+1 {
				t.Errorf("parseMonth(%q) = %d, want %d", name, got, i+1)
			}
		}
	}
}

func TestParseLocation(t *testing.T) {
	p := Parser{Location: time.FixedZone("EET", 2*3600)}
	want := time.Date(2026, 11, 22, 4, 31, 8, 0, time.UTC)
	for _, header := range []string{"[1] 2026/11/22 06:31:08", "2026-11-22 06:31:08", "2026-11-22T04:31:08Z", "22 Nov 2026 06:31:08"} {
		if got := p.Parse(header + " [INF] hello").At; got != want {
			t.Errorf("%s: got %v, want %v", header, got, want)
		}
	}
}
