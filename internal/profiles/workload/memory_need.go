package workload

// This file models the memory limit below which the kernel kills a server. Most of a server's heap is the blocks that it has
// written or received in the last seconds. Without GOMEMLIMIT, Go lets their garbage grow to several times that. Real peaks
// scatter, so the model is a range. internal/lab/results/replacement-mechanisms.csv and recovery.csv have the runs behind it.

import (
	"cmp"
	"math"
	"time"

	"storebench/internal/text/units"
	"storebench/internal/upstream"
)

// MemoryLimits are the smallest memory limits in which a server does something, in bytes.
type MemoryLimits struct {
	WithGoMemLimit    float64 `json:"with_gomemlimit"`
	WithoutGoMemLimit float64 `json:"without_gomemlimit"`
}

func (m MemoryLimits) plus(other MemoryLimits) MemoryLimits {
	return MemoryLimits{m.WithGoMemLimit + other.WithGoMemLimit, m.WithoutGoMemLimit + other.WithoutGoMemLimit}
}

// raiseTo raises each limit to that of other, rounded up to what reports print.
func (m *MemoryLimits) raiseTo(other MemoryLimits) {
	m.WithGoMemLimit = max(m.WithGoMemLimit, roundUpMemory(other.WithGoMemLimit))
	m.WithoutGoMemLimit = max(m.WithoutGoMemLimit, roundUpMemory(other.WithoutGoMemLimit))
}

// roundUpMemory rounds bytes up to what reports print: a multiple of 16 MiB, and from 1 GiB two digits of GiB.
func roundUpMemory(bytes float64) float64 {
	const step, gib, digits = 16 << 20, 1 << 30, 2
	if bytes <= gib {
		return math.Ceil(bytes/step) * step
	}
	return math.Floor(units.RoundUp(bytes/gib, digits) * gib)
}

// MemoryRange is the range of the memory that real servers need for something. The embedded limits are its high end.
type MemoryRange struct {
	MemoryLimits
	Low MemoryLimits `json:"low"`
	// The streams of unknown size count as large at both ends. LowIfEmpty is Low if they are empty.
	LowIfEmpty MemoryLimits `json:"-"`
}

// MemoryNeed is the memory that a server needs. It leaves out the page cache for gets and KV puts; see RequiredMemory.
type MemoryNeed struct {
	Steady MemoryRange `json:"steady"`
	// Catchup is for the replacement of a server. It equals Steady if no stream is replicated.
	Catchup MemoryRange `json:"catchup"`
}

// LeastGoMemLimit returns the GOMEMLIMIT that holds the live heap of a server under its load.
func (m MemoryNeed) LeastGoMemLimit() float64 { return GoMemLimitFor(m.Steady.WithGoMemLimit) }

// HeldBlockTime is how long a block that was written or received counts for the memory. A block stays in the heap until it has
// been unused for upstream.BufferExpiry. The rest is a margin for the messages in flight.
const HeldBlockTime = upstream.BufferExpiry * 6 / 5

// MemoryNeed returns the most that any real server of w needs, on volumes that read and write some bytes per second.
// A faster volume takes more memory, because a server keeps the blocks that it has received in the last seconds.
//
// The high end is for fast CPUs and for queues whose backlog has reached their limits. The low end is half of what two CPUs
// need with the usual backlog.
func (w Workload) MemoryNeed(reads, writes float64) (need MemoryNeed) {
	// A server that ReusesWriteBuffers has held only about as much as the messages in flight.
	const inFlightSpeed = 10e6
	leaders := float64(max(1, w.ServerCount()-1))
	speed := min(leaders*reads, writes)
	for _, server := range w.EachServer() {
		steady, ifEmpty := server.steadyMemory()
		need.Steady.raiseTo(steady)
		need.Steady.Low.raiseTo(steady.lowEnd())
		need.Steady.LowIfEmpty.raiseTo(ifEmpty.lowEnd())

		usualSpeed := min(speed, cmp.Or(server.UsualCopy(), server.FastestCopy()))
		if w.Server.ReusesWriteBuffers {
			usualSpeed = min(usualSpeed, inFlightSpeed)
		}
		c := server.Catchup()
		usualBytes := c.Bytes
		if !c.SizeKnown {
			usualBytes = math.Inf(1)
		}
		need.Catchup.raiseTo(steady.plus(receivedMemory(server.peakCopy(), min(speed, server.FastestCopy()))))
		need.Catchup.Low.raiseTo(steady.plus(receivedMemory(usualBytes, usualSpeed)).lowEnd())
		need.Catchup.LowIfEmpty.raiseTo(ifEmpty.plus(receivedMemory(c.Bytes, usualSpeed)).lowEnd())
	}
	return need
}

// lowEnd returns the least that real servers have needed where the formulas give m.
func (m MemoryLimits) lowEnd() MemoryLimits {
	const scatter = 2
	return MemoryLimits{m.WithGoMemLimit / scatter, m.WithoutGoMemLimit / scatter}
}

// peakCopy returns the bytes of the replicated streams if the consumers of all queues have stopped. It is infinite unless all
// have a limit or a given size.
func (w Workload) peakCopy() (bytes float64) {
	for _, g := range w.Streams {
		if !g.Replicated() {
			continue
		}
		if g.SizeBasis() == Unbounded {
			return math.Inf(1)
		}
		size, _ := g.PeakSize()
		bytes += float64(size)
	}
	return bytes
}

// garbageFactor is how much larger the heap gets than its live objects, with GOGC=100.
const garbageFactor = 2

// steadyMemory returns the memory of the server under its load, and the same if the streams of unknown size hold no old messages.
func (w Workload) steadyMemory() (all, ifEmpty MemoryLimits) {
	const (
		serverBytes   = 48 << 20
		bytesPerAsset = 128 << 10
		// A stream uses its oldest block, its newest block and that of its Raft log. A garbage collection drops the
		// buffers that are not in use, and the stream then loads new ones.
		liveBuffersPerStream = 1.5
		buffersPerStream     = 4
	)
	all = withGarbage(serverBytes)
	ifEmpty = all
	for _, g := range w.Streams {
		size, known := g.FullSize()
		published := g.KeptBytes(HeldBlockTime)
		buffers := float64(g.Count) * float64(w.Server.BlockSize(g))
		if known {
			published = min(published, float64(size))
			buffers = min(buffers, max(float64(size), g.ByteRate()*upstream.StreamSnapshotInterval.Seconds()))
		}
		if g.Rate+g.GetRate == 0 {
			buffers = 0
		}
		assets := float64(g.Count+g.ConsumerCount()) * bytesPerAsset
		indexes := float64(g.IndexMemory()) / garbageFactor // it includes its garbage
		withoutBuffers := withGarbage(assets + indexes + published + g.MessageIDMemory())
		own := withoutBuffers.plus(MemoryLimits{liveBuffersPerStream * buffers, buffersPerStream * buffers})
		all = all.plus(own)
		if !known {
			own = withoutBuffers
		}
		ifEmpty = ifEmpty.plus(own)
	}
	return all, ifEmpty
}

// withGarbage returns the memory for some bytes of live objects.
func withGarbage(bytes float64) MemoryLimits { return MemoryLimits{bytes, garbageFactor * bytes} }

// MessageIDMemory returns the live bytes of the message IDs in the duplicate window of g. Only publishers that send IDs have a
// reason to lengthen that window.
func (g StreamGroup) MessageIDMemory() float64 {
	const bytesPerID = 160
	window := cmp.Or(time.Duration(g.Config.DuplicateWindow), DefaultDuplicateWindow)
	if !g.MessageIDs && window <= DefaultDuplicateWindow {
		return 0
	}
	return g.Rate * window.Seconds() * bytesPerID
}

// receivedMemory returns the memory for the blocks of a catch-up that copies some bytes at a speed in bytes per second.
func receivedMemory(bytes, speed float64) MemoryLimits {
	const (
		// Without a limit, the heap grows until it has the blocks of this time, or this multiple of all that is copied.
		garbageTime  = 40 * time.Second
		copiedFactor = 1.5
	)
	return MemoryLimits{min(bytes, speed*HeldBlockTime.Seconds()), min(copiedFactor*bytes, speed*garbageTime.Seconds())}
}

// FastestCopy returns the bytes per second that the server is assumed to receive at most, on any volume and with any
// CPUs. For large messages that is about what a network of 10 Gbit/s carries.
func (w Workload) FastestCopy() (fastest float64) {
	const secondsPerByte, secondsPerMessage = 1e-9, 2e-6
	for _, g := range w.Streams {
		if g.Replicated() {
			fastest = max(fastest, 1/(secondsPerByte+secondsPerMessage/float64(g.RecordSize())))
		}
	}
	return fastest
}

// HasMemoryLimit reports whether the user has given the memory of the server.
func (s *Server) HasMemoryLimit() bool { return s.Memory > 0 && !s.MemoryAssumed }

// LimitsGarbage reports whether the server's GOMEMLIMIT keeps its heap within its memory limit.
func (s *Server) LimitsGarbage() bool {
	// GOMEMLIMIT does not cover all of a process's memory, and Go may exceed it for a moment.
	const maxGoFraction = 0.9
	return s.GoMemLimit > 0 && float64(s.GoMemLimit) <= math.Ceil(maxGoFraction*float64(s.Memory))
}

// GoMemLimitFor returns the GOMEMLIMIT for a memory limit, in whole MiB as bytes. It leaves a quarter for the page cache.
func GoMemLimitFor(memoryLimit float64) float64 {
	const mib = 1 << 20
	return math.Floor(0.75*memoryLimit/mib) * mib
}

// SetMemory sets the memory limit of the server, which also limits its unsynced data.
func (s *Server) SetMemory(limit units.Size) {
	s.Memory = limit
	s.MemoryAssumed = false
	s.MaxUnsynced = limit
}
