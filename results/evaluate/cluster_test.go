package evaluate

import (
	"slices"
	"testing"
	"time"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/cause"
	"storebench/results/measure"
)

// serverProbes are the latencies of a server during a stall, in milliseconds. 0 means no data.
type serverProbes struct{ roundTrip, memory, file, silence, lag float64 }

// stalledCluster returns a run of two rounds. The acks miss their threshold only in the second, which has
// the given probes. In the first, server c has slow storage, which must not count.
func stalledCluster(t *testing.T, client float64, servers [3]serverProbes) *results.Run {
	t.Helper()
	threshold, err := profiles.ParseThreshold("publish_ack.max < 2s")
	if err != nil {
		t.Fatal(err)
	}
	start := time.Unix(1e9, 0)
	step := results.Step{Name: "workload"}
	add := func(id, server string, millis ...float64) {
		m := measure.Measurement{Metric: id, ID: id, Unit: measure.Seconds, Labels: map[string]string{results.ServerLabel: server}}
		for i, x := range millis {
			round := measure.Round{Start: start.Add(time.Duration(i) * 10 * time.Second), Elapsed: 10, Value: new(x / 1e3)}
			if len(millis) > 1 {
				recorder := measure.NewRecorder(1, 10*time.Second)
				recorder.Shard(0).Record(time.Second, duration(x/1e3))
				round.Value, round.Distribution = nil, recorder.Distribution()
			}
			m.Rounds = append(m.Rounds, round)
		}
		if millis[len(millis)-1] > 0 {
			step.Measurements = append(step.Measurements, m)
		}
	}
	add(measure.PublishAck, "", 5, 3000)
	add(measure.ClientDelay, "", 1, client)
	names := []string{"a", "b", "c"}
	for i, s := range servers {
		add(measure.RoundTrip, names[i], 1, s.roundTrip)
		add(measure.MemoryWrite, names[i], 3, s.memory)
		add(measure.FileWrite, names[i], []float64{6, 6, 900}[i], s.file)
		add(measure.ServerSilence, names[i], s.silence)
		add(measure.FollowerLag, names[i], s.lag)
	}
	return &results.Run{
		Started: start, Cluster: &results.Cluster{Servers: names}, Steps: []results.Step{step},
		Profile: profiles.Profile{Thresholds: []profiles.Threshold{threshold}},
	}
}

func TestClusterCause(t *testing.T) {
	fast, slowDisk := serverProbes{roundTrip: 1, memory: 3, file: 6}, serverProbes{roundTrip: 2, memory: 20, file: 900}
	slowLink := serverProbes{roundTrip: 300, memory: 2500, file: 2600}
	for _, tt := range []struct {
		name        string
		client      float64
		servers     [3]serverProbes
		want        cause.Name
		wantServers []string
	}{
		{"one slow volume", 1, [3]serverProbes{fast, slowDisk, fast}, cause.Storage, []string{"b"}},
		{"all volumes slow", 1, [3]serverProbes{slowDisk, slowDisk, slowDisk}, cause.Storage, []string{"a", "b", "c"}},
		{"no memory storage", 1, [3]serverProbes{{roundTrip: 2, file: 900}, {roundTrip: 1, file: 6}, {roundTrip: 1, file: 6}}, cause.Storage, []string{"a"}},
		{"busy CPU without memory storage", 1, [3]serverProbes{{roundTrip: 40, file: 210}, fast, fast}, cause.NetworkOrCPU, []string{"a"}},
		{"slow link", 1, [3]serverProbes{fast, fast, slowLink}, cause.NetworkOrCPU, []string{"c"}},
		{"killed server", 1, [3]serverProbes{{silence: 9000}, slowLink, fast}, cause.Unavailable, []string{"a"}},
		{"late client", 500, [3]serverProbes{slowLink, slowLink, slowLink}, cause.Client, nil},
		{"busy client and slow volume", 30, [3]serverProbes{fast, slowDisk, fast}, cause.Storage, []string{"b"}},
		{"follower that loses elections", 1, [3]serverProbes{fast, {lag: 4}, fast}, cause.Storage, []string{"b"}},
		{"lagging follower that loses elections", 1, [3]serverProbes{fast, {lag: 2000}, fast}, cause.Unknown, nil},
		{"hung volume", 1, [3]serverProbes{fast, {roundTrip: 5, memory: 4000, file: 4100}, fast}, cause.Unknown, []string{"b"}},
		{"slow volume and slow link", 1, [3]serverProbes{{roundTrip: 100, memory: 400, file: 1000}, fast, fast}, cause.Unknown, []string{"a"}},
		{"fast probes", 1, [3]serverProbes{fast, fast, fast}, cause.Unknown, nil},
	} {
		t.Run(tt.name, func(t *testing.T) {
			v, wantStatus := Run(stalledCluster(t, tt.client, tt.servers)), results.Fail
			if tt.want == cause.Client {
				wantStatus = results.Inconclusive
			}
			if v.Status != wantStatus {
				t.Fatalf("verdict %v, want %v", v.Status, wantStatus)
			}
			if found := v.Problems()[0].Cause; found.Name != tt.want || !slices.Equal(found.Servers, tt.wantServers) {
				t.Errorf("got %+v, want %s on %v", found, tt.want, tt.wantServers)
			}
		})
	}
}
