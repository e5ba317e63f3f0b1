package workload

// This file describes streams as production has them: at their limits, with their old messages on the
// disk only.

import (
	"cmp"
	"math"
	"time"

	"storebench/internal/units"
)

const (
	// WritebackAge is for how long Linux keeps written data in memory only, by default
	// (vm.dirty_expire_centisecs).
	WritebackAge = 30 * time.Second
	// ColdAge is the age by which a run has written a block back and evicted it from the page cache.
	ColdAge = 45 * time.Second
	// DefaultDuplicateWindow is StreamDefaultDuplicatesWindow in nats-server's stream.go.
	DefaultDuplicateWindow = 2 * time.Minute

	largestSize = 1 << 54 // bytes; keeps sums within an int64
)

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

// Small reports whether the streams delete their messages before the kernel writes them back. Such a
// stream lives in the page cache.
func (g StreamGroup) Small() bool {
	size, known := g.FullSize()
	return known && float64(size) < g.KeptBytes(WritebackAge)
}

// DeletesOldest reports whether each new message makes a full stream of g delete its oldest one, for
// which nats-server loads that message's block (enforceBytesLimit and expireMsgs in filestore.go).
func (g StreamGroup) DeletesOldest() bool {
	return !g.drained() && g.Config.MaxMsgsPerSubject == 0 && g.keptRate() > 0
}

// ColdRate returns the msg/s at which consumers of c move through the cold blocks of each stream that they read.
// It is 0 if they read from the page cache.
func (g StreamGroup) ColdRate(c ConsumerGroup) float64 {
	switch {
	case g.Small(), g.Config.MaxMsgsPerSubject > 0, c.Count == 0:
		return 0
	case time.Duration(c.Lag) >= WritebackAge:
		return g.Rate / float64(g.Count)
	}
	return c.ReplayRate / float64(min(c.Count, g.Count))
}

// ColdReadRate returns the bytes per second that g reads from the volume in sequence: the messages that its
// limits delete, and those that its consumers read behind the page cache.
func (g StreamGroup) ColdReadRate() float64 {
	rate := 0.0
	if g.DeletesOldest() && !g.Small() {
		rate = g.keptRate()
	}
	for _, c := range g.Consumers {
		rate += g.ColdRate(c) * float64(min(c.Count, g.Count))
	}
	return rate * float64(g.RecordSize())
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

// SteadyState is the part of a stream's content that a run needs in order to do the I/O of the whole. Counts
// are messages, and the first one has sequence 1.
type SteadyState struct {
	Prefill int64 // stored before the run
	// Skipped are the oldest of Prefill, which are deleted before the run. They set the stream's phase.
	Skipped int64
	// Limit is the number of messages beyond which the stream deletes its oldest; 0 if it does not.
	Limit int64
	// Dirty are the newest of Prefill, those of the last DirtyFor, which the kernel has not written back yet.
	Dirty    int64
	DirtyFor time.Duration
	// Cold reports that the blocks between the oldest and the dirty ones are not in the page cache.
	Cold bool
	// Cursors has one element for each consumer group.
	Cursors []Cursor
}

// Cursor is where and how fast the consumers of a group read old messages. It is zero if they read new ones.
type Cursor struct {
	Start uint64  // the first sequence
	Rate  float64 // sequences per second
	// Span is set for a replay. Whenever that has gained so many sequences on the stream, it goes back by
	// as many, and so never reaches the page cache.
	Span int64
}

// SteadyState returns the content of the stream at a position in a group, whose blocks hold perBlock messages.
//
// Each reader of old messages, including the deletion of the oldest, gets the messages of ColdAge and one
// block to itself. By the time that it gets to a block which was written or read in the run, that is cold
// again. A stream that is smaller than this has its true size. One that reaches no block boundary within
// horizon needs no whole blocks.
func (w Workload) SteadyState(group, position int, perBlock int64, horizon time.Duration) SteadyState {
	g := w.Streams[group]
	s := SteadyState{Cursors: make([]Cursor, len(g.Consumers))}
	rate, phase := g.keptRate()/float64(g.Count), w.phase(group, position)
	// Of many quiet streams, only the first few get a message in a period.
	messages := func(rate float64, period time.Duration) int64 { return int64(rate*period.Seconds() + 1 - phase) }

	var zones []int64 // of the readers, from the oldest messages on
	fastest := 0.0
	if g.DeletesOldest() {
		zones, fastest = append(zones, messages(rate, ColdAge)), rate
	}
	zoneOf := map[int]int{} // by consumer group
	for i, c := range g.Consumers {
		if pace := g.ColdRate(c); pace > 0 && position < c.Count {
			if s.Cursors[i].Rate = pace; c.ReplayRate > 0 {
				s.Cursors[i].Span = max(1, messages(pace, ColdAge))
			}
			zoneOf[i], fastest = len(zones), max(fastest, pace)
			zones = append(zones, messages(rate, ColdAge)+s.Cursors[i].Span)
		}
	}
	if len(zones) == 0 {
		return s
	}

	left := phase * float64(perBlock) // of the oldest block
	if position == 0 && group == w.mostColdReads() {
		const firstLoad = 4 // seconds; even a short run measures one cold load
		left = min(left, fastest*firstLoad)
	}
	var needed, skipped int64
	for i := range zones {
		if left < fastest*horizon.Seconds() {
			zones[i], skipped = zones[i]+perBlock, perBlock-int64(math.Ceil(left))
		}
		needed += zones[i]
	}
	held := needed
	if size, known := g.FullSize(); known {
		held = min(held, int64(size)/int64(g.Count)/g.RecordSize())
	}
	if s.Cold = !g.Small(); !s.Cold || held < perBlock {
		skipped = 0
	}
	if s.Prefill, s.Skipped = skipped+held, skipped; g.DeletesOldest() {
		s.Limit = max(held, g.BatchSize())
	}
	for i, zone := range zoneOf {
		var before int64
		for _, n := range zones[:zone] {
			before += n
		}
		s.Cursors[i].Start = uint64(1 + skipped + int64(float64(before)*float64(held)/float64(max(1, needed))))
	}
	s.DirtyFor = w.Server.dirtyTime(g, float64(perBlock)/rate, phase)
	if s.Dirty = messages(rate, s.DirtyFor); s.Dirty > held {
		s.Dirty, s.DirtyFor = held, units.FromSeconds(float64(held)/rate)
	}
	return s
}

// phase returns the share of a stream's oldest block that is left, above 0 and below 1. The streams of a group
// are evenly spaced, and the golden ratio keeps the groups apart. With one phase, all streams under an even load
// would load their next block at once, which doubles the tail latency.
func (w Workload) phase(group, position int) float64 {
	_, offset := math.Modf(0.5 + float64(group)*math.Phi)
	return (float64(position) + offset) / float64(w.Streams[group].Count)
}

// mostColdReads returns the index of the group that reads the most from the volume.
func (w Workload) mostColdReads() (most int) {
	for i, g := range w.Streams {
		if g.ColdReadRate() > w.Streams[most].ColdReadRate() {
			most = i
		}
	}
	return most
}

// DirtyAge returns the age at which the messages of g are on the disk.
func (s Server) DirtyAge(g StreamGroup) time.Duration {
	if s.WaitsForFsync(g) {
		return 0
	}
	return min(WritebackAge, s.SyncInterval.Period())
}

// dirtyTime returns the period whose messages a stream has not written back. The kernel writes a whole file at
// once, so that varies by the seconds in which a block fills.
func (s Server) dirtyTime(g StreamGroup, blockSeconds, phase float64) time.Duration {
	age := s.DirtyAge(g).Seconds()
	return units.FromSeconds(age - phase*min(age, blockSeconds))
}

// LogReachesDisk reports whether the Raft log of a stream of g is written back before a snapshot deletes it.
func (s Server) LogReachesDisk(g StreamGroup) bool {
	entries := g.Rate / float64(g.Count) * s.DirtyAge(g).Seconds()
	return entries < snapshotEntries && entries*float64(g.Size+entryOverhead) < snapshotBytes
}
