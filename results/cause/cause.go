// Package cause names the most likely cause of a missed threshold from what was measured at the
// same time. A rule applies only if its evidence was observed. If none does, the cause is Unknown.
package cause

import (
	"storebench/internal/metrics"
	"storebench/results/measure"
	"storebench/results/system"
)

// Name identifies a cause. Each has a different fix.
type Name string

// The causes.
const (
	Device     Name = "device"       // the storage is slow
	Semaphore  Name = "io-semaphore" // operations queue for max_concurrent_io
	Throttle   Name = "throttle"     // an I/O limit above the device, such as a cgroup's
	Blocked    Name = "blocked"      // a stall while the device is idle, as on a frozen file system
	FileSystem Name = "file system"  // one on a network, in user space, or that is not durable
	ThinPool   Name = "thin pool"
	// CPU is contention on the machine that ran the test, from other tasks or the load itself, which makes a miss inconclusive.
	CPU Name = "CPU"
	// CPUSpeed is work that the machine's CPUs need that long for, such as decryption.
	CPUSpeed Name = "CPU speed"
	Memory   Name = "memory"       // pressure on that machine
	Part     Name = "largest part" // of a server's memory
	Unknown  Name = "unknown"

	// These occur only in a running cluster.
	NetworkOrCPU Name = "network or CPU" // of the servers
	Unavailable  Name = "server unavailable"
	ServerError  Name = "server error"
)

// Cause is the most likely cause of a finding, with its evidence.
type Cause struct {
	Name    Name     `json:"name"`
	Servers []string `json:"servers,omitempty"` // of a running cluster

	// On a volume, Stats are the system's statistics at the time, if they were observed. IOLimit is the
	// cgroup's limit that the I/O came close to, if any.
	Stats   *Stats          `json:"-"`
	IOLimit *system.IOLimit `json:"-"`
	// In a running cluster, Sign is what was observed, and Value its size. Delay is that of the slowest server.
	Sign  Sign         `json:"-"`
	Value float64      `json:"-"`
	Delay *ServerDelay `json:"-"`
}

// Case is a missed threshold to be explained.
type Case struct {
	Volume   system.Volume
	Limits   *system.Limits   // of the run's cgroups; may be nil
	Readings measure.Readings // those that miss the threshold

	Seconds float64 // the latency; 0 for other metrics
	Bound   float64 // the threshold on that latency, in seconds
	Max     bool    // the latency is a maximum
	// Shortfall reports that the volume did not sustain a rate, so the cause cannot be Unknown.
	Shortfall bool
	// CPURuledOut reports that the caller has evidence against CPU contention as the cause.
	CPURuledOut bool
	// UnderLoad reports that the latency is that of the workload, which can use up the CPUs by itself.
	UnderLoad bool

	// Find sets these from Limits: the I/O limit that the readings came close to, and whether that is on an
	// underlying device, so that the observed device looks busy.
	ioLimit      *system.IOLimit
	ioLimitBelow bool
}

// is reports whether c is about the given metric.
func (c Case) is(m metrics.Metric) bool { return len(c.Readings) > 0 && c.Readings[0].Metric == m }

// Thresholds on kernel statistics, as shares of the time unless noted. They leave a wide gap
// between slow volumes and busy machines, in which no rule applies.
// Those for CPU time are with measure.SystemStats.CPULost.
const (
	MemoryPressure = 0.2  // PSI memory some
	IOPressure     = 0.25 // PSI io some
	DeviceBusy     = 0.5  // utilization
	// DeviceSaturated is the utilization of a device that is hardly ever idle. A multi-queue device
	// may still have spare capacity.
	DeviceSaturated = 0.9
	// CPUSaturated is the utilization of all CPUs, including our own servers, that leaves none to spare.
	CPUSaturated = 0.9
	// CPUBusy is the utilization of all CPUs from which the tasks of a workload queue for them.
	CPUBusy = 0.5
	// DeviceSlow is the mean request latency of a slow device, in seconds: twice etcd's p99
	// threshold for fsync.
	DeviceSlow = 0.02
	// DeviceStall is the mean request latency of a stalled device, in seconds. Healthy ones were
	// recorded at up to 0.04 s under heavy CPU contention.
	DeviceStall = 0.1
)

// Thresholds that only this package uses.
const (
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
	s := observe(c.Readings)
	c.ioLimit, c.ioLimitBelow = c.reachedIOLimit()
	name := s.classify(c)
	if (name == Device || name == Unknown) && s.cpuBound(c) {
		name = CPU
	}
	return Cause{Name: name, Stats: &s, IOLimit: c.ioLimit}
}

// OfIncident returns the layer that hung or returned an error: a throttle that the readings before it
// show, the block device if there is one, or else the file system.
func OfIncident(c Case) Cause {
	s := observe(c.Readings)
	c.ioLimit, _ = c.reachedIOLimit() // a hung device is busy too
	switch {
	case system.IsNetwork(c.Volume.FileSystem):
	case s.throttled(c):
		return Cause{Name: Throttle, Stats: &s, IOLimit: c.ioLimit}
	case c.Volume.Device.Name != "":
		return Cause{Name: Device}
	}
	return Cause{Name: FileSystem}
}

// SlowDevice reports whether the mean request latency of the readings' rounds reached DeviceSlow.
func SlowDevice(readings measure.Readings) bool { return observe(readings).deviceSlow(Case{}) }

// reachedIOLimit returns the cgroup I/O limit that a round came close to, if any. below reports that it is
// on an underlying device: systemd sets it on the disk below a logical volume.
func (c Case) reachedIOLimit() (limit *system.IOLimit, below bool) {
	// Rounds have idle moments, so half of a limit is close. On an underlying device only a close
	// match distinguishes the limit from a saturated disk.
	const nearShare, nearShareBelow = 0.5, 0.9
	for _, r := range c.Readings {
		d := r.System.Device
		if d == nil {
			continue
		}
		names := []string{d.Name}
		if d.Name == c.Volume.Device.Name {
			names = c.Volume.Devices()
		}
		for _, name := range names {
			share := nearShare
			if name != d.Name {
				share = nearShareBelow
			}
			near := func(done uint64, maxRate int64) bool {
				return maxRate > 0 && float64(done) >= share*float64(maxRate)*r.Elapsed
			}
			if l := c.Limits.IOLimitOn(name); l != nil {
				nearIOPS := near(d.Reads, l.Reads) || near(d.Writes, l.Writes)
				nearThroughput := near(d.ReadBytes, l.ReadBytes) || near(d.WrittenBytes, l.WriteBytes)
				if nearIOPS || nearThroughput {
					return l, name != d.Name
				}
			}
		}
	}
	return nil, false
}

// classify returns the first cause whose rule applies. The semaphore comes before the device,
// because a queue in front of a slow disk makes it look idle.
func (s Stats) classify(c Case) Name {
	atIOLimit := c.ioLimit != nil && s.throttled(c)
	switch {
	case c.is(metrics.CatchupMissing):
		return s.lowestLayer(c)
	case s.cpuContended() && !s.deviceSlow(c) && !atIOLimit && !c.CPURuledOut:
		return CPU
	case s.Total > 0 && s.Waited/s.Total >= semaphoreShare:
		return Semaphore
	case s.throttled(c):
		return Throttle
	case s.blocked(c):
		return Blocked
	case s.deviceSlow(c):
		return Device
	case s.Memory >= MemoryPressure:
		return Memory
	case s.deviceBound(c):
		return Device
	case system.IsNetwork(c.Volume.FileSystem), system.IsUserSpace(c.Volume.FileSystem) && s.noIOWait():
		return FileSystem
	case c.Shortfall:
		return s.lowestLayer(c)
	}
	return Unknown
}

// lowestLayer returns the lowest layer of the volume that is known.
func (s Stats) lowestLayer(c Case) Name {
	if s.Device != "" || c.Volume.Device.Name != "" {
		return Device
	}
	return FileSystem
}

// cpuContended reports whether CPU time was lost to other tasks, a quota or the hypervisor, or the
// machine had none to spare.
func (s Stats) cpuContended() bool {
	return s.Lost >= measure.CPUContentionHigh || s.CPUBusy >= CPUSaturated
}

// cpuBound reports whether the workload kept the CPUs busy most of the time, and busier than a device that was not slow.
func (s Stats) cpuBound(c Case) bool {
	busiest := s.CPUBusy > max(CPUBusy, s.Busy)
	mostlyOurs := s.CPUOwn >= s.CPUBusy/2
	return c.UnderLoad && busiest && mostlyOurs && !s.deviceSlow(c) && !c.CPURuledOut
}

// deviceSlow reports whether the mean request latency reached DeviceSlow or half of a latency bound.
// A durable operation needs two requests: a write, then a flush.
func (s Stats) deviceSlow(c Case) bool {
	if c.Bound > 0 {
		return s.requestLatency() >= min(DeviceSlow, c.Bound/2)
	}
	return s.requestLatency() >= DeviceSlow
}

// deviceBound reports whether operations waited for a busy device. Utilization alone does not show
// that, since a multi-queue device serves requests in parallel.
func (s Stats) deviceBound(c Case) bool {
	longRequests := s.requestLatency() >= deviceRequest*c.Seconds
	queued := c.Max || s.Busy >= DeviceSaturated
	tasksWaited := queued && s.IO >= IOPressure
	delayed := longRequests || tasksWaited || s.Stopped
	return s.Busy >= DeviceBusy && delayed
}

// throttled reports whether a cgroup or driver held requests back: they came close to a known limit,
// or tasks waited for block I/O while the device was idle and fast.
func (s Stats) throttled(c Case) bool {
	if c.ioLimit != nil {
		deviceHadCapacity := c.ioLimitBelow || s.Busy < DeviceBusy
		return deviceHadCapacity && (s.IO >= IOPressure || !s.HasPressure)
	}
	// A multipath head may not count its requests, and a network volume has no counters.
	counted := s.requestLatency() > 0 && !system.IsNetwork(c.Volume.FileSystem)
	// A wait for I/O ends only when its task runs again, so lost CPU time inflates it.
	tasksWaited := s.IO >= max(IOPressure, 2*s.Lost)
	fast := c.Seconds == 0 || s.requestLatency() < deviceRequest*c.Seconds
	idleAndFast := s.Busy < deviceIdle && fast
	return counted && tasksWaited && idleAndFast
}

// blocked reports whether a small write stalled while the device was idle and no task waited for it.
// One waiting task hardly shows among many busy CPUs, so a reached limit or a stalled request rules it out.
func (s Stats) blocked(c Case) bool {
	stalled := c.is(metrics.IOStall) && c.Seconds >= measure.StallSeconds
	observed := s.Device != "" && s.HasPressure
	idle := s.Busy < beforeStall && s.IO < s.Busy+ioIdle
	otherCause := c.ioLimit != nil || s.requestLatency() >= DeviceStall || s.cpuContended()
	if !stalled || !observed {
		return false
	}
	return idle && !otherCause
}

// noIOWait reports whether PSI shows that no task waited for a block device.
func (s Stats) noIOWait() bool { return s.HasPressure && s.IO < ioIdle }
