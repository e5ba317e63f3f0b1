package capacity

import (
	"maps"
	"slices"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
)

// LoadToCheck returns the one load that a check runs for w, which is a result of Workload.At. With a layout, that load
// needs at least as much for every purpose as each real server, and restarts no faster. The thresholds may include those
// that do not apply to w.
func LoadToCheck(w workload.Workload, thresholds []profiles.Threshold) workload.Workload {
	if w.Cluster == nil || w.Basis() != workload.ByLayout {
		return w
	}
	volume := Require(w, thresholds).Amounts() // on which the restarts are compared
	allPurposes := slices.Sorted(maps.Keys(purposes))
	return w.Bound(func(load workload.Workload) []float64 {
		s := newSizing(load, applyingTo(load, thresholds))
		r := s.requirements()
		needs := append(s.restartTimes(volume), r.Memory, oneIf(load.HasUnboundedStream()))
		for _, p := range allPurposes {
			needs = append(needs, r.IOPS.Of(p), r.Throughput.Of(p), inverse(r.FsyncLatency.Of(p)))
		}
		for _, t := range thresholds {
			needs = append(needs, oneIf(t.When.Holds(load)))
		}
		return needs
	})
}

// restartTimes returns the seconds of each kind of restart on a volume, for a sizing of one server.
func (s sizing) restartTimes(volume Amounts) []float64 {
	server := s.servers[0]
	throughput := max(1, volume.Throughput) // idle streams may require none
	clean, _ := server.startSeconds(metrics.Startup, volume.IOPS, volume.Throughput)
	afterCrash, _ := server.startSeconds(metrics.CrashRecovery, volume.IOPS, volume.Throughput)
	// A user's threshold may let the sequential load take the whole volume, so the warm-up keeps at least 1 B/s.
	warmup := server.workload.Warmup(workload.ReadCapacity{Volume: max(1, throughput-server.sequentialLoad())})
	replacement := server.workload.Replacement(workload.CatchupVolumes{
		Reads: throughput, Writes: throughput, Utilization: server.demand.Throughput() / throughput, Fsync: s.requiredFsync(),
	})
	return []float64{clean, afterCrash, warmup.MaxWait, replacement.Seconds}
}

func oneIf(holds bool) float64 {
	if holds {
		return 1
	}
	return 0
}
