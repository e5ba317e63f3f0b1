package jsload

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"storebench/internal/sys/randdata"
)

// PublishTimeout is the default of JetStream clients.
const PublishTimeout = 5 * time.Second

// Publisher sends the messages of a workload. Each stream group numbers its own publishes from 0. Its
// methods are safe for concurrent use.
type Publisher struct {
	// Clients are used in turn: stream i uses number i%len(Clients).
	Clients []jetstream.JetStream
	// Timestamps replaces the first 8 bytes of each payload with the time at which it is sent.
	Timestamps bool
	// EraseDelay is the time from the acknowledgement of Send to its erasing deletes.
	EraseDelay time.Duration
	// FailedErases counts the erasing deletes that got no response.
	FailedErases atomic.Int64

	layout     Layout
	messages   []sync.Pool    // of *nats.Msg, by group
	deliveries []atomic.Int64 // by group
	inFlight   []atomic.Int64 // unacknowledged publishes, by stream

	batchMu sync.Mutex // held while an atomic batch is sent
	batches int64      // atomic batches sent; guarded by batchMu
}

// NewPublisher returns a publisher for the streams of l.
func NewPublisher(l Layout, clients ...jetstream.JetStream) *Publisher {
	p := &Publisher{Clients: clients, layout: l, inFlight: make([]atomic.Int64, len(l.Streams))}
	p.deliveries = make([]atomic.Int64, len(l.Workload.Streams))
	p.messages = make([]sync.Pool, len(l.Workload.Streams))
	return p
}

// Deliveries returns the deliveries that the acknowledged messages of a group call for, other than those that
// are erased.
func (p *Publisher) Deliveries(group int) int64 { return p.deliveries[group].Load() }

func (p *Publisher) client(s *Stream) jetstream.JetStream { return p.Clients[s.Index%len(p.Clients)] }

// epoch is the origin of timestamps, which only this process reads.
var epoch = time.Now()

const timestampSize = 8

// Message returns a stream's message n. Its payload is new random data, so that a volume can neither compress
// nor deduplicate it.
func (p *Publisher) Message(s *Stream, n int64) *nats.Msg {
	m, recycled := p.messages[s.GroupIndex].Get().(*nats.Msg)
	if !recycled {
		m = &nats.Msg{Data: make([]byte, s.Group.Size, max(timestampSize, s.Group.Size))}
	}
	*m = nats.Msg{Subject: s.Subject(s.Slot(n)), Data: m.Data}
	randdata.Fill(m.Data)
	if p.Timestamps {
		m.Data = m.Data[:cap(m.Data)]
		binary.BigEndian.PutUint64(m.Data, uint64(time.Since(epoch)))
	}
	return m
}

// recycle lets Message reuse a message of s that has been sent.
func (p *Publisher) recycle(s *Stream, m *nats.Msg) { p.messages[s.GroupIndex].Put(m) }

// SentAt returns when a message was sent by a Publisher of this process with Timestamps.
func SentAt(payload []byte) (at time.Time, ok bool) {
	if len(payload) < timestampSize {
		return at, false
	}
	return epoch.Add(time.Duration(binary.BigEndian.Uint64(payload))), true
}

// Publish sends a group's message or atomic batch n and returns the acknowledgement, which arrives once a
// quorum has it. It waits for at most PublishTimeout, and does not retry.
func (p *Publisher) Publish(group int, n int64) (ack []byte, err error) {
	stream, first := p.layout.Locate(group, n)
	p.inFlight[stream.Index].Add(1)
	defer p.inFlight[stream.Index].Add(-1)
	var request *nats.Msg
	if stream.Group.AtomicBatch == 0 {
		request = p.Message(stream, first)
	} else {
		request, err = p.stageBatch(stream, first)
		if err != nil {
			return nil, fmt.Errorf("publish: %w", err)
		}
	}
	ack, err = requestAck(p.client(stream).Conn(), request)
	p.recycle(stream, request)
	if err != nil {
		return nil, err
	}
	for i := first; i < first+stream.Group.BatchSize(); i++ {
		if !stream.Erases(i) {
			p.deliveries[group].Add(int64(stream.CountReaders(stream.Slot(i))))
		}
	}
	return ack, nil
}

// Send is Publish for an open loop. The erasing deletes follow in the background, because they are not part of the
// ack latency.
func (p *Publisher) Send(group int, n int64) ([]byte, error) {
	ack, err := p.Publish(group, n)
	if err == nil && p.layout.Workload.Streams[group].EraseRate > 0 {
		time.AfterFunc(p.EraseDelay, func() { p.Erase(group, n, ack) })
	}
	return ack, err
}

// requestAck publishes m and returns its acknowledgement.
func requestAck(nc *nats.Conn, m *nats.Msg) ([]byte, error) {
	reply, err := nc.RequestMsg(m, PublishTimeout)
	switch {
	case errors.Is(err, nats.ErrNoResponders):
		return nil, errors.New("publish: the stream has no leader")
	case err != nil:
		return nil, fmt.Errorf("publish: %w", err)
	case !isAck(reply.Data):
		return nil, fmt.Errorf("publish: %w", responseError(reply.Data))
	}
	return reply.Data, nil
}

// stageBatch sends an atomic batch except for its last message, which it returns. That one commits
// the batch. Batches are sent one at a time, because a stream accepts only 50 open ones.
func (p *Publisher) stageBatch(stream *Stream, first int64) (commit *nats.Msg, err error) {
	p.batchMu.Lock()
	defer p.batchMu.Unlock()
	p.batches++
	id := strconv.FormatInt(p.batches, 10)
	message := func(i int64) *nats.Msg {
		m := p.Message(stream, first+i)
		m.Header = nats.Header{"Nats-Batch-Id": {id}, "Nats-Batch-Sequence": {strconv.FormatInt(i+1, 10)}}
		return m
	}
	last := stream.Group.BatchSize() - 1
	for i := range last {
		m := message(i)
		if err := p.client(stream).Conn().PublishMsg(m); err != nil {
			return nil, err
		}
		p.recycle(stream, m)
	}
	commit = message(last)
	commit.Header.Set("Nats-Batch-Commit", "1")
	return commit, nil
}

// Erase deletes, with erasure, the messages of a group's publish n that the routing selects. A rejection is
// ignored, since an ack or a limit may have removed the message already.
func (p *Publisher) Erase(group int, n int64, ack []byte) {
	last, err := AckSequence(ack)
	if err != nil {
		p.FailedErases.Add(1)
		return
	}
	stream, first := p.layout.Locate(group, n)
	js := p.client(stream)
	size := stream.Group.BatchSize()
	for i := range size {
		if !stream.Erases(first + i) {
			continue
		}
		request := fmt.Appendf(nil, `{"seq":%d}`, last-uint64(size-1-i))
		subject := APIPrefix(js) + "STREAM.MSG.DELETE." + stream.Name
		if _, err := js.Conn().Request(subject, request, PublishTimeout); err != nil {
			p.FailedErases.Add(1)
		}
	}
}

// MaxStreamInFlight returns the most unacknowledged publishes of any stream.
func (p *Publisher) MaxStreamInFlight() (peak uint64) {
	for i := range p.inFlight {
		peak = max(peak, uint64(p.inFlight[i].Load()))
	}
	return peak
}

// isAck reports whether the response to a publish is a success.
func isAck(response []byte) bool {
	return bytes.Contains(response, []byte(`"seq"`)) && !bytes.Contains(response, []byte(`"error"`))
}

// AckSequence returns the stream sequence of the last message that ack covers.
func AckSequence(ack []byte) (uint64, error) {
	var parsed struct {
		Sequence uint64 `json:"seq"`
	}
	if err := json.Unmarshal(ack, &parsed); err != nil {
		return 0, fmt.Errorf("parse publish ack: %w", err)
	}
	return parsed.Sequence, nil
}

// responseError returns the error in a response of the JetStream API.
func responseError(response []byte) *jetstream.APIError {
	var parsed struct{ Error *jetstream.APIError }
	_ = json.Unmarshal(response, &parsed) // the default covers a malformed response
	return cmp.Or(parsed.Error, &jetstream.APIError{Description: "malformed response"})
}
