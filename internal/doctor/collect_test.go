package doctor

import (
	"context"
	"fmt"
	"testing"

	"storebench/internal/doctor/diagnosis"
	"storebench/internal/sys/host"
	"storebench/internal/worker"
	"storebench/results"
)

// A discovered server that times out or refuses connections is not CLEAR, even with a quiet log.
func TestUnreachableDiscoveredServer(t *testing.T) {
	expired, cancel := context.WithTimeout(t.Context(), 0)
	defer cancel()
	for name, ctx := range map[string]context.Context{"timeout": expired, "refused": t.Context()} {
		c, e := &collector{Options: &Options{}}, &Evidence{Logs: &diagnosis.Analysis{Source: diagnosis.Logs, Checked: "1 log"}}
		c.selectProcess(e, host.Server{Monitor: "http://127.0.0.1:1"}, serverPaths{})
		if err := c.queryServers(ctx, e); err != nil {
			t.Fatal(err)
		}
		if r := e.Diagnose(); r.Severity < diagnosis.Inconclusive || r.Storage != diagnosis.Unknown {
			t.Errorf("%s: got %v, %s: %s", name, r.Severity, r.Storage, r.Headline)
		}
	}
}

func TestHungSource(t *testing.T) {
	for source, want := range map[diagnosis.Source]diagnosis.Answer{diagnosis.Store: diagnosis.Yes, diagnosis.Logs: diagnosis.Unknown} {
		gap := (&collector{}).gap(source, "/mnt/x", fmt.Errorf("/mnt/x: %w", worker.ErrTimeout), false)
		r := (&Evidence{Gaps: []Gap{gap}}).Diagnose()
		if r.Severity < diagnosis.Inconclusive || r.Storage != want || r.Evidence[0] != "/mnt/x: "+worker.ErrTimeout.Error()+"." {
			t.Errorf("%s: got %v, %s: %q", source, r.Severity, r.Storage, r.Evidence)
		}
	}
}

// An argument on a hung volume is reported, and counts as a volume unless it is known or named as a file.
func TestHungArgument(t *testing.T) {
	for _, tt := range []struct {
		arg  string
		kind argKind
		want diagnosis.Answer
	}{
		{"/mnt/x/.", "", diagnosis.Yes}, {"..", "", diagnosis.Yes}, {"/mnt/nats.data", "", diagnosis.Yes}, {"/mnt/nats-2.12", "", diagnosis.Yes},
		{"/mnt/x.log", volumeArg, diagnosis.Yes}, {"/mnt/nats-0", logArg, diagnosis.Unknown},
		{"/mnt/nats.log.1", "", diagnosis.Unknown}, {"/mnt/nats.conf", "", diagnosis.Unknown},
	} {
		var o Options
		o.addHung(tt.arg, tt.kind, fmt.Errorf("%s: %w", tt.arg, worker.ErrTimeout))
		r := (&Evidence{Gaps: o.hung}).Diagnose()
		examinesVolume := o.Store == tt.arg
		if r.Storage != tt.want || examinesVolume != (tt.want == diagnosis.Yes) || !o.hasSources() {
			t.Errorf("%s: got %s with the store %q: %s", tt.arg, r.Storage, o.Store, r.Headline)
		}
	}
}

func TestProbe(t *testing.T) {
	incident := func(kind results.IncidentKind) ProbeResult {
		return ProbeResult{Incidents: []results.Incident{{Kind: kind}}}
	}
	for _, tt := range []struct {
		name     string
		result   ProbeResult
		severity diagnosis.Severity
		storage  diagnosis.Answer
		kind     diagnosis.Kind
	}{
		{"healthy", ProbeResult{Count: 500, Median: 0.001, P99: 0.030, Max: 0.2}, diagnosis.Clear, diagnosis.None, ""},
		{"elevated", ProbeResult{Count: 200, Median: 0.025, P99: 0.04, Max: 0.05}, diagnosis.Warning, diagnosis.Likely, diagnosis.Slow},
		{"slow", ProbeResult{Count: 16, Median: 0.3, P99: 0.31, Max: 0.31}, diagnosis.Failing, diagnosis.Yes, diagnosis.Slow},
		{"a stall", ProbeResult{Count: 200, Median: 0.001, P99: 0.002, Max: 3}, diagnosis.Failing, diagnosis.Yes, diagnosis.Slow},
		{"hung", incident(results.Stalled), diagnosis.Failing, diagnosis.Yes, diagnosis.Slow},
		{"I/O error", incident(results.VolumeError), diagnosis.Failing, diagnosis.Yes, diagnosis.IOError},
		{"tool error", incident(results.ToolError), diagnosis.Inconclusive, diagnosis.Unknown, ""},
		{"no samples", ProbeResult{}, diagnosis.Inconclusive, diagnosis.Unknown, ""},
	} {
		for _, f := range tt.result.analyze().Findings {
			if err := f.Validate(); err != nil {
				t.Error(err)
			}
		}
		if r := (&Evidence{Probe: &tt.result}).Diagnose(); r.Severity != tt.severity || r.Storage != tt.storage || r.Kind != tt.kind {
			t.Errorf("%s: got %v, %s, %q", tt.name, r.Severity, r.Storage, r.Kind)
		}
	}
}
