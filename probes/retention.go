package probes

import (
	"context"
	"math"
	"time"
)

// retentionParams say what the streams of an embedded server keep, where that is not just the
// newest messages. Each stream is a work queue, a KV bucket or neither.
type retentionParams struct {
	WorkQueue  int           `param:"work-queue" min:"0" max:"1000000" help:"messages of a stream that wait for their acknowledgement, which removes them, in any order; 0: a stream with limits, which removes only its oldest messages"`
	Keys       int           `param:"keys" min:"0" max:"1000000" help:"keys of each KV bucket that the streams are; every message is a value of any of them; 0: no buckets"`
	History    int           `param:"history" min:"1" max:"64" help:"values that a KV bucket keeps of each key (max_msgs_per_subject)"`
	TTL        time.Duration `param:"ttl" help:"age at which a KV bucket drops a value, at least 100ms; 0s: never"`
	PurgeEvery int           `param:"purge-every" min:"0" max:"1000000" help:"one of so many messages of a KV bucket purges its key: all older values go; 0: none does"`
}

// adjust drops what does not go together: a work queue is no bucket, and only a bucket has
// keys with a history.
func (p *retentionParams) adjust() {
	if p.WorkQueue > 0 {
		p.Keys = 0
	}
	if p.Keys == 0 {
		p.History, p.TTL, p.PurgeEvery = 1, 0, 0
	}
	if p.TTL > 0 {
		p.TTL = max(p.TTL, 100*time.Millisecond) // the least that nats-server takes
	}
}

// perSubject is how many messages a stream keeps of each subject at most; 0: all.
func (p retentionParams) perSubject() int {
	if p.Keys == 0 {
		return 0
	}
	return p.History
}

// kept is how many messages each stream holds before a round begins, and goes on holding.
func (p streamParams) kept() int { return p.WorkQueue + p.Keys*p.History }

// keptBytes is what these take.
func (p streamParams) keptBytes() int64 {
	return int64(p.kept()) * (int64(p.MessageSize) + 2*recordOverhead) // a removal writes a record, too
}

// removedBytes is what a stream holds of removed messages at most: they lie among the others
// until their block is written anew. The oldest of n messages that go in any order
// waits for about n×ln(n) later ones.
func (p streamParams) removedBytes() int64 {
	return int64(float64(p.keptBytes()) * math.Log1p(float64(p.kept())))
}

// keptTime is how long storing them may take.
func (p streamParams) keptTime() time.Duration {
	return preparation(int64(p.Streams)*p.keptBytes()) + time.Duration(p.Streams*p.kept())*storePreparation
}

// keysMemory is what nats-server takes in memory for the keys, in the stream and in each
// block, and as much again until the garbage collector runs.
func (p streamParams) keysMemory() int64 {
	const perKey = 2 * 400
	return int64(p.Streams) * int64(p.Keys) * perKey
}

// fillKept stores what the streams keep.
func (s *streams) fillKept(ctx context.Context, p streamParams) error {
	for i, store := range s.stores {
		for n := range p.kept() {
			err := context.Cause(ctx)
			switch {
			case err != nil:
			case s.buckets != nil: // each key as often as it has values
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
