//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/errgroup"

	"storebench/internal/nats/jsload"
	"storebench/internal/nats/testcluster"
	"storebench/internal/sys/randdata"
	sysvolume "storebench/internal/sys/volume"
	"storebench/internal/sys/writeback"
	"storebench/probes"
	"storebench/profiles/workload"
	"storebench/results"
)

// content returns what a stream holds before the load starts.
func (w clusterLoad) content(s *jsload.Stream) workload.SteadyState {
	const blockSize = 8_000_000 // of a stream with a large limit
	if !w.steady {
		return workload.SteadyState{}
	}
	return w.SteadyState(s.GroupIndex, s.Position, max(1, blockSize/s.RecordSize()), loadTime+results.WarnPromise.ConsumerFailover)
}

// prefill publishes the content of each stream, and the history of each key of a KV bucket.
func (c *cluster) prefill(ctx context.Context) error {
	return c.publishEach(ctx, func(s *jsload.Stream) int64 {
		if !c.workload.steady {
			return 0
		}
		return max(c.workload.content(s).Prefill, int64(s.Keys*s.Group.Config.MaxMsgsPerSubject))
	})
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
	var pending []jetstream.PubAckFuture
	for n := range count {
		slot := n
		if s.Keys > 0 {
			slot %= int64(s.Keys)
		}
		future, err := js.PublishAsync(s.Subject(slot), randdata.New(int(s.Group.Size)))
		if err != nil {
			return fmt.Errorf("prefill %s: %w", s.Name, err)
		}
		pending = append(pending, future)
		if int64(len(pending)) < batch && n < count-1 {
			continue
		}
		for _, future := range pending {
			select {
			case <-future.Ok():
			case err := <-future.Err():
				return fmt.Errorf("prefill %s: %w", s.Name, err)
			case <-ctx.Done():
				return fmt.Errorf("prefill %s: %w", s.Name, context.Cause(ctx))
			}
		}
		pending = pending[:0]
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
	ctx, stop := context.WithCancel(ctx)
	var flushers errgroup.Group
	c.stopWriteback = func() error { stop(); return flushers.Wait() }
	for _, i := range allServers {
		if err := probes.Syncfs(c.store(i)); err != nil {
			return err
		}
		logs, _ := filepath.Glob(filepath.Join(c.store(i), "jetstream", "*", "_js_", "*")) // the pattern is valid
		var stores []*writeback.Store
		for _, dir := range logs {
			stores = append(stores, &writeback.Store{Dir: dir})
		}
		for _, s := range c.workload.layout().Streams {
			store := &writeback.Store{Dir: filepath.Join(c.store(i), "jetstream", testcluster.Account, "streams", s.Name), Evict: c.workload.content(s).Cold}
			stores = append(stores, store)
			for n, path := range writeback.Blocks(store.Dir) {
				if n > 0 && store.Evict {
					if err := evictFile(path); err != nil {
						return err
					}
				}
			}
		}
		if !c.workload.inPhase {
			randomizePhases(stores)
		}
		flushers.Go(func() error { return writeback.Run(ctx, stores) })
	}
	return nil
}

// randomizePhases gives the newest block of each store a random age. On a server that has run for long, the ages
// are independent, because each starts again with a new block, a snapshot or a periodic sync.
func randomizePhases(stores []*writeback.Store) {
	for _, s := range stores {
		s.DirtyBytes = 1
		s.DirtyFor = rand.N(workload.WritebackAge)
	}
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
