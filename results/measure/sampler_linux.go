package measure

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/procfs"
	"github.com/prometheus/procfs/blockdevice"
	"golang.org/x/sys/unix"

	"storebench/internal/sys/linux"
)

// machine is where the kernel shows its figures.
type machine struct {
	linux.Kernel
	// quotas are this process's cgroup and those above it: a quota higher up holds its tasks
	// back just the same.
	quotas []linux.Cgroup
	// devices are those that a sentinel watches.
	devices []string
}

func thisMachine() machine { return machineAt(linux.Running) }

func machineAt(kernel linux.Kernel) machine {
	groups, _ := kernel.Cgroups("self") // without any, none holds back
	return machine{Kernel: kernel, quotas: groups.CPU}
}

// read fills the parts of s that can be read and leaves the others nil.
func (m machine) read(devices []string, ours []int, s *sample) {
	s.devices = m.readDevices(devices)
	s.pressure = m.readPressure()
	s.cpu = m.readCPU(ours)
}

// readDevices returns the counters of each device, nil for one that has none.
func (m machine) readDevices(names []string) []*deviceCounters {
	if len(names) == 0 {
		return nil
	}
	all := m.disks()
	if all == nil {
		return nil
	}
	counters := make([]*deviceCounters, len(names))
	for _, d := range all {
		if i := slices.Index(names, d.DeviceName); i >= 0 {
			counters[i] = &deviceCounters{
				reads: d.ReadIOs, writes: d.WriteIOs, flushes: d.FlushRequestsCompleted,
				readSectors: d.ReadSectors, writtenSectors: d.WriteSectors,
				busyMs: d.IOsTotalTicks, readMs: d.ReadTicks, writeMs: d.WriteTicks, flushMs: d.TimeSpentFlushing,
				inFlight: d.IOsInProgress,
			}
		}
	}
	return counters
}

// disks are the counters of all block devices; nil where they cannot be read.
func (m machine) disks() []blockdevice.Diskstats {
	fs, err := blockdevice.NewFS(m.Proc, m.Sys)
	if err != nil {
		return nil
	}
	all, _ := fs.ProcDiskstats()
	return all
}

// onward counts what Context.Onward is made of, since the machine began. It is nil where no process serves the
// volume, where its network cannot be seen, and where no disk shows a write, as in a sandbox.
func (m machine) onward(servers *serving) *uint64 {
	fs, err := procfs.NewFS(m.Proc)
	if err != nil || servers == nil || len(servers.Processes) == 0 {
		return nil
	}
	var requests uint64
	for _, d := range m.disks() {
		requests += d.WriteIOs + d.FlushRequestsCompleted
	}
	if requests == 0 {
		return nil
	}
	for _, pid := range servers.Processes {
		proc, err := fs.Proc(pid)
		if err != nil {
			return nil
		}
		interfaces, err := proc.NetDev()
		if err != nil {
			return nil
		}
		requests += interfaces.Total().TxPackets - interfaces["lo"].TxPackets
	}
	return &requests
}

// software says whether a program or the kernel on this machine does the work of one of the devices, such as
// of a loop device or of one that is encrypted.
func (m machine) software() bool { return slices.ContainsFunc(m.devices, m.computes) }

// computes is software of one device.
func (m machine) computes(name string) bool {
	place, err := filepath.EvalSymlinks(filepath.Join(m.Sys, "class", "block", name))
	if err != nil {
		return true // nobody knows
	}
	_, whole := os.Stat(filepath.Join(place, "device"))
	_, part := os.Stat(filepath.Join(filepath.Dir(place), "device")) // of the disk that it is on
	if whole == nil || part == nil {
		return false
	}
	// A logical volume and several paths to one disk hand requests on; a thin pool looks up where to.
	uuid, _ := os.ReadFile(filepath.Join(place, "dm", "uuid"))
	id := strings.TrimSpace(string(uuid))
	if !strings.HasPrefix(id, "LVM-") && !strings.HasPrefix(id, "mpath-") || strings.HasSuffix(id, "-tpool") {
		return true
	}
	below, _ := os.ReadDir(filepath.Join(place, "slaves"))
	return len(below) == 0 || slices.ContainsFunc(below, func(entry os.DirEntry) bool { return m.computes(entry.Name()) })
}

// Completions returns a function that tells how many requests a device has completed that a write may have waited
// behind, of all who use it, and whether others are under way; 0 where it is not seen. Reads go on while a file system is frozen,
// or waits for its journal. So they count only where they took half of the time since the last call, and this process waits for some.
func Completions(device string) func() (requests uint64, more bool) {
	return machine{Kernel: linux.Running}.completions(device)
}

func (m machine) completions(device string) func() (uint64, bool) {
	var last deviceCounters
	var at time.Time
	var reads, asked, due uint64 // the last two in bytes, of this process
	return func() (uint64, bool) {
		all, now := m.readDevices([]string{device}), time.Now()
		if len(all) == 0 || all[0] == nil {
			return 0, false
		}
		d := *all[0]
		own, known := m.bytesRead()
		due += since(asked, own)
		reading, ended := time.Duration(since(last.readMs, d.readMs))*time.Millisecond, since(last.reads, d.reads)
		counts := at.IsZero() || reading >= now.Sub(at)/2 && (due > 0 || !known)
		if counts {
			reads += ended
		}
		last, at, asked, due = d, now, own, since(sectorBytes*since(last.readSectors, d.readSectors), due)
		return reads + d.writes + d.flushes, d.inFlight > 0 && (counts || ended == 0)
	}
}

// bytesRead is how many this process has asked of block devices.
func (m machine) bytesRead() (bytes uint64, known bool) {
	text, _ := os.ReadFile(filepath.Join(m.Proc, "self", "io"))
	_, figure, _ := strings.Cut(string(text), "\nread_bytes:")
	_, err := fmt.Sscan(figure, &bytes)
	return bytes, err == nil
}

func (m machine) readPressure() *pressureCounters {
	fs, err := procfs.NewFS(m.Proc)
	if err != nil {
		return nil
	}
	p := &pressureCounters{}
	for _, r := range []struct {
		name       string
		some, full *uint64
	}{{"cpu", &p.cpu, nil}, {"memory", &p.memory, nil}, {"io", &p.io, &p.ioFull}} {
		stats, err := fs.PSIStatsForResource(r.name)
		if err != nil || stats.Some == nil {
			return nil
		}
		*r.some = stats.Some.Total
		if r.full != nil && stats.Full != nil {
			*r.full = stats.Full.Total
		}
	}
	return p
}

func (m machine) readCPU(ours []int) *cpuCounters {
	fs, err := procfs.NewFS(m.Proc)
	if err != nil {
		return nil
	}
	stat, err := fs.Stat()
	if err != nil {
		return nil
	}
	t := stat.CPUTotal
	// Guest time is part of user time already.
	busy := t.User + t.Nice + t.System + t.IRQ + t.SoftIRQ + t.Steal
	idle := t.Idle + t.Iowait
	return &cpuCounters{
		total: busy + idle, idle: idle, steal: t.Steal,
		processors: len(stat.CPU),
		own:        ownSeconds() + m.secondsOf(ours),
		throttled:  m.throttled(),
	}
}

func ownSeconds() float64 {
	var u unix.Rusage
	if err := unix.Getrusage(unix.RUSAGE_SELF, &u); err != nil {
		return 0
	}
	return seconds(u.Utime.Nano() + u.Stime.Nano())
}

// secondsOf is the CPU time of other processes; one that is gone has none.
func (m machine) secondsOf(pids []int) (sum float64) {
	fs, err := procfs.NewFS(m.Proc)
	if err != nil {
		return 0
	}
	for _, pid := range pids {
		if proc, err := fs.Proc(pid); err == nil {
			if stat, err := proc.Stat(); err == nil {
				sum += stat.CPUTime()
			}
		}
	}
	return sum
}

// throttled returns the longest time, in seconds, that one of the cgroups was
// held back; negative where none tells.
func (m machine) throttled() float64 {
	longest := -1.0
	for _, group := range m.quotas {
		if t, ok := group.Throttling(); ok {
			longest = max(longest, t.Seconds)
		}
	}
	return longest
}
