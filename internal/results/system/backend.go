package system

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

// Backend is what a volume shows of the storage behind it, and so of whether the volumes of other servers share its
// limits.
type Backend int

// The backends, from the least to the most likely to be shared.
const (
	// OwnBackend is a local disk, or a cloud volume with its own limits.
	OwnBackend Backend = iota
	// HiddenBackend is a hypervisor's virtual disk, or a loop device.
	HiddenBackend
	// PooledBackend is any other storage. It is known to serve many volumes, or nothing shows that it does not.
	PooledBackend
)

// The lists in this file name only what is known not to be pooled, so that a device that they miss cannot get a better
// verdict than it deserves.
var (
	// virtualKinds are the kinds of devices that are always virtual.
	virtualKinds = []string{"virtio disk", "Xen disk", "loop device"}
	// builtInKinds are the kinds of devices that are part of the machine, and have no model.
	builtInKinds = []string{"SD card or eMMC", "persistent memory", "RAM disk"}
	// localKinds are the kinds of disks on a bus that only one machine can use. A hypervisor can emulate them, which shows
	// in the model.
	localKinds = []string{"NVMe", "SATA disk", "USB disk"}
	// scsiKinds are the kinds of disks that only their model tells apart: an array can be attached by SAS, and a hypervisor
	// can pass a SAN's disk on to its guest.
	scsiKinds = []string{"SAS disk", "SCSI disk", "virtio SCSI disk", "Hyper-V disk"}

	// cloudModels match the disks of AWS, Azure, Google Cloud and Oracle Cloud that have their own limits. Azure's SCSI
	// model is missing, because any Hyper-V host has it.
	cloudModels = regexp.MustCompile(`(?i)elastic block store|msft nvme accelerator|persistentdisk|ephemeraldisk|nvme_card|` +
		`oracle blockvolume`)
	// virtualModels match the disks of hypervisors, and those of Hetzner, DigitalOcean, Linode and Scaleway. The words
	// "virtual" and "vdisk" do not suffice, because iSCSI targets use them too.
	virtualModels = regexp.MustCompile(`(?i)vmware|qemu|vbox|bhyve|^(msft )?virtual |^nutanix vdisk|^(hc|do|linode) volume|^scw `)
	// controllerModels match the volumes of a server's own RAID controller.
	controllerModels = regexp.MustCompile(`(?i)^(dell (perc|boss)|hpe? (logical volume|mr)|(lsi|avago|broadcom) (mr|smc)|` +
		`(ibm|lenovo) (serveraid|raid)|cisco ucsc|fts praid)`)
	// driveModels match SAS drives. The makers that also sell arrays need the start of the drive's model.
	driveModels = regexp.MustCompile(`(?i)^(seagate (st|xs)|hitachi hu|hgst|wdc|toshiba|kioxia|samsung|micron|sandisk)`)
)

// Backend returns the most pessimistic backend of the disks of v, with the kind of the device or the file system that
// shows it. The kind is empty if no disk is visible, as on ZFS. Such a volume may be on anything, so it counts as pooled.
func (v Volume) Backend() (backend Backend, kind string) {
	for _, l := range append([]Layer{{FileSystem: v.FileSystem}}, v.Below...) {
		if IsNetwork(l.FileSystem) {
			return PooledBackend, l.FileSystem
		}
	}
	if slices.Contains(memoryTypes, v.FileSystem) {
		return OwnBackend, v.FileSystem
	}
	disks := v.diskDevices()
	if disks == nil {
		return PooledBackend, ""
	}
	worst := slices.MaxFunc(disks, func(a, b Device) int { return cmp.Compare(a.backend(), b.backend()) })
	return worst.backend(), cmp.Or(worst.Kind, "unrecognized device")
}

func (d Device) backend() Backend {
	isLocal := slices.Contains(localKinds, d.Kind)
	isSCSI := slices.Contains(scsiKinds, d.Kind)
	switch {
	case cloudModels.MatchString(d.Model), slices.Contains(builtInKinds, d.Kind):
		return OwnBackend
	case slices.Contains(virtualKinds, d.Kind):
		return HiddenBackend
	case (isLocal || isSCSI) && virtualModels.MatchString(d.Model):
		return HiddenBackend
	case isLocal:
		return OwnBackend
	case isSCSI && (controllerModels.MatchString(d.Model) || driveModels.MatchString(d.Model)):
		return OwnBackend
	}
	return PooledBackend
}

// hasKind reports whether the kind of d starts with one of the prefixes.
func (d Device) hasKind(prefixes []string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(d.Kind, prefix) })
}
