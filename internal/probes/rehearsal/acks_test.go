package rehearsal

import (
	"context"
	"testing"
	"time"

	"storebench/internal/results/measure"
)

func TestOnlyAFailoverExcusesALostPublish(t *testing.T) {
	streams := newPlan(probeFor(fullStreams(2, 1e9))).streams
	leaderless, other := streams[0], streams[1]
	log := newAckLog()
	at := func(second int) time.Time { return log.start.Add(time.Duration(second) * time.Second) }
	lose := func(s *stream, due int) { log.add(s.Stream, at(due), at(due+5), 0, context.DeadlineExceeded) }

	log.nextPeriod(at(0))
	log.nextPeriod(at(20))
	log.beginOutage(at(20), streams[:1])
	log.endOutage(at(30))
	log.nextPeriod(at(40))
	log.add(other.Stream, at(19), at(22), 1, nil) // it belongs to the phase in which it was due
	lose(leaderless, 10)
	lose(leaderless, 19) // in flight at the kill
	lose(leaderless, 25)
	lose(other, 25)
	lose(leaderless, 30)

	r := measure.Rehearsal{Phases: make([]measure.Phase, 2)}
	log.describe(&r)
	steady, kill := r.Phases[0], r.Phases[1]
	if steady.Acks.Max() != 3 || steady.Acks.Lost() != 1 || steady.FailedOver != 1 {
		t.Errorf("steady: max %v, %d lost, %d failed over", steady.Acks.Max(), steady.Acks.Lost(), steady.FailedOver)
	}
	if kill.Acks.Lost() != 2 || kill.FailedOver != 1 {
		t.Errorf("kill: %d lost, %d failed over", kill.Acks.Lost(), kill.FailedOver)
	}
}

func TestTwoAcksOfOneSequenceNeedTwoMessages(t *testing.T) {
	s := newPlan(probeFor(fullStreams(1, 1e9))).streams[0]
	log := newAckLog()
	for range 2 {
		log.add(s.Stream, log.start, log.start, uint64(s.last+1), nil)
	}
	if messages, last := log.acked(s); messages != 2 || last != s.last+2 {
		t.Errorf("%d messages up to %d, after %d", messages, last, s.last)
	}
}
