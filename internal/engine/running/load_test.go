package running

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"storebench/internal/results/measure"
)

// Every request of every load is in a round, however long a load takes to prepare.
func TestLateLoadIsMeasuredInFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const rate = 20
		c := mustCheck(t, request(t))
		delays := []time.Duration{0, 5 * time.Second, time.Minute}
		latencies := make([]series, len(delays))
		var loads []loadFunc
		for i, delay := range delays {
			send := func(_ int64, due time.Time) { latencies[i].add(&c.rounds, due, time.Millisecond, nil) }
			loads = append(loads, func(awaitStart awaitStartFunc) error {
				time.Sleep(delay)
				return c.runOpenLoop(t.Context(), rate, &latencies[i], awaitStart, send)
			})
		}
		started := func(now time.Time) { c.rounds = newSchedule(now, c.warmup(), c.duration) }
		must(t, runTogether(loads, started))

		want := int64(rate * c.duration.Seconds())
		for i, delay := range delays {
			var all measure.Distribution
			for _, round := range latencies[i].take(&c.rounds) {
				all.Merge(round)
			}
			if all.Count() != want {
				t.Errorf("the load that was ready after %v has %d requests, want %d", delay, all.Count(), want)
			}
		}
	})
}

func TestFailedLoadDoesNotBlockOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		failure := errors.New("invalid load")
		failing := func(awaitStartFunc) error { return failure }
		waiting := func(awaitStart awaitStartFunc) error {
			awaitStart()
			return nil
		}
		starts := 0
		err := runTogether([]loadFunc{waiting, failing, waiting}, func(time.Time) { starts++ })
		if !errors.Is(err, failure) || starts != 1 {
			t.Errorf("got %v after %d starts, want %v after one", err, starts, failure)
		}
	})
}
