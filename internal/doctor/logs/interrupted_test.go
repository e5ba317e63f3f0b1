package logs

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"storebench/internal/doctor/diagnosis"
)

func findingIDs(r *diagnosis.Report) string {
	var ids []string
	for _, f := range r.Findings {
		ids = append(ids, f.ID)
	}
	return strings.Join(ids, " ")
}

// The logs are from nats-server 2.15.3, with other paths.
func TestRecordedInterruptions(t *testing.T) {
	for _, tt := range []struct{ file, want, id, evidence string }{
		// The server was killed while it closed its clients.
		{"lame-duck-kill.log", "warning none", "lame-duck-kill", "It started again 13"},
		// On a volume of 10 MB/s, the server was killed 10 s after SIGTERM, and started with a cold page cache.
		{"shutdown-hang.log", "unknown unknown", "shutdown-unfinished", "took 31.3 s to become ready"},
		// The server got SIGTERM twice as soon as /healthz reported its catch-up.
		{"probe-restarts.log", "failing unknown", "catchup-interrupted", "stopped 2 times during a catch-up"},
	} {
		r := diagnose(t, readTestdata(t, tt.file))
		if verdict(r) != tt.want || r.Findings[0].ID != tt.id || !strings.Contains(fmt.Sprint(r.Evidence), tt.evidence) {
			t.Errorf("%s: got %s (%s), want %s (%s) and %q\n%s", tt.file, verdict(r), findingIDs(r), tt.want, tt.id, tt.evidence, render(t, r))
		}
	}
}

func TestInterruptions(t *testing.T) {
	const (
		lameDuck   = "[INF] Entering lame duck mode, stop accepting new clients"
		terminated = `[INF] Trapped "terminated" signal`
		closing    = "[INF] Initiating Shutdown..."
		exiting    = "[INF] Server Exiting.."
		catchingUp = `[WRN] Healthcheck failed: "JetStream stream '$G > A' is not current: stream catching up"`
		noReason   = `[WRN] Healthcheck failed: "JetStream stream '$G > A' is not current"`
		oomKill    = "[ 8812.110000] Out of memory: Killed process 77 (nats-server) total-vm:9123456kB\n"
	)
	slowStart := func(at, took int) string {
		return logAt(at, "[INF] Starting nats-server", restored) + logAt(at+took, "[INF] Server is ready")
	}
	// probed is a process whose health checks fail for some time after its start.
	probed := func(at, seconds int, failure string) string {
		log := start(at, recovering, elected)
		for i := 10; i <= seconds; i += 10 {
			log += logAt(at+i, failure)
		}
		return log
	}
	stoppedByProbe := func(times, seconds int, failure string) (log string) {
		for i := range times {
			at := i * (seconds + 5)
			log += probed(at, seconds, failure) + stop(at+seconds+1)
		}
		return log + start(times*(seconds+5), recovering, elected)
	}
	for _, tt := range []struct{ name, log, want, ids string }{
		{"lame duck mode that ends", start(0) + logAt(900, lameDuck) + logAt(930, closing, exiting) + start(940), "clear none", ""},
		{"lame duck mode that goes on", start(0) + logAt(900, lameDuck), "clear none", ""},
		{"killed in lame duck mode", start(0) + logAt(900, lameDuck, terminated) + start(930), "warning none", "lame-duck-kill"},
		{"the same in two rolling restarts", start(0) + logAt(900, lameDuck) + start(930) + logAt(1800, lameDuck) + start(1830), "warning none", "lame-duck-kill"},
		{"the same, and a slow restore", start(0) + logAt(900, lameDuck) + slowStart(930, 30), "unknown unknown", "slow-start lame-duck-kill"},
		{"a hang after lame duck mode", start(0) + logAt(900, lameDuck) + logAt(930, closing) + start(960), "unknown unknown", "shutdown-unfinished"},
		{"a hang before the stores close", start(0) + logAt(900, terminated) + start(930), "unknown unknown", "shutdown-unfinished"},
		{"a hang that goes on", start(0) + logAt(900, terminated, closing), "unknown unknown", "shutdown-unfinished"},
		{"a hang without timestamps", closing + "\n[INF] Starting nats-server\n[INF] Server is ready\n", "unknown unknown", "shutdown-unfinished"},
		{"a crash in a shutdown", start(0) + logAt(900, closing) + "panic: x\n" + start(930), "failing unknown", "crash"},
		{"a slow restore after a kill", start(0) + slowStart(900, 30), "failing unknown", "unclean-restart slow-start"},
		{"the same restore after a shutdown", start(0) + stop(890) + slowStart(900, 30), "clear none", ""},

		{"a catch-up that completes", probed(0, 40, catchingUp) + logAt(41, elected) + stop(900) + start(910, recovering, elected), "clear none", ""},
		{"one restart by a probe", stoppedByProbe(1, 30, catchingUp), "unknown unknown", "catchup-interrupted"},
		{"two", stoppedByProbe(2, 30, catchingUp), "failing unknown", "catchup-interrupted unhealthy"},
		{"three", stoppedByProbe(3, 30, catchingUp), "failing unknown", "catchup-interrupted unhealthy"},
		{"two after hours", stoppedByProbe(2, 7200, catchingUp), "failing unknown", "catchup-interrupted unhealthy"},
		{"two on an older server", stoppedByProbe(2, 900, noReason), "failing unknown", "catchup-interrupted unhealthy"},
		{"two for another reason", stoppedByProbe(2, 900, unhealthy), "failing unknown", "unhealthy"},
		{"out of memory in a catch-up", probed(0, 30, catchingUp) + oomKill + start(40, recovering, elected), "failing likely catchup-memory", "catchup-kills out-of-memory"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r := diagnose(t, tt.log)
			if verdict(r) != tt.want || findingIDs(r) != tt.ids {
				t.Errorf("got %s (%s), want %s (%s)\n%s", verdict(r), findingIDs(r), tt.want, tt.ids, render(t, r))
			}
		})
	}

	r := diagnose(t, probed(0, 900, catchingUp)+probed(910, 900, catchingUp)+start(1820, recovering, elected))
	if ids := strings.Fields(findingIDs(r)); !slices.Contains(ids, "catchup-interrupted") || !strings.Contains(render(t, r), "catching up") {
		t.Errorf("two kills during a catch-up gave %v\n%s", ids, render(t, r))
	}
}
