package measure

import (
	"cmp"
	"math"
	"math/rand/v2"
	"testing"
)

// burstyVolume makes a share of its operations slow, in bursts. It is measured in independent
// rounds of 1.5 s.
type burstyVolume struct {
	share     float64
	burst     float64 // operations, on average
	kind      burstKind
	rounds    int
	logStdDev float64 // of the share between rounds
	rate      int     // operations a second; 0: 1,000
}

type burstKind string

const (
	atRandom      burstKind = "at random"
	periodic      burstKind = "periodic"
	stalls        burstKind = "stalls"      // at random, and all that wait end together
	closedLoop    burstKind = "closed loop" // at random, and a slow operation delays the next one by 9 ms
	slowThreshold           = .02           // seconds; separates the slow operations from the others
)

// latencyClasses are the simulated latencies in milliseconds: the slow one, then the fast ones with
// their cumulative frequency per 1,000.
var latencyClasses = [...]struct{ millis, upTo float64 }{{50, 0}, {1, 900}, {1.5, 990}, {2, 999}, {2.5, 1000}}

func (v burstyVolume) simulateRounds(random *rand.Rand) []*Distribution {
	all := make([]*Distribution, v.rounds)
	for i := range all {
		all[i] = v.round(random)
	}
	return all
}

func (v burstyVolume) round(random *rand.Rand) *Distribution {
	const slices = 15
	perSlice := cmp.Or(v.rate, 1000) / 10 // operations of a slice
	share := min(v.share*math.Exp(v.logStdDev*random.NormFloat64()-v.logStdDev*v.logStdDev/2), .9)
	phase, slow := random.Float64()*v.burst/share, random.Float64() < share
	var counts [slices][len(latencyClasses)]int64
	waiting := int64(0)
	for now := 0; now < slices*perSlice; now++ {
		switch {
		case v.kind == periodic:
			slow = math.Mod(phase+float64(now), v.burst/share) < v.burst
		case slow:
			slow = random.Float64() >= 1/v.burst
		default:
			slow = random.Float64() < share/(1-share)/v.burst
		}
		if slow && v.kind == stalls {
			waiting++
			continue
		}
		at := &counts[now/perSlice]
		at[0], waiting = at[0]+waiting, 0
		if slow {
			at[0]++
			if v.kind == closedLoop {
				now += 9
			}
			continue
		}
		class, upTo := 1, 1000*random.Float64()
		for upTo > latencyClasses[class].upTo {
			class++
		}
		at[class]++
	}
	counts[slices-1][0] += waiting
	return distributionOf(counts[:])
}

// distributionOf builds what a Shard would have recorded, 100 times faster.
func distributionOf(counts [][len(latencyClasses)]int64) *Distribution {
	d := &Distribution{width: sliceWidth}
	for i, classes := range counts {
		s := slice{index: i}
		for class, n := range classes {
			if n > 0 {
				took := int64(latencyClasses[class].millis * 1e6)
				d.record(took, n)
				s.count, s.max = s.count+n, max(s.max, took)
				s.buckets = joinBuckets(s.buckets, []bucket{{coarseIndex(took), n}})
			}
		}
		if s.count > 0 {
			d.slices = append(d.slices, s)
		}
	}
	return d
}

// coverage holds percentages of runs.
type coverage struct {
	missed     float64 // met no burst
	high, low  float64 // the end of the interval is on the right side of the true share
	pass, fail float64 // of a p99 threshold
}

func (v burstyVolume) coverage(t *testing.T, runs int) (c coverage) {
	random := rand.New(rand.NewPCG(11, uint64(v.rounds)))
	for range runs {
		share, _, observed := FractionAbove(v.simulateRounds(random), slowThreshold, Final)
		for count, yes := range map[*float64]bool{
			&c.missed: observed == 0,
			&c.high:   share.High >= v.share, &c.low: share.Low <= v.share,
			&c.pass: share.High <= .01, &c.fail: share.Low > .01,
		} {
			if yes {
				*count += 100 / float64(runs)
			}
		}
	}
	return c
}

// If the rounds see some bursts, each side of the interval should cover the true fraction in 97.5%
// of runs; the test requires 97%. That includes periodic bursts with a period of up to a third of
// the measured time.
func TestIntervalCoversTheTrueShare(t *testing.T) {
	for name, v := range map[string]burstyVolume{
		"isolated, 0.1 %":                     {share: .001, burst: 1, rounds: 5},
		"isolated, 1 %":                       {share: .01, burst: 1, rounds: 5},
		"isolated, 1 %, 3 rounds":             {share: .01, burst: 1, rounds: 3},
		"bursts of 5, 1 %":                    {share: .01, burst: 5, rounds: 5},
		"bursts of 10, 1 %":                   {share: .01, burst: 10, rounds: 5},
		"bursts of 30, 5 %":                   {share: .05, burst: 30, rounds: 5},
		"stalls of 10 ms, 2 %":                {share: .02, burst: 10, rounds: 5, kind: stalls},
		"closed loop, bursts of 10, 2 %":      {share: .02, burst: 10, rounds: 5, kind: closedLoop},
		"every 2.5 s, isolated":               {share: .0004, burst: 1, rounds: 5, kind: periodic},
		"every 2.5 s, 0.2 %":                  {share: .002, burst: 5, rounds: 5, kind: periodic},
		"every 2.5 s, 1 %":                    {share: .01, burst: 25, rounds: 5, kind: periodic},
		"every 2.5 s, 5 %":                    {share: .05, burst: 125, rounds: 5, kind: periodic},
		"every 2.5 s, bursts of 1,000":        {share: .05, burst: 1000, rounds: 5, kind: periodic, rate: 8000},
		"every 1.5 s, 1 %, 3 rounds":          {share: .01, burst: 15, rounds: 3, kind: periodic},
		"rounds differ by 1.2, 1 %":           {share: .01, burst: 1, rounds: 5, logStdDev: .2},
		"rounds differ by 1.2, 1 %, 3 rounds": {share: .01, burst: 1, rounds: 3, logStdDev: .2},
	} {
		t.Run(name, func(t *testing.T) {
			c := v.coverage(t, 1000)
			t.Logf("%+.1f", c)
			if c.high < 97 || c.low < 97 {
				t.Errorf("the high end covers in %.1f %% of runs, the low one in %.1f %%; want 97", c.high, c.low)
			}
		})
	}
}

// With every second instant sampled, the interval must cover the fraction of slow time on each
// side, however long the bursts are.
func TestFractionOfTimeCovers(t *testing.T) {
	const runs, slices, perSlice, share = 500, 140, 10, 0.05
	for _, burst := range []float64{1, 3, 10, 50, 200} {
		random, low, high := rand.New(rand.NewPCG(1, 1)), 0, 0
		for range runs {
			var counts [slices][len(latencyClasses)]int64
			slow, above := random.Float64() < share, 0.0
			for now := range slices * perSlice {
				if slow {
					slow = random.Float64() >= 1/burst
				} else {
					slow = random.Float64() < share/(1-share)/burst
				}
				class := 1
				if slow {
					class, above = 0, above+1
				}
				if now%2 == 0 {
					counts[now/perSlice][class]++
				}
			}
			interval, _, _ := FractionOfTime([]*Distribution{distributionOf(counts[:])}, slowThreshold, Final)
			truth := above / slices / perSlice
			if interval.Low <= truth {
				low++
			}
			if interval.High >= truth {
				high++
			}
		}
		if want := 0.97 * runs; float64(low) < want || float64(high) < want {
			t.Errorf("bursts of %.0f: the ends cover %d and %d of %d runs", burst, low, high, runs)
		}
	}
}
