package probes

import (
	"iter"
	"sync"
	"time"

	"storebench/internal/nats/natsfs"
	"storebench/internal/sys/randdata"
	"storebench/internal/units"
)

// payloadPool gives each message new random data, so that neither nats-server nor a volume can compress or
// deduplicate it. It reuses its buffers, and is safe for concurrent use.
type payloadPool struct{ buffers sync.Pool }

// newPayloadPool returns a pool for payloads of the given size.
func newPayloadPool(size units.Size) *payloadPool {
	newBuffer := func() any { return new(make([]byte, size)) }
	return &payloadPool{buffers: sync.Pool{New: newBuffer}}
}

// next returns a new payload, which the caller must put back into p.buffers.
func (p *payloadPool) next() *[]byte {
	payload := p.buffers.Get().(*[]byte)
	randdata.Fill(*payload)
	return payload
}

// storeMsg stores a new message and returns its sequence.
func (p *payloadPool) storeMsg(store *natsfs.Store, subject string) (uint64, error) {
	payload := p.next()
	defer p.buffers.Put(payload)
	return store.StoreMsg(subject, nil, *payload)
}

// entry returns the Raft entry of a new message.
func (p *payloadPool) entry(subject string) []byte {
	payload := p.next()
	defer p.buffers.Put(payload)
	return natsfs.MessageEntry(subject, *payload)
}

// batch yields count new payloads. Each payload is valid only until the next is yielded.
func (p *payloadPool) batch(count int) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for range count {
			payload := p.next()
			more := yield(*payload)
			p.buffers.Put(payload)
			if !more {
				return
			}
		}
	}
}

// timeStoreMsg stores a new message, and returns the latency of StoreMsg alone, without the time to
// generate the payload.
func (p *payloadPool) timeStoreMsg(store *natsfs.Store, subject string) (time.Duration, error) {
	payload := p.next()
	defer p.buffers.Put(payload)
	begin := time.Now()
	_, err := store.StoreMsg(subject, nil, *payload)
	return time.Since(begin), err
}

// recordBytes returns the size of a message in a block (writeMsgRecordLocked in nats-server's
// filestore.go).
func recordBytes(subject string, payload units.Size) int64 {
	const (
		header   = 22
		checksum = 8
	)
	return header + int64(len(subject)) + int64(payload) + checksum
}
