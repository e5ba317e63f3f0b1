package results

import (
	"cmp"

	"storebench/internal/results/system"
	"storebench/internal/results/volumetype"
)

// OtherInstanceType is the name of an instance type that is not listed, and that the user knows to suffice.
const OtherInstanceType = "other"

// InstanceBaseline is what a cloud instance sustains on its network disks without burst credits. The volumes of a run on
// one instance get equal parts of it.
type InstanceBaseline struct {
	// Name is that of the instance type. It is empty if the machine hides its type, and the user has not named it.
	Name       string  `json:"name,omitempty"`
	IOPS       float64 `json:"iops"`
	Throughput float64 `json:"throughput"`
	// Assumed reports that these are only the lowest limits that may apply. Either the instance type is hidden or not
	// listed, or it is unknown whether the volume is on a network disk.
	Assumed bool `json:"assumed,omitempty"`
}

// instanceBaseline returns the part of an instance's baseline that the run's volume has, or nil if none applies. Of the
// user's instance type and the machine's own, the lower limits count.
func (run *Run) instanceBaseline() *InstanceBaseline {
	if run.ChecksCluster() { // this host has none of the volumes
		return nil
	}
	given, isGiven := volumetype.FindInstance(run.GivenInstanceType)
	if isGiven && run.onLocalDisk(given.Vendor) {
		return nil
	}
	baseline := run.ownBaseline()
	if isGiven {
		baseline = baseline.limitedTo(given)
	}
	if baseline == nil {
		return nil
	}
	volumes := float64(run.Colocation.OnKernel())
	baseline.IOPS /= volumes
	baseline.Throughput /= volumes
	return baseline
}

// ownBaseline returns the baseline of the machine that made the run. It returns nil if the measurements already show
// the machine's limits, or if the user's names take the place of an assumption.
func (run *Run) ownBaseline() *InstanceBaseline {
	vendor := run.machineVendor()
	if vendor == "" {
		return nil
	}
	volumeType := run.savedType().Name
	named, _ := volumetype.Find(volumeType) // an unknown type has no vendor
	given, _ := volumetype.FindInstance(run.GivenInstanceType)
	onNetworkDisk := run.Disks().Vendor == vendor || named.Vendor == vendor || given.Vendor == vendor
	if !onNetworkDisk && !run.hidesDisks() {
		return nil
	}

	instance, listed := volumetype.FindInstance(run.Host.InstanceType)
	if !listed {
		instance = volumetype.SlowestInstance(vendor, run.Host.InstanceType, run.Host.CPUs)
	}
	assumed := !listed || !onNetworkDisk
	userNamedIt := instance.Name == "" && given.Vendor == vendor
	userVouches := volumeType == OtherVolumeType || run.GivenInstanceType == OtherInstanceType
	if assumed && (userNamedIt || userVouches) {
		return nil
	}
	if !instance.Bursts && given.Name == "" {
		return nil
	}
	return &InstanceBaseline{Name: instance.Name, IOPS: instance.IOPS, Throughput: instance.Throughput, Assumed: assumed}
}

// machineVendor returns the cloud of the run's machine if its instances can have burst credits, and otherwise "".
func (run *Run) machineVendor() string {
	switch run.Host.Platform {
	case system.EC2:
		return system.AWS
	case system.AzureVM:
		return system.Azure
	}
	return run.Disks().Vendor // only a cloud's own machines can attach its disks
}

// Cloud returns the vendor of the cloud that the user is known to be on, or "".
func (run *Run) Cloud() string {
	named, _ := volumetype.Find(run.savedType().Name)          // an unknown type has no vendor
	given, _ := volumetype.FindInstance(run.GivenInstanceType) // and neither has an unknown instance
	return cmp.Or(named.Vendor, given.Vendor, run.machineVendor())
}

// DiskVendor returns the cloud whose network disks hold the run's volume, or may hold it unseen. It returns "" if there is
// none.
func (run *Run) DiskVendor() string {
	if run.hidesDisks() {
		return run.machineVendor()
	}
	return run.Disks().Vendor
}

// hidesDisks reports whether the volume may be on disks of this machine that it does not show, as with ZFS, Longhorn or
// Portworx.
func (run *Run) hidesDisks() bool {
	backend, kind := run.Volume.Backend()
	return backend == system.PooledBackend && !system.IsNetwork(kind)
}

// onLocalDisk reports whether the volume is on a disk inside a machine of a vendor, to which the limits of its network
// disks do not apply. A volume type says that it stands in for such a disk.
func (run *Run) onLocalDisk(vendor string) bool {
	backend, _ := run.Volume.Backend()
	named, _ := volumetype.Find(run.savedType().Name) // an unknown type has no vendor
	return run.machineVendor() == vendor && backend == system.OwnBackend && run.Disks().Vendor == "" && named.Vendor == ""
}

// limitedTo returns the lower limits of b, which may be nil, and of an instance type.
func (b *InstanceBaseline) limitedTo(instance volumetype.Instance) *InstanceBaseline {
	if b == nil || instance.IOPS <= b.IOPS && instance.Throughput <= b.Throughput {
		return &InstanceBaseline{Name: instance.Name, IOPS: instance.IOPS, Throughput: instance.Throughput}
	}
	lower := *b
	lower.IOPS = min(b.IOPS, instance.IOPS)
	lower.Throughput = min(b.Throughput, instance.Throughput)
	return &lower
}
