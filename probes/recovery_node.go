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

	"storebench/internal/nats/jsload"
	"storebench/internal/nats/natsfs"
	"storebench/results/measure"
)

// recoveryNode is a server, or a set of stores, that is restarted repeatedly on one directory.
type recoveryNode struct {
	probe       *Recovery
	dir         string
	key         natsfs.Key
	server      *natsfs.Server  // nil while stopped
	stores      []*natsfs.Store // by stream; nil if it was not recovered
	baselineLog []string        // warnings logged on an empty directory
	acked       []uint64        // message count, by stream
	bytesToRead int64           // by one recovery
}

// storesOnly reports whether only the stores are restarted. The server then keeps running to
// provide the I/O semaphore.
func (n *recoveryNode) storesOnly() bool { return n.probe.Scope == "stores" }

// dataDir returns the directory that a restart reads.
func (n *recoveryNode) dataDir() string {
	if n.storesOnly() {
		return filepath.Join(n.dir, "stores")
	}
	return filepath.Join(n.dir, "server")
}

// build creates and fills the streams, and then stops them cleanly or as if killed.
func (n *recoveryNode) build(ctx context.Context, env *Env) error {
	p := n.probe
	if err := n.openServer(ctx); err != nil {
		return err
	}
	n.baselineLog = serverWarnings(n.server, 0, n.dir)
	if err := n.createStreams(ctx); err != nil {
		return err
	}
	if err := n.fill(ctx, newPayload(env.Rand, int(p.MessageSize))); err != nil {
		return err
	}
	if err := n.stop(ctx); err != nil {
		return err
	}
	return n.countBytesToRead()
}

// createStreams creates the empty streams and, for a server, its consumers and Raft groups.
func (n *recoveryNode) createStreams(ctx context.Context) error {
	p := n.probe
	if n.storesOnly() {
		return n.openStores(ctx)
	}
	for i := range p.Streams {
		store, err := n.server.CreateStream(ctx, p.streamConfig(i))
		if err != nil {
			return err
		}
		n.stores = append(n.stores, store)
	}
	for i := range p.Consumers {
		if err := n.server.CreateConsumer(ctx, streamName(i%p.Streams), jsload.ConsumerName(i)); err != nil {
			return err
		}
	}
	return n.eachGroup(ctx, groupCreateConcurrency, n.server.CreateGroup)
}

// groupCreateConcurrency lets the groups share fsyncs while they are created.
const groupCreateConcurrency = 32

// eachGroup calls fn for each Raft group of the server, at most limit at a time.
func (n *recoveryNode) eachGroup(ctx context.Context, limit int, fn func(name string) error) error {
	return forEach(ctx, n.probe.groups(), limit, func(i int) error { return fn(fmt.Sprintf("C-R3F-%05d", i)) })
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

// streamConfig sizes stream i to hold its messages, and leaves the block size to the server. The
// duplicate window is short so that no message is in it at a restart. In production, those in the
// window would be read again.
func (p *Recovery) streamConfig(i int) natsfs.StreamConfig {
	return natsfs.StreamConfig{
		Name: streamName(i), Subjects: []string{streamSubject(i)}, MaxBytes: 2 * int64(p.Stored),
		Compression: natsfs.Compression(p.Compression), Duplicates: 100 * time.Millisecond,
	}
}

// fill stores the messages. With state=killed, it writes the state file halfway through, so that it
// is stale as in production.
func (n *recoveryNode) fill(ctx context.Context, message []byte) error {
	p := n.probe
	messages := max(2, int64(p.Stored)/p.recordSize())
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
		if err := deleteInterior(ctx, store, int(messages), p.Deletes); err != nil {
			return fmt.Errorf("delete messages of stream %d: %w", i, err)
		}
		n.acked[i] -= uint64(p.Deletes)
	}
	return nil
}

// restart times one recovery, verifies it, and stops the node again.
func (n *recoveryNode) restart(ctx context.Context, r *restartStats) error {
	if n.probe.Cache == "cold" {
		cache, err := dropPageCache(n.dataDir())
		if err != nil {
			return err
		}
		r.cache = addCache(r.cache, cache)
	}
	before := n.semaphoreWaits()
	begin := time.Now()
	timeoutCtx, cancel := context.WithTimeout(ctx, n.probe.Timeout)
	defer cancel()
	err := n.start(timeoutCtx)
	latency := time.Since(begin)
	if err != nil {
		if ctx.Err() == nil && timeoutCtx.Err() != nil {
			r.timedOutAfter, err = latency, ErrAborted
		}
		return err
	}
	r.count, r.total = r.count+1, r.total+latency
	r.latencies.Shard(0).Record(time.Since(r.start), latency)
	r.addSemaphoreWaits(toSemaphoreWaits(n.semaphoreWaits().Sub(before)))
	if err := n.verify(ctx, r); err != nil {
		return err
	}
	return n.stop(ctx)
}

// semaphoreWaits returns the server's I/O semaphore counters, which are zero while it is stopped.
func (n *recoveryNode) semaphoreWaits() natsfs.SemaphoreStats {
	if n.server == nil {
		return natsfs.SemaphoreStats{}
	}
	return n.server.SemaphoreStats()
}

func (r *restartStats) addSemaphoreWaits(w *measure.SemaphoreWaits) {
	r.semaphore.Size, r.semaphore.Waits, r.semaphore.Seconds = w.Size, r.semaphore.Waits+w.Waits, r.semaphore.Seconds+w.Seconds
	r.semaphore.Max = max(r.semaphore.Max, w.Max)
}

// verify records unexpected warnings, lost messages and lost consumers.
func (n *recoveryNode) verify(ctx context.Context, r *restartStats) error {
	for _, line := range serverWarnings(n.server, 0, n.dir) {
		if !n.isExpectedWarning(line) && !slices.Contains(n.baselineLog, line) {
			r.warnings = addWarning(r.warnings, line)
		}
	}
	for i, acked := range n.acked {
		recovered := uint64(0)
		if n.stores[i] != nil {
			recovered = n.stores[i].State().Msgs
		}
		r.lost += acked - min(recovered, acked)
	}
	if n.storesOnly() {
		return nil
	}
	consumers, err := n.countConsumers(ctx)
	if consumers != n.probe.Consumers {
		r.warnings = addWarning(r.warnings, fmt.Sprintf("%d of %d consumers were recovered", consumers, n.probe.Consumers))
	}
	return err
}

// isExpectedWarning reports whether line follows from the setup: the Raft groups have no peers, and
// a kill leaves stale state files.
func (n *recoveryNode) isExpectedWarning(line string) bool {
	staleState := strings.Contains(line, "Stream state outdated") || strings.Contains(line, "prior state file")
	return strings.HasSuffix(line, natsfs.NoRouteWarning) || n.probe.State == "killed" && staleState
}

// countConsumers counts the consumers of the recovered streams.
func (n *recoveryNode) countConsumers(ctx context.Context) (int, error) {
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

// start recovers the streams and Raft groups.
func (n *recoveryNode) start(ctx context.Context) error {
	if n.storesOnly() {
		return n.openStores(ctx)
	}
	if err := n.openServer(ctx); err != nil {
		return err
	}
	n.stores = n.stores[:0]
	for i := range n.probe.Streams {
		store, err := n.server.Stream(n.probe.streamConfig(i))
		if err != nil {
			store = nil // the server has logged the reason
		}
		n.stores = append(n.stores, store)
	}
	return n.eachGroup(ctx, 1, n.server.StartGroup)
}

// openServer starts the server, which recovers any existing streams.
func (n *recoveryNode) openServer(ctx context.Context) error {
	options := n.probe.serverOptions(filepath.Join(n.dir, "server"))
	options.Key = n.key
	server, err := natsfs.Open(ctx, options)
	if err != nil {
		return fmt.Errorf("start the embedded nats-server: %w", err)
	}
	n.server = server
	return nil
}

// maxRecoveryTasks is the most streams that nats-server recovers concurrently, if its I/O semaphore
// allows (enableJetStreamAccounts in jetstream.go).
const maxRecoveryTasks = 64

// openStores opens the stores without a server's streams.
func (n *recoveryNode) openStores(ctx context.Context) error {
	p, server := n.probe, n.server // close clears n.server while goroutines may still run
	stores := make([]*natsfs.Store, p.Streams)
	err := forEach(ctx, len(stores), min(maxRecoveryTasks, p.Semaphore), func(i int) (err error) {
		stores[i], err = server.OpenStore(filepath.Join(n.dataDir(), streamName(i)), natsfs.StoreConfig{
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

// stop stops the node cleanly, or leaves its files as a kill would.
func (n *recoveryNode) stop(ctx context.Context) error {
	for _, store := range n.stores {
		var err error
		switch {
		case store == nil: // not recovered
		case n.probe.State == "killed":
			err = store.Abandon()
		case store.Standalone():
			err = store.Close()
		}
		if err != nil {
			return err
		}
	}
	n.stores = n.stores[:0]
	if n.storesOnly() {
		return nil
	}
	return n.close(ctx)
}

// close closes the stores and the server. It returns ErrAborted if the server takes longer than
// closeTimeout.
func (n *recoveryNode) close(ctx context.Context) (err error) {
	for _, store := range n.stores {
		if store != nil && store.Standalone() {
			err = errors.Join(err, store.Close())
		}
	}
	n.stores = n.stores[:0]
	if n.server == nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
	defer cancel()
	if n.server.Close(ctx) != nil {
		return joinErrors(err, ErrAborted)
	}
	n.server = nil
	return err
}
