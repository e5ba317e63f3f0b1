package probes

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"storebench/internal/nats/natsfs"
	"storebench/results/measure"
)

// node is what is recovered again and again on one directory.
type node struct {
	probe  *Recovery
	dir    string
	key    natsfs.Key
	server *natsfs.Server  // nil while it is stopped
	stores []*natsfs.Store // of the streams; nil for one that could not be recovered
	usual  []string        // what such a server logs on an empty directory
	acked  []uint64        // messages of each stream
	toRead int64           // bytes that a recovery has to read
	empty  time.Duration   // how long it takes without any message
}

// ofStores says that the stores are opened alone. The server then is there for
// its slots only, and goes on.
func (n *node) ofStores() bool { return n.probe.Of == "stores" }

// files is the directory of what is recovered.
func (n *node) files() string {
	if n.ofStores() {
		return filepath.Join(n.dir, "stores")
	}
	return filepath.Join(n.dir, "server")
}

// build makes the streams and stops them as the round's state asks.
func (n *node) build(ctx context.Context, env *Env) error {
	p := n.probe
	if err := n.openServer(ctx); err != nil {
		return err
	}
	n.usual = serverWarnings(n.server, 0, n.dir)
	if err := n.makeStreams(ctx); err != nil {
		return err
	}
	if p.StoreSize > 0 && p.State == "killed" {
		if err := n.timeEmpty(ctx); err != nil {
			return err
		}
	}
	if err := n.fill(ctx, payload(env.Rand, int(p.MessageSize))); err != nil {
		return err
	}
	if err := n.stop(ctx); err != nil {
		return err
	}
	return n.measureFiles()
}

func (n *node) makeStreams(ctx context.Context) error {
	p := n.probe
	if n.ofStores() {
		return n.openStores(ctx)
	}
	for i := range p.Streams {
		store, err := n.server.CreateStream(ctx, p.stream(i))
		if err != nil {
			return err
		}
		n.stores = append(n.stores, store)
	}
	for i := range p.Consumers {
		if err := n.server.CreateConsumer(ctx, streamName(i%p.Streams), consumerName(i)); err != nil {
			return err
		}
	}
	return n.eachGroup(ctx, groupsMadeAtOnce, n.server.MakeGroup)
}

// groupsMadeAtOnce lets groups share the flushes that they wait for while they are made.
const groupsMadeAtOnce = 32

// eachGroup calls fn for each Raft group of the server, at most limit at a time.
func (n *node) eachGroup(ctx context.Context, limit int, fn func(name string) error) error {
	return forEach(ctx, n.probe.groups(), limit, func(i int) error { return fn(fmt.Sprintf("C-R3F-%05d", i)) })
}

// forEach calls fn(0) to fn(n-1), at most limit at a time. If ctx is canceled, it returns without
// waiting for the calls in progress, which may be blocked on the disk.
func forEach(ctx context.Context, n, limit int, fn func(i int) error) error {
	var group errgroup.Group
	group.SetLimit(limit)
	done := make(chan error, 1)
	go func() {
		for i := range n {
			group.Go(func() error {
				if ctx.Err() != nil {
					return context.Cause(ctx)
				}
				return fn(i)
			})
		}
		done <- group.Wait()
	}()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// stream is the i-th stream: so large that it holds what is stored, with the
// blocks that a server chooses for that size. No message is as young as its
// window of duplicates when the server starts; in production all that are would be read
// again.
func (p *Recovery) stream(i int) natsfs.StreamConfig {
	return natsfs.StreamConfig{
		Name: streamName(i), Subjects: []string{streamSubject(i)}, MaxBytes: 2 * int64(p.Stored),
		Compression: natsfs.Compression(p.Compression), Duplicates: 100 * time.Millisecond,
	}
}

// timeEmpty tells what a recovery takes whatever the streams hold.
func (n *node) timeEmpty(ctx context.Context) error {
	if err := n.stop(ctx); err != nil {
		return err
	}
	if n.probe.Cache == "cold" {
		if _, err := dropPageCache(n.files()); err != nil {
			return err
		}
	}
	begin := time.Now()
	err := n.start(ctx)
	n.empty = time.Since(begin)
	return err
}

// fill stores the messages. Those of a server that will be killed go on after
// its streams' states were written, as they do in production.
func (n *node) fill(ctx context.Context, message []byte) error {
	p := n.probe
	messages := max(2, int64(p.Stored)/p.record())
	n.acked = make([]uint64, p.Streams)
	for i, store := range n.stores {
		for m := range messages {
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			if _, err := store.StoreMsg(streamSubject(i), nil, message); err != nil {
				return fmt.Errorf("fill stream %d: %w", i, err)
			}
			n.acked[i]++
			if m == messages/2 && p.State == "killed" {
				if err := store.ForceWriteFullState(); err != nil {
					return err
				}
			}
		}
		if err := deleteWithin(ctx, store, int(messages), p.Deletes); err != nil {
			return fmt.Errorf("delete messages of stream %d: %w", i, err)
		}
		n.acked[i] -= uint64(p.Deletes)
	}
	return nil
}

// again recovers everything once, and stops it.
func (n *node) again(ctx context.Context, r *restarts) error {
	if n.probe.Cache == "cold" {
		left, err := dropPageCache(n.files())
		if err != nil {
			return err
		}
		r.cache = addCache(r.cache, left)
	}
	before := n.slotWaits()
	begin := time.Now()
	within, cancel := context.WithTimeout(ctx, n.probe.CutAfter)
	defer cancel()
	err := n.start(within)
	took := time.Since(begin)
	if err != nil {
		if ctx.Err() == nil && within.Err() != nil {
			r.cut, err = took, ErrAborted
		}
		return err
	}
	r.count, r.total = r.count+1, r.total+took
	r.took.Shard(0).Record(time.Since(r.start), took)
	r.addSlots(slotWaits(n.slotWaits().Sub(before)))
	if err := n.examine(ctx, r); err != nil {
		return err
	}
	return n.stop(ctx)
}

// slotWaits are those of the server so far; one that is not there has none.
func (n *node) slotWaits() natsfs.SlotWaits {
	if n.server == nil {
		return natsfs.SlotWaits{}
	}
	return n.server.SlotWaits()
}

func (r *restarts) addSlots(w *measure.SemaphoreWaits) {
	r.slots.Size, r.slots.Waits, r.slots.Seconds = w.Size, r.slots.Waits+w.Waits, r.slots.Seconds+w.Seconds
	r.slots.Max = max(r.slots.Max, w.Max)
}

// examine looks at what was recovered.
func (n *node) examine(ctx context.Context, r *restarts) error {
	for _, line := range serverWarnings(n.server, 0, n.dir) {
		if !n.expected(line) && !slices.Contains(n.usual, line) {
			r.logged = addWarning(r.logged, line)
		}
	}
	for i, acked := range n.acked {
		has := uint64(0)
		if n.stores[i] != nil {
			has = n.stores[i].State().Msgs
		}
		r.lost += acked - min(has, acked)
	}
	if n.ofStores() {
		return nil
	}
	consumers, err := n.consumers(ctx)
	if consumers != n.probe.Consumers {
		r.logged = addWarning(r.logged, fmt.Sprintf("%d of %d consumers were recovered", consumers, n.probe.Consumers))
	}
	return err
}

// expected says whether a server has to log a line: its groups are alone, and after a kill
// its states are older than its blocks.
func (n *node) expected(line string) bool {
	return strings.HasSuffix(line, natsfs.NoRoute) || n.probe.State == "killed" && (strings.Contains(line, "Stream state outdated") || strings.Contains(line, "prior state file"))
}

// consumers counts those of the streams that are there.
func (n *node) consumers(ctx context.Context) (int, error) {
	all := 0
	for i, store := range n.stores {
		if store == nil {
			continue
		}
		found, err := n.server.Consumers(ctx, streamName(i))
		if err != nil {
			return all, err
		}
		all += found
	}
	return all, nil
}

// start recovers what lies in the files.
func (n *node) start(ctx context.Context) error {
	if n.ofStores() {
		return n.openStores(ctx)
	}
	if err := n.openServer(ctx); err != nil {
		return err
	}
	n.stores = n.stores[:0]
	for i := range n.probe.Streams {
		store, err := n.server.Stream(n.probe.stream(i))
		if err != nil {
			store = nil // the server has logged why
		}
		n.stores = append(n.stores, store)
	}
	return n.eachGroup(ctx, 1, n.server.StartGroup)
}

// openServer starts the server; on a directory that has streams it recovers
// them.
func (n *node) openServer(ctx context.Context) error {
	options := n.probe.server(filepath.Join(n.dir, "server"))
	options.Key = n.key
	server, err := natsfs.Open(ctx, options)
	if err != nil {
		return fmt.Errorf("start the embedded nats-server: %w", err)
	}
	n.server = server
	return nil
}

// serverTasks is how many streams nats-server recovers at once, if it has as
// many slots (enableJetStreamAccounts in jetstream.go).
const serverTasks = 64

// openStores opens the stores alone. When ctx ends first, they go on being opened
// unseen.
func (n *node) openStores(ctx context.Context) error {
	p, server := n.probe, n.server // which is forgotten once it is closed
	stores := make([]*natsfs.Store, p.Streams)
	err := forEach(ctx, len(stores), min(serverTasks, p.Slots), func(i int) (err error) {
		stores[i], err = server.OpenStore(filepath.Join(n.files(), streamName(i)), natsfs.StoreConfig{
			Name: streamName(i), Subjects: []string{streamSubject(i)}, BlockSize: uint64(p.BlockSize), AsyncFlush: true,
			Cipher: natsfs.Cipher(p.Cipher), Compression: natsfs.Compression(p.Compression), Key: n.key,
		})
		return err
	})
	if err == nil || ctx.Err() == nil { // otherwise goroutines may still write to stores
		n.stores = stores
	}
	return err
}

// stop stops what was recovered, or leaves its files as a kill does.
func (n *node) stop(ctx context.Context) error {
	for _, store := range n.stores {
		var err error
		switch {
		case store == nil: // it was lost
		case n.probe.State == "killed":
			err = store.Abandon()
		case store.Alone():
			err = store.Close()
		}
		if err != nil {
			return err
		}
	}
	n.stores = n.stores[:0]
	if n.ofStores() {
		return nil
	}
	return n.close(ctx)
}

// close closes what is open, the server within its bound.
func (n *node) close(ctx context.Context) (err error) {
	for _, store := range n.stores {
		if store != nil && store.Alone() {
			err = errors.Join(err, store.Close())
		}
	}
	n.stores = n.stores[:0]
	if n.server == nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeWait)
	defer cancel()
	if n.server.Close(ctx) != nil {
		return cutOr(err, ErrAborted)
	}
	n.server = nil
	return err
}
