package volume

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"storebench/internal/sys/linux"
	"storebench/results/system"
)

// deviceNumber is a block device's major and minor number.
type deviceNumber struct{ major, minor uint32 }

func (n deviceNumber) String() string { return fmt.Sprintf("%d:%d", n.major, n.minor) }

// kernel is where a kernel shows its devices.
type kernel struct{ proc, sys string }

// thisKernel is the one that runs here.
var thisKernel = kernel{"/proc", "/sys"}

// describe reads what the kernel tells of a block device. In a container parts
// of it may be hidden; they stay empty.
func (k kernel) describe(n deviceNumber) system.Device {
	device := system.Device{Number: n.String(), Name: k.diskstatsName(n)}
	dir, err := filepath.EvalSymlinks(filepath.Join(k.sys, "dev/block", n.String()))
	if err != nil {
		device.Disk = device.Name
		return device
	}
	if device.Name == "" {
		device.Name = kernelName(dir)
	}
	// The directory of a partition lies in that of its disk.
	if _, err := os.Stat(filepath.Join(dir, "partition")); err == nil {
		dir = filepath.Dir(dir)
	}
	device.Disk = kernelName(dir)
	device.Kind, device.Model = kindOf(dir), modelOf(dir)
	addQueue(&device, filepath.Join(dir, "queue"))
	device.MissingDisks = readNumber(filepath.Join(dir, "md/degraded"))
	if action := linux.Text(filepath.Join(dir, "md/sync_action")); action != "idle" {
		device.Syncing = action
	}
	return device
}

func addQueue(d *system.Device, dir string) {
	d.Rotational = readFlag(filepath.Join(dir, "rotational"))
	d.FUA = readFlag(filepath.Join(dir, "fua"))
	d.WriteCache = linux.Text(filepath.Join(dir, "write_cache"))
	d.Scheduler = chosen(linux.Text(filepath.Join(dir, "scheduler")))
	d.QueueDepth = readNumber(filepath.Join(dir, "nr_requests"))
	d.LogicalBlock = readNumber(filepath.Join(dir, "logical_block_size"))
	d.PhysicalBlock = readNumber(filepath.Join(dir, "physical_block_size"))
}

// readFlag is nil where the file says neither 0 nor 1.
func readFlag(path string) *bool {
	switch linux.Text(path) {
	case "1":
		return new(true)
	case "0":
		return new(false)
	}
	return nil
}

// readNumber is 0 where the file holds none.
func readNumber(path string) int64 {
	n, err := strconv.ParseInt(linux.Text(path), 10, 64)
	if err != nil {
		return 0
	}
	return n
}

// chosen returns the word in brackets of a line such as "none [mq-deadline]".
func chosen(line string) string {
	_, rest, ok := strings.Cut(line, "[")
	word, _, closed := strings.Cut(rest, "]")
	if ok && closed {
		return word
	}
	return line
}

// kernelName turns the name of a directory in /sys into the device's: a slash
// in a name is shown as an exclamation mark there.
func kernelName(dir string) string {
	return strings.ReplaceAll(filepath.Base(dir), "!", "/")
}

// sysName is the directory in /sys of a whole disk.
func (k kernel) sysName(disk string) string {
	return filepath.Join(k.sys, "block", strings.ReplaceAll(disk, "/", "!"))
}

// numberOf returns the number of a device by its name in /sys.
func (k kernel) numberOf(name string) (deviceNumber, bool) {
	var n deviceNumber
	_, err := fmt.Sscanf(linux.Text(filepath.Join(k.sys, "class/block", name, "dev")), "%d:%d", &n.major, &n.minor)
	return n, err == nil
}

// diskstatsName looks a device up in /proc/diskstats, where its counters are.
func (k kernel) diskstatsName(n deviceNumber) string {
	for line := range strings.Lines(linux.Text(filepath.Join(k.proc, "diskstats"))) {
		fields := strings.Fields(line)
		if len(fields) > 2 && fields[0]+":"+fields[1] == n.String() {
			return fields[2]
		}
	}
	return ""
}
