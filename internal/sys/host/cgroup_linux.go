package host

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"storebench/results/system"
)

// limits reads the cgroups of a process: its number, or "self". Of a limit the lowest counts,
// since each cgroup on the way up holds its tasks back.
func (m machine) limits(process string) (*system.Limits, error) {
	groups, err := m.Cgroups(process)
	if err != nil {
		return nil, err
	}
	l := &system.Limits{Version: groups.Version}
	for _, g := range groups.CPU {
		if cpus := g.CPUs(); l.CPUs == 0 || cpus > 0 && cpus < l.CPUs {
			l.CPUs = cpus
		}
		if t, _ := g.Throttling(); t.Seconds > l.ThrottledSeconds || l.Periods == 0 {
			l.Periods, l.Throttled, l.ThrottledSeconds = t.Periods, t.Throttled, t.Seconds
		}
	}
	for i, g := range groups.Memory {
		memory := g.Memory()
		l.Memory, l.MemoryHigh = lower(l.Memory, memory.Limit), lower(l.MemoryHigh, memory.High)
		l.OOMKills = max(l.OOMKills, memory.OOMKills)
		if i == 0 {
			l.MemoryUsed = memory.Used
		}
	}
	for i, g := range groups.IO {
		for _, line := range g.IOLimits() {
			addIOLimit(l, strings.Fields(line))
		}
		if i == 0 {
			l.IOWeight = g.IOWeight()
			if text := g.IOPressure(); text != "" {
				l.IOPressure = new(parseStall(text))
			}
		}
	}
	for i := range l.IO {
		l.IO[i].Name = m.deviceName(l.IO[i].Device)
	}
	return l, nil
}

// deviceName is the name of a block device by its number, "" where /sys does not show it.
func (m machine) deviceName(number string) string {
	target, err := os.Readlink(filepath.Join(m.Sys, "dev/block", number))
	if err != nil {
		return ""
	}
	return strings.ReplaceAll(filepath.Base(target), "!", "/")
}

// addIOLimit takes a line of io.max: a device's number, and limits such as wiops=100.
func addIOLimit(l *system.Limits, fields []string) {
	if len(fields) < 2 {
		return
	}
	i := slices.IndexFunc(l.IO, func(known system.IOLimit) bool { return known.Device == fields[0] })
	limit := system.IOLimit{Device: fields[0]}
	if i >= 0 {
		limit = l.IO[i]
	}
	of := map[string]*int64{"rbps": &limit.ReadBytes, "wbps": &limit.WriteBytes, "riops": &limit.Reads, "wiops": &limit.Writes}
	for _, field := range fields[1:] {
		key, value, _ := strings.Cut(field, "=")
		n, _ := strconv.ParseInt(value, 10, 64) // 0 for "max"
		if to := of[key]; to != nil {
			*to = lower(*to, n)
		}
	}
	switch {
	case i >= 0:
		l.IO[i] = limit
	case limit != system.IOLimit{Device: fields[0]}:
		l.IO = append(l.IO, limit)
	}
}

// lower is the lower of two limits, of which 0 is none.
func lower(a, b int64) int64 {
	if a <= 0 || b > 0 && b < a {
		return max(0, b)
	}
	return a
}
