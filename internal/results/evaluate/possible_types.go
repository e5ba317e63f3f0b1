package evaluate

// A disk shows its vendor, but not its type. This file rules out only the types that are too slow for the measurements.
// A slow measurement rules out nothing, because it would then improve the verdict.

import (
	"slices"
	"strings"

	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/results/measure"
	"storebench/internal/results/system"
	"storebench/internal/results/volumetype"
)

// possibleTypes returns the cloud volume types that fit the disks and the measurements of a run, sorted by name.
func possibleTypes(run *results.Run) (possible []volumetype.Type) {
	disks := run.Disks()
	vendor := run.DiskVendor()
	if vendor == "" {
		return nil
	}
	bounds := boundsOf(run, disks)
	// The disks may differ in size, or stand in for one of another size.
	for _, size := range append(disks.Sizes, run.DiskSize()) {
		possible = append(possible, volumetype.Possible(vendor, size, bounds)...)
	}
	slices.SortFunc(possible, func(a, b volumetype.Type) int { return strings.Compare(a.Name, b.Name) })
	return slices.CompactFunc(possible, func(a, b volumetype.Type) bool { return a.Name == b.Name })
}

// boundsOf returns what the writes of a run show about one of its disks. Reads do not count, because any host may cache
// them.
func boundsOf(run *results.Run, disks system.Disks) (b volumetype.Bounds) {
	if disks.Vendor != system.AWS { // Azure's hosts may cache writes too, as may a file system that hides its disks
		return b
	}
	count := float64(len(disks.Sizes))
	b.MinIOPS = withoutSavedCredit(CapacityOf(&run.Recording, metrics.WriteIOPS)) / count
	b.MinThroughput = withoutSavedCredit(CapacityOf(&run.Recording, metrics.WriteThroughput)) / count
	return b
}

// withoutSavedCredit returns the lowest limit per second that allows the measured rate after a saturation of that length.
func withoutSavedCredit(c Capacity) float64 {
	lowest := c.Value
	for _, r := range c.Readings {
		seconds := r.Elapsed
		if r.Saturation != nil {
			seconds = r.Saturation.Seconds
		}
		lowest = min(lowest, measure.WithoutSavedCredit(c.Value, seconds))
	}
	return lowest
}
