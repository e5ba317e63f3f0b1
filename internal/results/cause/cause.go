// Package cause names the most likely cause of an exceeded threshold from what was measured at the
// same time. A rule applies only if its evidence was observed. If none does, the cause is Unknown.
package cause

import (
	"storebench/internal/profiles/metrics"
	"storebench/internal/results/measure"
	"storebench/internal/results/system"
)

// Name identifies a cause. Each has a different fix.
type Name string

// The causes.
const (
	Device     Name = "device"       // the storage is slow
	Semaphore  Name = "io-semaphore" // operations queue for max_concurrent_io
	Throttle   Name = "throttle"     // an I/O limit above the device, such as a cgroup's
	Blocked    Name = "blocked"      // a stall while the device is idle, as on a frozen file system
	FileSystem Name = "file system"  // a network, user-space or non-durable file system
	ThinPool   Name = "thin pool"
	// CPU is CPU contention on the test machine, from other tasks or from the load itself. It makes an exceeded threshold
	// inconclusive.
	CPU Name = "CPU"
	// CPUSpeed is CPU-bound work, such as decryption, that is too slow even without contention.
	CPUSpeed Name = "CPU speed"
	Memory   Name = "memory"       // memory pressure on the test machine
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
	// In a running cluster, Sign is the observation, and Value is its number if the sign has one. Delay holds
	// the probe latencies of the slowest server.
	Sign  Sign         `json:"-"`
	Value float64      `json:"-"`
	Delay *ServerDelay `json:"-"`
}

// Case is an exceeded threshold to be explained.
type Case struct {
	Volume   system.Volume
	Limits   *system.Limits   // of the run's cgroups; may be nil
	Readings measure.Readings // the readings that exceed the threshold

	Seconds float64 // the latency; 0 for other metrics
	Bound   float64 // the threshold on that latency, in seconds
	Max     bool    // the latency is a maximum
	// Shortfall reports that the volume did not sustain a rate, so the cause cannot be Unknown.
	Shortfall bool
	// CPURuledOut reports that the caller has evidence against CPU contention as the cause.
	CPURuledOut bool
	// UnderLoad reports that the latency was measured under the workload, which can use up the CPUs by
	// itself.
	UnderLoad bool

	// ioLimit is the I/O limit that the readings came close to, if any. Find sets it from Limits.
	ioLimit *system.IOLimit
	// ioLimitBelow reports that ioLimit is on an underlying device, which makes the observed device look
	// busy.
	ioLimitBelow bool
}

// nearIOLimit reports whether the readings came close to an I/O limit of a cgroup.
func (c Case) nearIOLimit() bool { return c.ioLimit != nil }

// isAbout reports whether c is about the given metric.
func (c Case) isAbout(m metrics.Metric) bool { return len(c.Readings) > 0 && c.Readings[0].Metric == m }

// Thresholds on kernel statistics, as fractions of the time unless noted. They leave a wide gap
// between slow volumes and busy machines, in which no rule applies.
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
	semaphoreUtilization = 0.5  // of the latency, spent waiting for the I/O semaphore
	deviceRequest        = 0.1  // of the latency, spent in one request
	deviceIdle           = 0.1  // utilization
	ioIdle               = 0.05 // PSI io some, if no task waits for a block device
	// beforeStall is the device utilization that a canary round can show although the device was idle during
	// its stall: another step may keep the device busy for up to 1 s before a stall of 2 s.
	beforeStall = 1.0 / 3
)

// Find returns the cause of an exceeded threshold. The cause is CPU, which makes the finding inconclusive, only if
// the rounds had CPU contention and the device was not slow. CPU contention never explains data loss.
func Find(c Case) Cause {
	s := Observe(c.Readings)
	c.ioLimit, c.ioLimitBelow = c.reachedIOLimit()
	name := s.classify(c)
	cpuMayExplain := name == Device || name == Unknown
	if cpuMayExplain && s.cpuBound(c) {
		name = CPU
	}
	return Cause{Name: name, Stats: &s, IOLimit: c.ioLimit}
}

// OfIncident returns the layer that hung or returned an error. In order of precedence, this is a network file
// system, a throttle that the readings before the incident show, the block device, or the file system.
func OfIncident(c Case) Cause {
	s := Observe(c.Readings)
	// ioLimitBelow stays false, so that a busy device rules out a throttle: a hung device is busy too.
	c.ioLimit, _ = c.reachedIOLimit()
	switch {
	case system.IsNetwork(c.Volume.FileSystem):
		return Cause{Name: FileSystem}
	case s.throttled(c):
		return Cause{Name: Throttle, Stats: &s, IOLimit: c.ioLimit}
	case c.Volume.OnBlockDevice():
		return Cause{Name: Device}
	}
	return Cause{Name: FileSystem}
}

// SlowDevice reports whether the mean request latency of the readings' rounds reached DeviceSlow.
func SlowDevice(readings measure.Readings) bool {
	return Observe(readings).requestLatency() >= DeviceSlow
}

// reachedIOLimit returns the first cgroup I/O limit that a round came close to, or nil. below reports that
// the limit is on an underlying device: systemd sets a limit on the disk below a logical volume.
func (c Case) reachedIOLimit() (limit *system.IOLimit, below bool) {
	const (
		// Rounds have idle moments, so half of a limit is close.
		nearUtilization = 0.5
		// On an underlying device, only a close match distinguishes the limit from a saturated disk.
		nearUtilizationBelow = 0.9
	)
	for _, r := range c.Readings {
		observed := r.System.Device
		if observed == nil {
			continue
		}
		// The devices below the observed one are known only if it is the volume's device.
		names := []string{observed.Name}
		if observed.Name == c.Volume.Device.Name {
			names = c.Volume.Devices()
		}
		for _, name := range names {
			below = name != observed.Name
			utilization := nearUtilization
			if below {
				utilization = nearUtilizationBelow
			}
			limit = c.Limits.IOLimitOn(name)
			if limit != nil && reachedUtilization(r.Round, limit, utilization) {
				return limit, below
			}
		}
	}
	return nil, false
}

// reachedUtilization reports whether the device of a round reached the given utilization of any rate in limit.
func reachedUtilization(round *measure.Round, limit *system.IOLimit, utilization float64) bool {
	reached := func(done uint64, maxRate int64) bool {
		return maxRate > 0 && float64(done) >= utilization*float64(maxRate)*round.Elapsed
	}
	d := round.System.Device
	reachedIOPS := reached(d.Reads, limit.Reads) || reached(d.Writes, limit.Writes)
	reachedThroughput := reached(d.ReadBytes, limit.ReadBytes) || reached(d.WrittenBytes, limit.WriteBytes)
	return reachedIOPS || reachedThroughput
}

// classify returns the first cause whose rule applies. The semaphore comes before the device,
// because a queue in front of a slow disk makes the disk look idle.
func (s Stats) classify(c Case) Name {
	atIOLimit := c.nearIOLimit() && s.throttled(c)
	// A catch-up syncs in bursts, whose requests queue on any device. It waits for the device only if that is hardly ever idle.
	keptUpWithCatchup := c.isAbout(metrics.CatchupTime) && s.Busy < DeviceSaturated
	waitedForDevice := s.deviceSlow(c) && !keptUpWithCatchup
	evidenceAgainstCPU := waitedForDevice || atIOLimit || c.CPURuledOut
	waitedForSemaphore := s.Total > 0 && s.Waited/s.Total >= semaphoreUtilization
	waitedInUserSpace := system.IsUserSpace(c.Volume.FileSystem) && s.noIOWait()
	switch {
	case c.isAbout(metrics.CatchupMissing): // data loss, which no load explains
		return s.lowestLayer(c)
	case s.cpuContended() && !evidenceAgainstCPU:
		return CPU
	case waitedForSemaphore:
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
	case system.IsNetwork(c.Volume.FileSystem), waitedInUserSpace:
		return FileSystem
	case c.Shortfall:
		return s.lowestLayer(c)
	}
	return Unknown
}

// lowestLayer returns Device if the volume is known to have a block device, and otherwise FileSystem.
func (s Stats) lowestLayer(c Case) Name {
	if s.observedDevice() || c.Volume.OnBlockDevice() {
		return Device
	}
	return FileSystem
}

// cpuContended reports whether CPU time was lost to other tasks, a quota or the hypervisor, or the
// machine had none to spare.
func (s Stats) cpuContended() bool {
	return s.CPU.Limit() >= measure.CPUsSaturated
}

// cpuBound reports whether the workload itself used up the CPUs, and the device was not slow.
func (s Stats) cpuBound(c Case) bool {
	if !c.UnderLoad || c.CPURuledOut || s.deviceSlow(c) {
		return false
	}
	return s.CPU.Limit() >= measure.CPUsBottleneck
}

// deviceSlow reports whether the mean request latency reached DeviceSlow, or half of the threshold on
// the latency. Half is enough because a durable operation needs two requests: a write, then a flush.
func (s Stats) deviceSlow(c Case) bool {
	hasLatencyThreshold := c.Bound > 0
	if hasLatencyThreshold {
		return s.requestLatency() >= min(DeviceSlow, c.Bound/2)
	}
	return s.requestLatency() >= DeviceSlow
}

// deviceBound reports whether operations waited for a busy device. High utilization alone is no
// evidence, since a multi-queue device serves requests in parallel.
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
	if c.nearIOLimit() {
		deviceHadCapacity := c.ioLimitBelow || s.Busy < DeviceBusy
		tasksMayHaveWaited := s.IO >= IOPressure || !s.HasPressure
		return deviceHadCapacity && tasksMayHaveWaited
	}
	// A multipath head may not count its requests, and a network volume has no counters.
	requestsCounted := s.requestLatency() > 0 && !system.IsNetwork(c.Volume.FileSystem)
	// A wait for I/O ends only when its task runs again, so lost CPU time inflates the I/O pressure.
	tasksWaited := s.IO >= max(IOPressure, 2*s.CPU.Lost)
	aboutLatency := c.Seconds != 0
	fast := !aboutLatency || s.requestLatency() < deviceRequest*c.Seconds
	idleAndFast := s.Busy < deviceIdle && fast
	return requestsCounted && tasksWaited && idleAndFast
}

// blocked reports whether a write of the canary (see results.Step) stalled while the device was idle and no
// task waited for I/O.
func (s Stats) blocked(c Case) bool {
	stalled := c.isAbout(metrics.IOStall) && c.Seconds >= measure.StallSeconds
	observed := s.observedDevice() && s.HasPressure
	if !stalled || !observed {
		return false
	}
	idle := s.Busy < beforeStall && s.IO < s.Busy+ioIdle
	// One waiting task hardly shows in the PSI of many busy CPUs, so any sign of another cause takes
	// precedence.
	otherCause := c.nearIOLimit() || s.requestLatency() >= DeviceStall || s.cpuContended()
	return idle && !otherCause
}

// noIOWait reports whether PSI shows that no task waited for a block device.
func (s Stats) noIOWait() bool { return s.HasPressure && s.IO < ioIdle }
