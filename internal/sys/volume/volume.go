// Package volume examines and safely uses the directory under test and its file system. It
// describes the volume (Inspect), checks that it is usable (CheckTarget, FreeSpace), confines all
// writes to a marked and locked scratch directory (CreateScratch, Join, Clear), finds JetStream
// stores that a run would disturb (LiveStores), and controls the page cache (Resident,
// EvictCache).
//
// Functions that take a path block indefinitely on a hung volume, regardless of their context. Call
// them from a process that can be abandoned.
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
