package servers

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"storebench/internal/doctor/finding"
	"storebench/internal/nats/monitor"
)

// clusterOf are servers s0, s1, … of which s0 leads the stream A > ORDERS, with a replica on
// each, and the meta group.
func clusterOf(size int) []*server {
	var all []*server
	for i := range size {
		name := fmt.Sprintf("s%d", i)
		stream := monitor.Stream{Name: "ORDERS", Cluster: &monitor.Cluster{Leader: "s0"}, State: monitor.StreamState{Last: 10_000}}
		for other := range size {
			if other != i {
				stream.Cluster.Replicas = append(stream.Cluster.Replicas, monitor.Replica{Name: fmt.Sprintf("s%d", other), Current: i == 0})
			}
		}
		j := &monitor.Jsz{Accounts: []monitor.Account{{Name: "A", Streams: []monitor.Stream{stream}}}, Meta: &monitor.Meta{Leader: "s0"}}
		if i == 0 {
			j.Meta.Replicas = append(j.Meta.Replicas, stream.Cluster.Replicas...)
		}
		all = append(all, &server{name: name, Watched: Watched{Watched: monitor.Watched{Before: &monitor.Look{}, After: &monitor.Look{Server: name, Jsz: j}}}})
	}
	return all
}

// TestStopping: whether a server may stop follows from the replicas that are current.
func TestStopping(t *testing.T) {
	replica := func(all []*server, n int) *monitor.Replica { // of the stream, as its leader sees it
		return &all[0].After.Jsz.Accounts[0].Streams[0].Cluster.Replicas[n-1]
	}
	behind := func(all []*server, n int) { *replica(all, n) = monitor.Replica{Name: replica(all, n).Name, Lag: 5_000} }
	down := func(all []*server, n int) {
		replica(all, n).Active, replica(all, n).Offline = time.Minute, true
		all[n].After.Jsz = nil
	}
	single := func(all []*server, n int, storage string) {
		one := monitor.Stream{Name: "ALONE-" + storage, Cluster: &monitor.Cluster{Leader: all[n].name}, Config: &monitor.StreamConfig{Replicas: 1, Storage: storage}}
		all[n].After.Jsz.Accounts[0].Streams = append(all[n].After.Jsz.Accounts[0].Streams, one)
	}
	for _, test := range []struct {
		name   string
		size   int
		change func([]*server)
		stop   string
		may    bool
		says   string
	}{
		{"three, healthy", 3, func([]*server) {}, "s1", true, "each of its 2 Raft groups of several replicas keeps a majority without it, and no other server may stop until it is back"},
		{"five, healthy", 5, func([]*server) {}, "s1", true, "keeps a majority without it, and could lose 1 more"},
		{"three, one behind: that one", 3, func(all []*server) { behind(all, 1) }, "s1", true, "no other server may stop"},
		{"three, one behind: another", 3, func(all []*server) { behind(all, 1) }, "s2", false, "without it 1 of its 2 Raft groups of several replicas have no majority, such as the stream A > ORDERS (3 replicas, current on s0 and s2)"},
		{"three, one behind: the leader", 3, func(all []*server) { behind(all, 1) }, "s0", false, "must keep running"},
		{"three, one down", 3, func(all []*server) { down(all, 2) }, "s1", false, "must keep running"},
		{"five, one behind", 5, func(all []*server) { behind(all, 1) }, "s2", true, "no other server may stop"},
		{"five, one behind and one down", 5, func(all []*server) { behind(all, 1); down(all, 4) }, "s2", false, "must keep running"},
		{"five, one behind and one down: that one", 5, func(all []*server) { behind(all, 1); down(all, 4) }, "s4", true, "no other server may stop"},
		{"streams of one replica", 3, func(all []*server) { single(all, 1, "file"); single(all, 1, "memory") }, "s1", true, "2 streams of 1 replica on it cannot be used meanwhile, and it forgets the messages of 1 stream in memory"},
		{"the leader does not answer", 3, func(all []*server) { all[0].After.Jsz = nil }, "s0", true, "1 Raft group of"},
		{"neither does another", 3, func(all []*server) { all[0].After.Jsz, all[1].After.Jsz = nil, nil }, "s0", false, "current on s2"},
		{"the leader does not answer, and a copy is older", 3, func(all []*server) {
			all[0].After.Jsz = nil
			all[1].After.Jsz.Accounts[0].Streams[0].State.Last = 9_000
		}, "s0", false, "current on s2"},
		{"nobody tells", 3, func(all []*server) { all[0].After.Jsz, all[1].After.Jsz, all[2].After.Jsz = nil, nil, nil }, "s0", false, "nats stream report"},
	} {
		all := clusterOf(test.size)
		test.change(all)
		may, text := stopping(test.stop, groupsOf(all))
		if may != test.may || !strings.Contains(text, test.says) {
			t.Errorf("%s: %v, %q; want %v, %q", test.name, may, text, test.may, test.says)
		}
	}
}

// TestLeadersAreMoved: where one server's storage is slow, others are to take over what it leads, by
// commands that stop nothing and name the groups; a server that shares nothing has none.
func TestLeadersAreMoved(t *testing.T) {
	all := clusterOf(3)
	for _, s := range all {
		stream := &s.After.Jsz.Accounts[0].Streams[0]
		stream.Consumers = []monitor.Consumer{{Name: "mail", Cluster: stream.Cluster}}
	}
	mqtt := all[0].After.Jsz.Accounts[0].Streams[0]
	mqtt.Name = "$MQTT_msgs"
	all[0].After.Jsz.Accounts[0].Streams = append(all[0].After.Jsz.Accounts[0].Streams, mqtt)
	text := moveLeaders("s0", groupsOf(all))
	for _, want := range []string{"`nats server cluster step-down # system account`", "`nats stream cluster step-down '$MQTT_msgs' # account A, and 1 more stream`", "`nats consumer cluster step-down '$MQTT_msgs' mail # account A, and 1 more consumer`"} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is not in %q", want, text)
		}
	}
	if text := moveLeaders("s1", groupsOf(all)); text != "" {
		t.Errorf("s1 leads nothing: %q", text)
	}
}

// TestReasons: each cause is asked once, and has something that shows it.
func TestReasons(t *testing.T) {
	seen := map[*finding.About]bool{}
	for _, r := range reasons {
		if seen[r.about] || len(r.proofs) == 0 || r.about.What == "" {
			t.Errorf("%+v", r)
		}
		seen[r.about] = true
	}
}
