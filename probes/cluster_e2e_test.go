//go:build e2e && linux

package probes

import (
	"context"
	"maps"
	"testing"
	"time"

	"storebench/internal/nats/natscluster"
	"storebench/results/measure"
)

// Every kind of workload is accepted by real servers, delivers messages, and removes them if it
// should.
func TestClusterWorkloads(t *testing.T) {
	tests := map[string]struct {
		set     map[string]string
		removes bool
	}{
		"default": {},
		"R1":      {set: map[string]string{"replicas": "1", "cipher": "aes", "compression": "s2"}},
		"KV with watchers": {removes: true, set: map[string]string{
			"keys": "20", "stream-max-msgs-per-subject": "1", "fanout": "2",
			"consumer-ack-policy": "none", "consumer-storage": "memory", "consumer-replicas": "1",
		}},
		"work queue":      {removes: true, set: map[string]string{"stream-retention": "workqueue"}},
		"interest":        {removes: true, set: map[string]string{"stream-retention": "interest", "consumer-ack-policy": "all"}},
		"async R1":        {set: map[string]string{"replicas": "1", "stream-persist-mode": "async"}},
		"erase":           {removes: true, set: map[string]string{"erase-rate": "20"}},
		"atomic batch R1": {removes: true, set: map[string]string{"atomic-batch": "5", "replicas": "1", "erase-rate": "20"}},
		"atomic batch R3": {set: map[string]string{"atomic-batch": "5"}},
		"sync always":     {set: map[string]string{"sync": "always", "message-size": "16"}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			set := map[string]string{"rate": "100", "streams": "2", "consumers": "4", "startup-timeout": "90s"}
			maps.Copy(set, test.set)
			p := clusterWith(t, set)
			env := &Env{Dir: t.TempDir(), Duration: 2 * time.Second, Raft: RaftEnv{Memory: t.TempDir()}}
			var state natscluster.StreamState
			measured, err := p.withCluster(t.Context(), env, func(ctx context.Context, rc *raftCluster) ([]measure.Measurement, error) {
				measured, err := p.measure(ctx, rc)
				if err == nil {
					state, err = rc.cluster.Node(target).Stream(ctx, rc.names[0])
				}
				return measured, err
			})
			if err != nil {
				t.Fatal(err)
			}
			rounds := map[string]measure.Round{}
			for _, m := range measured {
				rounds[m.Metric] = m.Rounds[0]
			}
			for _, m := range p.Info().Metrics {
				if _, ok := rounds[m.Name]; ok == m.Absent {
					t.Fatalf("%s: measured %v, declared absent %v; warnings %q", m.Name, ok, m.Absent, measured[0].Warnings)
				}
			}
			if failed := *rounds["failed"].Value; failed > 0 {
				t.Errorf("%v publishes failed: %q", failed, measured[0].Warnings)
			}
			if *rounds["delivered"].Value == 0 {
				t.Error("no message was delivered")
			}
			if p.syncAlways() && *rounds["max_rate"].Value == 0 {
				t.Error("max_rate is 0")
			}
			const published = 100 // per stream, in the open loop
			if removed := state.Messages < state.Last; state.Last < published || removed != test.removes {
				t.Errorf("the stream on the volume holds %d of %d messages; want at least %d published, and removals: %v", state.Messages, state.Last, published, test.removes)
			}
		})
	}
}
