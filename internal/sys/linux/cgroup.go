package linux

import (
	"errors"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Cgroups lists the cgroups of a process for four controllers, from its own up to the highest
// visible ancestor. Limits apply at every level.
type Cgroups struct {
	// Version is 2 for the unified hierarchy and 1 otherwise. On a hybrid system, controllers
	// missing from version 1 come from version 2.
	Version                int
	CPU, Memory, IO, Tasks []Cgroup
}

// Cgroup is one cgroup in the hierarchy of one controller.
type Cgroup struct {
	dir     string
	unified bool // cgroup v2
}

// Cgroups returns the cgroups of this process.
func (k Kernel) Cgroups() (Cgroups, error) {
	text, err := os.ReadFile(k.procPath("self", "cgroup"))
	if err != nil {
		return Cgroups{}, err
	}
	mounts := filepath.Join(k.Sys, "fs/cgroup")
	if entries, err := os.ReadDir(mounts); err != nil || len(entries) == 0 {
		return Cgroups{}, errors.Join(errors.New("no cgroups are mounted at /sys/fs/cgroup"), err)
	}
	groups := Cgroups{Version: 2}
	unified := mounts
	if !exists(filepath.Join(mounts, "cgroup.controllers")) {
		groups.Version = 1
		unified = filepath.Join(mounts, "unified") // the mount point on a hybrid system
	}
	type hierarchy struct{ controllers, path string }
	byController := map[string]hierarchy{} // by controller; version 2 has the empty name
	for line := range strings.Lines(string(text)) {
		if fields := strings.SplitN(strings.TrimSpace(line), ":", 3); len(fields) == 3 {
			for controller := range strings.SplitSeq(fields[1], ",") {
				byController[controller] = hierarchy{fields[1], fields[2]}
			}
		}
	}
	levels := func(controller string) []Cgroup {
		if h, ok := byController[controller]; ok {
			for _, mount := range []string{h.controllers, controller} {
				if dir := filepath.Join(mounts, mount); exists(dir) {
					return ancestors(dir, h.path, false)
				}
			}
		}
		return ancestors(unified, byController[""].path, true)
	}
	groups.CPU = levels("cpu")
	groups.Memory = levels("memory")
	groups.IO = levels("blkio")
	groups.Tasks = levels("pids")
	return groups, nil
}

// MaxTasks returns the lowest pids.max of the cgroups, or 0 if none limits the number of threads.
func (g Cgroups) MaxTasks() (lowest int64) {
	for _, level := range g.Tasks {
		limit := level.readInt("pids.max") // absent or "max" without a limit
		if limit > 0 && (lowest == 0 || limit < lowest) {
			lowest = limit
		}
	}
	return lowest
}

// ancestors returns the existing cgroups from root/path up to root. In a container, path may be
// outside the mount, in which case the result is the container's own cgroup.
func ancestors(root, path string, unified bool) (levels []Cgroup) {
	for dirPath := filepath.Clean("/" + path); ; dirPath = filepath.Dir(dirPath) {
		if dir := filepath.Join(root, dirPath); exists(dir) {
			levels = append(levels, Cgroup{dir, unified})
		}
		if dirPath == "/" {
			return levels
		}
	}
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// Dir returns the directory of the cgroup.
func (c Cgroup) Dir() string { return c.dir }

func (c Cgroup) readString(name string) string { return ReadString(filepath.Join(c.dir, name)) }
func (c Cgroup) readInt(name string) int64     { return parseInt(c.readString(name)) }
func (c Cgroup) readFields(name string) map[string]int64 {
	return ReadFields(filepath.Join(c.dir, name))
}

// CPUs returns the CPU quota in cores, or 0 if there is none.
func (c Cgroup) CPUs() float64 {
	quota, period := c.readInt("cpu.cfs_quota_us"), c.readInt("cpu.cfs_period_us")
	if c.unified {
		quotaText, periodText, _ := strings.Cut(c.readString("cpu.max"), " ")
		quota, period = parseInt(quotaText), parseInt(periodText)
	}
	if quota <= 0 || period <= 0 {
		return 0
	}
	return float64(quota) / float64(period)
}

// ThrottledSeconds returns the cumulative time that the CPU quota throttled the cgroup, summed over
// all CPUs. ok is false if cpu.stat does not exist.
func (c Cgroup) ThrottledSeconds() (seconds float64, ok bool) {
	stat := c.readFields("cpu.stat")
	return float64(stat["throttled_usec"])/1e6 + float64(stat["throttled_time"])/1e9, len(stat) > 0 // v2 and v1
}

// Memory describes a cgroup and its descendants, in bytes. A limit of 0 means unlimited.
type Memory struct {
	Limit int64
	// Used includes the page cache. PageCache is the part that the kernel can reclaim, so it excludes tmpfs.
	Used, PageCache int64
}

// noLimit is the threshold above which a v1 limit means unlimited.
const noLimit = math.MaxInt64 / 2

// Memory returns the cgroup's memory limits and usage.
func (c Cgroup) Memory() Memory {
	stat := c.readFields("memory.stat")
	if c.unified {
		return Memory{
			Limit: c.readInt("memory.max"), Used: c.readInt("memory.current"),
			PageCache: stat["inactive_file"] + stat["active_file"],
		}
	}
	m := Memory{
		Limit: c.readInt("memory.limit_in_bytes"), Used: c.readInt("memory.usage_in_bytes"),
		PageCache: stat["total_inactive_file"] + stat["total_active_file"],
	}
	// The lowest limit of any ancestor, including those hidden from a container.
	if inherited := stat["hierarchical_memory_limit"]; inherited > 0 {
		m.Limit = min(m.Limit, inherited)
	}
	if m.Limit >= noLimit {
		m.Limit = 0
	}
	return m
}

// OOMKills returns the number of processes in this process's cgroup that the kernel has killed for lack of
// memory, whether the cgroup or the machine ran out.
func (k Kernel) OOMKills() int64 {
	groups, err := k.Cgroups()
	if err != nil {
		return 0
	}
	for _, g := range groups.Memory { // in v2, the controller may be enabled only for an ancestor
		if kills, ok := g.OOMKills(); ok {
			return kills
		}
	}
	return 0
}

// OOMKills is Kernel.OOMKills for one cgroup. ok is false if that has no memory controller.
func (c Cgroup) OOMKills() (kills int64, ok bool) {
	file := "memory.oom_control"
	if c.unified {
		file = "memory.events"
	}
	kills, ok = c.readFields(file)["oom_kill"]
	return kills, ok
}

// IOLimits returns the I/O limits in the format of v2's io.max: "8:0 rbps=max wiops=100". A device
// may have several lines.
func (c Cgroup) IOLimits() (lines []string) {
	if c.unified {
		return slices.Collect(strings.Lines(c.readString("io.max")))
	}
	for _, limit := range [][2]string{{"read_bps", "rbps"}, {"write_bps", "wbps"}, {"read_iops", "riops"}, {"write_iops", "wiops"}} {
		for line := range strings.Lines(c.readString("blkio.throttle." + limit[0] + "_device")) {
			device, value, _ := strings.Cut(strings.TrimSpace(line), " ")
			lines = append(lines, device+" "+limit[1]+"="+value)
		}
	}
	return lines
}
