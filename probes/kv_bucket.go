package probes

import (
	"math/rand/v2"
	"strconv"
	"sync/atomic"

	"storebench/internal/nats/natsfs"
)

// bucket is a stream that is a KV bucket: each message is a value of a key, and of each key
// only the newest ones are kept.
type bucket struct {
	prefix     string // of the keys' subjects
	keys       int
	purgeEvery uint64
	seed       uint64
	puts       atomic.Uint64
}

func (p retentionParams) newBucket(stream int, random *rand.Rand) *bucket {
	return &bucket{prefix: streamSubject(stream) + ".", keys: p.Keys, purgeEvery: uint64(p.PurgeEvery), seed: random.Uint64()}
}

// put stores a value of any key, for some are written more often than others: what goes is
// not always the oldest. Where it is a purge, all older values of the key go once it is
// stored, as in nats-server, and the writer waits for that.
func (b *bucket) put(store *natsfs.Store, value []byte) error {
	n := b.puts.Add(1)
	var any rand.PCG // one for each message needs no lock
	any.Seed(b.seed, n)
	key := int(any.Uint64() % uint64(b.keys))
	if err := b.set(store, key, value); err != nil || b.purgeEvery == 0 || n%b.purgeEvery != 0 {
		return err
	}
	return store.PurgeSubject(b.subject(key), 1)
}

// set stores a value of a key.
func (b *bucket) set(store *natsfs.Store, key int, value []byte) error {
	_, err := store.StoreMsg(b.subject(key), nil, value)
	return err
}

func (b *bucket) subject(key int) string { return b.prefix + strconv.Itoa(key) }
