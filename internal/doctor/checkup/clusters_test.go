package checkup

import (
	"slices"
	"strings"
	"testing"

	"storebench/internal/doctor/finding"
	"storebench/internal/doctor/logs"
	"storebench/internal/nats/monitor"
	"storebench/results"
)

// beside puts the servers of a second recording beside those of a first, as the cluster "west". Both
// have the same names.
func beside(t *testing.T, first, second string) *Seen {
	t.Helper()
	seen := seenOf(t, first)
	for _, w := range seenOf(t, second).Servers {
		for _, l := range []*monitor.Look{w.Before, w.After} {
			l.Server = "http://west-" + strings.TrimPrefix(l.Server, "http://")
			if l.Varz != nil {
				l.Varz.ID, l.Varz.Cluster.Name = "W"+l.Varz.ID, "west"
			}
		}
		seen.Servers = append(seen.Servers, w)
	}
	return seen
}

// TestTwoClusters: each cluster is judged by itself, though their servers have the same names: what is
// wrong in one is found, and advised, as if it were alone.
func TestTwoClusters(t *testing.T) {
	for _, c := range clusters {
		alone, found := Check(seenOf(t, c.name)), Check(beside(t, "healthy", c.name))
		if found.Status != alone.Status || len(found.Findings) != len(alone.Findings) {
			t.Errorf("%s: %s, %+v\nalone: %s, %+v", c.name, found.Status, found.Findings, alone.Status, alone.Findings)
			continue
		}
		for i, f := range found.Findings {
			if want := alone.Findings[i]; f.Cluster != "west" || f.What != want.What || !slices.Equal(f.Nodes, want.Nodes) || !slices.Equal(f.Now, want.Now) {
				t.Errorf("%s: %+v\nalone: %+v", c.name, f, want)
			}
		}
	}
}

// TestLogsOfAnotherCluster: a log confirms nothing of servers that it is not of.
func TestLogsOfAnotherCluster(t *testing.T) {
	seen := beside(t, "healthy", "cpu")
	for _, w := range seen.Servers[:3] {
		for _, l := range []*monitor.Look{w.Before, w.After} {
			l.Varz.Name = "east-" + l.Varz.Name
			for i := range l.Routes.Routes {
				l.Routes.Routes[i].Remote = "east-" + l.Routes.Routes[i].Remote
			}
		}
	}
	seen.Logs = &logs.Diagnosis{Findings: []*finding.Finding{{Name: "cpu", Status: results.Warn, Nodes: []string{"east-nats-0"}, Until: seen.At}}}
	c := Check(seen)
	if len(c.Findings) < 2 || c.Findings[0].Cluster != "west" || strings.Contains(strings.Join(c.Findings[0].For, "\n"), "the logs") {
		t.Errorf("%+v", c.Findings)
	}
}
