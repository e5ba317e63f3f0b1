package natsfs

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

// SnapshotRules define when a Raft group takes a snapshot, which compacts its log.
type SnapshotRules struct {
	Entries, Bytes uint64        // applied since the last snapshot; either one triggers it
	MinInterval    time.Duration // between two such snapshots
	Background     bool          // the snapshot is written while further entries are applied
}

// The snapshot rules of monitorStream and monitorConsumer in nats-server's jetstream_cluster.go.
var (
	StreamSnapshots   = SnapshotRules{Entries: 65536, Bytes: 8 << 20, Background: true}
	ConsumerSnapshots = SnapshotRules{Entries: 1024, Bytes: 64 << 10, MinInterval: 10 * time.Second}
)

// compactInterval is the time between the snapshots of a quiet group, plus up to a minute.
const compactInterval = 2 * time.Minute

// StateMachine is what a Raft group replicates. The group calls it from one goroutine.
type StateMachine interface {
	// Apply is called once for each proposed entry, in order, after it is in the log.
	Apply() error
	// Snapshot returns the state after the entries applied so far.
	Snapshot() ([]byte, error)
}

// Group is a real Raft group with this server as its only member. It does the disk I/O of a leader,
// but commits without waiting for a follower. It is safe for concurrent use.
type Group struct {
	node    server.RaftNode
	term    uint64
	log     *Store
	rules   SnapshotRules
	machine StateMachine
	failed  func(error)

	lastSnapshot time.Time
	snapshotting atomic.Bool
	stopping     atomic.Bool

	appends, bytes, compacted, snapshots atomic.Int64
}

// GroupStats are the cumulative counts of a Group.
type GroupStats struct {
	Appends   int64 // writes to the log, each with one or more entries
	Bytes     int64 // of those entries
	Compacted int64 // the part of Bytes that snapshots have removed from the log
	Snapshots int64
}

// StartSoloGroup creates a Raft group and waits until it has elected this server. failed is called,
// on any goroutine, if the group stops because of an error. Call Stop before closing the server.
func (s *Server) StartSoloGroup(ctx context.Context, name string, rules SnapshotRules, machine StateMachine, failed func(error)) (*Group, error) {
	log, err := s.openLog(name)
	if err != nil {
		return nil, err
	}
	log.layout.addEmptyRoute(s.ns) // a Raft node does not run until the server has a route
	if err := serverBootstrapRaftNode(s.ns, &server.RaftConfig{Name: name, Store: log.dir}, []string{s.ns.Node()}, true); err != nil {
		return nil, errors.Join(fmt.Errorf("create Raft group %q: %w", name, err), log.Abandon())
	}
	node, err := s.startGroup(name, log, false)
	if err != nil {
		return nil, err
	}
	g := &Group{node: node, log: log, rules: rules, machine: machine, failed: failed}
	go g.run()
	if err := g.awaitLeadership(ctx); err != nil {
		go g.Stop() // it may block on the disk
		return nil, fmt.Errorf("elect the leader of Raft group %q: %w", name, err)
	}
	return g, nil
}

// awaitLeadership starts an election and waits for its end.
func (g *Group) awaitLeadership(ctx context.Context) error {
	if err := g.node.CampaignImmediately(); err != nil && g.node.State() != server.Leader {
		return err
	}
	for !g.node.Leader() {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-g.node.QuitC():
			return g.stopReason()
		case <-time.After(5 * time.Millisecond):
		}
	}
	g.term = g.node.Term()
	return nil
}

// stopReason returns the error with which the node stopped itself.
func (g *Group) stopReason() error {
	if err := g.node.GetWriteErr(); err != nil {
		return fmt.Errorf("write the log of Raft group %q: %w", g.node.Group(), err)
	}
	return fmt.Errorf("the Raft group %q stopped", g.node.Group())
}

// Propose queues entries for the log without waiting for the disk. The caller must keep fewer than
// MaxUnapplied entries queued.
func (g *Group) Propose(entries [][]byte) error {
	proposals := make([]*server.Entry, len(entries))
	for i, data := range entries {
		proposals[i] = &server.Entry{Type: server.EntryNormal, Data: data}
	}
	err := g.node.ProposeMulti(g.term, proposals)
	if err != nil && g.node.State() == server.Closed {
		return g.stopReason()
	}
	return err
}

// MaxUnapplied is the number of entries by which a leader may fall behind before it steps down.
const MaxUnapplied = 100_000

// Log returns the store of the group's log, for its periodic sync.
func (g *Group) Log() *Store { return g.log }

// Stats returns the counts since the group was started.
func (g *Group) Stats() GroupStats {
	return GroupStats{g.appends.Load(), g.bytes.Load(), g.compacted.Load(), g.snapshots.Load()}
}

// Stop stops the group without writing a snapshot or the state of its log.
func (g *Group) Stop() {
	g.stopping.Store(true)
	_ = g.log.Abandon() // it fails only if the node has closed the log
	g.node.Stop()
	g.node.WaitForStop()
}

// run applies committed entries and takes snapshots until the node stops.
func (g *Group) run() {
	ready, pop := g.log.layout.applyQueue(g.node)
	timer := time.NewTicker(compactInterval + rand.N(time.Minute))
	defer timer.Stop()
	var err error
	for err == nil {
		select {
		case <-g.node.QuitC():
			err = g.stopReason()
		case <-timer.C:
			err = g.snapshot()
		case <-ready:
			err = g.apply(pop())
		}
	}
	g.fail(err)
}

// fail reports an error, unless it follows from Stop.
func (g *Group) fail(err error) {
	if err != nil && !g.stopping.Load() {
		g.failed(err)
	}
}

// apply passes committed entries to the state machine, and takes a snapshot if one is due.
func (g *Group) apply(committed []*server.CommittedEntry) error {
	var entries, bytes uint64
	for _, batch := range committed {
		if batch == nil { // marks the end of recovery
			continue
		}
		for _, e := range batch.Entries {
			if e.Type != server.EntryNormal {
				continue
			}
			if err := g.machine.Apply(); err != nil {
				return err
			}
			g.bytes.Add(int64(len(e.Data)))
		}
		g.appends.Add(1)
		entries, bytes = g.node.Applied(batch.Index)
		batch.ReturnToPool()
	}
	due := entries >= g.rules.Entries || bytes > g.rules.Bytes
	if due && time.Since(g.lastSnapshot) >= g.rules.MinInterval {
		return g.snapshot()
	}
	return nil
}

// snapshot takes a snapshot, unless one is being written or nothing was applied since the last.
func (g *Group) snapshot() error {
	if g.snapshotting.Load() {
		return nil
	}
	checkpoint, err := g.node.CreateSnapshotCheckpoint(false)
	if err != nil {
		if slices.Contains(noopErrors, err.Error()) {
			return nil
		}
		return fmt.Errorf("snapshot Raft group %q: %w", g.node.Group(), err)
	}
	state, err := g.machine.Snapshot()
	if err != nil {
		checkpoint.Abort()
		return fmt.Errorf("snapshot Raft group %q: %w", g.node.Group(), err)
	}
	g.snapshotting.Store(true)
	applied := g.bytes.Load()
	install := func() error {
		defer g.snapshotting.Store(false)
		if _, err := checkpoint.InstallSnapshot(state); err != nil {
			return fmt.Errorf("snapshot Raft group %q: %w", g.node.Group(), err)
		}
		g.snapshots.Add(1)
		g.compacted.Store(applied)
		return nil
	}
	if g.rules.Background {
		go func() { g.fail(install()) }()
		return nil
	}
	err = install()
	g.lastSnapshot = time.Now()
	return err
}
