package runner

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"storebench/internal/cmderr"
	"storebench/internal/sys/volume"
	"storebench/internal/worker"
)

// preflight checks that the run may write to its targets, and fits the steps to them.
func (r *session) preflight(ctx context.Context) error {
	if err := r.checkDistinct(); err != nil {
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
	r.fitSteps(Limits(r.result, r.Reserve))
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
	primary, t := r.primary(), r.memory()
	if t == nil {
		return nil
	}
	if t.sameDir(primary) {
		return cmderr.Usagef("%s is under test, so the other servers cannot use it: choose another --memory-dir",
			t.Facts.Path)
	}
	if what := t.sharedStorage(primary); what != "" {
		r.warn("%s and %s are on the same %s: they share its performance, and their replicas are not independent",
			primary, t, what)
	}
	if !t.Facts.InMemory() {
		r.note("%s is not in memory (%s), so its disk affects the results of the Raft probes",
			t, cmp.Or(t.Facts.FileSystem, "its file system is unknown"))
	}
	return nil
}

// sameDir reports whether two targets are the same directory, by identity or by path.
func (t *target) sameDir(other *target) bool {
	return t.ID.Same(other.ID) || t.Facts.Path == other.Facts.Path
}

// sharedStorage returns what two targets have in common: "file system", "disk" or "".
func (t *target) sharedStorage(other *target) string {
	switch here, there := t.Facts.Device, other.Facts.Device; {
	case t.sameFileSystem(other):
		return "file system"
	case here.Disk != "" && here.Disk == there.Disk:
		return "disk"
	}
	return ""
}

// sameFileSystem reports whether two targets share their free space.
func (t *target) sameFileSystem(other *target) bool {
	number := t.Facts.Device.Number // btrfs subvolumes differ in ID but not in device number
	return t.ID.SameFileSystem(other.ID) || number != "" && number == other.Facts.Device.Number
}

// checkLiveData refuses to load a file system that has a live JetStream store.
func (r *session) checkLiveData(guard volume.StoreSearch) error {
	if len(guard.Stores) == 0 {
		if guard.HiddenServer {
			r.warn("another user runs a nats-server on this machine: if its store is on this volume, " +
				"this run slows it down (only root can see where it is)")
		}
		return nil
	}
	var stores []string
	for _, s := range guard.Stores {
		stores = append(stores, fmt.Sprintf("%s (%s)", s.Path, s.Reason))
	}
	where := strings.Join(stores[:min(3, len(stores))], "; ")
	certain := slices.ContainsFunc(guard.Stores, func(s volume.LiveStore) bool { return !s.Suspected })
	if !r.AllowLive && !certain {
		return fmt.Errorf("another user's nats-server may store on this volume: %s. A full run would slow it down; "+
			"rerun as root, which can see its store, or use check --allow-live for only rate-limited steps", where)
	}
	if !r.AllowLive {
		return fmt.Errorf("found JetStream data on the same volume: %s. A full run would slow that server down; "+
			"measure an empty volume of the same kind, or use check --allow-live for only rate-limited steps", where)
	}
	r.warn("running alongside live JetStream data: %s", where)
	return nil
}

// removeLeftovers removes this user's dead scratch directories. One that must stay is an error
// on a volume, because a live run would disturb this one; in memory it only uses space. Those of
// other users are never an error, or any user could block a run.
func (r *session) removeLeftovers(ctx context.Context, t *target) error {
	removed := false
	for _, old := range t.Leftovers {
		exiting := old.Locked && old.Dead
		inUse := old.Locked && !old.Dead
		protected := old.Foreign || old.Marker.Keep
		switch {
		case t.role == roleMemory && (old.Foreign || inUse): // runs share this directory
			continue
		case !old.Removable() && (protected || t.role == roleMemory):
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
