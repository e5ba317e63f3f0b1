package workload

// This file models the replacement of a server: it starts with an empty store, and copies its replicated streams from
// their leaders while the load goes on. internal/lab/results/recovery.csv has the runs of real servers behind it.

import (
	"cmp"
	"math"
	"slices"

	"storebench/internal/upstream"
)

// Catchup is what a server of a workload copies, and what it sends if it leads the streams of another that does.
type Catchup struct {
	// Bytes and Messages are those of the replicated streams whose size is known. SizeKnown reports that all are.
	Bytes, Messages float64
	SizeKnown       bool
	// Streams is the number of streams that load an old block from the volume at the same time, and Burst is the bytes
	// of those blocks. Both are 0 if every stream is too small to have old blocks. One server may lead all the streams.
	Streams int
	Burst   float64
}

// Catchup returns the catch-up of the server that has the workload w.
func (w Workload) Catchup() Catchup {
	type coldBlocks struct {
		streams int
		bytes   float64
	}
	var sent []coldBlocks
	c := Catchup{SizeKnown: true}
	for _, g := range w.Streams {
		if !g.Replicated() {
			continue
		}
		size, known := g.FullSize()
		c.Bytes += float64(size)
		c.Messages += float64(size) / float64(g.RecordSize())
		c.SizeKnown = c.SizeKnown && known
		if bytes := w.Server.sentBlockBytes(g); bytes > 0 {
			sent = append(sent, coldBlocks{g.Count, bytes})
		}
	}
	slices.SortFunc(sent, func(a, b coldBlocks) int { return cmp.Compare(b.bytes, a.bytes) })
	for _, blocks := range sent {
		streams := min(blocks.streams, upstream.MaxConcurrentCatchups-c.Streams)
		c.Streams += streams
		c.Burst += float64(streams) * blocks.bytes
	}
	return c
}

// sentBlockBytes returns the bytes that one stream of g reads from the volume at a time while it is copied. A stream
// of unknown size counts as large.
func (s *Server) sentBlockBytes(g StreamGroup) float64 {
	block := float64(max(s.BlockSize(g), g.RecordSize()))
	size, known := g.FullSize()
	if !known {
		return block
	}
	// The oldest and the newest block are in use, and so in the page cache. On average each is half full.
	old := float64(size)/float64(g.Count) - block
	return max(0, min(block, old))
}

// The time of a replacement that a faster volume does not shorten, in seconds, on two CPUs and without a network.
const (
	// rejoinSeconds is the time to join the cluster and to create the streams.
	rejoinSeconds     = 4
	catchupPerByte    = 3e-9
	catchupPerMessage = 5e-6
)

// leastSeconds returns the time of the replacement on a volume of any speed.
func (c Catchup) leastSeconds() float64 {
	return rejoinSeconds + c.Bytes*catchupPerByte + c.Messages*catchupPerMessage
}

// UsualCopy returns the bytes per second that two CPUs copy if all large streams have the same size, or 0 if there are none.
func (w Workload) UsualCopy() float64 {
	var streams, secondsPerByte float64 // of one byte from each stream
	for _, g := range w.Streams {
		if g.Replicated() && w.Server.sentBlockBytes(g) > 0 {
			streams += float64(g.Count)
			secondsPerByte += float64(g.Count) * (catchupPerByte + catchupPerMessage/float64(g.RecordSize()))
		}
	}
	if streams == 0 {
		return 0
	}
	return streams / secondsPerByte
}

// LeastReplacementSeconds returns the time of a replacement on volumes of any throughput, whose fsyncs take some seconds.
func (w Workload) LeastReplacementSeconds(fsync float64) float64 {
	return w.Replacement(CatchupVolumes{Reads: math.Inf(1), Writes: math.Inf(1), Fsync: fsync}).Seconds
}

// ThroughputFor returns the bytes per second that the copy needs in order to end within some seconds. It is 0 if no
// volume can be shown to achieve that.
func (c Catchup) ThroughputFor(seconds float64) float64 {
	if !c.SizeKnown || seconds <= c.leastSeconds() {
		return 0
	}
	return c.Bytes / (seconds - rejoinSeconds)
}

// CatchupVolumes are the volumes of a cluster during a replacement. All servers have the same kind.
type CatchupVolumes struct {
	// Reads and Writes are the bytes per second of one volume, and Utilization is the part that the steady load takes.
	Reads, Writes, Utilization float64
	// Shared reports that all of them together have only those rates. Utilization is then that of all servers.
	Shared bool
	// Fsync is the seconds of a median fsync, or 0 for TypicalFsyncSeconds.
	Fsync float64
}

// Replacement is what it takes to replace a server.
type Replacement struct {
	// Bytes is what the new server copies. It and Seconds leave out the streams of unknown size, unless SizeKnown.
	Bytes     float64 `json:"bytes"`
	SizeKnown bool    `json:"size_known"`
	// Seconds is 0 if the server never catches up, which Never reports.
	Seconds float64 `json:"seconds,omitempty"`
	Never   bool    `json:"never_ends,omitempty"`
	// The longest wait of a publish meanwhile is from LowWait to Wait, in seconds.
	LowWait float64 `json:"low_wait_seconds"`
	Wait    float64 `json:"wait_seconds"`
	// Turns and Backlog are the two causes of that wait; see CatchupWaits and SetWaits.
	Turns, Backlog WaitRange `json:"-"`
}

// Replacement returns the worst replacement of any real server of w.
func (w Workload) Replacement(v CatchupVolumes) Replacement {
	spare := 1 - v.Utilization
	copied := min(v.Reads, v.Writes) // one server may lead all the streams
	if v.Shared {
		copied = 1 / (1/v.Reads + 1/v.Writes)
	}
	r := Replacement{SizeKnown: true}
	for _, server := range w.EachServer() {
		c := server.Catchup()
		r.Bytes = max(r.Bytes, c.Bytes)
		r.SizeKnown = r.SizeKnown && c.SizeKnown
		r.addWaits(server.CatchupWaits(v.Utilization*v.Reads), v.Reads)
		if server.Replicated() {
			r.Seconds = max(r.Seconds, server.replacementSeconds(c, spare*copied, cmp.Or(v.Fsync, TypicalFsyncSeconds)))
		}
	}
	if math.IsInf(r.Seconds, 1) {
		r.Seconds = 0
		r.Never = true
	}
	return r
}

// replacementSeconds returns the time of the server's catch-up c, if the volumes have some bytes per second to spare
// for it, and an fsync takes some seconds. It is infinite if the server never catches up.
func (w Workload) replacementSeconds(c Catchup, spare, fsync float64) float64 {
	if spare <= 0 {
		return math.Inf(1)
	}
	seconds := max(c.leastSeconds(), rejoinSeconds+c.Bytes/spare)
	for _, g := range w.Streams {
		if !g.Replicated() || !w.Server.SyncsEachMessage(g) {
			continue
		}
		// Before 2.15, a stream with sync always waits for an fsync after each message that it copies.
		size, _ := g.FullSize()
		streams := float64(g.Count)
		// A stream without any to spare also fails under its steady load.
		spareFsyncs := max(minSpare/fsync, 1/fsync-g.Rate/streams)
		messages := float64(size) / float64(g.RecordSize()) / streams
		seconds = max(seconds, rejoinSeconds+messages/spareFsyncs)
	}
	return seconds
}
