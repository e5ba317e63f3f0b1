package host

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"storebench/results/system"
)

// limits returns the lowest limits among the cgroups of a process, given as a PID or "self".
func (m machine) limits(process string) (*system.Limits, error) {
	groups, err := m.Cgroups(process)
	if err != nil {
		return nil, err
	}
	l := &system.Limits{Version: groups.Version}
	for _, g := range groups.CPU {
		l.CPUs = lowerLimit(l.CPUs, g.CPUs())
		if t, _ := g.Throttling(); t.Seconds > l.ThrottledSeconds || l.Periods == 0 {
			l.Periods, l.Throttled, l.ThrottledSeconds = t.Periods, t.Throttled, t.Seconds
		}
	}
	for _, g := range slices.Backward(groups.Memory) { // ends with the process's own cgroup
		memory := g.Memory()
		l.Memory, l.MemoryHigh = lowerLimit(l.Memory, memory.Limit), lowerLimit(l.MemoryHigh, memory.High)
		l.OOMKills, l.MemoryUsed = max(l.OOMKills, memory.OOMKills), memory.Used
	}
	for _, g := range groups.IO {
		for _, line := range g.IOLimits() {
			m.addIOLimit(l, line)
		}
	}
	if len(groups.IO) > 0 {
		l.IOWeight = groups.IO[0].IOWeight()
		if text := groups.IO[0].IOPressure(); text != "" {
			l.IOPressure = new(parsePressure(text))
		}
	}
	return l, nil
}

// addIOLimit merges a line of io.max, such as "8:0 rbps=max wiops=100", into l.
func (m machine) addIOLimit(l *system.Limits, line string) {
	device, settings, _ := strings.Cut(line, " ")
	for setting := range strings.FieldsSeq(settings) {
		key, value, _ := strings.Cut(setting, "=")
		n, _ := strconv.ParseInt(value, 10, 64) // 0 for "max"
		if n <= 0 {
			continue
		}
		i := slices.IndexFunc(l.IO, func(limit system.IOLimit) bool { return limit.Device == device })
		if i < 0 {
			target, _ := os.Readlink(filepath.Join(m.Sys, "dev/block", device))
			_, name := filepath.Split(target)
			i, l.IO = len(l.IO), append(l.IO, system.IOLimit{Device: device, Name: strings.ReplaceAll(name, "!", "/")})
		}
		limit := &l.IO[i]
		if field := map[string]*int64{"rbps": &limit.ReadBytes, "wbps": &limit.WriteBytes, "riops": &limit.Reads, "wiops": &limit.Writes}[key]; field != nil {
			*field = lowerLimit(*field, n)
		}
	}
}

// lowerLimit returns the lower of two limits, where 0 means unlimited.
func lowerLimit[T int64 | float64](a, b T) T {
	if a <= 0 || b > 0 && b < a {
		return max(0, b)
	}
	return a
}
