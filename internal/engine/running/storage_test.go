package running

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/nats-io/nats.go/jetstream"

	"storebench/internal/nats/jsload"
	"storebench/internal/nats/testcluster"
	"storebench/internal/profiles/workload"
	"storebench/internal/text/units"
)

// draw returns a number between low and high, evenly on a logarithmic scale.
func draw(random *rand.Rand, low, high float64) float64 {
	return low * math.Pow(high/low, random.Float64())
}

func randomGroup(random *rand.Rand) workload.StreamGroup {
	sometimes := func(low, high float64) float64 { return draw(random, low, high) * float64(random.IntN(3)/2) }
	g := workload.StreamGroup{
		Count: int(draw(random, 1, 9)), Rate: draw(random, 10, 10_000), Size: units.Size(draw(random, 100, 10_000)),
		Replicas: 1 + 2*random.IntN(2), AtomicBatch: int(sometimes(2, 20)), Stored: units.Size(sometimes(1e6, 1e10)),
		Consumers: []workload.ConsumerGroup{{Count: int(draw(random, 1, 20))}},
	}
	g.Config.MaxBytes = units.Size(sometimes(1e5, 1e9))
	return g
}

// oneGroupFootprint is the closed form of fitFootprint for a workload of one group.
func oneGroupFootprint(g workload.StreamGroup, seconds, allowed float64) (footprint, maxBytes, blockSeconds float64) {
	streams, consumers, size := float64(g.Count), float64(g.ConsumerCount()), float64(g.Size)
	messages, probes := g.Rate*seconds, float64(testcluster.Size)
	logs := assetBytes*(streams+consumers+probes) + min(seconds*probeBytesPerSecond, probes*consumerLogBytes)
	if g.Replicated() {
		logs += min(messages*(size+entryOverhead), streams*streamLogBytes)
		logs += min(messages*deliveryBytes, consumers*consumerLogBytes)
	}
	record, own := size+recordOverhead, cmp.Or(float64(g.Config.MaxBytes), math.Inf(1))
	throughput, published := g.Rate*record/streams, messages*record/streams
	least := max(throughput*jsload.PublishTimeout.Seconds(), 2*record*float64(g.BatchSize()))
	limit := min(published, cmp.Or(float64(g.Stored)/streams, math.Inf(1)), own)
	if fraction := (allowed - logs) / streams; min(published, limit+blockBytes) > fraction {
		limit = min(limit, max(least, fraction-blockBytes))
		if lifetime := (limit + blockBytes) / throughput; lifetime < writebackDelay.Seconds() {
			blockSeconds = lifetime
		}
	}
	maxBytes = min(own, math.Floor(max(least, limit)))
	return logs + streams*min(published, maxBytes+blockBytes), maxBytes, blockSeconds
}

func TestFootprintOfOneGroup(t *testing.T) {
	random := rand.New(rand.NewPCG(76, 1))
	for range 500 {
		g, allowed := randomGroup(random), int64(draw(random, 4<<20, 4<<30))
		c := mustCheck(t, defaultRequest(t, g))
		got := c.fitFootprint(allowed)
		want, maxBytes, blockSeconds := oneGroupFootprint(g, (c.warmup() + c.duration).Seconds(), float64(allowed))
		rounding := float64(g.Count + 1)
		if math.Abs(float64(got)-want) > rounding || math.Abs(float64(c.groups[0].maxBytes)-maxBytes) > 1 ||
			math.Abs(c.run.Cluster.BlockSeconds-blockSeconds) > 1e-6 {
			t.Fatalf("%+v within %d: footprint %d, max_bytes %d and blocks of %g s; want %.0f, %.0f and %g",
				g, allowed, got, c.groups[0].maxBytes, c.run.Cluster.BlockSeconds, want, maxBytes, blockSeconds)
		}
	}
}

// Groups fit into any allowance that holds their smallest streams, so the footprint in a refusal is enough.
func TestFootprintOfSeveralGroups(t *testing.T) {
	random := rand.New(rand.NewPCG(76, 2))
	for range 200 {
		groups := []workload.StreamGroup{randomGroup(random), randomGroup(random), randomGroup(random)}
		groups[random.IntN(3)].Rate *= float64(random.IntN(2))
		c := mustCheck(t, defaultRequest(t, groups...))
		least, seconds := c.fitFootprint(0), (c.warmup() + c.duration).Seconds()
		if got := c.fitFootprint(least * 9 / 10); got != least {
			t.Fatalf("%+v: a refusal names %d or %d bytes, depending on the allowance", groups, least, got)
		}
		for _, allowed := range []int64{least + 1<<10, least * 11 / 10, 2 * least, 100 * least} {
			footprint, stored := c.fitFootprint(allowed), 0.0
			for _, g := range c.groups {
				if own := int64(g.Config.MaxBytes); g.maxBytes <= 0 || own > 0 && g.maxBytes > own {
					t.Fatalf("%+v has max_bytes %d", g.StreamGroup, g.maxBytes)
				}
				published := g.Rate * seconds * float64(g.Size+recordOverhead)
				stored += g.overhead(seconds) + min(published, float64(int64(g.Count)*(g.maxBytes+blockBytes)))
			}
			if footprint > allowed || stored > float64(footprint) {
				t.Fatalf("%+v within %d: footprint %d, and the streams store %.0f", groups, allowed, footprint, stored)
			}
		}
	}
}

// Every group must fit the tier of its replicas.
func TestFitAccountWithSeveralTiers(t *testing.T) {
	tier := func(store int64) jetstream.Tier {
		return jetstream.Tier{Limits: jetstream.AccountLimits{MaxStore: store}}
	}
	for want, tiers := range map[string]map[string]jetstream.Tier{
		"<nil>":                                  {"R1": tier(-1), "R3": tier(-1)},
		"no storage for streams with 1 replicas": {"R3": tier(-1)},
		"no storage for streams with 3 replicas": {"R1": tier(-1)},
		"max_file allows 1.0 MiB":                {"R1": tier(5 << 20), "R3": tier(-1)},
		"max_file allows 2.0 MiB":                {"R1": tier(-1), "R3": tier(10 << 20)},
	} {
		c := mustCheck(t, defaultRequest(t,
			workload.StreamGroup{Name: "a", Count: 1, Rate: 100, Size: 1 << 10, Replicas: 1},
			workload.StreamGroup{Name: "b", Count: 1, Rate: 100, Size: 1 << 10, Replicas: 3}))
		if err := c.fitAccount(&jetstream.AccountInfo{Tiers: tiers}, true); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestFootprintIncludesSeeds(t *testing.T) {
	req := mixedRequest(t)
	idle := &req.Profile.Workload.Streams[0]
	idle.Size = 1 << 20
	without := mustCheck(t, req).fitFootprint(1 << 30)
	idle.GetRate = 1
	with := mustCheck(t, req).fitFootprint(1 << 30)
	if seeds := int64(idle.Count) * int64(idle.Size); with-without < seeds {
		t.Errorf("gets add %d bytes, want at least %d", with-without, seeds)
	}
}
