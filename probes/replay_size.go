package probes

// This file estimates what a replay costs the machine, and scales it down to what is available. No
// estimate here enters the demand.

import (
	"cmp"
	"fmt"
	"math"
	"strconv"
	"time"

	"storebench/internal/nats/natsfs"
	"storebench/results/measure"
)

const (
	// retainedTime is for how long a stream keeps messages, at most. It exceeds the 30 s after which
	// the kernel writes them back.
	retainedTime = 45 * time.Second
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
	cpuPerDelivery   = 5e-6
	cpuPerStateWrite = 300e-6
	cpuPerAsset      = 200e-6 // per second
)

// running returns the part of the workload that runs.
func (p replayParams) running() workloadParams {
	part := p.scaled(p.Fraction)
	history := cmp.Or(p.PerSubject, 1)
	part.Keys = min(part.Keys, max(1, min(maxKeyValues, maxKeyBytes/int(part.recordSize()))/history))
	return part
}

// recordSize returns an upper bound on the bytes of a message in a block.
func (p workloadParams) recordSize() int64 { return int64(p.MessageSize) + recordOverhead }

// byteRate returns the bytes per second that the streams store.
func (p workloadParams) byteRate() float64 { return p.Rate * float64(p.recordSize()) }

// keyBytes returns the size of the values with which the KV buckets are filled.
func (p workloadParams) keyBytes() int64 {
	return int64(p.Keys) * int64(cmp.Or(p.PerSubject, 1)) * p.recordSize()
}

// durableConsumers returns the number of consumers with state on disk.
func (p workloadParams) durableConsumers() int {
	if p.ConsumerStorage == "memory" {
		return 0
	}
	return p.Consumers
}

// assets returns the number of streams and consumers that have files.
func (p workloadParams) assets() int { return p.Streams + p.durableConsumers() }

// streamBytes returns the size limit of one stream.
func (p workloadParams) streamBytes() int64 {
	all := int64(p.byteRate()*retainedTime.Seconds()) + 2*p.keyBytes()
	bytes := all/int64(p.Streams) + 2*int64(max(1, p.AtomicBatch))*p.recordSize()
	if p.MaxBytes > 0 {
		return min(bytes, int64(p.MaxBytes))
	}
	return bytes
}

// replayFootprint returns the space for the streams, their Raft logs, the blocks that wait to be
// compacted or removed, and the small files.
func (p workloadParams) replayFootprint() Footprint {
	const filesPerAsset, bytesPerFile, slack = 24, 4096, 16 << 20
	perStream := p.streamBytes() + p.streamBytes()/4 + min(2*p.streamBytes(), slack)
	if p.replicated() {
		perStream += min(2*int64(p.byteRate()*retainedTime.Seconds())/int64(p.Streams), slack)
	}
	files := int64(p.assets())*filesPerAsset + 2*int64(p.Streams)*perStream/(1<<20) + 64
	return Footprint{Bytes: int64(p.Streams)*perStream + files*bytesPerFile, Files: files}
}

// replayMemory returns the bytes for the block caches, the subject indexes and the Raft groups.
func (p workloadParams) replayMemory() int64 {
	const perAsset, perWatcher, perKey = 256 << 10, 16 << 10, 800
	caches := int64(p.byteRate()*retainedTime.Seconds()) + p.keyBytes()
	return caches + int64(p.assets())*perAsset + int64(p.Consumers)*(perWatcher+int64(p.MessageSize)) + int64(p.Keys)*perKey
}

// replayCPUs returns the number of CPUs that a replay keeps busy.
func (p workloadParams) replayCPUs() float64 {
	messages := p.Rate*cpuPerMessage + p.byteRate()*cpuPerByte
	consumers := p.deliveryRate()*cpuPerDelivery + p.stateWriteRate()*cpuPerStateWrite
	return messages + consumers + float64(p.assets())*cpuPerAsset
}

// deliveryRate returns the messages per second that all consumers receive.
func (p workloadParams) deliveryRate() float64 {
	return p.Rate * min(cmp.Or(p.Fanout, 1), math.Ceil(float64(p.Consumers)/float64(p.Streams)))
}

// stateWriteRate returns an upper bound on the consumers' state writes per second.
func (p workloadParams) stateWriteRate() float64 {
	return min(2*p.deliveryRate(), float64(p.durableConsumers())/natsfs.StateWriteInterval.Seconds())
}

// setupTimeout returns the time allowed to create the streams and consumers.
func (p workloadParams) setupTimeout() time.Duration {
	const base, perAsset = 30 * time.Second, 20 * time.Millisecond
	return base + time.Duration(p.assets())*perAsset + prefillTime(p.keyBytes())
}

// closeTimeout returns the time allowed to stop them, which includes the writes still in flight.
func (p workloadParams) closeTimeout() time.Duration {
	return grace + time.Duration(p.assets())*groupSetupTime
}

// replayInfo adds what a replay needs to i.
func (p replayParams) replayInfo(i Info) Info {
	part := p.running()
	footprint := part.replayFootprint()
	i.Footprint = Footprint{Bytes: i.Footprint.Bytes + footprint.Bytes, Files: i.Footprint.Files + footprint.Files}
	i.Memory += part.replayMemory()
	i.ParallelIO += part.assets()
	i.Overhead += part.setupTimeout() + part.closeTimeout()
	i.InvalidReason = p.invalidReason()
	i.NeedsCanary = true
	return i
}

// shortage returns the value of LimitedBy for the first resource that is too small for p, or "".
func (p workloadParams) shortage(limits Limits) string {
	const otherSteps = 3 // the run needs space for the other steps too
	switch {
	case p.replayCPUs() > cpuBudget*cmp.Or(limits.CPUs, assumedCPUs):
		return "CPUs"
	case limits.Memory > 0 && p.replayMemory() > limits.Memory*3/4:
		return "memory"
	case limits.Volume > 0 && p.replayFootprint().Bytes > limits.Volume/otherSteps:
		return "space"
	case p.assets() > maxAssets:
		return "setup-time"
	}
	return ""
}

// fit lowers Fraction until the replay is within limits. It returns a note only if there are too many
// keys, because reports state the fraction with the demand.
func (p *replayParams) fit(limits Limits) string {
	const step, minFraction = 0.9, 1e-5
	for p.Fraction > minFraction {
		short := p.running().shortage(limits)
		if short == "" {
			break
		}
		p.LimitedBy = short
		p.Fraction, _ = strconv.ParseFloat(strconv.FormatFloat(step*p.Fraction, 'g', 2, 64), 64) // cannot fail
	}
	if streams := math.Floor(p.Fraction * float64(p.Streams)); streams >= 1 { // each keeps its full rate
		p.Fraction = streams / float64(p.Streams)
	}
	if keys := p.running().Keys; keys < p.scaled(p.Fraction).Keys {
		return fmt.Sprintf("ran with %s of the %s keys, to limit the setup time", measure.Comma(int64(keys)), measure.Comma(int64(p.Keys)))
	}
	return ""
}
