package workload

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"storebench/internal/busiest"
	"storebench/internal/monitor"
)

var now = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// streams are so many with replicas and consumers each, that took a rate of messages of 500 bytes for an hour.
func streams(n, replicas, consumers int, rate float64) (all []Stream) {
	for i := range n {
		taken := uint64(rate * 3600)
		all = append(all, Stream{
			Name: fmt.Sprintf("R%d-%d", replicas, i), Replicas: replicas, Consumers: consumers, Compression: "none", Limits: true, Created: now.Add(-time.Hour),
			State: monitor.StreamState{Messages: taken, Bytes: taken * (500 + overhead), First: 1, Last: taken, FirstTime: now.Add(-time.Hour), LastTime: now},
		})
	}
	return all
}

func join(all ...[]Stream) (one []Stream) {
	for _, streams := range all {
		one = append(one, streams...)
	}
	return one
}

// TestWants: a workload is expressed in the values and ranges of the workload flags.
func TestWants(t *testing.T) {
	rate := func(x float64) *float64 { return &x }
	peak := func(messages, most uint64) *Peak {
		return &Peak{Window: busiest.Window{Messages: messages, Most: most, Size: 1018.7}, Length: time.Minute}
	}
	restored := streams(1, 1, 0, 10) // its sequences go on where another stream ended
	restored[0].Limits, restored[0].State.Last = false, 1e9
	for _, test := range []struct {
		name   string
		server Server
		peak   *Peak
		want   string
	}{
		{"replicated", Server{Streams: streams(4, 3, 10, 250), Groups: 45}, nil, "rate=1000,size=500B,streams=4,consumers=40,replicas=3"},
		{"one replica, and no cluster", Server{Streams: streams(4, 1, 10, 250)}, nil, "rate=1000,size=500B,streams=4,consumers=40,replicas=1"},
		{"now it is more", Server{Streams: streams(4, 3, 10, 250), Groups: 45, Present: rate(1234.5)}, nil, "rate=1230,size=500B,streams=4,consumers=40,replicas=3"},
		{"in its busiest minute it was more", Server{Streams: streams(4, 3, 10, 250), Groups: 45, Present: rate(10)}, peak(120_000, 120_000), "rate=2000,size=1020B,streams=4,consumers=40,replicas=3"},
		{"a busiest minute that is certain is more than any mean", Server{Streams: restored}, peak(6000, 6000), "rate=100,size=1020B,streams=1,consumers=0,replicas=1"},
		{"one that is not may be less", Server{Streams: streams(4, 3, 10, 250), Groups: 45}, peak(600, 600_000), "rate=1000,size=1020B,streams=4,consumers=40,replicas=3"},
		{"most is written to streams with replicas", Server{Streams: join(streams(2, 3, 10, 100), streams(8, 1, 0, 10)), Groups: 23}, nil, "rate=280,size=500B,streams=10,consumers=20,replicas=3,groups=23"},
		{"most is written to streams without", Server{Streams: join(streams(2, 3, 10, 10), streams(8, 1, 0, 100)), Groups: 23}, nil, "rate=820,size=500B,streams=10,consumers=20,replicas=1,groups=23"},
		{"fewer Raft groups than streams", Server{Streams: join(streams(1, 3, 0, 100), streams(8, 1, 1, 1)), Groups: 2}, nil, "rate=108,size=500B,streams=9,consumers=8,replicas=3,groups=9"},
		{"more streams than a check writes to", Server{Streams: streams(500, 3, 2, 1), Groups: 1501}, nil, "rate=500,size=500B,streams=64,consumers=1000,replicas=3,groups=1501"},
		{"nothing is published", Server{Streams: []Stream{{Replicas: 1}}}, nil, "streams=1,consumers=0,replicas=1"},
	} {
		found := Found{Server: test.server, At: now, Peak: test.peak}
		var got []string
		for _, want := range found.Wants() {
			got = append(got, want.Name+"="+want.Value)
		}
		if got := strings.Join(got, ","); got != test.want {
			t.Errorf("%s:\n%s, want\n%s", test.name, got, test.want)
		}
	}
}

// TestChoose: a volume carries what the server above it stores, and so it is that of the one that writes the most.
func TestChoose(t *testing.T) {
	found := Choose([]Server{
		{Name: "n0", Streams: join(streams(2, 3, 1, 100))},
		{Name: "n1", Streams: join(streams(2, 3, 1, 100), streams(1, 1, 0, 5))},
		{Name: "n2", Streams: streams(9, 1, 9, 1)},
		{Name: "without streams"},
	}, now)
	if found.Name != "n1" || found.Of != 3 {
		t.Errorf("%s of %d", found.Name, found.Of)
	}
	const want = "n1 stores 3 streams (2 with 3 replicas, 1 with 1 replica), 2 consumers, 0 Raft groups, and writes the most of 3 servers"
	if got := found.Lines()[0]; got != want {
		t.Errorf("%s, want\n%s", got, want)
	}
	if nothing := Choose([]Server{{Name: "empty"}}, now); nothing.Streams != nil {
		t.Errorf("%+v", nothing)
	}
}

// TestCare: a search in a stream that its server has in memory does not wait, and one all over a large stream has no
// more loaded than the server can forget again.
func TestCare(t *testing.T) {
	for _, test := range []struct {
		name   string
		bytes  uint64
		reads  uint64
		atMost time.Duration
		least  time.Duration
	}{
		{"small", 80 << 20, 2000, 0, 0},
		{"large", 1 << 40, 37, 21 * time.Second, 19 * time.Second}, // 200 MB after the first 96 MB, at 10 MB a second
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			c := &care{began: began}
			s := Stream{Name: "S", State: monitor.StreamState{Messages: test.bytes / 1024, Bytes: test.bytes}}
			for i := range test.reads {
				if err := c.wait(t.Context(), s, 1+i*s.State.Messages/test.reads); err != nil {
					t.Fatal(err)
				}
			}
			if took := time.Since(began); took > test.atMost || took < test.least {
				t.Errorf("%s: %d reads took %v", test.name, test.reads, took)
			}
		})
	}
}
