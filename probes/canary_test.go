package probes_test

import (
	"math"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"storebench/probes"
	"storebench/results/measure"
)

// pacedVolume is a volume in virtual time whose writes take as long as a function says of their beginning.
type pacedVolume struct {
	began    time.Time
	takes    func(at time.Duration) time.Duration
	unseen   bool // its device
	requests atomic.Uint64
	busy     atomic.Int64
	seen     []measure.Round
}

func (v *pacedVolume) watch() *probes.CanaryHandle {
	v.began = time.Now()
	canary := probes.Canary{Size: probes.CanaryBytes, Every: 20 * time.Millisecond}
	return canary.WatchVolume(probes.CanaryTarget{
		Write: func() (time.Duration, error) {
			took := v.takes(time.Since(v.began))
			time.Sleep(took)
			v.requests.Add(1)
			v.busy.Add(int64(took))
			return 0, nil
		},
		Completed: func() (uint64, bool) {
			if v.unseen {
				return 0, false
			}
			return 1000 + v.requests.Load(), false
		},
		Sample: func() func() measure.Context { return func() measure.Context { return measure.Context{} } },
	}, func(r measure.Round) { v.seen = append(v.seen, r) })
}

// Slow spells count for their share of the time. Of a volume that stays slow the canary takes a fifth, after two seconds.
func TestCanaryCountsTime(t *testing.T) {
	const lasts = 20 * time.Second
	spells := func(slow time.Duration) func(time.Duration) time.Duration {
		return func(at time.Duration) time.Duration {
			if at%(5*time.Second) >= 4*time.Second {
				return slow
			}
			return time.Millisecond
		}
	}
	for _, tt := range []struct {
		name       string
		takes      func(time.Duration) time.Duration
		slow, busy float64 // shares of its writes, and at most of the time
	}{
		{"15 ms for a fifth of the time", spells(15 * time.Millisecond), .2, .21},
		{"60 ms for a fifth of the time", spells(60 * time.Millisecond), .2, .25},
		{"always 30 ms", func(time.Duration) time.Duration { return 30 * time.Millisecond }, 1, .21},
		{"30 ms once a credit is spent", func(at time.Duration) time.Duration { return min(at/time.Second*29+1, 30) * time.Millisecond }, .85, .3},
	} {
		synctest.Test(t, func(t *testing.T) {
			v := &pacedVolume{takes: tt.takes}
			w := v.watch()
			time.Sleep(lasts)
			if err := w.End(false); err != nil {
				t.Fatal(err)
			}
			d := measure.MergedRounds(v.seen)
			slow, busy := float64(d.CountAbove(.01))/float64(d.Count()), float64(v.busy.Load())/float64(lasts)
			if math.Abs(slow-tt.slow) > .02 || busy > tt.busy {
				t.Errorf("%s: %.2f of %d writes are slow, and took %.2f of the time; want %v and at most %v", tt.name, slow, d.Count(), busy, tt.slow, tt.busy)
			}
		})
	}
}

// Where no device is seen, the writes beside a step count for nothing, and take a fifth of the volume at most all the same.
func TestCanaryBesideAStep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const lasts = 20 * time.Second
		v := &pacedVolume{takes: func(time.Duration) time.Duration { return 150 * time.Millisecond }, unseen: true}
		w := v.watch()
		resume := w.Pause(probes.Info{NeedsCanary: true})
		time.Sleep(lasts)
		busy := float64(v.busy.Load()) / float64(lasts)
		resume()
		if err := w.End(false); err != nil || busy < .1 || busy > .21 {
			t.Errorf("it took %.2f of the time, want 0.1 to 0.21; error %v", busy, err)
		}
	})
}

// Where no device is seen, the canary keeps away from a step that gets answers, and sees the stall that ends them. The
// step's own limit is about its flushes, and on FUSE a write waits as well.
func TestCanaryAsksWhenAnswersEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const begins, ends = time.Second, 3500 * time.Millisecond
		v := &pacedVolume{takes: func(at time.Duration) time.Duration { return max(time.Millisecond, ends-at) }, unseen: true}
		w := v.watch()
		resume := w.Pause((&probes.Fsync{Pattern: "append", Size: probes.CanaryBytes, Concurrency: 1}).Info())
		for time.Since(v.began) < begins {
			time.Sleep(5 * time.Millisecond)
			w.Answered()
		}
		time.Sleep(ends - begins)
		resume()
		if err := w.End(false); err != nil {
			t.Fatal(err)
		}
		if longest := measure.MergedRounds(v.seen).Max(); longest < 2.25 || longest > 2.5 {
			t.Errorf("the longest write took %v s, want all of the stall but its first 0.2 s", longest)
		}
	})
}

// A canary that is ended behind the writes of a step that was cut does not know how long its own write would have
// taken: that is no quick one. Where the device is seen to stand still, it is known for how long.
func TestCanaryEndedBehindOthers(t *testing.T) {
	for name, seen := range map[string]bool{"the device is not seen": false, "it stands still": true} {
		synctest.Test(t, func(t *testing.T) {
			began, requests := time.Now(), atomic.Uint64{}
			stuck := func() bool { return time.Since(began) > 500*time.Millisecond }
			canary := probes.Canary{Size: probes.CanaryBytes, Every: 20 * time.Millisecond}
			var all []measure.Round
			w := canary.WatchVolume(probes.CanaryTarget{
				Write: func() (time.Duration, error) {
					if stuck() {
						time.Sleep(time.Minute)
					}
					time.Sleep(2 * time.Millisecond)
					requests.Add(1)
					return 0, nil
				},
				Completed: func() (uint64, bool) {
					if !seen {
						return 0, false
					}
					return 1000 + requests.Load(), stuck()
				},
				Sample: func() func() measure.Context { return func() measure.Context { return measure.Context{} } },
			}, func(r measure.Round) { all = append(all, r) })
			time.Sleep(700 * time.Millisecond)
			if err := w.End(true); err != nil {
				t.Fatal(err)
			}
			d := measure.MergedRounds(all)
			if d.Count() < 10 || d.Min() < .002 || seen != (d.Max() >= 3) {
				t.Errorf("%s: %d writes from %v to %v s", name, d.Count(), d.Min(), d.Max())
			}
			time.Sleep(2 * time.Minute) // until the last write has ended
		})
	}
}
