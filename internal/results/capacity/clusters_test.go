package capacity_test

// This file generates clusters for the properties.

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"storebench/internal/profiles/workload"
	"storebench/internal/text/units"
)

// cluster has streams whose servers are known.
type cluster struct {
	settings workload.Server
	servers  int
	accounts []workload.Account
	groups   []placedGroup
}

// placedGroup is a number of equal streams.
type placedGroup struct {
	one  workload.StreamGroup // a single stream
	held []int                // streams, by server
}

// times returns a group of n streams that are each like g.
func times(g workload.StreamGroup, n int) workload.StreamGroup {
	g.Count = n
	g.Rate *= float64(n)
	g.GetRate *= float64(n)
	g.Keys *= n
	g.Stored *= units.Size(n)
	g.Consumers = slices.Clone(g.Consumers)
	for i := range g.Consumers {
		g.Consumers[i].Count *= n
	}
	return g
}

// withLayout returns the workload of the whole cluster.
func (c cluster) withLayout() workload.Workload {
	w := workload.Workload{Server: c.settings, Servers: c.servers, Accounts: c.accounts}
	for _, g := range c.groups {
		replicas := 0
		layout := map[string]int{}
		for s, streams := range g.held {
			replicas += streams
			layout[fmt.Sprint("n", s)] = streams
		}
		group := times(g.one, replicas/g.one.Replicas)
		group.Layout = layout
		w.Streams = append(w.Streams, group)
	}
	return w
}

func (c cluster) withoutLayout() workload.Workload {
	w := c.withLayout()
	for i := range w.Streams {
		w.Streams[i].Layout = nil
	}
	return w
}

// realServers returns each server that has streams, as a workload that knows nothing of the others.
func (c cluster) realServers() (servers []workload.Workload) {
	for s := range c.servers {
		w := workload.Workload{Server: c.settings}
		for _, g := range c.groups {
			if g.held[s] > 0 {
				w.Streams = append(w.Streams, times(g.one, g.held[s]))
			}
		}
		if w.Streams != nil {
			servers = append(servers, w)
		}
	}
	return servers
}

type clusterGenerator struct{ *rand.Rand }

func newClusterGenerator(seed uint64) clusterGenerator {
	return clusterGenerator{rand.New(rand.NewPCG(seed, 1))}
}

func (r clusterGenerator) between(low, high float64) float64 {
	return math.Round(low * math.Pow(high/low, r.Float64()))
}

func (r clusterGenerator) oneIn(n int) bool { return r.IntN(n) == 0 }

// cluster returns up to five groups, on the servers that nats-server would choose.
func (r clusterGenerator) cluster() cluster {
	c := cluster{servers: 3 + r.IntN(5)}
	c.settings.Memory = units.Size(r.between(1, 32)) << 30
	c.settings.MaxUnsynced = c.settings.Memory
	c.settings.Semaphore = []int{4, 64, 4096}[r.IntN(3)]
	if r.oneIn(3) {
		c.settings.SyncInterval = workload.SyncAlways
	}
	if r.oneIn(4) {
		c.settings.Cipher = workload.CipherAES
	}
	if r.oneIn(4) {
		c.settings.MaxFileStore = units.Size(r.between(100, 5000)) << 30
	}
	if r.oneIn(6) {
		c.settings.MaxHAAssets = int(r.between(20, 500))
	}
	if r.oneIn(6) {
		c.accounts = []workload.Account{{Name: "APP", MaxFile: units.Size(r.between(100, 10_000)) << 30}}
	}
	for range 1 + r.IntN(5) {
		c = r.withGroup(c, int(r.between(1, 12)), leastLoaded)
	}
	return c
}

// stream returns a single stream of any kind.
func (r clusterGenerator) stream(name string) workload.StreamGroup {
	g := workload.StreamGroup{Name: name, Count: 1, Replicas: 1 + 2*r.IntN(2)}
	kind := []string{workload.KindStream, workload.KindStream, workload.KindWorkQueue, workload.KindInterest, workload.KindKV}[r.IntN(5)]
	g.SetKind(kind)
	g.Rate = r.between(1, 3000)
	g.Size = units.Size(r.between(100, 64<<10))
	g.Consumers[0].Count = int(r.between(1, 40))
	switch limit := r.IntN(10); {
	case kind == workload.KindKV:
		g.Keys = int(r.between(100, 300_000))
		g.Rate = r.between(1, 100)
	case limit < 4:
		g.Config.MaxAge = units.Duration(time.Duration(r.between(10, 100_000)) * time.Second)
	case limit < 8:
		g.Config.MaxBytes = units.Size(r.between(10, 20_000)) << 20
	case limit < 9:
		g.Stored = units.Size(r.between(100, 20_000)) << 20
	}
	if !g.Config.RemovesOnAck() && r.oneIn(4) {
		g.GetRate = r.between(1, 30)
	}
	if kind != workload.KindKV && r.oneIn(5) {
		g.Consumers[0].Lag = units.Duration(time.Minute)
	}
	if !g.Replicated() && r.oneIn(6) {
		g.Config.PersistMode = workload.PersistAsync
	}
	return g
}

// withGroup returns c with more streams. rank sorts the servers for a replicated stream, or is nil to choose any.
func (r clusterGenerator) withGroup(c cluster, streams int, rank func(cluster, []int)) cluster {
	g := placedGroup{r.stream(fmt.Sprint("g", len(c.groups))), make([]int, c.servers)}
	c.groups = append(slices.Clip(c.groups), g)
	for range streams {
		servers := r.Perm(c.servers)
		if g.one.Replicated() && rank != nil {
			rank(c, servers)
		}
		for _, s := range servers[:g.one.Replicas] {
			g.held[s]++
		}
	}
	return c
}

// leastLoaded sorts servers by their Raft groups, as nats-server does for a replicated stream.
func leastLoaded(c cluster, servers []int) {
	raftGroups := make([]int, c.servers)
	for _, g := range c.groups {
		perStream := workload.Workload{Streams: []workload.StreamGroup{g.one}}.HAAssets()
		for s, streams := range g.held {
			raftGroups[s] += streams * perStream
		}
	}
	slices.SortStableFunc(servers, func(a, b int) int { return raftGroups[a] - raftGroups[b] })
}
