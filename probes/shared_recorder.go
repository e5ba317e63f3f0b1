package probes

import (
	"cmp"
	"sync"
	"time"

	"storebench/results/measure"
)

// sharedRecorder is a recorder that can be read while its writers are blocked on the disk. Each
// stream has a shard of its own, up to maxShards, so the locks are not contended.
type sharedRecorder struct {
	recorder *measure.Recorder
	locks    []sync.Mutex
}

// maxShards limits memory, at half a megabyte per shard.
const maxShards = 16

func newSharedRecorder(writers int, expected time.Duration) *sharedRecorder {
	shards := min(cmp.Or(writers, 1), maxShards)
	return &sharedRecorder{measure.NewRecorder(shards, expected), make([]sync.Mutex, shards)}
}

// record counts an operation that ended at end, relative to the start of the load.
func (r *sharedRecorder) record(writer int, end, latency time.Duration) {
	shard := writer % len(r.locks)
	r.locks[shard].Lock()
	defer r.locks[shard].Unlock()
	r.recorder.Shard(shard).Record(end, latency)
}

// distribution returns the operations recorded so far.
func (r *sharedRecorder) distribution() *measure.Distribution {
	for i := range r.locks {
		r.locks[i].Lock()
		defer r.locks[i].Unlock()
	}
	return r.recorder.Distribution()
}
