package probes

import (
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"storebench/internal/profiles/metrics"
	"storebench/internal/results/measure"
)

// completions returns the operations that a volume has completed after some seconds of saturation.
type completions func(seconds float64) float64

// throttled is a volume that runs at its peak until it has spent the credit of its limit.
func throttled(limit, creditSeconds, peak float64) completions {
	return func(seconds float64) float64 { return min(peak*seconds, limit*(seconds+creditSeconds)) }
}

// saturateVolume measures the IOPS of a volume whose windows overrun their time. It must run in a synctest bubble.
func saturateVolume(t *testing.T, env *Env, minTime, overrun time.Duration, volume completions) measure.Readings {
	t.Helper()
	start := time.Now()
	round, err := env.saturate(t.Context(), minTime, rateLoad{
		window: func(length time.Duration) (measure.Round, error) {
			before := volume(time.Since(start).Seconds())
			time.Sleep(length + overrun)
			rate := (volume(time.Since(start).Seconds()) - before) / (length + overrun).Seconds()
			return measure.Round{Measurements: []measure.Measurement{measure.Value(metrics.WriteIOPS, rate)}}, nil
		},
		briefly: func() error {
			time.Sleep(100 * time.Millisecond)
			return nil
		},
	})
	if err != nil {
		t.Error(err)
	}
	return measure.Rounds{round}.Readings(metrics.WriteIOPS)
}

// sustained returns the rate that a saturation finds on a volume, and the seconds that it took.
func sustained(t *testing.T, minTime time.Duration, volume completions) (rate measure.SustainedRate, seconds float64) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		readings := saturateVolume(t, &Env{}, minTime, 0, volume)
		rate, _ = readings.Sustained()
		seconds = readings[0].Saturation.Seconds
	})
	return rate, seconds
}

// inTurn is a volume that has each of some rates for one second, and then starts over.
func inTurn(rates ...float64) completions {
	return func(seconds float64) (done float64) {
		for second := range int(seconds) {
			done += rates[second%len(rates)]
		}
		return done
	}
}

func TestSustainedRate(t *testing.T) {
	for name, tt := range map[string]struct {
		volume                    completions
		low, value, high, seconds float64
	}{
		"no credit":             {throttled(3000, 0, 80_000), 1800, 3000, 3000, 3},
		"credit spent at once":  {throttled(3000, 2, 80_000), 1800, 3000, 3000, 3},
		"credit spent in 1.9 s": {throttled(1200, 2, 2500), 800, 1200, 1200, 4},
		"credit spent in 2.7 s": {throttled(4000, 2, 7000), 3000, 4000, 4000, 6},
		"credit that lasts 4 s": {throttled(1000, 2, 1500), 900, 1500, 1500, 3},
		"a stall":               {inTurn(1000, 1000, 0, 2000, 1000, 1000, 1000, 1000), 800, 1000, 1000, 8},
		"a larger part of a pool for a while": {
			inTurn(30, 40, 30, 50, 40, 60, 90, 30, 30, 30, 30, 30), 30, 40, 90, 12,
		},
		"100 and 3,000 in turn": {inTurn(100, 3000), 0, 1550, 3000, 12},
		"a slow start that falls to the end": {
			inTurn(50, 11_000, 10_000, 9000, 8000, 7000, 6000, 5000, 4000, 3000, 2000, 1000), 0, 3500, 6000, 12,
		},
	} {
		got, seconds := sustained(t, 3*time.Second, tt.volume)
		rounded := measure.SustainedRate{Low: math.Round(got.Low), Value: math.Round(got.Value), High: math.Round(got.High)}
		if want := (measure.SustainedRate{Low: tt.low, Value: tt.value, High: tt.high}); rounded != want || seconds != tt.seconds {
			t.Errorf("%s: %+v after %v s, want %+v after %v s", name, rounded, seconds, want, tt.seconds)
		}
	}
}

// However slowly a volume spends its saved credit, its limit is within the interval.
func TestIntervalHasTheLimit(t *testing.T) {
	const limit, rounding = 1000, 1e-6
	random := rand.New(rand.NewPCG(1, 0))
	for range 300 {
		credit := 2 * random.Float64()
		peak := limit * math.Pow(4, random.Float64())
		minTime := []time.Duration{3, 12, 24}[random.IntN(3)] * time.Second
		got, _ := sustained(t, minTime, throttled(limit, credit, peak))
		if got.Low > limit+rounding || got.High < limit-rounding || got.Low < 0.6*limit-rounding {
			t.Errorf("%.2f s of credit, spent at %.0f for at least %v: %+v", credit, peak, minTime, got)
		}
	}
}

// meeting implements Peers for a number of goroutines.
type meeting struct {
	mu      sync.Mutex
	size    int
	waiting []chan struct{}
}

func (m *meeting) Arrive() <-chan struct{} {
	m.mu.Lock()
	defer m.mu.Unlock()
	arrived := make(chan struct{}, 1)
	m.waiting = append(m.waiting, arrived)
	if len(m.waiting) == m.size {
		for _, w := range m.waiting {
			w <- struct{}{}
		}
		m.waiting = nil
	}
	return arrived
}

func (*meeting) Exchange(context.Context, string) ([]string, error) {
	return nil, errors.ErrUnsupported
}

func (*meeting) Stop() {}

// One volume has all of a pool for 3 s, and then loses it to the other. Their own last windows would add up to twice the
// pool.
func TestRatesOfSeveralVolumesCoincide(t *testing.T) {
	const pool = 1000
	first := func(seconds float64) float64 { return pool * min(seconds, 3) }
	second := func(seconds float64) float64 { return pool*seconds - first(seconds) }
	other := throttled(4000, 2, 7000)
	synctest.Test(t, func(t *testing.T) {
		peers := &meeting{size: 3}
		readings := make([]measure.Readings, peers.size)
		var volumes sync.WaitGroup
		for i, volume := range []completions{first, second, other} {
			overrun := time.Duration(i/2) * 130 * time.Millisecond
			volumes.Go(func() { readings[i] = saturateVolume(t, &Env{Peers: peers}, 3*time.Second, overrun, volume) })
		}
		volumes.Wait()
		for _, r := range readings {
			if got, want := r[0].Saturation.Seconds, readings[0][0].Saturation.Seconds; got != want || got <= 3 {
				t.Errorf("one volume was saturated for %v s, and another for %v s", got, want)
			}
		}
		if total := *readings[0][0].Value + *readings[1][0].Value; math.Round(total) != pool {
			t.Errorf("the two volumes have %.0f together, want %d", total, pool)
		}
	})
}
