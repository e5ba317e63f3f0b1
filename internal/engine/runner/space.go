package runner

import (
	"fmt"
	"slices"
	"strings"

	"storebench/internal/probes"
	"storebench/internal/sys/volume"
	"storebench/internal/text/cmderr"
	"storebench/internal/text/units"
)

// checkSpace sets each target's reserve, and checks that the steps fit in the remaining space.
func (r *session) checkSpace() error {
	for _, t := range r.targets {
		t.reserve = r.reserveBytes(t)
		t.spareInodes = r.fileSystemFootprint(t).Files / 10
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

// fileSystemFootprint returns the space that t and the other targets on its file system need together. That includes
// the other volumes of the run, which have the same steps.
func (r *session) fileSystemFootprint(t *target) probes.Footprint {
	need := t.need
	for _, other := range r.targets {
		if other != t && t.sameFileSystem(other) {
			need = need.Plus(other.need)
		}
	}
	volumes := int64(r.result.Colocation.OnFileSystem())
	if t.role == roleMemory {
		volumes = int64(r.result.Colocation.OnMachine())
	}
	return probes.Footprint{Bytes: volumes * need.Bytes, Files: volumes * need.Files}
}

// checkVolumeSpace returns an error if t has too few free bytes or inodes for the run and the reserve.
func (r *session) checkVolumeSpace(t *target) error {
	facts := t.Facts
	need := r.fileSystemFootprint(t)
	if facts.AvailableBytes-need.Bytes < t.reserve {
		return fmt.Errorf("%s has %s %s; this run needs up to %s and keeps %s in reserve: "+
			"free up space, reduce the load, or lower --min-free",
			facts.Path, formatSize(facts.AvailableBytes), facts.FreeSpace().Available(),
			formatSize(need.Bytes), formatSize(t.reserve))
	}
	if t.lacksInodes(need) {
		return fmt.Errorf("%s has %d inodes free; this run needs up to %d: remove files, or reduce the load",
			facts.Path, facts.InodesFree, need.Files)
	}
	return nil
}

// checkSharedSpace returns an error if t lacks the space for this run and the other runs on its file system.
// The data that other runs have already written counts twice, since they may remove and rewrite it.
func (r *session) checkSharedSpace(t *target, others []volume.OtherRun) error {
	var otherBytes int64
	var owners []string
	for _, other := range others {
		if other.Bytes > 0 {
			otherBytes += other.Bytes
			owners = append(owners, other.String())
		}
	}
	need := r.fileSystemFootprint(t).Bytes
	left := t.Facts.AvailableBytes - otherBytes - need
	if otherBytes > 0 && left < t.reserve {
		return fmt.Errorf("%s has %s %s; this run needs up to %s, other runs need up to %s (%s), and %s is reserved: "+
			"wait for them to finish, free up space, or reduce the load",
			t.Facts.Path, formatSize(t.Facts.AvailableBytes), t.Facts.FreeSpace().Available(),
			formatSize(need), formatSize(otherBytes), strings.Join(owners, "; "), formatSize(t.reserve))
	}
	return nil
}

// lacksInodes reports whether t has too few free inodes. A file system without a fixed number reports 0 in total.
func (t *target) lacksInodes(need probes.Footprint) bool {
	return t.Facts.Inodes > 0 && t.Facts.InodesFree < need.Files+t.spareInodes
}

// checkMemorySpace checks the space for the servers that have no volume.
func (r *session) checkMemorySpace(t *target) error {
	facts := t.Facts
	need := r.fileSystemFootprint(t)
	total := need.Bytes + t.reserve
	requirement := fmt.Sprintf("the test cluster needs up to %s there for %d servers",
		formatSize(t.need.Bytes+t.reserve), peerServers)
	if sharesFileSystem := need != t.need; sharesFileSystem {
		requirement += fmt.Sprintf(" (%s including this run's other data on that file system)", formatSize(total))
	}
	switch {
	case facts.AvailableBytes < total:
		return cmderr.Usagef("%s has %s available, and %s: "+
			"enlarge it (in a container, mount an emptyDir with medium: Memory, or raise --shm-size), "+
			"or choose a larger --memory-dir",
			facts.Path, formatSize(facts.AvailableBytes), requirement)
	case t.lacksInodes(need):
		return cmderr.Usagef("%s has %d inodes free, and %s, in %d files: choose another --memory-dir",
			facts.Path, facts.InodesFree, requirement, need.Files)
	}
	return nil
}

// checkThinPools warns of overcommitted pools, and refuses a pool whose free space is unknown unless the user has given
// up the reserve. The sizes that any user can see do not bound that space, because inactive volumes and snapshots are
// invisible. A full pool blocks the writes to all of its volumes.
func (r *session) checkThinPools() error {
	for _, t := range r.targets {
		pool := t.Facts.ThinPool
		if pool.Overcommitted() {
			r.warn("the thin pool of %s is overcommitted: it has %s for %s of volumes",
				t, formatSize(pool.SizeBytes), formatSize(pool.ProvisionedBytes))
		}
		freeSpaceUnknown := pool != nil && pool.FreeBytes == nil
		if !freeSpaceUnknown {
			continue
		}
		bytes := r.thinPoolAllocation(t)
		if pool.SizeBytes > 0 && bytes > pool.SizeBytes {
			return fmt.Errorf("%s is on a thin pool of %s, and this run may allocate %s: "+
				"extend the pool, or run fewer steps with --probe",
				t.Facts.Path, formatSize(pool.SizeBytes), formatSize(bytes))
		}
		if r.Reserve != (Reserve{}) {
			return fmt.Errorf("%s is on a thin pool whose free space only root can read, and this run may allocate %s: %s",
				t.Facts.Path, formatSize(bytes), r.thinPoolAdvice())
		}
		r.warn("%s is on a thin pool whose free space cannot be read (see lvs); "+
			"this run allocates up to %s, which stays allocated until fstrim", t, formatSize(bytes))
	}
	return nil
}

// thinPoolAdvice says how to run on a thin pool whose free space is unknown. A Kubernetes Job cannot become root.
func (r *session) thinPoolAdvice() string {
	if r.Labels["storage-class"] != "" {
		return "if lvs on the node shows that much free in the pool, confirm with --min-free 0 after --"
	}
	return "run as root with dmsetup installed, or if lvs shows that much free in the pool, confirm with --min-free 0"
}

// thinPoolAllocation estimates the bytes that the run takes from a thin pool. Without discard, the pool does
// not get freed blocks back, so the footprints of the steps add up. Each step counts once, because its rounds
// reuse blocks: a quick check on ext4 allocated a tenth of the estimate. A soak may touch every free block.
func (r *session) thinPoolAllocation(t *target) (bytes int64) {
	if r.Soak {
		return t.Facts.AvailableBytes
	}
	for _, s := range r.steps {
		bytes += footprint(t.role, []*step{s}).Bytes
	}
	return min(bytes, t.Facts.AvailableBytes)
}

func formatSize(n int64) string { return units.Size(n).Human() }
