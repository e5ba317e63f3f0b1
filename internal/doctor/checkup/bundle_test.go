package checkup

import (
	"bytes"
	"strings"
	"testing"

	"storebench/internal/doctor/finding"
	"storebench/internal/doctor/logs"
	"storebench/internal/doctor/servers"
	"storebench/internal/nats/serverlog"
)

func TestBundleOfTooManyServers(t *testing.T) {
	seen := &Seen{Servers: make([]servers.Watched, maxServers+1)}
	if err := seen.whole(); err == nil || !strings.Contains(err.Error(), "501 servers, where at most 500") {
		t.Error(err)
	}
}

// TestRedactedLogs: without its sentences a diagnosis of logs keeps its verdict, and has no name of a stream.
func TestRedactedLogs(t *testing.T) {
	for _, line := range []string{
		"[INF] 10.0.0.9:5 - cid:7 - Slow Consumer Detected: MaxPending of 67108864 Exceeded",
		"[WRN] Filestore [ORDERS] Stream state outdated, found extra blocks, will rebuild",
		"[ERR] Error trying to connect to route (attempt 1): dial tcp 10.0.0.1:6222: socket: too many open files",
	} {
		var lines logs.Lines
		for _, text := range []string{"[INF] Server is ready", line} {
			lines.Source("n0").Add(serverlog.Parse("[7] 2026/11/22 06:31:00.100000 " + text))
		}
		c := Check(&Seen{Logs: lines.Diagnose()})
		var bundle bytes.Buffer
		if err := WriteBundle(&bundle, c, true); err != nil || strings.Contains(bundle.String(), "ORDERS") {
			t.Fatalf("%s: %v\n%s", line, err, &bundle)
		}
		seen, err := ReadBundle(&bundle)
		if err != nil || Check(seen).Verdict != c.Verdict || Check(seen).Page().Lines[0].Name != finding.Words[c.Verdict] {
			t.Errorf("%s: %v, or no longer %s", line, err, c.Verdict)
		}
	}
	if (&Seen{Logs: &logs.Diagnosis{NotStorage: []*finding.Finding{nil}}}).whole() == nil {
		t.Error("a finding that is null is read")
	}
}
