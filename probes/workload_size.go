package probes

// This file estimates what a replay costs the machine, and scales it down to what is available. No
// estimate here enters the demand.

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"storebench/internal/nats/natsfs"
	"storebench/internal/units"
	"storebench/profiles/workload"
	"storebench/results/measure"
)

const (
	// The range of Emulation.SampleBytes. A larger sample is less likely to fit into a cache of the volume.
	minEmulationSample, maxEmulationSample = 16 << 20, 256 << 20
	// maxKeyValues limits the values with which KV buckets are filled beforehand.
	maxKeyValues = 1_000_000
	// maxAssets limits the streams and consumers with files, which take 40 s to create at 3,000 IOPS.
	maxAssets = 4000
)

// CPU seconds of a replay, rounded up from runs on ext4 with two virtual CPUs.
const (
	cpuPerMessage    = 15e-6
	cpuPerByte       = 4e-9
	cpuPerColdByte   = 1e-9
	cpuPerCachedByte = 0.25e-9
	cpuPerGet        = 5e-6
	cpuPerDelivery   = 5e-6
	cpuPerStateWrite = 300e-6
	cpuPerAsset      = 200e-6 // per second
)

// share returns the share of the workload that runs, above 0 and up to 1.
func (p Emulation) share() float64 { return cmp.Or(p.Fraction, 1) }

// sampleBytes returns SampleBytes or its default.
func (p Emulation) sampleBytes() int64 { return cmp.Or(p.SampleBytes, maxEmulationSample) }

// horizon returns the time for which the streams and their space are planned.
func (p Emulation) horizon() time.Duration { return max(p.Duration, workload.ColdAge) }

// scaled returns the share of the workload that runs. Each stream and consumer keeps its load, until
// only one of its group is left.
func (p Emulation) scaled() workload.Workload {
	const roundingError = 1e-9
	part := func(n int) int { return int(math.Ceil(float64(n)*p.share() - roundingError)) }
	w := p.Workload.Clone()
	for i := range w.Streams {
		g := &w.Streams[i]
		g.Rate, g.EraseRate = g.Rate*p.share(), g.EraseRate*p.share()
		g.GetRate *= p.share()
		g.Count, g.Keys = part(g.Count), part(g.EffectiveKeys())
		for j := range g.Consumers {
			c := &g.Consumers[j]
			c.Count, c.ReplayRate = part(c.Count), c.ReplayRate*p.share()
		}
		if size, known := p.Workload.Streams[i].FullSize(); known && p.share() < 1 { // it holds as many seconds
			g.Stored = units.Size(float64(size) * p.share())
		}
	}
	return w
}

// running returns the part of the workload that runs: scaled, with no more keys than can be filled in.
func (p Emulation) running() workload.Workload {
	w := p.scaled()
	buckets := max(1, workload.Sum(w, func(g workload.StreamGroup) int { return min(1, g.Keys) }))
	for i := range w.Streams {
		g := &w.Streams[i]
		values := min(maxKeyValues, int(p.sampleBytes()/g.RecordSize())) / buckets
		g.Keys = min(g.Keys, max(1, values/cmp.Or(g.Config.MaxMsgsPerSubject, 1)))
	}
	return w
}

// keyBytes returns the size of the values with which the KV buckets of g are filled.
func keyBytes(g workload.StreamGroup) int64 {
	return int64(g.Keys) * int64(cmp.Or(g.Config.MaxMsgsPerSubject, 1)) * g.RecordSize()
}

// retainedBytes returns the most bytes of new messages that the streams of g keep.
func retainedBytes(g workload.StreamGroup) int64 {
	return int64(g.ByteRate() * workload.ColdAge.Seconds())
}

// assets returns the number of streams and consumers of g that have files.
func assets(g workload.StreamGroup) int { return g.Count + g.DurableConsumers() }

// streamBytes returns the most bytes of messages that a stream of g with the given content holds.
func streamBytes(g workload.StreamGroup, content workload.SteadyState) int64 {
	bytes := (content.Prefill+2*g.BatchSize())*g.RecordSize() + 2*keyBytes(g)/int64(g.Count)
	if content.Limit > 0 {
		return bytes
	}
	bytes += retainedBytes(g) / int64(g.Count)
	return min(bytes, cmp.Or(int64(g.Config.MaxBytes), bytes))
}

// similarStreams are streams of a group that need no more than the first of them.
type similarStreams struct {
	workload.StreamGroup
	count     int64
	blockSize int64
	content   workload.SteadyState // of the first
}

// sampleStreams divides the streams of w into a few sets. That works because a later stream of a group needs no
// more than an earlier one.
func sampleStreams(w workload.Workload, horizon time.Duration) (sets []similarStreams) {
	const samples = 16
	for i, g := range w.Streams {
		blockSize := int64(natsfs.StreamBlockSize(limitsOf(w.Server, g)))
		perBlock := max(1, blockSize/g.RecordSize())
		for position := 0; position < g.Count; {
			count := min(max(1, position/samples), g.Count-position)
			sets = append(sets, similarStreams{g, int64(count), blockSize, w.SteadyState(i, position, perBlock, horizon)})
			position += count
		}
	}
	return sets
}

// written returns the bytes that each of the streams writes within horizon.
func (s similarStreams) written(horizon time.Duration) int64 {
	return int64(s.ByteRate()*horizon.Seconds())/int64(s.Count) + s.BatchSize()*s.RecordSize()
}

// emulationFootprint returns the space for the streams, their Raft logs, the blocks that wait to be
// compacted or removed, and the small files.
func emulationFootprint(w workload.Workload, horizon time.Duration) Footprint {
	const filesPerAsset, bytesPerFile, slack = 24, 4096, 16 << 20
	all := Footprint{Files: 64 + int64(workload.Sum(w, assets))*filesPerAsset}
	for _, s := range sampleStreams(w, horizon) {
		written := s.written(horizon)
		bytes := streamBytes(s.StreamGroup, s.content)
		if s.content.Limit > 0 { // a block keeps its deleted and erased messages until its last one is deleted
			bytes += min(s.blockSize, s.content.Skipped*s.RecordSize()+written)
			bytes += int64(float64(written) * s.EraseRate / s.Rate)
		} else {
			bytes += bytes/4 + min(2*max(bytes, written), slack)
		}
		if s.Replicated() {
			bytes += min(2*written, slack)
		}
		all = all.Plus(Footprint{s.count * bytes, 2 * s.count * bytes / (1 << 20)})
	}
	all.Bytes += all.Files * bytesPerFile
	return all
}

// A stream uses its oldest block, its newest and that of its Raft log. nats-server drops their buffers at every
// garbage collection and loads new ones, so each exists several times. Workloads of 4, 20 and 200 streams peaked
// at 9 to 11 buffers per stream (one run each). Others of 100 and 365 streams used about half as many.
const buffersPerStream, buffersPerReader = 10, 3

// emulationMemory returns the bytes for the block buffers, the new messages in the page cache, the subject indexes
// and the Raft groups.
func emulationMemory(w workload.Workload, horizon time.Duration) (bytes int64) {
	const perAsset, perWatcher, perKey = 256 << 10, 16 << 10, 800
	for _, s := range sampleStreams(w, horizon) {
		buffers := int64(buffersPerStream)
		for _, cursor := range s.content.Cursors {
			if cursor.Rate > 0 {
				buffers += buffersPerReader
			}
		}
		content := max(streamBytes(s.StreamGroup, s.content), s.written(horizon))
		bytes += s.count * buffers * min(s.blockSize, content)
	}
	for _, g := range w.Streams {
		bytes += retainedBytes(g)
		bytes += keyBytes(g) + int64(g.Keys)*perKey
		bytes += int64(assets(g))*perAsset + int64(g.ConsumerCount())*(perWatcher+int64(g.Size))
	}
	return bytes
}

// emulationCPUs returns the number of CPUs that g keeps busy, apart from its random reads.
func emulationCPUs(g workload.StreamGroup) float64 {
	messages := g.Rate*cpuPerMessage + g.ByteRate()*cpuPerByte + g.ColdReadRate()*cpuPerColdByte
	for _, c := range g.Consumers {
		messages += c.ReplayRate * c.EffectiveFanout() * cpuPerDelivery
	}
	consumers := g.Rate*readersPerMessage(g)*cpuPerDelivery + stateWriteRate(g)*cpuPerStateWrite
	return messages + consumers + float64(assets(g))*cpuPerAsset
}

// readersPerMessage returns the most consumers that receive a message of g on average.
func readersPerMessage(g workload.StreamGroup) (readers float64) {
	for _, c := range g.Consumers {
		readers += min(c.EffectiveFanout(), math.Ceil(float64(c.Count)/float64(g.Count)))
	}
	return readers
}

// stateWriteRate returns an upper bound on the state writes per second of the consumers of g.
func stateWriteRate(g workload.StreamGroup) float64 {
	return min(2*g.Rate*readersPerMessage(g), float64(g.DurableConsumers())/natsfs.StateWriteInterval.Seconds())
}

// setupTimeout returns the time allowed to create the streams and consumers.
func setupTimeout(w workload.Workload) time.Duration {
	const base, perAsset = 30 * time.Second, 20 * time.Millisecond
	return base + time.Duration(workload.Sum(w, assets))*perAsset + maxPrefillTime
}

// emulationCloseTimeout returns the time allowed to stop them, which includes the writes still in flight.
func emulationCloseTimeout(w workload.Workload) time.Duration {
	return grace + time.Duration(workload.Sum(w, assets))*groupSetupTime
}

// footprint returns the space for the streams and for the samples of their old blocks.
func (p Emulation) footprint() Footprint {
	all := emulationFootprint(p.running(), p.horizon())
	for _, spec := range p.randomReadSpecs() {
		all = all.Plus(spec.blocks.footprint())
	}
	all.Bytes += all.Bytes / 10 // a file system may preallocate space, and free it late
	return all
}

// memory returns the bytes for the streams, and for the blocks of the samples that are cached or being loaded.
func (p Emulation) memory() int64 {
	w := p.running()
	bytes := emulationMemory(w, p.horizon())
	for i, spec := range p.randomReadSpecs() {
		loading := min(int64(w.Streams[i].Count)*spec.blocks.blockBytes, maxEmulationSample)
		bytes += spec.blocks.cachedBlocks*spec.blocks.blockBytes + loading*buffersPerReader
	}
	return bytes
}

// cpus returns the number of CPUs that the replay keeps busy.
func (p Emulation) cpus() (cpus float64) {
	specs := p.randomReadSpecs()
	for i, g := range p.running().Streams {
		spec, gets := specs[i], g.ServerGetRate()
		coldLoads := gets*spec.gets.cold + g.Rate*spec.puts.cold
		cachedLoads := gets*spec.gets.cached + g.Rate*spec.puts.cached
		loading := (coldLoads*cpuPerColdByte + cachedLoads*cpuPerCachedByte) * float64(spec.blocks.blockBytes)
		// A stream loads one block at a time.
		cpus += emulationCPUs(g) + gets*cpuPerGet + min(loading, float64(g.Count))
	}
	return cpus
}

// info adds what a replay needs to i.
func (p Emulation) info(i Info) Info {
	w := p.running()
	i.Footprint = i.Footprint.Plus(p.footprint())
	i.Memory += p.memory()
	i.ParallelIO += workload.Sum(w, assets)
	i.Overhead += setupTimeout(w) + emulationCloseTimeout(w)
	i.NeedsCanary = true
	i.Fraction, i.LimitedBy = p.Fraction, p.LimitedBy
	return i
}

// lacksSpace reports whether the replay needs more than the volume has.
func (p Emulation) lacksSpace(limits Limits) bool {
	bytes := p.footprint().Bytes
	if limits.Thin { // a pool does not get back the blocks of the other steps
		const largeSteps = 3
		bytes *= largeSteps
	}
	return limits.Volume > 0 && bytes > limits.Volume
}

// shortage returns the first resource that is too small for the replay, or "".
func (p Emulation) shortage(limits Limits) measure.Resource {
	switch {
	case p.cpus() > measure.CPUBudget*cmp.Or(limits.CPUs, assumedCPUs):
		return measure.ResourceCPUs
	case p.lacksSpace(limits):
		return measure.ResourceSpace
	case workload.Sum(p.running(), assets) > maxAssets:
		return measure.ResourceSetupTime
	}
	return ""
}

// Fit implements Fitter. It lowers Fraction until the replay is within limits. It returns a caveat only
// if there are too many keys, because reports state the fraction with the demand.
//
// It ignores the memory, so that the runner refuses a replay that lacks it. A container's limit often allows only a
// small part of the load, and a volume on which the whole load failed has passed under 15% of it.
func (p *Emulation) Fit(limits Limits) string {
	const step, minFraction = 0.9, 1e-5
	p.Duration = limits.Time
	for p.lacksSpace(limits) && p.sampleBytes() > minEmulationSample { // a smaller sample keeps the load
		p.SampleBytes = p.sampleBytes() / 2
	}
	for p.share() > minFraction {
		short := p.shortage(limits)
		if short == "" {
			break
		}
		p.Fraction, p.LimitedBy = units.RoundSignificant(step*p.share(), 2), short
	}
	busiest := largestGroup(p.Workload, func(g workload.StreamGroup) float64 { return g.Rate })
	if streams := math.Floor(p.Fraction * float64(busiest.Count)); streams >= 1 { // each keeps its full rate
		p.Fraction = streams / float64(busiest.Count)
	}
	keys := func(w workload.Workload) int64 { return int64(workload.Sum(w, workload.StreamGroup.EffectiveKeys)) }
	if running := keys(p.running()); running < keys(p.scaled()) {
		return fmt.Sprintf("stored %s of the %s keys, to limit the setup time; the reads are those of the full size",
			units.Comma(running), units.Comma(keys(p.Workload)))
	}
	return ""
}

// largestGroup returns the first of the groups of w that have the most of a quantity.
func largestGroup[T cmp.Ordered](w workload.Workload, of func(workload.StreamGroup) T) workload.StreamGroup {
	return slices.MaxFunc(w.Streams, func(a, b workload.StreamGroup) int { return cmp.Compare(of(a), of(b)) })
}
