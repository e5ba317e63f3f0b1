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
		if d.fsyncBound(run) && c.Name != cause.CPU {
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

// fsyncBound reports whether a finding is about the message rate or the backlog of streams whose messages
// wait for an fsync, or whose erases and atomic batches do.
func (d description) fsyncBound(run *results.Run) bool {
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
	case d.fsyncBound(run) && w.Server.FsyncPerMessage && w.Replicated():
		return fsyncFix + "; nats-server 2.15 shares fsyncs between the messages of a replicated stream"
	case d.fsyncBound(run), d.Metric() == metrics.StreamUtilization:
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

// volumeEvidence returns the statistics that point to the cause.
func (d description) volumeEvidence(v system.Volume) (all []string) {
	c, s := d.Cause, d.Cause.Stats
	switch {
	case d.Metric() == metrics.CatchupMissing:
		return []string{"acknowledged messages were missing after the catch-up"}
	case s == nil && c.Name == cause.FileSystem:
		return []string{"the file system is " + v.FileSystem}
	case s == nil:
		return nil
	}
	var limit, ioWait []string
	if l := c.IOLimit; l != nil {
		limit = []string{fmt.Sprintf("a cgroup limits %s to %s", l.Name, formatIOLimit(l))}
	}
	if s.HasPressure {
		ioWait = []string{fmt.Sprintf("tasks waited for I/O %.0f%% of the time (PSI)", 100*s.IO)}
	}
	switch device := deviceEvidence(s, d.AboutCapacity()); c.Name {
	case cause.Semaphore:
		all = semaphoreEvidence(s)
	case cause.Memory:
		all = []string{fmt.Sprintf("tasks waited for memory %.0f%% of the time (PSI)", 100*s.Memory)}
	case cause.CPU:
		all = slices.Concat(cpuEvidence(s), limit)
	case cause.Device:
		all = device
	case cause.Throttle, cause.Blocked:
		all = slices.Concat(limit, ioWait, device)
	case cause.FileSystem:
		all = slices.Concat([]string{"the file system is " + v.FileSystem}, ioWait)
	default:
		all = slices.Concat(cpuEvidence(s), ioWait, device)
	}
	if len(all) == 0 {
		return []string{"neither PSI nor block device statistics are available"}
	}
	return all
}

// formatIOLimit lists the limits that are set, such as "50 write IOPS".
func formatIOLimit(l *system.IOLimit) string {
	var limits []string
	add := func(n int64, text string) {
		if n > 0 {
			limits = append(limits, text)
		}
	}
	add(l.Reads, units.Comma(l.Reads)+" read IOPS")
	add(l.Writes, units.Comma(l.Writes)+" write IOPS")
	add(l.ReadBytes, formatValue(float64(l.ReadBytes), units.BytesPerSecond)+" read")
	add(l.WriteBytes, formatValue(float64(l.WriteBytes), units.BytesPerSecond)+" write")
	return strings.Join(limits, ", ")
}

func semaphoreEvidence(s *cause.Stats) []string {
	all := []string{fmt.Sprintf("%.0f%% of the latency was spent waiting for a semaphore of %d, max wait %s",
		100*min(1, s.Waited/s.Total), s.SemaphoreSize, formatValue(s.MaxWait, units.Seconds))}
	if n := s.PendingWaits; n > 0 {
		all = append(all, units.Comma(n)+" operations were still waiting for it when the round timed out")
	}
	return all
}

func cpuEvidence(s *cause.Stats) (all []string) {
	for _, share := range []struct {
		value, from float64
		format      string
	}{
		{s.Lost, measure.CPUContentionLow, "tasks waited for a CPU %.0f%% of the time"},
		{s.Quota, measure.CPUContentionLow, "a CPU quota throttled this process %.0f%% of the time"},
		{s.Steal, measure.CPUContentionLow, "CPU steal time was %.0f%%"},
		{s.CPUBusy, cause.CPUBusy, "the CPUs were %.0f%% busy"},
	} {
		if share.value >= share.from {
			all = append(all, fmt.Sprintf(share.format, 100*share.value))
		}
	}
	return all
}

// deviceEvidence describes the device's utilization and latencies, and with withRates what it completed.
func deviceEvidence(s *cause.Stats, withRates bool) []string {
	if s.Device == "" {
		return nil
	}
	all := []string{fmt.Sprintf("%s was at %.0f%% utilization", s.Device, 100*s.Busy)}
	latency := map[string]float64{"flush": s.Flush, "write": s.Write, "read": s.Read}
	requests := []string{"flush", "write", "read"} // sorted slowest first, since a summary shows only one
	slices.SortStableFunc(requests, func(a, b string) int { return cmp.Compare(latency[b], latency[a]) })
	for _, request := range requests {
		if x := latency[request]; x > 0 {
			all = append(all, fmt.Sprintf("mean device %s latency %s", request, formatValue(x, units.Seconds)))
		}
	}
	if withRates && s.IOPS > 0 {
		throughput := formatValue(s.Throughput, units.BytesPerSecond)
		all = append(all, fmt.Sprintf("%s write IOPS at %s", units.Number(s.IOPS), throughput))
	}
	if s.Stopped {
		all = append(all, "operations stopped completing")
	}
	return all
}

// partsEvidence names the largest parts of a value that is too large.
func partsEvidence(m measure.Measurement) []string {
	first := m.Parts[0]
	all := []string{fmt.Sprintf("%s accounts for %.0f%% (%s)",
		first.Name, 100*first.Bytes / *m.Value, first.Description)}
	var next []string
	for _, p := range m.Parts[1:min(maxListed, len(m.Parts))] {
		next = append(next, fmt.Sprintf("%s %.0f%%", p.Name, 100*p.Bytes / *m.Value))
	}
	if next != nil {
		all = append(all, "then "+strings.Join(next, ", "))
	}
	return all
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

// describeClusterCause is describeCause for a running cluster.
func (d *description) describeClusterCause(run *results.Run) {
	const checkDir = "storebench check DIR on an empty volume of the same kind"
	c := d.Cause
	servers := cmp.Or(strings.Join(c.Servers, ", "), "the servers")
	fix := "check the log and the CPU usage of " + servers + ", and run " + checkDir
	switch c.Name {
	case cause.Unavailable:
		fix = "check the log, the restarts, the free space and the network of " + servers
	case cause.ServerError:
		fix = "check the servers' logs, and change any limit that the error names"
	case cause.CPU:
		d.cause, fix = "this client", "give storebench more CPU, or run it on another machine than the servers"
	case cause.Device:
		d.cause, fix = "storage", "use faster storage for "+servers+"; "+checkDir+" shows what it lacks"
	case cause.NetworkOrCPU:
		fix = "check the CPU usage and the network of " + servers +
			"; if all servers are slow, also the network of this client"
	case cause.Unknown:
		d.evidence = []string{"the evidence does not separate storage, network and CPU"}
	}
	if len(c.Servers) > 0 && c.Name != cause.Unavailable {
		d.cause += " on " + servers
	}
	d.evidence, d.fix = append(d.evidence, describeSign(run, d.Finding)...), cmp.Or(d.fix, fix)
}

// describeSign returns what was observed of the cause of a finding in a running cluster.
func describeSign(run *results.Run, f evaluate.Finding) (all []string) {
	c := f.Cause
	seconds := func(x float64) string { return formatValue(x, units.Seconds) }
	switch c.Sign {
	case cause.SlowProbes:
		text := fmt.Sprintf("on average, a round trip took %s and a replicated write %s",
			seconds(c.Delay.RoundTrip), seconds(c.Delay.Write))
		if c.Delay.Fsync > 0 {
			text += ", to which an fsync added " + seconds(c.Delay.Fsync)
		}
		if len(c.Servers) != 1 {
			text = withDetail(text, c.Delay.Server)
		}
		return []string{text}
	case cause.NoProbe:
		return []string{"no probe could be placed on " + cmp.Or(f.Subject, "the servers") + " as the leader"}
	case cause.LostElections:
		return []string{"it kept up as a follower, but lost every election, in which a candidate must fsync its vote"}
	case cause.Silence:
		return []string{fmt.Sprintf("%s did not answer its peers for %s; it was down, cut off, hung or out of space",
			c.Servers[0], formatSeconds(c.Value))}
	case cause.NoConnection:
		return []string{"this client could not connect to any server for " + formatSeconds(c.Value)}
	case cause.LateTimers:
		return []string{"its timers ran " + seconds(c.Value) + " late on average"}
	case cause.AckLimit:
		return []string{fmt.Sprintf("the servers limit max_ack_pending to %.0f", c.Value)}
	case cause.FailedPublishes:
		for _, r := range run.Rounds.Readings(metrics.PublishAck) {
			all = append(all, r.Warnings...)
		}
	case cause.FailedGets:
		for _, r := range run.Rounds.Readings(metrics.Get) {
			all = append(all, r.Warnings...)
		}
	case cause.Rejection:
		for _, in := range run.Incidents {
			if in.Kind == results.Rejected || in.Kind == results.StoreFull {
				all = append(all, in.Detail)
			}
		}
	}
	return unique(all)
}
