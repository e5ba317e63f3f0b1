package capacity

import (
	"cmp"
	"math"
	"slices"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results/volumetype"
	"storebench/internal/text/units"
)

// byteCost is the CPU time that a starting server spends on one byte, in seconds.
type byteCost struct {
	rebuild float64 // of the index, after a crash
	scan    float64 // of the duplicate window
}

// The CPU time of a start, in seconds. These are medians of three starts of nats-server 2.15.3 on an AMD EPYC, for each
// cipher and for messages of 128 B to 16 KiB. lab startup tests them, together with the start-up probe.
var byteCosts = map[string]byteCost{
	workload.CipherNone:   {rebuild: 0.3e-9, scan: 0.25e-9},
	workload.CipherAES:    {rebuild: 0.85e-9, scan: 0.45e-9},
	workload.CipherChaCha: {rebuild: 5.4e-9, scan: 2e-9},
}

const (
	readPerByte       = 0.27e-9 // in the kernel, for a block that is not cached
	rebuildPerMessage = 120e-9
	rebuildPerKey     = 630e-9
	scanPerMessage    = 260e-9
	// The index of a KV bucket is loaded at every start. After a crash, the values that were replaced are deleted again.
	// Both figures are from an old bucket of 400,000 keys.
	loadPerKey     = 650e-9
	deletePerValue = 4e-6
	// restartCPUs is the number of CPUs that a server is assumed to have. Each stream can use only one.
	restartCPUs = 2
)

// startupPurposes has the purpose of each metric that times a start.
var startupPurposes = map[metrics.Metric]Purpose{
	metrics.Startup:       ForStartup,
	metrics.CrashRecovery: ForCrashRecovery,
}

// Restart is how long a server takes to start, in seconds.
type Restart struct {
	// Startup is after a clean stop.
	Startup float64
	// CrashRecovery is the worst case, in which every stream had a write just before the crash and is read in
	// full. It covers only the streams of known size, and is 0 if there are none.
	CrashRecovery float64
}

// RestartOn returns the slowest restart of any server on a volume with the given IOPS and bytes per second.
func RestartOn(w workload.Workload, iops, throughput float64) (r Restart) {
	for _, server := range newSizing(w, nil).servers {
		clean, _ := server.startSeconds(metrics.Startup, iops, throughput)
		afterCrash, _ := server.startSeconds(metrics.CrashRecovery, iops, throughput) // 0 if no size is known
		r.Startup = max(r.Startup, clean)
		r.CrashRecovery = max(r.CrashRecovery, afterCrash)
	}
	return r
}

// startSeconds returns the time of a start on a volume. It returns false for a metric that is no such time, and for a start
// after a crash unless a stream has a known size.
func (s serverSizing) startSeconds(metric metrics.Metric, iops, throughput float64) (seconds float64, known bool) {
	switch metric {
	case metrics.Startup, metrics.CrashRecovery:
		seconds = s.cpuSeconds(metric) + s.startupWork(metric).Seconds(iops, throughput)
	case metrics.StartupCached:
		seconds = s.cpuSeconds(metrics.Startup)
	case metrics.CrashRecoveryCached:
		seconds = s.cpuSeconds(metrics.CrashRecovery)
	default:
		return 0, false
	}
	isClean := metric == metrics.Startup || metric == metrics.StartupCached
	if !isClean && !slices.ContainsFunc(s.workload.Streams, isBounded) {
		return 0, false
	}
	return seconds, true
}

// requiredFsync returns the latency of a typical fsync, or a lower one if the requirements ask for that.
func (s sizing) requiredFsync() float64 {
	rate := s.most(func(server serverSizing) float64 { return strictest(server.needs()[volumetype.FsyncLatency]).Required })
	return min(workload.TypicalFsyncSeconds, 1/rate)
}

// startupWork returns the I/O of metrics.Startup or metrics.CrashRecovery.
func (s serverSizing) startupWork(metric metrics.Metric) volumetype.Work {
	work := volumetype.Work{Operations: s.demand.StartupOperations, Bytes: s.demand.StartupReads}
	if metric == metrics.CrashRecovery {
		work.Bytes = max(work.Bytes, s.demand.RecoveryReads)
	}
	return work
}

// cpuSeconds returns the part of metrics.Startup or metrics.CrashRecovery that a faster volume does not
// shorten.
func (s serverSizing) cpuSeconds(metric metrics.Metric) float64 {
	var total, slowestStream float64
	for _, g := range s.workload.Streams {
		seconds := startCPUTime(s.workload.Server, g, metric)
		total += seconds
		slowestStream = max(slowestStream, seconds/float64(g.Count))
	}
	return max(total/restartCPUs, slowestStream)
}

// cpuSeconds returns the most CPU time that any server needs.
func (s sizing) cpuSeconds(metric metrics.Metric) float64 {
	return s.most(func(server serverSizing) float64 { return server.cpuSeconds(metric) })
}

// startCPUTime returns the seconds of CPU time that all streams of g need for metrics.Startup or metrics.CrashRecovery.
func startCPUTime(server workload.Server, g workload.StreamGroup, metric metrics.Metric) float64 {
	cost := byteCosts[cmp.Or(server.Cipher, workload.CipherNone)]
	record := float64(g.RecordSize())
	window := g.WindowBytes(server.BlockSize(g))
	scan := window * (cost.scan + scanPerMessage/record)
	keys := float64(g.EffectiveKeys())
	if metric == metrics.Startup {
		return scan + window*readPerByte + keys*loadPerKey
	}
	store := max(window, float64(g.StoreSize()))
	rebuild := store*(cost.rebuild+rebuildPerMessage/record) + keys*rebuildPerKey
	rebuild += keys * float64(g.History()) * deletePerValue
	return scan + rebuild + store*readPerByte
}

// startupGoal is a user's threshold on a start-up time. job has the I/O of the start-up, and the time that
// the CPUs leave for it. That time is zero or negative if the CPUs alone take too long.
type startupGoal struct {
	threshold profiles.Threshold
	job       volumetype.Job
}

// reachable reports whether the CPUs leave any time for the I/O, so that a fast enough volume meets the goal.
func (g startupGoal) reachable() bool { return g.job.MaxSeconds > 0 }

// startupGoals returns the user's thresholds on metrics.Startup and metrics.CrashRecovery.
func (s serverSizing) startupGoals() (goals []startupGoal) {
	for _, t := range s.thresholds {
		purpose, aboutStartup := startupPurposes[t.Metric]
		if aboutStartup && purpose.mustMeet(t) {
			ioSeconds := t.Value - s.cpuSeconds(t.Metric)
			job := volumetype.Job{Work: s.startupWork(t.Metric), MaxSeconds: ioSeconds / workload.Margin}
			goals = append(goals, startupGoal{t, job})
		}
	}
	return goals
}

// startupGoals returns the goals of all servers.
func (s sizing) startupGoals() (goals []startupGoal) {
	for _, server := range s.each() {
		goals = append(goals, server.startupGoals()...)
	}
	return goals
}

// startupNeeds returns the IOPS and the throughput for the start-up goals that a volume can meet.
func (s serverSizing) startupNeeds() (iopsNeeds, throughputNeeds []Need) {
	for _, goal := range s.startupGoals() {
		if !goal.reachable() {
			continue
		}
		iops, throughput := goal.job.Rates()
		need := Need{Purpose: startupPurposes[goal.threshold.Metric], Threshold: goal.threshold.String()}
		need.Required = math.Ceil(iops)
		iopsNeeds = append(iopsNeeds, need)
		need.Required = units.RoundUp(throughput, printedDigits)
		throughputNeeds = append(throughputNeeds, need)
	}
	return iopsNeeds, throughputNeeds
}

// warmupThroughput returns the bytes per second with which no get or KV put waits for more than maxWait seconds after a reboot.
func (s serverSizing) warmupThroughput(maxWait float64) float64 {
	const slowest, fastest = 1, 1e15 // bytes per second
	forWarmup := workload.Bisect(slowest, fastest, func(throughput float64) bool {
		return s.workload.Warmup(workload.ReadCapacity{Volume: throughput}).MaxWait < maxWait
	})
	return s.sequentialLoad() + forWarmup
}
