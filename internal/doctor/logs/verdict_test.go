package logs

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// TestFirstWord: it is that of the worst finding, and what has healed, or was asked for, does not fail.
func TestFirstWord(t *testing.T) {
	every := func(n int, apart time.Duration, lines func(time.Duration) []string) (all []string) {
		for i := range n {
			all = append(all, lines(time.Duration(i+1)*apart)...)
		}
		return all
	}
	line := func(text string) func(time.Duration) []string {
		return func(after time.Duration) []string { return []string{at(after, "%s", text)} }
	}
	pool := func(after time.Duration, peer, what string) (lines []string) {
		for i := range 3 {
			lines = append(lines, at(after+time.Duration(i)*time.Millisecond, "[INF] %s:6222 - rid:%d - %s", peer, i, what))
		}
		return lines
	}
	const lost, back = "Router connection closed: Read Error", "Route connection created"
	start := func(after time.Duration) []string {
		return append(banner(after, "n0", "2.15.3"), pool(after+sec, "10.0.0.2", back)...)
	}
	restart := func(after time.Duration) []string {
		return append([]string{at(after-sec, "[INF] Initiating Shutdown...")}, start(after)...)
	}
	cut := func(after time.Duration) []string {
		return append(pool(after, "10.0.0.2", lost), pool(after+8*sec, "10.0.0.2", back)...)
	}
	up, storm, cuts := start(0), every(4, time.Minute, start), every(3, 2*time.Minute, cut)
	noLeader := line(`[WRN] Healthcheck failed: "JetStream has not established contact with a meta leader"`)
	for _, tt := range []struct {
		name       string
		log        [][]string
		word, says string
	}{
		{"routes that come back", [][]string{up, cuts}, "WARNING", "connected again"},
		{"and cost a quorum", [][]string{up, cuts, {at(125*sec, "[WRN] JetStream cluster stream 'A > S' has NO quorum, stalled")}}, "FAILING", "no quorum"},
		{"one pool of routes", [][]string{up, pool(time.Minute, "10.0.0.2", lost)}, "WARNING", "routes"},
		{"two", [][]string{up, pool(time.Minute, "10.0.0.2", lost), pool(time.Minute, "10.0.0.3", lost)}, "FAILING", "routes"},
		{"restarts that were asked for", [][]string{up, every(4, time.Minute, restart)}, "WARNING", "asked to stop"},
		{"a kill long after a reload", [][]string{up, {at(time.Minute, `[INF] Trapped "hangup" signal`)}, start(time.Hour)}, "WARNING", "without having logged a stop"},
		{"or after a new log file", [][]string{up, {at(time.Minute, `[INF] Trapped "user defined signal 1" signal`)}, start(time.Hour)}, "WARNING", "without having logged a stop"},
		{"others behind a warning", [][]string{storm, every(4, 50*sec, line("[WRN] 10.0.0.9:5 - cid:7 - Readloop processing time: 3.2s"))}, "FAILING", "again and again"},
		{"and hours before one", [][]string{storm, {at(3*time.Hour, "[WRN] RAFT [a - S-R3F-abcdefgh] Resetting WAL state")}}, "FAILING", "again and again"},
		{"no descriptors", [][]string{up, {at(time.Minute, "[ERR] Error trying to connect to route (attempt 1): dial tcp 10.0.0.1:6222: socket: too many open files")}}, "FAILING", "descriptors"},
		{"no meta leader since the start", [][]string{up, every(60, 10*sec, noLeader)}, "FAILING", "meta leader"},
		{"one at last", [][]string{up, every(60, 10*sec, noLeader), {at(601*sec, "[INF] Self is new JetStream cluster metadata leader")}}, "WARNING", "has one now"},
		{"failed logins in a rotated log", [][]string{every(8, 5*time.Minute, line("[ERR] 10.0.0.9:5 - cid:7 - authentication error"))}, "CLEAR", "no trouble with storage"},
		{"those of a route", [][]string{every(8, 5*time.Minute, line("[ERR] 10.0.0.9:5 - rid:7 - authentication error"))}, "WARNING", "route"},
	} {
		first := diagnose(t, map[string][]string{"n0": slices.Concat(tt.log...)}).Page().Lines[0]
		if first.Name != tt.word || !strings.Contains(first.Value, tt.says) {
			t.Errorf("%s: %s %s; want %s …%s…", tt.name, first.Name, first.Value, tt.word, tt.says)
		}
	}
}
