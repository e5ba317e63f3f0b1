package probes

// This file estimates what an emulation costs the machine, and scales it down to what is available. No
// estimate here enters the measured demand.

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
	minEmulationSample = 16 << 20
	maxEmulationSample = 256 << 20
	// maxKeyValues limits the values with which KV buckets are filled beforehand.
	maxKeyValues = 1_000_000
	// maxAssets limits the streams and consumers with files. So many take 40 s to create at 3,000 IOPS.
	maxAssets = 4000
)

// The CPU seconds that an emulator uses, rounded up from runs on ext4 with two virtual CPUs.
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

// runningFraction returns the fraction of the workload that runs: Fraction, or 1 if that is unset.
func (p Emulation) runningFraction() float64 { return cmp.Or(p.Fraction, 1) }

// sampleBytes returns SampleBytes or its default.
func (p Emulation) sampleBytes() int64 { return cmp.Or(p.SampleBytes, maxEmulationSample) }

// horizon returns the time for which the streams and their space are planned.
func (p Emulation) horizon() time.Duration { return max(p.Duration, workload.ColdAge) }

// scaledWithAllKeys returns the workload reduced to its share, before scaledWorkload limits its keys. Counts
// shrink together with rates, so each stream and consumer keeps its load, until only one of its group is left.
func (p Emulation) scaledWithAllKeys() workload.Workload {
	const roundingError = 1e-9
	share := p.runningFraction()
	scaleCount := func(n int) int { return int(math.Ceil(float64(n)*share - roundingError)) }
	w := p.Workload.Clone()
	for i := range w.Streams {
		g := &w.Streams[i]
		g.Rate *= share
		g.EraseRate *= share
		g.GetRate *= share
		g.Keys = scaleCount(g.EffectiveKeys())
		g.Count = scaleCount(g.Count)
		for j := range g.Consumers {
			c := &g.Consumers[j]
			c.Count = scaleCount(c.Count)
			c.ReplayRate *= share
		}
		// The size shrinks with the rate, so that the streams hold the messages of the same period.
		if size, known := p.Workload.Streams[i].FullSize(); known && share < 1 {
			g.Stored = units.Size(float64(size) * share)
		}
	}
	return w
}

// scaledWorkload returns the part of the workload that runs: its share, with no more keys than the prefill can
// store. The groups with keys get equal parts of that limit.
func (p Emulation) scaledWorkload() workload.Workload {
	w := p.scaledWithAllKeys()
	groupsWithKeys := 0
	for _, g := range w.Streams {
		if g.Keys > 0 {
			groupsWithKeys++
		}
	}
	for i := range w.Streams {
		g := &w.Streams[i]
		totalValues := min(maxKeyValues, int(p.sampleBytes()/g.RecordSize()))
		groupValues := totalValues / max(1, groupsWithKeys)
		maxKeys := max(1, groupValues/valuesPerKey(*g))
		g.Keys = min(g.Keys, maxKeys)
	}
	return w
}

// valuesPerKey returns the number of values that the prefill stores for each key of g.
func valuesPerKey(g workload.StreamGroup) int { return cmp.Or(g.Config.MaxMsgsPerSubject, 1) }

// keyBytes returns the size of the values with which the KV buckets of g are filled.
func keyBytes(g workload.StreamGroup) int64 {
	return int64(g.Keys) * int64(valuesPerKey(g)) * g.RecordSize()
}

// retainedBytes returns the most bytes of new messages that the streams of g keep.
func retainedBytes(g workload.StreamGroup) int64 {
	return int64(g.ByteRate() * workload.ColdAge.Seconds())
}

// assetsWithFiles returns the number of streams and consumers of g that have files.
func assetsWithFiles(g workload.StreamGroup) int { return g.Count + g.DurableConsumers() }

// atLimit reports whether a stream is full, so that each new message deletes the oldest.
func atLimit(content workload.SteadyState) bool { return content.Limit > 0 }

// streamBytes returns the most bytes of messages that one stream of g holds, if it starts with content.
func streamBytes(g workload.StreamGroup, content workload.SteadyState) int64 {
	// For headroom, the stream gets two more batches, and twice the space of its keys' values.
	messages := content.Prefill + 2*g.BatchSize()
	bytes := messages*g.RecordSize() + 2*keyBytes(g)/int64(g.Count)
	if atLimit(content) { // the stream does not grow
		return bytes
	}
	bytes += retainedBytes(g) / int64(g.Count)
	if g.Config.MaxBytes != 0 {
		return min(bytes, int64(g.Config.MaxBytes))
	}
	return bytes
}

// similarStreams are consecutive streams of a group, which the estimates treat as copies of the first.
type similarStreams struct {
	workload.StreamGroup
	count     int64 // of the similar streams; Count is that of the whole group
	blockSize int64
	content   workload.SteadyState // of the first stream
}

// similarStreamSets divides the streams of w into sets, so that an estimate need not visit each of many
// streams. The estimate stays an upper bound, because a later stream of a group needs no more than an earlier
// stream.
func similarStreamSets(w workload.Workload, horizon time.Duration) []similarStreams {
	const growthDivisor = 16 // sets grow: each has 1/16 as many streams as precede it, and at least one
	var sets []similarStreams
	for i, g := range w.Streams {
		blockSize := streamBlockSize(w.Server, g)
		messagesPerBlock := max(1, blockSize/g.RecordSize())
		for position := 0; position < g.Count; {
			count := max(1, position/growthDivisor)
			count = min(count, g.Count-position)
			sets = append(sets, similarStreams{
				StreamGroup: g,
				count:       int64(count),
				blockSize:   blockSize,
				content:     w.SteadyState(i, position, messagesPerBlock, horizon),
			})
			position += count
		}
	}
	return sets
}

// writtenPerStream returns the most bytes that each of the streams writes within horizon.
func (s similarStreams) writtenPerStream(horizon time.Duration) int64 {
	groupBytes := int64(s.ByteRate() * horizon.Seconds())
	batchBytes := s.BatchSize() * s.RecordSize()
	return groupBytes/int64(s.Count) + batchBytes
}

// spacePerStream returns the most bytes that each of the streams takes on the volume within horizon: its
// messages, the deleted messages that are still in blocks, and its Raft log.
func (s similarStreams) spacePerStream(horizon time.Duration) int64 {
	const maxSlack = 16 << 20 // for blocks that wait to be compacted or removed
	written := s.writtenPerStream(horizon)
	bytes := streamBytes(s.StreamGroup, s.content)
	if atLimit(s.content) {
		// A block keeps its deleted and erased messages until its last message is deleted.
		deleted := min(s.blockSize, s.content.Skipped*s.RecordSize()+written)
		erased := int64(float64(written) * s.EraseRate / s.Rate)
		bytes += deleted + erased
	} else {
		turnover := max(bytes, written)
		bytes += bytes/4 + min(2*turnover, maxSlack)
	}
	if s.Replicated() {
		raftLog := min(2*written, maxSlack)
		bytes += raftLog
	}
	return bytes
}

// emulationFootprint returns the space for the streams of w, with their Raft logs and the small files.
func emulationFootprint(w workload.Workload, horizon time.Duration) Footprint {
	const (
		serverFiles   = 64
		filesPerAsset = 24
		filesPerMiB   = 2 // for the blocks
		bytesPerFile  = 4096
	)
	total := Footprint{Files: serverFiles + int64(workload.Sum(w, assetsWithFiles))*filesPerAsset}
	for _, set := range similarStreamSets(w, horizon) {
		bytes := set.count * set.spacePerStream(horizon)
		total = total.Plus(Footprint{Bytes: bytes, Files: filesPerMiB * bytes / (1 << 20)})
	}
	total.Bytes += total.Files * bytesPerFile
	return total
}

// The block buffers in the heap. A stream uses its oldest block, its newest block and the newest block of its
// Raft log. nats-server drops their buffers at every garbage collection and loads new ones, so each exists
// several times. Workloads of 4, 20 and 200 streams peaked at 9 to 11 buffers per stream (one run each).
// Others of 100 and 365 streams used about half as many.
const (
	buffersPerStream = 10
	buffersPerReader = 3 // more, for each reader of old blocks
)

// emulationMemory returns the bytes for the block buffers, the new messages in the page cache, the subject
// indexes and the Raft groups.
func emulationMemory(w workload.Workload, horizon time.Duration) int64 {
	const (
		bytesPerAsset    = 256 << 10
		bytesPerConsumer = 16 << 10 // besides one message
		bytesPerKey      = 800
	)
	var bytes int64
	for _, set := range similarStreamSets(w, horizon) {
		buffers := int64(buffersPerStream)
		for _, cursor := range set.content.Cursors {
			if readsOldMessages := cursor.Rate > 0; readsOldMessages {
				buffers += buffersPerReader
			}
		}
		// A small stream does not fill a block.
		contentBytes := max(streamBytes(set.StreamGroup, set.content), set.writtenPerStream(horizon))
		bufferBytes := min(set.blockSize, contentBytes)
		bytes += set.count * buffers * bufferBytes
	}
	for _, g := range w.Streams {
		bytes += retainedBytes(g)
		bytes += keyBytes(g) + int64(g.Keys)*bytesPerKey
		bytes += int64(assetsWithFiles(g)) * bytesPerAsset
		bytes += int64(g.ConsumerCount()) * (bytesPerConsumer + int64(g.Size))
	}
	return bytes
}

// emulationCPUs returns the number of CPUs that g keeps busy, apart from its random reads.
func emulationCPUs(g workload.StreamGroup) float64 {
	// Storing new messages and loading cold blocks.
	cpus := g.Rate*cpuPerMessage + g.ByteRate()*cpuPerByte + g.ColdReadThroughput()*cpuPerColdByte
	// Delivering old messages to the consumers that replay.
	for _, c := range g.Consumers {
		cpus += c.ReplayRate * c.EffectiveFanout() * cpuPerDelivery
	}
	// Delivering new messages and writing the consumers' states.
	cpus += g.Rate*readersPerMessage(g)*cpuPerDelivery + stateWriteRate(g)*cpuPerStateWrite
	// The fixed cost of each stream and durable consumer.
	cpus += float64(assetsWithFiles(g)) * cpuPerAsset
	return cpus
}

// readersPerMessage returns an upper bound on the mean number of consumers that receive a message of g.
func readersPerMessage(g workload.StreamGroup) float64 {
	var readers float64
	for _, c := range g.Consumers {
		consumersPerStream := math.Ceil(float64(c.Count) / float64(g.Count))
		readers += min(c.EffectiveFanout(), consumersPerStream)
	}
	return readers
}

// stateWriteRate returns an upper bound on the state writes per second of the consumers of g.
func stateWriteRate(g workload.StreamGroup) float64 {
	const updatesPerDelivery = 2 // the delivery and its ack
	updates := updatesPerDelivery * g.Rate * readersPerMessage(g)
	oncePerInterval := float64(g.DurableConsumers()) / natsfs.StateWriteInterval.Seconds()
	return min(updates, oncePerInterval)
}

// setupTimeout returns the time allowed to create and fill the streams and consumers of w.
func setupTimeout(w workload.Workload) time.Duration {
	const (
		base     = 30 * time.Second
		perAsset = 20 * time.Millisecond
	)
	return base + time.Duration(workload.Sum(w, assetsWithFiles))*perAsset + maxPrefillTime
}

// emulationCloseTimeout returns the time allowed to stop the streams and consumers of w, including the writes
// that are still in flight.
func emulationCloseTimeout(w workload.Workload) time.Duration {
	return grace + time.Duration(workload.Sum(w, assetsWithFiles))*raftGroupSetupTime
}

// footprint returns the space for the streams and for the samples of their old blocks.
func (p Emulation) footprint() Footprint {
	total := emulationFootprint(p.scaledWorkload(), p.horizon())
	for _, spec := range p.randomReadSpecs() {
		total = total.Plus(spec.blocks.footprint())
	}
	total.Bytes += total.Bytes / 10 // a file system may preallocate space, and free it late
	return total
}

// memory returns the bytes for the streams, and for the blocks of the samples that are cached or being
// loaded.
func (p Emulation) memory() int64 {
	w := p.scaledWorkload()
	bytes := emulationMemory(w, p.horizon())
	for i, spec := range p.randomReadSpecs() {
		cached := spec.blocks.cachedBlocks * spec.blocks.blockBytes
		// Each stream loads one block at a time.
		loading := min(int64(w.Streams[i].Count)*spec.blocks.blockBytes, maxEmulationSample)
		bytes += cached + loading*buffersPerReader
	}
	return bytes
}

// cpus returns the number of CPUs that the emulation keeps busy.
func (p Emulation) cpus() float64 {
	specs := p.randomReadSpecs()
	var cpus float64
	for i, g := range p.scaledWorkload().Streams {
		spec := specs[i]
		getRate := g.ServerGetRate()
		coldLoadRate := getRate*spec.gets.cold + g.Rate*spec.puts.cold
		cachedLoadRate := getRate*spec.gets.cached + g.Rate*spec.puts.cached
		forLoads := (coldLoadRate*cpuPerColdByte + cachedLoadRate*cpuPerCachedByte) * float64(spec.blocks.blockBytes)
		forLoads = min(forLoads, float64(g.Count)) // each stream loads one block at a time
		cpus += emulationCPUs(g) + getRate*cpuPerGet + forLoads
	}
	return cpus
}

// addNeeds returns the Info of a probe with the needs of its emulation added.
func (p Emulation) addNeeds(info Info) Info {
	w := p.scaledWorkload()
	info.Footprint = info.Footprint.Plus(p.footprint())
	info.Memory += p.memory()
	info.ParallelIO += workload.Sum(w, assetsWithFiles)
	info.Overhead += setupTimeout(w) + emulationCloseTimeout(w)
	info.NeedsCanary = true
	info.Fraction = p.Fraction
	info.LimitedBy = p.LimitedBy
	return info
}

// lacksSpace reports whether the emulation needs more space than the volume has.
func (p Emulation) lacksSpace(limits Limits) bool {
	bytes := p.footprint().Bytes
	if limits.Thin { // a thin pool does not get back the blocks that the other large steps of a run have used
		const largeSteps = 3
		bytes *= largeSteps
	}
	return limits.Volume > 0 && bytes > limits.Volume
}

// shortage returns the first resource that is too small for the emulation, or "".
func (p Emulation) shortage(limits Limits) measure.Resource {
	availableCPUs := cmp.Or(limits.CPUs, assumedCPUs)
	switch {
	case p.cpus() > measure.CPUBudget*availableCPUs:
		return measure.ResourceCPUs
	case p.lacksSpace(limits):
		return measure.ResourceSpace
	case workload.Sum(p.scaledWorkload(), assetsWithFiles) > maxAssets:
		return measure.ResourceSetupTime
	}
	return ""
}

// Fit implements Fitter. It lowers SampleBytes and then Fraction until the emulation is within limits. It
// returns a caveat only if some keys are left out, because reports already state the fraction with the
// demand.
//
// It ignores limits.Memory, so the runner refuses an emulation that lacks memory. Scaling down would hide
// failures: a container's limit often allows only a small part of the load, and a volume that failed under
// the whole load has passed under 15% of it.
func (p *Emulation) Fit(limits Limits) string {
	p.Duration = limits.Time
	// The sample shrinks first, because that does not lower the load.
	for p.lacksSpace(limits) && p.sampleBytes() > minEmulationSample {
		p.SampleBytes = p.sampleBytes() / 2
	}
	p.lowerFraction(limits)
	p.roundFractionToStreams()
	return p.keysCaveat()
}

// lowerFraction lowers Fraction in steps of about a tenth, until no resource is too small.
func (p *Emulation) lowerFraction(limits Limits) {
	const (
		step        = 0.9
		digits      = 2
		minFraction = 1e-5
	)
	for p.runningFraction() > minFraction {
		resource := p.shortage(limits)
		if resource == "" { // the emulation fits
			return
		}
		p.Fraction = units.RoundSignificant(step*p.runningFraction(), digits)
		p.LimitedBy = resource
	}
}

// roundFractionToStreams rounds Fraction down to a whole number of streams of the busiest group, so that each
// of those streams runs at its full rate. It changes nothing if that would leave no stream.
func (p *Emulation) roundFractionToStreams() {
	busiest := largestGroup(p.Workload, func(g workload.StreamGroup) float64 { return g.Rate })
	if streams := math.Floor(p.Fraction * float64(busiest.Count)); streams >= 1 {
		p.Fraction = streams / float64(busiest.Count)
	}
}

// keysCaveat returns a caveat if the prefill stores fewer keys than the scaled workload has, and otherwise
// "".
func (p Emulation) keysCaveat() string {
	keys := func(w workload.Workload) int64 { return int64(workload.Sum(w, workload.StreamGroup.EffectiveKeys)) }
	stored := keys(p.scaledWorkload())
	if stored >= keys(p.scaledWithAllKeys()) {
		return ""
	}
	return fmt.Sprintf("stored %s of the %s keys, to limit the setup time; the reads are those of the full size",
		units.Comma(stored), units.Comma(keys(p.Workload)))
}

// largestGroup returns the group of w with the highest quantity. Of several such groups, it returns the
// first.
func largestGroup[T cmp.Ordered](w workload.Workload, quantity func(workload.StreamGroup) T) workload.StreamGroup {
	return slices.MaxFunc(w.Streams, func(a, b workload.StreamGroup) int {
		return cmp.Compare(quantity(a), quantity(b))
	})
}
