package checkup

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"storebench/internal/doctor/finding"
	"storebench/internal/doctor/logs"
	"storebench/internal/nats/monitor"
	"storebench/internal/nats/serverlog"
	"storebench/internal/page"
	"storebench/results"
)

// TestWhyOff: where JetStream is off, the log says why, however long ago; and the steps fit the version and the servers that are left.
func TestWhyOff(t *testing.T) {
	one, all := []string{"n2"}, []string{"n0", "n1", "n2"}
	for _, test := range []struct {
		version    string
		off        []string
		logged     *finding.About
		of         []string
		first      *finding.About
		has, lacks string
	}{
		{"2.15.3", one, finding.Permission, one, finding.Permission, "fsGroup", "_meta_"},
		{"2.12.4", one, finding.Permission, one, finding.Permission, "_meta_", "--max-bytes"},
		{"2.10.29", one, finding.RemovedFromCluster, one, finding.RemovedFromCluster, "Copy its store", "--max-bytes"},
		{"2.15.3", one, finding.Permission, []string{"n1"}, finding.WentOff, "n2 may stop now", "_meta_"},
		{"", one, finding.OutOfSpace, one, finding.OutOfSpace, "_meta_", "do not wait"},
		{"2.14.0", all, finding.OutOfSpace, all, finding.OutOfSpace, "_meta_", "before you stop"},
		{"2.14.1", all, finding.OutOfSpace, all, finding.OutOfSpace, "do not wait for current replicas", "_meta_"},
	} {
		seen := threeServers(3, func(name string, _ uint64, l *monitor.Look, _ *monitor.Stream) {
			if l.Varz.Version = test.version; slices.Contains(test.off, name) {
				l.Jsz, l.Health = &monitor.Jsz{Disabled: true}, &monitor.Health{Status: "unavailable", Error: "JetStream not enabled (10076)"}
			}
		})
		logged := test.logged.On("")
		logged.Nodes, logged.Until = test.of, seen.At.Add(-time.Hour)
		seen.Logs = &logs.Diagnosis{Findings: []*finding.Finding{logged}}
		f := Check(seen).Findings[0]
		steps := strings.Join(slices.Concat(f.Now, f.After), "\n")
		if !f.Is(test.first) || f.Status != results.Fail || !strings.Contains(steps, test.has) || strings.Contains(steps, test.lacks) {
			t.Errorf("%s, %s on %s: %s, %s:\n%s", test.version, test.logged.Name, test.of, f.Status, f.Name, steps)
		}
	}
}

// TestAlone: a server without a cluster is told nothing of other servers, by its answers or by its log.
func TestAlone(t *testing.T) {
	for _, cluster := range []string{"", "C"} {
		asked := threeServers(1, func(_ string, _ uint64, l *monitor.Look, _ *monitor.Stream) {
			if l.Varz.Cluster.Name, l.Health.Error = cluster, "JetStream stream 'A > S' write error: broken"; cluster == "" {
				l.Jsz = &monitor.Jsz{}
			}
		})
		var lines logs.Lines
		source := lines.Source("n0")
		for i, line := range []string{
			"[INF] Starting nats-server", `[INF]   Store Directory: "/data/jetstream"`, page.If(cluster != "", "[INF] Cluster name is C"), "[INF] Server is ready",
			"[ERR] JetStream failed to store a msg on stream 'A > S': write /data/jetstream/A/streams/S/msgs/1.blk: broken",
		} {
			source.Add(serverlog.Parse(fmt.Sprintf("[7] 2026/12/01 00:00:0%d.000000 %s", i, line)))
		}
		for _, f := range []*finding.Finding{Check(asked).Findings[0], lines.Diagnose().Findings[0]} {
			if steps := strings.Join(f.Now, "\n"); !f.Is(finding.WriteFailed) || strings.Contains(steps, "other servers") != (cluster != "") {
				t.Errorf("cluster %q, %s:\n%s", cluster, f.Name, steps)
			}
		}
	}
}

// TestGoneBesideCore: a server without JetStream does not stand in for a member that is gone.
func TestGoneBesideCore(t *testing.T) {
	c := Check(threeServers(3, func(server string, _ uint64, l *monitor.Look, _ *monitor.Stream) {
		switch l.Jsz.Accounts = nil; server {
		case "n0":
			l.Jsz.Meta.Replicas = []monitor.Replica{{Name: "n1", Current: true}, {Name: "n3", Active: time.Minute}}
		case "n2":
			l.Jsz = &monitor.Jsz{Now: l.At, Disabled: true}
		}
	}))
	if len(c.Findings) != 1 || !c.Findings[0].Is(finding.ServerGone) {
		t.Errorf("%s: %+v", c.Verdict, c.Findings)
	}
}
