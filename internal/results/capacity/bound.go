package capacity

import (
	"maps"
	"slices"

	"storebench/internal/profiles"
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
		restart := s.restartOn(volume.IOPS, volume.Throughput)
		needs := []float64{
			r.Memory, restart.Startup, restart.CrashRecovery, restart.Warmup.MaxWait, oneIf(load.HasUnboundedStream()),
			restart.Replacement.Seconds,
		}
		for _, p := range allPurposes {
			needs = append(needs, r.IOPS.Of(p), r.Throughput.Of(p), inverse(r.FsyncLatency.Of(p)))
		}
		for _, t := range thresholds {
			needs = append(needs, oneIf(t.When.Holds(load)))
		}
		return needs
	})
}

func oneIf(holds bool) float64 {
	if holds {
		return 1
	}
	return 0
}
