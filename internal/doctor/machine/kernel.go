package machine

import (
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
	recentMessage = time.Hour      // a kernel message up to this age is part of a current incident
	staleMessage  = 24 * time.Hour // an older one is only listed
	maxDirtyBytes = 60 * 125 << 20 // one minute at the baseline throughput of EBS gp3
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
		return hungTask, namesServer || strings.Contains(m.Text, "jbd2/"+a.Volume.Device.Name+"-")
	case host.OutOfMemory:
		return oomKill, namesServer
	}
	return advisory("device-warning", "The kernel logged a warning about the device"), true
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
