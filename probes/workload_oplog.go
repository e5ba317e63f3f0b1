package probes

import (
	"sync"

	"storebench/internal/nats/natsfs"
)

// opLog applies the operations of a stream or consumer in order: through its Raft log if it has
// one, and otherwise at once. It is safe for concurrent use.
type opLog[T any] struct {
	group    *natsfs.Group // nil without replication
	encode   func(T) []byte
	apply    func(T) error
	snapshot func() ([]byte, error)

	// proposing keeps queue in the order of the log. It is held while the node's lock is awaited,
	// and mu is not, so that entries can be applied meanwhile.
	proposing, mu sync.Mutex
	queue         []T // proposed and not yet applied
}

// submit applies ops, or queues them for the Raft log.
func (l *opLog[T]) submit(ops ...T) error {
	if l.group == nil {
		for _, op := range ops {
			if err := l.apply(op); err != nil {
				return err
			}
		}
		return nil
	}
	entries := make([][]byte, len(ops))
	for i, op := range ops {
		entries[i] = l.encode(op)
	}
	l.proposing.Lock()
	defer l.proposing.Unlock()
	l.mu.Lock()
	l.queue = append(l.queue, ops...)
	l.mu.Unlock()
	return l.group.Propose(entries)
}

// Apply implements natsfs.StateMachine.
func (l *opLog[T]) Apply() error {
	l.mu.Lock()
	op := l.queue[0]
	l.queue = l.queue[1:]
	l.mu.Unlock()
	return l.apply(op)
}

// Snapshot implements natsfs.StateMachine.
func (l *opLog[T]) Snapshot() ([]byte, error) { return l.snapshot() }
