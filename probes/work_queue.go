package probes

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"storebench/internal/load"
)

// workQueue holds the sequences of a stream's unacknowledged messages.
type workQueue struct {
	mu       sync.Mutex
	nonEmpty *sync.Cond
	waiting  []uint64
	random   *rand.Rand
}

func newWorkQueue(random *rand.Rand) *workQueue {
	q := &workQueue{random: rand.New(rand.NewPCG(random.Uint64(), random.Uint64()))}
	q.nonEmpty = sync.NewCond(&q.mu)
	return q
}

func (q *workQueue) add(seq uint64) {
	q.mu.Lock()
	q.waiting = append(q.waiting, seq)
	q.mu.Unlock()
	q.nonEmpty.Signal()
}

// take removes a random sequence, since consumers differ in speed. It blocks while the queue is
// empty.
func (q *workQueue) take() uint64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.waiting) == 0 {
		q.nonEmpty.Wait()
	}
	last := len(q.waiting) - 1
	i := q.random.IntN(last + 1)
	seq := q.waiting[i]
	q.waiting[i] = q.waiting[last]
	q.waiting = q.waiting[:last]
	return seq
}

// ack removes one message from a work queue.
func (s *streams) ack(stream int) error {
	_, err := s.stores[stream].RemoveMsg(s.queues[stream].take())
	return err
}

// storeAndAck stores a message and, in a work queue, removes another.
func (s *streams) storeAndAck(stream int) error {
	if err := s.store(stream); err != nil || s.queues == nil {
		return err
	}
	return s.ack(stream)
}

// runAcks removes messages at the rate of the given load, from a single goroutine as a server does.
func (s *streams) runAcks(ctx context.Context, stream int, stored load.Config) (load.Outcome, error) {
	out, err := load.Run(ctx, load.Config{
		Workers: 1, Pacer: midpointPacer{stored.Pacer}, Warmup: stored.Warmup, Duration: stored.Duration, Grace: stored.Grace,
	}, func(int, int64) error { return s.ack(stream) })
	return out, errors.Join(err, outcomeError(out))
}

// midpointPacer schedules operations halfway between those of another pacer, so that the two do not
// always collide.
type midpointPacer struct{ load.Pacer }

// Due implements load.Pacer.
func (p midpointPacer) Due(n int64) (time.Duration, bool) {
	at, ok := p.Pacer.Due(n)
	next, _ := p.Pacer.Due(n + 1)
	return (at + next) / 2, ok
}
