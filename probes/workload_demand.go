package probes

import (
	"context"
	"time"

	"storebench/internal/nats/natsfs"
	"storebench/internal/sys/linux"
	"storebench/results/measure"
)

// The fsyncs and O_SYNC writes of nats-server's operations, as counted with strace.
const (
	atomicWriteFsyncs = 2 // a snapshot, or with sync always a consumer's state: the file and its directory
	eraseFsyncs       = 1
	stagedBatchFsyncs = 5 // an atomic batch with one replica creates and syncs a store
)

const (
	// smallWriteBytes is what a small write costs on a device: one block of the file system.
	smallWriteBytes = 4096
	// requestBytes is the largest write that cloud volumes count as one operation.
	requestBytes = 256 << 10

	// idleTime is for how long the device is observed before the load.
	idleTime = time.Second
	// The device's counters are attributed to the workload if, in that time, other writes were below
	// foreignShare of the workload's, or below the two minimums, which allow for the canary and a
	// journal commit.
	foreignShare                    = 0.1
	minForeignIOPS, minForeignBytes = 10, 256 << 10
)

// ioCounts are cumulative counts of a round, or the difference of two.
type ioCounts struct {
	seconds float64
	// Counted by the device.
	deviceWrites, deviceBytes float64
	// Counted by this process.
	messages, smallWrites, fsyncs, bytes, bufferedBytes float64
	// stateWrites are the smallWrites that save a consumer's state without an fsync.
	stateWrites float64
}

// demandMeter measures the I/O of a workloadRound.
type demandMeter struct {
	round         *workloadRound
	device        *measure.ContextSampler
	idle          *measure.Device // during idleTime; nil if there is no device
	writtenBefore int64           // by the process's system calls, before the load
	interval      time.Duration
	samples       []ioCounts // one per interval, and one at each end of the round
}

// startDemandMeter observes the idle device, and returns when the load may start.
func startDemandMeter(ctx context.Context, w *workloadRound, device string) (*demandMeter, error) {
	const samplesPerRound = 40
	m := &demandMeter{round: w, device: measure.StartContext(device), interval: max(w.duration/samplesPerRound, sampleInterval), samples: []ioCounts{{}}}
	idleFor := min(idleTime, w.duration/4)
	err := sleep(ctx, idleFor)
	idle, _ := m.device.Lap()
	if d := idle.Device; d != nil {
		m.idle = &measure.Device{Writes: uint64(float64(d.Writes) / idleFor.Seconds()), WrittenBytes: uint64(float64(d.WrittenBytes) / idleFor.Seconds())}
	}
	m.writtenBefore = linux.Host.WrittenBytes()
	return m, err
}

// sampleIfDue takes a sample once per interval.
func (m *demandMeter) sampleIfDue(now time.Time) {
	if now.Sub(m.round.start) >= time.Duration(len(m.samples))*m.interval {
		m.sample(now)
	}
}

// sample appends the counts since the start of the load.
func (m *demandMeter) sample(now time.Time) {
	r, last := m.round.replay, m.samples[len(m.samples)-1]
	c := ioCounts{seconds: now.Sub(r.start).Seconds(), messages: float64(r.stored()), deviceWrites: last.deviceWrites, deviceBytes: last.deviceBytes}
	if lap, _ := m.device.Lap(); lap.Device != nil {
		c.deviceWrites += float64(lap.Device.Writes)
		c.deviceBytes += float64(lap.Device.WrittenBytes)
	}

	var appends, logBytes, snapshots float64
	for _, g := range r.groups() {
		stats := g.Stats()
		appends, logBytes, snapshots = appends+float64(stats.Appends), logBytes+float64(stats.Bytes), snapshots+float64(stats.Snapshots)
	}
	stateWrites, streamBytes := float64(r.stateWrites.Load()), float64(r.storedBytes.Load())
	c.fsyncs = float64(r.fsyncs.Load()+m.round.syncFsyncs.Load()) + snapshots*atomicWriteFsyncs
	switch {
	case !r.params.syncAlways():
		c.smallWrites, c.stateWrites, c.bufferedBytes = stateWrites, stateWrites, streamBytes+logBytes
	case r.params.syncsEachMessage():
		c.fsyncs += appends + stateWrites*atomicWriteFsyncs
	default:
		c.fsyncs += appends + stateWrites*atomicWriteFsyncs
		c.bufferedBytes = streamBytes
	}
	c.smallWrites += c.fsyncs
	// The kernel's count includes the blocks that are rewritten, but it is known only on Linux.
	c.bytes = max(streamBytes+logBytes, float64(linux.Host.WrittenBytes()-m.writtenBefore))
	m.samples = append(m.samples, c)
}

// meanRate returns the mean of a count per second.
func (m *demandMeter) meanRate(count func(ioCounts) float64) float64 {
	total := m.samples[len(m.samples)-1]
	return count(total) / total.seconds
}

// steadyRate is meanRate for a count of operations. If the round had to bring the periodic sync
// forward, the operations that this added are spread over the real sync interval.
func (m *demandMeter) steadyRate(count func(ioCounts) float64) float64 {
	w, total := m.round, m.samples[len(m.samples)-1]
	var steady ioCounts
	for _, s := range m.samples {
		if s.seconds <= w.syncsBegin().Seconds()+sampleInterval.Seconds() {
			steady = s
		}
	}
	if !w.syncsOnce() || steady.seconds == 0 {
		return m.meanRate(count)
	}
	rate := count(steady) / steady.seconds
	added := max(0, count(total)-rate*total.seconds)
	return rate + added/w.params.SyncInterval.Seconds()
}

// deviceCountsOnlyUs reports whether the device's counters can be attributed to the workload.
func (m *demandMeter) deviceCountsOnlyUs(iops, throughput float64) bool {
	if m.idle == nil || iops == 0 {
		return false
	}
	fewWrites := float64(m.idle.Writes) <= max(minForeignIOPS, foreignShare*iops)
	fewBytes := float64(m.idle.WrittenBytes) <= max(minForeignBytes, foreignShare*throughput)
	return fewWrites && fewBytes
}

// measurements returns the demand of the whole workload. It is scaled up if only a fraction ran, and
// if the volume did not keep up.
func (m *demandMeter) measurements(elapsed time.Duration, stats measure.Context) []measure.Measurement {
	w := m.round
	stored := m.samples[len(m.samples)-1].messages
	if stored == 0 {
		return nil
	}
	shortfall := 1.0
	if backlog := w.finalBacklog(); backlog > sampleInterval.Seconds() {
		shortfall = max(1, w.params.Rate*elapsed.Seconds()/stored)
	}
	scale := shortfall / w.params.Fraction

	// More messages do not make a consumer write its state more often than once per interval.
	maxStateRate := float64(w.params.durableConsumers()) / natsfs.StateWriteInterval.Seconds()
	ownWrites := func(c ioCounts) float64 {
		excess := max(0, c.stateWrites-maxStateRate*c.seconds/shortfall)
		return c.smallWrites - excess + c.bytes/requestBytes
	}
	ownBytes := func(c ioCounts) float64 { return c.bytes + c.smallWrites*smallWriteBytes }
	source := measure.SourceDevice
	writes := func(c ioCounts) float64 { return c.deviceWrites }
	bytes := func(c ioCounts) float64 { return c.deviceBytes }
	if !m.deviceCountsOnlyUs(m.meanRate(writes), m.meanRate(bytes)) {
		source, writes, bytes = measure.SourceProcess, ownWrites, ownBytes
	}
	metric := func(name string, unit measure.Unit, value float64) measure.Measurement {
		return valueMetric(name, unit, w.start, elapsed, stats, scale*value)
	}
	iops := metric(measure.DemandIOPS, measure.PerSecond, max(m.steadyRate(writes), m.meanRate(bytes)/requestBytes))
	iops.Labels, iops.Rounds[0].Series = map[string]string{measure.SourceLabel: source}, m.series(writes)
	written := metric(measure.DemandWritten, measure.BytesPerSecond, m.meanRate(bytes))
	written.Rounds[0].Series = m.series(bytes)
	return []measure.Measurement{
		iops, written,
		metric(measure.DemandRequestedIOPS, measure.PerSecond, m.steadyRate(ownWrites)),
		metric(measure.DemandBuffered, measure.BytesPerSecond, m.meanRate(func(c ioCounts) float64 { return c.bufferedBytes })),
		metric(measure.DemandFsyncs, measure.PerSecond, m.steadyRate(func(c ioCounts) float64 { return c.fsyncs })),
	}
}

// series returns a count per second in each interval, for the part of the workload that ran.
func (m *demandMeter) series(count func(ioCounts) float64) *measure.Series {
	series := &measure.Series{Interval: m.interval.Seconds(), Values: []float64{}}
	for i, s := range m.samples[1:] {
		if span := s.seconds - m.samples[i].seconds; span >= series.Interval/2 { // the last one may be short
			series.Values = append(series.Values, (count(s)-count(m.samples[i]))/span)
		}
	}
	return series
}
