package emulator

// This file estimates what an emulation costs the machine. No estimate here enters the measured demand.

import (
	"cmp"
	"fmt"
	"math"
	"time"

	"storebench/internal/probes/blocking"
	"storebench/internal/profiles/workload"
	"storebench/internal/text/units"
)

const (
	// The range of Config.SampleBytes. A larger sample is less likely to fit into a cache of the volume.
	MinSampleBytes = 16 << 20
	MaxSampleBytes = 256 << 20
	// maxKeyValues limits the values with which KV buckets are filled beforehand.
	maxKeyValues = 1_000_000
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

// horizon returns the time for which the streams and their space are planned.
func (p Config) horizon() time.Duration { return max(p.Duration, workload.ColdAge) }

// scaledWithAllKeys returns the workload reduced to its fraction, before ScaledWorkload limits its keys. Counts
// shrink together with rates, so each stream and consumer keeps its load, until only one of its group is left.
func (p Config) scaledWithAllKeys() workload.Workload {
	const roundingError = 1e-9
	fraction := p.Fraction
	scaleCount := func(n int) int { return int(math.Ceil(float64(n)*fraction - roundingError)) }
	w := p.Workload.Clone()
	for i := range w.Streams {
		g := &w.Streams[i]
		g.SetKeys(scaleCount(g.EffectiveKeys()))
		g.Rate *= fraction
		g.EraseRate *= fraction
		g.GetRate *= fraction
		g.Count = scaleCount(g.Count)
		for j := range g.Consumers {
			c := &g.Consumers[j]
			c.Count = scaleCount(c.Count)
			c.ReplayRate *= fraction
		}
		// The size shrinks with the rate, so that the streams hold the messages of the same period.
		if size, known := p.Workload.Streams[i].FullSize(); known && fraction < 1 {
			g.Stored = units.Size(float64(size) * fraction)
		}
	}
	return w
}

// ScaledWorkload returns the part of the workload that runs: its fraction, with no more keys than the prefill can
// store. The groups with keys get equal parts of that limit.
func (p Config) ScaledWorkload() workload.Workload {
	w := p.scaledWithAllKeys()
	groupsWithKeys := 0
	for _, g := range w.Streams {
		if g.Keys > 0 {
			groupsWithKeys++
		}
	}
	for i := range w.Streams {
		g := &w.Streams[i]
		totalValues := min(maxKeyValues, int(p.SampleBytes/g.RecordSize()))
		groupValues := totalValues / max(1, groupsWithKeys)
		if g.History() > 0 { // each stream has a key, whose history must fit too
			g.Config.MaxMsgsPerSubject = min(g.History(), max(1, groupValues/g.Count))
			g.Keys = max(g.Keys, g.Count)
		}
		maxKeys := max(1, groupValues/valuesPerKey(*g))
		g.Keys = min(g.Keys, maxKeys)
	}
	return w
}

// valuesPerKey returns the number of values that the prefill stores for each key of g.
func valuesPerKey(g workload.StreamGroup) int { return cmp.Or(g.History(), 1) }

// KeyBytes returns the size of the values with which the KV buckets of g are filled.
func KeyBytes(g workload.StreamGroup) int64 {
	return int64(g.Keys) * int64(valuesPerKey(g)) * g.RecordSize()
}

// retainedBytes returns the most bytes of new messages that the streams of g keep.
func retainedBytes(g workload.StreamGroup) int64 {
	return int64(g.ByteRate() * workload.ColdAge.Seconds())
}

// atLimit reports whether a stream is full, so that each new message deletes the oldest.
func atLimit(content workload.SteadyState) bool { return content.Limit > 0 }

// streamBytes returns the most bytes of messages that one stream of g holds, if it starts with content.
func streamBytes(g workload.StreamGroup, content workload.SteadyState) int64 {
	// For headroom, the stream gets two more batches, and twice the space of its keys' values.
	messages := content.Prefill + 2*g.BatchSize()
	bytes := messages*g.RecordSize() + 2*KeyBytes(g)/int64(g.Count)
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
		blockSize := w.Server.BlockSize(g)
		messagesPerBlock := max(1, blockSize/g.RecordSize())
		for position := 0; position < g.Count; {
			count := max(1, position/growthDivisor)
			count = min(count, g.Count-position)
			content := w.SteadyState(i, position, messagesPerBlock, horizon)
			content.Prefill -= content.Padding // it differs between streams; see erasedBlockBytes
			content.Skipped = min(content.Skipped, content.Prefill)
			sets = append(sets, similarStreams{StreamGroup: g, count: int64(count), blockSize: blockSize, content: content})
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

// Footprint is an upper bound on the bytes and the inodes that an emulator uses.
type Footprint struct{ Bytes, Files int64 }

func (f Footprint) plus(other Footprint) Footprint {
	return Footprint{Bytes: f.Bytes + other.Bytes, Files: f.Files + other.Files}
}

// erasedBlockBytes returns the size of the newest blocks that erases rewrite, with the copies that they write. Both
// are half full on average, and one stream of each group may have a full block.
func erasedBlockBytes(w workload.Workload) int64 {
	return workload.Sum(w, func(g workload.StreamGroup) int64 {
		if !w.Server.ErasesFromFilledBlocks(g) {
			return 0
		}
		return int64(g.Count+1) * w.Server.BlockSize(g)
	})
}

// emulationFootprint returns the space for the streams of w, with their Raft logs and the small files.
func emulationFootprint(w workload.Workload, horizon time.Duration) Footprint {
	const (
		serverFiles   = 64
		filesPerAsset = 24
		filesPerMiB   = 2 // for the blocks
		bytesPerFile  = 4096
	)
	total := Footprint{Files: serverFiles + int64(workload.Sum(w, workload.StreamGroup.AssetsWithFiles))*filesPerAsset}
	for _, set := range similarStreamSets(w, horizon) {
		bytes := set.count * set.spacePerStream(horizon)
		total = total.plus(Footprint{Bytes: bytes, Files: filesPerMiB * bytes / (1 << 20)})
	}
	total.Bytes += total.Files*bytesPerFile + erasedBlockBytes(w)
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
	bytes := 2 * erasedBlockBytes(w) // in the heap and in the page cache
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
		bytes += KeyBytes(g) + int64(g.Keys)*bytesPerKey
		bytes += int64(g.AssetsWithFiles()) * bytesPerAsset
		bytes += int64(g.ConsumerCount()) * (bytesPerConsumer + int64(g.Size))
	}
	return bytes
}

// emulationCPUs returns the number of CPUs that g keeps busy, apart from its random reads.
func emulationCPUs(server workload.Server, g workload.StreamGroup) float64 {
	// Storing new messages, and loading and rewriting blocks.
	blockBytes := g.ColdReadThroughput() + server.RewriteThroughput(g)
	cpus := g.Rate*cpuPerMessage + g.ByteRate()*cpuPerByte + blockBytes*cpuPerColdByte
	// Delivering messages and writing the consumers' states.
	cpus += g.DeliveryRate()*cpuPerDelivery + g.StateWriteRate()*cpuPerStateWrite
	// The fixed cost of each stream and durable consumer.
	cpus += float64(g.AssetsWithFiles()) * cpuPerAsset
	return cpus
}

// SetupTimeout returns the time allowed to create and fill the streams and consumers.
func (p Config) SetupTimeout() time.Duration {
	w := p.ScaledWorkload()
	const (
		base     = 30 * time.Second
		perAsset = 20 * time.Millisecond
	)
	return base + time.Duration(workload.Sum(w, workload.StreamGroup.AssetsWithFiles))*perAsset + maxPrefillTime
}

// CloseTimeout returns the time allowed to stop the streams and consumers, including the writes
// that are still in flight.
func (p Config) CloseTimeout() time.Duration {
	const perAsset = 5 * time.Millisecond
	w := p.ScaledWorkload()
	return blocking.Grace + time.Duration(workload.Sum(w, workload.StreamGroup.AssetsWithFiles))*perAsset
}

// Footprint returns the space for the streams, the samples of their old blocks, and an FsyncTimer.
func (p Config) Footprint() Footprint {
	total := emulationFootprint(p.ScaledWorkload(), p.horizon())
	total = total.plus(Footprint{Bytes: timedFsyncFileBytes, Files: 1})
	total = total.plus(p.catchupSpec().footprint())
	for _, spec := range p.randomReadSpecs() {
		total = total.plus(spec.blocks.footprint())
	}
	total.Bytes += total.Bytes / 10 // a file system may preallocate space, and free it late
	return total
}

// Memory returns the bytes for the streams, and for the blocks of the samples that are cached or being
// loaded.
func (p Config) Memory() int64 {
	w := p.ScaledWorkload()
	bytes := emulationMemory(w, p.horizon())
	// About half of the streams' buffers are garbage, which Go collects if the catch-up needs the memory.
	bytes = max(bytes, bytes/2+p.catchupSpec().memory())
	for i, spec := range p.randomReadSpecs() {
		cached := spec.blocks.cachedBlocks * spec.blocks.blockBytes
		// Each stream loads one block at a time.
		loading := min(int64(w.Streams[i].Count)*spec.blocks.blockBytes, MaxSampleBytes)
		bytes += cached + loading*buffersPerReader
	}
	return bytes
}

// CPUs returns the number of CPUs that the emulation keeps busy.
func (p Config) CPUs() float64 {
	specs := p.randomReadSpecs()
	var cpus float64
	for i, g := range p.ScaledWorkload().Streams {
		spec := specs[i]
		getRate := g.ServerGetRate()
		coldLoadRate := getRate*spec.gets.cold + g.Rate*spec.puts.cold
		cachedLoadRate := getRate*spec.gets.cached + g.Rate*spec.puts.cached
		forLoads := (coldLoadRate*cpuPerColdByte + cachedLoadRate*cpuPerCachedByte) * float64(spec.blocks.blockBytes)
		forLoads = min(forLoads, float64(g.Count)) // each stream loads one block at a time
		cpus += emulationCPUs(p.Workload.Server, g) + getRate*cpuPerGet + forLoads
	}
	return cpus
}

// KeysCaveat returns a caveat if the prefill stores fewer keys than the scaled workload has, and otherwise
// "".
func (p Config) KeysCaveat() string {
	keys := func(w workload.Workload) int64 { return int64(workload.Sum(w, workload.StreamGroup.EffectiveKeys)) }
	stored := keys(p.ScaledWorkload())
	if stored >= keys(p.scaledWithAllKeys()) {
		return ""
	}
	return fmt.Sprintf("stored %s of the %s keys, to limit the setup time; the reads are those of the full size",
		units.Comma(stored), units.Comma(keys(p.Workload)))
}
