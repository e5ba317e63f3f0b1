package logs

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"storebench/internal/nats/serverlog"
	"storebench/internal/page"
)

// FuzzPage: no logs make a diagnosis panic or hang, and each can be written in every format. Two servers log the lines
// again and again for minutes, cut off at one column, as many findings are of what lasts.
func FuzzPage(f *testing.F) {
	const start = "[INF] Starting nats-server\n[INF]   Version:  2.12.4\n[INF] JetStream cluster recovering state\n[INF] Server is ready\n"
	for _, log := range []string{
		`[WRN] Healthcheck failed: "JetStream consumer 'A > S > c' is not current"`,
		start + "[INF] Entering lame duck mode, stop accepting new clients\n[INF] Server Exiting..",
		start + "panic: runtime error: index out of range [7]\ngoroutine 7 [running]:\ngithub.com/nats-io/nats-server/v2/server.(*raft).run(0xc0)",
		"[INF] 10.0.0.2:6222 - rid:7 - Route connection created\n[INF] 10.0.0.2:6222 - rid:7 - Router connection closed: Read Error\n" +
			"[ERR] Error trying to connect to route (attempt 1): dial tcp 10.0.0.2:6222: connect: connection refused",
		"[WRN] Filestore [S] WriteFullState took 1m6s (73 bytes)\n[WRN] 10.0.0.2:6222 - rid:7 - Readloop processing time: 2.4s\n" +
			"[WRN] RAFT [6DVFpukC - S-R3F-7vzGqwRW] 10000 append entries pending",
		"[INF] JetStream cluster no metadata leader\n[WRN] JetStream cluster stream 'A > S' has NO quorum, stalled\n[WRN] Catchup for stream 'A > S' stalled",
		"[WRN] RAFT [6DVFpukC - _meta_] Falling behind in health check, commit 9 != applied 7\n[WRN] RAFT [6DVFpukC - _meta_] Resetting WAL state",
		"[ERR] JetStream failed to store a msg on stream 'A > S': write /d/jetstream/A/streams/S/msgs/1.blk: no space left on device",
		`[ERR] 10.0.0.9:5100 - cid:7 - authentication error - User "u"`,
	} {
		for _, width := range []uint8{28, 50, 255} {
			f.Add(log, width, uint8(25))
		}
	}
	f.Add("0000/01/01 00:00:00 [WRN] Filestore [S] WriteFullState took 1m6s (73 bytes)\n9999/12/31 23:59:59 [WRN] x", uint8(255), uint8(1))
	f.Fuzz(func(t *testing.T, log string, width, seconds uint8) {
		var l Lines
		for node := range 2 {
			var all strings.Builder
			for round := range 14 - 13*node {
				for i, line := range strings.Split(log[:min(len(log), 2<<10)], "\n") {
					if line = line[:min(len(line), int(width))]; strings.HasPrefix(line, "[") {
						line = at(time.Duration(round*int(seconds))*sec+time.Duration(i)*time.Millisecond, "%s", line)
					}
					all.WriteString(line + "\n")
				}
			}
			if err := (serverlog.Parser{}).Read(strings.NewReader(all.String()), l.Source(fmt.Sprint("n", node)).Add); err != nil {
				t.Fatal(err)
			}
		}
		d := l.Diagnose()
		for _, format := range []string{"text", "markdown", "html", "json"} {
			if err := page.Write(io.Discard, format, d); err != nil {
				t.Errorf("%s: %v", format, err)
			}
		}
	})
}

// TestCrowdedInOneStep: cells that no wider step makes fewer are kept.
func TestCrowdedInOneStep(t *testing.T) {
	var l Lines
	n := l.Source("n0").nodeOf(serverlog.Event{})
	for l.cells = 0; l.cells <= maxCells; l.cells++ {
		n.cells[cellKey{epochStart, sign(fmt.Sprint(l.cells))}] = &tally{count: 1}
	}
	if l.crowded(); l.step < firstStep || len(n.cells) != maxCells+1 {
		t.Errorf("%d cells of %s", len(n.cells), l.step)
	}
}
