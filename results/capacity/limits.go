package capacity

import (
	"cmp"
	"math"
	"slices"

	"storebench/internal/volumetype"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
)

const (
	// operatingPoint is the recommended share of the sustainable rate, and the load at which
	// docs/validation.md tests real clusters. The rest absorbs bursts and a replica's catch-up.
	operatingPoint = 0.7
	// exampleStored is the size that times are given for if the workload has none.
	exampleStored = 100 << 30
	// MaxCrashRecovery is in seconds: how long the startup probe of the NATS Helm chart waits.
	MaxCrashRecovery = 900.0
)

// Limits returns how far the run's workload can grow before check warns. headrooms must be complete.
func Limits(run *results.Run, demand results.Demand, headrooms []results.Headroom) *results.Capacity {
	w, c := run.Profile.Workload, &results.Capacity{}
	growth, bottleneck := maxGrowth(headrooms)
	sustainable := growth * w.Rate
	c.Rate, c.RecommendedRate, c.Bottleneck = roundDown(sustainable), roundDown(operatingPoint*sustainable), bottleneck
	c.RaftGroups, c.StoredBasis = roundDown(electableGroups(run)), cmp.Or(float64(w.Stored), exampleStored)

	for _, h := range headrooms {
		switch h.Resource {
		case results.WriteIOPS:
			if !w.Consumer.MemStorage {
				c.Consumers = roundDown(h.Ratio * float64(w.Consumers))
			}
		case results.Throughput:
			if spare := h.Measured - demand.MeanThroughput; spare > 0 {
				c.Catchup = c.StoredBasis / spare
			}
		}
	}
	c.Stored, c.StoredBySpace = profiles.StoreShare*float64(run.Volume.SizeBytes), true
	if speed := recoverySpeed(run); speed > 0 {
		c.CrashRecovery = c.StoredBasis / speed
		if inTime := speed * MaxCrashRecovery; inTime < c.Stored {
			c.Stored, c.StoredBySpace = inTime, false
		}
	}
	return c
}

// maxGrowth returns the factor by which the whole workload can grow before a resource other than space
// falls below its threshold, and that resource.
func maxGrowth(headrooms []results.Headroom) (factor float64, bottleneck results.Resource) {
	factor = math.Inf(1)
	for _, h := range headrooms {
		if growth := h.Ratio / max(1, h.FailBelow, h.WarnBelow); h.Resource != results.Space && growth < factor {
			factor, bottleneck = growth, h.Resource
		}
	}
	return factor, bottleneck
}

// roundDown rounds x down to two significant digits, or to a whole number below 10.
func roundDown(x float64) float64 {
	unit := max(1, math.Pow(10, math.Floor(math.Log10(x))-1))
	return math.Floor(x/unit) * unit
}

// electableGroups returns how many Raft groups can vote within an election timeout, or 0 if no step
// estimated that. Of several steps, the last counts.
func electableGroups(run *results.Run) (groups float64) {
	for _, step := range run.Steps {
		estimates := results.FiniteStats(profiles.Stat{Name: profiles.StatValue}, step.ByID(measure.ElectableGroups).Rounds)
		if len(estimates) > 0 {
			groups = measure.Median(estimates)
		}
	}
	return groups
}

// recoverySpeed returns the bytes per second that a server recovers after a crash, or 0. If the
// run extrapolated to its workload, the speed is consistent with that.
func recoverySpeed(run *results.Run) float64 {
	value := profiles.Stat{Name: profiles.StatValue}
	for _, m := range run.Measurements() {
		times := results.FiniteStats(value, m.Rounds)
		if m.ID == measure.CrashRecovery && len(times) > 0 {
			return float64(run.Profile.Workload.Stored) / slices.Max(times)
		}
	}
	for _, step := range run.Steps {
		if speeds := results.FiniteStats(value, step.ByID(measure.CrashRecoverySpeed).Rounds); len(speeds) > 0 {
			return slices.Min(speeds)
		}
	}
	return 0
}

// VolumeType is a vendor's volume type, evaluated by its published limits.
type VolumeType struct {
	Title string `json:"title"`
	// MinSize is the smallest sufficient size in bytes, or 0 if there is none; Shortfall then has the reason.
	MinSize   int64  `json:"min_size,omitempty"`
	Shortfall string `json:"shortfall,omitempty"`
	// Provisioned reports that the limits are the highest that can be bought, not the baseline.
	Provisioned bool `json:"provisioned,omitempty"`
	// CrashRecovery is the seconds to read the stored bytes at MinSize; 0 if there are none.
	CrashRecovery float64 `json:"crash_recovery_seconds,omitempty"`
}

// VolumeTypes returns all known volume types, each with the smallest size at which the sustained
// demand is within the recommended share of its limits.
func VolumeTypes(d profiles.Demand) (all []VolumeType) {
	need := volumetype.Need{
		Sustained:   volumetype.Load{Writes: d.WriteIOPS / operatingPoint, Bytes: max(d.MeanThroughput/operatingPoint, d.RecoveryReads/MaxCrashRecovery)},
		WorstMinute: volumetype.Load{Writes: max(d.WriteIOPS, d.ElectionIOPS), Bytes: max(d.MeanThroughput, d.Throughput)},
	}
	for _, t := range volumetype.All() {
		v := VolumeType{Title: t.Title, Provisioned: t.Provisioned}
		v.MinSize, v.Shortfall = t.Smallest(need, int64(d.Space))
		if limits, err := t.At(v.MinSize); err == nil && limits.Throughput.Sustained > 0 {
			v.CrashRecovery = d.RecoveryReads / limits.Throughput.Sustained
		}
		all = append(all, v)
	}
	return all
}
