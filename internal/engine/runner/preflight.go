package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"storebench/internal/cmderr"
	"storebench/internal/engine/leftover"
	"storebench/internal/engine/task"
	"storebench/internal/sys/volume"
	"storebench/probes"
	"storebench/results/measure"
)

// preflight checks that the run may write to its targets.
func (r *Runner) preflight(ctx context.Context) error {
	if err := r.checkDistinct(); err != nil {
		return err
	}
	for _, t := range r.targets {
		if err := r.checkLiveData(t.Guard); err != nil {
			return err
		}
	}
	for _, t := range r.targets {
		if err := r.removeLeftovers(ctx, t); err != nil {
			return err
		}
	}
	if err := r.checkSpace(); err != nil {
		return err
	}
	return r.checkThinPools()
}

// checkThinPools warns of overcommitted pools, and of the space that the run takes from a pool
// whose free space is unknown. It refuses a run that is larger than the whole pool.
func (r *Runner) checkThinPools() error {
	for _, t := range r.targets {
		pool := t.Facts.ThinPool
		if pool.Overcommitted() {
			r.warn("the thin pool of %s is overcommitted: it has %s for %s of volumes", t, size(pool.SizeBytes), size(pool.ProvisionedBytes))
		}
		if pool == nil || pool.FreeBytes != nil {
			continue
		}
		bytes := r.allocation(t)
		if pool.SizeBytes > 0 && bytes > pool.SizeBytes {
			return fmt.Errorf("%s is on a thin pool of %s, and this run may allocate %s: extend the pool, or run fewer steps with --probe", t.Facts.Path, size(pool.SizeBytes), size(bytes))
		}
		r.warn("%s is on a thin pool whose free space cannot be read (see lvs); this run allocates up to %s in it, until fstrim", t, size(bytes))
	}
	return nil
}

// allocation estimates the bytes that the run takes from a thin pool, which does not get freed
// blocks back without discard. The rounds of a step reuse blocks or stay well within its footprint:
// a quick check allocated a tenth of the estimate on ext4. A soak may touch every free block.
func (r *Runner) allocation(t *target) (bytes int64) {
	if r.result.Profile.Soak {
		return t.Facts.AvailableBytes
	}
	for _, s := range r.Steps {
		bytes += r.need(t.role, []*Step{s}).Bytes
	}
	return min(bytes, t.Facts.AvailableBytes)
}

// checkDistinct rejects a directory that is given twice, and warns of targets that share storage.
func (r *Runner) checkDistinct() error {
	for i, t := range r.targets {
		for _, other := range r.targets[:i] {
			if t.same(other) {
				return t.duplicateError(other)
			}
			if what := t.shares(other); what != "" {
				r.warn("%s and %s lie on one %s: what slows one down slows the other, and servers that store there are no separate copies", other, t, what)
			}
		}
		if t.role == roleMemory && !t.Facts.InMemory() {
			r.Note("%s is not in memory (%s), so its disk is part of what the Raft probes see", t, cmp.Or(t.Facts.FileSystem, "its file system is unknown"))
		}
	}
	return nil
}

func (t *target) same(other *target) bool {
	return t.ID.Same(other.ID) || t.Facts.Path == other.Facts.Path
}

// duplicateError returns the error for two targets that are the same directory.
func (t *target) duplicateError(other *target) error {
	if t.role == roleMemory {
		return cmderr.Usagef("%s is to be measured, so the other servers cannot store there: name another directory for them with --memory-dir", t.Facts.Path)
	}
	return cmderr.Usagef("%s and %s are one directory: each server of a Raft group needs a volume of its own", other.dir, t.dir)
}

// shares returns what two targets have in common: "file system", "disk" or "".
func (t *target) shares(other *target) string {
	switch here, there := t.Facts.Device, other.Facts.Device; {
	case t.onFileSystemOf(other):
		return "file system"
	case here.Disk != "" && here.Disk == there.Disk:
		return "disk"
	}
	return ""
}

// onFileSystemOf reports whether two targets share their free space.
func (t *target) onFileSystemOf(other *target) bool {
	number := t.Facts.Device.Number // btrfs subvolumes differ in ID but not in device number
	return t.ID.SameFileSystem(other.ID) || number != "" && number == other.Facts.Device.Number
}

// checkLiveData refuses to load a file system that has a live JetStream store.
func (r *Runner) checkLiveData(guard volume.StoreSearch) error {
	if len(guard.Stores) == 0 {
		return nil
	}
	var stores []string
	for _, s := range guard.Stores {
		stores = append(stores, fmt.Sprintf("%s (%s)", s.Path, s.Reason))
	}
	where := strings.Join(stores[:min(3, len(stores))], "; ")
	if !r.AllowLive {
		return fmt.Errorf("JetStream data lies on the same volume: %s. A full load would slow that server down; %s", where, r.Hints.LiveData)
	}
	r.warn("running beside live JetStream data: %s", where)
	return nil
}

// removeLeftovers removes this user's dead scratch directories. One that must stay is an error
// on a volume, because a live run would disturb this one; in memory it only uses space. Those of
// other users are never an error, or any user could block a run.
func (r *Runner) removeLeftovers(ctx context.Context, t *target) error {
	removed := false
	for _, old := range t.Leftovers {
		exiting := old.Locked && old.Dead
		switch {
		case old.Locked && old.Marker.Canary:
			r.Note("a canary (storebench monitor) writes to %s meanwhile", t)
			continue
		case t.role == roleMemory && (old.Foreign || old.Locked && !old.Dead): // runs share this directory
			continue
		case !old.Removable() && (old.Foreign || old.Marker.Keep || t.role == roleMemory):
			r.warn("%s was not removed: %s", old.Path, leftover.KeptReason(old))
			continue
		case !old.Removable() && !exiting:
			return fmt.Errorf("%s: %s", old.Path, leftover.KeptReason(old))
		}
		if err := leftover.Remove(ctx, old, volume.ClearOptions{}, r.capToBudget(task.StallTimeout)); err != nil {
			return fmt.Errorf("the leftover %s of run %s cannot be removed: %w", old.Path, old.Marker.RunID, err)
		}
		r.warn("%s", leftover.RemovedMessage(old))
		removed = true
	}
	if !removed {
		return nil
	}
	return r.inspect(ctx, t) // the free space has changed
}

// checkSpace sets each target's reserve, and checks that the steps fit besides it.
func (r *Runner) checkSpace() error {
	for _, s := range r.Steps {
		if err := cmp.Or(s.checkMemory(FreeMemory()), s.checkResourceLimits()); err != nil {
			return err
		}
	}
	for _, t := range r.targets {
		t.reserve, t.spareInodes = r.reserveOn(t), r.needOn(t).Files/10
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

// checkMemory returns an error if a round needs more than free bytes of memory; 0 means unknown.
func (s *Step) checkMemory(free int64) error {
	if need := s.Info().Memory; free > 0 && need > free {
		return cmderr.Usagef("step %s needs up to %s of memory, and this machine or a limit on this container has %s left: ask for less (%s)", s.Title(), size(need), size(free), s.Load)
	}
	return nil
}

// memorySlack is the reserve in memory, as a fraction of the space needed.
const memorySlack = 0.1

func (r *Runner) reserveOn(t *target) int64 {
	switch {
	case t.role == roleMemory && t.Facts.InMemory():
		return int64(memorySlack * float64(t.need.Bytes))
	case r.Reserve.Bytes > 0:
		return r.Reserve.Bytes
	}
	return int64(r.Reserve.Fraction * float64(t.Facts.SizeBytes))
}

// needOn returns the space that t and the other targets on its file system need together.
func (r *Runner) needOn(t *target) probes.Footprint {
	need := t.need
	for _, other := range r.targets {
		if other != t && t.onFileSystemOf(other) {
			need = sum(need, other.need)
		}
	}
	return need
}

func (r *Runner) checkVolumeSpace(t *target) error {
	f, need := t.Facts, r.needOn(t)
	if f.AvailableBytes-need.Bytes < t.reserve {
		return fmt.Errorf("%s has %s %s; this run needs up to %s and keeps %s in reserve: free some space, or ask for less (%s)", f.Path, size(f.AvailableBytes), f.FreeSpace().Available(), size(need.Bytes), size(t.reserve), r.Hints.LessSpace)
	}
	if t.lacksInodes(need) {
		return fmt.Errorf("%s has %d inodes free; this run needs up to %d: make room, or ask for less (%s)", f.Path, f.InodesFree, need.Files, r.Hints.LessSpace)
	}
	return nil
}

// checkSharedSpace adds the needs of other runs on the same file system. What they have already
// written counts twice, since they may remove and rewrite it.
func (r *Runner) checkSharedSpace(t *target, others []volume.Marker) error {
	var otherBytes int64
	var owners []string
	for _, other := range others {
		if other.Bytes > 0 {
			otherBytes += other.Bytes
			owners = append(owners, other.String())
		}
	}
	if need := r.needOn(t).Bytes; otherBytes > 0 && t.Facts.AvailableBytes-otherBytes-need < t.reserve {
		return fmt.Errorf("%s has %s %s; this run needs up to %s of it, others that write there up to %s (%s), and %s stays free: wait for their end, free some space, or ask for less (%s)",
			t.Facts.Path, size(t.Facts.AvailableBytes), t.Facts.FreeSpace().Available(), size(need), size(otherBytes), strings.Join(owners, "; "), size(t.reserve), r.Hints.LessSpace)
	}
	return nil
}

func (t *target) lacksInodes(need probes.Footprint) bool {
	return t.Facts.Inodes > 0 && t.Facts.InodesFree < need.Files+t.spareInodes
}

// checkMemorySpace checks the space for the servers that have no volume. A tmpfs may report more
// free space than the machine has memory.
func (r *Runner) checkMemorySpace(t *target) error {
	f, need := t.Facts, r.needOn(t)
	total := need.Bytes + t.reserve
	requirement := fmt.Sprintf("the %s of a Raft group that are not on the volume need up to %s there", measure.Plural(ServersInMemory(r.Steps, len(r.Targets)), "server"), size(t.need.Bytes+t.reserve))
	if need != t.need {
		requirement += fmt.Sprintf(" (%s with what else this run writes to the same file system)", size(total))
	}
	switch {
	case f.AvailableBytes < total:
		return cmderr.Usagef("%s has %s available, and %s: give it more room (in a container mount an emptyDir of medium Memory there, or a larger --shm-size), name a larger directory with --memory-dir%s", f.Path, size(f.AvailableBytes), requirement, r.Hints.NoMemoryDir)
	case t.lacksInodes(need):
		return cmderr.Usagef("%s has %d inodes free, and %s, in %d files: name another directory with --memory-dir%s", f.Path, f.InodesFree, requirement, need.Files, r.Hints.NoMemoryDir)
	case t.FreeMemory > 0 && t.FreeMemory < total:
		return cmderr.Usagef("%s is in memory, of which this machine or a limit on this container has %s left, and %s: give it more memory, name a directory on a disk with --memory-dir%s", f.Path, size(t.FreeMemory), requirement, r.Hints.NoMemoryDir)
	}
	return nil
}

// CheckStep returns an error if a step that is added after preflight cannot run, or does not fit.
func (r *Runner) CheckStep(s *Step) error {
	if reason := s.Info().InvalidReason; reason != "" {
		return errors.New(reason)
	}
	if err := s.checkMemory(FreeMemory()); err != nil {
		return err
	}
	for _, t := range r.targets {
		need := r.need(t.role, []*Step{s})
		if t.role == roleMemory && !s.HasPeers() {
			continue
		}
		if free := t.Facts.AvailableBytes - t.reserve; need.Bytes > free {
			return fmt.Errorf("%s would need %s, and %s has %s besides the reserve", s.Title(), size(need.Bytes), t.Facts.Path, size(max(0, free)))
		}
		if t.lacksInodes(need) {
			return fmt.Errorf("%s would need %d inodes, and %s has %d free", s.Title(), need.Files, t.Facts.Path, t.Facts.InodesFree)
		}
	}
	return nil
}

// Space describes the primary volume to a driver.
type Space struct {
	Reserve int64 // bytes that stay free
	Usable  int64 // free bytes beyond the reserve
	Needed  int64 // bytes that the steps need
	// Thin reports that the volume is on a thin pool, where freed blocks stay allocated.
	Thin bool
	// ServersInMemory is the number of cluster servers whose stores use this machine's memory.
	ServersInMemory int
}

// Space is valid from Driver.Prepare on.
func (r *Runner) Space() Space {
	t := r.primary()
	s := Space{Reserve: r.reserveOn(t), Usable: t.Facts.AvailableBytes - r.reserveOn(t), Needed: r.need(rolePrimary, r.Steps).Bytes, Thin: t.Facts.ThinPool != nil}
	if last := r.targets[len(r.targets)-1]; last.role == roleMemory && last.Facts.InMemory() {
		s.ServersInMemory = ServersInMemory(r.Steps, len(r.Targets))
	}
	return s
}

func size(n int64) string { return measure.Size(n).Human() }
