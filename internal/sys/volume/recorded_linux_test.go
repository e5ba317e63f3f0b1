package volume

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moby/sys/mountinfo"
	"github.com/rogpeppe/go-internal/txtar"

	"storebench/internal/results/system"
)

// A recording is an unpacked archive of testdata/sysfs. Like a container, it has no /dev.
type recording struct {
	kernel
	mount *mountinfo.Info
}

func unpackRecording(t *testing.T, name string) recording {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	archive, err := txtar.ParseFile("testdata/sysfs/" + name + ".txtar")
	must(err)
	root := t.TempDir()
	for _, f := range archive.Files {
		path, target, isLink := strings.Cut(f.Name, " -> ")
		path = filepath.Join(root, path)
		must(os.MkdirAll(filepath.Dir(path), 0o755))
		if isLink {
			must(os.Symlink(target, path))
		} else {
			must(os.WriteFile(path, f.Data, 0o600))
		}
	}
	table, err := os.Open(filepath.Join(root, "proc/self/mountinfo"))
	must(err)
	defer table.Close()
	mounts, err := mountinfo.GetMountsFromReader(table, nil)
	must(err)
	return recording{kernel{proc: filepath.Join(root, "proc"), sys: filepath.Join(root, "sys")}, mounts[0]}
}

func (r recording) volume() system.Volume {
	b := backingResolver{nil, r.kernel}.backing(r.mount, 0)
	return system.Volume{FileSystem: r.mount.FSType, Device: b.device, Below: b.below, ThinPool: b.thinPool}
}

func describeQueue(v system.Volume) string {
	switch {
	case v.LimitsWriteback():
		return "limited on " + v.WorstQueue().Disk
	case v.QueueKnown():
		return "long on " + v.WorstQueue().Disk
	}
	return "unknown"
}

var recordings = map[string]struct {
	backend     system.Backend
	kind, queue string
}{
	"virtio":            {system.HiddenBackend, "virtio disk", "limited on vdb"},
	"virtio-scsi":       {system.HiddenBackend, "virtio SCSI disk", "limited on sdc"},
	"sata":              {system.HiddenBackend, "SATA disk", "limited on sdd"},
	"vmware":            {system.HiddenBackend, "SCSI disk", "limited on sdb"},
	"san-in-guest":      {system.PooledBackend, "SCSI disk", "limited on sda"},
	"lvm":               {system.HiddenBackend, "NVMe", "long on nvme0n1"},
	"lvm-two-disks":     {system.HiddenBackend, "NVMe", "long on nvme0n1"},
	"lvm-thin":          {system.HiddenBackend, "virtio disk", "limited on vdc"},
	"dm-crypt":          {system.HiddenBackend, "virtio disk", "limited on vdd"},
	"btrfs-on-dm-crypt": {system.HiddenBackend, "virtio disk", "limited on vdd"},
	"raid1":             {system.HiddenBackend, "virtio disk", "limited on vde"},
	"btrfs-two-disks":   {system.PooledBackend, "iSCSI disk", "limited on vde"},
	"iscsi":             {system.PooledBackend, "iSCSI disk", "limited on sde"},
	"multipath":         {system.PooledBackend, "iSCSI disk", "limited on dm-7"},
	"nvme-tcp":          {system.PooledBackend, "NVMe over tcp", "unknown"},
	"nfs":               {system.PooledBackend, "nfs4", "unknown"},
	"drbd":              {system.PooledBackend, "DRBD", "unknown"},
	"ceph-rbd":          {system.PooledBackend, "Ceph RBD", "limited on rbd0"},
}

func TestRecordedDevices(t *testing.T) {
	for name, want := range recordings {
		v := unpackRecording(t, name).volume()
		backend, kind := v.Backend()
		if backend != want.backend || kind != want.kind {
			t.Errorf("%s: backend %d (%s), want %d (%s)", name, backend, kind, want.backend, want.kind)
		}
		if got := describeQueue(v); got != want.queue {
			t.Errorf("%s: the queue is %s, want %s", name, got, want.queue)
		}
	}
}

// A container may see only a part of sysfs.
func TestHidingDevicesNeverImprovesAVolume(t *testing.T) {
	for name := range recordings {
		r := unpackRecording(t, name)
		whole := r.volume()
		wholeBackend, _ := whole.Backend()
		for _, pattern := range []string{"*", "class/block/*", "dev/block/*", "block/*", "fs/btrfs"} {
			paths, _ := filepath.Glob(filepath.Join(r.sys, pattern))
			for _, path := range paths {
				v := r.volumeWithout(t, path)
				backend, _ := v.Backend()
				if backend < wholeBackend || v.LimitsWriteback() && !whole.LimitsWriteback() {
					t.Errorf("%s without %s: backend %d and a queue that is %s", name, path, backend, describeQueue(v))
				}
			}
		}
	}
}

func (r recording) volumeWithout(t *testing.T, path string) system.Volume {
	t.Helper()
	hidden := filepath.Join(r.proc, "hidden")
	if err := os.Rename(path, hidden); err != nil {
		t.Fatal(err)
	}
	v := r.volume()
	if err := os.Rename(hidden, path); err != nil {
		t.Fatal(err)
	}
	return v
}

func TestBtrfsDevicesComeFromSysfs(t *testing.T) {
	r := unpackRecording(t, "btrfs-two-disks")
	for source, want := range map[string]string{"/dev/vde": "vde sde", "/dev/sde": "sde vde", "/dev/root": "sde vde"} {
		r.mount.Source = source
		if got := strings.Join(r.volume().Devices(), " "); got != want {
			t.Errorf("%s: devices %q, want %q", source, got, want)
		}
	}

	r = unpackRecording(t, "btrfs-on-dm-crypt")
	r.addDevice(t, "8:16", "other/sdb")
	if err := os.MkdirAll(filepath.Join(r.sys, "fs/btrfs/other/devices/sdb"), 0o755); err != nil {
		t.Fatal(err)
	}
	for source, want := range map[string]string{"/dev/mapper/secret": "dm-6", "/dev/csi/volume": ""} {
		r.mount.Source = source
		if got := r.volume().Device.Name; got != want {
			t.Errorf("%s beside another btrfs: device %q, want %q", source, got, want)
		}
	}
}

// The pool is 86% full, but its visible volume would fit twice. That is why the runner cannot rely on these sizes.
func TestRecordedThinPool(t *testing.T) {
	want := system.ThinPoolInfo{SizeBytes: 200 << 20, ProvisionedBytes: 100 << 20}
	if got := unpackRecording(t, "lvm-thin").volume().ThinPool; got == nil || *got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestStackedDeviceHasNoQueueDepth(t *testing.T) {
	for _, name := range []string{"lvm", "dm-crypt", "raid1", "drbd", "nvme-tcp"} {
		if got := unpackRecording(t, name).volume().Device.QueueDepth; got != 0 {
			t.Errorf("%s: queue depth %d, want none", name, got)
		}
	}
}
