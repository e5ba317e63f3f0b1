//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/errgroup"

	"storebench/internal/nats/jsload"
	"storebench/internal/nats/testcluster"
	"storebench/internal/probes"
	"storebench/internal/profiles/workload"
	"storebench/internal/sys/randdata"
	sysvolume "storebench/internal/sys/volume"
	"storebench/internal/sys/writeback"
)

// maxAgingBytes limits the puts that age one KV bucket.
const maxAgingBytes = 32 << 20

// usualLoadTime includes the periodic sync of every store.
const usualLoadTime = 3 * time.Minute

// content returns what a stream holds before the load starts.
func (w clusterLoad) content(s *jsload.Stream) workload.SteadyState {
	if !w.steady {
		return workload.SteadyState{}
	}
	g := s.Group
	if g.DeletesOldest() && !g.StaysInPageCache() {
		g.Config.MaxMsgs = math.MaxInt32 // createStreams sets this limit, which changes the block size
	}
	perBlock := max(1, w.Server.BlockSize(g)/s.RecordSize())
	duration := cmp.Or(w.duration, usualLoadTime)
	content := w.SteadyState(s.GroupIndex, s.Position, perBlock, duration)

	// Unlike the emulator, real gets need the whole stream, and a real replay cannot go back.
	isWhole := w.wholeStreams || g.GetRate > 0
	var more int64
	if size, _ := g.FullSize(); isWhole && content.Limit > 0 {
		more = int64(size)/int64(g.Count)/s.RecordSize() - content.Limit
		content.Cold = content.Cold && w.Server.Memory == 0 // otherwise, the memory of the server decides
	}
	for _, cursor := range content.Cursors {
		if cursor.Span > 0 {
			more = max(more, int64(cursor.Rate*duration.Seconds()))
		}
	}
	content.Limit += more
	values := int64(s.Keys * g.History())
	if w.agedBuckets {
		const turnovers = 2
		values += min(turnovers*values, maxAgingBytes/s.RecordSize())
	}
	content.Prefill = max(content.Prefill+more, values)
	return content
}

// prefill publishes the content of each stream.
func (c *cluster) prefill(ctx context.Context) error {
	return c.publishEach(ctx, func(s *jsload.Stream) int64 { return c.workload.content(s).Prefill })
}

// publishEach publishes a number of messages to each stream, as fast as the servers accept them.
func (c *cluster) publishEach(ctx context.Context, count func(*jsload.Stream) int64) error {
	js, err := c.client(ctx, 1)
	if err != nil {
		return err
	}
	var all errgroup.Group
	all.SetLimit(4)
	for _, s := range c.workload.layout().Streams {
		all.Go(func() error { return publishBatches(ctx, js, s, count(s)) })
	}
	return all.Wait()
}

// publishBatches publishes count messages to a stream, with a few megabytes in flight at most.
func publishBatches(ctx context.Context, js jetstream.JetStream, s *jsload.Stream, count int64) error {
	recordsInFlight := max(1, 2<<20/s.RecordSize())
	batch := min(500, recordsInFlight)
	values := int64(s.Keys * max(1, s.Group.History()))
	message := func(n int64) (string, []byte) {
		slot := s.Slot(n)
		if n < values { // each key first gets its history
			slot = n % int64(s.Keys)
		}
		return s.Subject(slot), randdata.New(int(s.Group.Size))
	}
	for first := int64(0); first < count; first += batch {
		if err := publishRange(ctx, js, first, min(count, first+batch), message); err != nil {
			return fmt.Errorf("prefill %s: %w", s.Name, err)
		}
	}
	return nil
}

// publishRange publishes the messages from first up to end, and waits for their acks.
func publishRange(ctx context.Context, js jetstream.JetStream, first, end int64, message func(n int64) (subject string, payload []byte)) error {
	ctx, cancel := context.WithTimeout(ctx, setupTimeout)
	defer cancel()
	var pending []jetstream.PubAckFuture
	for n := first; n < end; n++ {
		future, err := js.PublishAsync(message(n))
		if err != nil {
			return err
		}
		pending = append(pending, future)
	}
	for _, future := range pending {
		select {
		case <-future.Ok():
		case err := <-future.Err():
			return err
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

// makeCold writes back the prefilled streams and evicts their old blocks. Until the cluster is closed, it then
// writes back and evicts new blocks as a server with the default kernel settings and a large store does.
func (c *cluster) makeCold(ctx context.Context) error {
	// Replicas write asynchronously.
	if err := sleep(ctx, 2*time.Second); err != nil {
		return err
	}
	if c.stopWriteback != nil { // of an earlier call
		if err := c.stopWriteback(); err != nil {
			return err
		}
	}
	ctx, stop := context.WithCancel(ctx)
	var flushers errgroup.Group
	c.stopWriteback = func() error { stop(); return flushers.Wait() }
	for i := range c.mounts {
		if err := probes.Syncfs(c.store(i)); err != nil {
			return err
		}
		stores := writeback.StoresIn(testcluster.RaftGroupsDir(c.store(i)))
		for _, s := range c.workload.layout().Streams {
			store := &writeback.Store{Dir: testcluster.StreamDir(c.store(i), s.Name), Evict: c.workload.content(s).Cold}
			stores = append(stores, store)
			for n, path := range writeback.Blocks(store.Dir) {
				if n > 0 && store.Evict {
					if err := evictFile(path); err != nil {
						return err
					}
				}
			}
		}
		writeback.SpreadAges(stores)
		flushers.Go(func() error { return writeback.Run(ctx, stores) })
	}
	return nil
}

// evictTree syncs the files under dir and evicts them from the page cache.
func evictTree(dir string) error {
	return errors.Join(probes.Syncfs(dir), filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		return evictFile(path)
	}))
}

func evictFile(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	return sysvolume.EvictCache(f)
}
