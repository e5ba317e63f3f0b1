package capacity_test

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/testutil/cases"
)

// forClusters calls test with the same clusters in every run.
func forClusters(test func(r clusterGenerator, c cluster)) {
	for seed := range uint64(cases.Count(12, 100)) {
		r := newClusterGenerator(seed)
		test(r, r.cluster())
	}
}

// needs has amounts by their names. A higher one is always harder to meet.
type needs map[string]float64

func (n needs) addAmounts(prefix string, a capacity.Amounts) {
	n[prefix+"IOPS"] = a.IOPS
	n[prefix+"throughput"] = a.Throughput
	n[prefix+"size"] = max(a.Size, a.MinSize)
	if a.FsyncLatency > 0 {
		n[prefix+"fsync rate"] = 1 / a.FsyncLatency
	}
}

// serverNeeds returns what w requires of a server and its volume.
func serverNeeds(t *testing.T, w workload.Workload) needs {
	n := needs{"assets": float64(w.HAAssets()), "space": w.RequiredSpace()}
	n.addAmounts("", capacity.Require(w, thresholdsFor(t, w)).Amounts())
	restart := capacity.RestartOn(w, 3000, 125e6)
	n["start-up"] = restart.Startup
	n["crash recovery"] = restart.CrashRecovery
	return n
}

// planOf returns the needs and the status that plan --requirements gives a whole cluster on a gp3 volume.
func planOf(t *testing.T, w workload.Workload) needs {
	w = w.At(workload.Scenario{})
	o, err := capacity.NewOutlook(capacity.Request{
		Workload: w, Thresholds: thresholdsFor(t, w), Volume: givenVolume(t, "gp3", 1<<40),
		Growth: results.Growth{PerMonth: 0.3, Months: 1},
	})
	if err != nil {
		t.Fatal(err)
	}
	n := serverNeeds(t, w)
	n["status"] = float64(o.Status - results.Pass)
	n.addAmounts("grown ", o.Amounts())
	n.addAmounts("all up ", o.ServerLoss.AllUp.Amounts)
	n.addAmounts("one removed ", o.ServerLoss.OneRemoved.Amounts)
	n["unavailable streams"] = float64(o.ServerLoss.Unavailable)
	return n
}

// lower returns the names of the amounts that are lower in n than in least. Rates are rounded when streams are divided.
func (n needs) lower(least needs) (names []string) {
	const rounding = 1e-6
	for _, name := range slices.Sorted(maps.Keys(least)) {
		if n[name] < least[name]*(1-rounding) {
			names = append(names, name)
		}
	}
	return names
}

func (n needs) mustReach(t *testing.T, least needs, change string, w workload.Workload) {
	t.Helper()
	for _, name := range n.lower(least) {
		t.Errorf("%s: %s is %v, below %v, in %+v", change, name, n[name], least[name], w)
	}
}

// highest returns the most that any of the servers needs.
func highest(t *testing.T, servers []workload.Workload, needsOf func(*testing.T, workload.Workload) needs) needs {
	most := needs{}
	for _, server := range servers {
		for name, amount := range needsOf(t, server) {
			most[name] = max(most[name], amount)
		}
	}
	return most
}

func TestLayoutNeedsWhatItsWorstServerDoes(t *testing.T) {
	forClusters(func(_ clusterGenerator, c cluster) {
		w := c.withLayout()
		got := serverNeeds(t, w.At(workload.Scenario{}))
		want := highest(t, c.realServers(), serverNeeds)
		got.mustReach(t, want, "the cluster", w)
		want.mustReach(t, got, "the worst server", w)
	})
}

func TestAnotherStreamNeverNeedsLess(t *testing.T) {
	t.Parallel()
	forClusters(func(r clusterGenerator, c cluster) {
		more := r.withGroup(c, 1, nil)
		planOf(t, more.withLayout()).mustReach(t, planOf(t, c.withLayout()), "with a layout", more.withLayout())
		planOf(t, more.withoutLayout()).mustReach(t, planOf(t, c.withoutLayout()), "without a layout", more.withoutLayout())
	})
}

func TestHigherLoadNeverNeedsLess(t *testing.T) {
	t.Parallel()
	changes := []struct {
		name  string
		apply func(*workload.StreamGroup)
	}{
		{"rate", func(g *workload.StreamGroup) { g.Rate *= 1.7 }},
		{"message size", func(g *workload.StreamGroup) {
			if g.Config.MaxBytes == 0 && g.Stored == 0 { // otherwise the streams would hold fewer messages
				g.Size *= 2
			}
		}},
		{"consumers", func(g *workload.StreamGroup) { g.Consumers[0].Count *= 2 }},
		{"gets", func(g *workload.StreamGroup) { g.GetRate *= 2 }},
		{"retention", func(g *workload.StreamGroup) { g.Config.MaxAge *= 3 }},
		{"keys", func(g *workload.StreamGroup) { g.Keys *= 3 }},
	}
	forClusters(func(r clusterGenerator, c cluster) {
		w := c.withLayout()
		if r.oneIn(2) {
			w = c.withoutLayout()
		}
		before := planOf(t, w)
		change := changes[r.IntN(len(changes))]
		more := w.Clone()
		change.apply(&more.Streams[r.IntN(len(more.Streams))])
		planOf(t, more).mustReach(t, before, change.name, more)
		planOf(t, w.At(workload.Growth(1.5)).Whole()).mustReach(t, before, "growth", w)
	})
}

// The bound for an unknown layout is for streams that nats-server has placed, on servers that were all up.
func TestForgettingTheLayoutNeverNeedsLess(t *testing.T) {
	t.Parallel()
	forClusters(func(r clusterGenerator, c cluster) {
		known := c.withLayout()
		if known.At(workload.Growth(1.3)).OutgrownLimits() != nil { // nats-server would have chosen other servers
			c.settings.MaxFileStore = 0
			known = c.withLayout()
		}
		before := planOf(t, known)
		// The requirements do not cover a removal. With a layout, one server is assumed to get all of the lost replicas,
		// whereas the bound relies on nats-server to spread them.
		maps.DeleteFunc(before, func(name string, _ float64) bool { return strings.HasPrefix(name, "one removed") })
		planOf(t, c.withoutLayout()).mustReach(t, before, "of all groups", known)
		partly := known.Clone()
		partly.Streams[r.IntN(len(partly.Streams))].Layout = nil
		planOf(t, partly).mustReach(t, before, "of one group", known)
	})
}
