package simrun

import (
	"slices"

	"storebench/internal/sim"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
)

// Intervals in seconds at which the truth is sampled. Neither divides the period of a fault.
const fineInterval, coarseInterval = 4.9973e-3, 0.09973

// truths compute the ground truth of each metric for a run of duration seconds:
//
//   - fsync: the latency of one that arrives at any moment; with several writers, that of the
//     commit in progress and the next;
//   - a store with sync always: the latency from its due time at the workload's rate, with a
//     follower's fsync if it is replicated; by default it does not wait for the volume;
//   - a state file, a storm, a restart: the duration of one that starts at any moment;
//   - a periodic sync: the longest time for which it locks one stream;
//   - rates: the steady state, after any cache has filled.
var truths = map[string]func(v *sim.Volume, s *step, duration float64) sim.Truth{
	"fsync.fdatasync": func(v *sim.Volume, s *step, duration float64) sim.Truth {
		return v.Isolated(duration, fineInterval, func(d *sim.Disk, t float64) float64 {
			for range min(2, int(s.param("concurrency"))) {
				t = d.Commit(t)
			}
			return t
		})
	},
	"canary.write": func(v *sim.Volume, _ *step, duration float64) sim.Truth {
		return v.Isolated(duration, fineInterval, (*sim.Disk).Commit)
	},
	"fsync.throughput": func(v *sim.Volume, _ *step, duration float64) sim.Truth {
		bare := *v
		bare.Cache = 0
		return sim.Truth{Rate: bare.ClosedLoop(duration, 1, writeAndSync).Rate * syncEvery}
	},
	"block-write.store": func(v *sim.Volume, s *step, duration float64) sim.Truth {
		streams, always, shared := int(s.param("streams")), s.Parameters["sync"] == "always", s.Parameters["fsyncs"] == "shared"
		switch {
		case s.Parameters["mode"] == "closed" && shared:
			truth := v.ClosedLoop(duration, streams, func(d *sim.Disk, t float64) float64 { return d.Commit(t) + v.FollowerFsync(t, duration) })
			return sim.Truth{Rate: truth.Rate * s.param("concurrency") / float64(streams)}
		case s.Parameters["mode"] == "closed" && always:
			return v.ClosedLoop(duration, streams, (*sim.Disk).Commit)
		case s.Parameters["mode"] == "closed":
			return sim.Truth{Rate: float64(streams) / closedLoopStore}
		case always:
			return v.SyncedStores(duration, s.param("rate"), streams, shared)
		}
		return sim.Truth{Latencies: []float64{openLoopStore}}
	},
	"write-iops.iops": func(v *sim.Volume, s *step, duration float64) sim.Truth {
		batch := s.param("queue-depth")
		return sim.Truth{Rate: batch * v.ClosedLoop(duration, 1, func(d *sim.Disk, t float64) float64 { return d.SmallWrites(t, batch) }).Rate}
	},
	"block-sync.store_outside_sync": func(*sim.Volume, *step, float64) sim.Truth {
		return sim.Truth{Latencies: []float64{openLoopStore}}
	},
	"block-sync.stall": infrequentTruth(func(d *sim.Disk, s *step, t float64) float64 {
		longest, next := 0.0, t
		for range int(s.param("streams")) {
			locked, end := d.Sync(next, s.dirtyBytes())
			longest, next = max(longest, end-locked), end
		}
		return t + longest
	}),
	"full-state.during": infrequentTruth(func(d *sim.Disk, s *step, t float64) float64 { return d.WriteState(t, s.param("dirty")) }),
	"full-state.alone": func(v *sim.Volume, _ *step, duration float64) sim.Truth {
		return v.Isolated(duration, coarseInterval, writeStateAlone)
	},
	"last-checksum.cold": func(v *sim.Volume, s *step, duration float64) sim.Truth {
		return v.Isolated(duration, coarseInterval, func(d *sim.Disk, t float64) float64 { return d.Read(t, s.param("block-size")) })
	},
	"recovery.restart": infrequentTruth(func(d *sim.Disk, _ *step, t float64) float64 { return d.Restart(t) }),
	"term-vote.election": infrequentTruth(func(d *sim.Disk, s *step, t float64) float64 {
		return d.ElectionStorm(t, s.param("groups"))
	}),
}

// infrequentTruth returns an entry of truths for an operation that a run performs only a few times.
// op returns its completion time.
func infrequentTruth(op func(d *sim.Disk, s *step, t float64) float64) func(*sim.Volume, *step, float64) sim.Truth {
	return func(v *sim.Volume, s *step, duration float64) sim.Truth {
		truth := v.Isolated(duration, coarseInterval, func(d *sim.Disk, t float64) float64 { return op(d, s, t) })
		truth.Infrequent = true
		return truth
	}
}

// thresholdTruth is the ground truth of one threshold on one step.
type thresholdTruth struct {
	threshold *profiles.Threshold
	step      string
	met       bool
	margin    float64 // one of sim.Margins, or 1
}

// thresholdTruths returns the ground truth of all thresholds of a run.
func thresholdTruths(v *sim.Volume, run *results.Run) (all []thresholdTruth) {
	known, duration := map[string]sim.Truth{}, run.Ended.Sub(run.Started).Seconds()
	for i := range run.Profile.Thresholds {
		threshold := &run.Profile.Thresholds[i]
		for _, recorded := range run.Steps {
			s := &step{Step: recorded}
			if s.Informative || !s.measures(threshold) {
				continue
			}
			metric := threshold.Probe + "." + threshold.Metric
			truth, ok := known[s.Title()+metric]
			if !ok {
				truth = truths[metric](v.WarmedUp(), s, duration)
				known[s.Title()+metric] = truth
			}
			th := thresholdTruth{threshold: threshold, step: s.Title()}
			switch threshold.Stat.Name {
			case profiles.StatQuantile:
				th.met, th.margin = truth.MeetsLatency(threshold.Value, 1-threshold.Stat.Quantile)
			case profiles.StatMax:
				th.met, th.margin = truth.MeetsLatency(threshold.Value, 0)
			default:
				th.met, th.margin = truth.MeetsRate(threshold.Value)
			}
			all = append(all, th)
		}
	}
	return all
}

// measures reports whether a threshold applies to the step, even if the run ended before its first round.
func (s *step) measures(threshold *profiles.Threshold) bool {
	if threshold.Probe == "full-state" && (threshold.Metric == "alone") != (s.Parameters["mode"] == "alone") {
		return false
	}
	if len(s.Measurements) == 0 && (threshold.Metric != "throughput" || s.Parameters["pattern"] == "sequential") {
		return s.MayMeasure(threshold)
	}
	return slices.ContainsFunc(s.Measurements, func(m measure.Measurement) bool {
		return threshold.Matches(profiles.Subject{Step: s.Name, Probe: s.Probe, Metric: m.Metric, Labels: s.Parameters})
	})
}
