package machine

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"storebench/internal/doctor/finding"
	"storebench/internal/page"
	"storebench/internal/sys/host"
	"storebench/results"
	"storebench/results/measure"
	"storebench/results/system"
)

// kernelFindings are what the kernel's messages of a kind mean.
var kernelFindings = map[host.MessageKind]*finding.About{
	host.DeviceError: finding.DeviceErrors, host.VolumeError: finding.FileSystemErrors, host.DeviceNotice: finding.DeviceWarnings,
	host.HungTask: finding.HungTasks, host.OutOfMemory: finding.KilledForMemory,
}

// recent is how old a message may be that still counts as what is wrong now.
const recent = time.Hour

func kernelMessages(e *examining) {
	for _, said := range e.machine.Messages {
		at := page.Time(said.Last)
		if said.Count > 1 {
			at = fmt.Sprintf("%d times since %s, %s", said.Count, page.Time(said.First), at)
		}
		if said.Earlier {
			e.isFine("before this volume was mounted: " + at + ": " + said.Text)
			continue
		}
		if said.Kind == host.OutOfMemory && !strings.Contains(said.Text, "nats-server") {
			e.isFine("another process was killed for its memory: " + at + ": " + said.Text)
			continue
		}
		f := kernelFindings[said.Kind].Says("logged by the kernel: %s: %s", at, said.Text)
		f.Since, f.Until = cmp.Or(said.First, said.Last), said.Last
		if e.machine.At.Sub(said.Last) < recent && said.Kind != host.DeviceNotice {
			f.Status = results.Fail
		}
		e.find(f)
	}
	unread := func(u host.Unread) bool { return strings.Contains(u.What, "kernel") }
	if len(e.machine.Messages) == 0 && e.machine.Clock != nil && !slices.ContainsFunc(e.machine.Unread, unread) {
		e.isFine("its log has no device error, no hung task, and no process killed for its memory")
	}
}

func diskHealth(e *examining) {
	for _, d := range e.machine.Disks {
		what := fmt.Sprintf("%s (%s): %s", d.Name, d.Model, measure.Plural(d.Errors, "media error"))
		if d.Worn > 0 {
			what += fmt.Sprintf(", %.0f %% of its rated life used", 100*d.Worn)
		}
		f := finding.DiskHealth.Says("%s", what)
		fails := d.Healthy != nil && !*d.Healthy
		if fails {
			f.Says("%s; the disk itself predicts its failure", what).Status = results.Fail
		}
		e.judge(!fails && d.Errors == 0 && d.Worn < 1, what, "", f)
	}
}

// modestVolume is what gp3 writes as it comes, in bytes a second.
const modestVolume = 125 << 20

func writeBack(e *examining) {
	m := e.machine.Memory
	if m == nil || m.Throttle == 0 || e.on.InMemory() {
		return
	}
	seconds := float64(m.Throttle) / modestVolume
	what := fmt.Sprintf("%s wait to be written; the kernel starts to write at %s, and slows writers down at %s", page.Size(m.Dirty+m.Writeback), page.Size(m.Background), page.Size(m.Throttle))
	f := finding.WriteBack.Says("%s", what)
	f.Threshold += "; this would take " + page.Seconds(seconds)
	e.judge(seconds < finding.WriteBackTime.Value, what, "", f)
}

func pressure(e *examining) {
	if e.machine.Pressure == nil {
		return
	}
	for _, p := range []struct {
		of    string
		stall system.Pressure
		bound finding.Threshold
		about *finding.About
	}{
		{"I/O", e.machine.Pressure.IO, finding.IOPressure, finding.IOPressed},
		{"memory", e.machine.Pressure.Memory, finding.MemoryPressure, finding.MemoryPressed},
		{"CPU", e.machine.Pressure.CPU, finding.CPUPressure, finding.CPUPressed},
	} {
		what := fmt.Sprintf("%s %.0f %% of the last minute, %.0f %% of the last 5", p.of, 100*p.stall.Some60, 100*p.stall.Some300)
		e.judge(p.stall.Some60 < p.bound.Value, what, "", p.about.Says("tasks waited for %s", what))
	}
}

// slowClocks are read by a system call, or from a device.
var slowClocks = []string{"hpet", "acpi_pm", "jiffies", "refined-jiffies", "pit", "xen"}

func clockSource(e *examining) {
	clock := e.machine.Clock
	if clock == nil || clock.Source == "" {
		return
	}
	if slices.Contains(slowClocks, clock.Source) {
		e.find(finding.SlowClock.Says("the machine reads its time from %s", clock.Source))
	}
	switch {
	case clock.Synchronised == nil:
		e.isFine(clock.Source)
	case *clock.Synchronised:
		e.isFine(clock.Source + ", synchronised")
	default:
		e.find(finding.ClockUnsynchronised.Says("this machine's clock is not synchronised"))
	}
}

// limited is who has these limits.
type limited struct {
	who, short string
	system.Limits
}

// limits are those of the servers, or of this process where none is seen.
func limits(m host.Facts) (all []limited) {
	for _, s := range m.Servers {
		if s.Limits != nil {
			all = append(all, limited{nameOf(s), strconv.Itoa(s.PID), *s.Limits})
		}
	}
	if all == nil && m.Limits != nil {
		all = append(all, limited{"this process", "this process", *m.Limits})
	}
	return all
}

func nameOf(s host.Server) string {
	return strings.TrimSpace("nats-server "+s.Version) + fmt.Sprintf(" (process %d)", s.PID)
}

func throttledCPU(e *examining) {
	for _, l := range limits(e.machine) {
		if l.CPUs == 0 {
			e.isFine("none", l.short)
			continue
		}
		what := fmt.Sprintf("%.3g CPUs; the quota ran out in %s of %s periods, %s were lost", l.CPUs, measure.Comma(l.Throttled), measure.Comma(l.Periods), page.Seconds(l.ThrottledSeconds))
		e.judge(float64(l.Throttled) < finding.Throttled.Value*float64(l.Periods) || l.Throttled == 0, what, l.short, finding.CPUThrottled.Says("%s may use %s", l.who, what))
	}
}

func ioLimits(e *examining) {
	for _, l := range limits(e.machine) {
		free := true
		for _, limit := range l.IO {
			if !slices.Contains(e.on.Devices(), limit.Name) {
				continue
			}
			free = false
			what := fmt.Sprintf("%s is limited on %s to %s", l.who, limit.Name, results.FormatIOLimit(limit))
			if p := l.IOPressure; p != nil {
				what += fmt.Sprintf("; its tasks waited for I/O %.0f %% of the last 5 minutes", 100*p.Some300)
			}
			e.find(finding.IOLimit.Says("%s", what))
		}
		if free {
			e.isFine("none on this volume", l.short)
		}
		if l.IOWeight > 0 {
			e.isFine(fmt.Sprintf("weight %d", l.IOWeight), l.short)
		}
	}
}
