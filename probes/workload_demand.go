package probes

import (
	"context"
	"time"

	"storebench/internal/nats/natsfs"
	"storebench/internal/sys/linux"
	"storebench/profiles/workload"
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
	device        *measure.Sampler
	idle          *measure.Device // during idleTime; nil if there is no device
	writtenBefore int64           // by the process's system calls, before the load
	interval      time.Duration
	samples       []ioCounts // one per interval, and one at each end of the round
}

// startDemandMeter observes the idle device, and returns when the load may start.
func startDemandMeter(ctx context.Context, w *workloadRound, device string) (*demandMeter, error) {
	const samplesPerRound = 40
	m := &demandMeter{
		round: w, device: measure.StartSampler(device), samples: []ioCounts{{}},
		interval: max(w.duration/samplesPerRound, sampleInterval),
	}
	idleFor := min(idleTime, w.duration/4)
	err := sleep(ctx, idleFor)
	idle, _ := m.device.Lap()
	if d := idle.Device; d != nil {
		perSecond := func(n uint64) uint64 { return uint64(float64(n) / idleFor.Seconds()) }
		m.idle = &measure.Device{Writes: perSecond(d.Writes), WrittenBytes: perSecond(d.WrittenBytes)}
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
	c := ioCounts{
		seconds: now.Sub(r.start).Seconds(), fsyncs: float64(m.round.syncFsyncs.Load()),
		deviceWrites: last.deviceWrites, deviceBytes: last.deviceBytes,
	}
	if lap, _ := m.device.Lap(); lap.Device != nil {
		c.deviceWrites += float64(lap.Device.Writes)
		c.deviceBytes += float64(lap.Device.WrittenBytes)
	}
	for _, g := range r.groups {
		c.add(r.workload.Server, g)
	}
	c.smallWrites = c.stateWrites + c.fsyncs
	// The kernel's count includes the blocks that are rewritten, but it is known only on Linux.
	c.bytes = max(c.bytes, float64(linux.Host.WrittenBytes()-m.writtenBefore))
	m.samples = append(m.samples, c)
}

// add adds what the stores of a group have been asked for.
func (c *ioCounts) add(server workload.Server, g *replayGroup) {
	var appends, logBytes float64
	for _, raft := range raftGroups(g.streams) {
		stats := raft.Stats()
		appends, logBytes = appends+float64(stats.Appends), logBytes+float64(stats.Bytes)
		c.fsyncs += float64(stats.Snapshots) * atomicWriteFsyncs
	}
	for _, s := range g.streams {
		c.messages += float64(s.stored.Load())
	}
	stateWrites, streamBytes := float64(g.stateWrites.Load()), float64(g.storedBytes.Load())
	c.fsyncs += float64(g.fsyncs.Load())
	c.bytes += streamBytes + logBytes
	if !server.WaitsForFsync(g.StreamGroup) {
		c.stateWrites += stateWrites
		c.bufferedBytes += streamBytes + logBytes
		return
	}
	c.fsyncs += appends + stateWrites*atomicWriteFsyncs
	if server.GroupCommit(g.StreamGroup) {
		c.bufferedBytes += streamBytes
	}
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
	return rate + added/w.syncPeriod().Seconds()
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
func (m *demandMeter) measurements() []measure.Measurement {
	w, total := m.round, m.samples[len(m.samples)-1]
	if total.messages == 0 {
		return nil
	}
	shortfall := 1.0
	for _, backlog := range w.backlogs {
		if backlog.final() > sampleInterval.Seconds() {
			shortfall = max(1, w.workload.Rate()*total.seconds/total.messages)
		}
	}
	scale := shortfall / w.share

	// More messages do not make a consumer write its state more often than once per interval.
	consumers := workload.Sum(w.workload, workload.StreamGroup.DurableConsumers)
	maxStateRate := float64(consumers) / natsfs.StateWriteInterval.Seconds()
	ownWrites := func(c ioCounts) float64 {
		excess := max(0, c.stateWrites-maxStateRate*c.seconds/shortfall)
		return c.smallWrites - excess + c.bytes/requestBytes
	}
	ownBytes := func(c ioCounts) float64 { return c.bytes + c.smallWrites*smallWriteBytes }
	writes := func(c ioCounts) float64 { return c.deviceWrites }
	bytes := func(c ioCounts) float64 { return c.deviceBytes }
	demand := func(metric measure.Metric, rate float64, over func(ioCounts) float64) measure.Measurement {
		measured := measure.Value(metric, scale*rate)
		if over != nil {
			measured.Series = m.series(over)
		}
		return measured
	}

	all := []measure.Measurement{
		demand(measure.DemandProcessIOPS, m.steadyRate(ownWrites), ownWrites),
		demand(measure.DemandBuffered, m.meanRate(func(c ioCounts) float64 { return c.bufferedBytes }), nil),
		demand(measure.DemandFsyncs, m.steadyRate(func(c ioCounts) float64 { return c.fsyncs }), nil),
	}
	if !m.deviceCountsOnlyUs(m.meanRate(writes), m.meanRate(bytes)) {
		return append(all, demand(measure.DemandThroughput, m.meanRate(ownBytes), ownBytes))
	}
	return append(all, demand(measure.DemandThroughput, m.meanRate(bytes), bytes),
		demand(measure.DemandDeviceIOPS, max(m.steadyRate(writes), m.meanRate(bytes)/requestBytes), writes))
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
