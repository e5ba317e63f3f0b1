package probes

import (
	"time"

	"storebench/internal/metrics"
	"storebench/internal/nats/natsfs"
	"storebench/internal/sys/linux"
	"storebench/internal/sys/sampling"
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
	// The kernel charges no process for the file system's journal. On ext4, a commit took commitWrites and typically
	// commitBytes, or up to twice as many. There is one per fsync at most, and a periodic one.
	commitWrites, commitBytes, commitsPerSecond = 2, 20 << 10, 1
	// foreignWrites is the multiple of the workload's own writes beyond which the device has another user.
	foreignWrites = 1.25
)

// ioCounts are cumulative counts of a round.
type ioCounts struct {
	seconds float64
	// Counted by the device, for all programs.
	deviceWrites, deviceBytes float64
	// Counted by the kernel for this process. dirtied excludes what was deleted before it was written back.
	dirtied, read float64
	// Counted by the replay. stateWrites save a consumer's state without an fsync.
	messages, stateWrites, fsyncs, streamBytes, logBytes, randomReadBytes float64
}

// demandMeter measures the I/O of a workloadRound. No figure exceeds what this process can have caused, so the I/O
// of other programs is not counted.
type demandMeter struct {
	round    *workloadRound
	device   *sampling.Sampler
	before   linux.StorageIO
	interval time.Duration
	samples  []ioCounts // one per interval, and one at each end of the round
}

// startDemandMeter is called just before the load starts.
func startDemandMeter(w *workloadRound, device string) *demandMeter {
	const samplesPerRound = 40
	return &demandMeter{
		round: w, device: sampling.StartSampler(device), before: linux.Host.StorageIO(), samples: []ioCounts{{}},
		interval: max(w.duration/samplesPerRound, sampleInterval),
	}
}

// sampleIfDue takes a sample once per interval.
func (m *demandMeter) sampleIfDue(now time.Time) {
	if now.Sub(m.round.start) >= time.Duration(len(m.samples))*m.interval {
		m.sample(now)
	}
}

// sample appends the counts since the start of the load.
func (m *demandMeter) sample(now time.Time) {
	r, last, own := m.round.emulator, m.samples[len(m.samples)-1], linux.Host.StorageIO()
	c := ioCounts{
		seconds: now.Sub(r.start).Seconds(), fsyncs: float64(m.round.syncFsyncs.Load()),
		deviceWrites: last.deviceWrites, deviceBytes: last.deviceBytes,
		dirtied: float64(own.Dirtied - own.Canceled - m.before.Dirtied + m.before.Canceled),
		read:    float64(own.Read - m.before.Read),
	}
	if lap, _ := m.device.Lap(); lap.Device != nil {
		c.deviceWrites += float64(lap.Device.Writes)
		c.deviceBytes += float64(lap.Device.WrittenBytes)
	}
	for _, g := range r.groups {
		c.add(r.workload.Server, g)
	}
	if float64(own.Dirtied-m.before.Dirtied) < c.streamBytes/2 { // the kernel does not count them, as on FUSE
		c.dirtied = c.streamBytes + c.logBytes + (c.stateWrites+c.fsyncs)*smallWriteBytes
	}
	m.samples = append(m.samples, c)
}

// add adds what the stores of a group have been asked for.
func (c *ioCounts) add(server workload.Server, g *emulatedGroup) {
	var appends float64
	for _, raft := range raftGroups(g.streams) {
		stats := raft.Stats()
		appends, c.logBytes = appends+float64(stats.Appends), c.logBytes+float64(stats.Bytes)
		c.fsyncs += float64(stats.Snapshots) * atomicWriteFsyncs
	}
	for _, s := range g.streams {
		c.messages += float64(s.stored.Load())
	}
	c.fsyncs += float64(g.fsyncs.Load())
	c.randomReadBytes += float64(g.random.getBytes.Load() + g.random.putBytes.Load())
	c.streamBytes += float64(g.storedBytes.Load())
	if stateWrites := float64(g.stateWrites.Load()); server.WaitsForFsync(g.StreamGroup) {
		c.fsyncs += appends + stateWrites*atomicWriteFsyncs
	} else {
		c.stateWrites += stateWrites
	}
}

// dataBytes returns the bytes of files that reach the volume. The Raft logs start empty, so it leaves out what they
// hold at the end, if a snapshot will delete that before it is written back.
func (m *demandMeter) dataBytes(total ioCounts) float64 {
	bytes, server := total.dirtied, m.round.workload.Server
	for _, s := range m.round.streams {
		if s.log.group == nil || server.LogReachesDisk(s.Group) {
			continue
		}
		stats := s.log.group.Stats()
		bytes -= float64(stats.Bytes - stats.Compacted)
	}
	return max(bytes, (total.stateWrites+total.fsyncs)*smallWriteBytes/2)
}

// sequentialReadBytes returns the bytes that limits and consumers read from the volume. Blocks are loaded whole, and
// a run has few of them, so the part of each that has not been used yet does not count.
func (m *demandMeter) sequentialReadBytes(total ioCounts) float64 {
	var used, ahead int64
	for _, s := range m.round.streams {
		passed, loaded := s.coldBytes()
		used, ahead = used+passed, ahead+loaded
	}
	return max(float64(used), total.read-total.randomReadBytes-float64(ahead))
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
	demand := func(metric metrics.Metric, count float64, over func(ioCounts) float64) measure.Measurement {
		measured := measure.Value(metric, m.atFullRate(metric, count/total.seconds, shortfall)/w.share)
		if over != nil {
			measured.Series = m.series(over)
		}
		return measured
	}

	// More messages do not make a consumer write its state more often than once per interval.
	consumers := float64(workload.Sum(w.workload, workload.StreamGroup.DurableConsumers))
	stateWrites := min(total.stateWrites, consumers/natsfs.StateWriteInterval.Seconds()*total.seconds/shortfall)
	data, commits := m.dataBytes(total), total.fsyncs+commitsPerSecond*total.seconds
	largeWrites := data / workload.RequestSize
	requested := stateWrites + total.fsyncs + commits*commitWrites + largeWrites
	reads := demand(metrics.DemandReadThroughput, m.sequentialReadBytes(total), func(c ioCounts) float64 { return c.read })
	var randomReads float64
	for _, g := range w.groups {
		randomReads += g.randomReadDemand() / w.share
	}
	*reads.Value += randomReads
	all := []measure.Measurement{
		demand(metrics.DemandProcessIOPS, requested, nil), reads, demand(metrics.DemandFsyncs, total.fsyncs, nil),
	}
	if len(w.withRandomReads()) > 0 {
		all = append(all, measure.Value(metrics.DemandRandomReads, randomReads))
	}
	if !m.deviceCountsOnlyUs(total, requested, data+2*commits*commitBytes) {
		dirtied := func(c ioCounts) float64 { return c.dirtied }
		return append(all, demand(metrics.DemandWriteThroughput, data+commits*commitBytes, dirtied))
	}
	// The device shows how many fsyncs shared a commit, and how many writes the file system saved.
	written := min(max(total.deviceBytes, data), data+2*commits*commitBytes)
	writes := min(max(total.deviceWrites, largeWrites), requested)
	return append(all,
		demand(metrics.DemandWriteThroughput, written, func(c ioCounts) float64 { return c.deviceBytes }),
		demand(metrics.DemandDeviceIOPS, writes, func(c ioCounts) float64 { return c.deviceWrites }))
}

// atFullRate scales a measured rate up by the factor by which the streams fell short of their message rate.
//
// Random reads can all but stop a stream while its Raft log and the other streams go on. The factor would then
// multiply their I/O too, so the demand formula limits the result.
func (m *demandMeter) atFullRate(metric metrics.Metric, rate, shortfall float64) float64 {
	w := m.round.workload
	if !w.HasRandomReads() {
		return rate * shortfall
	}
	formula := w.Demand()
	limits := map[metrics.Metric]float64{
		metrics.DemandProcessIOPS:     formula.WriteIOPS,
		metrics.DemandDeviceIOPS:      formula.WriteIOPS,
		metrics.DemandWriteThroughput: formula.WriteThroughput,
		metrics.DemandReadThroughput:  formula.ReadThroughput - formula.RandomReads,
		metrics.DemandFsyncs:          formula.Fsyncs,
	}
	return max(rate, min(rate*shortfall, limits[metric]))
}

// deviceCountsOnlyUs reports whether the device is visible, and did not do much more than the writes and bytes that
// the round can have caused. It may also have written what was dirty at the start.
func (m *demandMeter) deviceCountsOnlyUs(total ioCounts, writes, bytes float64) bool {
	dirty := 0.0
	for _, s := range m.round.streams {
		dirty += float64(s.steady.Dirty * s.RecordSize())
	}
	fewWrites := total.deviceWrites <= foreignWrites*(writes+dirty/workload.RequestSize)
	return total.deviceWrites > 0 && fewWrites && total.deviceBytes <= foreignWrites*(bytes+dirty)
}

// series returns a count per second in each interval, for the part of the workload that ran.
func (m *demandMeter) series(count func(ioCounts) float64) *measure.Series {
	series := &measure.Series{Interval: m.interval.Seconds(), Values: []float64{}}
	for i, s := range m.samples[1:] {
		if span := s.seconds - m.samples[i].seconds; span >= series.Interval/2 { // the last one may be short
			series.Values = append(series.Values, max(0, count(s)-count(m.samples[i]))/span)
		}
	}
	return series
}

// coldBytes returns the bytes of cold blocks that the stream's limit and its consumers have moved through, and
// the most that they can have loaded beyond that, since they load whole blocks.
func (s *emulatedStream) coldBytes() (passed, ahead int64) {
	if !s.steady.Cold {
		return 0, 0
	}
	var messages, readers int64
	if s.steady.Limit > 0 {
		stored := s.stored.Load()
		messages, readers = stored-int64(float64(stored)*s.Group.EraseRate/s.Group.Rate), 1
	}
	furthest := map[int]int64{} // by consumer group, whose members share the blocks
	for _, c := range s.consumers {
		if c.cursor.Rate > 0 {
			furthest[c.Audience] = max(furthest[c.Audience], c.passed.Load())
		}
	}
	for _, n := range furthest {
		messages, readers = messages+n, readers+1
	}
	return messages * s.RecordSize(), readers * s.blockSize
}

// randomReadDemand returns the bytes per second that the gets and puts of g read at their full rates: the bytes per
// operation, times the rate. It therefore holds even if the volume did not keep up.
func (g *emulatedGroup) randomReadDemand() float64 {
	var answered, stored int64
	for _, s := range g.streams {
		answered += s.answered.Load()
		stored += s.stored.Load()
	}
	// An unfinished operation has counted its bytes.
	perOperation := func(bytes, operations int64) float64 {
		return min(float64(bytes)/float64(max(1, operations)), float64(g.random.blocks.blockBytes))
	}
	gets := perOperation(g.random.getBytes.Load(), answered) * g.ServerGetRate()
	puts := perOperation(g.random.putBytes.Load(), stored) * g.Rate
	return gets + puts
}
