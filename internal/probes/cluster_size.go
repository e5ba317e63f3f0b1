package probes

// This file estimates the space of a test cluster, and scales its load down to the machine.

import (
	"cmp"
	"fmt"
	"math"
	"strings"

	"storebench/internal/profiles/workload"
	"storebench/internal/text/units"
)

// The load per CPU at which three servers and their clients use about half of that CPU. The default
// workload, reduced for 2 CPUs, used 0.9 CPUs (one run).
const (
	clusterMessagesPerCPU  = 500     // publishes and deliveries per second
	clusterBytesPerCPU     = 2 << 20 // their payload per second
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
func (p *RealCluster) serverFootprint() Footprint {
	footprint := p.spec().fullFootprint()
	bytes := float64(p.assetBytes()) + p.openLoopBytes() + p.closedLoopBytes()
	footprint.Bytes = int64(min(bytes, float64(footprint.Bytes)))
	return footprint
}

// assetBytes estimates the space that one server needs for the meta group, and for the small files of the
// streams and consumers, which JetStream calls assets.
func (p *RealCluster) assetBytes() int64 {
	const (
		metaGroupBytes = 1 << 20
		bytesPerAsset  = 96 << 10
	)
	assets := p.Workload.StreamCount() + p.Workload.ConsumerCount()
	return metaGroupBytes + bytesPerAsset*int64(assets)
}

// publishBytes returns the most space that one publish to g takes on a server.
func publishBytes(g workload.StreamGroup) float64 {
	// A record or a Raft entry, without its payload, is smaller than this.
	const overhead = 256
	copies := 2.0 // in the stream, and in its Raft log or the store that stages a batch
	rewritesBlocks := g.EraseRate > 0 || g.Config.Compression != "" || g.Kind() != workload.KindStream
	if rewritesBlocks {
		copies++
	}
	consumerEntries := 2 * g.ReadersPerMessage() // a delivery and an ack
	perMessage := copies*float64(g.Size+overhead) + consumerEntries*overhead
	return float64(g.BatchSize()) * perMessage
}

// openLoopBytes returns the space for the publishes at the workload's rates, which is infinite if their
// duration is unknown.
func (p *RealCluster) openLoopBytes() float64 {
	if p.Duration == 0 {
		return math.Inf(1)
	}
	return workload.Sum(p.Workload, func(g workload.StreamGroup) float64 {
		return math.Ceil(g.PublishRate()*p.Duration.Seconds()) * publishBytes(g)
	})
}

// closedLoopBytes returns the space for the publishes that measure the max rate, which is infinite
// without MaxRatePublishes.
func (p *RealCluster) closedLoopBytes() (bytes float64) {
	if !p.Workload.WaitsForFsync() {
		return 0
	}
	if p.MaxRatePublishes == 0 { // no limit
		return math.Inf(1)
	}
	for i, publishers := range p.publishersOfMaxRate() {
		bytes += float64(int64(publishers)*p.MaxRatePublishes) * publishBytes(p.Workload.Streams[i])
	}
	return bytes
}

// The range of RealCluster.MaxRatePublishes. Too few publishes overstate the rate: with 2, the rate was 20%
// higher than without a limit (64 KiB messages, three runs each).
const (
	leastMaxRatePublishes = 8
	mostMaxRatePublishes  = 1 << 16
)

// clusterScale is the size of a cluster's load, expressed as the number of CPUs that the load is meant for.
type clusterScale struct {
	assets float64 // sets the number of streams and consumers
	rate   float64 // sets the publish rates
}

// Fit implements Fitter. It lowers the load until the servers measure the volume rather than the CPUs, which
// is expected and needs no caveat. It then lowers the load further until the stores fit their space.
func (p *RealCluster) Fit(limits Limits) string {
	requested := p.Workload
	cpus := cmp.Or(limits.CPUs, assumedCPUs)
	cpuScale := clusterScale{assets: cpus, rate: cpus}
	p.Duration = limits.Time
	p.Workload = cpuScale.apply(requested)

	shortage := p.shortage(limits)
	exceedsLimits := shortage != ""
	if exceedsLimits && requested.WaitsForFsync() {
		p.MaxRatePublishes = mostMaxRatePublishes
	}
	scale := p.shrinkToFit(requested, cpuScale, limits)

	var caveats []string
	if scale.rate < cpus || scale.assets < cpus {
		caveats = append(caveats, fmt.Sprintf("the test servers' load is reduced to %s msg/s, to fit %s",
			units.Number(p.Workload.Rate()), shortage))
	}
	if p.MaxRatePublishes > 0 {
		caveats = append(caveats, fmt.Sprintf("the max rate is measured over at most %s publishes, to fit %s",
			units.Comma(p.MaxRatePublishes*maxRatePublishers), shortage))
	}
	streams := p.Workload.StreamCount()
	if requested.WaitsForFsync() && streams < requested.StreamCount() {
		caveats = append(caveats, fmt.Sprintf("the max rate is measured with %d of %d streams, to fit this machine; "+
			"more streams may reach a higher rate", streams, requested.StreamCount()))
	}
	return strings.Join(caveats, "; ")
}

// shrinkToFit lowers p.Workload and p.MaxRatePublishes in steps of 10%, until the servers are within limits
// or nothing is left to shrink. Each step shrinks the part that takes the most space. It returns the final
// scale.
func (p *RealCluster) shrinkToFit(requested workload.Workload, scale clusterScale, limits Limits) clusterScale {
	const (
		step     = 0.9
		minScale = 0.01
	)
	for p.shortage(limits) != "" && scale.assets > minScale {
		assetBytes := float64(p.assetBytes())
		openLoopBytes := p.openLoopBytes()
		closedLoopIsLargest := p.closedLoopBytes() > max(assetBytes, openLoopBytes)
		switch {
		case p.MaxRatePublishes > leastMaxRatePublishes && closedLoopIsLargest:
			p.MaxRatePublishes = int64(step * float64(p.MaxRatePublishes))
		case scale.rate > minScale && openLoopBytes > assetBytes:
			scale.rate *= step
		default:
			scale.assets *= step
		}
		p.Workload = scale.apply(requested)
	}
	return scale
}

// shortage names the first of the known limits that the servers exceed, or returns "".
func (p *RealCluster) shortage(limits Limits) string {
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
	for i, g := range w.Streams {
		w.Streams[i].SetKeys(g.EffectiveKeys())
	}
	s.limitAssets(w)
	neededCPUs := clusterCPUs(w, requested.WaitsForFsync())
	for i, original := range requested.Streams {
		if original.Rate == 0 {
			continue
		}
		g := &w.Streams[i]
		const roundingError = 1e-9 // keeps Ceil from rounding up a whole number
		affordableRate := math.Ceil(g.Rate*s.rate/neededCPUs - roundingError)
		g.Rate = min(g.Rate, affordableRate)
		if requested.Server.WaitsForFsync(original) {
			// With fewer streams, a stream must not need more fsyncs than in the workload.
			const minRate = 0.1
			proportionalRate := max(minRate, original.Rate*float64(g.Count)/float64(original.Count))
			g.Rate = min(g.Rate, proportionalRate)
		}
		g.EraseRate = min(g.Rate, g.EraseRate*g.Rate/original.Rate)
		g.Keys = min(g.Keys, maxClusterKeys(*g))
	}
	return w
}

// clusterCPUs returns the number of CPUs that a test cluster should have for the rates of w.
func clusterCPUs(w workload.Workload, waitsForFsync bool) float64 {
	messagesPerCPU := float64(clusterMessagesPerCPU)
	if waitsForFsync {
		messagesPerCPU = syncAlwaysMessagesPerCPU
	}
	return workload.Sum(w, func(g workload.StreamGroup) float64 {
		messageRate := g.Rate * (1 + g.ReadersPerMessage()) // publishes and deliveries
		ratePerCPU := min(messagesPerCPU, clusterBytesPerCPU/float64(g.Size))
		return messageRate / ratePerCPU
	})
}

// maxClusterKeys returns few enough keys for g that puts replace old values within about a second, but at
// least one key for each consumer and each stream.
func maxClusterKeys(g workload.StreamGroup) int {
	history := max(1, g.History())
	keysFilledPerSecond := int(g.Rate) / history
	return max(keysFilledPerSecond, g.ConsumerCount(), g.Count)
}

// limitAssets lowers the number of streams and consumers in w. The groups get equal parts, and keep at least
// one stream each.
func (s clusterScale) limitAssets(w workload.Workload) {
	fractionPerGroup := func(perCPU float64, maxTotal int) int {
		total := min(int(math.Ceil(perCPU*s.assets)), maxTotal)
		return max(1, total/len(w.Streams))
	}
	maxStreams := fractionPerGroup(clusterStreamsPerCPU, maxClusterStreams)
	if w.WaitsForFsync() {
		maxStreams = fractionPerGroup(syncAlwaysStreamsPerCPU, maxSyncAlwaysStreams)
	}
	limitGroups(w, maxStreams, fractionPerGroup(clusterConsumersPerCPU, math.MaxInt))
}

// limitGroups lowers the streams of each group of w to maxStreams, and each of its consumer groups to consumerFraction.
func limitGroups(w workload.Workload, maxStreams, consumerFraction int) {
	for i := range w.Streams {
		g := &w.Streams[i]
		g.Count = min(g.Count, maxStreams)
		maxConsumers := max(consumerFraction, g.Count) // every stream may keep a consumer
		for j, c := range g.Consumers {
			g.Consumers[j].Count = min(c.Count, maxConsumers)
		}
	}
}
