package probes

// This file estimates the space of a test cluster, and scales its load down to the machine.

import (
	"cmp"
	"fmt"
	"math"
	"strings"

	"storebench/internal/units"
	"storebench/profiles/workload"
)

// The load per CPU that leaves three servers and their clients about half of that CPU. The
// default workload, reduced for 2 CPUs, used 0.9 of them (one run).
const (
	// clusterMessagesPerCPU counts publishes and deliveries per second, and clusterBytesPerCPU their
	// payload.
	clusterMessagesPerCPU  = 500
	clusterBytesPerCPU     = 2 << 20
	clusterConsumersPerCPU = 4
	clusterStreamsPerCPU   = 4
	maxClusterStreams      = 8
	// With sync always, a message needs about 40% more CPU. Streams fsync in parallel, so the max rate
	// depends on their number.
	syncAlwaysMessagesPerCPU = 350
	syncAlwaysStreamsPerCPU  = 16
	maxSyncAlwaysStreams     = 64
	// assumedCPUs applies if Limits.CPUs is unknown.
	assumedCPUs = 2
)

// serverFootprint returns the space of one server. A short round ends before its streams and Raft logs reach
// their limits, and then needs only what it publishes.
func (p *Cluster) serverFootprint() Footprint {
	footprint := p.spec().fullFootprint()
	bytes := float64(p.assetBytes()) + p.openLoopBytes() + p.closedLoopBytes()
	footprint.Bytes = int64(min(bytes, float64(footprint.Bytes)))
	return footprint
}

// assetBytes returns the space for the meta group, and for the small files of the streams and consumers.
func (p *Cluster) assetBytes() int64 {
	const meta, perAsset = 1 << 20, 96 << 10
	return meta + perAsset*int64(p.Workload.StreamCount()+p.Workload.ConsumerCount())
}

// publishBytes returns the most space that one publish to g takes on a server.
func publishBytes(g workload.StreamGroup) float64 {
	// A record or a Raft entry, without its payload, is smaller than this.
	const overhead = 256
	copies := 2.0 // in the stream, and in its Raft log or the store that stages a batch
	if g.EraseRate > 0 || g.Config.Compression != "" || g.Config.Kind() != workload.KindStream {
		copies++ // while its block is rewritten
	}
	consumerEntries := 2 * readersPerMessage(g) // a delivery and an ack
	perMessage := copies*float64(g.Size+overhead) + consumerEntries*overhead
	return float64(g.BatchSize()) * perMessage
}

// openLoopBytes returns the space for the publishes at the workload's rates, which is infinite if their
// duration is unknown.
func (p *Cluster) openLoopBytes() float64 {
	if p.Duration == 0 {
		return math.Inf(1)
	}
	return workload.Sum(p.Workload, func(g workload.StreamGroup) float64 {
		return math.Ceil(g.PublishRate()*p.Duration.Seconds()) * publishBytes(g)
	})
}

// closedLoopBytes returns the space for the publishes that measure the max rate, which is infinite if only
// time limits them.
func (p *Cluster) closedLoopBytes() (bytes float64) {
	if !p.Workload.WaitsForFsync() {
		return 0
	}
	if p.MaxRatePublishes == 0 {
		return math.Inf(1)
	}
	for i, publishers := range p.publishersOfMaxRate() {
		bytes += float64(int64(publishers)*p.MaxRatePublishes) * publishBytes(p.Workload.Streams[i])
	}
	return bytes
}

// The range of Cluster.MaxRatePublishes. Too few overstate the rate: with 2, it was 20% higher than without a
// limit (64 KiB messages, three runs each).
const leastMaxRatePublishes, mostMaxRatePublishes = 8, 1 << 16

// clusterScale is the size of a cluster's load, as the number of CPUs that it is meant for.
type clusterScale struct {
	assets float64 // decides the streams and consumers
	rate   float64
}

// Fit implements Fitter. It lowers the load until the servers measure the volume rather than the CPUs, which
// is expected and needs no caveat. It then lowers it further until the stores fit their space.
func (p *Cluster) Fit(limits Limits) string {
	const step, minScale = 0.9, 0.01
	requested := p.Workload
	cpus := cmp.Or(limits.CPUs, assumedCPUs)
	scale := clusterScale{assets: cpus, rate: cpus}
	p.Duration = limits.Time
	p.Workload = scale.apply(requested)

	shortage := p.shortage(limits)
	if shortage != "" && requested.WaitsForFsync() {
		p.MaxRatePublishes = mostMaxRatePublishes
	}
	for p.shortage(limits) != "" && scale.assets > minScale {
		// The part that takes the most space shrinks first.
		assets := float64(p.assetBytes())
		switch {
		case p.MaxRatePublishes > leastMaxRatePublishes && p.closedLoopBytes() > max(assets, p.openLoopBytes()):
			p.MaxRatePublishes = int64(step * float64(p.MaxRatePublishes))
		case scale.rate > minScale && p.openLoopBytes() > assets:
			scale.rate *= step
		default:
			scale.assets *= step
		}
		p.Workload = scale.apply(requested)
	}

	var caveats []string
	if scale.rate < cpus || scale.assets < cpus {
		caveats = append(caveats, fmt.Sprintf("the test servers' load is reduced to %s msg/s, to fit %s",
			units.Number(p.Workload.Rate()), shortage))
	}
	if p.MaxRatePublishes > 0 {
		caveats = append(caveats, fmt.Sprintf("the max rate is measured over at most %s publishes, to fit %s",
			units.Comma(p.MaxRatePublishes*maxRatePublishers), shortage))
	}
	if streams := p.Workload.StreamCount(); requested.WaitsForFsync() && streams < requested.StreamCount() {
		caveats = append(caveats, fmt.Sprintf("the max rate is measured with %d of %d streams, to fit this machine; "+
			"more streams may reach a higher rate", streams, requested.StreamCount()))
	}
	return strings.Join(caveats, "; ")
}

// shortage names the first of the known limits that the servers exceed, or returns "".
func (p *Cluster) shortage(limits Limits) string {
	info := p.Info()
	switch {
	case limits.PeerSpace > 0 && info.PeerFootprint.Bytes > limits.PeerSpace:
		return "/dev/shm (or --memory-dir)"
	case limits.Memory > 0 && info.TotalMemory(limits.ServersInMemory) > limits.Memory:
		return "the available memory"
	case limits.Volume > 0 && info.Footprint.Bytes > limits.Volume:
		return "the free space"
	}
	return ""
}

// apply returns the part of a workload that runs at this scale.
func (s clusterScale) apply(requested workload.Workload) workload.Workload {
	w := requested.Clone()
	s.limitAssets(w)

	messagesPerCPU := float64(clusterMessagesPerCPU)
	if requested.WaitsForFsync() {
		messagesPerCPU = syncAlwaysMessagesPerCPU
	}
	neededCPUs := workload.Sum(w, func(g workload.StreamGroup) float64 {
		return g.Rate * (1 + readersPerMessage(g)) / min(messagesPerCPU, clusterBytesPerCPU/float64(g.Size))
	})
	for i, full := range requested.Streams {
		if full.Rate == 0 {
			continue
		}
		const roundingError = 1e-9
		g := &w.Streams[i]
		g.Rate = min(g.Rate, math.Ceil(g.Rate*s.rate/neededCPUs-roundingError))
		if requested.Server.WaitsForFsync(full) { // a stream must not need more fsyncs than in the workload
			g.Rate = min(g.Rate, max(0.1, full.Rate*float64(g.Count)/float64(full.Count)))
		}
		g.EraseRate = min(g.Rate, g.EraseRate*g.Rate/full.Rate)
		// Few enough keys that puts replace old values within about a second.
		g.Keys = min(g.EffectiveKeys(), max(int(g.Rate)/max(1, g.Config.MaxMsgsPerSubject), g.ConsumerCount(), g.Count))
	}
	return w
}

// limitAssets lowers the number of streams and consumers in w. The groups get equal shares, and keep at least
// one stream each.
func (s clusterScale) limitAssets(w workload.Workload) {
	perGroup := func(perCPU float64, most int) int {
		total := min(int(math.Ceil(perCPU*s.assets)), most)
		return max(1, total/len(w.Streams))
	}
	maxStreams := perGroup(clusterStreamsPerCPU, maxClusterStreams)
	if w.WaitsForFsync() {
		maxStreams = perGroup(syncAlwaysStreamsPerCPU, maxSyncAlwaysStreams)
	}
	maxConsumers := perGroup(clusterConsumersPerCPU, math.MaxInt)
	for i := range w.Streams {
		g := &w.Streams[i]
		g.Count = min(g.Count, maxStreams)
		for j, c := range g.Consumers {
			g.Consumers[j].Count = min(c.Count, max(maxConsumers, g.Count))
		}
	}
}
