package probes

import (
	"time"

	"storebench/results/measure"
)

// Load is a JetStream workload, with every default filled in. Each probe takes the part of it that
// it can generate.
type Load struct {
	Rate        float64 // total msg/s
	MessageSize measure.Size
	Streams     int
	Consumers   int     // over all streams
	Fanout      float64 // consumers that receive each message
	Replicas    int
	Keys        int     // over all streams
	EraseRate   float64 // msg/s deleted with erasure
	AtomicBatch int     // messages per batch; 0 for none
	Groups      int     // Raft groups on one server
	Stored      measure.Size

	// Settings of the server.
	Sync            string // default or always
	SyncInterval    time.Duration
	FsyncPerMessage bool // the server cannot batch the fsyncs of a replicated stream
	Cipher          string
	Compression     string
	Semaphore       int // max_concurrent_io; 0 keeps the default

	// Settings of each stream. A limit of 0 is none.
	Retention         string
	MaxMsgsPerSubject int
	MaxBytes          measure.Size
	MaxMsgs           int
	MaxAge            time.Duration
	PersistMode       string

	// Settings of each consumer.
	AckPolicy        string
	MemoryConsumers  bool
	ConsumerReplicas int // 0: as many as its stream
}

// capped returns the part of l that a probe of a single operation takes, so that a round fits into
// seconds and a few CPUs. Parameters that are set explicitly may exceed it.
func (l Load) capped() Load {
	const maxRate, maxStreams, maxConsumers = 50_000, 16, 200
	l.Rate = min(l.Rate, maxRate)
	l.Streams, l.Consumers = min(l.Streams, maxStreams), min(l.Consumers, maxConsumers)
	return l
}

// loadTaker is a probe whose parameters follow the workload.
type loadTaker interface{ takeLoad(Load) }

// ForLoad returns the named probe with the parameters that load implies, and then those in set, which
// is text from a profile or a flag. It returns an error if any parameter is out of range.
func ForLoad(name string, load Load, set map[string]string) (Probe, error) {
	p, err := New(name)
	if err != nil {
		return nil, err
	}
	if taker, ok := p.(loadTaker); ok {
		taker.takeLoad(load)
	}
	if err := setAll(p, set); err != nil {
		return nil, err
	}
	return p, validate(p)
}
