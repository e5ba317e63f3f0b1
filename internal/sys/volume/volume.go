// Package volume examines and safely uses the directory under test and its file system.
//
// Functions that take a path block indefinitely on a hung volume, regardless of their context. Call
// them from a process that can be abandoned.
//
// # Describing a volume
//
//	inspect       Inspect and InspectMountTable, which combine the files below
//	mount         the mount table; mountoptions selects the options that a result may contain
//	device        a block device's properties in sysfs; devicetype names its kind and model
//	backing       the layers below a mount, such as loop devices and overlays, and their durability
//	space, pool   FreeSpace, and the quotas and thin pools that limit it
//	daemons       Daemons: the processes and kernel threads that serve a volume
//
// # Checking it before a run
//
//	target        CheckTarget: whether the directory is usable
//	livestore     LiveStores: the JetStream stores that a run would disturb
//	liveserver    the running nats-servers, which lead to such stores
//
// # The scratch directory
//
// All writes are confined to a marked and locked directory.
//
//	scratch       CreateScratch, Join and Reopen
//	marker        the directory's name, and the file that identifies its run
//	lock          the file locks that show that a run is active
//	process       whether the process that wrote a marker still exists
//	dirhandle     access through an open handle, because a path can be replaced
//	identity      DirRef and Identity, which detect such a replacement
//	leftover      Leftovers: the scratch directories of other runs
//	cleanup       Clear, and the removal of a directory tree
//
// # I/O for the probes
//
//	pagecache     Resident, EvictCache and writeback
//	directwrite   OpenDirect
//	fdatasync     SyncData
//
// Each name above stands for NAME.go and its variants for operating systems, such as NAME_linux.go.
package volume

import (
	"errors"
	"fmt"
)

// Errors to test for with errors.Is.
var (
	// ErrUnusable means that the user must fix the target, such as a missing directory or a
	// read-only mount.
	ErrUnusable = errors.New("target not usable")
	// ErrServerCrash is wrapped in the error for a server crash that only the volume can explain.
	ErrServerCrash = errors.New("only the server on the volume crashed, and the same servers form a cluster on tmpfs")
	// ErrLocked means that another process holds the lock, or may hold it.
	ErrLocked = errors.New("locked")
	// ErrNotScratch means that a directory lacks a scratch directory's name or marker.
	ErrNotScratch = errors.New("not a storebench scratch directory")
	// ErrUnmarked is the case of ErrNotScratch in which the marker is missing or invalid.
	ErrUnmarked = fmt.Errorf("%w: it has no marker", ErrNotScratch)
	// ErrMountInside means that a scratch directory was not removed because it contains a mount.
	ErrMountInside = errors.New("a file system is mounted inside")
	// ErrNotSupported means that the operation is unavailable on this system.
	ErrNotSupported = errors.ErrUnsupported
)
