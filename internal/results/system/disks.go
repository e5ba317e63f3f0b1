package system

import (
	"slices"
	"strings"
)

// The vendors whose network disks can have burst credits, as package volumetype names them.
const (
	AWS   = "AWS"
	Azure = "Azure"
)

// multipath is the only kind of device that has both members and a queue of its own.
const multipath = "multipath"

// stackedKinds are the prefixes of the kinds of devices that store their data on other devices of the same machine.
var stackedKinds = []string{"LVM volume", "dm-crypt", multipath, "device mapper", "software RAID", "bcache", ThinPool}

// Vendor returns AWS or Azure if d is a network disk of that cloud, and otherwise "". A disk never shows its type.
func (d Device) Vendor(platform Platform) string {
	model := strings.ToLower(d.Model)
	switch {
	case model == "amazon elastic block store":
		return AWS
	case d.Kind == "Xen disk" && platform == EC2: // it has no model
		return AWS
	case model == "msft nvme accelerator v1.0":
		return Azure
	case model == "msft virtual disk" && platform != HyperV:
		return Azure
	}
	return ""
}

// Disks are the disks that hold a volume, below any partitions, LVM, encryption and RAID.
type Disks struct {
	// Vendor is that of Device.Vendor. If a volume has such disks, its others do not count.
	Vendor string
	// Sizes has the bytes of each disk, the smallest first. It is never empty.
	Sizes []int64
	// Stripes is the number of disks that are certain to share the load evenly. That holds only for RAID 0: a mirror
	// writes to each disk, and the files of a logical volume may all be on one.
	Stripes int
}

// Disks returns the disks of v. If the size of one is unknown, it counts as an equal part of the file system.
func (v Volume) Disks(platform Platform) Disks {
	devices := v.diskDevices()
	disks := Disks{Stripes: 1}
	if i := slices.IndexFunc(devices, func(d Device) bool { return d.Vendor(platform) != "" }); i >= 0 {
		disks.Vendor = devices[i].Vendor(platform)
		devices = slices.DeleteFunc(devices, func(d Device) bool { return d.Vendor(platform) != disks.Vendor })
	}
	if len(devices) == 0 {
		devices = []Device{{}}
	}
	for _, d := range devices {
		// Clouds sell whole GiB. A disk made from an image can be slightly larger, without being of the next tier.
		size := d.DiskSize - d.DiskSize%(1<<30)
		if size <= 0 {
			size = v.SizeBytes / int64(len(devices))
		}
		disks.Sizes = append(disks.Sizes, size)
	}
	slices.Sort(disks.Sizes)
	if v.stripesOver(len(devices)) {
		disks.Stripes = len(devices)
	}
	return disks
}

// allDevices returns the volume's device and those below it, from the top down.
func (v Volume) allDevices() []Device {
	devices := []Device{v.Device}
	for _, l := range v.Below {
		if l.Details != nil {
			devices = append(devices, *l.Details)
		}
	}
	return devices
}

// DiskNames returns the kernel's names of the disks of v, as far as they are visible.
func (v Volume) DiskNames() (names []string) {
	for _, d := range v.diskDevices() {
		if d.Disk != "" {
			names = append(names, d.Disk)
		}
	}
	return names
}

// diskDevices returns one device for each disk of v.
func (v Volume) diskDevices() (disks []Device) {
	for _, d := range v.allDevices() {
		isAbsent := d.Name == "" && d.Number == "" && d.Model == ""
		isListed := slices.ContainsFunc(disks, func(other Device) bool { return d.Disk != "" && other.Disk == d.Disk })
		if !isAbsent && !isListed && !d.hasKind(stackedKinds) {
			disks = append(disks, d)
		}
	}
	return disks
}

// stripesOver reports whether v is on a RAID 0 with the given number of members.
func (v Volume) stripesOver(disks int) bool {
	return slices.ContainsFunc(v.allDevices(), func(d Device) bool {
		members := map[string]bool{} // a layer repeats if several paths lead to it
		for _, l := range v.Below {
			if l.Via == MemberOf(d.Disk) {
				members[l.Device] = true
			}
		}
		return d.Kind == "software RAID (raid0)" && len(members) == disks
	})
}
