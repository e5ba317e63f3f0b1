package workload

import (
	"math"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"storebench/internal/text/units"
)

// clusterGroup returns streams of 1 KiB messages that are kept for a day.
func clusterGroup(name string, count, replicas int, rate float64) StreamGroup {
	return StreamGroup{
		Name: name, Count: count, Replicas: replicas, Rate: rate, Size: 1 << 10,
		Config: StreamConfig{MaxAge: units.Duration(24 * time.Hour)},
	}
}

func countOf(w Workload, name string) int {
	return Sum(w, func(g StreamGroup) int {
		if g.Name != name {
			return 0
		}
		return g.Count
	})
}

func TestOneServerNeedsNoPlacement(t *testing.T) {
	for _, servers := range []int{0, 1} {
		w := Workload{Servers: servers, Streams: []StreamGroup{clusterGroup("", 4, 1, 100)}}
		if diff := cmp.Diff(w, w.At(Scenario{})); diff != "" {
			t.Errorf("%d servers (-want +got):\n%s", servers, diff)
		}
	}
}

func TestEveryServerHoldsAllStreamsWithAsManyReplicas(t *testing.T) {
	g := clusterGroup("", 4, 3, 1000)
	g.GetRate = 60
	g.Consumers = []ConsumerGroup{{Count: 43}}
	w := Workload{Servers: 3, Streams: []StreamGroup{g}}
	for _, state := range []ClusterState{OneDown, OneRemoved, Rebalanced} {
		for _, server := range w.At(Scenario{State: state}).EachServer() {
			if diff := cmp.Diff([]StreamGroup{g}, server.Streams); diff != "" {
				t.Errorf("state %d (-want +got):\n%s", state, diff)
			}
		}
	}
	if got := w.At(Scenario{State: AllUp}).Streams[0].ServerGetRate(); got != 20 {
		t.Errorf("with all up, a server answers %v gets/s, want a third of 60", got)
	}
	if got := w.At(Scenario{}).StreamsWithoutQuorum(); got != 0 {
		t.Errorf("%d streams are unavailable, want none", got)
	}
}

func TestAllServersCountEveryReplica(t *testing.T) {
	replicated := clusterGroup("r3", 10, 3, 1000)
	replicated.GetRate = 60
	w := Workload{Servers: 5, Streams: []StreamGroup{replicated, clusterGroup("r1", 4, 1, 500)}}
	all := w.At(Scenario{Rate: 2}).Whole().allServers()
	gets := Sum(all, StreamGroup.ServerGetRate)
	if all.StreamCount() != 34 || all.Rate() != 7000 || gets != 120 {
		t.Errorf("%d replicas store %v msg/s and answer %v gets/s, want 34, 7,000 and 120", all.StreamCount(), all.Rate(), gets)
	}
}

func TestAtKeepsTheServerSettingsOfTheBusiestServer(t *testing.T) {
	busiest := Workload{Servers: 5, Streams: []StreamGroup{clusterGroup("", 20, 3, 100)}}.At(Scenario{})
	busiest.Server.SyncInterval = SyncAlways
	if got := busiest.At(Growth(2)); !got.Server.SyncAlways() || got.Rate() != 120 {
		t.Errorf("%v msg/s with %+v, want 120 with sync always", got.Rate(), got.Server)
	}
}

func TestLargeStreamsCanMeet(t *testing.T) {
	w := Workload{Servers: 5, Streams: []StreamGroup{clusterGroup("large", 3, 3, 9000), clusterGroup("small", 30, 3, 30)}}
	if got := countOf(w.At(Scenario{}), "large"); got != 3 {
		t.Errorf("the busiest server has %d of the large streams, want all 3", got)
	}
}

func TestAStreamIsNotSplit(t *testing.T) {
	w := Workload{Servers: 5, Streams: []StreamGroup{clusterGroup("", 1, 1, 5000)}}
	if got := w.At(Scenario{}).Rate(); got != 5000 {
		t.Errorf("the busiest server gets %v msg/s, want 5,000", got)
	}
}

func TestBusiestHasTheStreamWithTheMostFsyncs(t *testing.T) {
	chatty := clusterGroup("chatty", 1, 1, 300)
	chatty.Size = 16
	bulky := clusterGroup("bulky", 50, 1, 5000)
	bulky.Size = 1 << 20
	w := Workload{Servers: 10, Server: Server{SyncInterval: SyncAlways}, Streams: []StreamGroup{bulky, chatty}}
	if got, want := w.At(Scenario{}).SerialFsyncs(), w.SerialFsyncs(); got != want {
		t.Errorf("the busiest server needs %v serial fsyncs/s, want %v", got, want)
	}
}

func TestAConsumerIsNotDivided(t *testing.T) {
	for _, c := range []struct{ consumers, want int }{{1, 1}, {2, 2}, {6, 3}, {12, 3}, {14, 5}} {
		g := clusterGroup("", 12, 3, 120)
		g.Consumers = []ConsumerGroup{{Count: c.consumers, ReplayRate: 1000 * float64(c.consumers)}}
		got := Workload{Servers: 12, Streams: []StreamGroup{g}}.At(Scenario{}).Streams[0].Consumers[0]
		if got.Count != c.want || got.ReplayRate != 1000*float64(c.want) {
			t.Errorf("3 of 12 streams have %+v of %d consumers, want %d with 1,000 msg/s each", got, c.consumers, c.want)
		}
	}
}

func TestBusiestKeepsWhatConcernsTheWholeCluster(t *testing.T) {
	mirror := clusterGroup("mirror", 1, 1, 0)
	mirror.Config = StreamConfig{MaxBytes: 1 << 30}
	mirror.NotCovered = []string{"stream mirror"}
	limited := clusterGroup("limited", 50, 1, 50)
	limited.Config = StreamConfig{MaxBytes: 1 << 30}
	w := Workload{Servers: 10, Streams: []StreamGroup{limited, mirror}, Accounts: []Account{{MaxFile: 20 << 30}}}
	w.Server.MaxFileStore = 20 << 30
	busiest := w.At(Scenario{})
	if got := busiest.NotCovered(); !slices.Equal(got, mirror.NotCovered) {
		t.Errorf("NotCovered = %q", got)
	}
	outgrown := busiest.OutgrownLimits()
	if len(outgrown) != 1 || outgrown[0].Account == nil || outgrown[0].Required() != 51<<30 {
		t.Errorf("outgrown limits = %+v, want only the account's, by all 51 GiB", outgrown)
	}
	if got := busiest.At(Scenario{Rate: 2}).Whole().Rate(); got != 100 {
		t.Errorf("the cluster of a server with twice the load has %v msg/s, want 100", got)
	}
}

func TestPartOfABucketHasItsShareOfTheKeys(t *testing.T) {
	for _, g := range []StreamGroup{{}, {Keys: 50_000}, {Stored: 1 << 30}} {
		g.Count, g.Rate, g.Size, g.Replicas = 10, 100, 1<<10, 3
		g.Config.MaxMsgsPerSubject = 1
		whole, _ := g.FullSize()
		part, _ := new(g.part(2)).FullSize()
		if math.Abs(float64(part)/float64(whole)-0.2) > 0.001 {
			t.Errorf("2 of the 10 buckets of %+v hold %s of %s", g, part, whole)
		}
	}
}

func TestValidateCluster(t *testing.T) {
	for servers, g := range map[int]StreamGroup{
		2: clusterGroup("", 4, 3, 1), 5: clusterGroup("", MaxClusterStreams+1, 3, 1), MaxServers + 1: clusterGroup("", 4, 3, 1),
	} {
		errs := Workload{Servers: servers, Streams: []StreamGroup{g}}.Validate()
		if len(errs) != 1 || errs[0].Field != "servers" {
			t.Errorf("%d servers for %d streams: %v", servers, g.Count, errs)
		}
	}
}

func TestGrown(t *testing.T) {
	day := units.Duration(24 * time.Hour)
	for name, c := range map[string]struct {
		rate   float64
		config StreamConfig
		want   units.Size
	}{
		"no limits":       {100, StreamConfig{}, 30 * gib},
		"max_age":         {100, StreamConfig{MaxAge: day}, 30 * gib},
		"up to max_bytes": {100, StreamConfig{MaxBytes: 15 * gib}, 15 * gib},
		"above max_bytes": {100, StreamConfig{MaxBytes: 9 * gib}, 10 * gib},
		"idle":            {0, StreamConfig{}, 10 * gib},
	} {
		w := Workload{Streams: []StreamGroup{{Count: 1, Rate: c.rate, Size: 1 << 10, Stored: 10 * gib, Config: c.config}}}
		if got := w.At(Growth(3)); got.Stored() != c.want || got.Rate() != 3*c.rate {
			t.Errorf("%s: %s at %v msg/s, want %s", name, got.Stored(), got.Rate(), c.want)
		}
	}
}
