package host

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"

	"storebench/internal/sys/linux"
	"storebench/results/system"
)

// readMachine reads what is the same for every process.
func (m machine) readMachine(f *Facts) {
	f.Clock = m.clock()
	fs, err := procfs.NewFS(m.Proc)
	if err != nil {
		f.unread("/proc", err, "")
		return
	}
	if f.Pressure, err = m.pressure(); err != nil {
		f.unread("pressure (PSI)", plainly(err), "the kernel shows it with CONFIG_PSI, and the boot parameter psi=1")
	}
	if f.Memory, err = m.memory(fs); err != nil {
		f.unread("memory", plainly(err), "")
	}
	if f.Limits, err = m.limits("self"); err != nil {
		f.unread("the limits of this process's cgroups", plainly(err), "")
	}
}

// plainly leaves out of an error how the library came to it.
func plainly(err error) error {
	if p, ok := errors.AsType[*os.PathError](err); ok {
		return p
	}
	return err
}

func (m machine) pressure() (*Pressure, error) {
	p := &Pressure{}
	for name, stall := range map[string]*system.Pressure{"cpu": &p.CPU, "memory": &p.Memory, "io": &p.IO} {
		text, err := os.ReadFile(filepath.Join(m.Proc, "pressure", name))
		if err != nil {
			return nil, err
		}
		*stall = parseStall(string(text))
	}
	return p, nil
}

// parseStall reads the lines "some" and "full", whose shares are percentages.
func parseStall(text string) (s system.Pressure) {
	var total uint64
	for line := range strings.Lines(text) {
		var ten, sixty, long float64
		kind, rest, _ := strings.Cut(line, " ")
		if _, err := fmt.Sscanf(rest, "avg10=%f avg60=%f avg300=%f total=%d", &ten, &sixty, &long, &total); err != nil {
			continue
		}
		switch kind {
		case "some":
			s.Some10, s.Some60, s.Some300 = ten/100, sixty/100, long/100
		case "full":
			s.Full10, s.Full60, s.Full300 = ten/100, sixty/100, long/100
		}
	}
	return s
}

func (m machine) memory(fs procfs.FS) (*Memory, error) {
	info, err := fs.Meminfo()
	if err != nil {
		return nil, err
	}
	bytes := func(n *uint64) int64 {
		if n == nil {
			return 0
		}
		return int64(*n)
	}
	counters := linux.ReadFields(filepath.Join(m.Proc, "vmstat"))
	page := int64(os.Getpagesize())
	return &Memory{
		Total: bytes(info.MemTotalBytes), Available: bytes(info.MemAvailableBytes),
		Dirty: bytes(info.DirtyBytes), Writeback: bytes(info.WritebackBytes),
		Background: counters["nr_dirty_background_threshold"] * page, Throttle: counters["nr_dirty_threshold"] * page,
	}, nil
}

// clock asks the kernel, which answers for the whole machine also in a container.
func (m machine) clock() *system.Clock {
	c := &system.Clock{Source: linux.ReadString(filepath.Join(m.Sys, "devices/system/clocksource/clocksource0/current_clocksource"))}
	var state unix.Timex
	if _, err := unix.Adjtimex(&state); err == nil {
		c.Synchronised = new(state.Status&unix.STA_UNSYNC == 0)
		if *c.Synchronised {
			c.MaxError = float64(state.Maxerror) / 1e6
		}
	}
	return c
}
