package storedir

import (
	"bytes"
	"cmp"
	"encoding/json"
	"io/fs"
	"slices"
)

// ConsumerState summarizes a consumer's o.dat.
type ConsumerState struct {
	// DeliveredConsumer and DeliveredStream are the last delivered consumer and stream sequences.
	DeliveredConsumer uint64 `json:"delivered_consumer_seq"`
	DeliveredStream   uint64 `json:"delivered_stream_seq"`
	// Pending is the number of unacknowledged messages.
	Pending uint64 `json:"pending"`
}

const (
	consumerMagic = 22
	// maxConsumerStateSize exceeds the largest known o.dat, 58 MB (nats-server issue 5423).
	maxConsumerStateSize = 256 << 20
)

// readConsumers adds the consumers in d, a stream's obs directory, to s, sorted by name.
func (r *reader) readConsumers(d directory, s *Stream) {
	r.listAssets(d, func(name string, _ fs.FileInfo) {
		n := len(s.Consumers)
		r.readStable(d, name, func() bool {
			s.Consumers = s.Consumers[:n]
			problems := r.store.Damaged.Count + r.store.Incomplete.Count
			r.enter(d, name, func(d directory) { s.Consumers = append(s.Consumers, r.readConsumer(d, s, name)) })
			return r.store.Damaged.Count+r.store.Incomplete.Count > problems
		})
	})
	slices.SortFunc(s.Consumers, func(a, b Consumer) int { return cmp.Compare(a.Name, b.Name) })
}

// readConsumer reads and validates the files of one consumer of s in d.
func (r *reader) readConsumer(d directory, s *Stream, name string) Consumer {
	c := Consumer{Name: name}
	var encrypted, established bool
	r.list(d, func(name string, info fs.FileInfo) {
		switch name {
		case "meta.inf":
			established = r.store.ReadAt.Sub(info.ModTime()) > settleTime
		case "o.dat":
			c.StateBytes = info.Size()
		case "meta.key":
			encrypted = true
		case "meta.sum":
		default:
			r.addLeftover(d, info)
		}
	})
	// An unreplicated consumer writes o.dat right after meta.inf (selectStartingSeqNo in consumer.go).
	unreplicated := r.standalone || s.Config != nil && s.Config.Replicas == 1
	if established && unreplicated {
		r.reportTo(&r.store.Incomplete, d.join("o.dat"), r.requireFile(d, "o.dat", "meta.inf"))
	}
	r.readMeta(d, "o.dat", func(data []byte) error {
		if encrypted {
			return r.verifyMeta(d, s.Name+"/"+name, data)
		}
		if !json.Valid(data) { // servers before 2.14.11 and 2.15.4 ignore a consumer's meta.sum
			return errInvalidJSON
		}
		return nil
	})
	if !encrypted || c.StateBytes == 0 {
		r.parseFile(d, "o.dat", maxConsumerStateSize, func(data []byte) (err error) {
			if !encrypted || len(data) == 0 {
				c.State, err = parseConsumerState(data)
			}
			return err
		})
	}
	return c
}

// parseConsumerState decodes an o.dat, which has no checksum (decodeConsumerState in filestore.go).
func parseConsumerState(data []byte) (*ConsumerState, error) {
	d := newDecoder(bytes.NewReader(data), int64(len(data)))
	magic, version := d.byte(), d.byte()
	switch {
	case magic != consumerMagic || version == 0:
		return nil, errMalformed
	case version > 2:
		return nil, errNewerFormat
	}
	ackedConsumer, ackedStream := d.uvarint(), d.uvarint()
	s := &ConsumerState{DeliveredConsumer: d.uvarint(), DeliveredStream: d.uvarint()}
	if version == 1 { // stores the next sequence, relative to the ack floor
		s.DeliveredConsumer += max(ackedConsumer, 1) - 1
		s.DeliveredStream += max(ackedStream, 1) - 1
	}
	if s.Pending = d.count(); s.Pending > 0 {
		d.skipVarints(1 + s.Pending*uint64(1+version)) // a base time, then 2 or 3 values per message
	}
	d.skipVarints(2 * d.count()) // redelivered messages
	if d.err != nil || (ackedStream|s.DeliveredStream)>>63 != 0 {
		return nil, errMalformed
	}
	return s, nil
}
