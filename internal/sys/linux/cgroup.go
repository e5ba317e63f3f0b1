package linux

import (
	"errors"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Cgroups are those of a process, for each of three controllers: the process's own first, then
// those above it up to the topmost that can be seen. A limit binds on each of these levels.
type Cgroups struct {
	// Version is 2 where one hierarchy has all controllers, and 1 where each has its own. On a
	// machine with both, what version 1 lacks is taken from version 2.
	Version         int
	CPU, Memory, IO []Cgroup
}

// Cgroup is one cgroup in the hierarchy of one controller.
type Cgroup struct {
	dir     string
	unified bool // of version 2
}

// Cgroups finds those of a process: its number, or "self".
func (k Kernel) Cgroups(process string) (Cgroups, error) {
	text, err := os.ReadFile(k.process(process, "cgroup"))
	if err != nil {
		return Cgroups{}, err
	}
	mounts := filepath.Join(k.Sys, "fs/cgroup")
	if entries, err := os.ReadDir(mounts); err != nil || len(entries) == 0 {
		return Cgroups{}, errors.Join(errors.New("no cgroups are mounted at /sys/fs/cgroup"), err)
	}
	all := Cgroups{Version: 2}
	unified := mounts
	if !exists(filepath.Join(mounts, "cgroup.controllers")) {
		all.Version, unified = 1, filepath.Join(mounts, "unified") // the latter on a machine with both
	}
	type hierarchy struct{ controllers, path string }
	of := map[string]hierarchy{} // by controller; version 2 has the empty name
	for line := range strings.Lines(string(text)) {
		if fields := strings.SplitN(strings.TrimSpace(line), ":", 3); len(fields) == 3 {
			for controller := range strings.SplitSeq(fields[1], ",") {
				of[controller] = hierarchy{fields[1], fields[2]}
			}
		}
	}
	levels := func(controller string) []Cgroup {
		if h, ok := of[controller]; ok {
			for _, mount := range []string{h.controllers, controller} {
				if dir := filepath.Join(mounts, mount); exists(dir) {
					return upwards(dir, h.path, false)
				}
			}
		}
		return upwards(unified, of[""].path, true)
	}
	all.CPU, all.Memory, all.IO = levels("cpu"), levels("memory"), levels("blkio")
	return all, nil
}

// upwards are the cgroups from root/path up to root that are there. In a container the path
// may lie outside of what is mounted; what is left then is the container's own cgroup.
func upwards(root, path string, unified bool) (levels []Cgroup) {
	for at := filepath.Clean("/" + path); ; at = filepath.Dir(at) {
		if dir := filepath.Join(root, at); exists(dir) {
			levels = append(levels, Cgroup{dir, unified})
		}
		if at == "/" {
			return levels
		}
	}
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

func (c Cgroup) text(name string) string             { return Text(filepath.Join(c.dir, name)) }
func (c Cgroup) number(name string) int64            { return number(c.text(name)) }
func (c Cgroup) fields(name string) map[string]int64 { return Fields(filepath.Join(c.dir, name)) }

// CPUs is the quota in processors; 0 is none.
func (c Cgroup) CPUs() float64 {
	quota, period := c.number("cpu.cfs_quota_us"), c.number("cpu.cfs_period_us")
	if c.unified {
		most, every, _ := strings.Cut(c.text("cpu.max"), " ")
		quota, period = number(most), number(every)
	}
	if quota <= 0 || period <= 0 {
		return 0
	}
	return float64(quota) / float64(period)
}

// Throttling is what a quota of CPUs took since the cgroup was made: enforcement periods, those
// in which it ran out, and the time lost in them, of all processors together.
type Throttling struct {
	Periods, Throttled int64
	Seconds            float64
}

// Throttling reads one file; it is not ok where the cgroup does not have it.
func (c Cgroup) Throttling() (t Throttling, ok bool) {
	stat := c.fields("cpu.stat")
	return Throttling{
		Periods: stat["nr_periods"], Throttled: stat["nr_throttled"],
		Seconds: float64(stat["throttled_usec"])/1e6 + float64(stat["throttled_time"])/1e9, // of version 2, of 1
	}, len(stat) > 0
}

// Memory is that of a cgroup and those below it, in bytes. As a limit 0 is none.
type Memory struct {
	Limit int64
	// High is from where on the kernel slows processes down to take memory back (version 2).
	High int64
	// Used is with the page cache. Idle is the part of it that nobody used for a while: the
	// kernel drops it at any time.
	Used, Idle int64
	OOMKills   int64 // since the cgroup was made
}

// noLimit is from where on version 1 means none: the largest number of pages.
const noLimit = math.MaxInt64 / 2

// Memory reads what a cgroup may use and does.
func (c Cgroup) Memory() Memory {
	stat := c.fields("memory.stat")
	if c.unified {
		return Memory{
			Limit: c.number("memory.max"), High: c.number("memory.high"), Used: c.number("memory.current"),
			Idle: stat["inactive_file"], OOMKills: c.fields("memory.events")["oom_kill"],
		}
	}
	m := Memory{
		Limit: c.number("memory.limit_in_bytes"), Used: c.number("memory.usage_in_bytes"),
		Idle: stat["total_inactive_file"], OOMKills: c.fields("memory.oom_control")["oom_kill"],
	}
	// The lowest limit of all above, of which a container sees none.
	if above := stat["hierarchical_memory_limit"]; above > 0 {
		m.Limit = min(m.Limit, above)
	}
	if m.Limit >= noLimit {
		m.Limit = 0
	}
	return m
}

// IOLimits are lines as io.max of version 2 has them: "8:0 rbps=max wiops=100". A device may
// have several.
func (c Cgroup) IOLimits() (lines []string) {
	if c.unified {
		return slices.Collect(strings.Lines(c.text("io.max")))
	}
	for _, limit := range [][2]string{{"read_bps", "rbps"}, {"write_bps", "wbps"}, {"read_iops", "riops"}, {"write_iops", "wiops"}} {
		for line := range strings.Lines(c.text("blkio.throttle." + limit[0] + "_device")) {
			device, most, _ := strings.Cut(strings.TrimSpace(line), " ")
			lines = append(lines, device+" "+limit[1]+"="+most)
		}
	}
	return lines
}

// IOWeight is its share of a device against that of others; 0 where none is set.
func (c Cgroup) IOWeight() int64 {
	if c.unified {
		return number(strings.TrimPrefix(c.text("io.weight"), "default "))
	}
	return c.number("blkio.weight")
}

// IOPressure is the text of its PSI file, which version 1 does not have.
func (c Cgroup) IOPressure() string { return c.text("io.pressure") }
