package render

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"storebench/internal/metrics"
	"storebench/internal/units"
	"storebench/results"
	"storebench/results/capacity"
	"storebench/results/cause"
	"storebench/results/evaluate"
	"storebench/results/measure"
	"storebench/results/system"
)

// causeNames holds display names for the causes whose own name is too terse.
var causeNames = map[cause.Name]string{
	cause.Semaphore: "I/O semaphore",
	cause.Throttle:  "I/O throttling",
	cause.Blocked:   "I/O blocked above the device",
	cause.CPU:       "CPU contention",
	cause.Memory:    "memory pressure",
}

// fixes has the usual fix for each cause on a volume.
var fixes = map[cause.Name]string{
	cause.Semaphore: "raise max_concurrent_io (nats-server 2.12.14, 2.14.4 and later default to 4096), " +
		"or put fewer Raft groups on this volume",
	cause.Device: "use a volume with lower fsync latency (more provisioned IOPS, or a local SSD), " +
		"or put fewer streams and consumers on it",
	cause.Throttle: "raise the I/O limit: the cgroup's io.max, " +
		"or the IOPS limit of the pod, virtual machine or storage class",
	cause.Blocked: "find what blocks writes while the device is idle: " +
		"a snapshot or backup that freezes the file system, or a virus scanner",
	cause.CPU:        "rerun on an idle machine, or with more CPUs",
	cause.Memory:     "rerun on a machine with free memory, or with a higher memory limit",
	cause.FileSystem: "put the store directory on a block device with an in-kernel file system, such as ext4 or XFS",
	cause.ThinPool: "check the pool's data and metadata usage with lvs, and extend it or run fstrim; " +
		"if it has free space, check the kernel log (dmesg)",
	cause.Part: "investigate and reduce the largest component",
	cause.Unknown: "look for other load on the machine and the volume (top, iostat -x); if there is none, " +
		"use a faster volume",
}

// describeCause adds the cause of a finding, its evidence and its fix. d.Cause must not be nil.
func (d *description) describeCause(run *results.Run) {
	if d.AboutDurability() { // the reason of such a finding already names the cause
		return
	}
	name := d.Cause.Name
	d.cause = cmp.Or(causeNames[name], string(name))
	aboutStartup := evaluate.StartupOf(run, d.Metric()).Seconds > 0
	switch {
	case run.ChecksCluster():
		d.describeClusterCause(run)
	case name == cause.Part:
		peak, _ := d.Readings.Peak()
		d.evidence = partsEvidence(peak.Measurement)
		d.fix = cmp.Or(partsFix(peak.Measurement), fixes[cause.Part])
	case aboutStartup && name != cause.CPU:
		d.describeStartupCause(run)
	default:
		described := d.describeRandomReadCause(run)
		if !described {
			d.describeVolumeCause(run)
		}
	}
}

// describeVolumeCause describes a cause that follows from the statistics of the volume and the machine.
func (d *description) describeVolumeCause(run *results.Run) {
	name := d.Cause.Name
	if name == cause.ThinPool {
		d.evidence = slices.Insert(d.evidence, 0, thinPoolEvidence(run.Volume))
		d.fix = fixes[cause.ThinPool]
		return
	}
	if d.isFsyncBound(run) && name != cause.CPU {
		d.evidence = []string{"the fsync rate is below the message rate"}
	}
	d.evidence = append(d.evidence, d.volumeEvidence(run)...)
	if name == cause.Device && d.AboutShortage() { // the evidence already names the volume
		d.cause = ""
	}

	// A rule or an incident has its own fix, which points to the volume or the kernel log. That fix does not
	// help if the cause is above the device, or is CPU contention.
	stalled := d.Incident != nil || isRecurringStalls(d.Finding)
	aboveDevice := name == cause.Throttle || name == cause.Blocked
	stalledAboveDevice := stalled && aboveDevice
	hasOwnFix := d.fix != ""
	if !hasOwnFix || stalledAboveDevice || name == cause.CPU {
		d.fix = cmp.Or(d.specificFix(run), fixes[name])
	}
}

func thinPoolEvidence(v system.Volume) string {
	if pool := v.ThinPool; pool != nil && pool.FreeBytes != nil {
		return "the pool may be full: it had " + units.Size(*pool.FreeBytes).Human() + " free before the run"
	}
	return "the pool may be full, and its free space could not be read"
}

// describeStartupCause describes a slow start-up. The time with a warm page cache shows whether a faster
// volume would be enough.
func (d *description) describeStartupCause(run *results.Run) {
	startup := evaluate.StartupOf(run, d.Metric())
	evidence := "with a warm page cache it takes " + formatLongTime(startup.Cached)
	if run.Workload.Server.Encrypted() {
		evidence += ", which includes decryption"
	}
	d.evidence = []string{evidence}

	readLess := "store less on each server"
	if d.Metric() == metrics.Startup {
		readLess = "shorten duplicate_window"
	}
	hardware := "a volume with more read throughput"
	if !d.Threshold.Passes(startup.Cached) {
		hardware = "faster or more CPUs (a faster volume is not enough)"
	}
	d.fix = fmt.Sprintf("raise the startup probe's failureThreshold to at least %d "+
		"(container.merge.startupProbe in the Helm chart), %s, or use %s",
		capacity.FailureThreshold(startup.Seconds), readLess, hardware)
}

// isFsyncBound reports whether a finding is about a message rate or a backlog that fsync latency limits. That
// is so if each message waits for an fsync, or if the fsyncs of erases and atomic batches keep a stream busy.
func (d description) isFsyncBound(run *results.Run) bool {
	const minBusyShare = 0.25 // of the time, in which a stream waits for its fsyncs
	if !d.IsThreshold() {
		return false
	}
	aboutMessages := d.Threshold.IsMessageRate() || d.Metric() == metrics.Backlog
	if !aboutMessages {
		return false
	}
	w := run.Workload.Only(d.Subject)
	medianFsyncSeconds := run.Rounds.Readings(metrics.Fsync).Merged().Quantile(0.5)
	busyShare := w.SerialFsyncs() * medianFsyncSeconds
	return w.WaitsForFsync() || busyShare >= minBusyShare
}

// stallsFastVolume reports whether a finding is about I/O stalls that the usual fsync latency does not
// explain.
func (d description) stallsFastVolume(run *results.Run) bool {
	if d.Metric() != metrics.IOStall || len(d.Readings.Stalls()) == 0 {
		return false
	}
	const fastFsyncSeconds = measure.StallSeconds / 10
	median := run.Rounds.Readings(metrics.Fsync).Percentiles().P50
	return median != nil && *median < fastFsyncSeconds
}

// specificFix returns a fix that is more specific than the entry of the cause in fixes, or "" if there is
// none.
func (d description) specificFix(run *results.Run) string {
	switch d.Cause.Name {
	case cause.CPU:
		return quotaFix(run, d.Readings)
	case cause.Device, cause.FileSystem:
		return d.slowVolumeFix(run)
	case cause.Throttle:
		if d.lacksCapacity() {
			return fixes[cause.Throttle] + "; the workload requires " + describeRates(capacity.RequireFor(run))
		}
	}
	return ""
}

// lacksCapacity reports whether more IOPS or throughput, or faster fsyncs, would remove a finding.
func (d description) lacksCapacity() bool {
	return d.AboutCapacity() || d.Metric() == metrics.BlockWrite
}

// slowVolumeFix names the property of the volume that must improve, and the value that it needs. It returns "" if
// the metric does not show that.
func (d description) slowVolumeFix(run *results.Run) string {
	const fasterReadsFix = "use a volume with lower read latency or more read throughput"
	w := run.Workload.Only(d.Subject)
	m := d.Metric()
	waitsForFsyncs := d.isFsyncBound(run) || m == metrics.StreamUtilization || m == metrics.BlockWrite && w.WaitsForFsync()
	switch {
	case d.stallsFastVolume(run):
		return stallFix
	case m == metrics.LastChecksum:
		return fasterReadsFix
	case m == metrics.Get:
		return fasterReadsFix + "; the workload requires " + describeRates(capacity.RequireFor(run))
	case m == metrics.WriteFullStateSync:
		return d.shorterSyncFix(run)
	case m == metrics.Election:
		return "use " + fasterVolume(run) + ", or put fewer streams and consumers on it"
	case !d.lacksCapacity():
		return ""
	case waitsForFsyncs && w.Server.FsyncPerMessage && w.Replicated():
		return "use " + fasterFsyncs(run) + ", or lower the message rate; " +
			"nats-server 2.15 shares fsyncs between the messages of a replicated stream"
	case waitsForFsyncs:
		return "use " + fasterFsyncs(run) + ", or lower the message rate"
	case m == metrics.WriteIOPS, m == metrics.IOPSShare:
		return "use " + fasterVolume(run) + ", or put fewer active consumers on it"
	case (d.AboutClients() || m == metrics.WritebackWait) && hasLongQueue(run):
		return shorterQueueFix(run)
	}
	return "use " + fasterVolume(run) + ", or lower the message rate or size"
}

// quotaFix returns the fix for readings that a CPU quota throttled, or "" if none was throttled. The fix
// covers the whole run, not only the readings.
func quotaFix(run *results.Run, readings measure.Readings) string {
	throttled := cpusToAvoidThrottling(readings.Rounds(), run.Host.CPUs) != 0
	if !throttled {
		return ""
	}
	fix := fmt.Sprintf("give this run at least %.1f CPUs", cpusToAvoidThrottling(run.Rounds, run.Host.CPUs))
	if limits := run.Host.Limits; limits != nil && limits.CPUs > 0 {
		fix += fmt.Sprintf("; its CPU quota is %.3g", limits.CPUs)
	}
	return fix
}

// cpusToAvoidThrottling returns the most CPUs that a throttled round needed: the CPUs that it used plus the
// CPU time that it was denied. It returns 0 if no round was throttled.
func cpusToAvoidThrottling(rounds measure.Rounds, hostCPUs int) (cpus float64) {
	for _, r := range rounds {
		if cpu := r.System.CPU; cpu != nil && cpu.Throttled >= measure.CPUNoise {
			needed := cpu.Own*float64(hostCPUs) + cpu.Throttled
			cpus = max(cpus, needed)
		}
	}
	return cpus
}

// partsFix returns the fix for the largest part of a server's memory that has a fix. If another sizable part
// has a different fix, it adds that too.
func partsFix(m measure.Measurement) string {
	const (
		maxFixes = 2
		minShare = 0.1 // of the memory, for any part but the first
	)
	var listed []string
	for _, part := range m.Parts {
		if len(listed) == maxFixes {
			break
		}
		isFirst := len(listed) == 0
		worthListing := isFirst || part.Bytes >= minShare*(*m.Value)
		repeatsFix := slices.ContainsFunc(listed, func(fix string) bool {
			return strings.Contains(fix, part.Fix) || strings.Contains(part.Fix, fix)
		})
		if part.Fix != "" && worthListing && !repeatsFix {
			listed = append(listed, part.Fix)
		}
	}
	return strings.Join(listed, "; ")
}
