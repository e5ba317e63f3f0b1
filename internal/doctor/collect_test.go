package doctor

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"storebench/internal/doctor/checkup"
	"storebench/internal/doctor/finding"
	"storebench/internal/doctor/servers"
	"storebench/internal/nats/monitor"
	"storebench/internal/sys/host"
	"storebench/internal/worker"
)

// TestEndsBetweenLooks: a server that is gone in the second look is told once, and not as a port that is wrong.
func TestEndsBetweenLooks(t *testing.T) {
	l := collector{seen: &checkup.Seen{}}
	l.refused(servers.Watched{Watched: monitor.Watched{
		Before: &monitor.Look{Server: "n0", Timings: []monitor.Timing{{Endpoint: "varz"}}},
		After:  &monitor.Look{Timings: []monitor.Timing{{Endpoint: "varz", Error: "refused"}, {Endpoint: "jsz", Error: "refused"}}},
	}})
	if m := l.seen.Missed; len(m) != 1 || !m[0].Named || !strings.Contains(m[0].Why, "it has ended") {
		t.Errorf("%+v", m)
	}
}

// TestFoundAndSilent: no network is to blame where the only server of this machine gives no answer, so its quiet log does not make it clear.
func TestFoundAndSilent(t *testing.T) {
	l := collector{Options: &Options{}, seen: &checkup.Seen{}, processes: []host.Server{{Monitor: "http://127.0.0.1:1"}}}
	late, stop := context.WithTimeout(t.Context(), 0)
	defer stop()
	if err := l.watch(late, l.local()); err != nil || len(l.seen.Servers) != 1 {
		t.Errorf("%+v, %v", l.seen, err)
	}
}

// TestFoundAndRefused: neither is it clear where its port refuses connections.
func TestFoundAndRefused(t *testing.T) {
	l := collector{Options: &Options{}, seen: &checkup.Seen{}, processes: []host.Server{{Monitor: "http://127.0.0.1:1"}}}
	if err := l.watch(t.Context(), l.local()); err != nil {
		t.Fatal(err)
	}
	if c := checkup.Check(l.seen); c.Findings[0].Name != finding.NotLookedAt.Name {
		t.Errorf("%v: %+v", c.Verdict, c.Findings)
	}
}

// TestMiss: a path is said once.
func TestMiss(t *testing.T) {
	for what, want := range map[string]string{"the store /mnt/x": "no answer", "a log": "/mnt/x: no answer"} {
		l := collector{seen: &checkup.Seen{}}
		l.miss(what, fmt.Errorf("/mnt/x: %w", worker.ErrTimeout), true)
		if m := l.seen.Missed[0]; m.Why != want || !m.Hangs {
			t.Errorf("%+v", m)
		}
	}
}
