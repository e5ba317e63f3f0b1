//go:build !race

// These Monte Carlo tests run on one goroutine, so the race detector would only slow them down.

package measure

import (
	"cmp"
	"math"
	"math/rand/v2"
	"testing"
	"time"
)

// burstyVolume makes a share of its operations slow, in bursts. It is measured in independent
// rounds of 1.5 s.
type burstyVolume struct {
	share     float64
	burst     float64 // operations, on average
	kind      burstKind
	rounds    int
	logStdDev float64 // of the share between rounds
	rate      int     // operations per second; 0 means 1,000
}

type burstKind int

const (
	atRandom burstKind = iota
	periodic
	stalls     // at random, and all that wait end together
	closedLoop // at random, and a slow operation delays the next one by 9 ms
)

const slowThreshold = .02 // seconds; separates the slow operations from the others

// latencyClasses are the simulated latencies in milliseconds: the slow one, then the fast ones with
// their cumulative frequency per 1,000.
var latencyClasses = [...]struct{ millis, upTo float64 }{{50, 0}, {1, 900}, {1.5, 990}, {2, 999}, {2.5, 1000}}

func (v burstyVolume) simulateRounds(random *rand.PCG) []*Distribution {
	all := make([]*Distribution, v.rounds)
	for i := range all {
		all[i] = v.round(random)
	}
	return all
}

// uniform is rand.Rand.Float64 without the interface call, which would dominate these tests.
func uniform(source *rand.PCG) float64 { return float64(source.Uint64()<<11>>11) / (1 << 53) }

func (v burstyVolume) round(random *rand.PCG) *Distribution {
	const slices = 15
	perSlice := cmp.Or(v.rate, 1000) / 10 // operations of a slice
	share := min(v.share*math.Exp(v.logStdDev*rand.New(random).NormFloat64()-v.logStdDev*v.logStdDev/2), .9)
	period, pStart, pEnd := v.burst/share, share/(1-share)/v.burst, 1/v.burst
	phase, slow := uniform(random)*period, uniform(random) < share
	var counts [slices][len(latencyClasses)]int64
	waiting := int64(0)
	for now := 0; now < slices*perSlice; now++ {
		switch {
		case v.kind == periodic:
			at := phase + float64(now)
			slow = at-period*math.Floor(at/period) < v.burst
		case slow:
			slow = uniform(random) >= pEnd
		default:
			slow = uniform(random) < pStart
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
		class, upTo := 1, 1000*uniform(random)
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
	missed     float64 // saw no burst
	high, low  float64 // the end of the interval is on the right side of the true share
	pass, fail float64 // of a p99 threshold
}

// coverage simulates runs and reports how often the confidence interval is right.
func (v burstyVolume) coverage(t *testing.T, runs int) (c coverage) {
	random := rand.NewPCG(11, uint64(v.rounds))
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
		"isolated, 0.1%":                     {share: .001, burst: 1, rounds: 5},
		"isolated, 1%":                       {share: .01, burst: 1, rounds: 5},
		"isolated, 1%, 3 rounds":             {share: .01, burst: 1, rounds: 3},
		"bursts of 5, 1%":                    {share: .01, burst: 5, rounds: 5},
		"bursts of 10, 1%":                   {share: .01, burst: 10, rounds: 5},
		"bursts of 30, 5%":                   {share: .05, burst: 30, rounds: 5},
		"stalls of 10 ms, 2%":                {share: .02, burst: 10, rounds: 5, kind: stalls},
		"closed loop, bursts of 10, 2%":      {share: .02, burst: 10, rounds: 5, kind: closedLoop},
		"every 2.5 s, isolated":              {share: .0004, burst: 1, rounds: 5, kind: periodic},
		"every 2.5 s, 0.2%":                  {share: .002, burst: 5, rounds: 5, kind: periodic},
		"every 2.5 s, 1%":                    {share: .01, burst: 25, rounds: 5, kind: periodic},
		"every 2.5 s, 5%":                    {share: .05, burst: 125, rounds: 5, kind: periodic},
		"every 2.5 s, bursts of 1,000":       {share: .05, burst: 1000, rounds: 5, kind: periodic, rate: 8000},
		"every 1.5 s, 1%, 3 rounds":          {share: .01, burst: 15, rounds: 3, kind: periodic},
		"rounds differ by 1.2, 1%":           {share: .01, burst: 1, rounds: 5, logStdDev: .2},
		"rounds differ by 1.2, 1%, 3 rounds": {share: .01, burst: 1, rounds: 3, logStdDev: .2},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := v.coverage(t, 1000)
			t.Logf("%+.1f", c)
			if c.high < 97 || c.low < 97 {
				t.Errorf("the high end covers in %.1f%% of runs, the low one in %.1f%%; want 97", c.high, c.low)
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

// A healthy machine is noisy: its speed differs by round and drifts, and it sometimes pauses. As
// long as that stays below the threshold, the rounds must suffice for a p99.
func TestNoisyHealthyRoundsDecideP99(t *testing.T) {
	const runs = 100
	for _, rounds := range []int{3, 5} {
		random := rand.New(rand.NewPCG(uint64(rounds), 1))
		enough := 0
		for range runs {
			speed := make([]float64, rounds)
			for r := range speed {
				speed[r] = math.Exp(0.15 * random.NormFloat64())
			}
			drift, hiccup := 0.0, 0
			all := simulate(rounds, func(r, i int) time.Duration {
				drift = 0.99*drift + 0.02*random.NormFloat64()
				if hiccup--; random.Float64() < 0.0005 {
					hiccup = 20 // a pause of 20 ms, and the queue behind it
				}
				d := float64(healthyLatency(random)) * speed[r] * math.Exp(drift)
				return max(time.Duration(d), time.Duration(hiccup)*time.Millisecond)
			})
			if share, effective, _ := FractionAbove(all, 0.1, Final); effective >= 368 && share.High <= 0.01 {
				enough++
			}
		}
		if enough < runs*95/100 {
			t.Errorf("%d rounds: only %d of %d runs are enough for a p99", rounds, enough, runs)
		}
	}
}

// Interim analyses at the Early level add little error to a first and a last one at the Final
// level. The true fraction equals the threshold, so every pass is wrong.
func TestInterimAnalysesAddLittleError(t *testing.T) {
	const share, analyses, batch, runs = 0.01, 20, 400, 3000
	falsePassRate := func(interim Confidence) float64 {
		random := rand.NewPCG(5, 5)
		passed := 0
		for range runs {
			above, n := 0.0, 0.0
			for analysis := 1; analysis <= analyses; analysis++ {
				level := interim
				if analysis == 1 || analysis == analyses {
					level = Final
				}
				n += batch
				for range batch {
					if uniform(random) < share {
						above++
					}
				}
				if level < 1 && above < share*n && BinomialInterval(above, n, level).High <= share {
					passed++
					break
				}
			}
		}
		return float64(passed) / runs
	}
	two, early, uncorrected := falsePassRate(1), falsePassRate(Early), falsePassRate(Final)
	t.Logf("false passes: %.3f with two analyses, %.3f with %d, %.3f without the Early level", two, early, analyses, uncorrected)
	if early > two+0.01 || uncorrected < two+0.02 {
		t.Errorf("false pass rates %.3f (Early) and %.3f (Final); two analyses give %.3f", early, uncorrected, two)
	}
}

// With contention a third of the time, a volume that violates the threshold must not pass, and one
// far within it must not fail.
func TestUncontendedCoverage(t *testing.T) {
	const runs, threshold, seed = 150, .01, 12
	random := rand.New(rand.NewPCG(seed, 1))
	for _, tt := range []struct {
		own              float64 // share of operations that the volume makes slow
		minPass          float64 // of the runs
		maxPass, maxFail float64
	}{{.012, 0, .04, 1}, {.0005, .5, 1, .04}} {
		passed, failed := 0, 0
		for range runs {
			var kept []*Distribution
			for range 5 {
				d, _ := noisyRound(random, tt.own).Uncontended(threshold)
				kept = append(kept, d)
			}
			switch share, _, _ := FractionAbove(kept, threshold, Final); {
			case share.High <= .01:
				passed++
			case share.Low > .01:
				failed++
			}
		}
		t.Logf("own share %.2f%%: %d of %d pass, %d fail", 100*tt.own, passed, runs, failed)
		if pass, fail := float64(passed)/runs, float64(failed)/runs; pass < tt.minPass || pass > tt.maxPass || fail > tt.maxFail {
			t.Errorf("own share %.2f%%: %.3f pass, %.3f fail; %.3f to %.3f may pass and at most %.3f fail", 100*tt.own, pass, fail, tt.minPass, tt.maxPass, tt.maxFail)
		}
	}
}

// noisyRound simulates 2 s at 200 operations per second, of which the volume slows the share own. A
// third of the slices have CPU contention, which delays a tenth of their operations.
func noisyRound(random *rand.Rand, own float64) Round {
	w := &CPUWait{Start: roundStart, Width: .1, Sources: []string{"jitter"}}
	r := NewRecorder(1, 2*time.Second)
	for index := range 20 {
		contended := random.Float64() < 1./3
		if contended {
			late := .02 + .02*random.Float64()
			w.Slices = append(w.Slices, CPUWaitSlice{Index: index, Delay: late, MaxDelay: late})
		}
		for i := range 20 {
			took := 1 + 2*random.Float64()
			if random.Float64() < own {
				took += 15
			}
			if contended && random.Float64() < .1 {
				took += 20 * random.Float64()
			}
			r.Shard(0).Record(time.Duration(index)*100*time.Millisecond+time.Duration(5*i)*time.Millisecond, time.Duration(took*1e6))
		}
	}
	return Round{Start: roundStart, Elapsed: 2, Distribution: r.Distribution(), Context: Context{CPUWait: w}}
}
