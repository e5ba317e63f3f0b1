package results

import (
	"cmp"
	"fmt"

	"storebench/internal/results/system"
	"storebench/internal/results/volumetype"
	"storebench/internal/text/units"
)

// OtherVolumeType is the name of a type without published limits.
const OtherVolumeType = "other"

// VolumeType is the cloud volume type of a run's volume, as far as it is known. Its limits are saved so that the run
// keeps its verdict if the vendor changes them.
type VolumeType struct {
	// Name is that of a volumetype.Type, or OtherVolumeType. It is empty if the type is unknown.
	Name string `json:"name,omitempty"`
	// IOPS and Throughput, in bytes per second, are what the type sustains without burst credits, or 0.
	IOPS       float64 `json:"iops,omitempty"`
	Throughput float64 `json:"throughput,omitempty"`
	// MeasurementsStand reports that those limits do not cap the measurements, because the type has no burst credits.
	MeasurementsStand bool `json:"measurements_stand,omitempty"`
	// Instance is set for an EBS volume on an instance that may have burst credits of its own.
	Instance *InstanceBaseline `json:"instance,omitempty"`
}

// InstanceBaseline is what an EC2 instance sustains without burst credits. The volumes of a run on one instance get equal
// parts of it.
type InstanceBaseline struct {
	IOPS       float64 `json:"iops"`
	Throughput float64 `json:"throughput"`
	// Assumed reports that the instance type is not listed, so that these are the lowest limits of similar types.
	Assumed bool `json:"assumed,omitempty"`
}

// KnownType returns what is known about the type of the run's volume, which may be nothing.
func (run *Run) KnownType() VolumeType { return *cmp.Or(run.VolumeType, &VolumeType{}) }

// SetVolumeType sets the type of the run's volume, and its size in bytes. An empty name and a size of 0 keep what the
// run has.
func (run *Run) SetVolumeType(name string, size int64) {
	name = cmp.Or(name, run.KnownType().Name, run.typeOfDefaultClass())
	run.GivenVolumeSize = cmp.Or(size, run.GivenVolumeSize)
	run.VolumeType = &VolumeType{Name: name, Instance: run.instanceBaseline()}
	if t, err := volumetype.Find(run.VolumeType.Name); err == nil {
		disks := run.Disks()
		limits, _ := t.Nearest(run.DiskSize())
		tested, _ := t.Nearest(disks.Sizes[0])
		// A volume that stands in for a smaller one may be faster, even without burst credits.
		testedIsFaster := tested.Writes.Sustained > limits.Writes.Sustained || tested.Throughput.Sustained > limits.Throughput.Sustained
		run.VolumeType.IOPS = float64(disks.Stripes) * limits.Writes.Sustained
		run.VolumeType.Throughput = float64(disks.Stripes) * limits.Throughput.Sustained
		run.VolumeType.MeasurementsStand = !limits.Bursts() && !tested.Bursts() && !testedIsFaster
	}
	for i, v := range run.Volumes { // their sizes and hosts, and so their limits, may differ
		one := run.onVolume(v)
		one.SetVolumeType(run.VolumeType.Name, 0)
		run.Volumes[i].VolumeType = one.VolumeType
	}
}

// typeOfDefaultClass returns the type of the storage class that AKS names "default" if the run tested that, and otherwise
// "". Any cluster may have a class of that name, so only the disk shows that it is the one of AKS.
func (run *Run) typeOfDefaultClass() string {
	if run.Labels["storage-class"] == "default" && run.Disks().Vendor == system.Azure {
		return "standard-ssd"
	}
	return ""
}

// instanceBaseline returns VolumeType.Instance.
func (run *Run) instanceBaseline() *InstanceBaseline {
	if run.Host.InstanceType == "" || run.Disks().Vendor != system.AWS {
		return nil
	}
	instance, listed := volumetype.FindInstance(run.Host.InstanceType)
	if !instance.Bursts {
		return nil
	}
	volumes := float64(run.Colocation.OnKernel())
	return &InstanceBaseline{IOPS: instance.IOPS / volumes, Throughput: instance.Throughput / volumes, Assumed: !listed}
}

// Disks returns the disks of the tested volume.
func (run *Run) Disks() system.Disks { return run.Volume.Disks(run.Host.Platform) }

// VolumeSize returns the bytes of the volume that the run is judged for: the user's, or else those of the file system.
func (run *Run) VolumeSize() int64 { return cmp.Or(run.GivenVolumeSize, run.Volume.SizeBytes) }

// DiskSize returns the bytes of the disk whose limits count: one stripe of the user's size, or else the smallest disk.
func (run *Run) DiskSize() int64 {
	disks := run.Disks()
	return cmp.Or(run.GivenVolumeSize/int64(disks.Stripes), disks.Sizes[0])
}

// DescribeVolumeType returns a text such as "gp2 of 10 GiB", or "" unless the type has published limits.
func (run *Run) DescribeVolumeType() string {
	if run.KnownType().IOPS == 0 {
		return ""
	}
	size := run.DiskSize()
	if t, err := volumetype.Find(run.VolumeType.Name); err == nil {
		_, size = t.Nearest(size)
	}
	text := run.VolumeType.Name + " of " + units.Size(size).Human()
	if stripes := run.Disks().Stripes; stripes > 1 {
		return fmt.Sprintf("%d × %s", stripes, text)
	}
	return text
}
