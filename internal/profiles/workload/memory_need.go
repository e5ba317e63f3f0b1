package workload

// This file models the memory limit below which the kernel kills a server. Most of a server's heap is buffers of
// blocks. Without GOMEMLIMIT, Go lets their garbage grow to several times that. internal/lab/results/recovery.csv has
// the runs of real servers behind the constants.

import (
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

// roundUpMemory rounds bytes up to what reports print: a multiple of 128 MiB, and from 1 GiB two digits of GiB.
func roundUpMemory(bytes float64) float64 {
	const step, gib, digits = 128 << 20, 1 << 30, 2
	if bytes <= gib {
		return math.Ceil(bytes/step) * step
	}
	return math.Floor(units.RoundUp(bytes/gib, digits) * gib)
}

// MemoryNeed is the memory that a server needs. It leaves out the page cache for gets and KV puts; see RequiredMemory.
type MemoryNeed struct {
	Steady MemoryLimits `json:"steady"`
	// Catchup is for the server that replaces another. It equals Steady if no stream is replicated.
	Catchup MemoryLimits `json:"catchup"`
	// In Steady and Catchup, the streams of unknown size count as large. In these two, they count as empty.
	LeastSteady  MemoryLimits `json:"-"`
	LeastCatchup MemoryLimits `json:"-"`
}

// LeastGoMemLimit returns the GOMEMLIMIT that holds the live heap of a server under its load.
func (m MemoryNeed) LeastGoMemLimit() float64 { return GoMemLimitFor(m.Steady.WithGoMemLimit) }

// inFlightSpeed is the bytes per second for whose blocks receivedMemory allows about as much as the messages in flight
// take. Those are all that a server keeps if it ReusesWriteBuffers.
const inFlightSpeed = 10e6

// MemoryNeed returns the most that any real server of w needs, on volumes that read and write some bytes per second.
// A faster volume takes more memory, because a server keeps the blocks that it has received in the last seconds.
func (w Workload) MemoryNeed(reads, writes float64) (need MemoryNeed) {
	leaders := float64(max(1, w.ServerCount()-1))
	for _, server := range w.EachServer() {
		steady, least := server.steadyMemory()
		c := server.Catchup()
		speed := min(leaders*reads, writes, server.FastestCopy())
		if w.Server.ReusesWriteBuffers {
			speed = min(speed, inFlightSpeed)
		}
		copied := c.Bytes
		if !c.SizeKnown {
			copied = math.Inf(1)
		}
		need.Steady.raiseTo(steady)
		need.Catchup.raiseTo(steady.plus(receivedMemory(copied, speed)))
		need.LeastSteady.raiseTo(least)
		need.LeastCatchup.raiseTo(least.plus(receivedMemory(c.Bytes, speed)))
	}
	return need
}

// steadyMemory returns the memory of the server under its load, and the same if the streams of unknown size are empty.
func (w Workload) steadyMemory() (all, least MemoryLimits) {
	const (
		serverBytes   = 128 << 20
		bytesPerAsset = 128 << 10
		garbageFactor = 2 // GOGC=100
		// A stream uses its oldest block, its newest block and that of its Raft log. A garbage collection drops the
		// buffers that are not in use, and the stream then loads new ones.
		liveBuffersPerStream = 1.5
		buffersPerStream     = 8
	)
	all = MemoryLimits{serverBytes, garbageFactor * serverBytes}
	least = all
	for _, g := range w.Streams {
		// IndexMemory includes its garbage.
		fixed := float64(g.Count+g.ConsumerCount())*bytesPerAsset + float64(g.IndexMemory())/garbageFactor
		size, known := g.FullSize()
		buffers := float64(g.Count) * float64(w.Server.BlockSize(g))
		if known {
			buffers = min(buffers, max(float64(size), g.ByteRate()*upstream.StreamSnapshotInterval.Seconds()))
		}
		if g.Rate+g.GetRate == 0 {
			buffers = 0
		}
		own := MemoryLimits{fixed + liveBuffersPerStream*buffers, garbageFactor*fixed + buffersPerStream*buffers}
		all = all.plus(own)
		if !known {
			own = MemoryLimits{fixed, garbageFactor * fixed}
		}
		least = least.plus(own)
	}
	return all, least
}

// ReceivedBlockTime is how long a block of a catch-up counts for the memory. A block stays in the heap until it has been
// unused for upstream.BufferExpiry. The rest is a margin for the messages in flight, and for data that waits for its writeback.
const ReceivedBlockTime = upstream.BufferExpiry * 3 / 2

// receivedMemory returns the memory for the blocks of a catch-up that copies some bytes at a speed in bytes per second.
func receivedMemory(bytes, speed float64) MemoryLimits {
	const (
		// Without a limit, the heap grows until it has the blocks of this time, or this multiple of all that is copied.
		garbageTime   = 40 * time.Second
		garbageFactor = 1.5
	)
	return MemoryLimits{min(bytes, speed*ReceivedBlockTime.Seconds()), min(garbageFactor*bytes, speed*garbageTime.Seconds())}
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
