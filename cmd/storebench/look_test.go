package main

import (
	"strings"
	"testing"

	"storebench/cmd/storebench/internal/oncall/checkup"
	"storebench/cmd/storebench/internal/oncall/servers"
	"storebench/internal/monitor"
)

// TestEndsBetweenLooks: a server that is gone in the second look is told once, and not as a port that is wrong.
func TestEndsBetweenLooks(t *testing.T) {
	l := looking{seen: &checkup.Seen{}}
	l.refused(servers.Watched{Watched: monitor.Watched{
		Before: &monitor.Look{Server: "n0", Timings: []monitor.Timing{{Endpoint: "varz"}}},
		After:  &monitor.Look{Timings: []monitor.Timing{{Endpoint: "varz", Error: "refused"}, {Endpoint: "jsz", Error: "refused"}}},
	}})
	if m := l.seen.Missed; len(m) != 1 || !m[0].Named || !strings.Contains(m[0].Why, "it has ended") {
		t.Errorf("%+v", m)
	}
}
