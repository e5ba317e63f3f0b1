package checkreport

import (
	"cmp"
	"fmt"
	"strings"

	"storebench/internal/report"
	"storebench/internal/report/page"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/cause"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/measure"
	"storebench/internal/results/system"
	"storebench/internal/text/units"
)

// causes has the name of each cause on a volume, and the fix that replaces that of the check. A slow device has no
// fix of its own, because every check assumes that cause.
var causes = map[cause.Name]explanation{
	cause.Semaphore: {
		"Operations queued for the I/O semaphore",
		"raise max_concurrent_io, which nats-server 2.12.14, 2.14.4 and later have with a default of 4096",
	},
	cause.Throttle: {
		"I/O was throttled",
		"raise the I/O limit of the cgroup (io.max), the virtual machine or the storage",
	},
	cause.Blocked: {
		"I/O was blocked while the device was idle",
		"find what blocks writes, such as a snapshot or backup that freezes the file system, or a virus scanner",
	},
	cause.CPU: {"The CPUs were too busy for a valid measurement", "run the check on an idle machine, or with more CPUs"},
	cause.CPUSpeed: {
		"The CPUs are the limit, and not the volume",
		"spread the data over more streams, or use faster CPUs",
	},
	cause.Memory: {"The machine was short of memory", "run the check with free memory, or with a higher memory limit"},
	cause.FileSystem: {
		"The file system is the limit", "put the store on a block device with a file system such as ext4 or XFS",
	},
	cause.ThinPool: {
		"The thin pool may be full", "check the pool's data and metadata usage with lvs, and extend it or run fstrim",
	},
}

// describeCause returns the cause of a finding with its strongest evidence, and the fix for that cause.
func (r Builder) describeCause(f evaluate.Finding) explanation {
	run := r.Run
	switch {
	case f.Cause == nil, f.AboutDurability():
		return explanation{}
	case run.ChecksCluster():
		return describeClusterCause(f, clusterEvidence(run, f))
	case f.Cause.Name == cause.Part:
		peak, _ := f.Readings.Peak()
		return describeLargestPart(peak.Measurement)
	case f.IsFault() && !f.DependsOnSpeed(): // what slowed the volume down does not explain it
		return explanation{}
	}
	e := causes[f.Cause.Name]
	switch f.Cause.Name {
	case cause.CPU:
		e.fix = cmp.Or(quotaFix(run, f.Readings), e.fix)
	case cause.Throttle:
		fix := r.fixFor(f)
		figures, conditions := describeFigures(fix)
		e.fix += prose.WithPrefix(" until ", page.JoinNames(conditions)) + prose.WithPrefix(". The workload requires ", page.JoinNames(figures))
		e.fix += prose.WithPrefix(". Also ", describeMemoryChange(run, fix.MemorySettings))
	case cause.CPUSpeed, cause.FileSystem:
		if !f.Check().NeedsFasterVolume || f.AboutShortage() { // the check's own fix has the figures
			e.fix = ""
		}
	case cause.Device, cause.Unknown:
		return e
	}
	if evidence := causeEvidence(f.Cause); len(evidence) > 0 {
		e.text += ": " + evidence[0]
	}
	return e
}

// causeEvidence returns the statistics that point to a cause, the strongest first.
func causeEvidence(c *cause.Cause) (evidence []string) {
	s := c.Stats
	if s == nil {
		return nil
	}
	if c.IOLimit != nil {
		evidence = append(evidence, fmt.Sprintf("a cgroup limits %s to %s", c.IOLimit.Name, formatIOLimit(c.IOLimit)))
	}
	switch c.Name {
	case cause.Semaphore:
		return []string{fmt.Sprintf("a semaphore of size %d caused %.0f%% of the latency",
			s.SemaphoreSize, 100*min(1, s.Waited/s.Total))}
	case cause.Memory:
		return []string{fmt.Sprintf("tasks waited for memory %.0f%% of the time", 100*s.Memory)}
	case cause.CPU, cause.CPUSpeed:
		return append(cpuEvidence(s), evidence...)
	}
	if s.HasPressure {
		evidence = append(evidence, fmt.Sprintf("tasks waited for I/O %.0f%% of the time", 100*s.IO))
	}
	if s.Device != "" {
		evidence = append(evidence, fmt.Sprintf("%s was %.0f%% busy, and took %s per write, %s per read and %s per flush",
			s.Device, 100*s.Busy, prose.FormatValue(s.Write, units.Seconds), prose.FormatValue(s.Read, units.Seconds),
			prose.FormatValue(s.Flush, units.Seconds)))
	}
	return evidence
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
	add(l.ReadBytes, prose.FormatValue(float64(l.ReadBytes), units.BytesPerSecond)+" read")
	add(l.WriteBytes, prose.FormatValue(float64(l.WriteBytes), units.BytesPerSecond)+" write")
	return strings.Join(limits, ", ")
}

// cpuEvidence lists the signs of CPU contention that are high enough to matter.
func cpuEvidence(s *cause.Stats) (evidence []string) {
	add := func(fraction float64, format string) {
		if fraction >= measure.CPUNoise {
			evidence = append(evidence, fmt.Sprintf(format, 100*fraction))
		}
	}
	add(s.CPU.Lost, "tasks waited for a CPU %.0f%% of the time")
	add(s.CPU.Throttled, "a CPU quota throttled this process %.0f%% of the time")
	add(s.CPU.Steal, "CPU steal time was %.0f%%")
	if (measure.CPUUse{Busy: s.CPU.Busy}).Limit() >= measure.CPUsBusy {
		add(s.CPU.Busy, "the CPUs were %.0f%% busy")
	}
	return evidence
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

// describeLargestPart names the largest part of a server's memory, with the fix for the largest one that has a fix.
func describeLargestPart(m measure.Measurement) explanation {
	largest := m.Parts[0]
	e := explanation{text: fmt.Sprintf("The largest part, %.0f%%, is %s", 100*largest.Bytes / *m.Value, report.FactorName(largest))}
	for _, part := range m.Parts {
		e.fix = cmp.Or(e.fix, part.Fix)
	}
	return e
}
