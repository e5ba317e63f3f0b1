package rehearsal

// This file decides which servers hold each stream, and how much it holds. Every host computes the same plan.

import (
	"cmp"
	"math"
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"

	"storebench/internal/nats/jsload"
	"storebench/internal/probes"
	"storebench/internal/profiles/workload"
	"storebench/internal/results/measure"
	"storebench/internal/upstream"
)

// quorumReplicas is the fewest replicas with which a stream survives the loss of a server.
const quorumReplicas = 3

// leastBlocks is the size from which a stream has a cold block between its oldest and its newest.
const leastBlocks = 3

// plan is the layout of a rehearsal.
type plan struct {
	jsload.Layout
	streams []*stream
	servers int
	// source leads most streams, target is killed and replaced, and director runs the clients. With three servers they differ,
	// so that publishes and their replication cross the network.
	source, target, director int
	// replaces reports that target can be replaced, because its streams survive without it.
	replaces bool
}

// stream is a stream with its place and its content.
type stream struct {
	*jsload.Stream
	holders []int // the servers of its replicas, in ascending order
	leader  int   // at the start
	// These are in bytes. full is the real size, which is infinite if it is unknown, and least is the result of leastBytes.
	blockSize   int64
	full, least float64
	// The stream starts with the messages after the first skipped ones, up to the sequence last.
	skipped, last int64
}

func newPlan(p *Probe) *plan {
	pl := &plan{Layout: jsload.NewLayout(p.Workload, "rehearsal", "rehearsal"), servers: len(p.Names), source: p.Source}
	pl.target = (pl.source + pl.servers - 1) % pl.servers
	pl.director = (pl.target + 2) % pl.servers
	if pl.servers == 2 {
		pl.director = pl.source
	}
	pl.replaces = slices.ContainsFunc(p.Workload.Streams, survivesLoss)
	for _, s := range pl.Streams {
		planned := &stream{Stream: s, blockSize: p.Workload.Server.BlockSize(s.Group), full: fullBytes(s.Group)}
		planned.least = planned.leastBytes()
		pl.streams = append(pl.streams, planned)
	}
	pl.place()
	pl.size(p.CopySpeed*p.CopyTime.Seconds(), float64(p.Space))
	return pl
}

func survivesLoss(g workload.StreamGroup) bool { return g.Replicas >= quorumReplicas }

// isQueue reports whether the streams of g lose their messages as soon as the consumers have them.
func isQueue(g workload.StreamGroup) bool {
	return g.Config.Retention == workload.RetentionInterest || g.Config.RemovesOnAck() && g.ConsumerCount() > 0
}

// fullBytes returns the real size of each stream of g.
func fullBytes(g workload.StreamGroup) float64 {
	size, known := g.FullSize()
	switch {
	case isQueue(g) && g.ConsumerCount() == 0, !known && g.Rate == 0:
		return 0
	case !known:
		return math.Inf(1)
	}
	return float64(size) / float64(g.Count)
}

// place gives each stream its servers: those of the workload's layout, or else those with the fewest streams. A stream that
// would be lost with the target is kept away from it.
//
// The target leads a third of the streams, and the source leads the rest. Once the target has been killed, the source thus
// leads five of six, as one server does after a rolling restart. No leader has to be moved under load for that.
func (pl *plan) place() {
	names := pl.Workload.LayoutServers()
	held := make([]int, pl.servers)
	var wanted []int // more streams of the current group, by server
	for _, s := range pl.streams {
		if s.Position == 0 {
			wanted = make([]int, pl.servers)
			for i, name := range names[:min(len(names), pl.servers)] {
				wanted[i] = s.Group.Layout[name]
			}
		}
		var candidates []int
		for i := range pl.servers {
			server := (pl.target + i) % pl.servers
			if server != pl.target || survivesLoss(s.Group) || !pl.replaces {
				candidates = append(candidates, server)
			}
		}
		slices.SortStableFunc(candidates, func(a, b int) int { return cmp.Or(wanted[b]-wanted[a], held[a]-held[b]) })
		s.holders = slices.Sorted(slices.Values(candidates[:s.Group.Replicas]))
		for _, server := range s.holders {
			wanted[server]--
			held[server]++
		}
		switch {
		case s.isOn(pl.target) && s.Index%3 == 0:
			s.leader = pl.target
		case s.isOn(pl.source):
			s.leader = pl.source
		default:
			s.leader = candidates[0]
		}
	}
}

func (s *stream) isOn(server int) bool { return slices.Contains(s.holders, server) }

// dependsOn reports whether the loss of a server leaves s without a leader. leader is its current one, or -1.
func (s *stream) dependsOn(server, leader int) bool {
	return s.isOn(server) && (!survivesLoss(s.Group) || leader < 0 || leader == server)
}

// tag returns the server tag that only the holders of s have.
func (s *stream) tag() string {
	var numbers []string
	for _, server := range s.holders {
		numbers = append(numbers, strconv.Itoa(server))
	}
	return "on-" + strings.Join(numbers, "-")
}

// on returns the streams of a server.
func (pl *plan) on(server int) []*stream {
	return slices.DeleteFunc(slices.Clone(pl.streams), func(s *stream) bool { return !s.isOn(server) })
}

// targetBytes returns the size with which the streams of the target start.
func (pl *plan) targetBytes() (bytes float64) {
	for _, s := range pl.on(pl.target) {
		bytes += s.bytes()
	}
	return bytes
}

// size fills the streams, so that each server holds about the wanted bytes, and needs at most the given space. The large
// streams all get the same size, which keeps as many of them in the copy for as long as in production.
func (pl *plan) size(wanted, space float64) {
	withLeast := func(s *stream, bytes float64) float64 { return min(s.full, max(bytes, s.least)) }
	largest := pl.largestWithin(wanted, withLeast)
	bytesOf := func(s *stream, limit float64) float64 { return min(limit, withLeast(s, largest)) }
	limit := pl.largestWithin(space, func(s *stream, limit float64) float64 { return s.footprint(bytesOf(s, limit)) })
	for _, s := range pl.streams {
		messages := int64(math.Ceil(bytesOf(s, limit) / float64(s.Group.RecordSize())))
		if s.Group.DeletesOldest() && messages > s.perBlock() {
			// Streams that all started at the beginning of a block would reach the next one together.
			_, phase := math.Modf(float64(s.Index+1) * math.Phi)
			s.skipped = int64(phase * float64(s.perBlock()))
		}
		s.last = s.skipped + messages
	}
}

// largestWithin returns the largest size for which the bytes of the streams on any server add up to at most total.
func (pl *plan) largestWithin(total float64, bytes func(s *stream, size float64) float64) float64 {
	const step, steps = 64 << 10, 1 << 28
	exceeds := func(i int) bool {
		return pl.mostOfAnyServer(func(s *stream) float64 { return bytes(s, float64(i+1)*step) }) > total
	}
	return float64(sort.Search(steps, exceeds)) * step
}

// mostOfAnyServer returns the highest sum of a quantity over the streams of a server.
func (pl *plan) mostOfAnyServer(quantity func(*stream) float64) float64 {
	sums := make([]float64, pl.servers)
	for _, s := range pl.streams {
		value := quantity(s)
		for _, server := range s.holders {
			sums[server] += value
		}
	}
	return slices.Max(sums)
}

func (s *stream) perBlock() int64 { return max(1, s.blockSize/s.RecordSize()) }

// messages returns the number of messages with which s starts.
func (s *stream) messages() int64 { return s.last - s.skipped }

// bytes returns the size with which s starts.
func (s *stream) bytes() float64 { return float64(s.messages() * s.Group.RecordSize()) }

// rate returns the messages per second that s keeps.
func (s *stream) rate() float64 { return (s.Group.Rate - s.Group.EraseRate) / float64(s.Group.Count) }

// footprint returns the most space that a replica of s takes if it starts with some bytes.
func (s *stream) footprint(bytes float64) float64 {
	const (
		perAsset = 256 << 10
		longest  = 10 * time.Minute // that the load usually runs
	)
	byteRate := s.Group.ByteRate() / float64(s.Group.Count)
	published := byteRate * longest.Seconds()
	// These are the deleted part of the oldest block, the growth of the newest one, and the Raft log.
	total := bytes + min(bytes, float64(s.blockSize)) + min(published, float64(s.blockSize)+2*upstream.StreamSnapshotBytes)
	switch {
	case isQueue(s.Group): // it grows during a failover
		total += byteRate * failoverTimeout.Seconds()
	case s.Group.History() > 0: // a block is compacted once half of it is replaced
		total += min(published, bytes)
	}
	return total + float64(1+len(s.Consumers))*perAsset
}

// footprint returns the most that any server needs of its volume.
func (pl *plan) footprint() probes.Footprint {
	const filesPerAsset = 32
	bytes := pl.mostOfAnyServer(func(s *stream) float64 { return s.footprint(s.bytes()) })
	files := pl.mostOfAnyServer(func(s *stream) float64 {
		return 2*s.bytes()/float64(s.blockSize) + float64(2+len(s.Consumers))*filesPerAsset
	})
	return probes.Footprint{Bytes: int64(bytes), Files: int64(files)}
}

// describe records how the plan differs from production.
func (pl *plan) describe(r *measure.Rehearsal) {
	r.Target = pl.target
	r.GoMemLimit = int64(pl.Workload.Server.GoMemLimit)
	if pl.Workload.Server.HasMemoryLimit() {
		r.MemoryLimit = int64(pl.Workload.Server.Memory)
	}
	var full float64
	var copied int
	for _, s := range pl.on(pl.target) {
		full += s.full
		copied++
	}
	if !math.IsInf(full, 1) {
		r.FullBytes = int64(full)
	}
	addGap := func(gap measure.Gap, applies bool) {
		if applies {
			r.AddGaps(gap)
		}
	}
	busiest := workload.Most(pl.Workload.At(workload.Scenario{}), func(server workload.Workload) int {
		return server.StreamCount() - server.StreamsWithoutQuorum()
	})
	addGap(measure.FewerStreams, pl.replaces && copied < busiest)
	addGap(measure.NoOldReads, pl.Workload.RandomReadThroughput() > 0)
	for _, s := range pl.streams {
		isReduced := s.bytes() < s.full
		r.Reduced = r.Reduced || isReduced
		lacksColdBlocks := s.bytes() < leastBlocks*float64(s.blockSize)+s.rangesOf(s.Group.Consumers)
		addGap(measure.SmallStreams, isReduced && (lacksColdBlocks || s.messages() < int64(s.Keys*max(1, s.Group.History()))))
	}
}
