package results

import "time"

// Promise is what a verdict with exit code 0 claims about real servers that run the workload on the volume. They
// lose no publish and no leader under steady load, a restarted one rejoins, and they keep these times.
type Promise struct {
	Ack time.Duration // the max latency of a publish ack
	// StreamFailover and ConsumerFailover are the times from the loss of a server until all replicated streams
	// accept messages, and until all their consumers deliver them.
	StreamFailover, ConsumerFailover time.Duration
}

var (
	// PassPromise is that of Pass. nats-server logs a warning after 2 s, and the failover times allow for a repeated
	// election timeout of 4 to 9 s.
	PassPromise = Promise{Ack: 2 * time.Second, StreamFailover: 15 * time.Second, ConsumerFailover: 25 * time.Second}
	// WarnPromise is that of Warn. Clients time out after 5 s by default.
	WarnPromise = Promise{Ack: 5 * time.Second, StreamFailover: 30 * time.Second, ConsumerFailover: 50 * time.Second}
)
