package discover

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"storebench/internal/nats/monitor"
	"storebench/profiles/workload"
)

var now = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// streams returns n streams that each stored 500-byte messages at the given rate for an hour.
func streams(n, replicas, consumers int, rate float64) (all []Stream) {
	for i := range n {
		messages := uint64(rate * 3600)
		all = append(all, Stream{
			Name: fmt.Sprintf("R%d-%d", replicas, i), Replicas: replicas,
			Consumers: make([]workload.ConsumerConfig, consumers),
			Created:   now.Add(-time.Hour),
			State:     monitor.StreamState{Messages: messages, Bytes: messages * (500 + recordOverhead), First: 1, Last: messages, FirstTime: now.Add(-time.Hour)},
		})
	}
	return all
}

// TestGroup checks the load derived from a server.
func TestGroup(t *testing.T) {
	for _, test := range []struct {
		name   string
		server Server
		want   string
	}{
		{"replicated", Server{Streams: streams(4, 3, 10, 250), Groups: 45}, "rate=1000,size=500B,streams=4,consumers=40,replicas=3"},
		{"standalone server", Server{Streams: streams(4, 1, 10, 250)}, "rate=1000,size=500B,streams=4,consumers=40,replicas=1"},
		{"current rate above the average", Server{Streams: streams(4, 3, 10, 250), Groups: 45, CurrentRate: 1234.5}, "rate=1230,size=500B,streams=4,consumers=40,replicas=3"},
		{"current rate below the average", Server{Streams: streams(4, 3, 10, 250), Groups: 45, CurrentRate: 10.0}, "rate=10,size=500B,streams=4,consumers=40,replicas=3"},
		{"idle server uses the average", Server{Streams: streams(4, 3, 10, 250), Groups: 45, CurrentRate: 0.0}, "rate=1000,size=500B,streams=4,consumers=40,replicas=3"},
		{"mostly replicated writes", Server{Streams: slices.Concat(streams(2, 3, 10, 100), streams(8, 1, 0, 10)), Groups: 23}, "rate=280,size=500B,streams=10,consumers=20,replicas=3"},
		{"mostly unreplicated writes", Server{Streams: slices.Concat(streams(2, 3, 10, 10), streams(8, 1, 0, 100)), Groups: 23}, "rate=820,size=500B,streams=10,consumers=20,replicas=1"},
		{"many streams", Server{Streams: streams(500, 3, 2, 1), Groups: 1501}, "rate=500,size=500B,streams=500,consumers=1000,replicas=3"},
		{"no messages", Server{Streams: []Stream{{Replicas: 1}}}, "rate=0,size=0B,streams=1,consumers=0,replicas=1"},
	} {
		found := Found{Server: test.server, At: now}
		g := found.Group()
		got := fmt.Sprintf("rate=%v,size=%v,streams=%d,consumers=%d,replicas=%d",
			g.Rate, g.Size, g.Count, g.ConsumerCount(), g.Replicas)
		if got != test.want {
			t.Errorf("%s: Group() has %s, want %s", test.name, got, test.want)
		}
	}
}

func TestChooseBusiest(t *testing.T) {
	found := chooseBusiest([]Server{
		{Name: "n0", Streams: streams(2, 3, 1, 100)},
		{Name: "n1", Streams: slices.Concat(streams(2, 3, 1, 100), streams(1, 1, 0, 5))},
		{Name: "n2", Streams: streams(9, 1, 9, 1)},
		{Name: "without streams"},
	}, now)
	if found.Name != "n1" || found.Candidates != 3 {
		t.Errorf("chooseBusiest() = %s of %d candidates, want n1 of 3", found.Name, found.Candidates)
	}
	const want = "n1 stores 3 streams (2 with 3 replicas, 1 with 1 replica), 2 consumers, 0 Raft groups (the busiest of 3 servers)"
	if got := found.Describe()[0]; got != want {
		t.Errorf("Describe()[0] = %q, want %q", got, want)
	}
	if got := chooseBusiest([]Server{{Name: "empty"}}, now); got.Streams != nil {
		t.Errorf("chooseBusiest(no streams) = %+v, want the zero value", got)
	}
}

func TestDescribeRates(t *testing.T) {
	busy := streams(4, 3, 10, 250)
	for want, server := range map[string]Server{
		"10/s now, 1,000/s on average; using the current rate": {Streams: busy, CurrentRate: 10.0},
		"none now, 1,000/s on average; using the average rate": {Streams: busy, CurrentRate: 0.0},
		"the rate is unknown": {Streams: []Stream{{Replicas: 1}}},
	} {
		if got := (Found{Server: server, At: now}).describeRates(); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// A workload with 1 replica has no elections, so those of a server's replicated streams are named as left out.
func TestDescribeUncoveredElections(t *testing.T) {
	for replicated, want := range map[int]bool{0: false, 2: true} {
		found := Found{At: now, Server: Server{Streams: slices.Concat(streams(replicated, 3, 10, 10), streams(8, 1, 0, 100)), Groups: 1 + 11*replicated}}
		if text := strings.Join(found.Describe(), "\n"); strings.Contains(text, "to cover the elections") != want {
			t.Errorf("%d replicated streams:\n%s", replicated, text)
		}
	}
}
