package capacity

// This file has every reason for which a workload needs IOPS, throughput, space or a low fsync latency. A new need takes:
//
//  1. a Purpose, and its entry in purposes;
//  2. a line that computes the amount, usually by calling thresholdNeed with the ID of the threshold. It goes into
//     iopsNeeds if the operation waits for requests, throughputNeeds if it waits for bytes, or fsyncRateNeeds if it waits
//     for fsyncs that follow each other.
//
// If the model cannot size a volume for a threshold, list it in withoutNeed in needs_test.go.

import (
	"fmt"
	"math"
	"slices"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results/volumetype"
	"storebench/internal/text/units"
)

// Need is how much of a quantity one purpose takes.
type Need struct {
	Purpose Purpose `json:"purpose"`
	// Demand is what the workload itself causes, if the need derives from that.
	Demand   float64 `json:"demand,omitempty"`
	Required float64 `json:"required"`
	// Threshold is the text of the threshold that decides Required, if one does.
	Threshold string `json:"threshold,omitempty"`
	// Server is the name of the server with the highest such need, if the layout is known.
	Server string `json:"server,omitempty"`
}

// Purpose is what a need is for.
type Purpose string

// The purposes. The JSON of the requirements has their values.
const (
	ForSteadyLoad      Purpose = "steady_load"
	ForPublishRate     Purpose = "publish_rate" // the higher rate that check requires with sync always
	ForElection        Purpose = "election"
	ForFsync           Purpose = "fsync"
	ForSerialFsyncs    Purpose = "serial_fsyncs" // of one stream, which share no journal commit
	ForThroughput      Purpose = "throughput"    // the operations that the required throughput takes
	ForStartup         Purpose = "startup"
	ForCrashRecovery   Purpose = "crash_recovery"
	ForReplacement     Purpose = "replacement" // the reads of a leader, for which publishes wait
	ForReplacementTime Purpose = "replacement_time"
	ForBlockLoad       Purpose = "block_load"    // of a cold block, for which publishes wait
	ForRandomReads     Purpose = "random_reads"  // of one stream, which loads one block at a time
	ForCacheMissBurst  Purpose = "miss_burst"    // of the gets of one stream, for which publishes wait
	ForWriteback       Purpose = "writeback"     // of all streams at once
	ForPeriodicSync    Purpose = "periodic_sync" // of the busiest stream, which can block it
	ForBacklog         Purpose = "backlog"       // of queues whose consumers fall behind
	ForThreshold       Purpose = "threshold"     // on the IOPS, the throughput or the latency itself
	ForWarmup          Purpose = "warmup"
	ForStore           Purpose = "store"
	ForReservation     Purpose = "reservation" // of max_bytes, where that exceeds the store
)

// purposeEntry is everything about a purpose, except how its amount is computed.
type purposeEntry struct {
	// name stands for the purpose in the tables of reports.
	name string
	// basis says what sets the amount if no threshold does.
	basis string
	// lasts reports that the I/O may outlast a burst credit, so that the sustained limits of a volume must cover it.
	lasts bool
	// tolerated are the levels of the built-in thresholds that the requirements need not meet. It is for a rare event,
	// which costs less to accept than to prevent with a faster volume.
	tolerated []profiles.Level
	// reason explains the amount where this need decides it, without a capital letter or a final period.
	reason func(DecidingNeed) string
}

// The values of purposeEntry.tolerated.
var (
	warnings            = []profiles.Level{profiles.LevelWarn}
	warningsAndFailures = []profiles.Level{profiles.LevelWarn, profiles.LevelFail}
)

var purposes = map[Purpose]purposeEntry{
	ForSteadyLoad:   {name: "steady load", basis: "no backlog", lasts: true, reason: describeSteadyNeed},
	ForSerialFsyncs: {name: "serial fsyncs", basis: "no backlog", lasts: true, reason: describeSerialFsyncs},
	ForPublishRate: {
		name: "publish rate",
		reason: func(n DecidingNeed) string {
			rate := n.From.Value
			if n.From.Relative() {
				rate *= n.Workload.Rate()
			}
			text := "publishers wait for fsyncs, which must keep up with " + units.FormatValue(rate, units.Count) + " msg/s"
			if n.From.Relative() && n.From.Value > 1 {
				text += fmt.Sprintf(", or %g times the load", n.From.Value)
			}
			return text
		},
	},
	ForElection: {
		name: "elections",
		reason: func(n DecidingNeed) string {
			if n.Quantity == volumetype.FsyncLatency {
				return "votes hold the I/O semaphore during their fsyncs, and all must finish " + n.within()
			}
			return fmt.Sprintf("the steady load takes %s. The rest lets the votes of a failover finish %s", n.demand(), n.within())
		},
	},
	ForFsync: {
		name: "one fsync",
		reason: func(n DecidingNeed) string {
			if n.Quantity == volumetype.FsyncLatency {
				return "publishers wait for fsyncs, so each must finish " + n.within()
			}
			return "an fsync must finish " + n.within()
		},
	},
	ForThroughput: {
		name: "throughput", basis: "256 KiB each, and small writes",
		reason: func(DecidingNeed) string { return "the required throughput in requests of 256 KiB, plus small writes" },
	},
	ForBlockLoad: {
		name: "cold block reads",
		reason: func(n DecidingNeed) string {
			return fmt.Sprintf("the steady load takes %s. The rest lets a read of old messages finish %s", n.demand(), n.within())
		},
	},
	ForRandomReads: {
		name: "random reads", basis: "no backlog", lasts: true,
		reason: func(n DecidingNeed) string {
			return fmt.Sprintf("with gets and KV puts that miss the cache, the load is %s. "+
				"A stream reads one block at a time, so it cannot use all of a volume", n.demand())
		},
	},
	ForCacheMissBurst: {
		name: "burst of gets", tolerated: warnings,
		reason: func(n DecidingNeed) string {
			return "gets that miss the cache come in bursts, and each reads a block. Publishers wait for a burst, " +
				"so it must finish " + n.within()
		},
	},
	ForWriteback: {
		name: "writeback burst",
		reason: func(n DecidingNeed) string {
			return fmt.Sprintf("Linux writes the messages in bursts of up to %s MB. Publishers wait for a burst, "+
				"so it must finish %s", megabytes(n.Workload.WritebackBurst().Limited), n.within())
		},
	},
	ForReplacement: {
		name: "replacement", lasts: true,
		reason: func(n DecidingNeed) string {
			return fmt.Sprintf("the steady load takes %s. When a server is replaced, a leader reads old blocks of %s at once, "+
				"and a publish must still get through %s", n.demand(), units.Plural(n.Workload.Catchup().Streams, "stream"), n.within())
		},
	},
	ForReplacementTime: {
		name: "time of a replacement", lasts: true, tolerated: warningsAndFailures,
		reason: func(n DecidingNeed) string { return "a new server must copy its streams " + n.within() },
	},
	ForPeriodicSync: {
		name: "periodic sync", tolerated: warnings,
		reason: func(n DecidingNeed) string {
			return fmt.Sprintf("the busiest stream can be blocked while it syncs %s MB, "+
				"so that must finish %s, beside the other load", megabytes(n.Workload.Demand().LargestSync), n.within())
		},
	},
	ForBacklog: {
		name: "queue backlog", basis: "consumers fall behind", lasts: true,
		reason: func(n DecidingNeed) string {
			return n.demand() + " for the load, plus writing and reading back every message if consumers fall behind"
		},
	},
	ForThreshold: {
		name: "threshold", lasts: true,
		reason: func(DecidingNeed) string { return "a bound on the volume itself" },
	},
	ForStartup: {
		name: "start-up", lasts: true, tolerated: warningsAndFailures,
		reason: func(n DecidingNeed) string { return "a server must start " + n.within() },
	},
	ForCrashRecovery: {
		name: "crash recovery", lasts: true, tolerated: warningsAndFailures,
		reason: func(n DecidingNeed) string { return "after a crash, a server must read its whole store " + n.within() },
	},
	ForWarmup: {
		name: "warm-up", lasts: true, tolerated: warningsAndFailures,
		reason: func(n DecidingNeed) string { return "after a reboot, gets and KV puts must be answered " + n.within() },
	},
	ForStore: {
		name: "store", basis: "the stored size, and overhead",
		reason: func(n DecidingNeed) string { return n.demand() + " stored; " + describeSpaceOverhead(n) },
	},
	ForReservation: {
		name: "max_bytes", basis: "the server reserves it",
		reason: func(n DecidingNeed) string { return n.demand() + " reserved; " + describeSpaceOverhead(n) },
	},
}

// Name returns the words that stand for p in the tables of reports.
func (p Purpose) Name() string { return purposes[p].name }

// Basis returns what sets the amount of a need for p if no threshold does.
func (p Purpose) Basis() string { return purposes[p].basis }

// mustMeet reports whether the need for p must be large enough to meet t. It must meet every threshold that the user
// has set, and the built-in ones that p does not tolerate.
func (p Purpose) mustMeet(t profiles.Threshold) bool {
	isTolerated := !t.Custom && slices.Contains(purposes[p].tolerated, t.Level)
	return asksForSpeed(t) && !isTolerated
}

// asksForSpeed reports whether a faster volume helps to meet t. That is so for a minimum on a rate, and for a maximum on
// anything else.
func asksForSpeed(t profiles.Threshold) bool {
	isMinimum := t.Op.HigherIsBetter()
	if t.BaseUnit() == units.PerSecond || t.BaseUnit() == units.BytesPerSecond {
		return isMinimum
	}
	return !isMinimum
}

// One fsync on ext4 causes fsyncWrites device writes with fsyncBytes in total: the data and a journal commit.
const (
	fsyncWrites = 1 + workload.CommitWrites
	fsyncBytes  = workload.SmallWriteBytes + workload.CommitBytes
)

// On a volume with one queue, the writes of an fsync and the transfer of its bytes add up. Each gets a fraction
// of the latency that a threshold allows.
const (
	fsyncWriteFraction    = 0.75
	fsyncTransferFraction = 0.25
)

// iopsNeeds returns the IOPS that a running server needs. No need depends on the throughput of the volume: a
// higher load could otherwise require more throughput, but fewer IOPS.
func (s serverSizing) iopsNeeds() []Need {
	load := s.demand.IOPS()
	iopsAt := func(rate float64) float64 { return s.atRate(rate).Demand().WriteIOPS }
	serialFsyncs := s.utilizationNeed(s.workload.SerialFsyncs()*fsyncWrites, metrics.StreamUtilization)
	serialFsyncs.Purpose = ForSerialFsyncs
	needs := []Need{
		s.utilizationNeed(load, metrics.IOPSUtilization),
		serialFsyncs,
		s.minRateNeed(metrics.WriteIOPS),
		s.thresholdNeed(ForPublishRate, load, "publish_rate", iopsAt),
		s.thresholdNeed(ForElection, load, "election.max", rateToFinish(load, s.demand.ElectionWrites)),
		s.blockLoadNeed(load, s.demand.BlockLoad/workload.RequestSize),
		s.thresholdNeed(ForFsync, 0, s.fsyncThresholdID(), rateToFinish(0, fsyncWrites/fsyncWriteFraction)),
	}
	for i := range needs {
		needs[i].Required = math.Ceil(needs[i].Required)
	}
	return needs
}

// throughputNeeds returns the bytes per second that a running server needs.
func (s serverSizing) throughputNeeds() []Need {
	load := s.demand.Throughput()
	catchup := s.workload.Catchup()
	toCopy := func(seconds float64) float64 { return rateToFinish(load, catchup.ThroughputFor(seconds))(1) }
	return []Need{
		s.utilizationNeed(load, metrics.ThroughputUtilization),
		s.randomReadsNeed(load),
		s.cacheMissBurstNeed(load),
		s.thresholdNeed(ForWriteback, 0, string(metrics.WritebackWait), rateToFinish(0, s.burst)),
		s.thresholdNeed(ForReplacement, load, string(metrics.ReplacementWait), rateToFinish(load, catchup.WaitBytes()/s.sharedBy)),
		s.thresholdNeed(ForReplacementTime, load, string(metrics.ReplacementTime), toCopy),
		s.thresholdNeed(ForPeriodicSync, 0, "write_full_state_sync.max", s.syncThroughput),
		s.backlogNeed(load),
		s.minRateNeed(metrics.WriteThroughput, metrics.ReadThroughput),
		s.thresholdNeed(ForWarmup, 0, string(metrics.WarmupWait), s.warmupThroughput),
		s.blockLoadNeed(load, s.demand.BlockLoad),
		s.thresholdNeed(ForFsync, 0, s.fsyncThresholdID(), rateToFinish(0, fsyncBytes/fsyncTransferFraction)),
	}
}

// fsyncRateNeeds returns the needs for a low fsync latency. They are rates of consecutive fsyncs, so that the largest
// is the strictest, as for the other quantities.
func (s serverSizing) fsyncRateNeeds() []Need {
	w := s.workload
	fsyncsAt := func(rate float64) float64 { return s.atRate(rate).SerialFsyncs() }
	needs := []Need{
		s.utilizationNeed(w.SerialFsyncs(), metrics.StreamUtilization),
		s.thresholdNeed(ForPublishRate, 0, "publish_rate", fsyncsAt),
		s.thresholdNeed(ForElection, 0, "election.max", rateToFinish(0, electionFsyncs(w))),
	}
	if w.WaitsForFsync() {
		needs = append(needs, s.thresholdNeed(ForFsync, 0, s.fsyncThresholdID(), inverse))
	}
	return append(needs, s.userLatencyNeed())
}

// atRate returns the workload of the server with its rates scaled to a total in msg/s.
func (s serverSizing) atRate(rate float64) workload.Workload {
	if s.workload.Rate() == 0 { // a server of a layout may hold only idle streams
		return s.workload
	}
	return s.workload.Alone().At(workload.Scenario{Rate: rate / s.workload.Rate()})
}

// thresholdNeed returns the need of the strictest threshold with the given ID, including the margin. Required
// is 0 if there is no such threshold. rateFor returns the rate, such as IOPS, at which a volume just meets a
// threshold with the given absolute value. demand is only copied to the result.
func (s serverSizing) thresholdNeed(purpose Purpose, demand float64, id string, rateFor func(value float64) float64) Need {
	n := Need{Purpose: purpose, Demand: demand}
	for _, t := range s.thresholds {
		if !t.HasID(id) || t.Value == 0 || !purpose.mustMeet(t) {
			continue
		}
		value := t.Value
		if t.Relative() { // Threshold.Absolute rounds, which could lower the rate of one group as another grows
			value *= s.workload.Rate()
		}
		if required := withMargin(rateFor(value)); required > n.Required {
			n.Required = required
			n.Threshold = t.String()
		}
	}
	return n
}

// utilizationNeed returns the need to keep a steady demand within the utilization that the thresholds on
// metric allow. Without such a threshold, the demand may use the whole volume.
func (s serverSizing) utilizationNeed(demand float64, metric metrics.Metric) Need {
	rateFor := func(utilization float64) float64 { return demand / utilization }
	n := s.thresholdNeed(ForSteadyLoad, demand, string(metric), rateFor)
	hasThreshold := n.Required != 0
	if !hasThreshold {
		return Need{Purpose: ForSteadyLoad, Demand: demand, Required: withMargin(demand)}
	}
	return n
}

// rateToFinish returns a function for thresholdNeed, which computes the rate that completes an amount of work
// within some seconds, beside a steady load. work is in operations or bytes, and load in the same per second.
func rateToFinish(load, work float64) func(seconds float64) float64 {
	return func(seconds float64) float64 {
		if work == 0 {
			return 0
		}
		return load + work/seconds
	}
}

// transferNeed returns the IOPS that a throughput in bytes per second takes, beside the small writes of the workload.
func (s serverSizing) transferNeed(throughput float64) Need {
	smallWrites := max(0, s.demand.WriteIOPS-s.demand.WriteThroughput/workload.RequestSize)
	return Need{Purpose: ForThroughput, Required: math.Ceil(throughput/workload.RequestSize + smallWrites)}
}

// blockLoadNeed returns the need to read a cold block while writes wait; load and work are as in rateToFinish.
// If the streams read cold blocks all the time, more than 1% of the writes wait, so the p99 threshold applies
// too.
func (s serverSizing) blockLoadNeed(load, work float64) Need {
	n := s.thresholdNeed(ForBlockLoad, load, "block_write.max", rateToFinish(load, work))
	frequent := s.thresholdNeed(ForBlockLoad, load, "block_write.p99", rateToFinish(load, work))
	readsColdBlocks := s.demand.ReadThroughput > 0
	if readsColdBlocks && frequent.Required > n.Required {
		return frequent
	}
	return n
}

// minRateNeed returns the need of the strictest threshold on the given rates of the volume itself.
func (s serverSizing) minRateNeed(candidates ...metrics.Metric) (highest Need) {
	for _, metric := range candidates {
		n := s.thresholdNeed(ForThreshold, 0, string(metric), func(rate float64) float64 { return rate })
		if n.Required > highest.Required {
			highest = n
		}
	}
	return highest
}

// backlogNeed returns the need to write and read every message of the queues, besides a load in bytes per
// second. The demand omits this I/O, because messages are deleted before their writeback while consumers keep
// up.
func (s serverSizing) backlogNeed(load float64) Need {
	written := workload.Sum(s.workload, func(g workload.StreamGroup) float64 {
		peak, _ := g.PeakSize() // 0 for streams without limits
		switch {
		case !g.Config.RemovesOnAck():
			return 0
		case g.SizeBasis() == workload.Unbounded:
			return g.ByteRate()
		}
		return min(g.ByteRate(), float64(peak)/workload.WritebackAge.Seconds())
	})
	if written == 0 {
		return Need{}
	}
	return Need{Purpose: ForBacklog, Demand: load, Required: withMargin(load + 2*written)} // written, and read back
}

// sequentialLoad returns the bytes per second that the workload writes and reads, without its random reads.
func (s serverSizing) sequentialLoad() float64 {
	return s.demand.Throughput() - s.demand.RandomReads
}

// streamEfficiency is the fraction of a volume's throughput at which one stream loads blocks, one at a time. On volumes
// with just enough IOPS for their throughput, a stream reached 60% to 72%.
const streamEfficiency = 0.6

// randomReadsNeed returns the need of the stream with the most random reads, which cannot keep the volume busy. load
// is the bytes per second of the whole workload.
func (s serverSizing) randomReadsNeed(load float64) Need {
	busiest := s.workload.LargestRandomReads()
	if busiest == 0 {
		return Need{}
	}
	n := s.utilizationNeed(s.sequentialLoad()+busiest/streamEfficiency, metrics.ThroughputUtilization)
	n.Purpose = ForRandomReads
	n.Demand = load
	return n
}

// cacheMissBurstNeed returns the need to answer a burst of uncached gets, for which publishes wait. load is the bytes per
// second of the whole workload.
func (s serverSizing) cacheMissBurstNeed(load float64) Need {
	rateFor := func(seconds float64) float64 {
		burst := s.workload.LargestCacheMissBurst(seconds)
		otherLoad := load - burst.MeanBytes/seconds
		return rateToFinish(otherLoad, burst.Bytes/streamEfficiency)(seconds)
	}
	return s.thresholdNeed(ForCacheMissBurst, 0, "block_write.max", rateFor)
}

// syncThroughput returns the bytes per second with which the periodic sync of the busiest stream ends within some
// seconds. The stream is blocked during its sync, but the others go on.
func (s serverSizing) syncThroughput(seconds float64) float64 {
	const writtenAndRead = 2
	dirtyAge := min(workload.WritebackAge, s.workload.Server.SyncInterval.Period())
	own := writtenAndRead * s.demand.LargestSync / dirtyAge.Seconds()
	others := max(0, s.demand.Throughput()-own)
	return rateToFinish(others, s.demand.LargestSync)(seconds)
}

// syncThroughput returns the most that any server needs for its periodic sync.
func (s sizing) syncThroughput(seconds float64) float64 {
	return s.most(func(server serverSizing) float64 { return server.syncThroughput(seconds) })
}

// fsyncThresholdID returns the ID of the thresholds that fsyncs must meet. Unless messages wait for fsyncs,
// only the median counts, and a volume that meets the requirements may get a warning about the p99.
func (s serverSizing) fsyncThresholdID() string {
	if s.workload.WaitsForFsync() {
		return "fsync.p99"
	}
	return "fsync.p50"
}

// userLatencyNeed returns, as a rate of consecutive fsyncs, the need of the user's strictest threshold on their latency.
// A volume whose median exceeds such a threshold fails it, whichever statistic it is about.
func (s serverSizing) userLatencyNeed() (highest Need) {
	for _, t := range s.thresholds {
		if !limitsFsyncLatency(t) {
			continue
		}
		if n := s.thresholdNeed(ForThreshold, 0, t.ID(), inverse); n.Required > highest.Required {
			highest = n
		}
	}
	return highest
}

// limitsFsyncLatency reports whether t is a user's threshold on the latency of fsyncs.
func limitsFsyncLatency(t profiles.Threshold) bool {
	return t.Custom && t.Metric == metrics.Fsync && t.BaseUnit() == units.Seconds
}

// fsyncsPerVote is the time for which a Raft group holds the I/O semaphore in an election, in fsync latencies. It writes
// its term and then its vote, and syncs the file and the directory for each. Each of those four fsyncs waits for the
// journal commit in progress, and then for its own.
const fsyncsPerVote = 8

// electionFsyncs returns the time of an election in fsync latencies, or 0 if no vote waits for the I/O semaphore.
func electionFsyncs(w workload.Workload) float64 {
	groups := w.RaftGroups()
	semaphore := w.Server.Semaphore
	if semaphore == 0 || groups <= semaphore {
		return 0
	}
	return fsyncsPerVote * float64(groups) / float64(semaphore)
}
