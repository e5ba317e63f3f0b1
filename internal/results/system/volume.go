// Package system defines the description of the volume and the machine that a result file records:
// file system, block devices, durability and cgroup limits. It is plain data and makes no
// system calls.
package system

import "slices"

// Volume describes the file system of a directory and the devices below it. It contains no host
// name, no user name and only allow-listed mount options, so that it can be shared.
type Volume struct {
	// Path is absolute, with symbolic links resolved.
	Path string `json:"path"`
	// MountPoint is where the file system or its bind mount is mounted; empty if unknown.
	MountPoint string `json:"mount_point,omitempty"`
	// FileSystem is the type as MountType returns it, such as ext4 or fuse.s3fs.
	FileSystem string `json:"file_system,omitempty"`
	// Number is the file system's major:minor in the mount table. It differs from Device.Number for
	// btrfs and for file systems without a block device.
	Number string `json:"number,omitempty"`
	// MountOptions are the options that affect the measurements.
	MountOptions []string `json:"mount_options,omitempty"`
	ReadOnly     bool     `json:"read_only"`

	SizeBytes int64 `json:"size_bytes"`
	// FreeBytes counts root's reserve, AvailableBytes does not.
	FreeBytes      int64 `json:"free_bytes"`
	AvailableBytes int64 `json:"available_bytes"`
	BlockSizeBytes int64 `json:"block_size_bytes"`
	// Pool names the pool that limits the free space, if any; see Free.Pool.
	Pool string `json:"pool,omitempty"`
	// Inodes is 0 when the file system has no fixed number of them (btrfs).
	Inodes     int64 `json:"inodes"`
	InodesFree int64 `json:"inodes_free"`

	// Device is the block device whose counters show the volume's I/O: for an
	// overlay, the device of its upper directory.
	Device Device `json:"device"`
	// Below lists the underlying layers from the top down, if there is more than one device.
	Below      []Layer    `json:"below,omitempty"`
	Durability Durability `json:"durability"`
	// ThinPool is set if the volume is on a device-mapper thin pool.
	ThinPool *ThinPoolInfo `json:"thin_pool,omitempty"`
	// Unresponsive reports that the volume did not respond, so that only mount table data is known.
	Unresponsive bool `json:"unresponsive,omitempty"`
	// Incomplete is set if the inspection timed out before the volume either responded or counted
	// as unresponsive.
	Incomplete bool `json:"incomplete,omitempty"`
	// Notes explain what could not be determined.
	Notes []string `json:"notes,omitempty"`
}

// OnBlockDevice reports whether the volume is known to be on a block device.
func (v Volume) OnBlockDevice() bool { return v.Device.Name != "" }

// SizeKnown reports whether the size and the free space of the volume were determined.
func (v Volume) SizeKnown() bool { return v.SizeBytes > 0 }

// Devices returns the names of the block devices, from the file system's own down to the disks.
func (v Volume) Devices() (names []string) {
	add := func(d Device) {
		for _, name := range []string{d.Name, d.Disk} {
			if name != "" && !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	add(v.Device)
	for _, l := range v.Below {
		if l.Details != nil {
			add(*l.Details)
		}
	}
	return names
}

// FreeSpace returns the free space at the time of inspection.
func (v Volume) FreeSpace() Free {
	return Free{
		Bytes: v.AvailableBytes, Size: v.SizeBytes, Pool: v.Pool,
		Inodes: v.InodesFree, InodesKnown: v.Inodes > 0,
	}
}

// Device is a block device. Empty fields are unknown.
type Device struct {
	// Name is the device's name in /proc/diskstats: a whole disk or a partition.
	Name string `json:"name,omitempty"`
	// Disk is the whole disk that Name is part of; the same as Name for a
	// whole disk.
	Disk string `json:"disk,omitempty"`
	// Number is major:minor.
	Number string `json:"number,omitempty"`
	// Source is the device as the mount names it. Sources that are not local
	// devices are left out: they hold host names and sometimes passwords.
	Source string `json:"source,omitempty"`
	// Kind is the type of disk, such as NVMe, LVM volume or iSCSI disk.
	Kind string `json:"kind,omitempty"`
	// Model is the disk's model string. In a cloud it shows the vendor, but not the volume type.
	Model string `json:"model,omitempty"`
	// DiskSize is the size of the whole disk in bytes.
	DiskSize int64 `json:"disk_size_bytes,omitempty"`
	// Rotational is what the device claims; virtual disks often claim wrongly.
	Rotational *bool `json:"rotational,omitempty"`
	// WriteCache is "write back" (a flush is sent) or "write through".
	WriteCache string `json:"write_cache,omitempty"`
	// FUA reports whether a single write can be made durable without flushing the whole cache.
	FUA       *bool  `json:"fua,omitempty"`
	Scheduler string `json:"scheduler,omitempty"`
	// QueueDepth is the size of the kernel's request queue.
	QueueDepth int64 `json:"queue_depth,omitempty"`
	// MaxRequest is the size of the largest request in that queue, in bytes.
	MaxRequest int64 `json:"max_request_size,omitempty"`
	// ThrottlesWriteback reports that the kernel limits the writeback in the queue while reads are slow (wbt_lat_usec).
	ThrottlesWriteback bool `json:"throttles_writeback,omitempty"`
	// LogicalBlock is the smallest write in bytes, and PhysicalBlock the smallest that needs no
	// read-modify-write.
	LogicalBlock  int64 `json:"logical_block_size,omitempty"`
	PhysicalBlock int64 `json:"physical_block_size,omitempty"`
}

// Layer is a file system or device below the mounted file system.
type Layer struct {
	// Via is how the layer above uses this one.
	Via        string `json:"via"`
	FileSystem string `json:"file_system,omitempty"`
	Number     string `json:"number,omitempty"` // of the file system, as in Volume
	Device     string `json:"device,omitempty"`
	// Details describes Device; nil if nothing is known.
	Details *Device `json:"details,omitempty"`
}

// MemberOf returns the Layer.Via of the devices that make up a disk.
func MemberOf(disk string) string { return "member of " + disk }

// BackingFileOf returns the Layer.Via of the file system that holds the file of a loop device.
func BackingFileOf(loop string) string { return "backing file of " + loop }
