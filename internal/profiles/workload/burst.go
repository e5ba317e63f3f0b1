package workload

// This file models the I/O for which a stream can wait when the kernel writes many files back at once.

import (
	"time"

	"storebench/internal/upstream"
)

const (
	// writebackInterval is the default time between two passes of the kernel's writeback
	// (vm.dirty_writeback_centisecs).
	writebackInterval = 5 * time.Second
	// maxBurst is the most bytes for which a stream waits on a device that limits its queue of writeback, and so
	// serves reads and journal commits in between. The value is empirical: on such devices, the max ack of real servers
	// times the throughput stayed below it in most runs. The exceptions, from 249 to 1,080 MB, all followed a memory
	// reclaim. The runs are in internal/lab/results/calibration-throughput.csv.
	maxBurst = 200e6
)

// WritebackBurst is the I/O for which publishes wait at worst: the writeback of all streams and their Raft logs
// together, and then the load of one cold block. Such a burst follows the start of a load on all streams, and occurs
// under memory pressure.
//
// The burst is modeled, because a check does not always measure such a pause. On 19 MB/s, real publishes timed out,
// but the block writes of the check took only 1.6 s.
//
// The device's queue decides how long a read waits. Behind 590 MB of writeback on 125 MB/s, a read of 8 MiB took up to
// 1.1 s with writeback throttling or on a queue of at most 32 MiB (12 settings, one run each). On a queue of 160 MiB
// without throttling, it took 2.7 and 4.5 s.
type WritebackBurst struct {
	// Limited is its size in bytes on a device that limits its queue of writeback.
	Limited float64
	// Unlimited is its size in bytes on any other device, where a read can wait for all dirty data.
	Unlimited float64
}

// LongQueueBurst returns WritebackBurst.Unlimited on a kernel that lets dirty pages reach an age before it writes them
// back (vm.dirty_expire_centisecs). An age below the default does not count, because the model was not tested with one.
func (w Workload) LongQueueBurst(age time.Duration) float64 {
	return w.writebackBurst(max(age, WritebackAge)).Unlimited
}

// WritebackBurst returns the largest burst of w on a kernel with the default settings.
func (w Workload) WritebackBurst() WritebackBurst { return w.writebackBurst(WritebackAge) }

func (w Workload) writebackBurst(age time.Duration) WritebackBurst {
	block := float64(typicalBlock)
	var writeback WritebackBurst
	for _, g := range w.Streams {
		stream := w.Server.streamWriteback(g, age)
		writeback.Limited += float64(g.Count) * stream.Limited
		writeback.Unlimited += float64(g.Count) * stream.Unlimited
		if g.readsColdBlocks() {
			block = max(block, g.coldBlockBytes())
		}
	}
	return WritebackBurst{
		Limited:   min(maxBurst, w.Server.withinMemory(writeback.Limited)+block),
		Unlimited: w.Server.withinMemory(writeback.Unlimited) + block,
	}
}

// PartOfEach returns one server's part of the burst of several such servers on one file system. The limit on the
// device's queue applies to all of them together.
func (b WritebackBurst) PartOfEach(servers int) WritebackBurst {
	b.Limited = min(b.Limited, maxBurst/float64(servers))
	return b
}

// withinMemory limits bytes of unsynced data to what the server's memory holds.
func (s *Server) withinMemory(bytes float64) float64 {
	if s.MaxUnsynced == 0 {
		return bytes
	}
	return min(bytes, float64(s.MaxUnsynced))
}

// streamWriteback returns what one stream of g adds to a burst: its dirty blocks and its Raft log. If the device
// limits the writeback, only the blocks of one pass count. The kernel writes whole files, so those are one block and
// the blocks that were filled since the last pass.
func (s *Server) streamWriteback(g StreamGroup, age time.Duration) WritebackBurst {
	streams := float64(g.Count)
	dirtySeconds := s.dirtyAgeWith(g, age).Seconds()
	throughput := s.dirtyThroughput(g) / streams
	dirtyBlocks := throughput * dirtySeconds
	onePass := float64(s.BlockSize(g)) + throughput*writebackInterval.Seconds()
	var log float64
	if g.Replicated() {
		logThroughput := g.Rate / streams * float64(g.Size+entryOverhead)
		log = min(upstream.StreamSnapshotBytes, logThroughput*dirtySeconds)
	}
	return WritebackBurst{Limited: min(dirtyBlocks, onePass) + log, Unlimited: dirtyBlocks + log}
}

// dirtyThroughput returns the bytes per second of the blocks of g that wait for the writeback. An erase syncs the
// block that it rewrites.
func (s *Server) dirtyThroughput(g StreamGroup) float64 {
	return s.BlockThroughput(g) - s.eraseThroughput(g)
}

// largestSync returns Demand.LargestSync.
func (w Workload) largestSync() (largest float64) {
	for _, g := range w.Streams {
		dirty := w.Server.dirtyThroughput(g) * w.Server.DirtyAge(g).Seconds()
		largest = max(largest, dirty/float64(g.Count))
	}
	return w.Server.withinMemory(largest)
}
