package capacity

// This file has every reason for which a workload needs IOPS, throughput, space or a low fsync latency. A new need takes:
//
//  1. a Purpose, and its entry in purposes;
//  2. for a statistic that a check measures, an entry in formulas.go. For a metric that package evaluate derives, it
//     takes a line in derivedNeeds.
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
	ForSteadyLoad:   {name: "steady load", reason: describeSteadyNeed},
	ForSerialFsyncs: {name: "serial fsyncs", reason: describeSerialFsyncs},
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
		name:   "throughput",
		reason: func(DecidingNeed) string { return "the required throughput in requests of 256 KiB, plus small writes" },
	},
	ForBlockLoad: {
		name: "cold block reads",
		reason: func(n DecidingNeed) string {
			return fmt.Sprintf("the steady load takes %s. The rest lets a read of old messages finish %s", n.demand(), n.within())
		},
	},
	ForRandomReads: {
		name: "random reads",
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
		name: "replacement",
		reason: func(n DecidingNeed) string {
			return fmt.Sprintf("the steady load takes %s. When a server is replaced, a leader reads old blocks of %s at once, "+
				"and a publish must still get through %s", n.demand(), units.Plural(n.Workload.Catchup().Streams, "stream"), n.within())
		},
	},
	ForReplacementTime: {
		name: "time of a replacement", tolerated: warningsAndFailures,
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
		name: "queue backlog",
		reason: func(n DecidingNeed) string {
			return n.demand() + " for the load, plus writing and reading back every message if consumers fall behind"
		},
	},
	ForThreshold: {
		name:   "threshold",
		reason: func(DecidingNeed) string { return "a bound on the volume itself" },
	},
	ForStartup: {
		name: "start-up", tolerated: warningsAndFailures,
		reason: func(n DecidingNeed) string { return "a server must start " + n.within() },
	},
	ForCrashRecovery: {
		name: "crash recovery", tolerated: warningsAndFailures,
		reason: func(n DecidingNeed) string { return "after a crash, a server must read its whole store " + n.within() },
	},
	ForWarmup: {
		name: "warm-up", tolerated: warningsAndFailures,
		reason: func(n DecidingNeed) string { return "after a reboot, gets and KV puts must be answered " + n.within() },
	},
	ForStore: {
		name:   "store",
		reason: func(n DecidingNeed) string { return n.demand() + " on disk; " + describeSpaceOverhead(n) },
	},
	ForReservation: {
		name:   "max_bytes",
		reason: func(n DecidingNeed) string { return n.demand() + " reserved; " + describeSpaceOverhead(n) },
	},
}

// Name returns the words that stand for p in the tables of reports.
func (p Purpose) Name() string { return purposes[p].name }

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

// needs returns what a running server needs, for each of IOPS, Throughput and FsyncLatency. The needs for a low latency are
// rates of consecutive fsyncs, so that the largest is the strictest, as for the other quantities. No need for IOPS depends on the
// throughput of the volume: a higher load could otherwise require more throughput, but fewer IOPS.
func (s serverSizing) needs() map[volumetype.Quantity][]Need {
	needs := s.derivedNeeds()
	for _, f := range s.formulas() {
		n := s.thresholdNeed(f.purpose, f.demand, f.id, f.rateFor)
		if f.isUtilization {
			n = s.utilizationNeed(f.demand, f.id)
			n.Purpose = f.purpose
		}
		needs[f.quantity] = append(needs[f.quantity], n)
	}
	startupIOPS, startupThroughput := s.startupNeeds()
	needs[volumetype.IOPS] = append(needs[volumetype.IOPS], startupIOPS...)
	needs[volumetype.Throughput] = append(needs[volumetype.Throughput], startupThroughput...)
	needs[volumetype.FsyncLatency] = append(needs[volumetype.FsyncLatency], s.userLatencyNeed())
	for i, n := range needs[volumetype.IOPS] {
		needs[volumetype.IOPS][i].Required = math.Ceil(n.Required)
	}
	return needs
}

// derivedNeeds returns the needs for the metrics that package evaluate derives from the demand and the rates, and for a backlog.
func (s serverSizing) derivedNeeds() map[volumetype.Quantity][]Need {
	load := s.demand.Throughput()
	writeback := workload.Task{Work: s.burst}
	toSend := func(seconds float64) float64 {
		return workload.Task{Load: load, Work: s.replacement.RateFor(seconds) / max(1, s.sharingVolumes)}.RateFor(1)
	}
	toCopy := func(seconds float64) float64 {
		return workload.Task{Load: load, Work: s.workload.Catchup().ThroughputFor(seconds)}.RateFor(1)
	}
	return map[volumetype.Quantity][]Need{
		volumetype.IOPS: {s.utilizationNeed(s.demand.IOPS(), string(metrics.IOPSUtilization))},
		volumetype.Throughput: {
			s.utilizationNeed(load, string(metrics.ThroughputUtilization)),
			s.randomReadsNeed(load),
			s.thresholdNeed(ForWriteback, 0, string(metrics.WritebackWait), writeback.RateFor),
			s.thresholdNeed(ForReplacement, load, string(metrics.ReplacementWait), toSend),
			s.thresholdNeed(ForReplacementTime, load, string(metrics.ReplacementTime), toCopy),
			s.backlogNeed(load),
			s.thresholdNeed(ForWarmup, 0, string(metrics.WarmupWait), s.warmupThroughput),
		},
	}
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

// utilizationNeed returns the need to keep a steady demand within the utilization that the thresholds with
// an ID allow. Without such a threshold, the demand may use the whole volume.
func (s serverSizing) utilizationNeed(demand float64, id string) Need {
	rateFor := func(utilization float64) float64 { return demand / utilization }
	n := s.thresholdNeed(ForSteadyLoad, demand, id, rateFor)
	hasThreshold := n.Required != 0
	if !hasThreshold {
		return Need{Purpose: ForSteadyLoad, Demand: demand, Required: withMargin(demand)}
	}
	return n
}

// transferNeed returns the IOPS that a throughput in bytes per second takes, beside the small writes of the workload.
func (s serverSizing) transferNeed(throughput float64) Need {
	smallWrites := max(0, s.demand.WriteIOPS-s.demand.WriteThroughput/workload.RequestSize)
	return Need{Purpose: ForThroughput, Required: math.Ceil(throughput/workload.RequestSize + smallWrites)}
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

// randomReadsNeed returns the need of the stream with the most random reads, which cannot keep the volume busy. load
// is the bytes per second of the whole workload.
func (s serverSizing) randomReadsNeed(load float64) Need {
	busiest := s.workload.LargestRandomReads()
	if busiest == 0 {
		return Need{}
	}
	n := s.utilizationNeed(s.sequentialLoad()+busiest/workload.StreamEfficiency, string(metrics.ThroughputUtilization))
	n.Purpose = ForRandomReads
	n.Demand = load
	return n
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
