package emulator

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"storebench/internal/nats/natsfs"
	"storebench/internal/probes/blocking"
	"storebench/internal/profiles/workload"
	"storebench/internal/results/measure"
	"storebench/internal/sys/volume"
	"storebench/internal/sys/writeback"
	"storebench/internal/upstream"
)

const (
	// maxColdSampleMessages limits the time to fill a sample with small messages.
	maxColdSampleMessages = 1_000_000
	// minColdBlocks lets one cold block be evicted while another is loaded.
	minColdBlocks = 2
	maxColdBlocks = 256
	// maxCachedBlocks is the number of streams that can load a cached block at once.
	maxCachedBlocks = 4
)

// blockSampleSpec is the size of a blockSample. It is zero for a group that needs no sample.
type blockSampleSpec struct {
	coldBlocks, cachedBlocks int64
	messagesPerBlock         int64
	blockBytes               int64
	// rebuildsIndex makes each load index the keys of its block, as in a bucket whose blocks are rarely used.
	rebuildsIndex bool
}

// newBlockSampleSpec returns the size of a sample of the blocks of g that has about coldBytes in cold blocks.
func newBlockSampleSpec(g workload.StreamGroup, blockBytes, coldBytes int64) blockSampleSpec {
	messagesPerBlock := blockBytes / g.RecordSize()
	coldBlocks := min(coldBytes/blockBytes, maxColdSampleMessages/messagesPerBlock, maxColdBlocks)
	return blockSampleSpec{
		coldBlocks:       max(coldBlocks, minColdBlocks),
		cachedBlocks:     int64(min(g.Count, maxCachedBlocks)),
		messagesPerBlock: messagesPerBlock,
		blockBytes:       blockBytes,
	}
}

// needed reports whether the group has random reads, and so needs a sample.
func (s blockSampleSpec) needed() bool { return s.blockBytes != 0 }

// footprint returns the space for the cold and cached blocks, and for the block with the last message.
func (s blockSampleSpec) footprint() Footprint {
	if !s.needed() {
		return Footprint{}
	}
	const (
		filesPerBlock = 2
		filesPerStore = 8
		bytesPerFile  = 4096
	)
	blocks := s.coldBlocks + s.cachedBlocks + 1
	files := blocks*filesPerBlock + filesPerStore
	return Footprint{Bytes: blocks*s.blockBytes + files*bytesPerFile, Files: files}
}

// blockSample is a store that stands in for the old blocks of a stream group, with the same block size,
// message size, cipher and compression. Each block is unloaded after its use, so a few blocks cause the same
// reads as a store of any size.
//
// The blocks circulate through two queues:
//
//	cached ──► load ──► unload ────────────► cached
//	cold   ──► load ──► unload ──► evict ──► cold
type blockSample struct {
	blockSampleSpec
	emulator *Emulator
	store    *natsfs.Store
	messages workload.StreamGroup // only their size and compression apply
	payloads *natsfs.PayloadPool
	cached   chan sampleBlock // the blocks that are ready for a load from the page cache
	cold     chan sampleBlock // the blocks that are ready for a load from the volume
}

// sampleBlock is one block of a blockSample.
type sampleBlock struct {
	path     string
	firstSeq uint64
}

// openBlockSamples creates and fills a sample for each group that has random reads.
func (e *Emulator) openBlockSamples(ctx context.Context, filler *prefiller) error {
	groups := e.groupsWithRandomReads()
	return blocking.ForEach(ctx, len(groups), prefillConcurrency, func(i int) error {
		g := groups[i]
		sample, err := e.openBlockSample(g.streams[0].Name, g.random.blocks, g.StreamGroup)
		if err != nil {
			return err
		}
		g.random.sample = sample // Emulator.Close closes it, also after an error
		return sample.fill(ctx, filler)
	})
}

// openBlockSample creates an empty sample for messages like those of g.
func (e *Emulator) openBlockSample(name string, spec blockSampleSpec, g workload.StreamGroup) (*blockSample, error) {
	store, err := e.server.OpenStream(natsfs.StoreConfig{
		Name:             "sample-" + name,
		Subjects:         []string{">"},
		BlockSize:        uint64(min(spec.blockBytes, upstream.LargeBlock)),
		Compression:      natsfs.Compression(g.Config.Compression),
		Cipher:           natsfs.Cipher(e.workload.Server.Cipher),
		Key:              e.key,
		AsyncFlush:       true,
		DropSubjectIndex: spec.rebuildsIndex,
	})
	if err != nil {
		return nil, err
	}
	return &blockSample{
		blockSampleSpec: spec,
		emulator:        e,
		store:           store,
		messages:        g,
		payloads:        natsfs.NewPayloadPool(int64(g.Size)),
		cached:          make(chan sampleBlock, spec.cachedBlocks),
		cold:            make(chan sampleBlock, spec.coldBlocks),
	}, nil
}

// maxSampleFillTime ends the fill of a sample early on a slow volume, which reads few blocks in a round
// anyway.
const maxSampleFillTime = 10 * time.Second

// fill writes and queues the cached blocks, and then the cold blocks.
func (s *blockSample) fill(ctx context.Context, filler *prefiller) error {
	deadline := time.Now().Add(maxSampleFillTime)
	// A block is complete only once the next block has begun, so the store is always one message ahead.
	if err := s.appendMessages(1); err != nil {
		return err
	}
	for i := range s.cachedBlocks + s.coldBlocks {
		if len(s.cold) >= minColdBlocks && time.Now().After(deadline) {
			break
		}
		if err := filler.pace(ctx, s.blockBytes); err != nil {
			return err
		}
		block, err := s.writeBlock(i)
		if err != nil {
			return fmt.Errorf("fill a sample of old blocks: %w", err)
		}
		queue := s.cold
		if i < s.cachedBlocks {
			queue = s.cached
		}
		cache, err := s.release(block, queue)
		if err != nil {
			return err
		}
		filler.addEviction(cache)
	}
	return nil
}

// writeBlock completes and syncs block i, counted from 0, which already has its first message. It also writes
// the first message of the next block.
func (s *blockSample) writeBlock(i int64) (sampleBlock, error) {
	firstSeq := s.store.State().LastSeq
	appendErr := s.appendMessages(s.messagesPerBlock)
	syncErr := s.store.SyncBlocks()
	if err := cmp.Or(appendErr, syncErr); err != nil {
		return sampleBlock{}, err
	}
	paths := writeback.Blocks(s.store.Dir())
	want := i + 2 // blocks 0 to i, and the next
	if int64(len(paths)) != want {
		return sampleBlock{}, fmt.Errorf("found %d blocks instead of %d", len(paths), want)
	}
	return sampleBlock{path: paths[i], firstSeq: firstSeq}, nil
}

// appendMessages stores count messages, with subjects that pad them to exactly their RecordSize. The
// subjects are all the same, unless each load is to rebuild an index of keys.
func (s *blockSample) appendMessages(count int64) error {
	subjectLength := int(s.messages.RecordSize() - natsfs.RecordBytes("", int64(s.messages.Size)))
	subject := fmt.Sprintf("%0*d", subjectLength, 0)
	for n := range count {
		if s.rebuildsIndex {
			subject = fmt.Sprintf("%0*d", subjectLength, n)
		}
		if _, err := s.payloads.StoreMsg(s.store, subject); err != nil {
			return err
		}
	}
	return nil
}

// release unloads a block from the heap and puts it into queue, even after an error. For the cold queue, it
// first evicts the block from the page cache, and returns what remains cached.
func (s *blockSample) release(block sampleBlock, queue chan sampleBlock) (*measure.Cache, error) {
	defer func() { queue <- block }()
	if queue == s.cold {
		return s.evict(block)
	}
	s.store.UnloadBlock(block.firstSeq)
	return &measure.Cache{}, nil
}

// evict removes a block from the heap and from the page cache, and returns what remains cached.
func (s *blockSample) evict(block sampleBlock) (*measure.Cache, error) {
	s.store.UnloadBlock(block.firstSeq)
	return volume.EvictFiles(block.path)
}

// load waits for the next block of a queue, and loads it. It is safe for concurrent use. Once the emulator is
// closed it loads nothing, so that a backlog drains at once.
func (s *blockSample) load(queue chan sampleBlock) error {
	block := <-queue
	if s.emulator.isClosed() {
		queue <- block
		return nil
	}
	_, err := s.store.LoadMsg(block.firstSeq)
	go func() { // the release is not a server's work, so it must not add to the latency
		_, err := s.release(block, queue)
		s.emulator.failOn(err)
	}()
	return err
}

// throughput loads the blocks of a queue one after another for a duration, and at least once. It returns the
// bytes per second of the median load, so that one stall does not decide. The median may miss a throttle that
// allows bursts, but metrics.ReadThroughput shows such a throttle.
func (s *blockSample) throughput(queue chan sampleBlock, duration time.Duration) (float64, error) {
	const clockResolution = 1e-6 // seconds
	var loadSeconds []float64
	start := time.Now()
	for len(loadSeconds) == 0 || time.Since(start) < duration {
		block := <-queue
		began := time.Now()
		_, loadErr := s.store.LoadMsg(block.firstSeq)
		loadSeconds = append(loadSeconds, time.Since(began).Seconds())
		_, releaseErr := s.release(block, queue)
		if err := cmp.Or(loadErr, releaseErr); err != nil {
			return 0, err
		}
	}
	median := max(measure.Median(loadSeconds), clockResolution)
	return float64(s.blockBytes) / median, nil
}
