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

// serverProbes are the latencies of a server during a stall, in milliseconds. 0 means no data. distance is
// what a write takes before the stall, beyond 3 ms.
type serverProbes struct{ roundTrip, write, fsync, silence, lag, distance float64 }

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
		add(measure.RoundTrip, names[i], 1+s.distance/2, s.roundTrip)
		add(measure.ReplicatedWrite, names[i], 3+s.distance, s.write)
		add(measure.FsyncDelay, names[i], []float64{3, 3, 900}[i], s.fsync)
		add(measure.ServerSilence, names[i], s.silence)
		add(measure.FollowerLag, names[i], s.lag)
	}
	return &results.Run{
		Started: start, Cluster: &results.Cluster{Servers: names}, Steps: []results.Step{step},
		Profile: profiles.Profile{Thresholds: []profiles.Threshold{threshold}},
	}
}

func TestClusterCause(t *testing.T) {
	fast, slowDisk := serverProbes{roundTrip: 1, write: 3, fsync: 3}, serverProbes{roundTrip: 2, write: 20, fsync: 900}
	slowLink := serverProbes{roundTrip: 300, write: 1300, fsync: 100}
	far, farSlowDisk := serverProbes{roundTrip: 62, write: 125, fsync: 3, distance: 120}, serverProbes{roundTrip: 62, write: 125, fsync: 121, distance: 120}
	for _, tt := range []struct {
		name        string
		client      float64
		servers     [3]serverProbes
		want        cause.Name
		wantServers []string
	}{
		{"one slow volume", 1, [3]serverProbes{fast, slowDisk, fast}, cause.Storage, []string{"b"}},
		{"all volumes slow", 1, [3]serverProbes{slowDisk, slowDisk, slowDisk}, cause.Storage, []string{"a", "b", "c"}},
		{"distant servers", 1, [3]serverProbes{far, far, far}, cause.NetworkOrCPU, []string{"a", "b", "c"}},
		{"distant servers and a slow volume", 1, [3]serverProbes{far, farSlowDisk, far}, cause.Storage, []string{"b"}},
		{"distant servers and a stall", 1, [3]serverProbes{far, {roundTrip: 62, write: 500, fsync: 3, distance: 120}, far}, cause.Unknown, []string{"b"}},
		{"busy CPU", 1, [3]serverProbes{{roundTrip: 40, write: 90, fsync: 30}, fast, fast}, cause.NetworkOrCPU, []string{"a"}},
		{"slow link", 1, [3]serverProbes{fast, fast, slowLink}, cause.NetworkOrCPU, []string{"c"}},
		{"killed server", 1, [3]serverProbes{{silence: 9000}, slowLink, fast}, cause.Unavailable, []string{"a"}},
		{"late client", 500, [3]serverProbes{slowLink, slowLink, slowLink}, cause.Client, nil},
		{"busy client and slow volume", 30, [3]serverProbes{fast, slowDisk, fast}, cause.Storage, []string{"b"}},
		{"follower that loses elections", 1, [3]serverProbes{fast, {lag: 4}, fast}, cause.Storage, []string{"b"}},
		{"lagging follower that loses elections", 1, [3]serverProbes{fast, {lag: 2000}, fast}, cause.Unknown, nil},
		{"hung volume", 1, [3]serverProbes{fast, {roundTrip: 5, write: 5000}, fast}, cause.Storage, []string{"b"}},
		{"slow volume and slow link", 1, [3]serverProbes{{roundTrip: 100, write: 400, fsync: 600}, fast, fast}, cause.Unknown, []string{"a"}},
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

// Consumers that a server limit holds back leave no trace in the probes.
func TestUndeliveredWithAckLimit(t *testing.T) {
	fast := serverProbes{roundTrip: 1, write: 3, fsync: 3}
	for limit, want := range map[int]cause.Name{1: cause.ServerError, 1000: cause.Unknown} {
		run := stalledCluster(t, 1, [3]serverProbes{fast, fast, fast})
		run.Cluster.MaxAckPending, run.Profile.Thresholds[0].Metric, run.Steps[0].Measurements[0].ID = limit, measure.Undelivered, measure.Undelivered
		if found := Run(run).Problems()[0].Cause; found.Name != want {
			t.Errorf("max_ack_pending %d: got %+v, want %s", limit, found, want)
		}
	}
}

// The round trip to the client's own server is fast even if its routes are congested.
func TestCongestedRoutesAreNotStorage(t *testing.T) {
	remote := serverProbes{roundTrip: 300, write: 2000, fsync: 100}
	run := stalledCluster(t, 1, [3]serverProbes{{roundTrip: 1, write: 500, fsync: 150}, remote, remote})
	if found := causeAmong(run, []string{"a"}, run.ServerRounds(measure.PublishAck, "")[1:]); found.Name != cause.NetworkOrCPU {
		t.Errorf("got %+v", found)
	}
}

// A publish that failed at once is quoted, although the probes show nothing.
func TestFailedPublishIsQuoted(t *testing.T) {
	fast := serverProbes{roundTrip: 1, write: 3, fsync: 3}
	run := stalledCluster(t, 1, [3]serverProbes{fast, fast, fast})
	acks := &run.Steps[0].Measurements[0]
	acks.Rounds[1].Distribution.Failed, acks.Warnings = 1, []string{"first error: publish: the stream has no leader"}
	if found := Run(run).Problems()[0].Cause; found.Name != cause.ServerError || !slices.Equal(found.Evidence, acks.Warnings) {
		t.Errorf("got %+v", found)
	}
}
