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

// TestReplicated: messages that come during a flush share the next one, and each waits for the faster of two
// followers, which needed as long for earlier ones.
func TestReplicated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		takes := []time.Duration{20, 10, 30, 40}
		var entries []int
		log := NewGroupCommitModel(6, func(messages int) error {
			time.Sleep(takes[len(entries)] * time.Millisecond)
			entries = append(entries, messages)
			return nil
		})
		publish := func(publisher int) (took time.Duration) {
			start := time.Now()
			if err := log.Publish(publisher); err != nil {
				t.Error(err)
			}
			return time.Since(start).Round(time.Millisecond / 2)
		}
		publish(0) // without followers that were seen yet
		publish(0)
		var all sync.WaitGroup
		all.Go(func() {
			// Flushed for 30 ms, by a follower in 9.5 ms; the leader reads that after the next flush.
			if took := publish(0); took != 70*time.Millisecond {
				t.Errorf("the first took %v", took)
			}
		})
		time.Sleep(time.Millisecond)
		for i := range 5 {
			all.Go(func() {
				if took := publish(1 + i); took != (29+40)*time.Millisecond+19*time.Millisecond/2 {
					t.Errorf("one of five took %v", took)
				}
			})
		}
		all.Wait()
		if len(entries) != 4 || entries[3] != 5 {
			t.Errorf("flushes had %v messages", entries)
		}
	})
}

// TestReplicatedBadMoment: one slow flush of the leader holds up its own message, and none after it.
func TestReplicatedBadMoment(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const bad = 10
		n := 0
		log := NewGroupCommitModel(1, func(int) error {
			if time.Sleep(time.Millisecond); n == bad {
				time.Sleep(time.Second)
			}
			return nil
		})
		for ; n < 2*bad; n++ {
			sent := time.Now()
			if err := log.Publish(0); err != nil || (time.Since(sent) > 5*time.Millisecond) != (n == bad) {
				t.Errorf("message %d waited for %v: %v", n, time.Since(sent), err)
			}
		}
	})
}

// TestReplicatedWithoutPause: of 16 publishers that wait for each acknowledgement, the slowest waited for about twice as
// many flushes as most, as in a real group.
func TestReplicatedWithoutPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		random := rand.New(rand.NewPCG(1, 2))
		log := NewGroupCommitModel(16, func(int) error {
			time.Sleep(time.Duration(98+random.IntN(5)) * time.Millisecond)
			return nil
		})
		p50, p99 := waits(log)
		if p50 < 280*time.Millisecond || p50 > 330*time.Millisecond || p99 < 380*time.Millisecond || p99 > 620*time.Millisecond {
			t.Errorf("p50 %v, p99 %v with flushes of 100 ms", p50, p99)
		}
	})
}

// TestAlone: with one replica, messages that come while others are stored are acknowledged together.
func TestAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := newAlone(4, rand.New(rand.NewPCG(1, 2)), func(messages int) error { time.Sleep(time.Duration(messages) * 10 * time.Millisecond); return nil })
		var all sync.WaitGroup
		all.Go(func() { _ = log.Publish(3) })
		time.Sleep(time.Millisecond)
		start := time.Now()
		for i := range 3 {
			all.Go(func() {
				_ = log.Publish(i)
				if took := time.Since(start); took != (9+30)*time.Millisecond {
					t.Errorf("one of three took %v", took)
				}
			})
		}
		all.Wait()
	})
}

func TestReplicatedFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		broken := errors.New("broken")
		log := NewGroupCommitModel(3, func(int) error { time.Sleep(time.Second); return broken })
		var all sync.WaitGroup
		for i := range 3 {
			all.Go(func() {
				if err := log.Publish(i); !errors.Is(err, broken) {
					t.Errorf("%v", err)
				}
			})
		}
		all.Wait()
	})
}

// TestAloneWaits: on a real server p99 of 16 publishers to a stream was 1.7 times their mean wait, on three volumes.
func TestAloneWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const each, mean = 10 * time.Millisecond, 160 * time.Millisecond
		_, p99 := waits(newAlone(16, rand.New(rand.NewPCG(1, 2)), func(messages int) error { time.Sleep(time.Duration(messages) * each); return nil }))
		if p99 < mean*13/10 || p99 > 2*mean {
			t.Errorf("p99 is %v, the mean %v", p99, mean)
		}
	})
}

// waits are those of 16 publishers without pause.
func waits(log *GroupCommitModel) (p50, p99 time.Duration) {
	var mu sync.Mutex
	var took []time.Duration
	var all sync.WaitGroup
	for i := range 16 {
		all.Go(func() {
			for range 500 {
				start := time.Now()
				_ = log.Publish(i)
				mu.Lock()
				took = append(took, time.Since(start))
				mu.Unlock()
			}
		})
	}
	all.Wait()
	slices.Sort(took)
	return took[len(took)/2], took[len(took)*99/100]
}
