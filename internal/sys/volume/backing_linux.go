package volume

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"

	"storebench/results/system"
)

var loopDevice = regexp.MustCompile(`^loop\d+$`)

// maxLayers limits how many overlays, loop devices and device-mapper layers are followed.
const maxLayers = 8

// backingDevices describes the storage beneath a mount.
type backingDevices struct {
	device      system.Device
	below       []system.Layer
	persistence system.Persistence
	notes       []string
	pools       []pool
}

func unknownBacking(note string) backingDevices {
	return backingDevices{persistence: system.Persistence{State: system.PersistenceUnknown, Evidence: note}, notes: []string{note}}
}

// durableFileSystems are known to flush the device on fsync. ZFS is excluded, because sync=disabled
// is not visible in the mount options.
var durableFileSystems = []string{"ext2", "ext3", "ext4", "xfs", "btrfs", "f2fs", "jfs", "bcachefs"}

// backingResolver follows a mount down to its disks.
type backingResolver struct {
	mountTable
	kernel
}

// backing returns the storage beneath m.
func (r backingResolver) backing(m *mountinfo.Info, depth int) backingDevices {
	if depth > maxLayers {
		return unknownBacking("too many layers below the file system to follow")
	}
	if (system.Volume{FileSystem: m.FSType}).InMemory() {
		return backingDevices{persistence: system.Persistence{State: system.NotPersistent, Evidence: m.FSType + " lives in memory alone"}}
	}
	var b backingDevices
	if m.FSType == "overlay" {
		b = r.overlayBacking(m, depth)
	} else {
		b = r.deviceBacking(m, depth)
	}
	if option := noBarrier(m.FSType, filterOptions(m.Options, m.VFSOptions)); option != "" {
		how := fmt.Sprintf("%s is mounted with %s: an fsync does not wait for the disk", m.FSType, option)
		b.persistence = system.Persistence{State: system.NotPersistent, Evidence: how}
	}
	return b
}

// overlayBacking follows an overlay to its upper directory, which receives all writes.
func (r backingResolver) overlayBacking(m *mountinfo.Info, depth int) backingDevices {
	upper := upperDir(m.VFSOptions)
	if upper == "" {
		return unknownBacking("the overlay has no upper directory, so nothing can be written to it")
	}
	lower, err := r.of(upper)
	if err != nil {
		return unknownBacking("the upper directory of the overlay cannot be seen from here (a container?), so the device below is unknown")
	}
	b := r.backing(lower, depth+1)
	layer := system.Layer{Via: "overlay upper directory", FileSystem: lower.FSType, Number: numberOf(lower)}
	setDevice(&layer, b.device)
	b.below = append([]system.Layer{layer}, b.below...)
	b.persistence.Evidence = "the overlay's upper directory: " + b.persistence.Evidence
	return b
}

// deviceBacking finds the block device of a mount.
func (r backingResolver) deviceBacking(m *mountinfo.Info, depth int) backingDevices {
	number, ok := blockNumber(m)
	if !ok {
		return unknownBacking(fmt.Sprintf("%s has no block device on this machine", m.FSType))
	}
	device := r.describe(number)
	device.Source = localSource(m)
	b := r.diskBacking(device, depth)
	if b.persistence.State == system.PersistenceAssumed && !slices.Contains(durableFileSystems, m.FSType) {
		how := fmt.Sprintf("whether %s waits for the disk at an fsync is not known here", m.FSType)
		b.persistence = system.Persistence{State: system.PersistenceUnknown, Evidence: how}
	}
	return b
}

// blockNumber returns the device number of a mount. File systems with an anonymous device number
// (btrfs) name the real device as their source.
func blockNumber(m *mountinfo.Info) (deviceNumber, bool) {
	if m.Major != 0 {
		return deviceNumber{uint32(m.Major), uint32(m.Minor)}, true
	}
	var st unix.Stat_t
	if !strings.HasPrefix(m.Source, "/dev/") || unix.Stat(m.Source, &st) != nil {
		return deviceNumber{}, false
	}
	if st.Mode&unix.S_IFMT != unix.S_IFBLK {
		return deviceNumber{}, false
	}
	return deviceNumber{unix.Major(st.Rdev), unix.Minor(st.Rdev)}, true
}

// localSource returns the mount's source if it is a local device. Other sources may reveal a host,
// share or user name.
func localSource(m *mountinfo.Info) string {
	if strings.HasPrefix(m.Source, "/dev/") {
		return m.Source
	}
	return ""
}

// diskBacking describes a block device and the storage beneath it.
func (r backingResolver) diskBacking(device system.Device, depth int) backingDevices {
	b := backingDevices{device: device}
	if (system.Volume{Device: device}).InMemory() {
		b.persistence = system.Persistence{State: system.NotPersistent, Evidence: device.Disk + " is a disk in memory"}
		return b
	}
	if device.Name == "" {
		note := "the device below is not shown in /proc/diskstats or /sys"
		b.persistence, b.notes = system.Persistence{State: system.PersistenceUnknown, Evidence: note}, []string{note}
		return b
	}
	how := fmt.Sprintf("nothing known turns flushing of %s off; only a power cut can show that it keeps what it acknowledged", device.Name)
	b.persistence = system.Persistence{State: system.PersistenceAssumed, Evidence: how}
	if device.Kind == system.ThinPool {
		b.pools = []pool{thinPool(r.sysDir(device.Disk))}
	}
	if loopDevice.MatchString(device.Disk) {
		r.addLoopFile(&b, depth)
	}
	r.addSlaves(&b, depth)
	return b
}

// addLoopFile follows a loop device to the file system of its backing file.
func (r backingResolver) addLoopFile(b *backingDevices, depth int) {
	line, err := os.ReadFile(filepath.Join(r.sysDir(b.device.Disk), "loop/backing_file"))
	file := strings.TrimSuffix(string(line), "\n")
	var lower *mountinfo.Info
	if err == nil {
		lower, err = r.of(file)
	}
	if err != nil {
		note := fmt.Sprintf("the file behind %s cannot be seen from here", b.device.Disk)
		b.persistence = worse(b.persistence, system.Persistence{State: system.PersistenceUnknown, Evidence: note})
		b.notes = append(b.notes, note)
		return
	}
	b.pools = append(b.pools, loopPool(file))
	next := r.backing(lower, depth+1)
	b.addBelow(system.Layer{Via: "loop file of " + b.device.Disk, FileSystem: lower.FSType, Number: numberOf(lower)}, next)
}

// addSlaves follows a device-mapper or software RAID device to its members.
func (r backingResolver) addSlaves(b *backingDevices, depth int) {
	slaves, err := os.ReadDir(filepath.Join(r.sysDir(b.device.Disk), "slaves"))
	if err != nil || depth > maxLayers {
		return
	}
	for _, entry := range slaves {
		number, ok := r.numberOf(entry.Name())
		if !ok {
			continue
		}
		next := r.diskBacking(r.describe(number), depth+1)
		b.addBelow(system.Layer{Via: "part of " + b.device.Disk}, next)
	}
}

func (b *backingDevices) addBelow(layer system.Layer, next backingDevices) {
	setDevice(&layer, next.device)
	b.below = append(append(b.below, layer), next.below...)
	b.notes = append(b.notes, next.notes...)
	b.pools = append(b.pools, next.pools...)
	next.persistence.Evidence = layer.Via + ": " + next.persistence.Evidence
	b.persistence = worse(b.persistence, next.persistence)
}

// setDevice sets the layer's device unless d is unknown.
func setDevice(l *system.Layer, d system.Device) {
	if d != (system.Device{}) {
		l.Device, l.Details = d.Name, &d
	}
}

// worse returns the more severe of p and q.
func worse(p, q system.Persistence) system.Persistence {
	if severity(q) > severity(p) {
		return q
	}
	return p
}

func severity(p system.Persistence) int {
	switch p.State {
	case system.NotPersistent:
		return 2
	case system.PersistenceAssumed, system.PersistenceTested:
		return 0
	default:
		return 1
	}
}
