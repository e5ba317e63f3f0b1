package evaluate

import (
	"slices"

	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
)

// Rules is the version of the evaluation rules. Increment it with any change that may alter a
// verdict. Profiles have their own versions.
const Rules = 46

// table has every check. Its rules run in this order.
var table []Check

// Some entries refer to others, and so to the table. Go forbids that in an initializer.
func init() {
	table = slices.Concat(workloadChecks(), serverChecks(), ruleChecks(), unknownChecks(), incidentChecks())
}

// workloadChecks are the thresholds on what the volume does under the workload, or for one operation.
func workloadChecks() []Check {
	return []Check{
		{
			Name: string(metrics.IOPSUtilization), Kind: Shortage, derive: utilization(metrics.IOPSUtilization),
			Problem:           shortOf("too few IOPS"),
			Evidence:          neededAndMeasured,
			Impact:            iopsImpact,
			NeedsFasterVolume: true, Fix: needFewerIOPS,
		},
		{
			Name: string(metrics.ThroughputUtilization), Kind: Shortage, derive: utilization(metrics.ThroughputUtilization),
			Problem:           shortOf("too little throughput"),
			Evidence:          neededAndMeasured,
			Impact:            say("Bursts of I/O delay requests for seconds, and replicas catch up slowly"),
			NeedsFasterVolume: true, Fix: needLessThroughput,
		},
		{
			Name: string(metrics.WritebackWait), Kind: Shortage, derive: writebackWait, withoutDemand: true,
			Problem:           ofTarget("has too little throughput for bursts of writes"),
			Evidence:          writebackEvidence,
			Impact:            say("Publishers pause for seconds whenever Linux writes many files at once"),
			NeedsFasterVolume: true, Fix: needLessThroughput,
		},
		{
			Name: string(metrics.ReplacementWait), Kind: Shortage, ofReplacement: true,
			derive: replacementWait(highWait), deriveLow: replacementWait(lowWait),
			Problem:           replacementWaitProblem,
			Evidence:          replacementWaitEvidence,
			Impact:            replacementWaitImpact,
			NeedsFasterVolume: true, Fix: settleReplacementWait,
		},
		{
			Name: string(metrics.BackendUtilization), derive: backendUtilization,
			Problem:  ofTarget(sharedBackendProblem),
			Evidence: backendUtilizationEvidence,
			Impact:   say(sharedBackendImpact),
			Fix:      testTogether,
		},
		{
			Name: string(metrics.Backlog), Kind: Queue,
			Problem:           ofTarget("is overloaded: it does not keep up with the workload"),
			Impact:            say("Queues grow until publishers time out"),
			NeedsFasterVolume: true, Fix: needLessThroughput,
		},
		{
			Name: string(metrics.BlockWrite), Kind: Pause,
			Problem:           ofTarget("delays the writes of a stream for too long"),
			Impact:            say("Publishers wait for their acks, and risk a timeout"),
			NeedsFasterVolume: true, Fix: needLessThroughput,
		},
		{
			Name: string(metrics.Get), Kind: Pause,
			Problem:           ofTarget("answers gets too slowly"),
			Impact:            say("A slow get also blocks the publishers of its stream, so clients risk a timeout"),
			NeedsFasterVolume: true, Fix: needLessThroughput,
		},
		{
			Name:              string(metrics.StreamUtilization),
			Problem:           ofTarget("has fsyncs that are too slow for the message rate"),
			Impact:            say("A stream makes one fsync at a time, so it falls behind and its publishers wait"),
			NeedsFasterVolume: true, Fix: needFewerFsyncs,
		},
		{
			Name:              string(metrics.Election),
			Problem:           ofTarget("makes Raft elections too slow"),
			Impact:            say("After a server fails, its streams and consumers stay without a leader for longer"),
			NeedsFasterVolume: true, Fix: say("put fewer streams and consumers on it"),
		},
		{
			Name:              string(metrics.WriteFullStateSync),
			Problem:           ofTarget("takes too long for the periodic sync of a stream"),
			Impact:            say("If the stream saves its state during that sync, which is rare, its publishers wait that long"),
			NeedsFasterVolume: true, Fix: shortenSync,
		},
		{
			Name:    string(metrics.IOStall),
			Problem: ofTarget("stalled: it completed no I/O for too long"),
			Impact:  say("Every stream and Raft log on the volume stops, so publishers time out and leaders are lost"),
			Fix:     findStalls,
		},
		{
			Name:              string(metrics.Fsync),
			Problem:           ofTarget("has slow fsyncs"),
			Impact:            say("Elections and snapshots wait for fsyncs, so failovers are slow"),
			NeedsFasterVolume: true,
		},
		{
			Name: string(metrics.FsyncSlowdown), derive: fsyncSlowdown,
			Problem:  ofTarget("has periods of slow fsyncs"),
			Evidence: slowPeriodsEvidence,
			Impact:   say("Elections and snapshots wait for fsyncs, so a failover in such a period is slow"),
			Fix:      say("find what slows the volume from time to time, such as a neighbor or a backup"),
		},
		{
			Name: string(metrics.WriteFullState), Kind: Recovery,
			Problem:           ofTarget("saves the state of a stream slowly"),
			Impact:            say("Shutdowns are slow, and a stream may pause while it saves its state"),
			NeedsFasterVolume: true,
		},
		{
			Name:              string(metrics.WriteFullStateStall),
			Problem:           ofTarget("makes WriteFullState wait for the periodic sync"),
			Impact:            say("The writes of the stream pause for that time"),
			NeedsFasterVolume: true,
		},
		slowBlockReads(metrics.LastChecksum),
		slowBlockReads(metrics.LastChecksumDisk),
		{
			Name: string(metrics.Startup), Kind: Restart,
			Problem:  ofTarget("takes too long to start a server"),
			Evidence: startupEvidence,
			Impact:   slowStartImpact,
			Fix:      allowSlowStart("shorten duplicate_window"),
		},
		{
			Name: string(metrics.CrashRecovery), Kind: Restart,
			Problem:  ofTarget("takes too long to recover a server after a crash"),
			Evidence: startupEvidence,
			Impact:   slowStartImpact,
			Fix:      allowSlowStart("store less on each server"),
		},
		{
			Name: string(metrics.ReplacementTime), Kind: Restart, derive: replacementTime, ofReplacement: true,
			Problem:  ofTarget("takes too long to replace a server"),
			Evidence: replacementTimeEvidence,
			Impact:   say("The streams have no spare replica for that long, and a startup probe may restart the new server"),
			Fix:      allowSlowStart("store less on each server"),
		},
		{
			Name: string(metrics.WarmupWait), Kind: Restart, derive: warmupWait,
			Problem:           ofTarget("fills the page cache too slowly after a reboot"),
			Impact:            say("Gets and KV puts queue until their blocks are cached, and clients time out"),
			NeedsFasterVolume: true, Fix: say("read the store's files into the page cache before the server starts"),
		},
	}
}

func slowBlockReads(metric metrics.Metric) Check {
	return Check{
		Name: string(metric), Kind: Recovery,
		Problem: ofTarget("reads the blocks of an encrypted stream slowly"),
		Impact:  say("Restarts and WriteFullState are slow, and other I/O queues behind their reads"),
		Fix:     say("use a volume with lower read latency or more read throughput"),
	}
}

// serverChecks are the thresholds on what real servers do.
func serverChecks() []Check {
	check := func(metric metrics.Metric, problem Problem, impact string) Check {
		return Check{Name: string(metric), Problem: problem, Impact: say(impact), NeedsFasterVolume: true}
	}
	return []Check{
		check(metrics.PublishAck, state("real servers acknowledge publishes too slowly"),
			"Publishers wait for seconds, and risk a timeout"),
		{
			Name:              string(metrics.PublishRate),
			Problem:           ofTarget("has fsyncs that are too slow for the message rate"),
			Impact:            say("Acks get much slower near the highest rate, and above it publishers get errors"),
			NeedsFasterVolume: true, Fix: needFewerFsyncs,
		},
		check(metrics.FailedPublishes, state("publishes failed under the workload"),
			"Publishers get errors, or no ack within 5 s"),
		check(metrics.LeadersLost, state("streams lost their leaders under the workload"),
			"A stream rejects publishes until it has a new leader"),
		check(metrics.Undelivered, ofTarget("does not deliver the messages as fast as they arrive"),
			"Consumers fall further and further behind"),
		check(metrics.ServerSilence, state("a server stopped answering its peers"),
			"Its streams have no spare replica during that time"),
		check(metrics.FsyncDelay, state("a server has slow fsyncs"),
			"Elections, snapshots and periodic syncs are slow on that server"),
		check(metrics.MetaSnapshot, ofTarget("makes meta snapshots too slow"),
			"Streams and consumers cannot be created, moved or deleted during a snapshot"),
		check(metrics.ReadloopPause, ofTarget("blocks the connections of a server"),
			"Every client and Raft group on a blocked connection waits"),
		check(metrics.ReplicaLag, state("a replica falls behind its leader"),
			"The stream has no current spare replica"),
		{
			Name: string(metrics.CatchupTime), Kind: Recovery,
			Problem:           state("a server catches up too slowly"),
			Impact:            say("The stream has no spare replica during a catch-up, so a second failure loses the quorum"),
			NeedsFasterVolume: true,
		},
		check(metrics.CatchupPublishAck, state("acks are too slow while a server catches up"),
			"Publishers wait for seconds during every catch-up"),
		check(metrics.CatchupErrors, state("a catch-up stalled or failed"),
			"The catch-up starts over, and sends its data again"),
		{
			Name: string(metrics.CatchupMissing), regardlessOfVolume: true,
			Problem: state("a server lost acknowledged messages in a catch-up"),
			Impact:  say("Clients miss those messages once that server leads the stream"),
			Fix:     say("check the server's log, and keep production data off this setup"),
		},
		{
			Name: string(metrics.CatchupMemory), Kind: Recovery, regardlessOfVolume: true,
			Problem: state("a server needs too much memory for a catch-up"),
			Impact:  say("A server that exceeds its memory limit is killed and restarts the catch-up, possibly forever"),
			Fix:     say("give the server more memory"),
		},
	}
}

// ruleChecks are about the run as a whole. No profile changes them.
func ruleChecks() []Check {
	const durableFix = "use ext4 or XFS with default mount options on a persistent block device"
	return []Check{
		{
			Name: string(RuleDurable), Title: "durability", Kind: Safety, rule: ofRun(notDurable),
			Problem:  ofTarget("can lose acknowledged writes, regardless of its speed"),
			Evidence: durabilityEvidence,
			Impact:   say("A power loss or a reboot can destroy acknowledged messages and Raft votes"),
			Fix:      say(durableFix),
		},
		{
			Name: string(RuleSupported), Title: "file system", Kind: Safety, rule: ofRun(unsupported),
			Problem:  ofTarget("has a file system that JetStream does not support"),
			Evidence: unsupportedEvidence,
			Impact:   say("A fault of the file system can stop the store or lose acknowledged messages"),
			Fix:      say(durableFix),
		},
		{
			Name: string(RuleNoopSync), Title: "fsync reaches the disk", Kind: Safety, rule: ofRun(noopSync),
			Problem:  ofTarget("seems to ignore fsync, so it may not be safe for JetStream"),
			Evidence: noopSyncEvidence,
			Impact:   say("A power loss may destroy acknowledged messages and Raft votes"),
			Fix: say("find the cache, mount option or container setting that suppresses fsync, " +
				"and test the volume as `storebench powercut --help` explains"),
		},
		{
			Name: string(RuleSlowdown), Title: "sustained slowdown", rule: ofRun(sustainedSlowdown),
			Problem:  ofTarget("slowed down during the run, and did not recover"),
			Evidence: slowdownEvidence,
			Impact:   say("This is typical of exhausted burst credits, so a server would run at the lower speed"),
			Fix:      say("use a volume whose performance suffices without burst credits"),
		},
		{
			Name: string(RuleStalls), Title: "recurring stalls", rule: ofRun(recurringStalls),
			Problem:  ofTarget("stalls again and again"),
			Evidence: stallsEvidence,
			Impact:   say("An ack or a vote that needs the volume during a stall waits for its end"),
			Fix:      findStalls,
		},
		{
			Name: string(RuleSpace), Title: "free space", Kind: Fit, rule: ofRun(freeSpace), ofWorkload: true,
			Problem:  ofTarget("has too little free space for the workload"),
			Evidence: spaceEvidence,
			Impact:   say("JetStream rejects messages or new streams once the space is used up"),
			Fix:      needLessSpace,
		},
		{
			Name: string(RuleStorageLimit), Title: "storage limit", Kind: Fit, rule: ofRun(storageLimits), ofWholeCheck: true, onClusters: true,
			Problem:  storageLimitProblem,
			Evidence: storageLimitEvidence,
			Impact:   storageLimitImpact,
			Fix:      raiseStorageLimit,
		},
		{
			Name: string(RuleAssets), Title: "max_ha_assets", Kind: Fit, rule: ofRun(tooManyAssets), ofWholeCheck: true,
			Problem:  state("the streams and consumers exceed max_ha_assets"),
			Evidence: assetsEvidence,
			Impact:   say("The cluster refuses to create the others"),
			Fix:      raiseAssetLimit,
		},
		{
			Name: string(RuleRetention), Title: "retention", rule: ofRun(cutRetention), ofWholeCheck: true, regardlessOfVolume: true,
			Problem:  retentionProblem,
			Evidence: retentionEvidence,
			Impact:   retentionImpact,
			Fix:      keepRetention,
		},
		{
			Name: string(RuleMemory), Title: "server memory", Kind: Fit, rule: ofRun(enoughMemory), ofWholeCheck: true, regardlessOfVolume: true,
			Problem:  memoryProblem,
			Evidence: memoryEvidence,
			Impact:   memoryImpact,
			Fix:      settleMemory,
		},
		{
			Name: string(RuleRehearsal), Title: "rehearsal", rule: ofRun(rehearsalProblems), ofWholeCheck: true, regardlessOfVolume: true,
			Problem:  rehearsalProblem,
			Evidence: rehearsalEvidence,
			Impact:   rehearsalImpact,
			Fix:      rehearsalFix,
		},
		{
			Name: string(RuleRegression), Title: "regression", rule: ofRun(regression), ofWholeCheck: true, onClusters: true,
			Problem:  regressionProblem,
			Evidence: regressionEvidence,
			Impact:   say("There is less room than before for growth, failovers and catch-ups"),
			Fix:      regressionFix,
		},
		{
			Name: string(RuleFullLoad), Title: "whole workload", rule: reducedLoad,
			Problem:  state("this machine could run only a part of the workload"),
			Evidence: reducedLoadEvidence,
			Impact:   say("The volume may not keep up with the whole workload"),
			Fix:      runWholeLoad,
		},
		{
			Name: string(RuleEveryServer), Title: "load of every server", rule: ofRun(untestedServers),
			Problem:  state("this run did not test the load of every server"),
			Evidence: untestedServersEvidence,
			Impact:   say("The volume may be too slow for those servers"),
			Fix:      say("run the check again"),
		},
		{
			Name: string(RulePlatform), Title: "operating system",
			Problem:  state("there is no verdict, because that needs Linux"),
			Evidence: say("On other systems, storebench measures neither cold reads nor IOPS"),
			Fix:      say("run the check on Linux"),
		},
		{Name: string(RuleGrowth), Title: "growth", Problem: state("the load outgrows it within the planned period")},
		{
			Name: string(RuleRecommended), Title: "recommended load",
			Problem:  state("the capacity of this volume is unknown"),
			Evidence: say("No trial passed, the trials contradict each other, or the search ended early"),
			Fix:      say("run the plan again while nothing else uses the machine or the volume"),
		},
	}
}

const (
	sharedBackendProblem = "may share a backend that is too slow for all servers"
	sharedBackendImpact  = "If the servers share it, their writes queue up at the same time, and publishes time out"
)

// unknownChecks are about the facts that a run may not show. Each Fix settles its fact.
func unknownChecks() []Check {
	return []Check{
		{
			Name: string(RuleBurstCredits), Title: "volume type", Kind: Unknown,
			Problem:  state("the verdict depends on the type of this cloud volume"),
			Evidence: typesEvidence,
			Impact:   say("If the volume ran on burst credits, it is overloaded once they are spent"),
			Fix:      nameVolumeType,
		},
		{
			Name: string(RuleInstance), Title: "instance type", Kind: Unknown,
			Problem:  state("the verdict depends on the disk limits of this virtual machine"),
			Evidence: instanceEvidence,
			Impact:   say("If the machine ran on burst credits, the volume is overloaded once they are spent"),
			Fix:      nameInstanceType,
		},
		{
			Name: string(RuleBackend), Title: "shared backend", Kind: Unknown,
			Problem:  ofTarget(sharedBackendProblem),
			Evidence: pooledBackendEvidence,
			Impact:   say(sharedBackendImpact),
			Fix:      testTogether,
		},
		{
			Name: string(RuleQueue), Title: "device queue", Kind: Unknown,
			Problem:  state("the verdict depends on the queue of this volume's device, which is not visible"),
			Evidence: queueEvidence,
			Impact:   say("Behind a long queue, publishers pause for seconds whenever Linux writes many files at once"),
			Fix:      say("run the check where /sys/block shows the volume's device, or use a volume with more throughput"),
		},
	}
}

// ofRun adapts a rule that does not depend on other findings.
func ofRun(rule func(*results.Run) []Finding) func(*results.Run, []Finding) []Finding {
	return func(run *results.Run, _ []Finding) []Finding { return rule(run) }
}

// incidentChecks are what can go wrong during a run.
func incidentChecks() []Check {
	check := func(kind results.IncidentKind, title string, problem Problem, impact string, fix Text) Check {
		return Check{
			Name: string(kind), Title: title, Problem: problem, Evidence: incidentEvidence, Impact: say(impact), Fix: fix,
		}
	}
	return []Check{
		check(results.Stalled, "I/O hang", ofTarget("hung"),
			"A server on it hangs too: publishes get no ack, and its Raft groups lose their leaders",
			say("check the kernel log (dmesg) and the storage behind the volume")),
		check(results.VolumeError, "I/O error", ofTarget("returned an I/O error"),
			"From nats-server 2.14.0 on, a failed write stops the affected stream",
			say("check the kernel log (dmesg), and whether the file system was remounted read-only")),
		check(results.Corruption, "data corruption", ofTarget("returned wrong data, and is not safe for JetStream"),
			"Servers lose acknowledged messages, often without an error",
			say("keep data off this volume. Check the kernel log (dmesg), the storage and the machine's memory, "+
				"and confirm a repair with fio's verify=crc32c")),
		check(results.Unresponsive, "cluster setup", ofTarget("did not set up the workload in time"),
			"Clients cannot create streams and consumers",
			say("give the servers' logs or monitoring ports to `storebench doctor SOURCE...`")),
		check(results.Rejected, "rejected workload", state("a server rejected the workload"),
			"Your clients would get the same error",
			say("change the limit or the setting that the error names")),
		check(results.StoreFull, "full store", state("the store of a server or an account is full"),
			"Publishes fail, also those of other accounts if a server is full",
			say("free up space, or raise the volume size, max_file_store or the account's max_file. "+
				"Then restart any server that turned JetStream off")),
		check(results.ToolError, "failed step", state("a step of the run could not be completed"), "", failedStepFix),
		check(results.OutOfMemory, "out of memory", state("this machine ran out of memory during the run"), "",
			say("raise the memory limit, stop other processes that share it, or reduce the load")),
		check(results.Full, "out of space", state("the run stopped before the free space ran out"), "",
			byTarget("free up space or use a larger volume, and run the check again",
				"check the log of the server that fell behind, or raise --max-footprint")),
		check(results.LiveImpact, "impact on live data", state("the run stopped, because it slowed down live traffic"),
			"There is little spare capacity beside the live load",
			say("run it at off-peak hours, or where there is no live data")),
		check(results.Aborted, "timeout", state("operations timed out, so their latency is unknown"), "",
			say("use a faster volume, or a lighter workload")),
		check(results.SlowOperation, "stall outside the measurements", ofTarget("stalled before or between the steps"),
			"It may only have been waking up, like an automount or a disk that spins up",
			say("run the check again now: a delay for waking up will not recur, but a real stall will")),
		check(results.HostLost, "lost host", state("the host of a volume was lost, so the run stopped on all of them"), "",
			say("check that host and the connection to it, and run the check again")),
		check(results.Interrupted, "interruption", state("the run was interrupted before it had a verdict"), "", nil),
	}
}
