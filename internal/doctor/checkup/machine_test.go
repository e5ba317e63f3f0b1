package checkup

import (
	"strings"
	"testing"
	"time"

	"storebench/internal/doctor/finding"
	"storebench/internal/doctor/logs"
	"storebench/internal/doctor/machine"
	"storebench/internal/doctor/store"
	"storebench/internal/nats/monitor"
	"storebench/internal/nats/storedir"
	"storebench/internal/sys/host"
	"storebench/results"
	"storebench/results/measure"
	"storebench/results/system"
)

// TestFullPool: a full thin pool comes before the hang that it causes. A full file system causes none.
func TestFullPool(t *testing.T) {
	for pool, want := range map[string]string{system.ThinPool: "thin pool", "": "no answer"} {
		for _, process := range []*host.Server{nil, {Store: &host.Store{VolumeSize: 1 << 30, Pool: pool}}} {
			seen := threeServers(3, says("", "{}"))
			seen.Servers[0].Process, seen.Missed = process, []Missed{{What: "the store /data", Why: "no answer", Hangs: true}}
			seen.Facts = machine.Examine(system.Volume{Path: "/data", Unresponsive: true, SizeBytes: 1 << 30, Pool: pool}, host.Facts{})
			for _, first := range []string{Check(seen).Page().Lines[0].Value, seen.Facts.Page().Lines[0].Value} {
				if !strings.Contains(first, want) {
					t.Errorf("pool %q: %s", pool, first)
				}
			}
		}
	}
}

// TestKernelTimes: what the kernel has logged began when it says.
func TestKernelTimes(t *testing.T) {
	seen := threeServers(3, says("", "{}"))
	at := seen.At.Add(-10 * time.Minute)
	kill := host.Message{Kind: host.OutOfMemory, First: at, Last: at, Count: 1, Text: "Out of memory: Killed process 7 (nats-server)"}
	seen.Facts = machine.Examine(system.Volume{}, host.Facts{At: seen.At, Messages: []host.Message{kill}})
	if text := strings.Join(Check(seen).Page().Lines.Text(), "\n"); !strings.Contains(text, "since     2026-11-30 23:50:00 UTC") {
		t.Error(text)
	}
	seen.Facts = machine.Examine(system.Volume{}, host.Facts{At: seen.At, Messages: []host.Message{kill}, Limits: &system.Limits{OOMKills: 1}})
	if f := Check(seen).Findings[0]; !f.Since.Equal(at) {
		t.Errorf("counted by its cgroup too: %+v", f)
	}
}

// TestPingsWithoutCPU: a machine that lacks processors explains a late ping, but not any.
func TestPingsWithoutCPU(t *testing.T) {
	for rtt, slow := range map[string]bool{"200ms": false, "800ms": true} {
		seen := threeServers(3, func(_ string, _ uint64, l *monitor.Look, _ *monitor.Stream) {
			l.Routes.Routes[0].RTT, l.Routes.Routes[1].RTT = rtt, rtt
		})
		for i := range seen.Servers {
			seen.Servers[i].Around = &measure.Context{CPU: &measure.CPU{Steal: .5}}
		}
		if found := Check(seen).Findings; (len(found) > 0) != slow || slow && (found[0].Name != "network" || found[0].Against == nil) {
			t.Errorf("%s: %+v", rtt, found)
		}
	}
}

// TestStoreUnknown: what inspect cannot tell of a store, doctor does not call clear.
func TestStoreUnknown(t *testing.T) {
	seen, f := seenOf(t, "healthy"), finding.NoMetaSnapshot.Says("this")
	f.Status = results.Inconclusive
	seen.Store = &store.Inspection{Store: &storedir.Store{}, Findings: []*finding.Finding{f}}
	if c := Check(seen); c.Verdict != results.Inconclusive {
		t.Errorf("%s: %+v", c.Verdict, c.Findings)
	}
}

// A volume whose inspection timed out may be hung, so the checkup is not clear.
func TestIncompleteVolume(t *testing.T) {
	for incomplete, want := range map[bool]results.Status{false: results.Pass, true: results.Inconclusive} {
		facts := &machine.Examination{Volume: system.Volume{Path: "/data", Incomplete: incomplete}}
		if got := Check(&Seen{Facts: facts, Logs: &logs.Diagnosis{Verdict: results.Pass}}).Status; got != want {
			t.Errorf("incomplete %v: %v, want %v", incomplete, got, want)
		}
	}
}
