package probes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"storebench/internal/nats/natsfs"
	"storebench/internal/sys/volume"
	"storebench/internal/sys/writeback"
	"storebench/profiles/workload"
	"storebench/results/measure"
)

const (
	// maxColdSampleMessages limits the time to fill a sample with small messages.
	maxColdSampleMessages = 1_000_000
	// A sample has at least two cold blocks, so that one can be evicted while the other is loaded.
	minColdBlocks, maxColdBlocks = 2, 256
	// maxCachedBlocks is the number of streams that can load a cached block at once.
	maxCachedBlocks = 4
)

// blockSampleSpec is the size of a blockSample.
type blockSampleSpec struct {
	coldBlocks, cachedBlocks int64
	perBlock                 int64 // messages
	blockBytes               int64
	// rebuildsIndex makes each load index the keys of its block, as in a bucket whose blocks are rarely used.
	rebuildsIndex bool
}

// newBlockSampleSpec returns a sample of the blocks of g, with about coldBytes in cold ones.
func newBlockSampleSpec(g workload.StreamGroup, blockBytes, coldBytes int64) blockSampleSpec {
	perBlock := blockBytes / g.RecordSize()
	coldBlocks := min(coldBytes/blockBytes, maxColdSampleMessages/perBlock, maxColdBlocks)
	return blockSampleSpec{
		coldBlocks:   max(coldBlocks, minColdBlocks),
		cachedBlocks: int64(min(g.Count, maxCachedBlocks)),
		perBlock:     perBlock,
		blockBytes:   blockBytes,
	}
}

// footprint returns the space for the blocks, and for the one that receives the last message.
func (s blockSampleSpec) footprint() Footprint {
	if s.blockBytes == 0 {
		return Footprint{}
	}
	const filesPerBlock, filesPerStore, bytesPerFile = 2, 8, 4096
	blocks := s.coldBlocks + s.cachedBlocks + 1
	files := blocks*filesPerBlock + filesPerStore
	return Footprint{Bytes: blocks*s.blockBytes + files*bytesPerFile, Files: files}
}

// blockSample is a store that stands for the old blocks of a stream group. It has their size, messages, cipher and
// compression. Each block is unloaded after its use, so a few of them give the reads of a store of any size.
type blockSample struct {
	blockSampleSpec
	emulator *emulator
	store    *natsfs.Store
	// cold and cached queue the blocks that are ready for a load: those on the volume only, and those in the page cache.
	cold, cached chan sampleBlock
}

// sampleBlock is one block of a blockSample.
type sampleBlock struct {
	path string
	seq  uint64 // of its first message
}

// openBlockSample creates and fills the sample of g. The replay closes it, also after an error.
func (r *emulator) openBlockSample(ctx context.Context, p *prefiller, g *emulatedGroup) error {
	spec := g.random.blocks
	cfg := natsfs.StoreConfig{
		Name:             "sample-" + g.streams[0].Name,
		Subjects:         []string{">"},
		BlockSize:        uint64(min(spec.blockBytes, r.workload.Server.BlockSize(g.StreamGroup))),
		Compression:      natsfs.Compression(g.Config.Compression),
		Cipher:           natsfs.Cipher(r.workload.Server.Cipher),
		Key:              r.key,
		AsyncFlush:       true,
		DropSubjectIndex: spec.rebuildsIndex,
	}
	store, err := r.server.OpenStream(cfg)
	if err != nil {
		return err
	}
	s := &blockSample{
		blockSampleSpec: spec, emulator: r, store: store,
		cold: make(chan sampleBlock, spec.coldBlocks), cached: make(chan sampleBlock, spec.cachedBlocks),
	}
	g.random.sample = s
	if err := s.fill(ctx, p, g); err != nil {
		return fmt.Errorf("fill the sample of old blocks: %w", err)
	}
	return nil
}

// maxSampleFillTime ends the fill of a sample early on a slow volume, which reads few blocks in a round.
const maxSampleFillTime = 10 * time.Second

// fill writes the blocks and queues them.
func (s *blockSample) fill(ctx context.Context, p *prefiller, g *emulatedGroup) error {
	deadline := time.Now().Add(maxSampleFillTime)
	// A block is complete once the next one has begun, so the store is always one message ahead.
	if err := s.append(g, 1); err != nil {
		return err
	}
	for i := range s.cachedBlocks + s.coldBlocks {
		if len(s.cold) >= minColdBlocks && time.Now().After(deadline) {
			break
		}
		if err := p.pace(ctx, s.blockBytes); err != nil {
			return err
		}
		first := s.store.State().LastSeq
		if err := cmp.Or(s.append(g, s.perBlock), s.store.SyncBlocks()); err != nil {
			return err
		}
		paths := writeback.Blocks(s.store.Dir())
		if int64(len(paths)) != i+2 {
			return fmt.Errorf("found %d blocks instead of %d", len(paths), i+2)
		}
		queue := s.cold
		if i < s.cachedBlocks {
			queue = s.cached
		}
		cache, err := s.release(sampleBlock{paths[i], first}, queue)
		if err != nil {
			return err
		}
		p.note(cache)
	}
	return nil
}

// append stores messages of exactly the group's RecordSize.
func (s *blockSample) append(g *emulatedGroup, count int64) error {
	subjectLength := int(g.RecordSize() - recordBytes("", g.Size))
	subject := fmt.Sprintf("%0*d", subjectLength, 0)
	for n := range count {
		if s.rebuildsIndex {
			subject = fmt.Sprintf("%0*d", subjectLength, n)
		}
		if _, err := g.payload.storeMsg(s.store, subject); err != nil {
			return err
		}
	}
	return nil
}

// release unloads a block, evicts it if its queue is the cold one, and queues it. It returns the result of the
// eviction.
func (s *blockSample) release(block sampleBlock, queue chan sampleBlock) (*measure.Cache, error) {
	defer func() { queue <- block }()
	s.store.UnloadBlock(block.seq)
	if queue != s.cold {
		return &measure.Cache{}, nil
	}
	cache, err := evictFile(block.path)
	if errors.Is(err, volume.ErrNotSupported) {
		return &measure.Cache{Unknown: evictionUnsupported}, nil
	}
	return cache, err
}

// load loads the next block of a queue. It is safe for concurrent use. Once the replay is closed it does nothing,
// so that a backlog drains at once.
func (s *blockSample) load(queue chan sampleBlock) error {
	block := <-queue
	if s.emulator.isClosed() {
		queue <- block
		return nil
	}
	_, err := s.store.LoadMsg(block.seq)
	go func() { // a server does not wait for this
		_, err := s.release(block, queue)
		s.emulator.check(err)
	}()
	return err
}

// throughput loads the blocks of a queue one after another for a duration. It returns the bytes per second of the
// median load, so that one stall does not decide. A throttle that lets bursts pass shows in metrics.ReadThroughput.
func (s *blockSample) throughput(queue chan sampleBlock, duration time.Duration) (float64, error) {
	const clockResolution = 1e-6 // seconds
	var seconds []float64
	start := time.Now()
	for len(seconds) == 0 || time.Since(start) < duration {
		block := <-queue
		began := time.Now()
		_, loadErr := s.store.LoadMsg(block.seq)
		seconds = append(seconds, time.Since(began).Seconds())
		_, releaseErr := s.release(block, queue)
		if err := cmp.Or(loadErr, releaseErr); err != nil {
			return 0, err
		}
	}
	return float64(s.blockBytes) / max(measure.Median(seconds), clockResolution), nil
}
