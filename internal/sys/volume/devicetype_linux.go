package volume

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"storebench/internal/results/system"
	"storebench/internal/sys/linux"
)

// kindByUUID maps the prefix of a device-mapper UUID to a device kind.
var kindByUUID = map[string]string{"LVM": "LVM volume", "CRYPT": "dm-crypt", "mpath": "multipath"}

// kindByName maps the prefix of a device name to its kind.
var kindByName = []struct{ prefix, kind string }{
	{"loop", "loop device"}, {"zram", "RAM disk"}, {"ram", "RAM disk"}, {"nullb", "RAM disk"},
	{"rbd", "Ceph RBD"}, {"nbd", "network block device"}, {"drbd", "DRBD"}, {"bcache", "bcache"}, {"zd", "ZFS volume"},
	{"pmem", "persistent memory"}, {"mmcblk", "SD card or eMMC"}, {"xvd", "Xen disk"}, {"dasd", "DASD"},
	{"pxd", "Portworx volume"}, {"ublkb", "ublk device"},
}

// kindByPath maps a path in /sys/devices to a device kind. The first match wins.
var kindByPath = []struct {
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

// deviceKind classifies a whole disk, given its directory in /sys/devices.
func deviceKind(dir string) string {
	name := filepath.Base(dir)
	if uuid, err := os.ReadFile(filepath.Join(dir, "dm/uuid")); err == nil {
		prefix, _, _ := strings.Cut(string(uuid), "-")
		if strings.HasSuffix(strings.TrimSpace(string(uuid)), "-tpool") || strings.HasSuffix(linux.ReadString(filepath.Join(dir, "dm/name")), "-thinpool-pool") { // LVM, Stratis
			return system.ThinPool
		}
		return cmp.Or(kindByUUID[prefix], "device mapper")
	}
	if level := linux.ReadString(filepath.Join(dir, "md/level")); level != "" {
		return "software RAID (" + level + ")"
	}
	if strings.HasPrefix(name, "nvme") {
		return nvmeKind(dir)
	}
	for _, n := range kindByName {
		if strings.HasPrefix(name, n.prefix) {
			return n.kind
		}
	}
	kind := busKind(dir)
	// A SAS or RAID controller shows a SATA drive with this vendor, which deviceModel leaves out.
	onController := kind == "SAS disk" || kind == "SCSI disk"
	if onController && linux.ReadString(filepath.Join(dir, "device/vendor")) == "ATA" {
		return "SATA disk"
	}
	return kind
}

// busKind classifies a disk by the bus that its directory in /sys/devices is on.
func busKind(dir string) string {
	for _, a := range kindByPath {
		if a.path.MatchString(dir) {
			return a.kind
		}
	}
	return ""
}

// nvmeKind returns "NVMe", or "NVMe over tcp" and the like for a network transport, or "" if the transport is not
// visible. With multipath, the controllers are subdirectories of the device.
func nvmeKind(dir string) (kind string) {
	files, _ := filepath.Glob(filepath.Join(dir, "device/nvme*/transport"))
	for _, file := range append(files, filepath.Join(dir, "device/transport")) {
		transport := linux.ReadString(file)
		if transport == "pcie" {
			kind = "NVMe"
		} else if transport != "" {
			return "NVMe over " + transport
		}
	}
	return kind
}

// deviceModel returns the disk's model, preceded by its vendor if that is meaningful.
func deviceModel(dir string) string {
	vendor := linux.ReadString(filepath.Join(dir, "device/vendor"))
	if strings.HasPrefix(vendor, "0x") || vendor == "ATA" {
		vendor = ""
	}
	return strings.Join(strings.Fields(vendor+" "+linux.ReadString(filepath.Join(dir, "device/model"))), " ")
}
