package probes

import (
	"sync/atomic"
	"time"

	"storebench/profiles/workload"
)

// emulatedGroup is one stream group of a replay.
type emulatedGroup struct {
	workload.StreamGroup
	subject string // of its measurements
	streams []*emulatedStream
	payload *payloadPool
	latency *sharedRecorder // from when a message was due until it was stored
	random  randomReads
	// The I/O that the stores were asked for, apart from the Raft logs and the periodic syncs.
	storedBytes, stateWrites, fsyncs atomic.Int64
}

// backlog returns the age of the oldest message that is due but not stored, or delivered but not
// acknowledged, or of the oldest unanswered get.
func (g *emulatedGroup) backlog(now time.Time) time.Duration {
	age := max(0, now.Sub(g.oldestUnstored()), now.Sub(g.oldestUnanswered()))
	for _, s := range g.streams {
		for _, c := range s.consumers {
			age = max(age, c.backlog(now))
		}
	}
	return age
}

// oldestUnstored returns when the first message that is not stored yet was or will be due.
func (g *emulatedGroup) oldestUnstored() time.Time {
	return g.earliest(func(s *emulatedStream) time.Time { return s.due(s.stored.Load()) })
}

// oldestUnanswered returns when the first get that is not answered yet was or will be due.
func (g *emulatedGroup) oldestUnanswered() time.Time {
	return g.earliest(func(s *emulatedStream) time.Time { return s.getDue(s.answered.Load()) })
}

// earliest returns the minimum of a time over the streams of g.
func (g *emulatedGroup) earliest(of func(*emulatedStream) time.Time) time.Time {
	earliest := of(g.streams[0])
	for _, s := range g.streams[1:] {
		if t := of(s); t.Before(earliest) {
			earliest = t
		}
	}
	return earliest
}
