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
	"storebench/profiles/workload"
	"storebench/results/measure"
)

const (
	// maxKeyBytes and maxKeyValues limit the values with which KV buckets are filled beforehand.
	maxKeyBytes, maxKeyValues = 256 << 20, 1_000_000
	// maxAssets limits the streams and consumers with files, which take 40 s to create at 3,000 IOPS.
	maxAssets = 4000
	// cpuBudget is the share of the CPUs that a replay may use. Above it, latency measures the CPUs.
	cpuBudget = 0.6
)

// CPU seconds of a replay, rounded up from runs on ext4 with two virtual CPUs.
const (
	cpuPerMessage    = 15e-6
	cpuPerByte       = 4e-9
	cpuPerColdByte   = 1e-9
	cpuPerDelivery   = 5e-6
	cpuPerStateWrite = 300e-6
	cpuPerAsset      = 200e-6 // per second
)

// share returns the share of the workload that runs, above 0 and up to 1.
func (p Replay) share() float64 { return cmp.Or(p.Fraction, 1) }

// horizon returns the time for which the streams and their space are planned.
func (p Replay) horizon() time.Duration { return max(p.Duration, workload.ColdAge) }

// scaled returns the share of the workload that runs. Each stream and consumer keeps its load, until
// only one of its group is left.
func (p Replay) scaled() workload.Workload {
	const roundingError = 1e-9
	part := func(n int) int { return int(math.Ceil(float64(n)*p.share() - roundingError)) }
	w := p.Workload.Clone()
	for i := range w.Streams {
		g := &w.Streams[i]
		g.Rate, g.EraseRate = g.Rate*p.share(), g.EraseRate*p.share()
		g.Count, g.Keys = part(g.Count), part(g.EffectiveKeys())
		for j := range g.Consumers {
			c := &g.Consumers[j]
			c.Count, c.ReplayRate = part(c.Count), c.ReplayRate*p.share()
		}
		if size, known := p.Workload.Streams[i].FullSize(); known && p.share() < 1 { // it holds as many seconds
			g.Stored = measure.Size(float64(size) * p.share())
		}
	}
	return w
}

// running returns the part of the workload that runs: scaled, with no more keys than can be filled in.
func (p Replay) running() workload.Workload {
	w := p.scaled()
	buckets := max(1, workload.Sum(w, func(g workload.StreamGroup) int { return min(1, g.Keys) }))
	for i := range w.Streams {
		g := &w.Streams[i]
		values := min(maxKeyValues, maxKeyBytes/int(g.RecordSize())) / buckets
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

// replayFootprint returns the space for the streams, their Raft logs, the blocks that wait to be
// compacted or removed, and the small files.
func replayFootprint(w workload.Workload, horizon time.Duration) Footprint {
	const filesPerAsset, bytesPerFile, slack = 24, 4096, 16 << 20
	// A later stream of a group needs no more than an earlier one, so that a few can stand for the rest.
	const samples = 16
	all := Footprint{Files: 64}
	for i, g := range w.Streams {
		block := int64(natsfs.StreamBlockSize(limitsOf(w.Server, g)))
		written := int64(g.ByteRate()*horizon.Seconds())/int64(g.Count) + g.BatchSize()*g.RecordSize() // per stream
		for position, step := 0, 1; position < g.Count; position, step = position+step, max(1, position/samples) {
			streams := int64(min(step, g.Count-position))
			content := w.SteadyState(i, position, max(1, block/g.RecordSize()), horizon)
			stream := streamBytes(g, content)
			if content.Limit > 0 { // a block keeps its deleted and erased messages until its last one is deleted
				stream += min(block, content.Skipped*g.RecordSize()+written)
				stream += int64(float64(written) * g.EraseRate / g.Rate)
			} else {
				stream += stream/4 + min(2*max(stream, written), slack)
			}
			if g.Replicated() {
				stream += min(2*written, slack)
			}
			all = all.Plus(Footprint{streams * stream, 2 * streams * stream / (1 << 20)})
		}
		all.Files += int64(assets(g)) * filesPerAsset
	}
	all.Bytes += all.Files * bytesPerFile
	return all
}

// replayMemory returns the bytes for the block caches, the subject indexes and the Raft groups of g.
func replayMemory(g workload.StreamGroup) int64 {
	const perAsset, perWatcher, perKey = 256 << 10, 16 << 10, 800
	consumers := int64(g.ConsumerCount()) * (perWatcher + int64(g.Size))
	const cacheTime = 10 // seconds for which a loaded block stays (defaultCacheBufferExpiration in filestore.go)
	blocks := retainedBytes(g) + int64(g.ColdReadRate()*cacheTime)
	return blocks + keyBytes(g) + int64(assets(g))*perAsset + consumers + int64(g.Keys)*perKey
}

// replayCPUs returns the number of CPUs that g keeps busy.
func replayCPUs(g workload.StreamGroup) float64 {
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

// replayCloseTimeout returns the time allowed to stop them, which includes the writes still in flight.
func replayCloseTimeout(w workload.Workload) time.Duration {
	return grace + time.Duration(workload.Sum(w, assets))*groupSetupTime
}

// info adds what a replay needs to i.
func (p Replay) info(i Info) Info {
	w := p.running()
	i.Footprint = i.Footprint.Plus(replayFootprint(w, p.horizon()))
	i.Memory += workload.Sum(w, replayMemory)
	i.ParallelIO += workload.Sum(w, assets)
	i.Overhead += setupTimeout(w) + replayCloseTimeout(w)
	i.NeedsCanary = true
	i.Fraction, i.LimitedBy = p.Fraction, p.LimitedBy
	return i
}

// shortage returns the first resource that is too small for a replay of w, or "".
func shortage(w workload.Workload, limits Limits) measure.Resource {
	const otherSteps = 3 // the run needs space for the other steps too
	switch {
	case workload.Sum(w, replayCPUs) > cpuBudget*cmp.Or(limits.CPUs, assumedCPUs):
		return measure.ResourceCPUs
	case limits.Memory > 0 && workload.Sum(w, replayMemory) > limits.Memory*3/4:
		return measure.ResourceMemory
	case limits.Volume > 0 && replayFootprint(w, max(limits.Time, workload.ColdAge)).Bytes > limits.Volume/otherSteps:
		return measure.ResourceSpace
	case workload.Sum(w, assets) > maxAssets:
		return measure.ResourceSetupTime
	}
	return ""
}

// Fit implements Fitter. It lowers Fraction until the replay is within limits. It returns a caveat only
// if there are too many keys, because reports state the fraction with the demand.
func (p *Replay) Fit(limits Limits) string {
	const step, minFraction = 0.9, 1e-5
	p.Duration = limits.Time
	for p.share() > minFraction {
		short := shortage(p.running(), limits)
		if short == "" {
			break
		}
		p.Fraction, p.LimitedBy = measure.RoundSignificant(step*p.share(), 2), short
	}
	busiest := largestGroup(p.Workload, func(g workload.StreamGroup) float64 { return g.Rate })
	if streams := math.Floor(p.Fraction * float64(busiest.Count)); streams >= 1 { // each keeps its full rate
		p.Fraction = streams / float64(busiest.Count)
	}
	keys := func(w workload.Workload) int64 { return int64(workload.Sum(w, workload.StreamGroup.EffectiveKeys)) }
	if running := keys(p.running()); running < keys(p.scaled()) {
		return fmt.Sprintf("ran with %s of the %s keys, to limit the setup time",
			measure.Comma(running), measure.Comma(keys(p.Workload)))
	}
	return ""
}

// largestGroup returns the first of the groups of w that have the most of a quantity.
func largestGroup[T cmp.Ordered](w workload.Workload, of func(workload.StreamGroup) T) workload.StreamGroup {
	return slices.MaxFunc(w.Streams, func(a, b workload.StreamGroup) int { return cmp.Compare(of(a), of(b)) })
}
