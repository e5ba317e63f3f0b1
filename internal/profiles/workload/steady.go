package workload

// This file describes streams in their steady state, as in production: they are at their limits, and their
// old messages are on the disk but not in the page cache. Such messages, and their blocks, are called cold.

import (
	"math"
	"time"

	"storebench/internal/text/units"
	"storebench/internal/upstream"
)

const (
	// WritebackAge is the default age at which Linux writes dirty pages back (vm.dirty_expire_centisecs).
	WritebackAge = 30 * time.Second
	// ColdAge is the age by which a run has written a block back and evicted it from the page cache.
	ColdAge = 45 * time.Second
)

// StaysInPageCache reports whether the streams delete their messages before the kernel writes them back. Such a
// stream lives in the page cache, and has no cold blocks.
func (g StreamGroup) StaysInPageCache() bool {
	size, known := g.FullSize()
	return known && float64(size) < g.KeptBytes(WritebackAge)
}

// DeletesOldest reports whether each new message makes a full stream of g delete its oldest message.
// nats-server loads the oldest block to do so (enforceBytesLimit and expireMsgs in filestore.go).
func (g *StreamGroup) DeletesOldest() bool {
	return !g.drainedByConsumers() && g.History() == 0 && g.keptRate() > 0
}

// OldMessageRate returns the msg/s at which the consumers of c move through the old messages of one of their
// streams. It is 0 if they read new messages.
func (g *StreamGroup) OldMessageRate(c ConsumerGroup) float64 {
	size, known := g.FullSize()
	switch {
	case c.Count == 0, known && size == 0, g.History() > 0:
		return 0
	case time.Duration(c.Lag) >= WritebackAge && !g.StaysInPageCache():
		return g.Rate / float64(g.Count) // the consumers read as fast as their stream grows
	}
	return c.ReplayRate / float64(g.streamsReadBy(c)) // 0 unless the consumers replay
}

// streamsReadBy returns the number of streams of g that have a consumer of c.
func (g *StreamGroup) streamsReadBy(c ConsumerGroup) int { return min(c.Count, g.Count) }

// ColdReadThroughput returns the bytes per second that g reads sequentially from the volume: the old messages that
// its limits delete, and the cold messages that its consumers read.
func (g StreamGroup) ColdReadThroughput() float64 {
	if g.StaysInPageCache() {
		return 0
	}
	messageRate := 0.0
	if g.DeletesOldest() {
		messageRate = g.keptRate()
	}
	for _, c := range g.Consumers {
		messageRate += g.OldMessageRate(c) * float64(g.streamsReadBy(c))
	}
	return messageRate * float64(g.RecordSize())
}

// SteadyState is the content that a stream needs before a run, in order to do the same I/O as a full stream
// in production. The content is usually far smaller than the full stream. Counts are in messages.
//
// A cold reader is anything that reads old messages in order: retention, which deletes the oldest messages,
// and each consumer group that lags or replays. Readers must not warm the page cache for each other, so each
// reader starts at its own range of the stream:
//
//	sequence 1                                                               newest
//	|<--------------------------------- Prefill --------------------------------->|
//	|           |<---------------------------- Limit ---------------------------->|
//	+-----------+---------------------+---------------------+---------------------+
//	|  Skipped  | range of retention  | range of group 0    | range of group 1    |
//	+-----------+---------------------+---------------------+---------------------+
//	|           ^                     ^                     ^       |<-- Dirty -->|
//	|           oldest message        Cursors[0].Start      Cursors[1].Start
//	|<-- oldest block -->|<------- on the disk only, if Cold ------>|
//
// A range holds the messages that are published during ColdAge, one block, and the Span of a replay. A block
// that was written or read during the run is therefore cold again when the next reader reaches it.
type SteadyState struct {
	// Prefill is the number of messages that are stored before the run.
	Prefill int64
	// Skipped is the number of those messages that are deleted again before the run, from the oldest block.
	// It sets the time at which the stream first loads a cold block.
	Skipped int64
	// Padding is the part of Prefill that only fills the newest block for erases. It is less than one block.
	Padding int64
	// Limit is the number of messages beyond which the stream deletes its oldest, or 0 if it deletes none.
	Limit int64
	// Dirty is the number of newest messages, which the kernel has not written back yet. DirtyFor is the
	// period in which they were published.
	Dirty    int64
	DirtyFor time.Duration
	// Cold reports that the blocks between the oldest block and the dirty messages are not in the page cache.
	Cold bool
	// Cursors has one element for each consumer group.
	Cursors []Cursor
}

// Cursor is where and how fast the consumers of a group read old messages. It is zero if they read new
// messages.
type Cursor struct {
	Start uint64  // the first sequence to read
	Rate  float64 // sequences per second
	// Span is set only for a replay, which may be faster than the publishers. Whenever the replay has gained
	// Span sequences on them, it jumps back by Span, so that it never reaches the cached messages.
	Span int64
}

// SteadyState returns the content of stream number position in w.Streams[group]. perBlock is the number of
// messages in a block, and duration is the time for which the run is planned.
//
// There are two exceptions to the layout that type SteadyState shows. If no reader leaves its first block
// within duration or ColdAge, the ranges lack their extra block and nothing is skipped. If the stream's true size is less
// than the sum of the ranges, it has its true size, and the ranges shrink in proportion.
func (w Workload) SteadyState(group, position int, perBlock int64, duration time.Duration) SteadyState {
	stream := w.stream(group, position)
	g := stream.group
	state := SteadyState{Cursors: stream.cursors()}
	readers := stream.coldReaders(state.Cursors)
	if len(readers) == 0 {
		if g.History() > 0 && w.Server.ErasesFromFilledBlocks(g) {
			values := int64(max(1, g.EffectiveKeys()/g.Count)) * int64(g.History())
			state.Padding = stream.erasePadding(values, perBlock, duration)
			state.Prefill = values + state.Padding
		}
		return state
	}

	// Decide how much of the oldest block is left, and whether the run gets past it.
	fastest := readers.fastestRate()
	leftInBlock := stream.phase * float64(perBlock)                   // messages
	loadsColdBlockEarly := position == 0 && w.hasMostColdReads(group) // see firstColdLoadSeconds
	if loadsColdBlockEarly {
		leftInBlock = min(leftInBlock, fastest*firstColdLoadSeconds)
	}
	reachesNextBlock := leftInBlock < fastest*max(duration, ColdAge).Seconds()
	if reachesNextBlock {
		readers.extendRanges(perBlock)
	}

	// Lay the stream out, from its oldest message to its newest.
	retained := stream.capToFullSize(readers.totalRange())
	state.Cold = !g.StaysInPageCache()
	if reachesNextBlock && state.Cold && retained >= perBlock {
		state.Skipped = perBlock - int64(math.Ceil(leftInBlock))
	}
	if w.Server.ErasesFromFilledBlocks(g) {
		state.Padding = stream.erasePadding(state.Skipped+retained, perBlock, duration)
		padded := retained + state.Padding
		retained = stream.capToFullSize(padded)
		state.Skipped += padded - retained
	}
	state.Prefill = state.Skipped + retained
	if g.DeletesOldest() {
		state.Limit = max(retained, g.BatchSize())
	}
	oldestSeq := 1 + state.Skipped
	readers.placeCursors(oldestSeq, retained)
	state.Dirty, state.DirtyFor = stream.dirtyTail(w.Server.DirtyAge(g), perBlock, retained)
	return state
}

// firstColdLoadSeconds is the time within which one stream of a workload reaches a cold block, so that even a
// short run measures a cold load.
const firstColdLoadSeconds = 4

// hasMostColdReads reports whether w.Streams[group] is the first group with the highest ColdReadThroughput. It is called
// for every group, so it looks at the nearest ones first, where most searches end.
func (w Workload) hasMostColdReads(group int) bool {
	own := w.Streams[group].ColdReadThroughput()
	for distance := 1; distance < len(w.Streams); distance++ {
		before := group - distance
		if before >= 0 && w.Streams[before].ColdReadThroughput() >= own {
			return false
		}
		after := group + distance
		if after < len(w.Streams) && w.Streams[after].ColdReadThroughput() > own {
			return false
		}
	}
	return true
}

// steadyStream is one stream of a group, whose SteadyState is being computed.
type steadyStream struct {
	group    StreamGroup
	position int     // in the group
	rate     float64 // msg/s that this stream keeps
	// phase is the fraction of the stream's oldest block that is not deleted yet, above 0 and below 1. If all
	// streams had the same phase, an even load would make them load their next block at once, which doubles
	// the tail latency.
	phase float64
}

// stream returns stream number position in w.Streams[group]. The phases within a group are evenly spaced, and
// an offset from the golden ratio keeps the phases of different groups apart.
func (w Workload) stream(group, position int) steadyStream {
	g := w.Streams[group]
	_, offset := math.Modf(0.5 + float64(group)*math.Phi)
	return steadyStream{
		group:    g,
		position: position,
		rate:     g.keptRate() / float64(g.Count),
		phase:    (float64(position) + offset) / float64(g.Count),
	}
}

// messagesIn returns the whole number of messages in a period, at a rate in msg/s. The phase decides whether
// a fraction is rounded up: if 100 streams get 0.1 messages each, the first 10 get one and the others none.
func (s steadyStream) messagesIn(period time.Duration, rate float64) int64 {
	return int64(rate*period.Seconds() + 1 - s.phase)
}

// erasePadding returns the messages to store after the first ones, so that the newest blocks of the group are half
// full on average during a run. An erase rewrites that block, and a run may be far shorter than a block lasts.
func (s steadyStream) erasePadding(first, perBlock int64, duration time.Duration) int64 {
	streams := float64(s.group.Count)
	atHalfTime := int64((float64(s.position) + 0.5) / streams * float64(perBlock))
	untilHalfTime := int64(s.group.Rate / streams * duration.Seconds() / 2)
	padding := (atHalfTime - untilHalfTime - first) % perBlock
	return (padding + perBlock) % perBlock
}

// cursors returns the cursor of each consumer group in this stream, without its Start.
func (s steadyStream) cursors() []Cursor {
	cursors := make([]Cursor, len(s.group.Consumers))
	for i, c := range s.group.Consumers {
		rate := s.group.OldMessageRate(c)
		readsThisStream := s.position < c.Count
		if rate > 0 && readsThisStream {
			cursors[i].Rate = rate
			if c.ReplayRate > 0 {
				cursors[i].Span = max(1, s.messagesIn(ColdAge, rate))
			}
		}
	}
	return cursors
}

// coldReaders returns the stream's cold readers: retention, and each consumer group that reads old messages.
// Their ranges do not yet include the one block that SteadyState may add. The readers point to the elements of
// cursors.
func (s steadyStream) coldReaders(cursors []Cursor) coldReaders {
	published := s.messagesIn(ColdAge, s.rate)
	var readers coldReaders
	if s.group.DeletesOldest() {
		readers = append(readers, coldReader{rate: s.rate, rangeSize: published})
	}
	for i := range cursors {
		cursor := &cursors[i]
		readsOldMessages := cursor.Rate > 0
		if readsOldMessages {
			readers = append(readers, coldReader{rate: cursor.Rate, rangeSize: published + cursor.Span, cursor: cursor})
		}
	}
	return readers
}

// capToFullSize returns messages, or the number of messages in the full stream if that is known and lower.
func (s steadyStream) capToFullSize(messages int64) int64 {
	groupSize, known := s.group.FullSize()
	if !known {
		return messages
	}
	streamSize := int64(groupSize) / int64(s.group.Count)
	return min(messages, streamSize/s.group.RecordSize())
}

// dirtyTail returns how many of the stream's retained messages are not written back yet, and the period in
// which they were published. dirtyAge is Server.DirtyAge.
//
// The kernel writes a whole file back at once. Depending on the phase, the period is therefore shorter than
// dirtyAge by up to the time in which a block fills.
func (s steadyStream) dirtyTail(dirtyAge time.Duration, perBlock, retained int64) (int64, time.Duration) {
	ageSeconds := dirtyAge.Seconds()
	blockFillSeconds := float64(perBlock) / s.rate
	period := units.FromSeconds(ageSeconds - s.phase*min(ageSeconds, blockFillSeconds))
	messages := s.messagesIn(period, s.rate)
	if messages > retained {
		return retained, units.FromSeconds(float64(retained) / s.rate)
	}
	return messages, period
}

// coldReader is retention or a consumer group, which reads the old messages of one stream; see SteadyState.
type coldReader struct {
	rate      float64 // msg/s
	rangeSize int64   // messages
	cursor    *Cursor // nil for retention
}

// coldReaders are the readers of a stream in the order of their ranges, oldest messages first.
type coldReaders []coldReader

// fastestRate returns the msg/s of the fastest reader.
func (readers coldReaders) fastestRate() float64 {
	fastest := 0.0
	for _, r := range readers {
		fastest = max(fastest, r.rate)
	}
	return fastest
}

// extendRanges adds a number of messages to each range.
func (readers coldReaders) extendRanges(messages int64) {
	for i := range readers {
		readers[i].rangeSize += messages
	}
}

// totalRange returns the number of messages in all ranges.
func (readers coldReaders) totalRange() int64 {
	var total int64
	for _, r := range readers {
		total += r.rangeSize
	}
	return total
}

// placeCursors sets the Start of each cursor to the beginning of its range. The ranges begin at firstSeq, and
// are scaled to fit into the retained messages.
func (readers coldReaders) placeCursors(firstSeq, retained int64) {
	total := max(1, readers.totalRange())
	var offset int64 // of the current range, before scaling
	for _, r := range readers {
		isConsumerGroup := r.cursor != nil
		if isConsumerGroup {
			scaledOffset := int64(float64(offset) * float64(retained) / float64(total))
			r.cursor.Start = uint64(firstSeq + scaledOffset)
		}
		offset += r.rangeSize
	}
}

// DirtyAge returns the age by which an fsync or the kernel's writeback has put a message of g on the disk.
func (s *Server) DirtyAge(g StreamGroup) time.Duration { return s.dirtyAgeWith(g, WritebackAge) }

// dirtyAgeWith is DirtyAge on a kernel that writes pages back at another age.
func (s *Server) dirtyAgeWith(g StreamGroup, writebackAge time.Duration) time.Duration {
	if s.WaitsForFsync(g) {
		return 0
	}
	return min(writebackAge, s.SyncInterval.Period())
}

// LogReachesDisk reports whether the Raft log of a stream of g is written back before a snapshot deletes it.
func (s *Server) LogReachesDisk(g StreamGroup) bool {
	dirtyEntries := g.Rate / float64(g.Count) * s.DirtyAge(g).Seconds()
	dirtyBytes := dirtyEntries * float64(g.Size+entryOverhead)
	return dirtyEntries < upstream.StreamSnapshotEntries && dirtyBytes < upstream.StreamSnapshotBytes
}
