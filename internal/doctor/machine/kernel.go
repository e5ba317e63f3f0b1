package machine

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"storebench/internal/doctor/diagnosis"
	"storebench/internal/page"
	"storebench/internal/sys/host"
	"storebench/results/cause"
	"storebench/results/measure"
	"storebench/results/system"
)

const (
	recentMessage    = time.Hour      // a kernel message up to this age is part of a current incident
	staleMessage     = 24 * time.Hour // an older one is only listed
	nearHighFraction = 0.95           // of memory.high, above which the kernel throttles a cgroup
	maxDirtyBytes    = 60 * 125 << 20 // one minute at the baseline throughput of EBS gp3
)

func (a *analyzer) checkKernelLog() {
	for _, m := range slices.Backward(a.Host.Messages) {
		text := page.Time(m.Last)
		if m.Count > 1 {
			text += fmt.Sprintf(" (%s times)", measure.Comma(int64(m.Count)))
		}
		text += ": " + strings.TrimSuffix(m.Text, ".")
		if m.BeforeMount {
			text += " (before this volume was mounted)"
		}
		a.detail("kernel log", "%s", text)
		f, ok := a.classify(m)
		age := a.Host.At.Sub(m.Last)
		switch {
		case !ok || m.BeforeMount || age > staleMessage:
			continue
		case age > recentMessage && f.Kind == diagnosis.Slow: // the stall is over
			continue
		case age > recentMessage:
			f.Severity = min(f.Severity, diagnosis.Warning)
		}
		f.Since, f.Until = m.First, m.Last
		a.report(f, "The kernel logged at %s.", text)
	}
}

// classify returns the finding for m, or false if m does not concern this volume or a nats-server.
func (a *analyzer) classify(m host.Message) (diagnosis.Finding, bool) {
	namesServer := strings.Contains(m.Text, "nats-server")
	switch m.Kind {
	case host.DeviceError, host.VolumeError:
		return kernelErrors, true
	case host.NetworkTimeout:
		return networkTimeout, system.IsNetwork(a.Volume.FileSystem) || strings.Contains(a.Volume.Device.Kind, "Ceph")
	case host.HungTask:
		return hungTask, namesServer && len(a.Host.Servers) > 0 || strings.Contains(m.Text, "jbd2/"+a.Volume.Device.Name+"-")
	case host.OutOfMemory:
		return oomKill, namesServer
	}
	return advisory("device-warning", "The kernel logged a warning about the device"), true
}

// checkCgroups evaluates the limits of the servers. Without a server, this process stands in for
// one, but its CPU and memory counters do not apply to JetStream.
func (a *analyzer) checkCgroups() {
	if l := a.Host.Limits; len(a.Host.Servers) == 0 && l != nil {
		a.checkIOLimits("This process", l)
	}
	for _, s := range a.Host.Servers {
		name, l := serverName(s), s.Limits
		if l == nil {
			continue
		}
		a.checkIOLimits(name, l)
		if l.CPUs > 0 && l.Throttled > 0 && float64(l.Throttled) >= measure.CPUContentionLow*float64(l.Periods) {
			a.report(cpuThrottled, "%s exhausted its quota of %.3g CPUs in %s of %s periods, for %s in total.",
				name, l.CPUs, measure.Comma(l.Throttled), measure.Comma(l.Periods), page.Seconds(l.ThrottledSeconds))
		}
		if l.OOMKills > 0 {
			a.report(oomKill, "The cgroup of %s has had %s.", name, measure.Plural(l.OOMKills, "OOM kill"))
		}
		if l.MemoryHigh > 0 && float64(l.MemoryUsed) > nearHighFraction*float64(l.MemoryHigh) {
			a.report(lowMemory, "%s uses %s including page cache, and is throttled above %s (memory.high).", name, page.Size(l.MemoryUsed), page.Size(l.MemoryHigh))
		}
	}
}

// checkIOLimits reports the cgroup I/O limits of the named process on this volume. They are a failure only
// under I/O pressure.
func (a *analyzer) checkIOLimits(name string, l *system.Limits) {
	var limits []string
	for _, limit := range l.IO {
		if slices.Contains(a.Volume.Devices(), limit.Name) {
			limits = append(limits, limit.Name+strings.TrimPrefix(limit.String(), limit.Device))
		}
	}
	limit := page.JoinNonEmpty(limits...)
	settings := []string{cmp.Or(limit, "no I/O limit on this volume")}
	if l.IOWeight > 0 {
		settings = append(settings, fmt.Sprintf("I/O weight %d", l.IOWeight))
	}
	if l.CPUs > 0 {
		settings = append(settings, fmt.Sprintf("%.3g CPUs (throttled for %s)", l.CPUs, page.Seconds(l.ThrottledSeconds)))
	}
	if l.Memory > 0 {
		settings = append(settings, "memory limit "+page.Size(l.Memory))
	}
	a.detail("cgroup", "%s: %s", name, strings.Join(settings, ", "))
	f, pressure, tasks := throttled, l.IOPressure, "its tasks"
	if pressure == nil && a.Host.Pressure != nil { // cgroup v1
		f, pressure, tasks = likely(throttled), &a.Host.Pressure.IO, "tasks on this machine"
		f.Summary = "A cgroup I/O limit probably throttles storage on {node}"
	}
	switch {
	case limit == "":
	case pressure != nil && pressure.Some10 >= cause.IOPressure && len(a.Host.Servers) > 0:
		a.report(f, "%s has an I/O limit (%s), and %s waited for I/O %s of the last 10 s.", name, limit, tasks, percent(pressure.Some10))
	default:
		a.report(advisory("io-limit", "A cgroup limits I/O on this volume"), "%s has an I/O limit (%s). Requests above it wait while the device is idle.", name, limit)
	}
}

// checkHost evaluates the counters of the whole machine.
func (a *analyzer) checkHost() {
	const waited = "Tasks on this machine waited for %s %s of the last minute (expected: under %s)."
	if p := a.Host.Pressure; p != nil {
		a.detail("pressure", "I/O %s, memory %s, CPU %s of the last minute", percent(p.IO.Some60), percent(p.Memory.Some60), percent(p.CPU.Some60))
		if min(p.IO.Some10, p.IO.Some60) >= cause.IOPressure && !a.Volume.InMemory() {
			a.report(ioPressure, waited+" This covers all devices.", "I/O", percent(p.IO.Some60), percent(cause.IOPressure))
		}
		if p.Memory.Some60 >= cause.MemoryPressure {
			a.report(lowMemory, waited, "memory", percent(p.Memory.Some60), percent(cause.MemoryPressure))
		}
	}
	if m := a.Host.Memory; m != nil && m.Throttle > 0 && !a.Volume.InMemory() {
		a.detail("dirty pages", "%s; writeback starts at %s, writers block at %s", page.Size(m.Dirty+m.Writeback), page.Size(m.Background), page.Size(m.Throttle))
		if m.Throttle >= maxDirtyBytes {
			a.report(advisory("dirty-limit", "The kernel's dirty page limit is high"), "An fsync can wait behind up to %s of writeback. Set vm.dirty_bytes to 1 GiB.", page.Size(m.Throttle))
		}
	}
}

func percent(fraction float64) string { return fmt.Sprintf("%.0f%%", 100*fraction) }
