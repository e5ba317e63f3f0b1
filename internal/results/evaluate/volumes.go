package evaluate

// In a run on several volumes, each is judged like a single one, by the capacity that it had while all of them were
// saturated. Those rates cover the same time, so they add up. The worst decides. This file also compares those capacities with
// the ones that each volume had alone, which shows whether they share a limit.

import (
	"cmp"
	"slices"

	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/results/measure"
)

// Judged is a run with its verdict.
type Judged struct {
	Run     *results.Run
	Verdict Verdict
}

// Volumes returns the verdict of each volume of a check, without the findings on the servers and the regression gate.
func Volumes(check *results.Check) (volumes []Judged) {
	for _, run := range check.Volumes {
		volumes = append(volumes, Judged{run, ofVolume(run)})
	}
	return volumes
}

// Worst returns the volume that decides the verdict of a check. Its verdict also has the findings on the whole check.
func Worst(volumes []Judged) Judged {
	worst := slices.MinFunc(volumes, worstFirst)
	worst.Verdict = worst.Verdict.withWholeCheck(worst.Run)
	return worst
}

// OfCheck returns the Worst of the Volumes of a check.
func OfCheck(check *results.Check) Judged { return Worst(Volumes(check)) }

// WorstVolume is like OfCheck, but leaves out the findings on the whole check. No measurement can change those.
func WorstVolume(check *results.Check) Judged { return slices.MinFunc(Volumes(check), worstFirst) }

// worstFirst orders volumes by their status, then by their worst problem, and then by their highest utilization.
func worstFirst(a, b Judged) int {
	problemsA := a.Verdict.Problems()
	problemsB := b.Verdict.Problems()
	byProblem := cmp.Compare(len(problemsB), len(problemsA))
	if len(problemsA) > 0 && len(problemsB) > 0 {
		byProblem = BySeverity(problemsA[0], problemsB[0])
	}
	utilization := func(run *results.Run) float64 {
		return max(utilizationOf(run, metrics.IOPSUtilization), utilizationOf(run, metrics.ThroughputUtilization))
	}
	return cmp.Or(cmp.Compare(b.Verdict.Status, a.Verdict.Status), byProblem, cmp.Compare(utilization(b.Run), utilization(a.Run)))
}

// Sharing is whether volumes share a limit.
type Sharing string

// The values of Sharing.
const (
	SharedLimit    Sharing = "shared"
	SeparateLimits Sharing = "separate"
	// SharingUnknown means that storebench, or the CPUs of its machine, may have limited the volumes together, or
	// that only one of them was slower than alone.
	SharingUnknown Sharing = "unknown"
)

// CombinedCapacity is the IOPS or the throughput of volumes that were tested together. A throughput is that for the
// workload's mix of reads and writes.
type CombinedCapacity struct {
	// Metric is metrics.IOPSUtilization or metrics.ThroughputUtilization.
	Metric metrics.Metric `json:"metric"`
	// Needed and Together are the sums of the volumes, and Alone is their median.
	VolumeCapacity
	Limit Sharing `json:"limit"`
	// SharedBy has the names of the volumes that share the limit, which may be only some, and Shared is their capacity.
	SharedBy []string       `json:"shared_by,omitempty"`
	Shared   VolumeCapacity `json:"-"`
	// Slower has the names of the volumes that are much slower than the others, even alone.
	Slower  []string         `json:"slower,omitempty"`
	Volumes []VolumeCapacity `json:"-"`
}

// VolumeCapacity is what a volume has while the others are idle, and while they are saturated too.
type VolumeCapacity struct {
	Needed   float64 `json:"needed"`
	Alone    float64 `json:"alone"`
	Together float64 `json:"together"`
	// These mark lower bounds; see Capacity.
	AloneAtLeast    bool `json:"alone_at_least,omitempty"`
	TogetherAtLeast bool `json:"together_at_least,omitempty"`
}

// Utilization returns the fraction of the capacity together that is needed.
func (c VolumeCapacity) Utilization() float64 { return c.Needed / c.Together }

// Two capacities differ by more than the noise of their short rounds if one is below these fractions of the other.
const (
	// sharedFraction is halfway between separate limits and a limit that two volumes share.
	sharedFraction = 0.75
	slowerFraction = 0.6
)

// CombinedCapacities returns the IOPS and the throughput, as far as every volume of a check has measured them.
func CombinedCapacities(check *results.Check) (combined []CombinedCapacity) {
	for _, metric := range []metrics.Metric{metrics.IOPSUtilization, metrics.ThroughputUtilization} {
		if c, measured := combine(check.Volumes, metric); measured {
			combined = append(combined, c)
		}
	}
	return combined
}

// combine returns the combined capacity behind a utilization.
func combine(volumes []*results.Run, metric metrics.Metric) (c CombinedCapacity, measured bool) {
	c.Metric = metric
	var alone []float64
	for _, one := range volumes {
		v, measured := volumeCapacity(one, metric)
		if !measured {
			return c, false
		}
		c.Volumes = append(c.Volumes, v)
		alone = append(alone, v.Alone)
	}
	c.VolumeCapacity = totalOf(c.Volumes)

	// If all together have little more than one alone, even a volume that won most of that is a part of the pool.
	allShare := !c.TogetherAtLeast && sharedFraction*c.Together < slices.Min(alone)
	var sharing []VolumeCapacity
	for i, v := range c.Volumes {
		dropped := !v.TogetherAtLeast && v.Together < sharedFraction*v.Alone
		if allShare || dropped {
			sharing = append(sharing, v)
			c.SharedBy = append(c.SharedBy, volumes[i].Name)
		}
		others := slices.Delete(slices.Clone(alone), i, i+1)
		if !v.AloneAtLeast && v.Alone < slowerFraction*measure.Median(others) {
			c.Slower = append(c.Slower, volumes[i].Name)
		}
	}
	switch {
	case len(sharing) > 1:
		c.Limit = SharedLimit
		c.Shared = totalOf(sharing)
	case c.TogetherAtLeast, len(sharing) == 1:
		c.Limit = SharingUnknown
		c.SharedBy = nil
	default:
		c.Limit = SeparateLimits
	}
	return c, true
}

// totalOf returns the sums of several volumes, with the median of what they have alone.
func totalOf(volumes []VolumeCapacity) (total VolumeCapacity) {
	var alone []float64
	for _, v := range volumes {
		total.Needed += v.Needed
		total.Together += v.Together
		total.AloneAtLeast = total.AloneAtLeast || v.AloneAtLeast
		total.TogetherAtLeast = total.TogetherAtLeast || v.TogetherAtLeast
		alone = append(alone, v.Alone)
	}
	total.Alone = measure.Median(alone)
	return total
}

// volumeCapacity returns the capacity of one volume behind a utilization. If the run ended before its workload, the
// need is that of the model.
func volumeCapacity(run *results.Run, metric metrics.Metric) (c VolumeCapacity, measured bool) {
	demand := DemandOf(run)
	if demand == nil {
		demand = demandFrom(run.Workload.Demand())
	}
	// Block loads are measured only together, so the comparison counts all reads as sequential.
	demand.RandomReads = 0
	usesOf := func(run *results.Run) []Use {
		if metric == metrics.ThroughputUtilization {
			return sequentialUses(run, *demand)
		}
		return Uses(run, *demand, metric)
	}
	together := usesOf(run)
	alone := usesOf(withRoundsAlone(run))
	if together == nil || alone == nil || run.HasIncident(results.Stalled, results.Corruption) {
		return c, false
	}
	isLowerBound := func(u Use) bool { return u.Capacity.AtLeast }
	c.Needed, c.Together = Finding{Uses: together}.NeededAndMeasured()
	_, c.Alone = Finding{Uses: alone}.NeededAndMeasured()
	c.Alone = max(c.Alone, c.Together) // it may have been slow by chance
	c.TogetherAtLeast = slices.ContainsFunc(together, isLowerBound)
	c.AloneAtLeast = slices.ContainsFunc(alone, isLowerBound)
	return c, c.Together > 0 && c.Alone > 0
}

// withRoundsAlone returns a copy of the run of one volume, whose capacities are those that it had alone.
func withRoundsAlone(run *results.Run) *results.Run {
	alone := *run
	alone.Colocation = results.Colocation{}
	alone.Rounds = roundsAlone(run)
	return &alone
}
