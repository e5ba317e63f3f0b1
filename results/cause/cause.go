// Package cause says what is to blame for a latency, by rules over what was measured beside
// it. A rule speaks only when its evidence was observed; where none does, the cause is unknown
// and the evidence says what was seen.
package cause

import (
	"slices"

	"storebench/results/measure"
	"storebench/results/system"
)

// Name is one of the causes a finding can have.
type Name string

// The causes.
const (
	Slots      Name = "slots"
	Device     Name = "device"
	Throttle   Name = "throttle above the device"
	Blocked    Name = "blocked above the device"
	CPU        Name = "CPU"
	Memory     Name = "memory"
	FileSystem Name = "file system"
	Network    Name = "network"
	Part       Name = "largest part" // of a value that is too large, where its parts are known
	Unknown    Name = "unknown"
)

// Cause is what is to blame, with what shows it.
type Cause struct {
	Name     Name     `json:"name"`
	Evidence []string `json:"evidence,omitempty"`
}

// OfHost says whether the machine that ran the check was short of something. That may explain a
// latency, and does not clear the volume: see Against.
func (c Cause) OfHost() bool { return c.Name == CPU || c.Name == Memory }

// Case is what is to be explained.
type Case struct {
	FileSystems []string // types, as the kernel names them, of all volumes that were written to
	// Rounds are those beyond their bound, with the distribution where there is one.
	Rounds  []measure.Round
	Kind    measure.Kind
	Seconds float64 // the latency; 0 when it is none, but a rate
	Longest bool    // it is that of the longest operation
	// Over is how many times its bound the latency is, and of an election storm how many times
	// it would have been; it may be infinite. 0 where no mean share of the CPUs explains it.
	Over float64
	// Always says that the bound is broken even without the time for which each operation can have
	// waited for a CPU.
	Always bool
	// Held is the limit that a cgroup sets on the volume's device, in words, where requests came near to
	// it; empty where none is known.
	Held string
	// HeldBelow says that the limit is on a device below the one that was watched, which is busy while requests are held.
	HeldBelow bool
}

// Thresholds of the rules that hold for whoever judges a machine by what its kernel tells, as shares of
// the time where nothing else is said. They are set far from both sides of what slow volumes and busy machines
// show (docs/measuring.md has the table); between them no rule speaks. Those about CPUs stand
// with measure.Context.CPULost.
const (
	MemoryPressure = 0.2  // PSI memory some
	IOPressure     = 0.25 // PSI io some
	DeviceBusy     = 0.5  // with a request under way
	DeviceFull     = 0.9  // the same: more would not fit
	// DeviceSlow is from how many seconds on a device takes long for a request, on average: twice
	// what etcd allows a flush at p99.
	DeviceSlow = 0.02
	// DeviceStands is from how many seconds on, on average, a device stood still: in the recorded runs
	// healthy ones need up to 0.04 s while others have most of the CPUs.
	DeviceStands = 0.1
)

// Thresholds that need an operation's latency as well, set in the same way.
const (
	slotShare     = 0.5  // of the operations' time spent waiting for a slot
	deviceRequest = 0.1  // of the latency, spent in one request
	deviceSpell   = 2    // times as long as on average, in a slow spell
	deviceIdle    = 0.1  // of the device's time
	deviceLong    = 0.05 // of the latency, spent in one request of a device that is full
	threadsSlowed = 2    // times as long as the lost CPUs explain
	ioSilent      = 0.05 // PSI io some: nobody waits for a block device
	// beforeStall is the share of a canary's round in which the device may have worked for a step: the round has up to a second before a
	// stall of 2 s. A device that stands still for measure.StallSeconds is busy for as much.
	beforeStall = 1.0 / 3
	// cpuMost is the share of the CPUs without which the threads that serve a volume wait for longer
	// than any that is watched.
	cpuMost = 0.5
	// cpuUnseen is the share that may have been missing just while operations were slow, where nobody
	// saw when it was.
	cpuUnseen = 0.1
)

// Find names the cause of a latency. The machine's own shortages come before the volume's.
// Slots come before the device, because a queue before the disk makes a slow one look idle; and
// after the CPUs, because behind few slots nearly all of a storm's time is spent in line whatever
// made it long.
func Find(c Case) Cause {
	s := look(c.Rounds)
	short := s.lost >= measure.CPUMuch
	cleared := c.Always && s.cleared(c)
	switch {
	case c.Kind == measure.Integrity && s.device == "": // whatever goes on beside it, no volume may lose data
		return s.by(FileSystem, c)
	case c.Kind == measure.Integrity:
		return s.by(Device, c)
	case short && c.Kind == measure.Event, !cleared && c.Over > 0 && s.slowed(c):
		return s.by(CPU, c)
	case s.total > 0 && s.waited/s.total >= slotShare:
		return s.by(Slots, c)
	case s.memory >= MemoryPressure:
		return s.by(Memory, c)
	case s.throttled(c):
		return s.by(Throttle, c)
	case s.slow(c):
		return s.by(Device, c)
	case all(c.FileSystems, system.OverNetwork): // no block device of this machine can be slow
		return s.by(Network, c)
	case all(c.FileSystems, system.ByProcess) && s.pressure && s.io < ioSilent: // nor does anybody wait for one
		return s.by(FileSystem, c)
	case s.blocked(c) && (cleared || !short):
		return s.by(Blocked, c)
	case !cleared && s.lost >= s.explains(c): // the threads that serve the volume wait for a CPU, too
		return s.by(CPU, c)
	case s.stoodStill(c), s.inSpells(c) > 0: // for moments, which no mean shows
		return s.by(Device, c)
	}
	return s.by(Unknown, c)
}

// Against is what speaks against the volume in some rounds, though the machine may explain them: a
// device that took long to answer. It is nil where none was seen.
func Against(rounds []measure.Round) []string {
	if s := look(rounds); s.request() >= DeviceSlow {
		return s.by(Device, Case{}).Evidence
	}
	return nil
}

// slowed says whether a latency would have kept its bound with the CPUs that others had. Where
// these were many it may even be threadsSlowed times as long: each write passes through several
// threads, and each of them waits for a CPU. It was the device, however few CPUs there were, if
// that always had a request to do, and these took long: a machine without CPUs leaves its devices
// idle.
func (s seen) slowed(c Case) bool {
	if !s.moments && c.Kind == measure.FileSync && s.lost >= measure.CPULittle && s.request() < c.Seconds/c.Over/2 {
		return true // the device keeps the bound on average, and nobody saw whether CPUs were missing when it did not
	}
	otherwise := c.Over * (1 - s.lost)
	return s.lost >= measure.CPULittle && (otherwise < 1 || s.lost >= measure.CPUMuch && otherwise < threadsSlowed) &&
		(s.busy < DeviceFull || s.request() < deviceLong*c.Seconds)
}

// cleared says whether waits for a CPU that were not seen explain nothing either. One flush after the other has no queue in
// which they could add up. One small write needs a CPU only a few times, but a hypervisor may take just its CPU, and the
// threads that serve a volume may starve.
func (s seen) cleared(c Case) bool {
	if c.Longest {
		return c.Kind == measure.Watch && s.steal < measure.CPUMuch && s.lost < cpuMost
	}
	return c.Kind == measure.FileSync && !s.served
}

// explains is which share of the CPUs must be lost to be the cause of what nothing else explains.
func (s seen) explains(c Case) float64 {
	switch {
	case c.Always && !c.Longest: // which is many short ones, and each of them can have waited
		return cpuMost
	case !s.moments && !c.Longest:
		return cpuUnseen
	}
	return measure.CPUMuch
}

// throttled: tasks wait for block I/O while the device itself has little to do and answers at
// once: something above it (a cgroup, a driver) holds the requests back. Of a device whose
// requests took no time at all none is known to have been counted: a multipath head may have no
// counters of its own. Nor does one speak for another volume's that is not seen, or is a
// network's. A request is only over once its task has a CPU again, so the waits are the machine's
// where they are not over twice the time that was lost. Where requests came near to a limit that is
// known, that shows whose the waits are, and the device needs not be idle.
func (s seen) throttled(c Case) bool {
	if c.Held != "" {
		return (c.HeldBelow || s.busy < DeviceBusy) && (s.io >= IOPressure || !s.pressure)
	}
	return s.io >= max(IOPressure, 2*s.lost) && s.busy < deviceIdle && s.request() > 0 && !s.hidden && !slices.ContainsFunc(c.FileSystems, system.OverNetwork) &&
		(c.Seconds == 0 || s.request() < deviceRequest*c.Seconds)
}

// blocked: a small write stood still, the device had nothing to do, and tasks waited for I/O only while it had. Among many busy
// CPUs one task that waits hardly shows, so a limit that was reached and a request that stood still speak against it.
func (s seen) blocked(c Case) bool {
	return c.Kind == measure.Watch && c.Seconds >= measure.StallSeconds && s.device != "" && !s.hidden && s.busy < beforeStall &&
		s.pressure && s.io < s.busy+ioSilent && c.Held == "" && !s.stoodStill(c)
}

// slow: the device was busy, and one of its requests takes a good part of the latency; or it was
// busy all the time, so that the latency is a queue of many requests, as an election storm's is;
// or the longest operation is asked for, which no mean of requests shows, and tasks waited for
// I/O; or from some moment on no operation ended any more.
func (s seen) slow(c Case) bool {
	return s.busy >= DeviceFull || c.Longest && s.request() >= DeviceStands || s.busy >= DeviceBusy &&
		(s.request() >= deviceRequest*c.Seconds || c.Longest && s.io >= IOPressure || s.stopped)
}

// stoodStill: at some moment the device's requests alone took half of the latency or more.
func (s seen) stoodStill(c Case) bool { return s.stood >= max(DeviceStands, c.Seconds/2) }

// inSpells is how long the device's requests took while operations were over their bound, in the middle one of those
// moments. It is 0 unless that is much longer than at other times, and a good part of the latency.
func (s seen) inSpells(c Case) float64 {
	if c.Over == 0 || c.Seconds == 0 {
		return 0
	}
	var requests []float64
	bound := c.Seconds / c.Over
	for _, r := range c.Rounds {
		requests = append(requests, r.RequestsBeside(bound)...)
	}
	latency := bound // beyond it operations queue
	if c.Kind == measure.FileSync {
		latency = c.Seconds
	}
	if len(requests) == 0 || measure.Median(requests) < max(deviceRequest*latency, deviceSpell*s.request()) {
		return 0
	}
	return measure.Median(requests)
}

// all says whether there are file systems, and each of them is one.
func all(fileSystems []string, is func(string) bool) bool {
	return len(fileSystems) > 0 && !slices.ContainsFunc(fileSystems, func(name string) bool { return !is(name) })
}

// Caveat describes what a shortage on the host leaves open.
func (c Cause) Caveat() string {
	return "this machine was short of " + string(c.Name) + ", so this run cannot say whether the volume or the " + string(c.Name) + " is the cause"
}
