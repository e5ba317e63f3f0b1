package probes

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"time"

	"storebench/internal/nats/natsfs"
)

// GroupCommitModel models how a replicated stream commits messages with sync_interval: always, from
// nats-server 2.15.0 on.
//
// The Raft leader chooses at random between two jobs (runAsLeader in raft.go): it appends and syncs
// all waiting messages as one entry and sends it, or it reads the followers' responses. A response
// that arrives during an fsync therefore waits for it, and half of the time for the next one too. A
// message is acknowledged once the faster of two followers has it.
//
// The followers are simulated, with the typical latency of this volume.
type GroupCommitModel struct {
	commit    func(messages int) error
	r1Rand    *rand.Rand        // set only in the R1 model; see takeBatch
	acks      []chan error      // one per publisher
	proposed  chan struct{}     // holds a value while messages wait
	responses chan *appendEntry // entries that a follower has synced
	recent    [9]time.Duration  // latencies of the last commits, newest first
	followers [2]time.Time      // when each follower will have synced all entries sent to it

	mu      sync.Mutex
	waiting []chan error // the ack channels of the waiting messages
	running bool         // the leader goroutine is running
}

// appendEntry is a batch of messages that share an fsync.
type appendEntry struct {
	messages []chan error
	err      error
}

// followerLatencyRatio is a follower's time for an entry relative to the leader's, as measured in a
// real cluster on three equal volumes.
const followerLatencyRatio = 0.95

// NewGroupCommitModel returns a model for the given number of publishers. commit must make a batch
// of messages durable.
func NewGroupCommitModel(publishers int, commit func(messages int) error) *GroupCommitModel {
	m := &GroupCommitModel{commit: commit, proposed: make(chan struct{}, 1), responses: make(chan *appendEntry, publishers)}
	for range publishers {
		m.acks = append(m.acks, make(chan error, 1))
	}
	return m
}

// newR1Model returns the model of a stream with one replica. Its server alternates in the same way
// between storing the waiting messages and sending their acknowledgements (internalLoop in
// stream.go).
func newR1Model(publishers int, random *rand.Rand, store func(messages int) error) *GroupCommitModel {
	m := NewGroupCommitModel(publishers, store)
	m.r1Rand = rand.New(rand.NewPCG(random.Uint64(), random.Uint64()))
	return m
}

// Publish returns once a message is durable on two servers. Publishers are numbered from 0, and
// each may have one message in flight.
func (m *GroupCommitModel) Publish(publisher int) error {
	m.propose(m.acks[publisher])
	return <-m.acks[publisher]
}

// propose queues a message and starts the leader if needed.
func (m *GroupCommitModel) propose(ack chan error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.waiting) == 0 {
		m.proposed <- struct{}{}
	}
	if !m.running {
		m.running = true
		go m.runLeader()
	}
	m.waiting = append(m.waiting, ack)
}

// runLeader runs until every message is acknowledged.
func (m *GroupCommitModel) runLeader() {
	for sent, woken := 0, true; sent > 0 || !m.stopIfIdle(); woken = false {
		select {
		case <-m.proposed:
			m.replicate(&appendEntry{messages: m.takeBatch(woken && m.r1Rand != nil)})
			sent++
		case e := <-m.responses:
			for ; e != nil; e = m.nextResponse() {
				for _, done := range e.messages {
					done <- e.err
				}
				sent--
			}
		}
	}
}

// takeBatch removes and returns the waiting messages, or a random prefix of them if partial is set.
// Publishers that were acknowledged together publish again one by one, so an idle server wakes up
// to any number of them. Tail latency depends on this.
func (m *GroupCommitModel) takeBatch(partial bool) []chan error {
	if partial {
		runtime.Gosched() // otherwise the Go scheduler decides the batch size
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	n := len(m.waiting)
	if partial {
		n = 1 + m.r1Rand.IntN(n)
	}
	taken := m.waiting[:n]
	if m.waiting = m.waiting[n:]; len(m.waiting) > 0 {
		m.proposed <- struct{}{}
	}
	return taken
}

// nextResponse returns a pending response, or nil.
func (m *GroupCommitModel) nextResponse() *appendEntry {
	select {
	case e := <-m.responses:
		return e
	default:
		return nil
	}
}

// stopIfIdle marks the leader as stopped if no message waits, and reports whether it did.
func (m *GroupCommitModel) stopIfIdle() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.running = len(m.waiting) > 0
	return !m.running
}

// replicate commits an entry and schedules the response of the faster follower.
func (m *GroupCommitModel) replicate(e *appendEntry) {
	start := time.Now()
	e.err = m.commit(len(e.messages))
	if m.r1Rand != nil {
		m.responses <- e
		return
	}
	now := time.Now()
	limit := maxFollowerFactor * m.medianLatency()
	for i := range m.followers {
		latency := min(m.recent[i], limit)
		if m.followers[i].Before(now) {
			m.followers[i] = now
		}
		m.followers[i] = m.followers[i].Add(time.Duration(followerLatencyRatio * float64(latency)))
	}
	copy(m.recent[1:], m.recent[:])
	m.recent[0] = now.Sub(start)
	first := min(m.followers[0].Sub(now), m.followers[1].Sub(now))
	time.AfterFunc(first, func() { m.responses <- e })
}

// maxFollowerFactor caps a follower's latency at a multiple of the median. A slower commit was an
// outlier of this volume or CPU, which two other servers would not repeat right afterwards.
const maxFollowerFactor = 3

// medianLatency returns the median of the recent commits.
func (m *GroupCommitModel) medianLatency() time.Duration {
	sorted := m.recent
	slices.Sort(sorted[:])
	known := slices.IndexFunc(sorted[:], func(latency time.Duration) bool { return latency > 0 })
	return sorted[(max(0, known)+len(sorted)-1)/2]
}

// maxEntryBytes is the largest append to a Raft log (maxBatchBytes in raft.go).
const maxEntryBytes = 256 << 10

// raftLog is a real store that holds a stream's Raft log, with the model that batches appends to it.
type raftLog struct {
	*GroupCommitModel
	store *natsfs.Store
}

// openLogs creates a Raft log for each stream. It syncs every append if p.Sync is "always".
func (s *streams) openLogs(p streamParams) error {
	block := make([]byte, max(maxEntryBytes, int(p.MessageSize)))
	for at := 0; at < len(block); at += copy(block[at:], s.payload) {
	}
	for i := range s.stores {
		store, err := s.server.OpenStore(filepath.Join(s.dir, fmt.Sprintf("log-%d", i)), natsfs.StoreConfig{
			Name: fmt.Sprintf("log-%d", i), MaxBytes: int64(p.MaxBytes), BlockSize: 4 << 20, SyncAlways: p.Sync == "always",
			Cipher: natsfs.Cipher(p.Cipher), Key: natsfs.NewKey(),
		})
		if err != nil {
			return fmt.Errorf("open the Raft log of stream %d: %w", i, err)
		}
		s.logs = append(s.logs, raftLog{store: store, GroupCommitModel: NewGroupCommitModel(p.writers(i), func(messages int) error {
			s.entries.Add(1)
			for bytes := messages * int(p.MessageSize); bytes > 0; bytes -= len(block) {
				if _, err := store.StoreMsg("", nil, block[:min(bytes, len(block))]); err != nil {
					return err
				}
			}
			return nil
		})})
	}
	return nil
}
