// Package measure records how long operations took, and computes confidence
// intervals. It knows nothing of disks, probes or verdicts.
//
// Everything is in base units (seconds, bytes, operations); only reports for people
// round and scale.
package measure

import (
	"math"
	"time"
)

// Unit is the base unit of a metric.
type Unit string

// The units that metrics use.
const (
	Seconds        Unit = "seconds"
	Bytes          Unit = "bytes"
	BytesPerSecond Unit = "bytes_per_second"
	PerSecond      Unit = "per_second"
	Count          Unit = "count"
)

// Kind is what the figures of a metric are. A judge need not know a metric by its name.
type Kind string

// The kinds.
const (
	Latency Kind = "" // of operations that begin one after the other; or a plain figure
	// Service: from when each operation began, of writers that have one at a time. Their queue has an end.
	Service Kind = "service"
	// Whole: all operations begin together, so that the longest is the result and no
	// outlier.
	Whole     Kind = "whole"
	Event     Kind = "event"     // a count of what should not happen
	Integrity Kind = "integrity" // a count of what was acknowledged and is not there
	// Harness: how late the program itself was. It is no figure of the volume.
	Harness Kind = "harness"
	// FileSync and DirSync: the sync of one file, and a rename with the sync of its
	// directory, one after the other with nothing beside them.
	FileSync Kind = "file-sync"
	DirSync  Kind = "dir-sync"
	// Part: what a part of another metric's largest value is for, such as memory. The
	// labels say whose part it is, and PartLabel which.
	Part Kind = "part"
	// Memory: what servers take of it. The volume has no part in that.
	Memory Kind = "memory"
	// Watch: one after the other for all of the time that a run takes, between what it measures.
	Watch Kind = "watch"
	// Demand: what a workload has the device do a second. DemandLabel says what.
	Demand Kind = "demand"
	// Unshared: the rate that is left of its step's when no two messages share a flush.
	Unshared Kind = "unshared"
	// Mark: operations whose times are marked beside the others', which they make slow.
	Mark Kind = "mark"
)

// PartLabel is the label that names a part.
const PartLabel = "part"

// DemandLabel is the label that names what is demanded: one of these.
const (
	DemandLabel  = "of"
	Reads        = "reads"
	Writes       = "writes"
	Flushes      = "flushes"
	WrittenBytes = "written bytes"
	Files        = "files" // that lie there, and not a second
)

// Loop says how the operations of a step follow each other.
type Loop string

// The loops.
const (
	OpenLoop   Loop = ""       // at a rate of their own, or all together
	ClosedLoop Loop = "closed" // without pause: as many as there can be
	Once       Loop = "once"   // the step's work is done in one go, once a turn
)

// Measurement is one metric of a step, with a Round for each turn of the step. The step
// knows it by Metric and Labels.
type Measurement struct {
	Metric string `json:"metric"`
	Unit   Unit   `json:"unit"`
	Kind   Kind   `json:"kind,omitempty"`
	// Until is the parameter of the step after which its operations are given up;
	// empty where none says when.
	Until string `json:"given_up_after,omitempty"`
	// Of is the metric that parts are of, What says what one is, and Change what makes
	// it smaller, where something does.
	Of     string `json:"part_of,omitempty"`
	What   string `json:"what,omitempty"`
	Change string `json:"change,omitempty"`
	// Labels are what the probe itself tells apart, in text form, besides the labels
	// that the step has.
	Labels map[string]string `json:"labels,omitempty"`
	Rounds []Round           `json:"rounds"`
	// Warnings are caveats that a reader of the figures must know.
	Warnings []string `json:"warnings,omitempty"`
}

// Series are values at even intervals.
type Series struct {
	Interval float64 `json:"interval_seconds"`
	// Before is how long before the round the values begin. They may also go on after it.
	Before float64   `json:"before_seconds,omitempty"`
	Values []float64 `json:"values"`
}

// Within are the values of the round itself, which took so many seconds.
func (s *Series) Within(elapsed float64) []float64 {
	if s.Interval <= 0 {
		return s.Values
	}
	place := func(seconds float64) int {
		return int(math.Ceil(min(max(0, seconds/s.Interval), float64(len(s.Values)))))
	}
	from := place(s.Before)
	return s.Values[from:max(from, place(s.Before+elapsed))]
}

// Round is what one turn of a step found: a Distribution or a Value.
type Round struct {
	Start        time.Time     `json:"start"`
	Elapsed      float64       `json:"elapsed_seconds"` // how long it measured, from Start
	Context      Context       `json:"context"`
	Distribution *Distribution `json:"distribution,omitempty"`
	Value        *float64      `json:"value,omitempty"`
	// Series is how the value came about, where it is the largest of many.
	Series *Series `json:"series,omitempty"`
	// Progress is the share of its work (0 to 1) that a round had done when it was
	// cut; 0 where the round was not cut, or it is not known.
	Progress float64 `json:"progress,omitempty"`
}

// Context is what else happened on the machine during a round. A nil part was
// not observable here (another operating system, a container, no device).
type Context struct {
	Semaphore *SemaphoreWaits `json:"slots,omitempty"`
	Device    *Device         `json:"device,omitempty"`
	Pressure  *Pressure       `json:"pressure,omitempty"`
	CPU       *CPU            `json:"cpu,omitempty"`
	GC        *GC             `json:"gc,omitempty"`
	Cache     *Cache          `json:"page_cache,omitempty"`
	// DownstreamRequests is how many requests can have taken data out of this machine's memory, whoever made them: the writes and
	// flushes of all its disks, and the packets that it sent to others. It is counted for a volume that has no device
	// and is served by a process that can be seen (FUSE).
	DownstreamRequests *uint64 `json:"onward_requests,omitempty"`
	// CPUWait is when the round's threads had no CPU.
	CPUWait *CPUWait `json:"withheld,omitempty"`
	// Log is what nats-servers in processes of their own logged of storage, or of
	// what slow storage does, in this round, the gravest first; at most MaxLog lines.
	Log []LogLine `json:"server_log,omitempty"`
}

// LogLine is a line that a nats-server logged.
type LogLine struct {
	Text string  `json:"text"`                   // with the server's number and the level, as a report shows it
	Kind string  `json:"kind,omitempty"`         // what it tells of, as storebench logs names it
	Took float64 `json:"took_seconds,omitempty"` // of what it tells of; 0 where it says no time
}

// MaxLog is how many lines of a log a round keeps.
const MaxLog = 20

// Cache is how much of the files that a round was to read from the device was in
// the page cache when it began. It is there only where the cache had to be cold.
type Cache struct {
	Resident int64 `json:"resident_pages"`
	Pages    int64 `json:"pages"`
	// InMetadata is how many files lie among the metadata of their file system, which stays in memory.
	InMetadata int64 `json:"files_in_metadata,omitempty"`
	// Unknown says why it could not be emptied, or nobody can tell whether it was.
	Unknown string `json:"unknown,omitempty"`
}

// Cold says whether the files were known to be out of the page cache, or need
// not have been.
func (c *Cache) Cold() bool { return c == nil || c.Unknown == "" && c.Resident == 0 }

// SemaphoreWaits is how operations waited for one of nats-server's I/O slots
// (max_concurrent_io), from its own counters (Varz.DiskIOWaitStats). A wait
// still under way when the round ended is in Waiters alone.
type SemaphoreWaits struct {
	Size    int     `json:"slots"` // max_concurrent_io, such as 4,096
	Waiters int64   `json:"waiters"`
	Waits   uint64  `json:"waits"`            // waits that ended
	Seconds float64 `json:"wait_seconds"`     // of all of them together
	Max     float64 `json:"max_wait_seconds"` // the longest since the slots were made; 0 where none ended in the round
}

// Device is what the block device below the volume did, from /proc/diskstats. Of
// several volumes it is the one with the most to do.
type Device struct {
	Name         string  `json:"name"`
	Busy         float64 `json:"busy_ratio"` // share of the round (0 to 1) with a request under way
	Reads        uint64  `json:"reads"`      // requests that ended, of all who use the device
	Writes       uint64  `json:"writes"`
	Flushes      uint64  `json:"flushes"`
	ReadBytes    uint64  `json:"read_bytes"`
	WrittenBytes uint64  `json:"written_bytes"`
	// Mean seconds of one request; 0 when there was none.
	ReadSeconds  float64 `json:"read_seconds"`
	WriteSeconds float64 `json:"write_seconds"`
	FlushSeconds float64 `json:"flush_seconds"`
	// Hidden says that another volume's device is not seen, or counted no request.
	Hidden bool `json:"hidden,omitempty"`
}

// Pressure is the share of the round (0 to 1) in which some task waited for the
// resource (PSI, /proc/pressure), and for I/O in which all did. On a machine with
// nothing else to do CPU and Memory are near 0; IO is not, since the round writes.
type Pressure struct {
	CPU    float64 `json:"cpu_some_ratio"`
	Memory float64 `json:"memory_some_ratio"`
	IO     float64 `json:"io_some_ratio"`
	IOFull float64 `json:"io_full_ratio"`
}

// CPU is how the CPUs were used by everybody during the round.
type CPU struct {
	Busy  float64 `json:"busy_ratio"`  // share of all CPUs not idle, iowait counted as idle
	Steal float64 `json:"steal_ratio"` // share taken by the hypervisor
	Own   float64 `json:"own_ratio"`   // share used by this process
	// Volume is the share used by those who serve the volume: a FUSE server, the kernel's
	// threads for a loop device, dm-crypt or a software RAID. 0 where they are not seen.
	Volume float64 `json:"volume_ratio,omitempty"`
	// Throttled is the share of the round in which the cgroup's CPU quota held
	// its tasks back.
	Throttled float64 `json:"throttled_ratio"`
}

// GC is what Go's garbage collector did in the worker.
type GC struct {
	Cycles   uint32  `json:"cycles"`
	Pause    float64 `json:"pause_seconds"`
	MaxPause float64 `json:"max_pause_seconds"`
}

// The thresholds about CPUs. docs/method.md tells of them.
const (
	// CPUContentionLow is the share of the CPUs that may be lost without a word: less does nothing
	// that a limit sees.
	CPUContentionLow = 0.05
	// CPUContentionHigh is the share from which on nothing is on time any more: it is the cause of what
	// nothing else explains.
	CPUContentionHigh = 0.2
	// disturbing is the share of an operation's time, or of its bound where that is longer,
	// from which on time without a CPU makes its latency say little about that bound; and of a
	// moment, from which on it says little of a rate.
	disturbing = 0.2
	// cpuFull is how busy the CPUs must be for tasks to wait for them, and waitsOften the share of the
	// time for which ours must have waited, where the kernel has no PSI to say whether they do. The
	// recorded runs, judged without PSI, get no wrong verdict with 0.4 to 0.7 and a tenth. The more they
	// are, the fewer volumes a busy machine excuses.
	waitsOften = 0.1
	cpuFull    = 0.7
)

// CPULost is the share of the round (0 to 1) in which this machine kept
// CPUs from us: taken by the hypervisor, held back by a quota, or used by others than us and
// the volume's servers while tasks waited (PSI, or else busy CPUs). Operations are late by it
// whatever the volume does.
func (c Context) CPULost() float64 {
	if c.CPU == nil {
		return 0
	}
	lost := c.CPU.Steal + c.CPU.Throttled
	others := max(0, c.CPU.Busy-c.CPU.Own-c.CPU.Volume)
	switch {
	case c.Pressure != nil:
		lost = max(lost, c.Pressure.CPU*others)
	case c.CPU.Busy >= cpuFull && c.CPUWait.often():
		lost = max(lost, others)
	}
	return min(1, lost)
}
