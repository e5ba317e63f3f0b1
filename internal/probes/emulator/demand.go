package emulator

import (
	"time"

	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results/measure"
	"storebench/internal/sys/linux"
	"storebench/internal/sys/sampling"
)

// The file system's journal, for which the kernel charges no process. There is at most one commit per fsync,
// besides the periodic commits.
const (
	maxCommitBytes   = 2 * workload.CommitBytes // the most that was observed
	commitsPerSecond = 1                        // periodic
)

// foreignWriteFactor is the multiple of the workload's own writes beyond which the device must have another user.
const foreignWriteFactor = 1.25

// ioCounts are the counts of a round from the start of its load until a point in time.
type ioCounts struct {
	seconds float64
	// timedFsyncs are the writes of the FsyncTimer. They are no demand, so the other counts exclude them.
	timedFsyncs float64

	// Counted by the device, for all programs.
	deviceWrites      float64
	deviceBytes       float64 // written
	deviceBusySeconds float64

	// Counted by the kernel, for this process.
	dirtiedBytes float64 // without those that were deleted before their writeback
	readBytes    float64

	// Counted by the emulator.
	messages        float64
	stateWrites     float64 // of consumers' states, without an fsync
	fsyncs          float64
	streamBytes     float64 // appended to streams
	logBytes        float64 // appended to Raft logs
	randomReadBytes float64 // of the cold blocks that gets and puts loaded
}

// demandMeter measures the demand of a workloadRound: the IOPS and throughput that its load needs. It caps
// each value at what this process can have caused, so that the I/O of other programs is not counted.
type demandMeter struct {
	round         *workloadRound
	device        *sampling.Sampler
	processBefore linux.StorageIO // the kernel's counters before the load
	interval      time.Duration
	samples       []ioCounts // one per interval, and one at each end of the round
}

// startDemandMeter starts counting the I/O of a round. It must be called just before the load starts.
func startDemandMeter(round *workloadRound, device string) *demandMeter {
	const samplesPerRound = 40
	return &demandMeter{
		round:         round,
		device:        sampling.StartSampler(device),
		processBefore: linux.Host.StorageIO(),
		interval:      max(round.duration/samplesPerRound, sampleInterval),
		samples:       []ioCounts{{}},
	}
}

// lastSample returns the most recent counts.
func (m *demandMeter) lastSample() ioCounts { return m.samples[len(m.samples)-1] }

// sampleIfDue takes a sample once per interval.
func (m *demandMeter) sampleIfDue(now time.Time) {
	nextDue := time.Duration(len(m.samples)) * m.interval
	if now.Sub(m.round.start) >= nextDue {
		m.sample(now)
	}
}

// sample appends the counts since the start of the load.
func (m *demandMeter) sample(now time.Time) {
	previous := m.lastSample()
	process := linux.Host.StorageIO()
	timedFsyncs := float64(m.round.fsyncs.writes.Load())
	dirtied := float64(process.Dirtied-m.processBefore.Dirtied) - timedFsyncs*timedFsyncBytes
	canceled := float64(process.Canceled - m.processBefore.Canceled)
	counts := ioCounts{
		seconds:           now.Sub(m.round.start).Seconds(),
		deviceWrites:      previous.deviceWrites,
		deviceBytes:       previous.deviceBytes,
		deviceBusySeconds: previous.deviceBusySeconds,
		dirtiedBytes:      dirtied - canceled,
		timedFsyncs:       timedFsyncs,
		readBytes:         float64(process.Read - m.processBefore.Read),
		fsyncs:            float64(m.round.syncFsyncs.Load()),
	}
	if lap, _ := m.device.Lap(); lap.Device != nil {
		counts.deviceBusySeconds += lap.Device.Busy * (counts.seconds - previous.seconds)
		newFsyncs := counts.timedFsyncs - previous.timedFsyncs
		counts.deviceWrites += float64(lap.Device.Writes) - newFsyncs*m.round.fsyncs.deviceWrites
		counts.deviceBytes += float64(lap.Device.WrittenBytes) - newFsyncs*m.round.fsyncs.deviceBytes
	}
	for _, g := range m.round.groups {
		counts.addGroup(m.round.workload.Server, g)
	}
	// On some file systems, such as FUSE, the kernel misses the writes. The emulator's counts replace them.
	kernelMissesWrites := dirtied < counts.streamBytes/2
	if kernelMissesWrites {
		w := m.round.workload
		smallWrites := counts.stateWrites + counts.fsyncs
		rewritten := workload.Sum(w, w.Server.RewriteThroughput) * counts.seconds
		counts.dirtiedBytes = counts.streamBytes + counts.logBytes + rewritten + smallWrites*workload.SmallWriteBytes
	}
	m.samples = append(m.samples, counts)
}

// addGroup adds the I/O that the stores and Raft logs of g have been asked for so far.
func (c *ioCounts) addGroup(server workload.Server, g *emulatedGroup) {
	var logAppends float64
	for _, raft := range raftGroups(g.streams) {
		stats := raft.Stats()
		logAppends += float64(stats.Appends)
		c.logBytes += float64(stats.Bytes)
		c.fsyncs += float64(stats.Snapshots) * g.costs.Snapshot.Total()
	}
	for _, s := range g.streams {
		c.messages += float64(s.stored.Load())
	}
	c.fsyncs += float64(g.fsyncs.Load())
	c.randomReadBytes += float64(g.random.getBytes.Load() + g.random.putBytes.Load())
	c.streamBytes += float64(g.storedBytes.Load())
	stateWrites := float64(g.stateWrites.Load())
	if server.WaitsForFsync(g.StreamGroup) {
		c.fsyncs += logAppends*g.costs.LogAppend.Total() + stateWrites*g.costs.StateWrite.Total()
	} else {
		c.stateWrites += stateWrites
	}
}

// measurements returns the demand of the whole workload, or nil if no message was stored. The demand is
// scaled up if only a fraction of the workload ran, and if the volume did not keep up.
func (m *demandMeter) measurements() []measure.Measurement {
	total := m.lastSample()
	if total.messages == 0 {
		return nil
	}
	shortfall := m.shortfall(total)
	// demand turns a count of the round into the rate of the whole workload.
	demand := func(metric metrics.Metric, count float64) measure.Measurement {
		rate := m.atFullRate(metric, count/total.seconds, shortfall)
		return measure.Value(metric, rate/m.round.fraction)
	}
	own := m.estimateWrites(total, shortfall)
	randomReads := m.randomReadThroughput()

	reads := demand(metrics.DemandReadThroughput, m.sequentialReadBytes(total))
	*reads.Value += randomReads
	reads.Series = m.series(func(c ioCounts) float64 { return c.readBytes })
	measured := []measure.Measurement{
		demand(metrics.DemandProcessIOPS, own.maxWrites),
		reads,
		demand(metrics.DemandFsyncs, total.fsyncs),
	}
	if len(m.round.groupsWithRandomReads()) > 0 {
		measured = append(measured, measure.Value(metrics.DemandRandomReads, randomReads))
	}

	if !m.deviceCountsOnlyUs(total, own) {
		throughput := demand(metrics.DemandWriteThroughput, own.typicalBytes)
		throughput.Series = m.series(func(c ioCounts) float64 { return c.dirtiedBytes })
		return append(measured, throughput)
	}
	// Within the estimated range, the device shows how many fsyncs shared a commit, and how many writes the
	// file system saved.
	throughput := demand(metrics.DemandWriteThroughput, own.clampBytes(total.deviceBytes-m.writtenEarly(total)))
	throughput.Series = m.series(func(c ioCounts) float64 { return c.deviceBytes })
	iops := demand(metrics.DemandDeviceIOPS, own.clampWrites(total.deviceWrites))
	iops.Series = m.series(func(c ioCounts) float64 { return c.deviceWrites })
	return append(measured, throughput, iops)
}

// shortfall returns the factor by which the streams fell short of their message rate. It is 1 unless a group
// ended the round with a lasting backlog.
func (m *demandMeter) shortfall(total ioCounts) float64 {
	for _, backlog := range m.round.backlogs {
		fellBehind := backlog.final() > sampleInterval.Seconds()
		if fellBehind {
			scheduled := m.round.workload.Rate() * total.seconds
			return max(1, scheduled/total.messages)
		}
	}
	return 1
}

// atFullRate returns what a measured rate would have been if the streams had kept up: the rate times
// shortfall.
//
// Random reads can almost stop one stream while its Raft log and the other streams go on, and shortfall would
// multiply their I/O too. With random reads, the rate is therefore not scaled beyond the demand formula.
func (m *demandMeter) atFullRate(metric metrics.Metric, rate, shortfall float64) float64 {
	w := m.round.workload
	scaled := rate * shortfall
	if !w.HasRandomReads() {
		return scaled
	}
	formula := w.Demand()
	limits := map[metrics.Metric]float64{
		metrics.DemandProcessIOPS:     formula.WriteIOPS,
		metrics.DemandDeviceIOPS:      formula.WriteIOPS,
		metrics.DemandWriteThroughput: formula.WriteThroughput,
		metrics.DemandReadThroughput:  formula.ReadThroughput - formula.RandomReads,
		metrics.DemandFsyncs:          formula.Fsyncs,
	}
	limited := min(scaled, limits[metric])
	return max(rate, limited)
}

// writeEstimate is the range of the device writes that this process can have caused in a round.
type writeEstimate struct {
	minWrites    float64 // for the file data alone, in requests of workload.RequestSize
	maxWrites    float64 // plus every state write, fsync and journal commit
	minBytes     float64 // the file data alone
	typicalBytes float64 // plus journal commits of the typical size
	maxBytes     float64 // plus journal commits of the largest size
}

// clampWrites returns the number of writes in the range of w that is closest to writes.
func (w writeEstimate) clampWrites(writes float64) float64 {
	writes = max(writes, w.minWrites)
	return min(writes, w.maxWrites)
}

// clampBytes returns the number of bytes in the range of w that is closest to bytes.
func (w writeEstimate) clampBytes(bytes float64) float64 {
	bytes = max(bytes, w.minBytes)
	return min(bytes, w.maxBytes)
}

// estimateWrites estimates the round's device writes from the counts of the kernel and the emulator alone.
func (m *demandMeter) estimateWrites(total ioCounts, shortfall float64) writeEstimate {
	// More messages do not make a consumer write its state more often than once per interval. The limit is
	// divided by shortfall because atFullRate multiplies by it.
	consumers := float64(workload.Sum(m.round.workload, workload.StreamGroup.DurableConsumers))
	maxStateWriteRate := consumers * workload.MaxStateWriteRate
	stateWrites := min(total.stateWrites, maxStateWriteRate*total.seconds/shortfall)

	dataBytes := max(m.dataBytes(total), m.rewritingBytes(total, shortfall))
	dataWrites := dataBytes / workload.RequestSize
	commits := total.fsyncs + commitsPerSecond*total.seconds
	return writeEstimate{
		minWrites:    dataWrites,
		maxWrites:    stateWrites + total.fsyncs + commits*workload.CommitWrites + dataWrites,
		minBytes:     dataBytes,
		typicalBytes: dataBytes + commits*workload.CommitBytes,
		maxBytes:     dataBytes + commits*maxCommitBytes,
	}
}

// dataBytes estimates the bytes of file data that reach the volume. It starts from the bytes that the process
// dirtied, and subtracts the Raft entries that a snapshot will delete before the kernel writes them back.
func (m *demandMeter) dataBytes(total ioCounts) float64 {
	bytes := total.dirtiedBytes
	for _, s := range m.round.streams {
		if !s.log.replicated() || m.round.workload.Server.LogReachesDisk(s.Group) {
			continue
		}
		// dirtiedBytes already excludes the entries that were deleted during the round. The log started empty,
		// so the entries that it still holds are all included.
		stats := s.log.raft.Stats()
		stillInLog := stats.Bytes - stats.Compacted
		bytes -= float64(stillInLog)
	}
	// Whatever was subtracted, the state writes and fsyncs reach the volume. The estimate therefore has a
	// floor, which assumes half a file system block for each of them.
	smallWrites := total.stateWrites + total.fsyncs
	minBytes := smallWrites * workload.SmallWriteBytes / 2
	return max(bytes, minBytes)
}

// rewritingBytes returns the bytes of file data that the groups which rewrite blocks need in the long run, for the
// messages of the round. It comes from the cost model, because a round may end before a block is due to be
// compacted or compressed.
func (m *demandMeter) rewritingBytes(total ioCounts, shortfall float64) float64 {
	server := m.round.workload.Server
	var bytes float64
	for i, whole := range m.round.config.Workload.Streams {
		if server.RewriteThroughput(whole) == 0 {
			continue
		}
		var counts ioCounts
		counts.addGroup(server, m.round.groups[i])
		bytes += server.BlockThroughput(whole) * m.round.fraction * total.seconds / shortfall
		bytes += counts.stateWrites * workload.SmallWriteBytes
		if server.LogReachesDisk(whole) {
			bytes += counts.logBytes
		}
	}
	return bytes
}

// deviceCountsOnlyUs reports whether the device has statistics, and wrote little more than this process can
// have caused. That includes the prefilled messages that were still dirty at the start.
func (m *demandMeter) deviceCountsOnlyUs(total ioCounts, own writeEstimate) bool {
	dirtyBytes := m.prefilledDirtyBytes()
	writeLimit := foreignWriteFactor * (own.maxWrites + dirtyBytes/workload.RequestSize)
	byteLimit := foreignWriteFactor * (own.maxBytes + dirtyBytes)
	hasDeviceStats := total.deviceWrites > 0
	return hasDeviceStats && total.deviceWrites <= writeLimit && total.deviceBytes <= byteLimit
}

// prefilledDirtyBytes returns the bytes of the prefilled messages that were not written back at the start.
func (m *demandMeter) prefilledDirtyBytes() (bytes float64) {
	for _, s := range m.round.streams {
		bytes += float64(s.steady.Dirty * s.RecordSize())
	}
	return bytes
}

// writtenEarly returns the bytes that the round's burst of writeback has written, but which a steady load would still
// have in the page cache at the end of the round.
func (m *demandMeter) writtenEarly(total ioCounts) float64 {
	sinceBurst := total.seconds - m.round.burstDelay().Seconds()
	if m.round.config.BesideLiveData || sinceBurst < 0 {
		return 0
	}
	dirtyAge := min(workload.WritebackAge, m.round.workload.Server.SyncInterval.Period())
	return m.prefilledDirtyBytes() * max(0, 1-sinceBurst/dirtyAge.Seconds())
}

// sequentialReadBytes returns the bytes that retention and consumers read from the volume. They load whole
// blocks, and a round has few such loads, so the unused rest of a loaded block does not count.
func (m *demandMeter) sequentialReadBytes(total ioCounts) float64 {
	var passed, readAhead int64
	for _, s := range m.round.streams {
		streamPassed, streamReadAhead := s.coldBytes()
		passed += streamPassed
		readAhead += streamReadAhead
	}
	countedByKernel := total.readBytes - total.randomReadBytes - float64(readAhead)
	return max(float64(passed), countedByKernel)
}

// coldBytes returns the bytes of cold blocks that the stream's readers have moved through, and the most that
// they can have read ahead, which is one block each. The readers are retention, which loads the messages that
// it deletes, and each consumer group that reads old messages.
func (s *emulatedStream) coldBytes() (passed, readAhead int64) {
	if !s.steady.Cold {
		return 0, 0
	}
	var messages, readers int64
	if atLimit(s.steady) {
		// Each new message deletes an old one, unless it is erased itself.
		stored := s.stored.Load()
		erased := int64(float64(stored) * s.Group.EraseRate / s.Group.Rate)
		messages += stored - erased
		readers++
	}
	furthest := map[int]int64{} // by consumer group, whose members share the blocks
	for _, c := range s.consumers {
		if c.readsOldMessages() {
			furthest[c.Audience] = max(furthest[c.Audience], c.passed.Load())
		}
	}
	for _, sequences := range furthest {
		messages += sequences
		readers++
	}
	return messages * s.RecordSize(), readers * s.blockSize
}

// randomReadThroughput returns the bytes per second that the gets and puts of the whole workload read.
func (m *demandMeter) randomReadThroughput() float64 {
	var throughput float64
	for _, g := range m.round.groups {
		throughput += g.randomReadDemand() / m.round.fraction
	}
	return throughput
}

// randomReadDemand returns the bytes per second that the gets and puts of g read at their full rates. It
// multiplies the measured bytes per operation by the workload's rate, so it holds even if the volume did not
// keep up.
func (g *emulatedGroup) randomReadDemand() float64 {
	var answered, stored int64
	for _, s := range g.streams {
		answered += s.answered.Load()
		stored += s.stored.Load()
	}
	bytesPerOperation := func(bytes, operations int64) float64 {
		mean := float64(bytes) / float64(max(1, operations))
		// An unfinished operation is in bytes but not in operations, so the mean can exceed a block.
		return min(mean, float64(g.random.blocks.blockBytes))
	}
	gets := bytesPerOperation(g.random.getBytes.Load(), answered) * g.ServerGetRate()
	puts := bytesPerOperation(g.random.putBytes.Load(), stored) * g.Rate
	return gets + puts
}

// series returns the increase per second of a count in each interval, for the part of the workload that ran.
func (m *demandMeter) series(count func(ioCounts) float64) *measure.Series {
	series := &measure.Series{Interval: m.interval.Seconds(), Values: []float64{}}
	for i := 1; i < len(m.samples); i++ {
		previous, current := m.samples[i-1], m.samples[i]
		seconds := current.seconds - previous.seconds
		if seconds >= series.Interval/2 { // the last interval may be too short to give a rate
			increase := max(0, count(current)-count(previous))
			series.Values = append(series.Values, increase/seconds)
		}
	}
	return series
}
