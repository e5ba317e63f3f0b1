package probes

import (
	"context"
	"math"
	"time"
)

// retentionParams turn the streams of an embedded server into work queues or KV buckets.
type retentionParams struct {
	WorkQueue  int           `param:"work-queue" min:"0" max:"1000000" help:"unacknowledged messages per work queue, removed in random order; 0: limits retention"`
	Keys       int           `param:"keys" min:"0" max:"1000000" help:"keys per KV bucket, written in random order; 0: no buckets"`
	History    int           `param:"history" min:"1" max:"64" help:"values kept per key (max_msgs_per_subject)"`
	TTL        time.Duration `param:"ttl" help:"TTL of KV values, at least 100ms; 0s: none"`
	PurgeEvery int           `param:"purge-every" min:"0" max:"1000000" help:"purge a key every this many KV puts; 0: never"`
}

// adjust resets parameters that do not apply. WorkQueue takes precedence over Keys.
func (p *retentionParams) adjust() {
	if p.WorkQueue > 0 {
		p.Keys = 0
	}
	if p.Keys == 0 {
		p.History, p.TTL, p.PurgeEvery = 1, 0, 0
	}
	if p.TTL > 0 {
		p.TTL = max(p.TTL, 100*time.Millisecond) // nats-server's minimum
	}
}

// perSubject returns max_msgs_per_subject; 0 is unlimited.
func (p retentionParams) perSubject() int {
	if p.Keys == 0 {
		return 0
	}
	return p.History
}

// retained returns the number of messages that each queue or bucket holds throughout a round.
func (p streamParams) retained() int { return p.WorkQueue + p.Keys*p.History }

// retainedBytes returns an upper bound on the size of one stream's retained messages.
func (p streamParams) retainedBytes() int64 {
	return int64(p.retained()) * (int64(p.MessageSize) + 2*recordOverhead) // a removal also writes a record
}

// removedBytes estimates the space that removed messages occupy until their block is compacted.
// With random removal, the oldest of n messages outlives about n×ln(n) later ones.
func (p streamParams) removedBytes() int64 {
	return int64(float64(p.retainedBytes()) * math.Log1p(float64(p.retained())))
}

// retainedFillTime returns the time allowed for fillRetained.
func (p streamParams) retainedFillTime() time.Duration {
	return prefillTime(int64(p.Streams)*p.retainedBytes()) + time.Duration(p.Streams*p.retained())*storeSetupTime
}

// keysMemory estimates the memory of the subject indexes of the streams and their blocks, doubled
// for garbage.
func (p streamParams) keysMemory() int64 {
	const perKey = 2 * 400
	return int64(p.Streams) * int64(p.Keys) * perKey
}

// fillRetained fills the work queues and KV buckets to their steady-state size.
func (s *streams) fillRetained(ctx context.Context, p streamParams) error {
	for i, store := range s.stores {
		for n := range p.retained() {
			err := context.Cause(ctx)
			switch {
			case err != nil:
			case s.buckets != nil: // History values per key
				err = s.buckets[i].set(store, n%p.Keys, s.payload)
			default:
				err = s.store(i)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}
