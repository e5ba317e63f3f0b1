package sim

import (
	"math"
	"slices"
)

// Disk is a volume with a single queue on a machine. Requests must be made in time order. Its
// methods take a start time and return the completion time, both in seconds since the start of the
// run.
type Disk struct {
	Volume  *Volume
	Machine *Machine // nil for an idle one

	// The last commit. A request that arrives before it begins joins it, as in a journal.
	begins, ends float64
	// stateDone is when the last consumer state write completes.
	stateDone float64
	// cached is the bytes in the write cache at time cachedAt.
	cached, cachedAt float64

	Total    Work
	requests []request // by completion time
	// LastRunDelay is the run-queue delay of the last commit's thread after the commit.
	LastRunDelay float64
	// runDelay is a lower bound on the run-queue delay in each time slice.
	runDelay []float64
}

// Work is the cumulative I/O of a disk.
type Work struct{ Seconds, Commits, Writes, Bytes, Reads float64 }

// The cost of nats-server's operations in writes and sequential journal commits, from runs recorded
// on ext4.
const (
	commitWrites = 3.0 // per fsync
	// Commits of a periodic sync before and while it holds the stream's lock.
	syncBefore, syncLocked = 1, 2
	stateCommits           = 4 // of a state file written during a sync
	restartReads           = 40
	// An election storm: its longest chain of dependent commits, and the writes and CPU seconds per
	// group.
	stormCommits, groupWrites, groupSeconds = 6, 2.2, 0.75e-3
)

// commit returns when a commit requested at t completes.
func (d *Disk) commit(t, writes float64) float64 {
	if t < d.begins {
		return d.ends
	}
	d.begins = max(t, d.ends)
	took := d.Volume.commit(d.begins, writes)
	d.ends = d.begins + took
	d.addRequest(d.begins, d.ends)
	d.Total.Seconds, d.Total.Commits, d.Total.Writes = d.Total.Seconds+took, d.Total.Commits+1, d.Total.Writes+writes
	return d.ends
}

// Abandon returns when a process killed at t exits: the commit in progress completes, and queued
// ones are dropped.
func (d *Disk) Abandon(t float64) float64 {
	d.begins, d.ends = t, min(max(t, d.ends), t+d.Volume.commit(t, commitWrites))
	d.requests = slices.DeleteFunc(d.requests, func(r request) bool { return r.begin > t })
	return d.ends
}

// ready returns when a thread that is runnable at t gets a CPU, and records its run-queue delay.
func (d *Disk) ready(t float64, purpose uint64) float64 {
	ready := d.Machine.Ready(t, purpose)
	for t < ready {
		i := int(t / sliceWidth)
		for len(d.runDelay) <= i {
			d.runDelay = append(d.runDelay, 0)
		}
		end := min(ready, float64(i+1)*sliceWidth)
		d.runDelay[i] = max(d.runDelay[i], end-t)
		t = max(end, math.Nextafter(t, ready))
	}
	return ready
}

// Wake returns when a thread that slept until t resumes.
func (d *Disk) Wake(t float64) float64 { return d.ready(t, 4) }

// Submit returns when a thread that requests a commit at t has passed it to the disk.
func (d *Disk) Submit(t float64) float64 { return d.ready(t, 0) }

// Commit returns when a thread resumes after submitting a commit at t. The journal's thread and
// then its own each need a CPU.
func (d *Disk) Commit(t float64) float64 {
	committed := d.ready(d.commit(t, commitWrites), 1)
	end := d.ready(committed, 2)
	d.LastRunDelay = end - committed
	return end
}

// maxRequestBytes is the largest request that the kernel sends to a device (max_sectors_kb).
const maxRequestBytes = 512 << 10

// commitChain returns when a chain of dependent commits completes.
func (d *Disk) commitChain(t float64, commits int) float64 {
	for range commits {
		t = d.Commit(d.Submit(t))
	}
	return t
}

// Write returns when the volume has accepted the bytes.
func (d *Disk) Write(t, bytes float64) float64 {
	v := d.Volume
	d.cached = max(0, d.cached-v.Bandwidth*max(0, t-d.cachedAt)) + bytes
	d.cachedAt = max(t, d.cachedAt)
	wait, requests, began := max(0, d.cached-v.Cache)/v.Bandwidth, math.Ceil(bytes/maxRequestBytes), t
	for i := 1.0; i <= requests; i++ {
		ended := t + v.withStalls(t, wait*i/requests)
		d.addRequest(began, ended)
		began = ended
	}
	d.Total.Seconds, d.Total.Bytes = d.Total.Seconds+began-t, d.Total.Bytes+bytes
	return began
}

// Sync simulates the periodic sync of a stream with dirty bytes. It returns when it takes the
// stream's lock and when it ends.
func (d *Disk) Sync(t, dirty float64) (locked, end float64) {
	locked = d.commitChain(t, syncBefore)
	return locked, d.commitChain(d.Write(locked, dirty), syncLocked)
}

// WriteState returns when a stream's state file is written, if it starts at t during a sync of
// dirty bytes.
func (d *Disk) WriteState(t, dirty float64) float64 {
	return d.commitChain(d.Write(t, dirty), stateCommits)
}

// SmallWrites returns when n writes of one block are complete, such as those of state files. They
// need no commit, and are subject to the IOPS limit.
func (d *Disk) SmallWrites(t, n float64) float64 {
	t = d.Submit(t)
	begins, took := max(t, d.stateDone), n*max(stateBytes/d.Volume.Bandwidth, 1/maxIOPS)
	if d.Volume.IOPS > 0 {
		took = max(took, n/d.Volume.IOPS)
	}
	d.stateDone = begins + d.Volume.withStalls(begins, took)
	d.addRequest(t, d.stateDone)
	d.Total.Seconds, d.Total.Writes = d.Total.Seconds+d.stateDone-begins, d.Total.Writes+n
	return d.ready(d.stateDone, 2)
}

// maxIOPS is the rate of small writes of a volume without an IOPS limit.
const maxIOPS = 20e3

// stateBytes is the size of a consumer's state: one block.
const stateBytes = 4096

// Read returns when an uncached read completes.
func (d *Disk) Read(t, bytes float64) float64 {
	took := d.Volume.withStalls(t, d.Volume.Read+bytes/d.Volume.Bandwidth)
	d.Total.Seconds, d.Total.Reads = d.Total.Seconds+took, d.Total.Reads+1
	d.addRequest(t, t+took)
	return d.ready(t+took, 0)
}

// Restart returns when a server has recovered its streams.
func (d *Disk) Restart(t float64) float64 {
	for range restartReads {
		t = d.Read(t, 0)
	}
	return t
}

// ElectionStorm returns when Raft groups that start an election at t have stored their terms and votes.
func (d *Disk) ElectionStorm(t, groups float64) float64 {
	end := d.Machine.compute(t, groups*groupSeconds)
	if d.Volume.IOPS > 0 {
		end = max(end, t+d.Volume.withStalls(t, groups*groupWrites/d.Volume.IOPS))
	}
	d.Total.Writes += groups * groupWrites
	if d.Machine != nil { // its writes complete continuously
		const interval = 0.01
		for offset, at := 0.0, t; at < end; at = t + d.Volume.withStalls(t, offset) {
			d.addRequest(at, at)
			offset += interval
		}
	}
	return d.commitChain(end, stormCommits)
}
