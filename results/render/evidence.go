package render

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"storebench/internal/metrics"
	"storebench/internal/units"
	"storebench/results/cause"
	"storebench/results/measure"
	"storebench/results/system"
)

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
