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

	"storebench/results/system"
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

// worse returns the more alarming of two.
func worse(p, q system.Persistence) system.Persistence {
	if severity(q) > severity(p) {
		return q
	}
	return p
}

func severity(p system.Persistence) int {
	switch p.State {
	case system.NotPersistent:
		return 2
	case system.PersistenceAssumed, system.PersistenceTested:
		return 0
	default:
		return 1
	}
}
