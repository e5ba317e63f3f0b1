package capacity_test

import (
	"fmt"
	"reflect"
	"slices"
	"testing"

	"storebench/internal/profiles/workload"
	"storebench/internal/results/capacity"
	"storebench/internal/testutil/cases"
)

// loadToCheck returns what a check of c runs.
func loadToCheck(t *testing.T, c cluster) workload.Workload {
	p, err := defaultProfile()
	if err != nil {
		t.Fatal(err)
	}
	return capacity.LoadToCheck(c.withLayout().At(workload.Scenario{}), p.Thresholds)
}

// allThatIsJudged returns each need of one server, and what the evaluation of a run takes from its workload.
func allThatIsJudged(t *testing.T, w workload.Workload) needs {
	n := serverNeeds(t, w)
	thresholds := thresholdsFor(t, w)
	r := capacity.Require(w, thresholds)
	for _, need := range r.IOPS.Needs {
		n["IOPS for "+need.Purpose.Name()] = need.Required
	}
	for _, need := range r.Throughput.Needs {
		n["throughput for "+need.Purpose.Name()] = need.Required
	}
	for _, need := range r.FsyncLatency.Needs {
		n["fsync rate for "+need.Purpose.Name()] = 1 / need.Required
	}
	for field, value := range reflect.ValueOf(w.Demand()).Fields() {
		n[field.Name] = value.Float()
	}
	n["limited burst"] = w.WritebackBurst().Limited
	n["unlimited burst"] = w.WritebackBurst().Unlimited
	n["burst of cache misses"] = w.LargestCacheMissBurst(1).Bytes
	n["random reads without a cache"] = w.WithoutPageCache().RandomReadThroughput()
	for i, reads := range w.RandomReads() {
		n["random reads of a stream"] = max(n["random reads of a stream"], reads.Throughput()/float64(w.Streams[i].Count))
	}
	for _, threshold := range thresholds {
		// A load with both kinds of streams is judged by the thresholds for the more demanding kind.
		hasOpposite := threshold.When == "sync=default" || threshold.When == "blocks=small,encrypted"
		if !hasOpposite {
			n[fmt.Sprint(threshold, " when ", threshold.When)] = 1
		}
	}
	return n
}

func TestCheckedLoadBoundsEveryServer(t *testing.T) {
	forClusters(func(_ clusterGenerator, c cluster) {
		load := loadToCheck(t, c)
		servers := c.realServers()
		allThatIsJudged(t, load.Alone()).mustReach(t, highest(t, servers, allThatIsJudged), "the checked load", c.withLayout())
		if untested := load.UntestedServers(); untested != nil {
			t.Errorf("%q are untested in %+v", untested, c.withLayout())
		}

		// What does not depend on the measured I/O is judged for the real servers, and not for the larger load.
		highest(t, servers, serverNeeds).mustReach(t, serverNeeds(t, load), "the worst server", c.withLayout())
		exceedsMaxFileStore := func(w workload.Workload) bool {
			return slices.ContainsFunc(w.OutgrownLimits(), func(use workload.StorageUse) bool { return use.Account == nil })
		}
		if got := exceedsMaxFileStore(load); got != slices.ContainsFunc(servers, exceedsMaxFileStore) {
			t.Errorf("max_file_store is exceeded: %t, in %+v", got, c.withLayout())
		}
	})
}

// A larger load could fail a volume that suffices for every server.
func TestCheckedLoadOfSimilarServersIsThatOfOne(t *testing.T) {
	r := newClusterGenerator(1)
	c := cluster{servers: 9}
	for i := range 180 {
		g := placedGroup{growingStreams().Streams[0], make([]int, c.servers)}
		g.one.Name = fmt.Sprint("s", i)
		g.one.Count = 1
		g.one.Replicas = 1
		g.one.Rate = r.between(50, 200)
		g.one.Consumers[0].Count = 1 + r.IntN(5)
		g.held[i%c.servers] = 1
		c.groups = append(c.groups, g)
	}
	load := loadToCheck(t, c)
	got := load.Demand()
	worst := load.HighestDemand()
	if got.IOPS() > 1.25*worst.IOPS() || got.Throughput() > 1.25*worst.Throughput() {
		t.Errorf("the load takes %+v, and the real servers at most %+v", got, worst)
	}
}

func TestCheckedLoadIsRarelyOversized(t *testing.T) {
	t.Parallel()
	clusters := cases.Count(200, 1000)
	tooLarge := 0
	for seed := range uint64(clusters) {
		load := loadToCheck(t, newClusterGenerator(seed).cluster())
		got, peak := load.Demand(), load.HighestDemand()
		if got.IOPS() > 1.5*peak.IOPS() || got.Throughput() > 1.5*peak.Throughput() {
			tooLarge++
		}
	}
	if tooLarge > 3*clusters/100 {
		t.Errorf("the checked load of %d of %d clusters needs over 1.5 times the peak of a real server", tooLarge, clusters)
	}
}
