package probes

// This file adds gets to a replay, and the block loads of gets and KV puts; see workload.RandomReads.
//
// The streams of a replay hold only their newest messages. An operation whose block a full-size store would have
// to load takes one from the group's blockSample instead, while it holds the lock of its own stream.

import (
	"context"
	"fmt"
	"math"
	"sync/atomic"
	"time"

	"storebench/profiles/workload"
)

// randomReads is the state of the gets and KV puts of a emulatedGroup.
type randomReads struct {
	randomReadSpec
	sample     *blockSample
	getLatency *sharedRecorder // from when a get was due until it was answered
	// The bytes of the cold blocks that gets and puts have begun to load.
	getBytes, putBytes atomic.Int64
}

// randomReadSpec has the shares of the operations of a group that load a block, and the sample that they need. It
// is zero if the group has no random reads.
type randomReadSpec struct {
	gets, puts loadShares
	blocks     blockSampleSpec
}

// loadShares are the shares of some operations that load a block of the sample: from the volume, and from the
// page cache.
type loadShares struct{ cold, cached float64 }

// blockSource is where an operation finds its block.
type blockSource int

const (
	ownStore blockSource = iota // the stream's store
	cachedSample
	coldSample
)

// subjectIndexExpiry is for how long nats-server keeps the subject index of an unused block (defaultFssExpiration
// in filestore.go).
const subjectIndexExpiry = 2 * time.Minute

// randomReadSpecs returns a spec for each group. They follow from the whole workload, whatever share of it runs.
func (p Emulation) randomReadSpecs() []randomReadSpec {
	w := p.Workload
	specs := make([]randomReadSpec, len(w.Streams))
	allCold := w.RandomReadRate()
	for i, reads := range w.RandomReads() {
		g := w.Streams[i]
		if !g.HasRandomReads() {
			continue
		}
		spec := &specs[i]
		spec.gets = loadShares{cold: reads.MissRatio, cached: reads.CachedRatio()}
		if reads.Overwrites > 0 {
			overwrites := reads.Overwrites / g.Rate
			spec.puts = loadShares{cold: overwrites * spec.gets.cold, cached: overwrites * spec.gets.cached}
		}
		if reads.WorkingSet <= float64(p.sampleBytes()) {
			spec.puts.cached = 0 // a small bucket has all of its own blocks
		}

		// The groups share the sample by their reads, and none needs more than it reads in a round.
		var sampleBytes float64
		if reads.MissRatio > 0 {
			sampleBytes = reads.Throughput() * min(p.horizon().Seconds(), float64(p.sampleBytes())/allCold)
		}
		spec.blocks = newBlockSampleSpec(g, int64(reads.BlockBytes), int64(sampleBytes))
		blockIdleSeconds := reads.WorkingSet / reads.ColdThroughput()
		spec.blocks.rebuildsIndex = g.EffectiveKeys() > 0 && blockIdleSeconds > subjectIndexExpiry.Seconds()
	}
	return specs
}

// sourceOf returns the source of the stream's operation n. Each source is evenly spaced, so that even a short round
// has the right shares. Irrational steps between the phases of the streams spread the loads of a group too.
func (s *emulatedStream) sourceOf(n int64, shares loadShares) blockSource {
	selected := func(operations int64, share, phaseStep float64) int64 {
		_, phase := math.Modf(0.5 + float64(s.Position)*phaseStep)
		return int64(float64(operations)*share + phase)
	}
	misses := selected(n, shares.cold, math.Phi)
	if selected(n+1, shares.cold, math.Phi) > misses {
		return coldSample
	}
	hits := n - misses
	ofHits := shares.cached / (1 - shares.cold)
	if selected(hits+1, ofHits, math.Sqrt2) > selected(hits, ofHits, math.Sqrt2) {
		return cachedSample
	}
	return ownStore
}

// load loads a block of the sample, if that is the source. It adds the size of a cold one to coldBytes.
func (r *randomReads) load(source blockSource, coldBytes *atomic.Int64) error {
	switch source {
	case coldSample:
		coldBytes.Add(r.blocks.blockBytes)
		return r.sample.load(r.sample.cold)
	case cachedSample:
		return r.sample.load(r.sample.cached)
	}
	return nil
}

// getDue returns when the stream's get n is due. The streams of a group take turns.
func (s *emulatedStream) getDue(n int64) time.Time {
	earlier := n*int64(s.Group.Count) + int64(s.Position)
	return s.start.Add(timeFor(earlier, s.Group.ServerGetRate()).Truncate(publishTick))
}

// serveGets answers the stream's gets as they fall due, until ctx is done. It answers one at a time, as a server
// does for one connection, and for all gets that reach it over routes.
func (s *emulatedStream) serveGets(ctx context.Context) error {
	var woke time.Time
	for ctx.Err() == nil {
		n := s.answered.Load()
		due := s.getDue(n)
		if wait := time.Until(due); wait > 0 {
			_ = sleep(ctx, wait) // the loop checks ctx
			woke = time.Now()
			continue
		}
		if woke.After(due) { // a late wakeup is not the volume's fault
			due = woke
		}
		if err := s.get(n); err != nil {
			return fmt.Errorf("get a message of stream %d: %w", s.Index, err)
		}
		now := time.Now()
		s.group.random.getLatency.record(s.Position, now.Sub(s.start), now.Sub(due))
		s.answered.Add(1)
	}
	return nil
}

// get answers get n from the volume, the page cache or a block buffer.
func (s *emulatedStream) get(n int64) error {
	s.isolation.RLock()
	defer s.isolation.RUnlock()
	random := &s.group.random
	if source := s.sourceOf(n, random.gets); source != ownStore {
		return random.load(source, &random.getBytes)
	}
	// The block must be in the heap, so these gets ask for the newest message, or always for the same key.
	subject := ">"
	if s.Group.Config.Kind() == workload.KindKV {
		subject = s.Subject(0)
	}
	_, err := s.store.LoadLastMsg(subject)
	return err
}
