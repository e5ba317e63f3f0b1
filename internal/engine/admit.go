package engine

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"storebench/internal/sys/volume"
	"storebench/probes"
	"storebench/results/measure"
)

// admit decides whether the run may write to its grounds at all.
func (e *engine) admit(ctx context.Context) error {
	if err := e.distinct(); err != nil {
		return err
	}
	for _, g := range e.grounds {
		if err := e.guard(g.Guard); err != nil {
			return err
		}
	}
	for _, g := range e.grounds {
		if err := e.tidy(ctx, g); err != nil {
			return err
		}
	}
	return e.room()
}

// distinct refuses a directory that is given twice, and notes grounds that can
// slow each other down.
func (e *engine) distinct() error {
	for i, g := range e.grounds {
		for _, other := range e.grounds[:i] {
			if g.same(other) {
				return g.twice(other)
			}
			if what := g.shares(other); what != "" {
				e.note("%s and %s lie on one %s: what slows one down slows the other, and servers that store there are no separate copies", other, g, what)
			}
		}
		if g.kind == groundMemory && !g.Facts.InMemory() {
			e.record("%s is not in memory (%s), so its disk is part of what the Raft probes see", g, orUnknown(g.Facts.FileSystem))
		}
	}
	return nil
}

func orUnknown(fileSystem string) string {
	if fileSystem == "" {
		return "its file system is unknown"
	}
	return fileSystem
}

func (g *ground) same(other *ground) bool {
	return g.ID.Same(other.ID) || g.Facts.Path == other.Facts.Path
}

// twice is the error of a ground that is another one under whatever name.
func (g *ground) twice(other *ground) error {
	if g.kind == groundMemory {
		return usagef("%s is to be measured, so the other servers cannot store there: name another directory for them with --memory-dir", g.Facts.Path)
	}
	return usagef("%s and %s are one directory: each server of a Raft group needs a volume of its own", other.asked, g.asked)
}

// shares says what two grounds have in common: a file system, a disk or nothing.
func (g *ground) shares(other *ground) string {
	switch here, there := g.Facts.Device, other.Facts.Device; {
	case g.onFileSystemOf(other):
		return "file system"
	case here.Disk != "" && here.Disk == there.Disk:
		return "disk"
	}
	return ""
}

// onFileSystemOf says whether two grounds share their free space.
func (g *ground) onFileSystemOf(other *ground) bool {
	number := g.Facts.Device.Number // btrfs has one and as many identities as subvolumes
	return g.ID.SameFileSystem(other.ID) || number != "" && number == other.Facts.Device.Number
}

// guard refuses to load a file system that live streams stand on.
func (e *engine) guard(g volume.Guard) error {
	if len(g.Stores) == 0 {
		return nil
	}
	var stores []string
	for _, s := range g.Stores {
		stores = append(stores, fmt.Sprintf("%s (%s)", s.Path, s.Why))
	}
	where := strings.Join(stores[:min(3, len(stores))], "; ")
	if !e.req.BesideLiveData {
		return fmt.Errorf("JetStream data lies on the same volume: %s. A full load would slow that server down; %s", where, e.gentler())
	}
	e.note("running beside live JetStream data: %s", where)
	return nil
}

// gentler is what to do beside live data.
func (e *engine) gentler() string {
	if !e.plan.checks() {
		return "measure an empty volume of the same kind"
	}
	return "--allow-live runs fewer steps at a limited rate, and stops when they slow the volume down"
}

// tidy removes what dead runs of this user left on a ground. What cannot be removed keeps the
// run off a volume, where a living run would be measured as well; in memory it only takes
// room. Directories of other users keep nobody off, or anybody could.
func (e *engine) tidy(ctx context.Context, g *ground) error {
	removed := false
	for _, old := range g.Leftovers {
		ending := old.Locked && old.Dead
		switch {
		case old.Locked && old.Marker.Canary:
			e.record("a canary (storebench monitor) writes to %s meanwhile", g)
			continue
		case g.kind == groundMemory && old.Foreign:
			continue
		case !old.Removable() && (old.Foreign || old.Marker.Keep || g.kind == groundMemory):
			e.note("%s was not removed: %s", old.Path, held(old))
			continue
		case !old.Removable() && !ending:
			return fmt.Errorf("%s: %s", old.Path, held(old))
		}
		if err := clear(ctx, old, volume.Asked{}, e.within(silence)); err != nil {
			return fmt.Errorf("the leftover %s of run %s cannot be removed: %w", old.Path, old.Marker.RunID, err)
		}
		e.note("%s", removal(old))
		removed = true
	}
	if !removed {
		return nil
	}
	return e.inspect(ctx, g) // it has more room now
}

// removal says which leftover was removed, and whose it was.
func removal(old volume.Leftover) string {
	return fmt.Sprintf("removed %s, left behind by run %s of %s", old.Path, old.Marker.RunID, old.Marker.Started.Format(time.RFC3339))
}

// held says why a leftover is not removed now, and what to do.
func held(old volume.Leftover) string {
	switch {
	case old.Foreign && old.Locked:
		return fmt.Sprintf("a run of user %d is still going on there; each of you measures the other, too", old.Owner)
	case old.Foreign && old.Marker.RunID == "":
		return fmt.Sprintf("it belongs to user %d, and only that user or root sees whether a run is still going on there, which would disturb this one", old.Owner)
	case old.Foreign:
		return fmt.Sprintf("it belongs to user %d: storebench clean removes it, as that user or as root", old.Owner)
	case old.Locked && old.Dead:
		return fmt.Sprintf("run %s (process %d) has ended, but one of its processes still waits for the disk, and lets go when the volume answers", old.Marker.RunID, old.Marker.PID)
	case old.Locked:
		return fmt.Sprintf("a process of run %s (process %d) holds it: wait for that run to end; if it is dead, one of its workers is still blocked in the kernel and lets go when the volume answers", old.Marker.RunID, old.Marker.PID)
	case old.Marker.Keep:
		return "it is to be kept; to remove it, name it: storebench clean " + old.Path
	}
	return fmt.Sprintf("this file system has no reliable locks, so run %s (process %d) may still be alive: if it is not, remove the directory", old.Marker.RunID, old.Marker.PID)
}

// room compares what the steps need with what is free, and keeps a reserve.
func (e *engine) room() error {
	f := e.main().Facts
	if stored := int64(e.req.Profile.Workload.Stored); stored > f.SizeBytes && !e.req.Needs {
		return usagef("a store of %s does not fit on %s, which has %s in all: ask for a smaller one", size(stored), f.Path, size(f.SizeBytes))
	}
	for _, s := range e.plan.steps {
		if foretold := s.probe.Info().Foretold; foretold > f.SizeBytes {
			return usagef("step %s: a store of %s does not fit on %s, which has %s in all: ask for a smaller one", s.Title(), size(foretold), f.Path, size(f.SizeBytes))
		}
		if err := s.fitsInMemory(freeMemory()); err != nil {
			return err
		}
	}
	for _, g := range e.grounds {
		g.reserve, g.spare = e.reserveOn(g), e.needOn(g).Files/10
	}
	for _, g := range slices.Backward(e.grounds) { // of memory more can be said, where it shares a file system
		check := e.roomOnVolume
		if g.kind == groundMemory {
			check = e.roomInMemory
		}
		if err := check(g); err != nil {
			return err
		}
	}
	return nil
}

// fitsInMemory says whether a round finds the memory that it needs, where so much is
// free; 0 is unknown.
func (s *plannedStep) fitsInMemory(free int64) error {
	if need := s.probe.Info().Memory; free > 0 && need > free {
		return usagef("step %s needs up to %s of memory, and this machine or a limit on this container has %s left: ask for less (%s)", s.Title(), size(need), size(free), s.Asked)
	}
	return nil
}

// memorySlack is the share of what is needed that is kept free in memory.
const memorySlack = 0.1

func (e *engine) reserveOn(g *ground) int64 {
	switch {
	case g.kind == groundMemory && g.Facts.InMemory():
		return int64(memorySlack * float64(g.need.Bytes))
	case e.req.Reserve.Bytes > 0:
		return e.req.Reserve.Bytes
	}
	return int64(e.req.Reserve.Share * float64(g.Facts.SizeBytes))
}

// needOn is what the run takes of the file system of a ground, on which others of
// its grounds may lie as well.
func (e *engine) needOn(g *ground) probes.Need {
	need := g.need
	for _, other := range e.grounds {
		if other != g && g.onFileSystemOf(other) {
			need = sum(need, other.need)
		}
	}
	return need
}

func (e *engine) roomOnVolume(g *ground) error {
	f, need := g.Facts, e.needOn(g)
	if f.AvailableBytes-need.Bytes < g.reserve {
		return fmt.Errorf("%s has %s %s; this run needs up to %s and keeps %s in reserve: free some space, or ask for less (%s)", f.Path, size(f.AvailableBytes), f.Room().Available(), size(need.Bytes), size(g.reserve), e.less())
	}
	if g.lacksFiles(need) {
		return fmt.Errorf("%s has %d inodes free; this run needs up to %d: make room, or ask for less (%s)", f.Path, f.InodesFree, need.Files, e.less())
	}
	return nil
}

// roomBeside asks for the room of this run and of others that write to the same file system.
// What they have written already counts twice: they may remove it and write it again.
func (e *engine) roomBeside(g *ground, others []volume.Marker) error {
	var theirs int64
	var who []string
	for _, other := range others {
		if other.Bytes > 0 {
			theirs += other.Bytes
			who = append(who, other.String())
		}
	}
	if need := e.needOn(g).Bytes; theirs > 0 && g.Facts.AvailableBytes-theirs-need < g.reserve {
		return fmt.Errorf("%s has %s %s; this run needs up to %s of it, others that write there up to %s (%s), and %s stays free: wait for their end, free some space, or ask for less (%s)",
			g.Facts.Path, size(g.Facts.AvailableBytes), g.Facts.Room().Available(), size(need), size(theirs), strings.Join(who, "; "), size(g.reserve), e.less())
	}
	return nil
}

// less is how to ask for less room.
func (e *engine) less() string {
	if e.req.Plan || e.req.Needs || e.req.Wanted != "" {
		return "a smaller workload, --min-free"
	}
	if !e.plan.checks() {
		return "smaller values, --set max-bytes=1MiB or --set groups=100 where the probe has them, --min-free"
	}
	if e.run.Profile.Name == "quick" {
		return "--skip, --min-free"
	}
	return "--profile quick, --skip, --min-free"
}

func (g *ground) lacksFiles(need probes.Need) bool {
	return g.Facts.Inodes > 0 && g.Facts.InodesFree < need.Files+g.spare
}

// roomInMemory asks for the room of the servers that have no volume. A file system
// in memory may promise more than the machine has left.
func (e *engine) roomInMemory(g *ground) error {
	f, need := g.Facts, e.needOn(g)
	most := need.Bytes + g.reserve
	wanted := fmt.Sprintf("the %s of a Raft group that are not on the volume need up to %s there", measure.Counted(e.plan.inMemory(e.req.Options), "server"), size(g.need.Bytes+g.reserve))
	if need != g.need {
		wanted += fmt.Sprintf(" (%s with what else this run writes to the same file system)", size(most))
	}
	switch {
	case f.AvailableBytes < most:
		return usagef("%s has %s available, and %s: give it more room (in a container mount an emptyDir of medium Memory there, or a larger --shm-size), name a larger directory with --memory-dir%s", f.Path, size(f.AvailableBytes), wanted, e.without())
	case g.lacksFiles(need):
		return usagef("%s has %d inodes free, and %s, in %d files: name another directory with --memory-dir%s", f.Path, f.InodesFree, wanted, need.Files, e.without())
	case g.FreeMemory > 0 && g.FreeMemory < most:
		return usagef("%s is in memory, of which this machine or a limit on this container has %s left, and %s: give it more memory, name a directory on a disk with --memory-dir%s", f.Path, size(g.FreeMemory), wanted, e.without())
	}
	return nil
}

// without is how to do without the servers in memory.
func (e *engine) without() string {
	if !e.plan.checks() {
		return ""
	}
	return ", or leave these steps out with --skip " + strings.Join(e.plan.peerSteps(), ",")
}

func size(n int64) string { return measure.Size(n).Human() }
