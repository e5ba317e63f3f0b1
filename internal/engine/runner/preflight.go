package runner

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"storebench/internal/cmderr"
	"storebench/internal/sys/volume"
	"storebench/internal/units"
	"storebench/internal/worker"
	"storebench/probes"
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

// checkThinPools warns of overcommitted pools, and of the space that the run takes from a pool
// whose free space is unknown. It rejects a run that is larger than the whole pool.
func (r *session) checkThinPools() error {
	for _, t := range r.targets {
		pool := t.Facts.ThinPool
		if pool.Overcommitted() {
			r.warn("the thin pool of %s is overcommitted: it has %s for %s of volumes",
				t, formatSize(pool.SizeBytes), formatSize(pool.ProvisionedBytes))
		}
		if pool == nil || pool.FreeBytes != nil {
			continue
		}
		bytes := r.thinPoolAllocation(t)
		if pool.SizeBytes > 0 && bytes > pool.SizeBytes {
			return fmt.Errorf("%s is on a thin pool of %s, and this run may allocate %s: "+
				"extend the pool, or run fewer steps with --probe",
				t.Facts.Path, formatSize(pool.SizeBytes), formatSize(bytes))
		}
		r.warn("%s is on a thin pool whose free space cannot be read (see lvs); "+
			"this run allocates up to %s, which stays allocated until fstrim", t, formatSize(bytes))
	}
	return nil
}

// thinPoolAllocation estimates the bytes that the run takes from a thin pool, which does not get freed
// blocks back without discard. The rounds of a step reuse blocks or stay well within its footprint:
// a quick check allocated a tenth of the estimate on ext4. A soak may touch every free block.
func (r *session) thinPoolAllocation(t *target) (bytes int64) {
	if r.Soak {
		return t.Facts.AvailableBytes
	}
	for _, s := range r.steps {
		bytes += footprint(t.role, []*step{s}).Bytes
	}
	return min(bytes, t.Facts.AvailableBytes)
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

// checkSpace sets each target's reserve, and checks that the steps fit in the remaining space.
func (r *session) checkSpace() error {
	for _, s := range r.steps {
		if err := s.checkResourceLimits(); err != nil {
			return err
		}
	}
	for _, t := range r.targets {
		t.reserve, t.spareInodes = r.reserveBytes(t), r.fileSystemFootprint(t).Files/10
	}
	for _, t := range slices.Backward(r.targets) { // memory first: its error is more helpful on a shared file system
		check := r.checkVolumeSpace
		if t.role == roleMemory {
			check = r.checkMemorySpace
		}
		if err := check(t); err != nil {
			return err
		}
	}
	return nil
}

// memorySlack is the reserve in memory, as a fraction of the space needed.
const memorySlack = 0.1

// reserveBytes returns the bytes that must stay free on t.
func (r *session) reserveBytes(t *target) int64 {
	if t.role == roleMemory && t.Facts.InMemory() {
		return int64(memorySlack * float64(t.need.Bytes))
	}
	return r.Reserve.On(t.Facts)
}

// fileSystemFootprint returns the space that t and the other targets on its file system need together.
func (r *session) fileSystemFootprint(t *target) probes.Footprint {
	need := t.need
	for _, other := range r.targets {
		if other != t && t.sameFileSystem(other) {
			need = need.Plus(other.need)
		}
	}
	return need
}

// checkVolumeSpace returns an error if t has too few free bytes or inodes for the run and the reserve.
func (r *session) checkVolumeSpace(t *target) error {
	f, need := t.Facts, r.fileSystemFootprint(t)
	if f.AvailableBytes-need.Bytes < t.reserve {
		return fmt.Errorf("%s has %s %s; this run needs up to %s and keeps %s in reserve: "+
			"free up space, reduce the load, or lower --min-free",
			f.Path, formatSize(f.AvailableBytes), f.FreeSpace().Available(),
			formatSize(need.Bytes), formatSize(t.reserve))
	}
	if t.lacksInodes(need) {
		return fmt.Errorf("%s has %d inodes free; this run needs up to %d: remove files, or reduce the load",
			f.Path, f.InodesFree, need.Files)
	}
	return nil
}

// checkSharedSpace adds the needs of other runs on the same file system. What they have already
// written counts twice, since they may remove and rewrite it.
func (r *session) checkSharedSpace(t *target, others []volume.Marker) error {
	var otherBytes int64
	var owners []string
	for _, other := range others {
		if other.Bytes > 0 {
			otherBytes += other.Bytes
			owners = append(owners, other.String())
		}
	}
	if need := r.fileSystemFootprint(t).Bytes; otherBytes > 0 && t.Facts.AvailableBytes-otherBytes-need < t.reserve {
		return fmt.Errorf("%s has %s %s; this run needs up to %s, other runs need up to %s (%s), and %s is reserved: "+
			"wait for them to finish, free up space, or reduce the load",
			t.Facts.Path, formatSize(t.Facts.AvailableBytes), t.Facts.FreeSpace().Available(),
			formatSize(need), formatSize(otherBytes), strings.Join(owners, "; "), formatSize(t.reserve))
	}
	return nil
}

func (t *target) lacksInodes(need probes.Footprint) bool {
	return t.Facts.Inodes > 0 && t.Facts.InodesFree < need.Files+t.spareInodes
}

// checkMemorySpace checks the space for the servers that have no volume.
func (r *session) checkMemorySpace(t *target) error {
	f, need := t.Facts, r.fileSystemFootprint(t)
	total := need.Bytes + t.reserve
	requirement := fmt.Sprintf("the test cluster needs up to %s there for %d servers",
		formatSize(t.need.Bytes+t.reserve), peerServers)
	if need != t.need {
		requirement += fmt.Sprintf(" (%s including this run's other data on that file system)", formatSize(total))
	}
	switch {
	case f.AvailableBytes < total:
		return cmderr.Usagef("%s has %s available, and %s: "+
			"enlarge it (in a container, mount an emptyDir with medium: Memory, or raise --shm-size), "+
			"or choose a larger --memory-dir",
			f.Path, formatSize(f.AvailableBytes), requirement)
	case t.lacksInodes(need):
		return cmderr.Usagef("%s has %d inodes free, and %s, in %d files: choose another --memory-dir",
			f.Path, f.InodesFree, requirement, need.Files)
	}
	return nil
}

func formatSize(n int64) string { return units.Size(n).Human() }
