package volume

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/moby/sys/mountinfo"

	"storebench/internal/results/system"
)

var loopDevice = regexp.MustCompile(`^loop\d+$`)

// maxLayers limits how many overlays, loop devices and device-mapper layers are followed.
const maxLayers = 8

// backingDevices describes the storage beneath a mount.
type backingDevices struct {
	device     system.Device
	below      []system.Layer
	durability system.Durability
	notes      []string
	pools      []pool
	thinPool   *system.ThinPoolInfo
}

// unknownBacking returns the result for storage that could not be identified, with note as the reason.
func unknownBacking(note string) backingDevices {
	return backingDevices{durability: system.Durability{State: system.DurabilityUnknown, Reason: note}, notes: []string{note}}
}

// backingResolver follows a mount down to its disks.
type backingResolver struct {
	mountTable
	kernel
}

// backing returns the storage beneath m.
func (r backingResolver) backing(m *mountinfo.Info, depth int) backingDevices {
	if depth > maxLayers {
		return unknownBacking("the file system has too many underlying layers")
	}
	own := mountDurability(m)
	if (system.Volume{FileSystem: m.FSType}).InMemory() {
		return backingDevices{durability: own}
	}
	var b backingDevices
	if m.FSType == "overlay" {
		b = r.overlayBacking(m, depth)
		if own.State == system.DurabilityUnknown { // the upper directory decides
			return b
		}
	} else {
		b = r.deviceBacking(m, depth)
	}
	b.durability = worseDurability(own, b.durability)
	return b
}

// mountDurability returns the durability of a mount's type and options.
func mountDurability(m *mountinfo.Info) system.Durability {
	return system.ClassifyMount(system.MountType(m.FSType, m.Source), filterOptions(m.Options, m.VFSOptions))
}

// overlayBacking follows an overlay to its upper directory, which receives all writes.
func (r backingResolver) overlayBacking(m *mountinfo.Info, depth int) backingDevices {
	upper := upperDir(m.VFSOptions)
	if upper == "" {
		return unknownBacking("the overlay has no upper directory, so it is read-only")
	}
	lower, err := r.mountOf(upper)
	if err != nil {
		return unknownBacking("the overlay's upper directory is not visible (as in a container), so the underlying device is unknown")
	}
	b := r.backing(lower, depth+1)
	layer := system.Layer{Via: "overlay upper directory", FileSystem: system.MountType(lower.FSType, lower.Source), Number: numberOf(lower)}
	setDevice(&layer, b.device)
	b.below = append([]system.Layer{layer}, b.below...)
	b.durability.Reason = "the overlay's upper directory: " + b.durability.Reason
	return b
}

// deviceBacking finds the block devices of a mount.
func (r backingResolver) deviceBacking(m *mountinfo.Info, depth int) backingDevices {
	numbers := r.devicesOf(m)
	if len(numbers) == 0 {
		return unknownBacking(fmt.Sprintf("%s has no block device on this machine", m.FSType))
	}
	device := r.describe(numbers[0])
	device.Source = localSource(m)
	b := r.diskBacking(device, depth)
	for _, number := range numbers[1:] {
		b.addBelow(system.Layer{Via: "another device of the file system"}, r.diskBacking(r.describe(number), depth+1))
	}
	return b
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
		b.durability = system.Durability{State: system.NotDurable, Reason: device.Disk + " is a RAM disk", Source: "the kernel's block device documentation"}
		return b
	}
	if device.Name == "" {
		note := "the underlying device is not listed in /proc/diskstats or /sys"
		b.durability = system.Durability{State: system.DurabilityUnknown, Reason: note}
		b.notes = []string{note}
		return b
	}
	b.durability = system.Durability{State: system.DurabilityAssumed}
	if device.Kind == system.ThinPool {
		b.pools = []pool{thinPool(r.sysDir(device.Disk))}
		b.thinPool = r.describeThinPool(device.Disk)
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
		lower, err = r.mountOf(file)
	}
	if err != nil {
		note := fmt.Sprintf("the backing file of %s is not visible", b.device.Disk)
		b.durability = worseDurability(b.durability, system.Durability{State: system.DurabilityUnknown, Reason: note})
		b.notes = append(b.notes, note)
		return
	}
	b.pools = append(b.pools, loopPool(file))
	next := r.backing(lower, depth+1)
	b.addBelow(system.Layer{Via: system.BackingFileOf(b.device.Disk), FileSystem: system.MountType(lower.FSType, lower.Source), Number: numberOf(lower)}, next)
}

// addSlaves follows a device-mapper or software RAID device to its members.
func (r backingResolver) addSlaves(b *backingDevices, depth int) {
	slaves, err := os.ReadDir(filepath.Join(r.sysDir(b.device.Disk), "slaves"))
	if err != nil || depth > maxLayers {
		return
	}
	for _, entry := range slaves {
		member := system.Device{Name: entry.Name()} // a member that cannot be described must still count
		number, found := r.numberOf(entry.Name())
		if found {
			member = r.describe(number)
		}
		b.addBelow(system.Layer{Via: system.MemberOf(b.device.Disk)}, r.diskBacking(member, depth+1))
	}
}

// addBelow appends an underlying layer and its own backing, next, to b. The worst durability applies.
func (b *backingDevices) addBelow(layer system.Layer, next backingDevices) {
	setDevice(&layer, next.device)
	b.below = append(append(b.below, layer), next.below...)
	b.notes = append(b.notes, next.notes...)
	b.pools = append(b.pools, next.pools...)
	b.thinPool = cmp.Or(b.thinPool, next.thinPool)
	next.durability.Reason = layer.Via + ": " + next.durability.Reason
	if next.durability.State == system.Unsupported { // JetStream uses the block device, not the file system below it
		next.durability.State = system.DurabilityUnknown
	}
	b.durability = worseDurability(b.durability, next.durability)
}

// setDevice sets the layer's device unless d is unknown.
func setDevice(l *system.Layer, d system.Device) {
	if d != (system.Device{}) {
		l.Device = d.Name
		l.Details = &d
	}
}

// worseDurability returns the more severe of p and q, or p if they are equally severe.
func worseDurability(p, q system.Durability) system.Durability {
	lessCertain := p.State == system.DurabilityAssumed && q.State == system.DurabilityUnknown
	if q.State.Risk() > p.State.Risk() || lessCertain {
		return q
	}
	return p
}
