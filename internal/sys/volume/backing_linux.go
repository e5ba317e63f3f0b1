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

// maxLayers bounds how far down an overlay, loop device or device mapper is
// followed; deeper stacks are not built on purpose.
const maxLayers = 8

// backingDevices is what a mount stands on.
type backingDevices struct {
	device      system.Device
	below       []system.Layer
	persistence system.Persistence
	notes       []string
	pools       []pool
}

func unknownBacking(note string) backingDevices {
	return backingDevices{persistence: system.Persistence{State: system.PersistenceUnknown, How: note}, notes: []string{note}}
}

// diskTypes are file systems that are known to flush the device at an fsync.
// ZFS is not among them: its property sync=disabled shows nowhere in the mount.
var diskTypes = []string{"ext2", "ext3", "ext4", "xfs", "btrfs", "f2fs", "jfs", "bcachefs"}

// descent follows what is mounted down to the disks.
type descent struct {
	mountTable
	kernel
}

// backing follows a mount down to its device.
func (t descent) backing(m *mountinfo.Info, depth int) backingDevices {
	if depth > maxLayers {
		return unknownBacking("too many layers below the file system to follow")
	}
	if (system.Volume{FileSystem: m.FSType}).InMemory() {
		return backingDevices{persistence: system.Persistence{State: system.NotPersistent, How: m.FSType + " lives in memory alone"}}
	}
	var g backingDevices
	if m.FSType == "overlay" {
		g = t.overlayBacking(m, depth)
	} else {
		g = t.deviceBacking(m, depth)
	}
	if option := noBarrier(m.FSType, listedOptions(m.Options, m.VFSOptions)); option != "" {
		how := fmt.Sprintf("%s is mounted with %s: an fsync does not wait for the disk", m.FSType, option)
		g.persistence = system.Persistence{State: system.NotPersistent, How: how}
	}
	return g
}

// overlayBacking goes on with the file system of the upper directory, where all
// that is written ends up.
func (t descent) overlayBacking(m *mountinfo.Info, depth int) backingDevices {
	upper := upperDir(m.VFSOptions)
	if upper == "" {
		return unknownBacking("the overlay has no upper directory, so nothing can be written to it")
	}
	under, err := t.of(upper)
	if err != nil {
		return unknownBacking("the upper directory of the overlay cannot be seen from here (a container?), so the device below is unknown")
	}
	g := t.backing(under, depth+1)
	layer := system.Layer{Via: "overlay upper directory", FileSystem: under.FSType, Number: numberOf(under)}
	setDevice(&layer, g.device)
	g.below = append([]system.Layer{layer}, g.below...)
	g.persistence.How = "the overlay's upper directory: " + g.persistence.How
	return g
}

// deviceBacking finds the block device of a mount.
func (t descent) deviceBacking(m *mountinfo.Info, depth int) backingDevices {
	number, ok := blockNumber(m)
	if !ok {
		return unknownBacking(fmt.Sprintf("%s has no block device on this machine", m.FSType))
	}
	device := t.describe(number)
	device.Source = localSource(m)
	g := t.diskGround(device, depth)
	if g.persistence.State == system.PersistenceAssumed && !slices.Contains(diskTypes, m.FSType) {
		how := fmt.Sprintf("whether %s waits for the disk at an fsync is not known here", m.FSType)
		g.persistence = system.Persistence{State: system.PersistenceUnknown, How: how}
	}
	return g
}

// blockNumber returns the device number below a mount. A file system with an
// anonymous one (btrfs) names its device as the source.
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

// localSource is the mount's source when it is a device of this machine. Every
// other one may name a host, a share or a user.
func localSource(m *mountinfo.Info) string {
	if strings.HasPrefix(m.Source, "/dev/") {
		return m.Source
	}
	return ""
}

// diskGround judges a block device, and what it stands on in its turn.
func (t descent) diskGround(device system.Device, depth int) backingDevices {
	g := backingDevices{device: device}
	if (system.Volume{Device: device}).InMemory() {
		g.persistence = system.Persistence{State: system.NotPersistent, How: device.Disk + " is a disk in memory"}
		return g
	}
	if device.Name == "" {
		note := "the device below is not shown in /proc/diskstats or /sys"
		g.persistence, g.notes = system.Persistence{State: system.PersistenceUnknown, How: note}, []string{note}
		return g
	}
	how := fmt.Sprintf("nothing known turns flushing of %s off; only a power cut can show that it keeps what it acknowledged", device.Name)
	g.persistence = system.Persistence{State: system.PersistenceAssumed, How: how}
	if device.Kind == system.ThinPool {
		g.pools = []pool{thinPool(t.sysName(device.Disk))}
	}
	if loopDevice.MatchString(device.Disk) {
		t.addLoopFile(&g, depth)
	}
	t.addSlaves(&g, depth)
	return g
}

// addLoopFile goes on with the file system of a loop device's file.
func (t descent) addLoopFile(g *backingDevices, depth int) {
	line, err := os.ReadFile(filepath.Join(t.sysName(g.device.Disk), "loop/backing_file"))
	file := strings.TrimSuffix(string(line), "\n")
	var under *mountinfo.Info
	if err == nil {
		under, err = t.of(file)
	}
	if err != nil {
		note := fmt.Sprintf("the file behind %s cannot be seen from here", g.device.Disk)
		g.persistence = worse(g.persistence, system.Persistence{State: system.PersistenceUnknown, How: note})
		g.notes = append(g.notes, note)
		return
	}
	g.pools = append(g.pools, loopPool(file))
	next := t.backing(under, depth+1)
	g.addBelow(system.Layer{Via: "loop file of " + g.device.Disk, FileSystem: under.FSType, Number: numberOf(under)}, next)
}

// addSlaves goes on with the devices that a mapped device or a software RAID is
// made of.
func (t descent) addSlaves(g *backingDevices, depth int) {
	slaves, err := os.ReadDir(filepath.Join(t.sysName(g.device.Disk), "slaves"))
	if err != nil || depth > maxLayers {
		return
	}
	for _, entry := range slaves {
		number, ok := t.numberOf(entry.Name())
		if !ok {
			continue
		}
		next := t.diskGround(t.describe(number), depth+1)
		g.addBelow(system.Layer{Via: "part of " + g.device.Disk}, next)
	}
}

func (g *backingDevices) addBelow(layer system.Layer, next backingDevices) {
	setDevice(&layer, next.device)
	g.below = append(append(g.below, layer), next.below...)
	g.notes = append(g.notes, next.notes...)
	g.pools = append(g.pools, next.pools...)
	next.persistence.How = layer.Via + ": " + next.persistence.How
	g.persistence = worse(g.persistence, next.persistence)
}

// setDevice leaves a device out of which nothing is known.
func setDevice(l *system.Layer, d system.Device) {
	if d != (system.Device{}) {
		l.Device, l.Details = d.Name, &d
	}
}
