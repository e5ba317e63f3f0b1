package workload

// This file describes streams as production has them: at their limits, with their old messages on the
// disk only.

import (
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
)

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
