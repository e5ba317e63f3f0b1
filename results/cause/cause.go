// Package cause names the most likely cause of a missed threshold from what was measured at the
// same time. A rule applies only if its evidence was observed. If none does, the cause is
// Unknown and the evidence lists what was observed.
package cause

import (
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

// The causes in a running cluster, besides Unknown. The first three name servers.
const (
	Storage      Name = "storage"
	NetworkOrCPU Name = "network or CPU"
	Unavailable  Name = "server unavailable"
	ServerError  Name = "server error"
	Client       Name = "this client"
)

// OfTester reports whether the cause lies with the machine that ran the test, which makes a miss inconclusive.
func (n Name) OfTester() bool { return n == CPU || n == Client }

// Cause is the most likely cause of a finding, with its evidence.
type Cause struct {
	Name     Name     `json:"name"`
	Servers  []string `json:"servers,omitempty"`
	Evidence []string `json:"evidence,omitempty"`
}

// Case is a violated threshold to be explained.
type Case struct {
	FileSystem string          // its kernel type name
	Rounds     []measure.Round // those that violate the threshold
	Kind       measure.Kind
	Seconds    float64 // the latency; 0 for other metrics
	Bound      float64 // the threshold on that latency, in seconds
	Max        bool    // the latency is a maximum
	// Shortfall reports that the volume did not sustain a rate, so the cause cannot be Unknown.
	Shortfall bool
	// CPURuledOut reports that the caller has evidence against CPU contention as the cause.
	CPURuledOut bool
	// BlockDevice reports that the volume has a block device, observed or not.
	BlockDevice bool
	// IOLimit describes the cgroup I/O limit that the rounds came close to, if any.
	IOLimit string
	// IOLimitBelow reports that the limit is on an underlying device, so the observed device looks busy.
	IOLimitBelow bool
}

// Thresholds on kernel statistics, as shares of the time unless noted. They leave a wide gap
// between slow volumes and busy machines, in which no rule applies (see docs/methodology.md).
// Those for CPU time are with measure.Context.CPULost.
const (
	MemoryPressure = 0.2  // PSI memory some
	IOPressure     = 0.25 // PSI io some
	DeviceBusy     = 0.5  // utilization
	// DeviceSaturated is the utilization of a device that is hardly ever idle. A multi-queue device
	// may still have spare capacity.
	DeviceSaturated = 0.9
	// DeviceSlow is the mean request latency of a slow device, in seconds: twice etcd's p99
	// threshold for fsync.
	DeviceSlow = 0.02
	// DeviceStall is the mean request latency of a stalled device, in seconds. Healthy ones were
	// recorded at up to 0.04 s under heavy CPU contention.
	DeviceStall = 0.1
)

// Thresholds that only this package uses.
const (
	cpuSaturated   = 0.9  // utilization of all CPUs, including our own servers
	semaphoreShare = 0.5  // of the latency, spent waiting for the I/O semaphore
	deviceRequest  = 0.1  // of the latency, spent in one request
	deviceIdle     = 0.1  // utilization
	ioIdle         = 0.05 // PSI io some, if no task waits for a block device
	// beforeStall is the utilization that a step can cause in a canary round: up to 1 s before a
	// stall of 2 s.
	beforeStall = 1.0 / 3
)

// Find returns the cause of a missed threshold. It is CPU only if the rounds had CPU
// contention and the device was not slow, which makes the miss inconclusive. Load never explains data loss.
func Find(c Case) Cause {
	s := observe(c.Rounds)
	name := s.classify(c)
	return Cause{Name: name, Evidence: s.evidence(name, c)}
}

// OfIncident returns the layer that hung or returned an error: the network, a throttle that the
// rounds before it show, the block device if there is one, or else the file system.
func OfIncident(c Case) Cause {
	s := observe(c.Rounds)
	switch {
	case system.IsNetwork(c.FileSystem):
		return Cause{Name: Network}
	case s.throttled(c):
		return Cause{Name: Throttle, Evidence: s.evidence(Throttle, c)}
	case c.BlockDevice:
		return Cause{Name: Device}
	}
	return Cause{Name: FileSystem}
}

// SlowDevice reports whether the mean request latency of rounds reached DeviceSlow.
func SlowDevice(rounds []measure.Round) bool { return observe(rounds).deviceSlow(Case{}) }

// classify returns the first cause whose rule applies. The semaphore comes before the device,
// because a queue in front of a slow disk makes it look idle.
func (s observation) classify(c Case) Name {
	switch {
	case c.Kind == measure.Integrity:
		return s.lowestLayer(c)
	case s.cpuContended() && !s.deviceSlow(c) && !c.CPURuledOut:
		return CPU
	case s.total > 0 && s.waited/s.total >= semaphoreShare:
		return Semaphore
	case s.throttled(c):
		return Throttle
	case s.blocked(c):
		return Blocked
	case s.deviceSlow(c):
		return Device
	case s.memory >= MemoryPressure:
		return Memory
	case s.deviceBound(c):
		return Device
	case system.IsNetwork(c.FileSystem):
		return Network
	case system.IsUserSpace(c.FileSystem) && s.noIOWait():
		return FileSystem
	case c.Shortfall:
		return s.lowestLayer(c)
	}
	return Unknown
}

// lowestLayer returns the lowest layer of the volume that is known.
func (s observation) lowestLayer(c Case) Name {
	switch {
	case s.device != "" || c.BlockDevice:
		return Device
	case system.IsNetwork(c.FileSystem):
		return Network
	}
	return FileSystem
}

// cpuContended reports whether CPU time was lost to other tasks, a quota or the hypervisor, or the
// machine had none to spare.
func (s observation) cpuContended() bool {
	return s.lost >= measure.CPUContentionHigh || s.cpuBusy >= cpuSaturated
}

// deviceSlow reports whether the mean request latency reached DeviceSlow or half of a latency bound.
// A durable operation needs two requests: a write, then a flush.
func (s observation) deviceSlow(c Case) bool {
	if c.Bound > 0 {
		return s.requestLatency() >= min(DeviceSlow, c.Bound/2)
	}
	return s.requestLatency() >= DeviceSlow
}

// deviceBound reports whether operations waited for a busy device. Utilization alone does not show
// that, since a multi-queue device serves requests in parallel.
func (s observation) deviceBound(c Case) bool {
	longRequests := s.requestLatency() >= deviceRequest*c.Seconds
	queued := c.Max || s.busy >= DeviceSaturated
	tasksWaited := queued && s.io >= IOPressure
	delayed := longRequests || tasksWaited || s.stopped
	return s.busy >= DeviceBusy && delayed
}

// throttled reports whether a cgroup or driver held requests back: they came close to a known limit,
// or tasks waited for block I/O while the device was idle and fast.
func (s observation) throttled(c Case) bool {
	if c.IOLimit != "" {
		deviceHadCapacity := c.IOLimitBelow || s.busy < DeviceBusy
		return deviceHadCapacity && (s.io >= IOPressure || !s.pressure)
	}
	// A multipath head may not count its requests, and a network volume has no counters.
	counted := s.requestLatency() > 0 && !system.IsNetwork(c.FileSystem)
	// A wait for I/O ends only when its task runs again, so lost CPU time inflates it.
	tasksWaited := s.io >= max(IOPressure, 2*s.lost)
	fast := c.Seconds == 0 || s.requestLatency() < deviceRequest*c.Seconds
	idleAndFast := s.busy < deviceIdle && fast
	return counted && tasksWaited && idleAndFast
}

// blocked reports whether a small write stalled while the device was idle and no task waited for it.
// One waiting task hardly shows among many busy CPUs, so a reached limit or a stalled request rules it out.
func (s observation) blocked(c Case) bool {
	stalled := c.Kind == measure.Canary && c.Seconds >= measure.StallSeconds
	observed := s.device != "" && s.pressure
	idle := s.busy < beforeStall && s.io < s.busy+ioIdle
	otherCause := c.IOLimit != "" || s.requestLatency() >= DeviceStall || s.cpuContended()
	if !stalled || !observed {
		return false
	}
	return idle && !otherCause
}

// noIOWait reports whether PSI shows that no task waited for a block device.
func (s observation) noIOWait() bool { return s.pressure && s.io < ioIdle }
