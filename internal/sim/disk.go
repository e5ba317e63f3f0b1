package sim

import (
	"math"
	"slices"
)

// Disk is a volume with its one queue, and the machine that asks it. Requests are to come in the
// order of their time.
type Disk struct {
	Volume  *Volume
	Machine *Machine // nil for an idle one

	// Of the last commit. One that is asked for before it begins is part of it, as in a journal.
	begins, ends float64
	// turn is when the last state of a consumer is written.
	turn float64
	// The cache holds so many bytes at a moment.
	cached, at float64

	Did      Work
	requests []request // in the order in which they end
	// Waited is for how long the thread of the last commit had no CPU after it.
	Waited float64
	// waited is how long a thread waited for a CPU in each slice of the time, at least.
	waited []float64
}

// Work is what a disk has done since it was made.
type Work struct{ Seconds, Commits, Writes, Bytes, Reads float64 }

// What operations of nats-server make of a volume, from the recorded runs on ext4: writes and
// commits of the journal, one after the other.
const (
	commitWrites = 3.0 // of a file's flush
	// A periodic sync of a stream: commits before the stream's lock is held, and while it is.
	syncBefore, syncLocked = 1, 2
	stateCommits           = 4 // of a state file that meets a sync
	restartReads           = 40
	// An election storm: the longest row of commits that wait for each other, and for each group its
	// writes, and its time of all CPUs.
	stormCommits, groupWrites, groupSeconds = 6, 2.2, 0.75e-3
)

// commit is when a commit ends that is asked for at t.
func (d *Disk) commit(t, writes float64) float64 {
	if t < d.begins {
		return d.ends
	}
	d.begins = max(t, d.ends)
	took := d.Volume.commit(d.begins, writes)
	d.ends = d.begins + took
	d.note(d.begins, d.ends)
	d.Did.Seconds, d.Did.Commits, d.Did.Writes = d.Did.Seconds+took, d.Did.Commits+1, d.Did.Writes+writes
	return d.ends
}

// Abandon is when a process has ended that is killed at t: the commit that is under way ends, and what
// waits behind it is not begun.
func (d *Disk) Abandon(t float64) float64 {
	d.begins, d.ends = t, min(max(t, d.ends), t+d.Volume.commit(t, commitWrites))
	d.requests = slices.DeleteFunc(d.requests, func(r request) bool { return r.begin > t })
	return d.ends
}

// ready is when a thread has a CPU that wants one at t, which its own figures show.
func (d *Disk) ready(t float64, purpose uint64) float64 {
	ready := d.Machine.Ready(t, purpose)
	for t < ready {
		i := int(t / slice)
		for len(d.waited) <= i {
			d.waited = append(d.waited, 0)
		}
		end := min(ready, float64(i+1)*slice)
		d.waited[i] = max(d.waited[i], end-t)
		t = max(end, math.Nextafter(t, ready))
	}
	return ready
}

// Wake is when a thread goes on that slept until t.
func (d *Disk) Wake(t float64) float64 { return d.ready(t, 4) }

// Submit is when a thread that asks for a commit at t has given it to the disk.
func (d *Disk) Submit(t float64) float64 { return d.ready(t, 0) }

// Commit is when a thread goes on whose commit the disk got at t: the journal's thread and then
// its own each need a CPU.
func (d *Disk) Commit(t float64) float64 {
	committed := d.ready(d.commit(t, commitWrites), 1)
	end := d.ready(committed, 2)
	d.Waited = end - committed
	return end
}

// largestRequest is how many bytes the kernel asks a device for at a time (max_sectors_kb).
const largestRequest = 512 << 10

// row is when so many commits have ended that wait for each other.
func (d *Disk) row(t float64, commits int) float64 {
	for range commits {
		t = d.Commit(d.Submit(t))
	}
	return t
}

// Write is when the volume has taken so many bytes.
func (d *Disk) Write(t, bytes float64) float64 {
	v := d.Volume
	d.cached = max(0, d.cached-v.Bandwidth*max(0, t-d.at)) + bytes
	d.at = max(t, d.at)
	wait, requests, began := max(0, d.cached-v.Cache)/v.Bandwidth, math.Ceil(bytes/largestRequest), t
	for i := 1.0; i <= requests; i++ {
		ended := t + v.stalled(t, wait*i/requests)
		d.note(began, ended)
		began = ended
	}
	d.Did.Seconds, d.Did.Bytes = d.Did.Seconds+began-t, d.Did.Bytes+bytes
	return began
}

// Sync is the periodic sync of a stream with so many dirty bytes: from when on it holds the
// stream's lock, and its end.
func (d *Disk) Sync(t, dirty float64) (locked, end float64) {
	locked = d.row(t, syncBefore)
	return locked, d.row(d.Write(locked, dirty), syncLocked)
}

// State is when a state file is written that meets a sync.
func (d *Disk) State(t, dirty float64) float64 { return d.row(d.Write(t, dirty), stateCommits) }

// Rename is when a consumer has written its state: the one before is on the device then, which takes a write and no
// commit. Each waits for its turn where operations are limited.
func (d *Disk) Rename(t float64) float64 {
	t = d.Submit(t)
	begins, took := max(t, d.turn), stateBytes/d.Volume.Bandwidth
	if d.Volume.IOPS > 0 {
		took = max(took, 1/d.Volume.IOPS)
	}
	d.turn = begins + d.Volume.stalled(begins, took)
	d.note(t, d.turn)
	d.Did.Seconds, d.Did.Writes = d.Did.Seconds+d.turn-begins, d.Did.Writes+1
	return d.ready(d.turn, 2)
}

// stateBytes is the block that a consumer's state takes.
const stateBytes = 4096

// Read returns when a read of so many uncached bytes ends that starts at t.
func (d *Disk) Read(t, bytes float64) float64 {
	took := d.Volume.stalled(t, d.Volume.Read+bytes/d.Volume.Bandwidth)
	d.Did.Seconds, d.Did.Reads = d.Did.Seconds+took, d.Did.Reads+1
	d.note(t, t+took)
	return d.ready(t+took, 0)
}

// Restart is when a server has read its streams.
func (d *Disk) Restart(t float64) float64 {
	for range restartReads {
		t = d.Read(t, 0)
	}
	return t
}

// Storm is when so many Raft groups have stored their terms and votes that begin at t.
func (d *Disk) Storm(t, groups float64) float64 {
	end := d.Machine.computed(t, groups*groupSeconds)
	if d.Volume.IOPS > 0 {
		end = max(end, t+d.Volume.stalled(t, groups*groupWrites/d.Volume.IOPS))
	}
	d.Did.Writes += groups * groupWrites
	if d.Machine != nil { // its writes go on all of the time
		const each = 0.01
		for asked, at := 0.0, t; at < end; at = t + d.Volume.stalled(t, asked) {
			d.note(at, at)
			asked += each
		}
	}
	return d.row(end, stormCommits)
}
