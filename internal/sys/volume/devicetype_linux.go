package volume

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"storebench/internal/sys/linux"
	"storebench/results/system"
)

// mapped are kinds of device mapper by the beginning of their UUID, which whoever made
// the device gave it.
var mapped = map[string]string{"LVM": "LVM volume", "CRYPT": "dm-crypt", "mpath": "multipath"}

// named are kinds by the beginning of the device's name.
var named = []struct{ prefix, kind string }{
	{"loop", "loop device"}, {"zram", "disk in memory"}, {"ram", "disk in memory"}, {"nullb", "disk in memory"},
	{"rbd", "Ceph RBD"}, {"nbd", "network block device"}, {"drbd", "DRBD"}, {"bcache", "bcache"}, {"zd", "ZFS volume"},
	{"pmem", "persistent memory"}, {"mmcblk", "SD card or eMMC"}, {"xvd", "Xen disk"}, {"dasd", "DASD"},
}

// attached are kinds by the way through /sys/devices to the disk: the first that fits.
var attached = []struct {
	path *regexp.Regexp
	kind string
}{
	{regexp.MustCompile(`/session\d+/`), "iSCSI disk"},
	{regexp.MustCompile(`/rport-`), "Fibre Channel disk"},
	{regexp.MustCompile(`/end_device-`), "SAS disk"},
	{regexp.MustCompile(`/usb\d+/`), "USB disk"},
	{regexp.MustCompile(`/ata\d+/`), "SATA disk"},
	{regexp.MustCompile(`(?i)/vmbus`), "Hyper-V disk"},
	{regexp.MustCompile(`/virtio\d+/host`), "virtio SCSI disk"},
	{regexp.MustCompile(`/virtio\d+/`), "virtio disk"},
	{regexp.MustCompile(`/host\d+/`), "SCSI disk"},
}

// kindOf says what a whole disk is, by its directory in /sys/devices.
func kindOf(dir string) string {
	name := filepath.Base(dir)
	if uuid, err := os.ReadFile(filepath.Join(dir, "dm/uuid")); err == nil {
		maker, _, _ := strings.Cut(string(uuid), "-")
		if strings.HasSuffix(strings.TrimSpace(string(uuid)), "-tpool") {
			return system.ThinPool
		}
		return cmp.Or(mapped[maker], "device mapper")
	}
	if level := linux.Text(filepath.Join(dir, "md/level")); level != "" {
		return "software RAID (" + level + ")"
	}
	if strings.HasPrefix(name, "nvme") {
		return nvmeKind(dir)
	}
	for _, n := range named {
		if strings.HasPrefix(name, n.prefix) {
			return n.kind
		}
	}
	for _, a := range attached {
		if a.path.MatchString(dir) {
			return a.kind
		}
	}
	return ""
}

// nvmeKind names the network that lies between, if there is one. With several paths the
// controllers lie below the device.
func nvmeKind(dir string) string {
	files, _ := filepath.Glob(filepath.Join(dir, "device/nvme*/transport")) // none after an error
	for _, file := range append(files, filepath.Join(dir, "device/transport")) {
		if transport := linux.Text(file); transport != "" && transport != "pcie" {
			return "NVMe over " + transport
		}
	}
	return "NVMe"
}

// modelOf is what a disk calls itself, after its vendor where that is a name.
func modelOf(dir string) string {
	vendor := linux.Text(filepath.Join(dir, "device/vendor"))
	if strings.HasPrefix(vendor, "0x") || vendor == "ATA" {
		vendor = ""
	}
	return strings.Join(strings.Fields(vendor+" "+linux.Text(filepath.Join(dir, "device/model"))), " ")
}
