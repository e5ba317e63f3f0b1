package workload

// This file models random access to old messages. nats-server loads a whole block to get one message, or to
// replace one value of a KV bucket (loadMsgsWithLock in filestore.go). The server's memory decides how many of
// those blocks come from the volume.

import (
	"math"
	"slices"

	"storebench/internal/units"
)

// RandomReads describes the gets and KV puts of one stream group on one server. It is zero if there are none.
type RandomReads struct {
	// Gets and Overwrites are per second. An overwrite is a put that replaces a value.
	Gets, Overwrites float64
	// WorkingSet is the bytes of the messages that they choose from, uniformly.
	WorkingSet float64
	// BlockBytes is the size of the block that each of them needs.
	BlockBytes float64
	// MissRatio is the share of them that read BlockBytes from the volume once the page cache is warm, from 0 to 1.
	MissRatio float64
}

// Rate returns the operations per second that need a block.
func (r RandomReads) Rate() float64 { return r.Gets + r.Overwrites }

// ColdThroughput returns the bytes per second that are read while nothing is cached.
func (r RandomReads) ColdThroughput() float64 { return r.Rate() * r.BlockBytes }

// Throughput returns the bytes per second that are read once the page cache is warm.
func (r RandomReads) Throughput() float64 { return r.MissRatio * r.ColdThroughput() }

// bufferExpiry is the seconds for which nats-server keeps an unused block in its heap (defaultCacheBufferExpiration
// in filestore.go).
const bufferExpiry = 10

// CachedRatio returns the share of the operations that load their block from the page cache, which takes CPU time to
// copy, decrypt and index it. The rest, apart from MissRatio, find it in the server's heap.
func (r RandomReads) CachedRatio() float64 { return max(0, 1-r.MissRatio-r.touched(bufferExpiry)) }

// touched returns the share of the working set that is used within a number of seconds.
func (r RandomReads) touched(seconds float64) float64 {
	if r.Rate() == 0 {
		return 0
	}
	return -math.Expm1(-seconds * r.ColdThroughput() / r.WorkingSet)
}

// HasRandomReads reports whether g has gets, or puts that replace values.
func (g StreamGroup) HasRandomReads() bool { return g.GetRate > 0 || g.overwriteRate() > 0 }

// HasRandomReads reports whether any group has gets, or puts that replace values.
func (w Workload) HasRandomReads() bool {
	return slices.ContainsFunc(w.Streams, StreamGroup.HasRandomReads)
}

// ServerGetRate returns the gets per second that one server answers. Replicas share the direct gets of a stream,
// and a verdict covers the failure of one of them.
func (g StreamGroup) ServerGetRate() float64 { return g.GetRate / float64(max(1, g.Replicas-1)) }

// overwriteRate returns the puts per second that replace a value. If another limit, such as a TTL, leaves only a
// part of the keys in a bucket, the other puts replace nothing.
func (g StreamGroup) overwriteRate() float64 {
	if g.Config.Kind() != KindKV {
		return 0
	}
	atLimits, _ := g.LimitSize()
	held := max(atLimits, g.Stored)
	allValues := float64(g.EffectiveKeys()) * float64(g.Config.MaxMsgsPerSubject) * float64(g.RecordSize())
	return g.Rate * min(1, float64(held)/allValues)
}

// WorkingSetSize returns the bytes that the gets and overwrites of g choose from. known is false if nothing
// bounds them, and size is then larger than any memory.
func (g StreamGroup) WorkingSetSize() (size units.Size, known bool) {
	size, known = g.FullSize()
	if !known {
		size = largestSize
	}
	if g.WorkingSet > 0 {
		return min(size, g.WorkingSet), true
	}
	return units.Size(float64(size) * g.historyShare()), known
}

// historyShare returns the share of a bucket that holds the newest value of each key, which a get reads, and the
// oldest, which a put removes. With a history of n values, their positions have standard deviations of 1/n and
// 1/√n of the bucket. A long history therefore leaves most blocks unused.
func (g StreamGroup) historyShare() (share float64) {
	const deviations = 4
	history := float64(max(1, g.Config.MaxMsgsPerSubject))
	if g.GetRate > 0 {
		share += deviations / history
	}
	if g.overwriteRate() > 0 {
		share += deviations / math.Sqrt(history)
	}
	return min(1, share)
}

// randomReads returns the RandomReads of g without their MissRatio.
func (s Server) randomReads(g StreamGroup) RandomReads {
	if !g.HasRandomReads() {
		return RandomReads{}
	}
	block := s.BlockSize(g)
	if size, known := g.FullSize(); known {
		block = min(block, int64(size)/int64(max(1, g.Count)))
	}
	block = max(1, block/g.RecordSize()) * g.RecordSize()
	workingSet, _ := g.WorkingSetSize()
	return RandomReads{
		Gets:       g.ServerGetRate(),
		Overwrites: g.overwriteRate(),
		WorkingSet: max(float64(workingSet), float64(block)*float64(g.Count)),
		BlockBytes: float64(block),
	}
}

// Overwrites leave deleted values in the blocks of a bucket, and nats-server compacts a block whenever half of it
// is deleted. In the long run the blocks thus take 2 ln 2 times the size of the values. Half of the values are then
// in full-size blocks, a quarter in half-size blocks, and so on, so that the mean load is two thirds of a block.
const agedSizeFactor, agedBlockFactor = 2 * math.Ln2, 2.0 / 3

// aged returns r as it is after the values have been replaced several times.
func (r RandomReads) aged() RandomReads {
	if r.Overwrites > 0 {
		r.WorkingSet *= agedSizeFactor
		r.BlockBytes *= agedBlockFactor
	}
	return r
}

// RandomReads returns the random reads of each stream group. A bucket must work both when it has just been filled
// and when it has aged, so its MissRatio is that of the state in which it reads more.
func (w Workload) RandomReads() []RandomReads {
	fresh := make([]RandomReads, len(w.Streams))
	aged := make([]RandomReads, len(w.Streams))
	for i, g := range w.Streams {
		fresh[i] = w.Server.randomReads(g)
		aged[i] = fresh[i].aged()
	}
	setMissRatios(fresh, w.PageCache())
	setMissRatios(aged, w.PageCache())
	for i := range fresh {
		if aged[i].Throughput() > fresh[i].Throughput() {
			fresh[i].MissRatio = aged[i].Throughput() / fresh[i].ColdThroughput()
		}
	}
	return fresh
}

// RandomReadRate returns the bytes per second that gets and KV puts read from the volume with a warm page cache.
func (w Workload) RandomReadRate() float64 { return total(w.RandomReads(), RandomReads.Throughput) }

// total adds up a quantity over the random reads of all groups.
func total(groups []RandomReads, of func(RandomReads) float64) (sum float64) {
	for _, r := range groups {
		sum += of(r)
	}
	return sum
}

// setMissRatios sets the MissRatio of groups that share an LRU cache of a number of bytes. It uses Che's
// approximation: the cache holds what was used within the time that it takes to fill. A small, busy bucket
// therefore stays cached beside a large one, and a single group misses on the share of it that does not fit.
func setMissRatios(groups []RandomReads, cache float64) {
	overflows := func(seconds float64) bool {
		return total(groups, func(r RandomReads) float64 { return r.WorkingSet * r.touched(seconds) }) > cache
	}
	if !overflows(longestTime) {
		return
	}
	const negligible = 1e-9
	fillTime := Bisect(shortestTime, longestTime, overflows)
	for i, r := range groups {
		missRatio := 1 - r.touched(fillTime)
		if r.Rate() > 0 && missRatio > negligible {
			groups[i].MissRatio = missRatio
		}
	}
}

// The memory that a server keeps from the page cache; docs/validation.md has the measurements.
const (
	// indexBytesPerKey is for the subject indexes of a stream and of its blocks, with the garbage collector's reserve.
	indexBytesPerKey = 300
	// Loaded blocks stay in the heap, mostly as copies of cached ones. At a memory limit, the copies take
	// maxHeapShare of what the keys leave.
	maxHeapShare = 0.5
)

// IndexMemory returns the bytes of memory that a server needs for the keys that the streams of g hold.
func (g StreamGroup) IndexMemory() units.Size {
	keys := int64(g.EffectiveKeys())
	if size, known := g.FullSize(); known {
		keys = min(keys, int64(size)/g.RecordSize())
	}
	return units.Size(keys * indexBytesPerKey)
}

// PageCache returns the bytes of the server's memory that can cache old blocks. It is infinite if that memory
// is unknown.
func (w Workload) PageCache() float64 {
	if w.Server.Memory == 0 {
		return math.Inf(1)
	}
	available := max(0, float64(w.Server.Memory-Sum(w, StreamGroup.IndexMemory)))
	return available - min(maxHeapShare*available, w.blockHeap())
}

// blockHeap returns the bytes of heap that loaded blocks take if there is no memory limit.
func (w Workload) blockHeap() float64 {
	return Sum(w, func(g StreamGroup) float64 {
		r := w.Server.randomReads(g)
		return r.WorkingSet * r.touched(bufferExpiry)
	})
}

// MemoryToCache returns the server memory in bytes with which no get or KV put reads from the volume. known is
// false if the size of a working set is unknown.
func (w Workload) MemoryToCache() (memory float64, known bool) {
	var cache float64
	for _, g := range w.Streams {
		if _, known := g.WorkingSetSize(); !known && g.HasRandomReads() {
			return 0, false
		}
		cache += w.Server.randomReads(g).aged().WorkingSet
	}
	available := min(cache/(1-maxHeapShare), cache+w.blockHeap())
	return available + float64(Sum(w, StreamGroup.IndexMemory)), true
}
