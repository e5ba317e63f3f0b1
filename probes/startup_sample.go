package probes

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"time"

	"storebench/internal/nats/natsfs"
	"storebench/profiles/workload"
	"storebench/results/measure"
)

// A sample grows from minSampleBytes while writing and reading it takes less than sampleGrowthTime. It is then
// timed samplePasses times, so that one stall does not decide.
const (
	minSampleBytes, maxSampleBytes = 8 << 20, 128 << 20
	sampleGrowth, sampleGrowthTime = 4, 400 * time.Millisecond
	samplePasses                   = 3
	// A server recovers up to 64 streams at once. A sample has enough of them to keep the CPUs and the volume busy.
	minSampleStreams, maxSampleStreams = 4, 16
)

// sampleGroup is a number of bytes of the streams of a group.
type sampleGroup struct {
	workload.StreamGroup
	bytes float64
}

// sampleStore is one closed store of a sample.
type sampleStore struct {
	dir    string
	config natsfs.StoreConfig
}

// storeOp is what a starting server does with one store.
type storeOp func(sampleStore) error

// openClean opens a store that was closed, which reads its index.
func openClean(s sampleStore) error {
	store, err := natsfs.OpenStore(s.dir, s.config)
	if err != nil {
		return err
	}
	return store.Abandon()
}

// openCrashed opens a store without its index, which reads every block. An outdated index has the same effect.
func openCrashed(s sampleStore) error {
	if err := os.Remove(filepath.Join(s.dir, "msgs", "index.db")); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return openClean(s)
}

// scan opens a store and loads each of its messages, as rebuildDedupe in nats-server's stream.go does.
func scan(s sampleStore) error {
	store, err := natsfs.OpenStore(s.dir, s.config)
	if err != nil {
		return err
	}
	reader := store.NewReader(">")
	reader.Seek(1)
	for seq := uint64(1); seq > 0 && err == nil; {
		seq, _, err = reader.Next()
	}
	return errors.Join(err, store.Abandon())
}

// storeSampler times operations on small copies of streams.
type storeSampler struct {
	dir    string
	server workload.Server
	key    natsfs.Key
	cache  *measure.Cache // what remained after the evictions
}

// extrapolate returns the time that op takes for all bytes of the groups, whose streams run it concurrently.
func (s *storeSampler) extrapolate(ctx context.Context, groups []sampleGroup, op storeOp) (startTime, error) {
	total := 0.0
	for _, g := range groups {
		total += g.bytes
	}
	for size := float64(minSampleBytes); total > 0; size *= sampleGrowth {
		began := time.Now()
		stores, bytes, err := s.build(ctx, groups, min(1, size/total), total)
		if err != nil {
			return startTime{}, err
		}
		first, err := s.pass(ctx, stores, op, true)
		if err != nil {
			return startTime{}, err
		}
		if size < min(total, maxSampleBytes) && time.Since(began) < sampleGrowthTime {
			continue
		}
		cold, cached := []float64{first}, []float64{}
		for len(cached) < samplePasses && err == nil {
			var seconds float64
			seconds, err = s.pass(ctx, stores, op, false)
			if cached = append(cached, seconds); len(cold) < samplePasses && err == nil {
				seconds, err = s.pass(ctx, stores, op, true)
				cold = append(cold, seconds)
			}
		}
		scale := total / bytes
		return startTime{measure.Median(cold) * scale, measure.Median(cached) * scale}, err
	}
	return startTime{}, nil
}

// build replaces the sample with a share of each group, and returns its stores and their bytes. total is the
// bytes of all groups.
func (s *storeSampler) build(
	ctx context.Context, groups []sampleGroup, share, total float64,
) (stores []sampleStore, bytes float64, _ error) {
	if err := os.RemoveAll(s.dir); err != nil {
		return nil, 0, err
	}
	concurrency := float64(min(max(runtime.GOMAXPROCS(0), minSampleStreams), maxSampleStreams))
	for _, g := range groups {
		streams := min(g.Count, int(math.Ceil(concurrency*g.bytes/total)))
		for range streams {
			messages := int64(math.Ceil(share * g.bytes / float64(streams) / float64(g.RecordSize())))
			store, err := s.buildStore(ctx, streamName(len(stores)), g.StreamGroup, messages)
			if err != nil {
				return nil, 0, err
			}
			stores, bytes = append(stores, store), bytes+float64(messages*g.RecordSize())
		}
	}
	return stores, bytes, nil
}

// buildStore creates a store with the blocks of g, and as many messages per key.
func (s *storeSampler) buildStore(
	ctx context.Context, name string, g workload.StreamGroup, messages int64,
) (sampleStore, error) {
	perKey := messages
	if size, known := g.FullSize(); known && g.EffectiveKeys() > 0 {
		perKey = max(1, int64(size)/g.RecordSize()/int64(g.EffectiveKeys()))
	}
	config := natsfs.StoreConfig{
		Name: name, Subjects: []string{subjectPrefix + ".>"}, BlockSize: natsfs.StreamBlockSize(limitsOf(s.server, g)),
		Compression: natsfs.Compression(g.Config.Compression), Cipher: natsfs.Cipher(s.server.Cipher), Key: s.key,
		AsyncFlush: true,
	}
	if g.Config.MaxMsgsPerSubject > 0 {
		config.PerSubject = int(perKey)
	}
	sample := sampleStore{filepath.Join(s.dir, name), config}
	store, err := natsfs.OpenStore(sample.dir, config)
	if err != nil {
		return sample, err
	}
	keys := (messages + perKey - 1) / perKey
	payloads := newPayloadPool(g.Size)
	for n := int64(0); n < messages && err == nil; n++ {
		_, err = payloads.storeMsg(store, subjectPrefix+"."+strconv.FormatInt(n%keys, 10))
		err = cmp.Or(err, context.Cause(ctx))
	}
	return sample, errors.Join(err, store.Close())
}

// pass runs op on all stores at once, and returns the seconds until the last is done.
func (s *storeSampler) pass(ctx context.Context, stores []sampleStore, op storeOp, cold bool) (float64, error) {
	if cold {
		if err := s.evict(); err != nil {
			return 0, err
		}
	}
	began := time.Now()
	err := forEach(ctx, len(stores), len(stores), func(i int) error { return op(stores[i]) })
	return time.Since(began).Seconds(), err
}

// evict evicts the blocks, their keys and a large index. The other files are read once per stream, so their
// cost must not be scaled.
func (s *storeSampler) evict() error {
	const smallIndex = 64 << 10
	if err := Syncfs(s.dir); err != nil {
		return err
	}
	cache, err := evictFiles(s.dir, func(path string, size int64) bool {
		ofBlock := slices.Contains([]string{".blk", ".key"}, filepath.Ext(path))
		return filepath.Base(filepath.Dir(path)) == "msgs" && (ofBlock || size > smallIndex)
	})
	if err == nil {
		s.cache = addCache(s.cache, cache)
	}
	return err
}
