package host

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"

	"storebench/internal/sys/linux"
	"storebench/results/system"
)

// Counters returns only the pressure, the memory and this process's cgroup limits. Unlike Inspect, it
// never blocks.
func Counters() Facts { return local.counters() }

func (m machine) counters() Facts {
	f := Facts{At: time.Now().UTC(), Memory: m.memory()}
	read := func(resource string) string { return linux.ReadString(filepath.Join(m.Proc, "pressure", resource)) }
	if io := read("io"); io != "" {
		f.Pressure = &Pressure{CPU: parsePressure(read("cpu")), Memory: parsePressure(read("memory")), IO: parsePressure(io)}
	} else {
		f.addUnread("I/O pressure", "/proc/pressure is not readable", "it requires CONFIG_PSI and the boot parameter psi=1")
	}
	var err error
	if f.Limits, err = m.limits("self"); err != nil {
		f.addUnread("cgroup limits", err.Error(), "")
	}
	return f
}

// parsePressure parses a PSI file and converts its percentages to fractions.
func parsePressure(text string) (p system.Pressure) {
	for line := range strings.Lines(text) {
		var kind string
		var avg10, avg60, avg300 float64
		_, err := fmt.Sscanf(line, "%s avg10=%f avg60=%f avg300=%f", &kind, &avg10, &avg60, &avg300)
		if err == nil && kind == "some" {
			p.Some10, p.Some60, p.Some300 = avg10/100, avg60/100, avg300/100
		} else if err == nil {
			p.Full10, p.Full60, p.Full300 = avg10/100, avg60/100, avg300/100
		}
	}
	return p
}

// memory returns the total memory and the dirty page counters, or nil if /proc/meminfo is not readable.
func (m machine) memory() *Memory {
	fs, err := procfs.NewFS(m.Proc)
	if err != nil {
		return nil
	}
	info, err := fs.Meminfo()
	if err != nil || info.MemTotalBytes == nil {
		return nil
	}
	pages, size := linux.ReadFields(filepath.Join(m.Proc, "vmstat")), int64(os.Getpagesize())
	return &Memory{
		Total: int64(*info.MemTotalBytes), Dirty: pages["nr_dirty"] * size, Writeback: pages["nr_writeback"] * size,
		Background: pages["nr_dirty_background_threshold"] * size, Throttle: pages["nr_dirty_threshold"] * size,
	}
}

// Clock returns the kernel's clock source and its synchronization status (adjtimex).
func Clock() *system.Clock {
	c := &system.Clock{Source: linux.ReadString(filepath.Join(local.Sys, "devices/system/clocksource/clocksource0/current_clocksource"))}
	var state unix.Timex
	if _, err := unix.Adjtimex(&state); err == nil {
		c.Synchronized = new(state.Status&unix.STA_UNSYNC == 0)
		if *c.Synchronized {
			c.MaxError = float64(state.Maxerror) / 1e6
		}
	}
	return c
}
