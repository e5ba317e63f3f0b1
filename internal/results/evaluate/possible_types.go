package evaluate

// A disk shows its vendor, but not its type. This file rules out only the types that the measurements contradict.

import (
	"slices"
	"strings"

	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/results/system"
	"storebench/internal/results/volumetype"
)

const (
	// savedSeconds is how much of its peak rate a disk may save up while it is idle, and then spend at once. Vendors do
	// not publish that.
	savedSeconds = 2
	// farBelow is the factor by which a disk must fall short of a type's burst IOPS to rule that type out.
	farBelow = 4
)

// possibleTypes returns the cloud volume types that fit the disks and the measurements of a run, sorted by name.
func possibleTypes(run *results.Run) (possible []volumetype.Type) {
	disks := run.Disks()
	if disks.Vendor == "" {
		return nil
	}
	bounds := boundsOf(run, disks)
	// The disks may differ in size, or stand in for one of another size.
	for _, size := range append(disks.Sizes, run.DiskSize()) {
		possible = append(possible, volumetype.Possible(disks.Vendor, size, bounds)...)
	}
	slices.SortFunc(possible, func(a, b volumetype.Type) int { return strings.Compare(a.Name, b.Name) })
	return slices.CompactFunc(possible, func(a, b volumetype.Type) bool { return a.Name == b.Name })
}

// boundsOf returns what the writes of a run show about one of its disks. Reads do not count, because any host may cache
// them.
func boundsOf(run *results.Run, disks system.Disks) (b volumetype.Bounds) {
	iops := CapacityOf(&run.Recording, metrics.WriteIOPS)
	throughput := CapacityOf(&run.Recording, metrics.WriteThroughput)
	mayCacheWrites := disks.Vendor == system.Azure // its host then explains any rate
	if !mayCacheWrites {
		count := float64(len(disks.Sizes))
		b.MinIOPS = withoutSavedCredit(iops) / count
		b.MinThroughput = withoutSavedCredit(throughput) / count
	}
	var highest float64
	for _, r := range iops.Readings {
		highest = max(highest, *r.Value)
	}
	if !iops.AtLeast && !mayLimitIOPS(run, highest) {
		b.MaxIOPS = farBelow * highest
	}
	return b
}

// withoutSavedCredit returns the lowest limit per second that allows the measured rate after a saturation of that length.
func withoutSavedCredit(c Capacity) float64 {
	lowest := c.Value
	for _, r := range c.Readings {
		seconds := r.Elapsed
		if hasSettling(r) {
			seconds = r.Settling.Seconds
		}
		lowest = min(lowest, c.Value*seconds/(seconds+savedSeconds))
	}
	return lowest
}

// mayLimitIOPS reports whether the run's cgroup or its instance, rather than its disks, may have held it to some IOPS.
func mayLimitIOPS(run *results.Run, iops float64) bool {
	hasCgroupLimit := slices.ContainsFunc(run.Volume.Devices(), func(name string) bool { return run.Host.Limits.IOLimitOn(name) != nil })
	instance := run.KnownType().Instance
	return hasCgroupLimit || instance != nil && instance.IOPS < farBelow*iops
}
