package workload

// This file models random access to old messages. nats-server loads a whole block to get one message, or to
// replace one value of a KV bucket (loadMsgsWithLock in filestore.go). The server's memory decides how many
// of those blocks come from the volume.

import (
	"math"
	"slices"

	"storebench/internal/text/units"
	"storebench/internal/upstream"
)

// RandomReads describes the gets and KV puts of one stream group on one server. It is zero if there are none.
type RandomReads struct {
	// Gets and Overwrites are operations per second. An overwrite is a put that replaces a value.
	Gets, Overwrites float64
	// WorkingSet is the bytes of the messages that the operations choose from, uniformly.
	WorkingSet float64
	// BlockBytes is the size of the block that each operation needs.
	BlockBytes float64
	// CacheMissRatio is the fraction of the operations, from 0 to 1, that read their block from the volume once the
	// page cache is warm.
	CacheMissRatio float64
}

// Rate returns the operations per second that need a block.
func (r RandomReads) Rate() float64 { return r.Gets + r.Overwrites }

// ColdThroughput returns the bytes per second that are read while nothing is cached.
func (r RandomReads) ColdThroughput() float64 { return r.Rate() * r.BlockBytes }

// Throughput returns the bytes per second that are read once the page cache is warm.
func (r RandomReads) Throughput() float64 { return r.CacheMissRatio * r.ColdThroughput() }

// CachedRatio returns the fraction of the operations that load their block from the page cache, which takes CPU
// time to copy, decrypt and index the block. The other operations find their block in the server's heap, or
// read it from the volume.
func (r RandomReads) CachedRatio() float64 {
	inHeap := r.touchedFraction(upstream.BufferExpiry.Seconds())
	return max(0, 1-r.CacheMissRatio-inHeap)
}

// touchedFraction returns the fraction of the working set's blocks that are used at least once within a number of
// seconds. With uniform random access, a block that expects n uses stays unused with probability e^-n.
func (r RandomReads) touchedFraction(seconds float64) float64 {
	if r.Rate() == 0 {
		return 0
	}
	usesPerBlock := seconds * r.ColdThroughput() / r.WorkingSet
	return -math.Expm1(-usesPerBlock)
}

// touchedBytes returns the bytes of the blocks that are used at least once within a number of seconds.
func (r RandomReads) touchedBytes(seconds float64) float64 {
	return r.WorkingSet * r.touchedFraction(seconds)
}

// HasRandomReads reports whether g has gets, or puts that replace values.
func (g StreamGroup) HasRandomReads() bool { return g.GetRate > 0 || g.overwriteRate() > 0 }

// HasRandomReads reports whether any group has gets, or puts that replace values.
func (w Workload) HasRandomReads() bool {
	return slices.ContainsFunc(w.Streams, StreamGroup.HasRandomReads)
}

// ServerGetRate returns the gets per second that one server answers while another server is down, because a
// verdict covers that failure. The remaining replicas share the direct gets of a stream.
func (g StreamGroup) ServerGetRate() float64 {
	remainingReplicas := max(1, g.Replicas-1)
	return g.GetRate / float64(remainingReplicas)
}

// WorkingSetSize returns the bytes that the gets and overwrites of g choose from. If the working set grows
// without limit, known is false and size is larger than any memory.
func (g *StreamGroup) WorkingSetSize() (size units.Size, known bool) {
	size, known = g.FullSize()
	if !known {
		size = largestSize
	}
	isSetByUser := g.WorkingSet > 0
	if isSetByUser {
		return min(size, g.WorkingSet), true
	}
	return units.Size(float64(size) * g.historyFraction()), known
}

// historyFraction returns the fraction of a bucket that gets and puts touch. A get reads only the newest value of a
// key, and a put removes only the oldest, so a long history leaves most blocks unused.
//
// With a history of n values, the positions of the newest values have a standard deviation of 1/n of the
// bucket, and the positions of the oldest values 1/√n.
func (g *StreamGroup) historyFraction() float64 {
	const deviations = 4 // the width of each touched region, in standard deviations
	history := 1.0
	if g.Kind() == KindKV {
		history = float64(g.Config.MaxMsgsPerSubject)
	}
	fraction := 0.0
	if g.GetRate > 0 {
		fraction += deviations / history
	}
	if g.overwriteRate() > 0 {
		fraction += deviations / math.Sqrt(history)
	}
	return min(1, fraction)
}

// randomReads returns the RandomReads of g without their CacheMissRatio.
func (s *Server) randomReads(g StreamGroup) RandomReads {
	if !g.HasRandomReads() {
		return RandomReads{}
	}
	blockBytes := float64(s.loadedBlockSize(g))
	workingSet, _ := g.WorkingSetSize() // larger than any memory if unknown
	oneBlockPerStream := blockBytes * float64(g.Count)
	return RandomReads{
		Gets:       g.ServerGetRate(),
		Overwrites: g.overwriteRate(),
		WorkingSet: max(float64(workingSet), oneBlockPerStream),
		BlockBytes: blockBytes,
	}
}

// loadedBlockSize returns the bytes in a block of g. A block is no larger than its stream, and holds a whole
// number of messages, at least one.
func (s *Server) loadedBlockSize(g StreamGroup) int64 {
	capacity := s.BlockSize(g)
	if groupSize, known := g.FullSize(); known {
		streamSize := int64(groupSize) / int64(max(1, g.Count))
		capacity = min(capacity, streamSize)
	}
	messages := max(1, capacity/g.RecordSize())
	return messages * g.RecordSize()
}

// Overwrites leave deleted values in the blocks of a bucket, and nats-server compacts a block whenever half
// of the block is deleted. These factors describe the bucket in the long run.
const (
	// agedSizeFactor is the size of the blocks over the size of the live values.
	agedSizeFactor = 2 * math.Ln2
	// agedBlockFactor is the mean size of a loaded block over the full block size. Half of the values are in
	// full-size blocks, a quarter in half-size blocks, and so on.
	agedBlockFactor = 2.0 / 3
)

// aged returns r as it is after the values have been replaced several times.
func (r RandomReads) aged() RandomReads {
	if r.Overwrites > 0 {
		r.WorkingSet *= agedSizeFactor
		r.BlockBytes *= agedBlockFactor
	}
	return r
}

// RandomReads returns the random reads of each stream group, with the sizes of a freshly filled bucket. A
// bucket must also work when it has aged. If the aged bucket reads more from the volume, CacheMissRatio is raised
// so that Throughput is that of the aged bucket.
func (w Workload) RandomReads() []RandomReads {
	fresh := make([]RandomReads, len(w.Streams))
	aged := make([]RandomReads, len(w.Streams))
	for i, g := range w.Streams {
		fresh[i] = w.Server.randomReads(g)
		aged[i] = fresh[i].aged()
	}
	setCacheMissRatios(fresh, w.PageCache())
	setCacheMissRatios(aged, w.PageCache())
	for i := range fresh {
		if aged[i].Throughput() > fresh[i].Throughput() {
			fresh[i].CacheMissRatio = aged[i].Throughput() / fresh[i].ColdThroughput()
		}
	}
	return fresh
}

// RandomReadThroughput returns the bytes per second that gets and KV puts read from the volume with a warm page
// cache.
func (w Workload) RandomReadThroughput() float64 {
	rate := 0.0
	for _, r := range w.RandomReads() {
		rate += r.Throughput()
	}
	return rate
}

// LargestRandomReads returns the part of RandomReadThroughput that the stream with the most of it causes.
func (w Workload) LargestRandomReads() (largest float64) {
	for i, r := range w.RandomReads() {
		largest = max(largest, r.Throughput()/float64(w.Streams[i].Count))
	}
	return largest
}

// setCacheMissRatios sets the CacheMissRatio of groups that share an LRU cache of cacheBytes.
//
// It uses Che's approximation: the cache holds exactly the blocks that were used within the time that it
// takes to fill the cache. A small, busy bucket therefore stays cached beside a large one. For a single
// group, the cache miss ratio is the fraction of its working set that does not fit.
func setCacheMissRatios(groups []RandomReads, cacheBytes float64) {
	overflowsWithin := func(seconds float64) bool {
		touched := 0.0
		for _, r := range groups {
			touched += r.touchedBytes(seconds)
		}
		return touched > cacheBytes
	}
	everythingFits := !overflowsWithin(longestSeconds)
	if everythingFits {
		return
	}
	const negligible = 1e-9
	fillSeconds := Bisect(shortestSeconds, longestSeconds, overflowsWithin)
	for i, r := range groups {
		cacheMissRatio := 1 - r.touchedFraction(fillSeconds)
		if r.Rate() > 0 && cacheMissRatio > negligible {
			groups[i].CacheMissRatio = cacheMissRatio
		}
	}
}

// The memory of a server that is not available as page cache. Under a limit of 1 GiB, the heap of a busy server grew
// to 740 MiB, and about half of the memory acted as cache. The bytes per key are an estimate.
const (
	// indexBytesPerKey covers the subject indexes of a stream and of its blocks, and the garbage collector's
	// reserve.
	indexBytesPerKey = 300
	// maxHeapFraction is the largest fraction of the memory, after the indexes, that loaded blocks take in the heap
	// under a memory limit. Most of those blocks are also in the page cache, so they add nothing to it.
	maxHeapFraction = 0.5
)

// IndexMemory returns the bytes of memory that a server needs for the keys that the streams of g hold.
func (g StreamGroup) IndexMemory() units.Size {
	keys := int64(g.EffectiveKeys())
	if size, known := g.FullSize(); known {
		keys = min(keys, int64(size)/g.RecordSize())
	}
	return units.Size(keys * indexBytesPerKey)
}

// PageCache returns the bytes of the server's memory that can cache old blocks. It is infinite if the
// server's memory is unknown.
func (w Workload) PageCache() float64 {
	if w.Server.Memory == 0 {
		return math.Inf(1)
	}
	indexes := Sum(w, StreamGroup.IndexMemory)
	available := max(0, float64(w.Server.Memory-indexes))
	heap := min(maxHeapFraction*available, w.blockHeap())
	return available - heap
}

// blockHeap returns the bytes of heap that loaded blocks take if there is no memory limit.
func (w Workload) blockHeap() float64 {
	return Sum(w, func(g StreamGroup) float64 {
		return w.Server.randomReads(g).touchedBytes(upstream.BufferExpiry.Seconds())
	})
}

// MemoryToCache returns the server memory in bytes with which no get or KV put reads from the volume. It is
// the inverse of PageCache. known is false if the size of a working set is unknown.
func (w Workload) MemoryToCache() (memory float64, known bool) {
	var cache float64
	for _, g := range w.Streams {
		if _, known := g.WorkingSetSize(); !known && g.HasRandomReads() {
			return 0, false
		}
		cache += w.Server.randomReads(g).aged().WorkingSet
	}
	// Add the heap of loaded blocks, which takes blockHeap or maxHeapFraction of the sum, whichever is less.
	cacheAndHeap := min(cache/(1-maxHeapFraction), cache+w.blockHeap())
	indexes := float64(Sum(w, StreamGroup.IndexMemory))
	return cacheAndHeap + indexes, true
}

// RequiredMemory returns the highest MemoryToCache of the real servers of w with the Margin, in whole GiB. It is 0 without
// gets and KV puts, or if the size of a working set is unknown.
func (w Workload) RequiredMemory() float64 {
	const gib = 1 << 30
	if !w.HasRandomReads() {
		return 0
	}
	most := 0.0
	for _, server := range w.EachServer() {
		bytes, known := server.MemoryToCache()
		if !known {
			return 0
		}
		if server.HasRandomReads() {
			most = max(most, bytes)
		}
	}
	return math.Ceil(Margin*most/gib) * gib
}

// WithoutPageCache returns w on a server that can cache no block.
func (w Workload) WithoutPageCache() Workload {
	w.Server.Memory = 1 // the least that is possible, because 0 means that the memory is unknown
	return w
}

// AssumeMemory assumes that the server has the given bytes of memory, if w specifies none. It does so only for a
// workload with random reads, whose cache misses depend on the memory.
func (w *Workload) AssumeMemory(bytes int64) {
	if w.Server.Memory == 0 && w.HasRandomReads() {
		w.Server.Memory = units.Size(bytes)
		w.Server.MemoryAssumed = true
	}
}

// StreamEfficiency is the fraction of a volume's throughput at which one stream loads blocks, one at a time. On volumes
// with just enough IOPS for their throughput, a stream reached 60% to 72%.
const StreamEfficiency = 0.6
