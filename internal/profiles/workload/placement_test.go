package workload

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"storebench/internal/text/units"
)

func limitedGroup(name string, count, replicas int, maxBytes units.Size) StreamGroup {
	g := clusterGroup(name, count, replicas, 100)
	g.Config = StreamConfig{MaxBytes: maxBytes}
	return g
}

func TestMostHeld(t *testing.T) {
	pinned := limitedGroup("pinned", 6, 3, gib)
	pinned.Pinned = true
	r3 := limitedGroup("r3", 20, 3, gib)
	big := limitedGroup("big", 2, 3, 100*gib)
	for name, c := range map[string]struct {
		w    Workload
		want []int
	}{
		"replicated":               {Workload{Servers: 5, Streams: []StreamGroup{r3}}, []int{12}},
		"unique_tag":               {Workload{Servers: 5, Server: Server{UniqueTag: "az:"}, Streams: []StreamGroup{r3}}, []int{20}},
		"partial":                  {Workload{Servers: 5, Partial: true, Streams: []StreamGroup{r3}}, []int{20}},
		"beside pinned ones":       {Workload{Servers: 6, Streams: []StreamGroup{pinned, r3}}, []int{6, 15}},
		"R1 with max_bytes":        {Workload{Servers: 5, Streams: []StreamGroup{limitedGroup("", 20, 1, gib)}}, []int{20}},
		"R1 without max_bytes":     {Workload{Servers: 5, Streams: []StreamGroup{clusterGroup("", 10, 1, 100)}}, []int{10}},
		"R1 within max_file_store": {Workload{Servers: 5, Server: Server{MaxFileStore: 6 * gib}, Streams: []StreamGroup{limitedGroup("", 20, 1, gib)}}, []int{6}},
		"no room for both":         {Workload{Servers: 7, Server: Server{MaxFileStore: 150 * gib}, Streams: []StreamGroup{big, r3}}, []int{1, 20}},
	} {
		var got []int
		for _, g := range c.w.At(Scenario{}).Streams {
			got = append(got, g.Count)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: the busiest server holds %v streams, want %v", name, got, c.want)
		}
	}
}

func TestMaxFileStoreIsOutgrownOnlyIfAStreamCanBeRefused(t *testing.T) {
	big := func(name string) StreamGroup { return limitedGroup(name, 1, 3, 100*gib) }
	for name, c := range map[string]struct {
		limit    units.Size
		groups   []StreamGroup
		outgrown bool
	}{
		"two large streams":   {150 * gib, []StreamGroup{big("a"), big("b"), limitedGroup("c", 20, 3, gib)}, false},
		"three large streams": {150 * gib, []StreamGroup{big("a"), big("b"), big("c")}, true},
		"one is too large":    {99 * gib, []StreamGroup{big("a")}, true},
		"exactly full":        {40 * gib, []StreamGroup{limitedGroup("", 28, 1, 10*gib)}, false},
		"one too many":        {40 * gib, []StreamGroup{limitedGroup("", 29, 1, 10*gib)}, true},
	} {
		w := Workload{Servers: 7, Server: Server{MaxFileStore: c.limit}, Streams: c.groups}
		if got := w.At(Scenario{}).OutgrownLimits(); (got != nil) != c.outgrown {
			t.Errorf("%s: the outgrown limits are %+v", name, got)
		}
	}
}

// randomCluster returns a cluster of up to six groups that differ in everything that a placement depends on.
func randomCluster(random *rand.Rand) Workload {
	w := Workload{Servers: 3 + random.IntN(10)}
	for i := range 1 + random.IntN(6) {
		count := 1 + random.IntN([]int{3, 10, 100}[random.IntN(3)])
		g := clusterGroup(fmt.Sprint("g", i), count, 1+2*random.IntN(2), 100*math.Exp(random.NormFloat64()))
		g.Size = 128 << random.IntN(8)
		g.Config.MaxAge = units.Duration(time.Duration(1+random.IntN(100)) * time.Hour)
		if random.IntN(3) > 0 {
			g.Config.MaxBytes = gib << random.IntN(4)
		}
		if random.IntN(2) == 0 {
			g.Consumers = []ConsumerGroup{{Count: count * (1 + random.IntN(4))}}
		}
		g.Pinned = random.IntN(10) == 0
		w.Streams = append(w.Streams, g)
	}
	if random.IntN(4) == 0 {
		w.Server.MaxFileStore = 32 * gib << random.IntN(4)
	}
	return w
}

// createStreams follows selectPeerGroup of nats-server, and returns the layout. It creates the streams group by group, in
// a rotation or in a random order. refused reports that a stream found too few servers with room.
func createStreams(w Workload, random *rand.Rand) (layout [][]int, refused bool) {
	type stream struct{ group, number int }
	var streams []stream
	for i, g := range w.Streams {
		for n := range g.Count {
			streams = append(streams, stream{i, n})
		}
	}
	switch random.IntN(3) {
	case 0:
		slices.SortStableFunc(streams, func(a, b stream) int { return a.number - b.number })
	case 1:
		random.Shuffle(len(streams), func(i, j int) { streams[i], streams[j] = streams[j], streams[i] })
	}
	type server struct {
		held       []int
		tagged     bool
		raftGroups int
		bytes      float64
	}
	servers := make([]*server, w.Servers)
	for s := range servers {
		servers[s] = &server{held: make([]int, len(w.Streams)), tagged: s < 3}
		layout = append(layout, servers[s].held)
	}
	withConsumers := random.IntN(2) == 0
	withMessages := random.IntN(2) == 0
	for _, s := range streams {
		g := w.Streams[s.group]
		candidates := slices.DeleteFunc(slices.Clone(servers), func(c *server) bool {
			limited := w.Server.MaxFileStore > 0 && g.Config.MaxBytes > 0
			return g.Pinned && !c.tagged || limited && c.bytes+float64(g.Config.MaxBytes) > float64(w.Server.MaxFileStore)
		})
		if len(candidates) < g.Replicas {
			return nil, true
		}
		slices.SortStableFunc(candidates, func(a, b *server) int { return cmp.Compare(a.bytes, b.bytes) })
		if g.Replicated() {
			slices.SortStableFunc(candidates, func(a, b *server) int { return a.raftGroups - b.raftGroups })
		}
		for _, c := range candidates[:g.Replicas] {
			c.held[s.group]++
			if withMessages {
				c.bytes += g.countedBytes() / float64(g.Count)
			} else {
				c.bytes += float64(g.Config.MaxBytes)
			}
			if g.Replicated() {
				c.raftGroups++
			}
			if g.Replicated() && withConsumers {
				c.raftGroups += g.ConsumerCount() / g.Count
			}
		}
	}
	return layout, false
}

func TestNoPlacementExceedsTheBound(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	reached := 0
	for range 3000 {
		w := randomCluster(random)
		bound, fits := w.mostHeld(false)
		layout, refused := createStreams(w, random)
		if refused && w.At(Scenario{}).OutgrownLimits() == nil {
			t.Fatalf("a stream was refused, but no limit is outgrown (fits: %t) in %+v", fits, w)
		}
		for _, held := range layout {
			for i, g := range w.Streams {
				if held[i] > bound[i] && w.At(Scenario{}).OutgrownLimits() == nil {
					t.Fatalf("a server holds %v streams, above the bound of %v, in %+v", held, bound, w)
				}
				if held[i] == bound[i] && bound[i] < g.Count {
					reached++
				}
			}
		}
	}
	if reached < 100 {
		t.Errorf("only %d servers reached a bound below all streams, so the test shows little", reached)
	}
}

// needsOf returns the amounts from which the requirements of the servers of w follow.
func needsOf(w Workload) []float64 { return w.HighestDemand().values() }

// covers reports whether a server needs at least as much of everything as another, apart from the rounding of rates.
func covers(server, other Workload) bool {
	return slices.EqualFunc(needsOf(server), needsOf(other), func(a, b float64) bool { return a >= b*(1-1e-6) })
}

func TestMoreLoadNeverNeedsLess(t *testing.T) {
	random := rand.New(rand.NewPCG(2, 2))
	changes := map[string]func(*Workload, *StreamGroup){
		"rate":     func(_ *Workload, g *StreamGroup) { g.Rate *= 1 + 3*random.Float64() },
		"size":     func(_ *Workload, g *StreamGroup) { g.Size *= 2 },
		"consumer": func(_ *Workload, g *StreamGroup) { g.FirstConsumers().Count++ },
		"stream": func(_ *Workload, g *StreamGroup) {
			g.Rate += g.Rate / float64(g.Count)
			g.FirstConsumers().Count += (g.ConsumerCount() + g.Count - 1) / g.Count
			g.Count++
		},
		"idle streams": func(w *Workload, _ *StreamGroup) {
			w.Streams = append(w.Streams, clusterGroup("idle", 1+random.IntN(5), 1+2*random.IntN(2), 0))
		},
		"growth": func(w *Workload, _ *StreamGroup) { *w = w.At(Growth(1.1)).Whole() },
	}
	for range 1000 {
		w := randomCluster(random)
		for _, name := range []string{"rate", "size", "consumer", "stream", "idle streams", "growth"} {
			more := w.Clone()
			changes[name](&more, &more.Streams[random.IntN(len(more.Streams))])
			before, after := w.At(Scenario{}), more.At(Scenario{})
			for _, g := range before.Streams {
				part := after.Only(g.Name).Streams[0]
				if part.Count < g.Count || part.Rate < g.Rate*(1-1e-9) || part.ConsumerCount() < g.ConsumerCount() {
					t.Fatalf("%s: the server's part fell from %+v to %+v in %+v", name, g, part, w)
				}
			}
		}
	}
}

// withRandomLayout returns w with the layout of createStreams, and the real servers. It drops max_file_store.
func withRandomLayout(w Workload, random *rand.Rand) (_ Workload, servers []Workload) {
	w = w.Clone()
	w.Server.MaxFileStore = 0
	layout, _ := createStreams(w, random)
	for i := range w.Streams {
		w.Streams[i].Layout = map[string]int{}
		for s, held := range layout {
			w.Streams[i].Layout[fmt.Sprint("n", s)] = held[i]
		}
	}
	for _, held := range layout {
		servers = append(servers, Workload{Streams: w.parts(held)})
	}
	return w, servers
}

func TestNamesAndOrderChangeNothing(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 3))
	for i := range 1000 {
		w := randomCluster(random)
		if i%2 == 0 {
			w, _ = withRandomLayout(w, random)
		}
		other := w.Clone()
		random.Shuffle(len(other.Streams), func(i, j int) { other.Streams[i], other.Streams[j] = other.Streams[j], other.Streams[i] })
		newNames := random.Perm(w.Servers)
		for i, g := range other.Streams {
			other.Streams[i].Name = w.Streams[i].Name
			for s := range len(g.Layout) {
				other.Streams[i].Layout[fmt.Sprint("m", newNames[s])] = g.Layout[fmt.Sprint("n", s)]
				delete(g.Layout, fmt.Sprint("n", s))
			}
		}
		for _, state := range []ClusterState{OneDown, OneRemoved, Rebalanced} {
			a, b := w.At(Scenario{State: state}), other.At(Scenario{State: state})
			if !covers(a, b) || !covers(b, a) {
				t.Fatalf("state %d: %v became %v in %+v", state, needsOf(a), needsOf(b), w)
			}
		}
	}
}

func TestEachServerHasItsOwnStreams(t *testing.T) {
	random := rand.New(rand.NewPCG(4, 4))
	for range 300 {
		w, want := withRandomLayout(randomCluster(random), random)
		placed := w.At(Scenario{})
		tested := placed.Bound(func(Workload) []float64 { return nil })
		for _, got := range [][]Workload{placed.EachServer(), tested.EachServer()} {
			for s, server := range want {
				i := slices.IndexFunc(got, func(other Workload) bool { return other.Member == fmt.Sprint("n", s) })
				if i < 0 && server.Streams != nil || i >= 0 && !(covers(got[i], server) && covers(server, got[i])) {
					t.Fatalf("n%d is not %+v in %+v", s, server, got)
				}
			}
		}
	}
}

func TestFewLayoutsAreOversized(t *testing.T) {
	random := rand.New(rand.NewPCG(4, 4))
	const clusters = 1000
	amounts := func(d Demand) []float64 { return []float64{d.IOPS(), d.Throughput(), d.Space} }
	isEqual := func(need, peak float64) bool { return math.Abs(need-peak) <= 1e-6*peak } // rates are rounded
	tooLarge := 0
	for range clusters {
		w, servers := withRandomLayout(randomCluster(random), random)
		peaks := make([]float64, 3)
		for _, server := range servers {
			for i, amount := range amounts(server.Demand()) {
				peaks[i] = max(peaks[i], amount)
			}
		}
		placed := w.At(Scenario{})
		for i, peak := range peaks {
			if got := Most(placed, func(server Workload) float64 { return amounts(server.Demand())[i] }); !isEqual(got, peak) {
				t.Fatalf("the servers are sized for %v, and need %v, in %+v", got, peak, w)
			}
		}
		tested := placed.Bound(func(Workload) []float64 { return nil }).Demand()
		if tested.IOPS() > 1.5*peaks[0] || tested.Throughput() > 1.5*peaks[1] { // the space is judged for each real server
			tooLarge++
		}
	}
	// A check runs one load of whole streams, which must reach the peak of every quantity. If different servers have those peaks,
	// it needs a stream of each. That is mostly one or two more than a real server holds, but here one stream can dominate a server.
	const known = 55
	if tooLarge > known {
		t.Errorf("the checked load of %d of %d clusters needs over 1.5 times the peak of a real server, want at most %d", tooLarge, clusters, known)
	}
}

func TestUntestedServers(t *testing.T) {
	bulky := clusterGroup("bulky", 1, 1, 100)
	bulky.Size = 1 << 20
	bulky.Layout = map[string]int{"n1": 1}
	chatty := clusterGroup("chatty", 5, 1, 1000)
	chatty.Layout = map[string]int{"n2": 5}
	tested := Workload{Streams: []StreamGroup{bulky, chatty}}.At(Scenario{}).Bound(func(Workload) []float64 { return nil })
	if got := tested.UntestedServers(); got != nil {
		t.Errorf("%+v does not cover %q", tested.Streams, got)
	}
	if got := tested.Only("chatty").UntestedServers(); !slices.Equal(got, []string{"n1"}) {
		t.Errorf("without the large messages, the untested servers are %q, want n1", got)
	}
}

func TestAnyServerMayBeRemoved(t *testing.T) {
	var w Workload
	for i, size := range []units.Size{100 * gib, 90 * gib, gib, gib} {
		g := limitedGroup(fmt.Sprint("g", i), 1, 1, size)
		g.Layout = map[string]int{fmt.Sprint("n", i): 1}
		w.Streams = append(w.Streams, g)
	}
	w.Streams[2].Rate = 1e5
	w.Streams[3].Consumers = []ConsumerGroup{{Count: 1000}}
	reserved := func(server Workload) units.Size { return Sum(server, StreamGroup.Reserved) }
	if got := Most(w.At(Scenario{State: OneRemoved}), reserved); got != 190*gib {
		t.Errorf("a server reserves up to %s, want the 190 GiB of the two largest", got)
	}
}

func TestMaxFileStoreAppliesToEachServerOfALayout(t *testing.T) {
	large := limitedGroup("large", 1, 1, 100*gib)
	large.Layout = map[string]int{"n1": 1}
	busy := limitedGroup("busy", 1, 1, 90*gib)
	busy.Consumers = []ConsumerGroup{{Count: 100}}
	busy.Layout = map[string]int{"n2": 1}
	large.Rate = 10 * busy.Rate
	for limit, want := range map[units.Size]bool{100 * gib: false, 99 * gib: true} {
		w := Workload{Server: Server{MaxFileStore: limit}, Streams: []StreamGroup{large, busy}}
		if got := w.At(Scenario{}).OutgrownLimits(); (got != nil) != want {
			t.Errorf("with a limit of %s, the outgrown limits are %+v", limit, got)
		}
	}
}

func TestLayout(t *testing.T) {
	grown := limitedGroup("", 5, 3, 30*gib)
	grown.Layout = map[string]int{"n1": 5, "n2": 5, "n3": 5}
	spread := limitedGroup("", 6, 1, gib)
	spread.Layout = map[string]int{"n1": 1, "n2": 2, "n3": 3}
	added := spread
	added.Count = 8
	for name, c := range map[string]struct {
		servers                 int
		group                   StreamGroup
		now, rebalanced, remove int
	}{
		"added servers stay empty":  {5, grown, 5, 3, 5},
		"the size of the layout":    {0, spread, 3, 2, 5},
		"added streams go anywhere": {0, added, 5, 3, 8},
		"fewer servers than it has": {2, spread, 6, 3, 6},
	} {
		w := Workload{Servers: c.servers, Streams: []StreamGroup{c.group}}
		for state, want := range map[ClusterState]int{OneDown: c.now, Rebalanced: c.rebalanced, OneRemoved: c.remove} {
			if got := w.At(Scenario{State: state}).StreamCount(); got != want {
				t.Errorf("%s: %d streams in state %d, want %d", name, got, state, want)
			}
		}
	}
}

func BenchmarkLargestCluster(b *testing.B) {
	random := rand.New(rand.NewPCG(5, 5))
	unknown := Workload{Servers: MaxServers}
	for i := range 100 {
		unknown.Streams = append(unknown.Streams, clusterGroup(fmt.Sprint("g", i), MaxClusterStreams/100, 3, float64(1+i)))
	}
	known, _ := withRandomLayout(unknown, random)
	for name, w := range map[string]Workload{"bound": unknown, "layout": known} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				w.At(Growth(2))
			}
		})
	}
}
