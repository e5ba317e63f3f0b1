package probes

import (
	"context"
	"fmt"
	"math"
	"time"

	"golang.org/x/sync/errgroup"

	"storebench/internal/nats/jsload"
	"storebench/internal/nats/natsfs"
	"storebench/profiles/workload"
	"storebench/results/measure"
)

// lostQuorum is lostQuorumInterval in nats-server's raft.go: how long a leader may go without
// hearing from a majority.
const lostQuorum = 10 * time.Second

// fullBlock is the number of bytes that nearly fill the 4 MiB block of a stream with limits.
const fullBlock = 3900 << 10

// restartSpec describes the data of a server that is restarted.
type restartSpec struct {
	Stores
	consumers int
	groups    int          // Raft groups
	stored    measure.Size // per stream
}

// newRestartSpec returns the part of the server that is restarted. It keeps the ratios of streams, consumers
// and Raft groups. All its streams have the messages of the group with the most streams.
func newRestartSpec(w workload.Workload) restartSpec {
	streamLimit := maxRestartStreams
	lastBlock := measure.Size(fullBlock)
	if w.Server.Encrypted() { // the whole last block of each stream is read, so it must have its real size
		lastBlock = meanFullBlock(w)
		streamLimit = min(streamLimit, int(maxRestartBytes/lastBlock))
	}
	streams, consumers := float64(w.StreamCount()), float64(workload.Sum(w, workload.StreamGroup.DurableConsumers))
	shrink := max(1, streams/float64(streamLimit), consumers/maxRestartConsumers)
	common := largestGroup(w, func(g workload.StreamGroup) int { return g.Count })
	r := restartSpec{
		Stores: Stores{
			Server:  workload.Server{Cipher: w.Server.Cipher, Semaphore: w.Server.Semaphore},
			Streams: int(math.Ceil(streams / shrink)), Size: common.Size, Compression: common.Config.Compression,
		},
		consumers: int(consumers / shrink),
	}
	r.groups = int(math.Round(float64(workload.Sum(w, workload.StreamGroup.DurableRaftGroups)) / r.scale(w)))
	r.stored = min(lastBlock, maxRestartBytes/measure.Size(r.Streams))
	if w.Stored() > 0 {
		r.stored = min(r.stored, max(4<<10, w.Stored()/measure.Size(streams)))
	}
	r.stored = max(r.stored, measure.Size(r.recordSize()))
	return r
}

// meanFullBlock returns the bytes that nearly fill a block, averaged over the streams of w.
func meanFullBlock(w workload.Workload) measure.Size {
	const filled = float64(fullBlock) / (4 << 20)
	blocks := workload.Sum(w, func(g workload.StreamGroup) float64 {
		return float64(g.Count) * float64(natsfs.StreamBlockSize(limitsOf(w.Server, g)))
	})
	return measure.Size(filled * blocks / float64(w.StreamCount()))
}

// scale returns how many times more streams and consumers w has than are restarted.
func (s restartSpec) scale(w workload.Workload) float64 {
	return float64(workload.Sum(w, assets)) / float64(s.Streams+s.consumers)
}

// recordSize returns the bytes that one message takes in a block.
func (s restartSpec) recordSize() int64 { return recordBytes(streamSubject(0), s.Size) }

// footprint returns the space for each stream, a block being compressed (at most 8 MB), and a few
// small files per block and consumer.
func (s restartSpec) footprint() Footprint {
	const minBlock, fsBlock = 32000, 4096 // nats-server's smallest block; a file system block
	stored := int64(s.stored)
	blocks := stored/minBlock + 4
	files := int64(s.Streams)*(2*blocks+32) + int64(s.consumers)*10 + int64(s.groups)*12 + 64
	return Footprint{Bytes: int64(s.Streams)*(stored+stored/4+min(stored, 8<<20)) + files*fsBlock, Files: files}
}

// overhead returns the time allowed to build, restart and stop the server.
func (s restartSpec) overhead() time.Duration {
	setup := prefillTime(int64(s.Streams)*int64(s.stored)) +
		time.Duration(s.Streams+s.consumers+s.groups)*groupSetupTime
	return setup + lostQuorum + 2*closeTimeout
}

// restartNode is a server that is filled, stopped cleanly and started again on one directory.
type restartNode struct {
	restartSpec
	dir    string
	key    natsfs.Key
	server *natsfs.Server // nil while stopped
}

// groupCreateConcurrency lets the groups share fsyncs while they are created.
const groupCreateConcurrency = 32

// build creates the streams, consumers and Raft groups, fills the streams, and stops the server.
func (n *restartNode) build(ctx context.Context) error {
	if err := n.openServer(ctx); err != nil {
		return err
	}
	var stores []*natsfs.Store
	for i := range n.Streams {
		store, err := n.server.CreateStream(ctx, n.streamConfig(i))
		if err != nil {
			return err
		}
		stores = append(stores, store)
	}
	for i := range n.consumers {
		if err := n.server.CreateConsumer(ctx, streamName(i%n.Streams), jsload.ConsumerName(i)); err != nil {
			return err
		}
	}
	if err := n.eachGroup(ctx, groupCreateConcurrency, n.server.CreateGroup); err != nil {
		return err
	}
	if err := n.fill(ctx, stores); err != nil {
		return err
	}
	return n.close(ctx)
}

// eachGroup calls fn for each Raft group of the server, at most limit at a time.
func (n *restartNode) eachGroup(ctx context.Context, limit int, fn func(name string) error) error {
	return forEach(ctx, n.groups, limit, func(i int) error { return fn(fmt.Sprintf("C-R3F-%05d", i)) })
}

// forEach calls fn(0) to fn(n-1), at most limit at a time. If ctx is canceled, it returns without
// waiting for the calls in progress, which may be blocked on the disk.
func forEach(ctx context.Context, n, limit int, fn func(i int) error) error {
	return await(ctx, func() error {
		var group errgroup.Group
		group.SetLimit(limit)
		for i := range n {
			group.Go(func() error {
				if ctx.Err() != nil {
					return context.Cause(ctx)
				}
				return fn(i)
			})
		}
		return group.Wait()
	})
}

// streamConfig sizes stream i so that the server chooses a block that holds all its messages. The
// duplicate window is short, so that no message is in it at a restart: Startup measures that part.
func (s restartSpec) streamConfig(i int) natsfs.StreamConfig {
	const limitFactor = 8 // blocks grow from 4 MiB to 8 MiB at a max_bytes of 32 MiB
	return natsfs.StreamConfig{
		Name: streamName(i), Subjects: []string{streamSubject(i)}, MaxBytes: limitFactor * int64(s.stored),
		Compression: natsfs.Compression(s.Compression), Duplicates: 100 * time.Millisecond,
	}
}

// fill stores the messages of each stream.
func (n *restartNode) fill(ctx context.Context, stores []*natsfs.Store) error {
	payloads := newPayloadPool(n.Size)
	for i, store := range stores {
		for range max(1, int64(n.stored)/n.recordSize()) {
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			if _, err := payloads.storeMsg(store, streamSubject(i)); err != nil {
				return fmt.Errorf("fill stream %d: %w", i, err)
			}
		}
	}
	return nil
}

// start recovers the streams and consumers, and then the Raft groups in sequence.
func (n *restartNode) start(ctx context.Context) error {
	if err := n.openServer(ctx); err != nil {
		return err
	}
	return n.eachGroup(ctx, 1, n.server.StartGroup)
}

// openServer starts the server, which recovers any existing streams.
func (n *restartNode) openServer(ctx context.Context) (err error) {
	n.server, err = startServer(ctx, n.Server, n.dir, n.key)
	return err
}

// close stops the server. It returns ErrAborted if that takes longer than closeTimeout.
func (n *restartNode) close(ctx context.Context) error {
	if n.server == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
	defer cancel()
	if n.server.Close(ctx) != nil {
		return ErrAborted
	}
	n.server = nil
	return nil
}
