package runner

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"storebench/internal/engine/worker"
	"storebench/internal/sys/volume"
	"storebench/internal/text/cmderr"
)

// preflight checks that the run may write to its targets, and fits the steps to them.
func (r *session) preflight(ctx context.Context) error {
	if err := r.checkDistinct(); err != nil {
		return err
	}
	if err := r.checkIdleHost(); err != nil {
		return err
	}
	for _, t := range r.targets {
		if err := r.checkLiveData(t.LiveStores); err != nil {
			return err
		}
	}
	if v := r.primary().Facts; v.FileSystem == "overlay" && v.MountPoint == "/" {
		r.warn("this is the container's own layer: mount the volume that you mean to test")
	}
	for _, t := range r.targets {
		if err := r.removeLeftovers(ctx, t); err != nil {
			return err
		}
	}
	r.fitSteps(Limits(&r.result.Recording, r.Reserve))
	// The step with the most parallel I/O needs the highest limits. It comes first, so that the advice suffices for all.
	widestFirst := slices.SortedFunc(slices.Values(r.steps), func(a, b *step) int {
		return cmp.Compare(b.Probe.Info().ParallelIO, a.Probe.Info().ParallelIO)
	})
	for _, s := range widestFirst {
		if err := s.checkResourceLimits(); err != nil {
			return err
		}
	}
	if err := r.checkSpace(); err != nil {
		return err
	}
	if err := r.checkMemory(); err != nil {
		return err
	}
	return r.checkThinPools()
}

// checkDistinct rejects a memory directory that is the directory under test, and warns of one that
// shares its storage.
func (r *session) checkDistinct() error {
	primary := r.primary()
	memory := r.memoryTarget()
	if memory == nil {
		return nil
	}
	if memory.sameDir(primary) && r.MemoryDir == "" && primary.Facts.InMemory() {
		return cmderr.Usagef("%s is not durable, because %s stores data in memory only: specify a directory on a disk",
			primary.Facts.Path, primary.Facts.FileSystem)
	}
	if memory.sameDir(primary) {
		return cmderr.Usagef("%s is under test, so the other servers cannot use it: choose another --memory-dir",
			memory.Facts.Path)
	}
	if what := memory.sharedStorage(primary); what != "" {
		r.warn("%s and %s are on the same %s: they share its performance, and their replicas are not independent",
			primary, memory, what)
	}
	if !memory.Facts.InMemory() {
		r.note("%s is not in memory (%s), so its disk affects the results of the Raft steps",
			memory, cmp.Or(memory.Facts.FileSystem, "its file system is unknown"))
	}
	return nil
}

// sameDir reports whether two targets are the same directory, by identity or by path.
func (t *target) sameDir(other *target) bool {
	return t.ID.Same(other.ID) || t.Facts.Path == other.Facts.Path
}

// sharedStorage returns what two targets have in common: "file system", "disk" or "".
func (t *target) sharedStorage(other *target) string {
	disk := t.Facts.Device.Disk
	switch {
	case t.sameFileSystem(other):
		return "file system"
	case disk != "" && disk == other.Facts.Device.Disk:
		return "disk"
	}
	return ""
}

// sameFileSystem reports whether two targets share their free space.
func (t *target) sameFileSystem(other *target) bool {
	number := t.Facts.Device.Number // btrfs subvolumes differ in ID but not in device number
	sameDevice := number != "" && number == other.Facts.Device.Number
	return t.ID.SameFileSystem(other.ID) || sameDevice
}

// removeLeftovers removes the scratch directories of this user's dead runs from t.
//
// A directory that may not be removed is an error, because its run may be alive and disturb the measurements.
// In three cases it is only a warning:
//   - It is in the memory directory, where it merely takes space.
//   - It is marked to be kept.
//   - It belongs to another user. Any user could otherwise block a run.
func (r *session) removeLeftovers(ctx context.Context, t *target) error {
	removed := false
	for _, old := range t.Leftovers {
		exiting := old.Locked && old.Dead // removeScratch waits for its workers to release the lock
		inUse := old.Locked && !old.Dead
		ofAnotherRun := old.Foreign || inUse
		mayStay := old.Foreign || old.Marker.Keep || t.role == roleMemory
		switch {
		case t.role == roleMemory && ofAnotherRun: // runs share this directory
			continue
		case !old.Removable() && mayStay:
			r.warn("%s was not removed: %s", old.Path, KeptReason(old))
			continue
		case !old.Removable() && !exiting:
			return fmt.Errorf("%s: %s", old.Path, KeptReason(old))
		}
		if err := removeScratch(ctx, old, volume.ClearOptions{}, r.capToDeadline(worker.StallTimeout)); err != nil {
			return fmt.Errorf("cannot remove %s, left behind by run %s: %w", old.Path, old.Marker.RunID, err)
		}
		r.warn("%s", RemovedMessage(old))
		removed = true
	}
	if !removed {
		return nil
	}
	return r.inspect(ctx, t) // the free space has changed
}
