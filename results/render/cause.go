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
)

// causeNames holds display names for the causes whose own name is too terse.
var causeNames = map[cause.Name]string{
	cause.Semaphore: "I/O semaphore", cause.Throttle: "I/O throttling", cause.Blocked: "I/O blocked above the device",
	cause.CPU: "CPU contention", cause.Memory: "memory pressure",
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

// describeCause adds the cause of a finding, its evidence and its fix. A rule keeps its own fix, unless the
// cause is one that the kernel does not log.
func (d *description) describeCause(run *results.Run) {
	c := d.Cause
	d.cause = cmp.Or(causeNames[c.Name], string(c.Name))
	switch {
	case d.AboutDurability(): // its reason says it all
		d.cause = ""
	case run.Cluster != nil:
		d.describeClusterCause(run)
	case c.Name == cause.Part:
		peak, _ := d.Readings.Peak()
		d.evidence, d.fix = partsEvidence(peak.Measurement), cmp.Or(partsFix(peak.Measurement), fixes[c.Name])
	case evaluate.StartupOf(run, d.Metric()).Seconds > 0 && c.Name != cause.CPU:
		d.describeStartupCause(run)
	case d.describeRandomReadCause(run):
	case c.Name == cause.ThinPool:
		state := "the pool may be full, and its free space could not be read"
		if pool := run.Volume.ThinPool; pool != nil && pool.FreeBytes != nil {
			state = "the pool may be full: it had " + units.Size(*pool.FreeBytes).Human() + " free before the run"
		}
		d.evidence, d.fix = append([]string{state}, d.evidence...), fixes[c.Name]
	default:
		if d.isFsyncBound(run) && c.Name != cause.CPU {
			d.evidence = []string{"the fsync rate is below the message rate"}
		}
		d.evidence = append(d.evidence, d.volumeEvidence(run.Volume)...)
		stalled, aboveDevice := d.Incident != nil || d.Stalls != nil, c.Name == cause.Throttle || c.Name == cause.Blocked
		if d.fix == "" || stalled && aboveDevice || c.Name == cause.CPU {
			d.fix = cmp.Or(d.specificFix(run), fixes[c.Name])
		}
	}
}

// describeStartupCause is describeCause for a start-up time.
func (d *description) describeStartupCause(run *results.Run) {
	s := evaluate.StartupOf(run, d.Metric())
	d.evidence = []string{"with a warm page cache it takes " + formatLongTime(s.Cached)}
	faster, less := "a volume with more read throughput", "store less on each server"
	if !d.Threshold.Passes(s.Cached) {
		faster = "faster or more CPUs (a faster volume is not enough)"
	}
	if run.Workload.Server.Encrypted() {
		d.evidence[0] += ", which includes decryption"
	}
	if d.Metric() == metrics.Startup {
		less = "shorten duplicate_window"
	}
	d.fix = fmt.Sprintf("raise the startup probe's failureThreshold to at least %d "+
		"(container.merge.startupProbe in the Helm chart), %s, or use %s", capacity.FailureThreshold(s.Seconds), less, faster)
}

// isFsyncBound reports whether a finding is about the message rate or the backlog of streams whose messages
// wait for an fsync, or whose erases and atomic batches do.
func (d description) isFsyncBound(run *results.Run) bool {
	aboutMessages := d.Threshold != nil && (d.Threshold.IsMessageRate() || d.Metric() == metrics.Backlog)
	w := run.Workload.Only(d.Subject)
	const minBusy = 0.25 // of the time, in which a stream waits for its fsyncs
	busy := w.SerialFsyncs() * run.Rounds.Readings(metrics.Fsync).Merged().Quantile(0.5)
	return aboutMessages && (w.WaitsForFsync() || busy >= minBusy)
}

// stallsFastVolume reports whether a finding is about I/O stalls that the usual fsync latency does not explain.
func (d description) stallsFastVolume(run *results.Run) bool {
	if d.Metric() != metrics.IOStall || len(d.Readings.Stalls()) == 0 {
		return false
	}
	median := run.Rounds.Readings(metrics.Fsync).Percentiles().P50
	return median != nil && *median < measure.StallSeconds/10
}

// specificFix returns a fix that says more than the usual one for the cause, or "".
func (d description) specificFix(run *results.Run) string {
	const fsyncFix = "use a volume with lower fsync latency, or lower the message rate (more IOPS do not help)"
	w := run.Workload.Only(d.Subject)
	switch name := d.Cause.Name; {
	case name == cause.CPU:
		return quotaFix(run, d.Readings)
	case name != cause.Device && name != cause.FileSystem:
		return ""
	case d.stallsFastVolume(run):
		return stallFix
	case d.Metric() == metrics.LastChecksum, d.Metric() == metrics.Get:
		return "use a volume with lower read latency or more read throughput"
	case d.Metric() == metrics.WriteFullStateSync:
		return "use a volume with more throughput, or spread the messages over more streams"
	case !d.AboutCapacity() && (d.Metric() != metrics.BlockWrite || w.WaitsForFsync()):
		return ""
	case d.isFsyncBound(run) && w.Server.FsyncPerMessage && w.Replicated():
		return fsyncFix + "; nats-server 2.15 shares fsyncs between the messages of a replicated stream"
	case d.isFsyncBound(run), d.Metric() == metrics.StreamUtilization:
		return fsyncFix
	case d.Threshold.BaseUnit() == units.BytesPerSecond, d.Metric() == metrics.ThroughputShare,
		d.Metric() == metrics.TotalThroughputShare:
		return "use a volume with more throughput (more provisioned MB/s, or a local SSD), " +
			"or lower the message rate or size"
	case d.Metric() == metrics.WriteIOPS, d.Metric() == metrics.IOPSShare:
		return "use a volume with more provisioned IOPS (storebench plan --requirements says how many), " +
			"or put fewer active consumers on it"
	}
	return "use a volume with more IOPS or throughput, or lower the message rate"
}

// quotaFix returns the fix for readings that a CPU quota throttled, or "" if it did not. The run needs the CPUs
// that any throttled round used, plus those that it was denied.
func quotaFix(run *results.Run, readings measure.Readings) string {
	needed := func(rounds measure.Rounds) (cpus float64) {
		for _, r := range rounds {
			if c := r.System.CPU; c != nil && c.Throttled >= measure.CPUContentionLow {
				cpus = max(cpus, c.Own*float64(run.Host.CPUs)+c.Throttled)
			}
		}
		return cpus
	}
	if needed(readings.Rounds()) == 0 {
		return ""
	}
	fix := fmt.Sprintf("give this run at least %.1f CPUs", needed(run.Rounds))
	if limits := run.Host.Limits; limits != nil && limits.CPUs > 0 {
		fix += fmt.Sprintf("; its CPU quota is %.3g", limits.CPUs)
	}
	return fix
}

// partsFix returns the fix for the largest part that has one, and a different fix for another sizable part.
func partsFix(m measure.Measurement) string {
	const maxFixes, minShare = 2, 0.1
	var found []string
	for _, p := range m.Parts {
		overlaps := func(fix string) bool { return strings.Contains(fix, p.Fix) || strings.Contains(p.Fix, fix) }
		worthListing := len(found) == 0 || len(found) < maxFixes && p.Bytes >= minShare**m.Value
		if p.Fix != "" && worthListing && !slices.ContainsFunc(found, overlaps) {
			found = append(found, p.Fix)
		}
	}
	return strings.Join(found, "; ")
}
