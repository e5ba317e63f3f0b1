package probes

import (
	"testing"

	"storebench/results/measure"
)

// newWith returns the named probe with the given parameters set.
func newWith(name string, set map[string]string) (Probe, error) {
	p, err := New(name)
	if err != nil {
		return nil, err
	}
	return p, setAll(p, set)
}

func TestDescribeParams(t *testing.T) {
	tests := []struct {
		name       string
		parameters map[string]string
		want       string
	}{
		{"storm", map[string]string{"groups": "2000", "io-semaphore": "4096"}, "2,000 Raft groups"},
		{"open loop", map[string]string{"mode": "open", "rate": "1000", "message-size": "1KiB", "streams": "1", "concurrency": "4", "sync": "default", "cipher": "none"}, "1,000 msg/s, 1 KiB messages, 1 stream, 4 writers"},
		{"closed loop", map[string]string{"mode": "closed", "rate": "1000", "sync": "always", "cipher": "aes"}, "as fast as possible, sync always, cipher aes"},
		{"disk", map[string]string{"size": "2300B", "concurrency": "1"}, "2,300 B writes, 1 writer"},
		{"reads", map[string]string{"block-size": "2MiB", "concurrency": "64", "io-semaphore": "16"}, "2 MiB blocks, concurrency 64, I/O semaphore 16"},
		{"KV bucket", map[string]string{"keys": "20000"}, "20,000 keys"},
		{"non-numeric value", map[string]string{"size": "large", "rate": "0.5"}, "0.5 msg/s, large writes"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := describeParams(tt.parameters); got != tt.want {
				t.Errorf("describeParams() = %q, want %q", got, tt.want)
			}
		})
	}
}

func TestLoop(t *testing.T) {
	for _, tt := range []struct {
		probe string
		set   map[string]string
		want  measure.Loop
	}{
		{"block-write", map[string]string{"mode": "open"}, measure.OpenLoop},
		{"block-write", map[string]string{"mode": "closed"}, measure.ClosedLoop},
		{"workload", nil, measure.OpenLoop},
		{"fsync", nil, measure.ClosedLoop},
		{"fsync", map[string]string{"writes-per-second": "100"}, measure.ClosedLoop},
		{"failover", nil, measure.OpenLoop},
	} {
		p, err := newWith(tt.probe, tt.set)
		if err != nil {
			t.Fatal(err)
		}
		if got := TraitsOf(p).Loop; got != tt.want {
			t.Errorf("loop of %s %v = %q, want %q", tt.probe, tt.set, got, tt.want)
		}
	}
}
