// Package volume is the target: the directory that an operator wants to
// qualify and the file system that it lies on. It says what is known of the
// volume (Inspect), whether it can be used (CheckTarget, FreeSpace), keeps all
// that storebench writes inside one scratch directory with a marker and a lock
// (CreateScratch, Join, Clear), looks for JetStream stores that a run would
// disturb (LiveStores), and asks after the page cache (Resident, ForgetCache).
//
// Every function that takes a path makes system calls on the volume, and on a hung volume
// such a call never returns, whatever its context says. Call them from a
// process that may be left behind.
package volume

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Errors that a caller tells apart with errors.Is.
var (
	// ErrUnusable: the target cannot be measured as it is, and the user can
	// change that (a missing directory, a read-only mount).
	ErrUnusable = errors.New("target not usable")
	// ErrLocked: another process holds the lock, or cannot be shown not to.
	ErrLocked = errors.New("locked")
	// ErrNotScratch: the directory does not have the name and the marker of one
	// of storebench's, so nothing in it is touched.
	ErrNotScratch = errors.New("not a scratch directory of storebench")
	// ErrUnmarked: the same, since it has no marker, or none that can be read.
	ErrUnmarked = fmt.Errorf("%w: it has no marker", ErrNotScratch)
	// ErrMountInside: another file system is mounted inside a scratch
	// directory, so it is not cleared.
	ErrMountInside = errors.New("a file system is mounted inside")
	// ErrNotSupported: this operating system cannot tell.
	ErrNotSupported = errors.ErrUnsupported
)

// Facts is what is known of a volume. It holds no host name, no user and no
// mount option beyond those on a list, so that it can be handed around.
type Facts struct {
	// Path is absolute, with symbolic links resolved.
	Path string `json:"path"`
	// MountPoint is where the file system, or the part of it that is
	// bind-mounted, hangs in the tree. Empty when unknown.
	MountPoint string `json:"mount_point,omitempty"`
	// FileSystem is the type as the kernel names it, such as ext4.
	FileSystem string `json:"file_system,omitempty"`
	// Number is the file system's as mount tables have it, major:minor. Of one without a
	// block device, and of btrfs, it is not that of Device.
	Number string `json:"number,omitempty"`
	// MountOptions are those that change what is measured.
	MountOptions []string `json:"mount_options,omitempty"`
	ReadOnly     bool     `json:"read_only"`

	SizeBytes int64 `json:"size_bytes"`
	// FreeBytes counts root's reserve, AvailableBytes does not.
	FreeBytes      int64 `json:"free_bytes"`
	AvailableBytes int64 `json:"available_bytes"`
	BlockSizeBytes int64 `json:"block_size_bytes"`
	// Pool is Free.Pool.
	Pool string `json:"pool,omitempty"`
	// Inodes is 0 when the file system has no fixed number of them (btrfs).
	Inodes     int64 `json:"inodes"`
	InodesFree int64 `json:"inodes_free"`

	// Device is the block device whose counters show the volume's work: for an
	// overlay the one below its upper directory.
	Device Device `json:"device"`
	// Below is what the volume stands on, from the top down, when that is more
	// than one device.
	Below       []Layer     `json:"below,omitempty"`
	Persistence Persistence `json:"persistence"`
	// Silent: the volume gave no answer, so all that is told is what the mount table has.
	Silent bool `json:"silent,omitempty"`
	// Answer is how long a read took that went past the page cache, in seconds; 0 where none
	// was made.
	Answer float64 `json:"answer_seconds,omitempty"`
	// Fault is the error of that read.
	Fault string `json:"fault,omitempty"`
	// Notes say what could not be found out, and why.
	Notes []string `json:"notes,omitempty"`
}

// Devices are the names of the block devices from the file system's own down to the disks.
func (f Facts) Devices() (names []string) {
	add := func(all ...string) {
		for _, name := range all {
			if name != "" && !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	add(f.Device.Name, f.Device.Disk)
	for _, l := range f.Below {
		if l.Details != nil {
			add(l.Details.Name, l.Details.Disk)
		}
	}
	return names
}

// Room is what the volume had left when it was looked at.
func (f Facts) Room() Free {
	return Free{Bytes: f.AvailableBytes, Size: f.SizeBytes, Pool: f.Pool, Inodes: f.InodesFree, InodesKnown: f.Inodes > 0}
}

// Thin says whether the volume stands on a thin pool of LVM.
func (f Facts) Thin() bool {
	return slices.ContainsFunc(f.Below, func(l Layer) bool { return l.Details != nil && l.Details.Kind == ThinPool })
}

// simulated is the type of file system of internal/faultfs, which serves storebench simulate.
const simulated = "fuse.faultfs"

// Simulated says whether the volume, or the disk below it, is one of storebench simulate. From
// inside a container the disk's file may not be seen: then it is false.
func (f Facts) Simulated() bool {
	return f.FileSystem == simulated || slices.ContainsFunc(f.Below, func(l Layer) bool { return l.FileSystem == simulated })
}

// Device is a block device. Empty fields are unknown.
type Device struct {
	// Name is the one in /proc/diskstats: a whole disk or a partition.
	Name string `json:"name,omitempty"`
	// Disk is the whole disk that Name is part of; the same as Name for a
	// whole disk.
	Disk string `json:"disk,omitempty"`
	// Number is major:minor.
	Number string `json:"number,omitempty"`
	// Source is the device as the mount names it. Sources that are not local
	// devices are left out: they hold host names and sometimes passwords.
	Source string `json:"source,omitempty"`
	// Kind says what the disk is, such as NVMe, LVM volume or iSCSI disk.
	Kind string `json:"kind,omitempty"`
	// Model is what the disk calls itself: in a cloud, the kind of volume.
	Model string `json:"model,omitempty"`
	// Rotational is what the device claims; virtual disks often claim wrongly.
	Rotational *bool `json:"rotational,omitempty"`
	// WriteCache is "write back" (a flush is sent) or "write through".
	WriteCache string `json:"write_cache,omitempty"`
	// FUA says whether a single write can be made durable without a flush of the whole cache.
	FUA       *bool  `json:"fua,omitempty"`
	Scheduler string `json:"scheduler,omitempty"`
	// QueueDepth is how many requests the kernel lets wait for the device.
	QueueDepth int64 `json:"queue_depth,omitempty"`
	// LogicalBlock is the smallest write in bytes, PhysicalBlock the smallest that the disk
	// does without reading first.
	LogicalBlock  int64 `json:"logical_block_size,omitempty"`
	PhysicalBlock int64 `json:"physical_block_size,omitempty"`
	// MissingDisks are those that a software RAID does without, and Syncing is what it does
	// beside its work (check, resync, recover); empty for nothing.
	MissingDisks int64  `json:"missing_disks,omitempty"`
	Syncing      string `json:"syncing,omitempty"`
}

// Layer is one step further down from the mounted file system.
type Layer struct {
	// Via says how the layer above uses this one.
	Via        string `json:"via"`
	FileSystem string `json:"file_system,omitempty"`
	Number     string `json:"number,omitempty"` // of the file system, as in Facts
	Device     string `json:"device,omitempty"`
	// Details is what is known of Device; nil for nothing.
	Details *Device `json:"details,omitempty"`
}

// Persistence says whether what was synced survives a power cut.
type Persistence struct {
	State PersistenceState `json:"state"`
	// How says how that is known.
	How string `json:"how"`
}

// PersistenceState is one of four. No state claims that data is safe: power cuts are evidence
// of it, and no proof.
type PersistenceState string

// The states of persistence.
const (
	// PersistenceUnknown: what is below cannot be seen from here.
	PersistenceUnknown PersistenceState = "unknown"
	// PersistenceAssumed: nothing is known that speaks against it.
	PersistenceAssumed PersistenceState = "assumed"
	// PersistenceTested: power cuts of this volume have lost nothing.
	PersistenceTested PersistenceState = "tested"
	// NotPersistent: an acknowledged sync is known not to survive.
	NotPersistent PersistenceState = "not_persistent"
)

// worse returns the more alarming of two.
func (p Persistence) worse(q Persistence) Persistence {
	if q.rank() > p.rank() {
		return q
	}
	return p
}

func (p Persistence) rank() int {
	switch p.State {
	case NotPersistent:
		return 2
	case PersistenceAssumed, PersistenceTested:
		return 0
	default:
		return 1
	}
}

// networks are how the names of file systems begin whose calls wait for another machine, behind
// the "fuse." of some.
var networks = []string{
	"nfs", "cifs", "smb", "ceph", "gluster", "lustre", "gpfs", "beegfs", "juicefs", "sshfs", "9p", "afs",
	"s3fs", "mount-s3", "gcsfuse", "blobfuse", "rclone", "seaweedfs", "mfs",
}

// OverNetwork says of a type of file system, as the kernel names it, whether its latency is a
// network's and a server's.
func OverNetwork(fileSystem string) bool {
	kind := strings.TrimPrefix(fileSystem, "fuse.")
	return slices.ContainsFunc(networks, func(name string) bool { return strings.HasPrefix(kind, name) })
}

// ByProcess says of a type of file system whether a process serves it, on this machine or on its
// host.
func ByProcess(fileSystem string) bool {
	return strings.HasPrefix(fileSystem, "fuse") || strings.HasPrefix(fileSystem, "virtiofs")
}
