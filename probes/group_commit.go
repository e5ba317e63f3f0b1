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

// GroupCommitModel is how messages of a replicated stream become durable with sync_interval: always on
// nats-server 2.15.0 and newer. The leader of its Raft group does one thing at a time, and takes turns at random
// (runAsLeader in raft.go): it flushes the messages that wait into its log together and sends them on, or it
// reads all that followers answered. So an answer that comes during a flush waits for its end, and half of the
// time for that of the next one. A message is acknowledged once the faster of two followers has it.
//
// There are no followers here. They are taken to be as fast as this volume usually is.
type GroupCommitModel struct {
	flush     func(messages int) error
	alone     *rand.Rand       // not nil where there are no followers to wait for: see take
	acks      []chan error     // the way to each publisher
	proposed  chan struct{}    // has a value while messages wait
	answers   chan *entry      // what a follower has flushed
	earlier   [9]time.Duration // what the last flushes took, the latest first
	followers [2]time.Time     // when each follower has flushed all that it was sent: one entry after the other

	mu      sync.Mutex
	waiting []chan error // a message each: the way to its publisher
	leads   bool         // a goroutine is the leader
}

// entry are messages that share a flush.
type entry struct {
	messages []chan error
	err      error
}

// ofLeader is how much of the time of a leader's flush a follower needs for the same entry. In a real group on
// three equal volumes it was 0.95: the leader has more to do.
const ofLeader = 0.95

// NewGroupCommitModel returns a log for so many publishers, whose messages flush makes durable, so many at once.
func NewGroupCommitModel(publishers int, flush func(messages int) error) *GroupCommitModel {
	r := &GroupCommitModel{flush: flush, proposed: make(chan struct{}, 1), answers: make(chan *entry, publishers)}
	for range publishers {
		r.acks = append(r.acks, make(chan error, 1))
	}
	return r
}

// newAlone is NewGroupCommitModel for a stream with one replica. Its server takes turns in the same way: it stores all messages
// that wait, or it sends the acknowledgements of those that it has stored (internalLoop in stream.go).
func newAlone(publishers int, random *rand.Rand, store func(messages int) error) *GroupCommitModel {
	r := NewGroupCommitModel(publishers, store)
	r.alone = rand.New(rand.NewPCG(random.Uint64(), random.Uint64()))
	return r
}

// Publish returns once a message is durable on two servers. Publishers count from 0, and each has one message at a time.
func (r *GroupCommitModel) Publish(publisher int) error {
	r.join(r.acks[publisher])
	return <-r.acks[publisher]
}

// join adds a message to those that wait.
func (r *GroupCommitModel) join(ack chan error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.waiting) == 0 {
		r.proposed <- struct{}{}
	}
	if !r.leads {
		r.leads = true
		go r.lead()
	}
	r.waiting = append(r.waiting, ack)
}

// lead is the leader until all messages are acknowledged.
func (r *GroupCommitModel) lead() {
	for sent, woken := 0, true; sent > 0 || !r.rests(); woken = false {
		select {
		case <-r.proposed:
			r.send(&entry{messages: r.take(woken && r.alone != nil)})
			sent++
		case e := <-r.answers:
			for ; e != nil; e = r.answered() {
				for _, done := range e.messages {
					done <- e.err
				}
				sent--
			}
		}
	}
}

// take returns the messages that wait, or some of them. Publishers that were answered together send again one after
// the other, so a server that was idle finds any number of them, and the longest waits depend on that.
func (r *GroupCommitModel) take(some bool) []chan error {
	if some {
		runtime.Gosched() // else Go's scheduler chooses the number
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	n := len(r.waiting)
	if some {
		n = 1 + r.alone.IntN(n)
	}
	taken := r.waiting[:n]
	if r.waiting = r.waiting[n:]; len(r.waiting) > 0 {
		r.proposed <- struct{}{}
	}
	return taken
}

// answered is one more entry that a follower has; nil where there is none.
func (r *GroupCommitModel) answered() *entry {
	select {
	case e := <-r.answers:
		return e
	default:
		return nil
	}
}

// rests ends the leader where nothing waits.
func (r *GroupCommitModel) rests() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.leads = len(r.waiting) > 0
	return !r.leads
}

// send flushes an entry, and gives it to the followers.
func (r *GroupCommitModel) send(e *entry) {
	start := time.Now()
	e.err = r.flush(len(e.messages))
	if r.alone != nil {
		r.answers <- e
		return
	}
	now := time.Now()
	longest := usualTimes * r.usual()
	for i := range r.followers {
		took := min(r.earlier[i], longest)
		if r.followers[i].Before(now) {
			r.followers[i] = now
		}
		r.followers[i] = r.followers[i].Add(time.Duration(ofLeader * float64(took)))
	}
	copy(r.earlier[1:], r.earlier[:])
	r.earlier[0] = now.Sub(start)
	first := min(r.followers[0].Sub(now), r.followers[1].Sub(now))
	time.AfterFunc(first, func() { r.answers <- e })
}

// usualTimes is how many times the usual flush one of a follower takes at most. A longer one was a bad moment of this volume or
// of this machine's CPUs, which two other servers do not have just afterwards.
const usualTimes = 3

// usual is the median of the last flushes.
func (r *GroupCommitModel) usual() time.Duration {
	sorted := r.earlier
	slices.Sort(sorted[:])
	known := slices.IndexFunc(sorted[:], func(took time.Duration) bool { return took > 0 })
	return sorted[(max(0, known)+len(sorted)-1)/2]
}

// maxEntry is how many bytes one append to a Raft log has at most (maxBatchBytes in raft.go).
const maxEntry = 256 << 10

// raftLog is the Raft log of a stream.
type raftLog struct {
	*GroupCommitModel
	store *natsfs.Store
}

// openLogs gives each stream a Raft log, which is flushed with sync_interval: always.
func (s *streams) openLogs(p streamParams) error {
	block := make([]byte, max(maxEntry, int(p.MessageSize)))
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
