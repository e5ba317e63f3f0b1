package discover

import (
	"compress/gzip"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"storebench/internal/nats/monitor"
	"storebench/internal/profiles/workload"
)

// A stream of 50 msg/s on nats-0 was just scaled up to three replicas. The new ones have half of it in the first dumps,
// and that of nats-2 is one message ahead of the leader in the second.
func TestScaleUp(t *testing.T) {
	for names, want := range map[string]float64{
		"0.1 0.2 1.1 1.2 2.1 2.2": 50,
		"2.2 2.1 1.2 1.1 0.2 0.1": 50,
		"0.1 0.2":                 50,
		"0.1 2.1 2.2":             50,
		"2.1 2.2":                 unknown,
		"1.1 1.2 2.1 2.2":         unknown,
	} {
		var src WorkloadSource
		for name := range strings.FieldsSeq(names) {
			src.Locations = append(src.Locations, "testdata/scale-up/nats-"+name+".json")
		}
		found, err := src.fromFiles()
		if err != nil {
			t.Fatal(err)
		}
		derived := found.Derive(found.Streams, Given{})
		got := derived.Streams[0].Rate
		if derived.UnknownRates != nil {
			got = unknown
		}
		noted := strings.Contains(fmt.Sprint(derived.Notes), "may have been catching up")
		if !within5Percent(got, want) || noted != (want == unknown) {
			t.Errorf("%s: %v msg/s, want %v: %q", names, got, want, derived.Notes)
		}
	}
}

// recordedDumps holds responses of /jsz by "RECORDING/TIME/SERVER".
//
// They are from three servers of 2.15.3, whose streams EVENTS (R3), QUEUE (an R3 work queue) and SCALED (R1 at first) each
// got 60 msg/s, after a bulk load. EVENTS has six consumers with disjoint filters and a growing backlog.
//
// In the recording "changes", EVENTS and its consumers got new leaders at 10 s. SCALED went to R3 at 19 s, back to R1 at
// 56 s, and to nats-1 at 65 s. nats-2 was stopped from 28 to 32 s, and killed from 76 to 79 s. nats-1 was stopped at 42 s, and
// started with an empty store at 44 s. In the recording "kill", the leader of EVENTS, nats-1, was killed from 12 to 30 s.
type recordedDumps map[string]json.RawMessage

func readRecordedDumps(t *testing.T) (dumps recordedDumps) {
	t.Helper()
	f, err := os.Open("testdata/not-at-rest.json.gz")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	unzipped, err := gzip.NewReader(f)
	if err == nil {
		err = json.NewDecoder(unzipped).Decode(&dumps)
	}
	if err != nil {
		t.Fatal(err)
	}
	return dumps
}

// find returns the workload in the dumps that match some patterns.
func (dumps recordedDumps) find(t *testing.T, patterns ...string) Found {
	t.Helper()
	f := newFiles()
	for _, name := range slices.Sorted(maps.Keys(dumps)) {
		matches := func(pattern string) bool {
			matched, _ := path.Match(pattern, name)
			return matched
		}
		if !slices.ContainsFunc(patterns, matches) {
			continue
		}
		if err := f.readNonEmpty(name+".json", strings.NewReader(string(dumps[name]))); err != nil {
			t.Fatal(err)
		}
	}
	found, err := f.find(false)
	if err != nil {
		t.Fatal(err)
	}
	return found
}

// groupOf returns the group that has a stream.
func groupOf(t *testing.T, found Found, name string) workload.StreamGroup {
	t.Helper()
	i := slices.IndexFunc(found.groups, func(g group) bool { return slices.Contains(g.names(), name) })
	if i < 0 {
		t.Fatalf("%s is missing", name)
	}
	return found.Streams[i]
}

func checkDisjointFilters(t *testing.T, events workload.StreamGroup) {
	t.Helper()
	var count int
	var fanout float64
	for _, c := range events.Consumers {
		count += c.Count
		fanout += c.Fanout
	}
	if count != 6 || !within5Percent(fanout, 1) {
		t.Errorf("%d consumers with a fan-out of %v, want 6 and 1", count, fanout)
	}
}

func TestClusterNotAtRest(t *testing.T) {
	dumps := readRecordedDumps(t)
	const everywhere = "nats-0 nats-1 nats-2"
	for _, tt := range []struct{ name, from, to, scaledOn string }{
		{"only a backlog", "0s", "6s", "nats-0"},
		{"new leaders", "8s", "14s", "nats-0"},
		{"scaled up", "16s", "22s", everywhere},
		{"new replicas that catch up", "19.5s", "25.5s", everywhere},
		{"a server is gone", "25s", "31s", everywhere},
		{"a server has restarted", "26s", "34s", everywhere},
		{"a server is back", "32s", "38s", everywhere},
		{"a server was replaced", "40s", "46s", everywhere},
		{"a server was stopping", "42s", "48s", everywhere},
		{"scaled down", "53s", "59s", "nats-0"},
		{"moved", "63s", "69s", "nats-1"},
		{"a server is starting", "73s", "79s", "nats-1"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			found := dumps.find(t, "changes/"+tt.from+"/*", "changes/"+tt.to+"/*")
			if streams := len(found.members()); streams != 3 || found.ClusterSize != 3 || found.Partial {
				t.Errorf("%d streams on %d servers (partial: %t), want 3 on 3", streams, found.ClusterSize, found.Partial)
			}
			for name, servers := range map[string]string{"EVENTS": everywhere, "QUEUE": everywhere, "SCALED": tt.scaledOn} {
				g := groupOf(t, found, name)
				want := strings.Fields(servers)
				if !within5Percent(g.Rate, 60) || g.Replicas != len(want) || !slices.Equal(slices.Sorted(maps.Keys(g.Layout)), want) {
					t.Errorf("%s has %v msg/s and R%d on %v, want 60 on %s", name, g.Rate, g.Replicas, g.Layout, servers)
				}
			}
			checkDisjointFilters(t, groupOf(t, found, "EVENTS"))
		})
	}
}

// One server follows most consumers, and so does not know their backlog.
func TestOneMemberNotAtRest(t *testing.T) {
	dumps := readRecordedDumps(t)
	for _, server := range []string{"nats-0", "nats-1", "nats-2"} {
		for _, times := range [][2]string{{"0s", "6s"}, {"8s", "14s"}, {"26s", "34s"}, {"40s", "48s"}} {
			t.Run(fmt.Sprint(server, times), func(t *testing.T) {
				found := dumps.find(t, "changes/"+times[0]+"/"+server, "changes/"+times[1]+"/"+server)
				events := groupOf(t, found, "EVENTS")
				if !within5Percent(events.Rate, 60) || found.Member == "" {
					t.Errorf("%v msg/s on the member %q, want 60 on one member", events.Rate, found.Member)
				}
				checkDisjointFilters(t, events)
			})
		}
	}
}

// The second dump of nats-1 is from the start of its replacement, and must not make the stream look small or idle.
func TestOneMemberThatLostItsStore(t *testing.T) {
	dumps := readRecordedDumps(t)
	want := groupOf(t, dumps.find(t, "changes/40s/nats-1"), "EVENTS")
	got := groupOf(t, dumps.find(t, "changes/40s/nats-1", "changes/46s/nats-1"), "EVENTS")
	if got.Rate == 0 || got.Rate != want.Rate || got.Size != want.Size {
		t.Errorf("got %v msg/s of %v, want %v of %v as from the first dump alone", got.Rate, got.Size, want.Rate, want.Size)
	}
}

func TestLayoutFromFollowers(t *testing.T) {
	found := readRecordedDumps(t).find(t, "changes/14s/nats-[12]")
	if layout := groupOf(t, found, "EVENTS").Layout; fmt.Sprint(layout) != "map[nats-0:1 nats-1:1 nats-2:1]" {
		t.Errorf("the layout is %v", layout)
	}
}

// EVENTS refused messages for 6 s. The rate must not be lower for that, nor higher than an election of 9 s allows.
func TestLostLeader(t *testing.T) {
	dumps := readRecordedDumps(t)
	for times, most := range map[[2]string]float64{{"5s", "25s"}: 60 * 14.5 / 11, {"16s", "36s"}: 63} {
		found := dumps.find(t, "kill/"+times[0]+"/*", "kill/"+times[1]+"/*")
		notes := fmt.Sprint(found.Derive(found.Streams, Given{}).Notes)
		if rate := groupOf(t, found, "EVENTS").Rate; rate < 57 || rate > most || !strings.Contains(notes, "leader was lost") {
			t.Errorf("%v: %v msg/s, want 60 to %.0f: %s", times, rate, most, notes)
		}
	}
}

// ledBy returns a Raft group as its leader reports it.
func ledBy(leader string, followers ...string) *server.ClusterInfo {
	info := &server.ClusterInfo{Leader: leader}
	for _, name := range followers {
		info.RaftGroup = "S-R3F-x"
		info.Replicas = append(info.Replicas, &server.PeerInfo{Name: name, Current: true})
	}
	return info
}

// An account sees only the leader's report, from a live cluster or in the files of nats stream info.
func TestAccountNotAtRest(t *testing.T) {
	for name, groups := range map[string][2]*server.ClusterInfo{
		"scaled up":   {ledBy("n1"), ledBy("n1", "n0", "n2")},
		"scaled down": {ledBy("n0", "n1", "n2"), ledBy("n1")},
		"moved":       {ledBy("n0"), ledBy("n1")},
		"re-elected":  {ledBy("n0", "n1", "n2"), ledBy("n1", "n0", "n2")},
		"a new peer":  {ledBy("n1", "n0", "n2"), ledBy("n1", "n2", "n3")},
	} {
		live := cluster{}
		var infos []any
		for i, group := range groups {
			elapsed := time.Duration(i) * 10 * time.Second
			info := history{day, day, -elapsed, 1, 864_000 + 500*uint64(i)}.info(server.StreamConfig{Replicas: 1 + len(group.Replicas)})
			info.TimeStamp = now.Add(elapsed)
			info.Cluster = group
			infos = append(infos, info)
			var sample monitor.Stream
			if err := json.Unmarshal(encode(t, info), &sample); err != nil {
				t.Fatal(err)
			}
			live.addAccount("", []monitor.Stream{sample}, info.TimeStamp)
		}
		fromCluster, err := live.find(false)
		if err != nil {
			t.Fatal(err)
		}
		fromFiles, err := find(t, infos...)
		if err != nil {
			t.Fatal(err)
		}
		replicas := 1 + len(groups[1].Replicas)
		for _, streams := range [][]workload.StreamGroup{fromCluster.Streams, fromFiles.Streams} {
			g := streams[0]
			if len(streams) != 1 || g.Count != 1 || g.Rate != 50 || g.Replicas != replicas || len(g.Layout) > replicas {
				t.Errorf("%s: got %+v, want one R%d stream with 50 msg/s", name, streams, replicas)
			}
		}
	}
}

func TestRestartOfAStandaloneServer(t *testing.T) {
	events := fakeStream{fileStream("EVENTS", 1), 10, 50, 100, nil}
	found, err := find(t, dump("BEFORE", 0, events), dump("AFTER", 60, events))
	if err != nil || len(found.Streams) != 1 || found.Streams[0].Count != 1 || found.Streams[0].Rate != 50 {
		t.Errorf("%v, want one stream with 50 msg/s:\n%s", err, describe(found))
	}
}

// The server that has no second dump still lists the old stream.
func TestRecreatedWhileAServerIsGone(t *testing.T) {
	events := fakeStream{fileStream("EVENTS", 3), 10, 10, 100, nil}
	old := dump("1", 0, events)
	old.AccountDetails[0].Streams[0].Cluster = ledBy("n1", "n2", "n3")
	recreated := dump("2", 60, events)
	detail := &recreated.AccountDetails[0].Streams[0]
	detail.Created = now.Add(time.Second)
	detail.Cluster = ledBy("n2", "n3", "n4")
	detail.Cluster.RaftGroup = "S-R3F-y"
	found, err := find(t, old, recreated)
	if err != nil || (workload.Workload{Streams: found.Streams}).StreamCount() != 1 {
		t.Errorf("%v, want one stream:\n%s", err, describe(found))
	}
}

func TestFollowerThatIsBeingReplaced(t *testing.T) {
	events := fakeStream{fileStream("EVENTS", 3), 10, 10, 100, nil}
	full := dump("BEFORE", 0, events)
	replaced := dump("AFTER", 60, events)
	for _, d := range []server.JSInfo{full, replaced} {
		d.AccountDetails[0].Streams[0].Cluster = ledBy("n0", "n0", "n2")
	}
	state := &replaced.AccountDetails[0].Streams[0].State
	state.Msgs = 100
	state.LastSeq = 100
	state.LastTime = state.FirstTime.Add(10 * time.Second)
	found, err := find(t, full, replaced)
	if err != nil || len(found.Streams) != 1 || found.Streams[0].Rate != 10 {
		t.Errorf("%v, want one stream with 10 msg/s:\n%s", err, describe(found))
	}
}
