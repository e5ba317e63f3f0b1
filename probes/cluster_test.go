package probes

import (
	"testing"
	"time"

	"storebench/internal/nats/natscluster"
)

// clusterWith returns the cluster probe with the given parameters.
func clusterWith(t *testing.T, parameters map[string]string) *Cluster {
	t.Helper()
	p, err := newWith("cluster", parameters)
	if err != nil {
		t.Fatal(err)
	}
	return p.(*Cluster)
}

func TestClusterFit(t *testing.T) {
	type size struct {
		rate, eraseRate          float64
		streams, consumers, keys int
	}
	tests := []struct {
		name     string
		set      map[string]string
		limits   Limits
		want     size
		wantNote bool
	}{
		{"unknown limits", nil, Limits{}, size{500, 0, 4, 8, 0}, false},
		{"many CPUs", nil, Limits{CPUs: 16}, size{1000, 0, 4, 43, 0}, false},
		{"CPU quota", nil, Limits{CPUs: 0.5}, size{125, 0, 2, 2, 0}, false},
		{"large messages", map[string]string{"message-size": "1MiB"}, Limits{}, size{2, 0, 4, 8, 0}, false},
		{"fan-out", map[string]string{"streams": "2", "fanout": "20"}, Limits{}, size{200, 0, 2, 8, 0}, false},
		{"keys and deletes", map[string]string{"keys": "1000000", "erase-rate": "100"}, Limits{}, size{500, 50, 4, 8, 500}, false},
		{"many streams", map[string]string{"streams": "1000"}, Limits{CPUs: 16}, size{1000, 0, 8, 43, 0}, false},
		{"sync always keeps the rate per stream", map[string]string{"streams": "320", "sync": "always"}, Limits{}, size{100, 0, 32, 32, 0}, true},
		{"little space", nil, Limits{Volume: 100 << 20}, size{500, 0, 2, 8, 0}, false},
		{"little memory", nil, Limits{Memory: 400 << 20, ServersInMemory: 2}, size{500, 0, 2, 8, 0}, false},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			p := clusterWith(t, test.set)
			note := Fit(p, test.limits)
			if got := (size{p.Rate, p.EraseRate, p.Streams, p.Consumers, p.Keys}); got != test.want {
				t.Errorf("got %+v, want %+v", got, test.want)
			}
			if noted := note != ""; noted != test.wantNote {
				t.Errorf("note %q, want one: %v", note, test.wantNote)
			}
		})
	}
}

func TestClusterDropsUnsupportedSettings(t *testing.T) {
	for version, supported := range map[string]bool{"": true, "2.12.0": true, "2.11.9": false} {
		spec := clusterWith(t, map[string]string{"stream-persist-mode": "async", "atomic-batch": "10"}).spec()
		warnings := spec.dropUnsupported(version)
		kept := spec.PersistMode == "async" && spec.AtomicBatch == 10 && len(warnings) == 0
		dropped := spec.PersistMode == "default" && spec.AtomicBatch == 0 && len(warnings) == 2
		if kept != supported || dropped == supported {
			t.Errorf("version %q: persist mode %s, batch %d, warnings %q", version, spec.PersistMode, spec.AtomicBatch, warnings)
		}
	}
}

// A server that stops responding falls further behind as the others commit.
func TestLagTracker(t *testing.T) {
	var tracker lagTracker
	check := func(when string, lag, pending uint64) {
		t.Helper()
		if tracker.lag != lag || tracker.pending != pending {
			t.Errorf("%s: lag %d and pending %d, want %d and %d", when, tracker.lag, tracker.pending, lag, pending)
		}
	}
	tracker.update(map[string]natscluster.Group{"a": {PIndex: 103, Applied: 100, Proposals: 2}, "b": {PIndex: 7, Applied: 8}})
	tracker.sample(map[string]natscluster.Group{"a": {Committed: 99}}, 1)
	check("after a response", 5, 3)
	tracker.sample(map[string]natscluster.Group{"a": {Committed: 400}}, 0)
	check("blocked follower", 300, 3)
	tracker.sample(nil, 900)
	check("blocked leader", 900, 3)
}

func TestCommandTimesCensorUnfinished(t *testing.T) {
	d := commandTimes{
		{end: time.Millisecond, latency: time.Millisecond},
		{end: 6 * time.Second, latency: 5 * time.Second, unfinished: true},
	}.distribution(time.Second)
	if d.Count() != 1 || d.Unfinished != 1 {
		t.Errorf("%d done and %d unfinished, want one of each", d.Count(), d.Unfinished)
	}
	if len(d.Stalls) != 1 || d.Stalls[0].Seconds != 5 {
		t.Errorf("stalls %v, want one of 5 s", d.Stalls)
	}
}
