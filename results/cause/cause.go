// Package cause names the most likely cause of a high latency from what was measured at the
// same time. A rule applies only if its evidence was observed. If none does, the cause is
// Unknown and the evidence lists what was observed.
package cause

import (
	"slices"

	"storebench/results/measure"
	"storebench/results/system"
)

// Name identifies a cause.
type Name string

// The causes. Throttle is an I/O limit above the device, such as a cgroup's. Blocked is a stall
// while the device is idle, as on a frozen file system.
const (
	Semaphore  Name = "io-semaphore"
	Device     Name = "device"
	Throttle   Name = "throttle"
	Blocked    Name = "blocked"
	CPU        Name = "CPU"
	Memory     Name = "memory"
	FileSystem Name = "file system"
	Network    Name = "network"
	ThinPool   Name = "thin pool"
	Part       Name = "largest part" // the largest component of a value, if its parts are known
	Unknown    Name = "unknown"
)

// Cause is the most likely cause of a finding, with its evidence.
type Cause struct {
	Name     Name     `json:"name"`
	Evidence []string `json:"evidence,omitempty"`
}

// IsHostContention reports whether the host lacked CPU or memory. That does not clear the volume; see
// DeviceEvidence.
func (c Cause) IsHostContention() bool { return c.Name == CPU || c.Name == Memory }

// Case is a violated threshold to be explained.
type Case struct {
	FileSystems []string        // kernel type names of all volumes written to
	Rounds      []measure.Round // those that violate the threshold
	Kind        measure.Kind
	Seconds     float64 // the latency; 0 for a rate
	Max         bool    // the latency is a maximum
	// Excess is the latency divided by its threshold, projected for an election storm that timed
	// out. It may be infinite. It is 0 if an average loss of CPU time cannot explain the value.
	Excess float64
	// FailsWithoutCPUWait reports that the threshold fails even after subtracting the longest
	// possible CPU wait from each operation.
	FailsWithoutCPUWait bool
	// IOLimit describes the cgroup I/O limit that the rounds came close to, if any.
	IOLimit string
	// IOLimitBelow reports that the limit is on an underlying device, so the observed device looks busy.
	IOLimitBelow bool
}

// Thresholds on kernel statistics, as shares of the time unless noted. They leave a wide gap
// between slow volumes and busy machines, in which no rule applies (see docs/methodology.md).
// Those for CPU time are with measure.Context.CPULost.
const (
	MemoryPressure  = 0.2  // PSI memory some
	IOPressure      = 0.25 // PSI io some
	DeviceBusy      = 0.5  // utilization
	DeviceSaturated = 0.9  // utilization at saturation
	// DeviceSlow is the mean request latency of a slow device, in seconds: twice etcd's p99
	// threshold for fsync.
	DeviceSlow = 0.02
	// DeviceStall is the mean request latency of a stalled device, in seconds. Healthy ones were
	// recorded at up to 0.04 s under heavy CPU contention.
	DeviceStall = 0.1
)

// Thresholds that only this package uses.
const (
	semaphoreShare  = 0.5  // of the latency, spent waiting for the I/O semaphore
	deviceRequest   = 0.1  // of the latency, spent in one request
	slowPeriodRatio = 2    // request latency in a slow period, over the mean
	deviceIdle      = 0.1  // utilization
	deviceLong      = 0.05 // of the latency, spent in one request of a saturated device
	threadsSlowed   = 2    // slowdown beyond what the lost CPU time explains
	ioIdle          = 0.05 // PSI io some, if no task waits for a block device
	// beforeStall is the utilization that a step can cause in a canary round: up to 1 s before a
	// stall of 2 s.
	beforeStall = 1.0 / 3
	// cpuStarved is the share of lost CPU time at which the threads that serve a volume may wait
	// longer than those that are monitored.
	cpuStarved = 0.5
	// cpuUntimed is the share of lost CPU time that may coincide with the slow operations if the
	// CPU waits were not timed.
	cpuUntimed = 0.1
)

// Find returns the cause of a latency. CPU contention is checked first, because with a small
// semaphore most of the time is spent queueing whatever the cause. The semaphore comes before
// the device, because a queue in front of a slow disk makes it look idle.
func Find(c Case) Cause {
	s := observe(c.Rounds)
	contended := s.lost >= measure.CPUContentionHigh
	cpuRuledOut := c.FailsWithoutCPUWait && s.cpuRuledOut(c)
	switch {
	case c.Kind == measure.Integrity && s.device == "": // load never explains data loss
		return s.cause(FileSystem, c)
	case c.Kind == measure.Integrity:
		return s.cause(Device, c)
	case contended && c.Kind == measure.Event, !cpuRuledOut && c.Excess > 0 && s.cpuExplains(c):
		return s.cause(CPU, c)
	case s.total > 0 && s.waited/s.total >= semaphoreShare:
		return s.cause(Semaphore, c)
	case s.memory >= MemoryPressure:
		return s.cause(Memory, c)
	case s.throttled(c):
		return s.cause(Throttle, c)
	case s.deviceSlow(c):
		return s.cause(Device, c)
	case allOf(c.FileSystems, system.IsNetwork): // no block device of this machine can be slow
		return s.cause(Network, c)
	case allOf(c.FileSystems, system.IsUserSpace) && s.pressure && s.io < ioIdle: // and no task waits for one
		return s.cause(FileSystem, c)
	case s.blocked(c) && (cpuRuledOut || !contended):
		return s.cause(Blocked, c)
	case !cpuRuledOut && s.lost >= s.cpuShareNeeded(c): // the threads that serve the volume wait for a CPU, too
		return s.cause(CPU, c)
	case s.deviceStalled(c), s.slowPeriodLatency(c) > 0: // too briefly to show in a mean
		return s.cause(Device, c)
	}
	return s.cause(Unknown, c)
}

// DeviceEvidence returns evidence of a slow device in rounds that the host may also explain, or nil.
func DeviceEvidence(rounds []measure.Round) []string {
	if s := observe(rounds); s.requestLatency() >= DeviceSlow {
		return s.cause(Device, Case{}).Evidence
	}
	return nil
}

// cpuExplains reports whether the latency would have passed its threshold without CPU contention.
// Under heavy contention it may be threadsSlowed times longer still, since each write passes
// through several threads. A saturated device with slow requests rules that out: a starved
// machine leaves its devices idle.
func (s observation) cpuExplains(c Case) bool {
	if !s.cpuWaitsTimed && c.Kind == measure.FileSync && s.lost >= measure.CPUContentionLow && s.requestLatency() < c.Seconds/c.Excess/2 {
		return true // the device is fast on average, and the CPU waits were not timed
	}
	adjusted := c.Excess * (1 - s.lost)
	return s.lost >= measure.CPUContentionLow && (adjusted < 1 || s.lost >= measure.CPUContentionHigh && adjusted < threadsSlowed) &&
		(s.busy < DeviceSaturated || s.requestLatency() < deviceLong*c.Seconds)
}

// cpuRuledOut reports whether unobserved CPU waits cannot explain the latency either. Sequential
// fsyncs have no queue in which waits add up. One small write needs a CPU only a few times, unless
// the hypervisor takes its CPU or the threads that serve the volume starve.
func (s observation) cpuRuledOut(c Case) bool {
	if c.Max {
		return c.Kind == measure.Canary && s.steal < measure.CPUContentionHigh && s.lost < cpuStarved
	}
	return c.Kind == measure.FileSync && !s.softwareDevice
}

// cpuShareNeeded returns the share of lost CPU time at which CPU is the cause if nothing else is.
func (s observation) cpuShareNeeded(c Case) float64 {
	switch {
	case c.FailsWithoutCPUWait && !c.Max: // many short operations, each of which may have waited
		return cpuStarved
	case !s.cpuWaitsTimed && !c.Max:
		return cpuUntimed
	}
	return measure.CPUContentionHigh
}

// throttled reports whether tasks wait for block I/O while the device is idle and fast, so a cgroup or
// driver holds requests back. That needs a device whose requests are counted (those of a multipath
// head may not be) and no hidden or network volume. I/O pressure must be twice the lost CPU time,
// since a wait ends only when its task runs again. Near a known limit the device need not be idle.
func (s observation) throttled(c Case) bool {
	if c.IOLimit != "" {
		return (c.IOLimitBelow || s.busy < DeviceBusy) && (s.io >= IOPressure || !s.pressure)
	}
	return s.io >= max(IOPressure, 2*s.lost) && s.busy < deviceIdle && s.requestLatency() > 0 && !s.hidden && !slices.ContainsFunc(c.FileSystems, system.IsNetwork) &&
		(c.Seconds == 0 || s.requestLatency() < deviceRequest*c.Seconds)
}

// blocked reports whether a small write stalled while the device was idle and no task waited for it.
// One waiting task hardly shows among many busy CPUs, so a reached limit or a stalled request rules it out.
func (s observation) blocked(c Case) bool {
	return c.Kind == measure.Canary && c.Seconds >= measure.StallSeconds && s.device != "" && !s.hidden && s.busy < beforeStall &&
		s.pressure && s.io < s.busy+ioIdle && c.IOLimit == "" && !s.deviceStalled(c)
}

// deviceSlow reports whether the device was saturated, or that it was busy and one of these holds: a request
// takes a significant share of the latency, tasks waited for I/O during a maximum, or operations stopped completing.
func (s observation) deviceSlow(c Case) bool {
	return s.busy >= DeviceSaturated || c.Max && s.requestLatency() >= DeviceStall || s.busy >= DeviceBusy &&
		(s.requestLatency() >= deviceRequest*c.Seconds || c.Max && s.io >= IOPressure || s.stopped)
}

// deviceStalled reports whether in some time slice the requests took at least half of the latency.
func (s observation) deviceStalled(c Case) bool {
	return s.worstRequest >= max(DeviceStall, c.Seconds/2)
}

// slowPeriodLatency returns the median request latency of the slices in which operations exceeded
// the threshold. It returns 0 unless that is well above the mean and a significant share of the latency.
func (s observation) slowPeriodLatency(c Case) float64 {
	if c.Excess == 0 || c.Seconds == 0 {
		return 0
	}
	var requests []float64
	threshold := c.Seconds / c.Excess
	for _, r := range c.Rounds {
		requests = append(requests, r.DeviceLatenciesDuring(threshold)...)
	}
	latency := threshold // the rest is queueing
	if c.Kind == measure.FileSync {
		latency = c.Seconds
	}
	if len(requests) == 0 || measure.Median(requests) < max(deviceRequest*latency, slowPeriodRatio*s.requestLatency()) {
		return 0
	}
	return measure.Median(requests)
}

// allOf reports whether fileSystems is not empty and each one satisfies match.
func allOf(fileSystems []string, match func(string) bool) bool {
	return len(fileSystems) > 0 && !slices.ContainsFunc(fileSystems, func(name string) bool { return !match(name) })
}

// Caveat returns a note that CPU or memory contention makes the result ambiguous. It applies only
// if IsHostContention is true.
func (c Cause) Caveat() string {
	return "the cause may be " + string(c.Name) + " contention on the host, not the volume"
}
