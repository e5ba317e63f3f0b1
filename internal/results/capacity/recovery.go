package capacity

// This file has the one answer of check and plan on restarts and replacements.

import (
	"math"

	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/volumetype"
	"storebench/internal/text/units"
)

// Recovery is what it takes to restart or to replace a server on some volume.
type Recovery struct {
	// Start is the seconds of a start after a clean stop, or 0 if that was not measured.
	Start float64 `json:"-"`
	// AfterCrash is the seconds of a start that reads all streams of known size, or 0 if there are none.
	AfterCrash float64 `json:"crash_recovery_seconds,omitempty"`
	// Replacement is nil if no stream is replicated.
	Replacement *workload.Replacement `json:"replacement"`
	// ForQuickAcks is the bytes per second, with the margin, with which acks keep the promise of a PASS during a
	// replacement. It is 0 if they do on this volume.
	ForQuickAcks float64             `json:"throughput_for_quick_acks,omitempty"`
	Memory       workload.MemoryNeed `json:"memory"`
	// MemoryForQuickAcks is Memory.Catchup on a volume with that throughput, which takes more.
	MemoryForQuickAcks workload.MemoryLimits `json:"memory_for_quick_acks,omitzero"`
	// Pod also holds on that volume.
	Pod PodSettings `json:"pod"`
	// Restart is set only for a volume that was not measured.
	Restart Restart `json:"-"`
}

// PodSettings are the settings with which Kubernetes lets a server stop, start and catch up.
type PodSettings struct {
	// FailureThreshold is that of the startup probe. It leaves out the streams of unknown size.
	FailureThreshold int64 `json:"failure_threshold,omitempty"`
	// GracePeriod is terminationGracePeriodSeconds.
	GracePeriod int64 `json:"grace_period_seconds"`
	// MemoryLimit and GoMemLimit are in bytes.
	MemoryLimit float64 `json:"memory_limit"`
	GoMemLimit  float64 `json:"gomemlimit"`
}

// RecoveryOf returns the recovery on the volume of a run, or nil if the run does not show the capacity of a volume. Of
// several volumes, the slowest decides.
func RecoveryOf(check *results.Check) *Recovery {
	iops, throughput := math.Inf(1), math.Inf(1)
	var longestStart, sharedLoad float64
	var r Recovery
	for _, run := range check.Volumes {
		volume, ok := measuredVolumeOf(run)
		if !ok || evaluate.DemandOf(run) == nil {
			return nil
		}
		iops = min(iops, volume.iops.Value)
		throughput = min(throughput, volume.throughput.Value)
		longestStart = max(longestStart, evaluate.LongestStart(run))
		sharedLoad = max(sharedLoad, evaluate.LoadOfSharedBackend(run))
		r.Start = max(r.Start, evaluate.StartupOf(run, metrics.Startup).Seconds)
		r.AfterCrash = max(r.AfterCrash, evaluate.StartupOf(run, metrics.CrashRecovery).Seconds)
		r.Replacement = worseReplacement(r.Replacement, evaluate.ReplacementOf(run))
		if need := evaluate.MemoryNeedOf(run, 0); need.Catchup.WithoutGoMemLimit >= r.Memory.Catchup.WithoutGoMemLimit {
			r.Memory = need
		}
	}
	run := check.Volumes[0]
	s, _ := sizingOfRun(run, run.Thresholds)
	if len(run.Rounds.Readings(metrics.Startup)) == 0 { // the run has ended before that step
		modeled := s.restartOn(iops, throughput)
		r.AfterCrash = modeled.CrashRecovery
		longestStart = max(longestStart, modeled.Startup, modeled.CrashRecovery)
	}
	s.addQuickAcks(&r, sharedLoad)
	r.Pod = s.podSettings(r, longestStart, iops, throughput)
	return &r
}

// worseReplacement returns the longer time and the longer wait of two replacements. Either may be nil.
func worseReplacement(a, b *workload.Replacement) *workload.Replacement {
	if a == nil || b == nil {
		return b
	}
	worse := *a
	worse.Wait = max(a.Wait, b.Wait)
	worse.Seconds = max(a.Seconds, b.Seconds)
	worse.Never = a.Never || b.Never
	if worse.Never {
		worse.Seconds = 0
	}
	return &worse
}

// recoveryOn returns the recovery on a volume with published limits.
func (s sizing) recoveryOn(limits volumetype.Limits) Recovery {
	throughput := limits.Throughput
	restart := s.restartOn(limits.Reads.Sustained, throughput.Sustained)
	r := Recovery{AfterCrash: restart.CrashRecovery, Memory: memoryOn(s.workload, limits), Restart: restart}
	if s.workload.Replicated() {
		r.Replacement = &restart.Replacement
	}
	s.addQuickAcks(&r, 0)
	r.Pod = s.podSettings(r, restart.longestStart(), limits.Writes.Sustained, throughput.Sustained)
	return r
}

// memoryOn returns the memory that a server of w needs on a volume, whose burst credits also speed up a copy.
func memoryOn(w workload.Workload, limits volumetype.Limits) workload.MemoryNeed {
	fastest := limits.Throughput.OneMinuteRate()
	return w.MemoryNeed(fastest, fastest)
}

// addQuickAcks sets ForQuickAcks and its memory. sharedLoad is the bytes per second of all servers if they share a backend, and
// otherwise 0.
func (s sizing) addQuickAcks(r *Recovery, sharedLoad float64) {
	promised := results.PassPromise.Ack.Seconds()
	if r.Replacement == nil || r.Replacement.Wait < promised {
		return
	}
	r.ForQuickAcks = withMargin(s.most(func(server serverSizing) float64 {
		return rateToFinish(max(sharedLoad, server.demand.Throughput()), server.workload.Catchup().WaitBytes())(promised)
	}))
	r.MemoryForQuickAcks = s.workload.MemoryNeed(r.ForQuickAcks, r.ForQuickAcks).Catchup
}

// podSettings returns the settings for a recovery on a volume with some IOPS and bytes per second.
func (s sizing) podSettings(r Recovery, longestStart, iops, throughput float64) PodSettings {
	const leastMemory = 1 << 30 // the model leaves out the clients' connections and their buffers
	memory := max(r.Memory.Catchup.WithGoMemLimit, r.MemoryForQuickAcks.WithGoMemLimit)
	server := s.workload.Server
	ownGoMemLimit := float64(server.GoMemLimit)
	if server.HasMemoryLimit() {
		memory = max(memory, float64(server.Memory))
	} else {
		memory = max(memory, s.workload.RequiredMemory(), leastMemory, ownGoMemLimit*4/3)
	}
	goMemLimit := workload.GoMemLimitFor(memory)
	server.Memory = units.Size(memory)
	server.MemoryAssumed = false
	if server.MemoryRisk(r.Memory) == workload.MemorySuffices { // only a GOMEMLIMIT that is too high may be lowered
		goMemLimit = max(goMemLimit, ownGoMemLimit)
	}
	return PodSettings{
		FailureThreshold: evaluate.FailureThreshold(longestStart),
		GracePeriod:      gracePeriod(s.most(func(server serverSizing) float64 { return server.stopSeconds(iops, throughput) })),
		MemoryLimit:      memory,
		GoMemLimit:       goMemLimit,
	}
}

// stopSeconds returns the time in which a server writes its unsynced data, and then a snapshot of each Raft group and the
// state of each stream. Each of those takes about the I/O of a vote.
func (s serverSizing) stopSeconds(iops, throughput float64) float64 {
	const filesPerGroup = 2
	return s.workload.WritebackBurst().Unlimited/max(1, throughput) + filesPerGroup*s.demand.ElectionWrites/max(1, iops)
}

// gracePeriod returns the terminationGracePeriodSeconds that allows twice the time of a stop, after the lame duck mode of the
// NATS Helm chart. It is at least the chart's default.
func gracePeriod(stopSeconds float64) int64 {
	const (
		lameDuckSeconds = 40 // lame_duck_grace_period and lame_duck_duration
		defaultSeconds  = 60
		step            = 10
	)
	return max(defaultSeconds, int64(math.Ceil((lameDuckSeconds+2*stopSeconds)/step))*step)
}
