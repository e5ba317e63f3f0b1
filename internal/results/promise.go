package results

import (
	"time"

	"storebench/internal/profiles/workload"
)

// Promise is what a verdict with exit code 0 claims about real servers that run the workload on the volume:
// the servers lose no publish and no leader under steady load, a restarted server rejoins, and none of the
// times below is exceeded.
type Promise struct {
	Ack time.Duration // the max latency of a publish ack
	// StreamFailover is the time from the loss of a server until all replicated streams accept messages.
	StreamFailover time.Duration
	// ConsumerFailover is the time from the loss of a server until all their consumers deliver messages.
	ConsumerFailover time.Duration
}

var (
	// PassPromise is the promise of Pass. nats-server logs a warning after 2 s, and the failover times allow
	// for a repeated election timeout of 4 to 9 s.
	PassPromise = Promise{Ack: 2 * time.Second, StreamFailover: 15 * time.Second, ConsumerFailover: 25 * time.Second}
	// WarnPromise is the promise of Warn.
	WarnPromise = Promise{Ack: workload.AckTimeout, StreamFailover: 30 * time.Second, ConsumerFailover: 50 * time.Second}
)
