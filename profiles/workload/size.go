package workload

import (
	"cmp"
	"time"

	"storebench/internal/units"
)

const largestSize = 1 << 54 // bytes; keeps sums within an int64

// RecordSize returns an upper bound on the bytes that a message takes in a block.
func (g StreamGroup) RecordSize() int64 { return int64(g.Size) + recordOverhead }

// ByteRate returns the bytes per second that the streams store.
func (g StreamGroup) ByteRate() float64 { return g.Rate * float64(g.RecordSize()) }

// keptRate returns the msg/s that the streams keep.
func (g StreamGroup) keptRate() float64 { return g.Rate - g.EraseRate }

// drained reports whether consumers remove the messages.
func (g StreamGroup) drained() bool {
	return g.Config.Retention == RetentionInterest || g.Config.RemovesOnAck() && g.ConsumerCount() > 0
}

// SizeBasis is what bounds the size of a stream group.
type SizeBasis string

// The bases of a size. Those that are stream settings have nats-server's names.
const (
	Unbounded  SizeBasis = ""
	ByStored   SizeBasis = "stored"
	ByMaxBytes SizeBasis = "max_bytes"
	ByMaxMsgs  SizeBasis = "max_msgs"
	ByMaxAge   SizeBasis = "max_age"
	ByKeys     SizeBasis = "keys"
	ByDeletes  SizeBasis = "deletes" // every message is erased
)

// SizeBasis returns what bounds the size of g while its consumers are stopped.
func (g StreamGroup) SizeBasis() SizeBasis {
	_, basis := g.sizeWithoutAcks()
	return basis
}

// sizeWithoutAcks returns the bytes that g holds if no ack removes a message. They are 0 if it is Unbounded.
func (g StreamGroup) sizeWithoutAcks() (size units.Size, basis SizeBasis) {
	if g.Stored > 0 {
		return g.Stored, ByStored
	}
	c := g.Config
	record := float64(g.RecordSize())
	streams := float64(g.Count)
	for _, limit := range []struct {
		basis SizeBasis
		isSet bool
		bytes float64
	}{
		{ByMaxBytes, c.MaxBytes > 0, streams * float64(c.MaxBytes)},
		{ByMaxMsgs, c.MaxMsgs > 0, streams * float64(c.MaxMsgs) * record},
		{ByMaxAge, c.MaxAge > 0, g.KeptBytes(time.Duration(c.MaxAge))},
		{ByKeys, c.MaxMsgsPerSubject > 0, float64(g.EffectiveKeys()) * float64(c.MaxMsgsPerSubject) * record},
		{ByDeletes, g.Rate > 0 && g.keptRate() == 0, 0},
	} {
		limited := units.Size(min(limit.bytes, largestSize))
		if limit.isSet && (basis == Unbounded || limited < size) {
			size, basis = limited, limit.basis
		}
	}
	return size, basis
}

// FullSize returns the bytes that all streams of g hold in their steady state: Stored if that is set,
// and otherwise what their limits or their consumers leave. known is false if nothing bounds them.
func (g StreamGroup) FullSize() (size units.Size, known bool) {
	size, basis := g.sizeWithoutAcks()
	if basis == ByStored || !g.drained() {
		return size, basis != Unbounded
	}
	var lag units.Duration
	for _, consumers := range g.Consumers {
		lag = max(lag, consumers.Lag)
	}
	unacked := units.Size(min(g.KeptBytes(time.Duration(lag)), largestSize))
	if basis == Unbounded {
		return unacked, true
	}
	return min(size, unacked), true
}

// PeakSize is FullSize, except that a queue counts with the backlog that its limits allow.
func (g StreamGroup) PeakSize() (size units.Size, known bool) {
	if size, basis := g.sizeWithoutAcks(); basis != Unbounded {
		return size, true
	}
	return g.FullSize()
}

// KeptBytes returns the bytes that the streams keep of the messages of a period.
func (g StreamGroup) KeptBytes(period time.Duration) float64 {
	return g.keptRate() * float64(g.RecordSize()) * period.Seconds()
}

// StoreSize returns the bytes that the streams of g take on the volume, or 0 if FullSize is unknown. Free space,
// start-up time and the requirements all use it. Besides PeakSize, it has the deleted messages that are still in
// blocks, and the Raft logs.
func (g StreamGroup) StoreSize() units.Size {
	size, known := g.PeakSize()
	if !known {
		return 0
	}
	bytes, streams := float64(size), float64(g.Count)
	if g.Config.Kind() == KindKV {
		// A block is compacted once half of it is deleted: a real bucket of 102 MiB took 169 to 211 MiB.
		bytes *= 2
	} else {
		bytes += min(bytes, streams*largeBlock) // the oldest block of each stream
	}
	if g.Replicated() {
		bytes += min(streams*snapshotBytes, g.Rate*float64(g.Size+entryOverhead)*snapshotInterval.Seconds())
	}
	return units.Size(min(bytes, largestSize))
}

// StoreSize returns the StoreSize of all groups.
func (w Workload) StoreSize() units.Size { return Sum(w, StreamGroup.StoreSize) }

// Reserved returns the bytes that a server sets aside for the max_bytes of g, however little is stored.
func (g StreamGroup) Reserved() units.Size {
	return units.Size(min(float64(g.Count)*float64(g.Config.MaxBytes), largestSize))
}

// Allocation returns the StoreSize of g, or what it reserves if that is more and Stored does not override it.
func (g StreamGroup) Allocation() units.Size {
	if g.Stored > 0 {
		return g.StoreSize()
	}
	return max(g.StoreSize(), g.Reserved())
}

// LimitSize returns the FullSize that g has without Stored.
func (g StreamGroup) LimitSize() (size units.Size, known bool) {
	g.Keys = g.EffectiveKeys()
	g.Stored = 0
	return g.FullSize()
}

// WindowBytes returns the bytes of g that a server reads at every start, to rebuild the duplicate window
// (rebuildDedupe in stream.go). It does so with or without message IDs, and loads whole blocks.
func (g StreamGroup) WindowBytes(blockSize int64) float64 {
	window := cmp.Or(time.Duration(g.Config.DuplicateWindow), DefaultDuplicateWindow)
	bytes := g.KeptBytes(window) + float64(g.Count)*float64(blockSize)/2
	if size, known := g.FullSize(); known {
		return min(bytes, float64(size))
	}
	return bytes
}

// BlockSize returns the block size in bytes that the server chooses for the streams of g
// (autoTuneFileStorageBlockSize in nats-server's stream.go, and dynBlkSize in filestore.go).
func (s Server) BlockSize(g StreamGroup) int64 {
	const smallest, encrypted, medium, large = 32_000, 2 << 20, 4 << 20, 8 << 20
	const maxPayload = 1 << 20
	limit := float64(g.Config.MaxBytes)
	if limit == 0 {
		limit = float64(g.Config.MaxMsgs) * maxPayload
	}
	switch {
	case limit >= 4*large:
		return large
	case limit >= 4*smallest:
		return medium
	case limit > 0:
		return smallest
	case g.Config.MaxMsgsPerSubject > 0:
		return medium
	case s.Encrypted():
		return encrypted
	case g.Config.RemovesOnAck():
		return medium
	}
	return large
}
