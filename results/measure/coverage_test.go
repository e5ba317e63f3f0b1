package measure

import (
	"cmp"
	"math"
	"math/rand/v2"
	"testing"
)

// sick is a volume that makes a share of its operations slow, in bursts. Of it are measured
// rounds of 1.5 s, each at a time of its own.
type sick struct {
	share  float64
	burst  float64 // operations, on average
	kind   burstKind
	rounds int
	apart  float64 // the deviation of the logarithms of the rounds' shares
	rate   int     // operations a second; 0: 1,000
}

type burstKind string

const (
	atRandom  burstKind = "at random"
	periodic  burstKind = "periodic"
	stalls    burstKind = "stalls"      // at random, and all that wait end together
	oneByOne  burstKind = "closed loop" // at random, and a slow operation delays the next one by 9 ms
	sickBound           = .02           // seconds, which tells the slow operations from the others
)

// sickLatencies are those of simulated operations in milliseconds: the slow one, and quick
// ones of which the second tells how many in 1,000 take no longer.
var sickLatencies = [...]struct{ millis, upTo float64 }{{50, 0}, {1, 900}, {1.5, 990}, {2, 999}, {2.5, 1000}}

func (v sick) measured(random *rand.Rand) []*Distribution {
	all := make([]*Distribution, v.rounds)
	for i := range all {
		all[i] = v.round(random)
	}
	return all
}

func (v sick) round(random *rand.Rand) *Distribution {
	const slices = 15
	slot := cmp.Or(v.rate, 1000) / 10 // operations of a slice
	share := min(v.share*math.Exp(v.apart*random.NormFloat64()-v.apart*v.apart/2), .9)
	phase, slow := random.Float64()*v.burst/share, random.Float64() < share
	var counts [slices][len(sickLatencies)]int64
	waiting := int64(0)
	for now := 0; now < slices*slot; now++ {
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
		at := &counts[now/slot]
		at[0], waiting = at[0]+waiting, 0
		if slow {
			at[0]++
			if v.kind == oneByOne {
				now += 9
			}
			continue
		}
		class, upTo := 1, 1000*random.Float64()
		for upTo > sickLatencies[class].upTo {
			class++
		}
		at[class]++
	}
	counts[slices-1][0] += waiting
	return distributionOf(counts[:])
}

// distributionOf is what a Shard would have recorded, in a hundredth of the time.
func distributionOf(counts [][len(sickLatencies)]int64) *Distribution {
	d := &Distribution{width: sliceWidth}
	for i, classes := range counts {
		s := slice{index: i}
		for class, n := range classes {
			if n > 0 {
				took := int64(sickLatencies[class].millis * 1e6)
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

// coverage is how many of 100 runs did what.
type coverage struct {
	missed     float64 // met no burst
	high, low  float64 // the end of the interval is on the right side of the true share
	pass, fail float64 // a limit on p99
}

func (v sick) coverage(t *testing.T, runs int) (c coverage) {
	random := rand.New(rand.NewPCG(11, uint64(v.rounds)))
	for range runs {
		share, _, observed := FractionAbove(v.measured(random), sickBound, Final)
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

// Where the rounds meet some bursts, the interval is to hold the true share in 97.5 % of runs on
// each side; 97 % are asked for. That must be so for periodic bursts up to a period of a third of
// the measured time.
func TestIntervalCoversTheTrueShare(t *testing.T) {
	for name, v := range map[string]sick{
		"one by one, 0.1 %":                  {share: .001, burst: 1, rounds: 5},
		"one by one, 1 %":                    {share: .01, burst: 1, rounds: 5},
		"one by one, 1 %, 3 rounds":          {share: .01, burst: 1, rounds: 3},
		"bursts of 5, 1 %":                   {share: .01, burst: 5, rounds: 5},
		"bursts of 10, 1 %":                  {share: .01, burst: 10, rounds: 5},
		"bursts of 30, 5 %":                  {share: .05, burst: 30, rounds: 5},
		"stalls of 10 ms, 2 %":               {share: .02, burst: 10, rounds: 5, kind: stalls},
		"closed loop, bursts of 10, 2 %":     {share: .02, burst: 10, rounds: 5, kind: oneByOne},
		"every 2.5 s, one by one":            {share: .0004, burst: 1, rounds: 5, kind: periodic},
		"every 2.5 s, 0.2 %":                 {share: .002, burst: 5, rounds: 5, kind: periodic},
		"every 2.5 s, 1 %":                   {share: .01, burst: 25, rounds: 5, kind: periodic},
		"every 2.5 s, 5 %":                   {share: .05, burst: 125, rounds: 5, kind: periodic},
		"every 2.5 s, bursts of 1,000":       {share: .05, burst: 1000, rounds: 5, kind: periodic, rate: 8000},
		"every 1.5 s, 1 %, 3 rounds":         {share: .01, burst: 15, rounds: 3, kind: periodic},
		"rounds apart by 1.2, 1 %":           {share: .01, burst: 1, rounds: 5, apart: .2},
		"rounds apart by 1.2, 1 %, 3 rounds": {share: .01, burst: 1, rounds: 3, apart: .2},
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

// TestShareOfTimeCovers: a volume is slow in bursts, and every second moment of its time is looked at. The
// interval is to hold its share of slow moments on each side, however long the bursts are.
func TestShareOfTimeCovers(t *testing.T) {
	const runs, slices, slot, share = 500, 140, 10, 0.05
	for _, burst := range []float64{1, 3, 10, 50, 200} {
		random, low, high := rand.New(rand.NewPCG(1, 1)), 0, 0
		for range runs {
			var counts [slices][len(sickLatencies)]int64
			slow, beyond := random.Float64() < share, 0.0
			for now := range slices * slot {
				if slow {
					slow = random.Float64() >= 1/burst
				} else {
					slow = random.Float64() < share/(1-share)/burst
				}
				class := 1
				if slow {
					class, beyond = 0, beyond+1
				}
				if now%2 == 0 {
					counts[now/slot][class]++
				}
			}
			interval, _, _ := FractionOfTime([]*Distribution{distributionOf(counts[:])}, sickBound, Final)
			truth := beyond / slices / slot
			if interval.Low <= truth {
				low++
			}
			if interval.High >= truth {
				high++
			}
		}
		if least := 0.97 * runs; float64(low) < least || float64(high) < least {
			t.Errorf("bursts of %.0f: the interval holds %d and %d of %d runs", burst, low, high, runs)
		}
	}
}
