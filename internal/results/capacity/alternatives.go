package capacity

import (
	"math"
	"time"

	"storebench/internal/profiles"
	"storebench/internal/profiles/workload"
	"storebench/internal/text/units"
)

// AssumedLag is how far consumers are behind in Alternatives.Lagging. It is beyond the age at which messages are
// written back.
const AssumedLag = units.Duration(time.Minute)

// Alternatives are what a workload requires if an assumption of the model does not hold. Each is nil if that makes
// no difference that matters.
type Alternatives struct {
	// Lagging is for queues whose consumers are always behind.
	Lagging *Amounts
	// LongQueue is for a device that does not limit its queue of writeback.
	LongQueue *Amounts
	// Unfiltered is for the workload that WithoutFilters returns.
	Unfiltered *Amounts
	// Cached is for a server with Requirements.Memory. It is set if the server has too little to cache every block.
	Cached *Amounts
	// Uncached is for a server without a page cache. It is set if the server caches every block, and may well have too
	// little memory for that.
	Uncached *Amounts
}

// alternativesOf returns the alternatives of w, which has the requirements asGiven.
func alternativesOf(w workload.Workload, thresholds []profiles.Threshold, asGiven Requirements) (a Alternatives) {
	require := func(load workload.Workload) *Amounts { return new(Require(load, thresholds).Amounts()) }
	beyondMargin := func(other *Amounts) *Amounts {
		if other.Throughput <= workload.Margin*asGiven.Throughput.Required {
			return nil
		}
		return other
	}
	withMemory := func(bytes float64) *Amounts {
		other := w
		other.Server.Memory = units.Size(bytes)
		return require(other)
	}
	a.Lagging = beyondMargin(require(withLag(w)))
	a.LongQueue = beyondMargin(new(newSizing(w, thresholds).withLongQueue(workload.WritebackAge).requirements().Amounts()))
	if unfiltered, matters := WithoutFilters(w); matters {
		a.Unfiltered = require(unfiltered)
	}

	const noCache = 1 // byte of memory, since 0 means unknown
	const anyServersMemory = gib
	switch {
	case asGiven.Memory == 0: // there are no random reads, or their working set is unknown
	case w.HighestDemand().RandomReads > 0:
		a.Cached = withMemory(asGiven.Memory)
	case asGiven.Memory > anyServersMemory:
		a.Uncached = beyondMargin(withMemory(noCache))
	}
	return a
}

// withLag returns a copy of w in which the consumers of queues are behind by at least AssumedLag.
func withLag(w workload.Workload) workload.Workload {
	w = w.Clone()
	for _, g := range w.Streams {
		for i, c := range g.Consumers {
			if g.Config.RemovesOnAck() && c.ReplayRate == 0 {
				g.Consumers[i].Lag = max(c.Lag, AssumedLag)
			}
		}
	}
	return w
}

// WithoutFilters returns a copy of w in which every consumer of a stream receives every message, except where
// the user gave a fan-out. matters reports whether the copy needs over 20% more write IOPS.
func WithoutFilters(w workload.Workload) (unfiltered workload.Workload, matters bool) {
	unfiltered = w.Clone()
	for _, g := range unfiltered.Streams {
		for i, c := range g.Consumers {
			fanoutAssumed := c.Fanout == 0
			if fanoutAssumed && g.Config.Retention != workload.RetentionWorkQueue {
				perStream := float64(c.Count) / float64(g.Count)
				g.Consumers[i].Fanout = max(1, math.Floor(perStream))
			}
		}
	}
	const minIOPSFactor = 1.2
	return unfiltered, unfiltered.Demand().WriteIOPS > minIOPSFactor*w.Demand().WriteIOPS
}
