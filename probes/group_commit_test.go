package probes

import (
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// Messages that arrive during an fsync share the next one, and wait for the faster of two
// followers.
func TestGroupCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fsyncs := []time.Duration{20, 10, 30, 40}
		var entries []int
		model := NewGroupCommitModel(6, func(messages int) error {
			time.Sleep(fsyncs[len(entries)] * time.Millisecond)
			entries = append(entries, messages)
			return nil
		})
		publish := func(publisher int) (latency time.Duration) {
			start := time.Now()
			if err := model.Publish(publisher); err != nil {
				t.Error(err)
			}
			return time.Since(start).Round(time.Millisecond / 2)
		}
		publish(0) // no follower latency is known yet
		publish(0)
		var all sync.WaitGroup
		all.Go(func() {
			// 30 ms on the leader and 9.5 ms on a follower, whose response is read after the next
			// fsync.
			if latency := publish(0); latency != 70*time.Millisecond {
				t.Errorf("first publish took %v, want 70ms", latency)
			}
		})
		time.Sleep(time.Millisecond)
		for i := range 5 {
			all.Go(func() {
				if latency := publish(1 + i); latency != (29+40)*time.Millisecond+19*time.Millisecond/2 {
					t.Errorf("batched publish took %v, want 78.5ms", latency)
				}
			})
		}
		all.Wait()
		if len(entries) != 4 || entries[3] != 5 {
			t.Errorf("batch sizes = %v, want 4 batches, the last of 5", entries)
		}
	})
}

// One slow fsync on the leader delays only its own message.
func TestGroupCommitOutlier(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const bad = 10
		n := 0
		model := NewGroupCommitModel(1, func(int) error {
			if time.Sleep(time.Millisecond); n == bad {
				time.Sleep(time.Second)
			}
			return nil
		})
		for ; n < 2*bad; n++ {
			sent := time.Now()
			if err := model.Publish(0); err != nil || (time.Since(sent) > 5*time.Millisecond) != (n == bad) {
				t.Errorf("message %d waited for %v: %v", n, time.Since(sent), err)
			}
		}
	})
}

// With 16 closed-loop publishers, the tail latency is up to twice the median, as in a real cluster.
func TestGroupCommitClosedLoop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		random := rand.New(rand.NewPCG(1, 2))
		model := NewGroupCommitModel(16, func(int) error {
			time.Sleep(time.Duration(98+random.IntN(5)) * time.Millisecond)
			return nil
		})
		p50, p99 := closedLoopLatency(model)
		if p50 < 280*time.Millisecond || p50 > 330*time.Millisecond || p99 < 380*time.Millisecond || p99 > 620*time.Millisecond {
			t.Errorf("p50 %v, p99 %v with 100 ms fsyncs; want 280 to 330 ms and 380 to 620 ms", p50, p99)
		}
	})
}

// With one replica, messages that arrive during a store are acknowledged together.
func TestR1Batches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		model := newR1Model(4, rand.New(rand.NewPCG(1, 2)), func(messages int) error { time.Sleep(time.Duration(messages) * 10 * time.Millisecond); return nil })
		var all sync.WaitGroup
		all.Go(func() { _ = model.Publish(3) })
		time.Sleep(time.Millisecond)
		start := time.Now()
		for i := range 3 {
			all.Go(func() {
				_ = model.Publish(i)
				if latency := time.Since(start); latency != (9+30)*time.Millisecond {
					t.Errorf("batched publish took %v, want 39ms", latency)
				}
			})
		}
		all.Wait()
	})
}

func TestGroupCommitError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		broken := errors.New("broken")
		model := NewGroupCommitModel(3, func(int) error { time.Sleep(time.Second); return broken })
		var all sync.WaitGroup
		for i := range 3 {
			all.Go(func() {
				if err := model.Publish(i); !errors.Is(err, broken) {
					t.Errorf("Publish() = %v, want %v", err, broken)
				}
			})
		}
		all.Wait()
	})
}

// On a real server, p99 of 16 publishers was 1.7 times their mean latency, on three volumes.
func TestR1TailLatency(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const each, mean = 10 * time.Millisecond, 160 * time.Millisecond
		_, p99 := closedLoopLatency(newR1Model(16, rand.New(rand.NewPCG(1, 2)), func(messages int) error { time.Sleep(time.Duration(messages) * each); return nil }))
		if p99 < mean*13/10 || p99 > 2*mean {
			t.Errorf("p99 = %v, want 1.3 to 2 times the mean of %v", p99, mean)
		}
	})
}

// closedLoopLatency runs 16 closed-loop publishers.
func closedLoopLatency(model *GroupCommitModel) (p50, p99 time.Duration) {
	var mu sync.Mutex
	var latency []time.Duration
	var all sync.WaitGroup
	for i := range 16 {
		all.Go(func() {
			for range 500 {
				start := time.Now()
				_ = model.Publish(i)
				mu.Lock()
				latency = append(latency, time.Since(start))
				mu.Unlock()
			}
		})
	}
	all.Wait()
	slices.Sort(latency)
	return latency[len(latency)/2], latency[len(latency)*99/100]
}
