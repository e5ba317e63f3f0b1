package probes

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"time"

	"storebench/internal/nats/corruption"
	"storebench/internal/nats/natsfs"
	"storebench/internal/probes/blocking"
	"storebench/internal/profiles/workload"
	"storebench/internal/results/measure"
	"storebench/internal/text/units"
	"storebench/internal/upstream"
)

// A sample is a small copy of the streams, on which a part of a start is timed. It starts at minSampleBytes. It
// grows by the factor sampleGrowth, up to maxSampleBytes, for as long as writing and reading it takes less than
// sampleGrowthTime.
const (
	minSampleBytes   = 8 << 20
	maxSampleBytes   = 128 << 20
	sampleGrowth     = 4
	sampleGrowthTime = 400 * time.Millisecond
)

// samplePasses is how often a sample is timed, both cold and cached, so that one stall does not decide.
const samplePasses = 3

// A server recovers up to 64 streams at once. A sample has one stream per CPU within this range, which is
// enough to keep the CPUs and the volume busy.
const (
	minSampleStreams = 4
	maxSampleStreams = 16
)

// storeSampleFootprint returns the space for the largest sample that a storeSampler builds for w.
func storeSampleFootprint(w workload.Workload) Footprint {
	const maxFiles = 4096
	// Each stream is rounded up to a whole number of messages.
	rounding := workload.Sum(w, func(g workload.StreamGroup) int64 {
		return int64(min(g.Count, maxSampleStreams)) * g.RecordSize()
	})
	return Footprint{Bytes: maxSampleBytes + maxSampleBytes/4 + rounding, Files: maxFiles}
}

// sampleGroup is a stream group, with the bytes of its streams that a part of a start reads.
type sampleGroup struct {
	workload.StreamGroup
	bytes float64
	// oldBucket is set if the bytes include the replaced values of a KV bucket. nats-server does not record their
	// deletion in the blocks, so after a crash it finds them again and deletes them one by one.
	oldBucket bool
}

// sampleGroupBytes returns the bytes of all groups.
func sampleGroupBytes(groups []sampleGroup) float64 {
	var total float64
	for _, g := range groups {
		total += g.bytes
	}
	return total
}

// sampleStore is one closed store of a sample.
type sampleStore struct {
	dir      string
	config   natsfs.StoreConfig
	messages uint64
}

// checkCount returns an error unless all messages were found. nats-server drops damaged messages silently.
func (s sampleStore) checkCount(found uint64) error {
	if found == s.messages {
		return nil
	}
	return fmt.Errorf("%w: stream %q has %d of its %d messages", corruption.Err, s.config.Name, found, s.messages)
}

// storeOp is what a starting server does with one store.
type storeOp func(sampleStore) error

// openClean opens a store that was closed, which reads its index.
func openClean(s sampleStore) error {
	store, err := natsfs.OpenStore(s.dir, s.config)
	if err != nil {
		return err
	}
	return errors.Join(s.checkCount(store.State().Msgs), store.Abandon())
}

// openCrashed deletes the index of a store and opens it, which reads every block. After a crash, an outdated
// index has the same effect.
func openCrashed(s sampleStore) error {
	err := os.Remove(filepath.Join(s.dir, upstream.BlocksDir, upstream.StreamStateFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return openClean(s)
}

// scanStore opens a store and loads each of its messages, as rebuildDedupe in nats-server's stream.go does.
func scanStore(s sampleStore) error {
	store, err := natsfs.OpenStore(s.dir, s.config)
	if err != nil {
		return err
	}
	reader := store.NewReader(">")
	reader.Seek(1)
	for found := uint64(0); ; found++ {
		seq, _, err := reader.Next()
		if err != nil {
			return errors.Join(err, store.Abandon())
		}
		if seq == 0 { // the end
			return errors.Join(s.checkCount(found), store.Abandon())
		}
	}
}

// storeSampler times operations on small copies of streams.
type storeSampler struct {
	dir    string
	server workload.Server
	key    natsfs.Key
	cache  *measure.Cache // what remained cached after the evictions
}

// extrapolate returns the time that op takes for all bytes of the groups, if their streams run it
// concurrently. It times op on a sample, which grows while that is fast, and scales the time up by the bytes.
func (s *storeSampler) extrapolate(ctx context.Context, groups []sampleGroup, op storeOp) (startupSeconds, error) {
	totalBytes := sampleGroupBytes(groups)
	if totalBytes <= 0 {
		return startupSeconds{}, nil
	}
	for size := float64(minSampleBytes); ; size *= sampleGrowth {
		began := time.Now()
		stores, sampleBytes, err := s.build(ctx, groups, min(1, size/totalBytes))
		if err != nil {
			return startupSeconds{}, err
		}
		firstCold, err := s.coldPass(ctx, stores, op)
		if err != nil {
			return startupSeconds{}, err
		}
		canGrow := size < min(totalBytes, maxSampleBytes)
		if canGrow && time.Since(began) < sampleGrowthTime {
			continue
		}
		median, err := s.medianOfPasses(ctx, stores, op, firstCold)
		scale := totalBytes / sampleBytes
		return startupSeconds{cold: median.cold * scale, cached: median.cached * scale}, err
	}
}

// medianOfPasses returns the medians of samplePasses cold and cached passes. The caller has done the first
// cold pass, which took firstCold seconds. The passes alternate, so that each cold pass warms the cache for
// the next.
func (s *storeSampler) medianOfPasses(
	ctx context.Context, stores []sampleStore, op storeOp, firstCold float64,
) (startupSeconds, error) {
	cold := []float64{firstCold}
	var cached []float64
	for range samplePasses {
		seconds, err := s.pass(ctx, stores, op)
		if err != nil {
			return startupSeconds{}, err
		}
		cached = append(cached, seconds)
		if len(cold) == samplePasses {
			break
		}
		seconds, err = s.coldPass(ctx, stores, op)
		if err != nil {
			return startupSeconds{}, err
		}
		cold = append(cold, seconds)
	}
	return startupSeconds{cold: measure.Median(cold), cached: measure.Median(cached)}, nil
}

// build replaces the sample with one that has a fraction of the bytes of each group. It returns the stores and
// their bytes. The groups divide the sample's streams in proportion to their bytes.
func (s *storeSampler) build(
	ctx context.Context, groups []sampleGroup, fraction float64,
) (stores []sampleStore, bytes float64, _ error) {
	if err := os.RemoveAll(s.dir); err != nil {
		return nil, 0, err
	}
	totalBytes := sampleGroupBytes(groups)
	totalStreams := max(runtime.GOMAXPROCS(0), minSampleStreams)
	totalStreams = min(totalStreams, maxSampleStreams)
	for _, g := range groups {
		proportionalStreams := int(math.Ceil(float64(totalStreams) * g.bytes / totalBytes))
		streams := min(g.Count, proportionalStreams)
		for range streams {
			bytesPerStream := fraction * g.bytes / float64(streams)
			messages := int64(math.Ceil(bytesPerStream / float64(g.RecordSize())))
			store, err := s.buildStore(ctx, streamName(len(stores)), g, messages)
			if err != nil {
				return nil, 0, err
			}
			stores = append(stores, store)
			bytes += float64(messages * g.RecordSize())
		}
	}
	return stores, bytes, nil
}

// buildStore creates, fills and closes a store that has the block size and the message size of g.
func (s *storeSampler) buildStore(ctx context.Context, name string, g sampleGroup, messages int64) (sampleStore, error) {
	blockSize := s.server.BlockSize(g.StreamGroup)
	keys := keysInTurn(g.StreamGroup, messages)
	// With larger values, the deletions take little time compared with reading the blocks.
	if g.oldBucket && blockSize/g.RecordSize() >= 2*replacementCycle {
		keys = replacedKeys(messages)
	}
	config := natsfs.StoreConfig{
		Name:        name,
		Subjects:    []string{subjectPrefix + ".>"},
		BlockSize:   uint64(blockSize),
		Compression: natsfs.Compression(g.Config.Compression),
		Cipher:      natsfs.Cipher(s.server.Cipher),
		Key:         s.key,
		AsyncFlush:  true,
	}
	sample := sampleStore{dir: filepath.Join(s.dir, name), config: config, messages: uint64(keys.kept)}
	sample.config.PerSubject = keys.limit
	store, err := natsfs.OpenStore(sample.dir, config) // without the limit, so that the recovery does the deleting
	if err != nil {
		return sample, err
	}
	err = fillKeys(ctx, store, messages, keys, g.Size)
	return sample, errors.Join(err, store.Close())
}

// sampleKeys assigns the messages of a sample to their keys.
type sampleKeys struct {
	of    func(message int64) int64
	limit int   // max_msgs_per_subject; 0 is unlimited
	kept  int64 // the messages that the limit leaves
}

// keysInTurn cycles through as many keys as give each the messages per key of g. If g has no keys or its size is
// unknown, all messages share one key.
func keysInTurn(g workload.StreamGroup, messages int64) sampleKeys {
	messagesPerKey := messages
	if size, known := g.FullSize(); known && g.EffectiveKeys() > 0 {
		groupMessages := int64(size) / g.RecordSize()
		messagesPerKey = max(1, groupMessages/int64(g.EffectiveKeys()))
	}
	count := (messages + messagesPerKey - 1) / messagesPerKey // rounded up
	keys := sampleKeys{of: func(message int64) int64 { return message % count }, kept: messages}
	if g.Config.MaxMsgsPerSubject > 0 {
		keys.limit = int(messagesPerKey)
	}
	return keys
}

// A server compacts a block once over half of it is replaced. The sample of an old bucket stays just short of that, which
// is the most work for a recovery and leaves the blocks unchanged for the next pass. In each cycle of messages, seven
// keys are written twice and the eighth once.
const (
	replacementCycle = 15
	keysPerCycle     = 8
)

// replacedKeys returns the keys of an old bucket, in random order. Each value of a history counts as a key of its own.
func replacedKeys(messages int64) sampleKeys {
	position := func(message int64) int64 {
		return message/replacementCycle*keysPerCycle + message%replacementCycle/2
	}
	count := position(messages-1) + 1
	order := rand.Perm(int(count))
	return sampleKeys{of: func(message int64) int64 { return int64(order[position(message)]) }, limit: 1, kept: count}
}

// fillKeys stores messages of the given size under their keys.
func fillKeys(ctx context.Context, store *natsfs.Store, messages int64, keys sampleKeys, size units.Size) error {
	payloads := natsfs.NewPayloadPool(int64(size))
	for n := range messages {
		subject := subjectPrefix + "." + strconv.FormatInt(keys.of(n), 10)
		if _, err := payloads.StoreMsg(store, subject); err != nil {
			return err
		}
		if err := context.Cause(ctx); err != nil {
			return err
		}
	}
	return nil
}

// pass runs op on all stores at once, and returns the seconds until the last store is done.
func (s *storeSampler) pass(ctx context.Context, stores []sampleStore, op storeOp) (float64, error) {
	began := time.Now()
	err := blocking.ForEach(ctx, len(stores), len(stores), func(i int) error { return op(stores[i]) })
	return time.Since(began).Seconds(), err
}

// coldPass is a pass after the sample has been evicted from the page cache.
func (s *storeSampler) coldPass(ctx context.Context, stores []sampleStore, op storeOp) (float64, error) {
	if err := s.evict(); err != nil {
		return 0, err
	}
	return s.pass(ctx, stores, op)
}

// evict syncs the sample, and evicts the files that grow with a stream from the page cache. The other files
// are read once per stream, so their cost must not be scaled up by the bytes.
func (s *storeSampler) evict() error {
	if err := Syncfs(s.dir); err != nil {
		return err
	}
	cache, err := evictFiles(s.dir, growsWithStream)
	if err != nil {
		return err
	}
	s.cache = s.cache.Plus(cache)
	return nil
}

// growsWithStream reports whether a file of a store is a block, the encryption key of a block, or a large
// index.
func growsWithStream(path string, size int64) bool {
	const smallIndexBytes = 64 << 10
	if filepath.Base(filepath.Dir(path)) != upstream.BlocksDir {
		return false
	}
	extension := filepath.Ext(path)
	return extension == upstream.BlockExtension || extension == upstream.KeyExtension || size > smallIndexBytes
}
