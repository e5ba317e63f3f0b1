package measure

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"
)

// A simulated round has 1000 operations per second for 1.5 s.
const roundOperations = 1500

// simulate records rounds of operations a millisecond apart.
func simulate(rounds int, latency func(round, i int) time.Duration) []*Distribution {
	all := make([]*Distribution, rounds)
	for r := range all {
		s := newShard(2 * time.Second)
		for i := range roundOperations {
			s.Record(time.Duration(i)*time.Millisecond, latency(r, i))
		}
		all[r] = s.distribution()
	}
	return all
}

// healthyLatency draws a latency of about 1 ms.
func healthyLatency(random *rand.Rand) time.Duration {
	return time.Duration(math.Exp(0.3*random.NormFloat64()) * 1e6)
}

func TestMinSamples(t *testing.T) {
	for q, want := range map[float64]int{0.99: 368, 0.999: 3688, 0.5: 6, 0.01: 1, 0: 1, 1: math.MaxInt} {
		if got := MinSamples(q); got != want {
			t.Errorf("MinSamples(%v) = %d, want %d", q, got, want)
		}
	}
}

// The expected values are from the standard Clopper-Pearson tables.
func TestBinomialInterval(t *testing.T) {
	for _, c := range []struct {
		k, n      float64
		low, high float64
	}{
		{0, 10, 0, 0.3085}, {10, 10, 0.6915, 1}, {1, 10, 0.0025, 0.4450}, {5, 10, 0.1871, 0.8129},
		{10, 100, 0.0490, 0.1762}, {0, 368, 0, 0.00997},
	} {
		got := BinomialInterval(c.k, c.n, Final)
		if math.Abs(got.Low-c.low) > 5e-5 || math.Abs(got.High-c.high) > 5e-5 {
			t.Errorf("%v of %v: %v, want %v to %v", c.k, c.n, got, c.low, c.high)
		}
	}
}

func TestBurstReducesEffectiveSampleSize(t *testing.T) {
	for name, c := range map[string]struct {
		slow  time.Duration
		round int // -1: half of round 2; else all of that round
	}{
		"half a round, above the threshold": {200 * time.Millisecond, -1},
		"half a round, below the threshold": {20 * time.Millisecond, -1},
		"a whole round, near the threshold": {50 * time.Millisecond, 3},
	} {
		t.Run(name, func(t *testing.T) {
			random := rand.New(rand.NewPCG(3, 3))
			all := simulate(5, func(r, i int) time.Duration {
				if r == c.round || c.round < 0 && r == 2 && i < roundOperations/2 {
					return c.slow
				}
				return healthyLatency(random)
			})
			share, effective, _ := FractionAbove(all, 0.1, Final)
			if effective > 100 || share.High < 0.01 || share.Low > 0.01 {
				t.Errorf("effective %v, share %v; want an inconclusive interval after one burst", effective, share)
			}
		})
	}
}

func TestLostOperationsExceedEveryThreshold(t *testing.T) {
	random := rand.New(rand.NewPCG(4, 4))
	for name, lose := range map[string]func(*Distribution){
		"failed":   func(d *Distribution) { d.Failed = 300 },
		"missed":   func(d *Distribution) { d.Missed = 300 },
		"censored": func(d *Distribution) { d.Censor(2, 1, 300) },
	} {
		t.Run(name, func(t *testing.T) {
			all := simulate(5, func(int, int) time.Duration { return healthyLatency(random) })
			for _, d := range all {
				lose(d)
			}
			share, _, observed := FractionAbove(all, 1, Final)
			if observed != 300.0/1800 || share.Low < 0.01 {
				t.Errorf("observed %v in %v, want 1/6 with a low end above 1%%", observed, share)
			}
			if i := QuantileInterval(all, 0.99); !math.IsInf(i.High, 1) {
				t.Errorf("p99 is in %v, want no upper end", i)
			}
		})
	}
}

// An operation abandoned before the threshold counts only toward the high end of the interval.
func TestCensoredBelowThreshold(t *testing.T) {
	random := rand.New(rand.NewPCG(5, 5))
	all := simulate(5, func(int, int) time.Duration { return healthyLatency(random) })
	for i, d := range all {
		if i%2 == 0 {
			d.Censor(2, 0.9, 300)
		} else {
			d.Unfinished += 300 // with unknown duration
		}
	}
	share, _, observed := FractionAbove(all, 1, Final)
	if observed != 300.0/1800 || share.Low != 0 || share.High < 300.0/1800 {
		t.Errorf("observed %v in %v, want an interval from 0 to at least 1/6", observed, share)
	}
}

func TestNoDataIsUnbounded(t *testing.T) {
	for name, rounds := range map[string][]*Distribution{"none": nil, "nil": {nil}, "empty": {{}, {}}} {
		t.Run(name, func(t *testing.T) {
			share, effective, observed := FractionAbove(rounds, 0.1, Final)
			if share != (Interval{0, 1}) || effective != 0 || !math.IsNaN(observed) {
				t.Errorf("got %v, %v, %v", share, effective, observed)
			}
			if i := QuantileInterval(rounds, 0.99); !math.IsInf(i.High, 1) {
				t.Errorf("quantile is in %v", i)
			}
		})
	}
}

func TestQuantileInterval(t *testing.T) {
	random := rand.New(rand.NewPCG(6, 6))
	all := simulate(5, func(int, int) time.Duration { return healthyLatency(random) })
	trueP99 := 1e-3 * math.Exp(0.3*2.3263)
	i := QuantileInterval(all, 0.99)
	if i.Low > trueP99 || i.High < trueP99 || i.High-i.Low > 0.5e-3 {
		t.Errorf("p99 is in %v, want a narrow interval about %v", i, trueP99)
	}
	few := []*Distribution{distributionFrom(time.Millisecond, 2*time.Millisecond)}
	if i := QuantileInterval(few, 0.99); i.Low > 0.0011 || !math.IsInf(i.High, 1) {
		t.Errorf("p99 of two operations is in %v", i)
	}
}

func TestMeanInterval(t *testing.T) {
	got := MeanInterval([]float64{1, 2, 3}, Final)
	want := 4.30265 / math.Sqrt(3) // t of 2 degrees of freedom, deviation 1
	if math.Abs(got.Low-2+want) > 1e-4 || math.Abs(got.High-2-want) > 1e-4 {
		t.Errorf("got %v, want 2 ± %v", got, want)
	}
	for _, values := range [][]float64{nil, {1}} {
		if got := MeanInterval(values, Final); !math.IsInf(got.Low, -1) || !math.IsInf(got.High, 1) {
			t.Errorf("mean of %v is in %v, want unbounded", values, got)
		}
	}
}

// Two rounds far above a threshold suffice. One slow round in three does not.
func TestMeanLowerBound(t *testing.T) {
	for _, tt := range []struct {
		rates []float64
		over  bool
	}{
		{[]float64{538, 167}, true},
		{[]float64{64, 1007, 737}, true},
		{[]float64{100, 100, 5}, false},
		{[]float64{30, 20}, false},
		{[]float64{538}, false},
		{[]float64{538, 0}, false},
		{nil, false},
	} {
		if low := MeanLowerBound(tt.rates, Final); (low > 10) != tt.over {
			t.Errorf("MeanLowerBound(%v) = %v", tt.rates, low)
		}
	}
}
