package probes

import (
	"math/rand/v2"
	"strconv"
	"sync/atomic"

	"storebench/internal/nats/natsfs"
)

// bucket generates the load of a KV bucket, which keeps the newest values of each key.
type bucket struct {
	prefix     string // of each key's subject
	keys       int
	purgeEvery uint64
	seed       uint64
	puts       atomic.Uint64
}

// newBucket returns the KV load generator of one stream.
func (p retentionParams) newBucket(stream int, random *rand.Rand) *bucket {
	return &bucket{prefix: streamSubject(stream) + ".", keys: p.Keys, purgeEvery: uint64(p.PurgeEvery), seed: random.Uint64()}
}

// put stores a value under a random key, so the message that is removed is not always the oldest.
// For a purge it then removes the key's older values synchronously, as nats-server does.
func (b *bucket) put(store *natsfs.Store, value []byte) error {
	n := b.puts.Add(1)
	var rng rand.PCG // one per message avoids a lock
	rng.Seed(b.seed, n)
	key := int(rng.Uint64() % uint64(b.keys))
	if err := b.set(store, key, value); err != nil || b.purgeEvery == 0 || n%b.purgeEvery != 0 {
		return err
	}
	return store.PurgeSubject(b.subject(key), 1)
}

// set stores a value under the key with the given index.
func (b *bucket) set(store *natsfs.Store, key int, value []byte) error {
	_, err := store.StoreMsg(b.subject(key), nil, value)
	return err
}

func (b *bucket) subject(key int) string { return b.prefix + strconv.Itoa(key) }
