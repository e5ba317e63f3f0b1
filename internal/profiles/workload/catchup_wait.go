package workload

// This file models how long a publish waits while its leader sends streams to a new server. Each stream that is sent reads one
// block after another, so a block takes a turn: the time to read one block of every such stream. Real waits scatter, so the
// model is a range. Its high end has one leader for all streams, and CPUs that never slow the copy down.
// internal/lab/results/replacement-mechanisms.csv has the runs behind it.

import (
	"slices"
	"sort"
	"time"

	"storebench/internal/upstream"
)

// AckTimeout is the time after which a client gives up on a publish by default.
const AckTimeout = 5 * time.Second

// waitScatter is the ratio between the ends of the wait for a turn. Leaders are usually spread over several servers, and a stream
// spends a part of its turn on sending.
const waitScatter = 4

// backlogScatter is the same for the reads with which a busy stream competes. At the low end, two servers share the leaders.
const backlogScatter = 2

// CatchupWaits are the reads for which the publishes on a leader wait.
type CatchupWaits struct {
	// Turns is what a single publish can meet.
	Turns Task
	// Backlogs delay the busiest stream more and more, if it needs old blocks faster than it gets turns. There is one for each
	// size of the streams that are sent, because the turns get shorter as those end.
	Backlogs []Task
}

// RateFor returns the bytes per second with which the high end of the wait is within some seconds.
func (c CatchupWaits) RateFor(seconds float64) float64 {
	rate := c.Turns.RateFor(seconds)
	for _, backlog := range c.Backlogs {
		rate = max(rate, backlog.RateFor(seconds))
	}
	return rate
}

// WaitRange is the range of a wait in seconds, with the reads behind its high end.
type WaitRange struct {
	Low, High float64
	Reads     Task
}

// LowEndOfTurns returns the low end of a wait for turns, given its high end. If even the low end can start an election, streams
// lose their leaders, and their publishes time out.
func LowEndOfTurns(high float64) float64 {
	// The followers may have had their last heartbeat a whole interval before the wait begins.
	const startsElection = upstream.MinElectionTimeout - upstream.HeartbeatInterval
	low := high / waitScatter
	if low >= startsElection.Seconds() {
		return max(low, AckTimeout.Seconds())
	}
	return low
}

// waitForTurns returns the wait for the reads that a single publish can meet, on a volume with some bytes per second.
func waitForTurns(reads Task, rate float64) WaitRange {
	high := reads.Seconds(rate)
	return WaitRange{Low: LowEndOfTurns(high), High: high, Reads: reads}
}

// waitForBacklog returns the wait of a busy stream that competes with some reads, on a volume with some bytes per second.
func waitForBacklog(reads Task, rate float64) WaitRange {
	fewer := reads
	fewer.Work /= backlogScatter
	return WaitRange{Low: fewer.Seconds(rate), High: reads.Seconds(rate), Reads: reads}
}

// Worse returns the longer of each end of two ranges.
func (w WaitRange) Worse(other WaitRange) WaitRange {
	low := max(w.Low, other.Low)
	if other.High > w.High {
		w = other
	}
	w.Low = low
	return w
}

// SetWaits sets the causes of the wait of r, and that wait.
func (r *Replacement) SetWaits(turns, backlog WaitRange) {
	r.Turns = turns
	r.Backlog = backlog
	r.LowWait = max(turns.Low, backlog.Low)
	r.Wait = max(turns.High, backlog.High)
}

// FallsBehind reports whether the longest wait is that of a busy stream whose backlog grows for as long as the copy runs.
func (r Replacement) FallsBehind() bool { return r.Backlog.High > r.Turns.High }

// addWaits widens the wait of r to that for some reads, on a volume with some bytes per second.
func (r *Replacement) addWaits(waits CatchupWaits, rate float64) {
	backlog := r.Backlog
	for _, reads := range waits.Backlogs {
		backlog = backlog.Worse(waitForBacklog(reads, rate))
	}
	r.SetWaits(r.Turns.Worse(waitForTurns(waits.Turns, rate)), backlog)
}

// CatchupWaits returns the waits on the server that has the workload w, whose steady load takes some bytes per second.
func (w Workload) CatchupWaits(load float64) CatchupWaits {
	// Any Raft write can wait for a commit of the file system's journal. The steps of a commit follow each other, and each
	// queues behind the reads that the device has accepted.
	const (
		commitSteps    = 2
		maxCommitBytes = 64e6 // the device's queue is limited
	)
	c := w.Catchup()
	if c.Streams == 0 {
		return CatchupWaits{Turns: Task{Load: load}}
	}
	turns := w.turnsForBlocks(c) + w.Server.turnsForSemaphore(c)
	commit := min(commitSteps*c.Burst, maxCommitBytes)
	return CatchupWaits{Turns: Task{Load: load, Work: turns*c.Burst + commit}, Backlogs: w.backlogs(load)}
}

// turnsForBlocks returns the turns for which the publishes of any stream wait because of its own blocks. A queue whose consumers
// keep up has none.
func (w Workload) turnsForBlocks(c Catchup) float64 {
	const (
		// A stream loads an old block to delete or to deliver a message, and sometimes the next one too.
		coldBlockTurns = 1.5
		// A put waits for the load of the copy, and then loads the block of the value that it replaces.
		bucketTurns = 2
	)
	switch {
	case slices.ContainsFunc(w.Streams, w.Server.LocksWhileSent):
		return bucketTurns
	case w.meetsColdBlocks(c):
		return coldBlockTurns
	}
	return 0
}

// turnsForSemaphore returns the turns for which any write waits, because the streams that are sent hold all of the I/O semaphore.
func (s *Server) turnsForSemaphore(c Catchup) float64 {
	if s.Semaphore == 0 {
		return 0
	}
	return max(0, 1-float64(s.Semaphore)/float64(c.Streams))
}

// LocksWhileSent reports whether the copy of g blocks its publishes whenever it loads a block. It does if most messages have been
// replaced, as in an old KV bucket (useLoadNext in nats-server's jetstream_cluster.go).
func (s *Server) LocksWhileSent(g StreamGroup) bool {
	return g.Replicated() && g.History() > 0 && g.Rate > 0 && s.sentBlockBytes(g) >= float64(s.BlockSize(g))
}

// MeetsColdBlocks reports whether any stream with publishes is likely enough to load a block from the volume during a replacement.
func (w Workload) MeetsColdBlocks() bool { return w.meetsColdBlocks(w.Catchup()) }

func (w Workload) meetsColdBlocks(c Catchup) bool {
	const (
		slowCopy  = 25e6 // bytes per second
		rareLoads = 0.05 // in one of twenty replacements
	)
	var loadRate float64
	for _, g := range w.Streams {
		if g.Rate > 0 {
			loadRate += g.ColdReadThroughput()/float64(w.Server.BlockSize(g)) + g.GetRate
		}
	}
	return loadRate > 0 && (!c.SizeKnown || loadRate*c.Bytes/slowCopy >= rareLoads)
}

// backlogs returns CatchupWaits.Backlogs. The streams that are sent and the busiest stream all read equally fast. So by the time
// that each has read some bytes, the busiest stream is behind by that time, less the time in which those bytes are published.
func (w Workload) backlogs(load float64) (backlogs []Task) {
	var busiest float64 // the bytes per second that one stream deletes from cold blocks
	for _, g := range w.Streams {
		if g.DeletesOldest() && !g.StaysInPageCache() {
			busiest = max(busiest, g.keptRate()*float64(g.RecordSize())/float64(g.Count))
		}
	}
	if busiest == 0 {
		return nil
	}
	sizes := w.largestSentStreams()
	for _, progress := range slices.Compact(slices.Clone(sizes)) {
		backlog := Task{Load: load, Ahead: progress / busiest}
		for _, size := range sizes {
			backlog.Work += min(size, progress)
		}
		backlogs = append(backlogs, backlog)
	}
	return backlogs
}

// largestSentStreams returns the bytes of the largest streams that can be sent at once, in descending order.
func (w Workload) largestSentStreams() (sizes []float64) {
	const largeStream = 1e12 // stands for an unknown size
	for _, g := range w.Streams {
		if !g.Replicated() || w.Server.sentBlockBytes(g) == 0 {
			continue
		}
		each := largeStream
		if size, known := g.FullSize(); known {
			each = float64(size) / float64(g.Count)
		}
		larger := sort.Search(len(sizes), func(i int) bool { return sizes[i] < each })
		sent := min(g.Count, upstream.MaxConcurrentCatchups-larger)
		sizes = slices.Insert(sizes, larger, slices.Repeat([]float64{each}, sent)...)
		sizes = sizes[:min(len(sizes), upstream.MaxConcurrentCatchups)]
	}
	return sizes
}
