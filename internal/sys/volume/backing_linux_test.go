package volume

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/moby/sys/mountinfo"

	"storebench/internal/results/system"
)

// addDevice creates a device in the fake sysfs. files are pairs of path and content.
func (k kernel) addDevice(t *testing.T, number, dir string, files ...string) {
	t.Helper()
	write := func(name, text string) {
		path := filepath.Join(k.sys, "devices", dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("dev", number)
	for i := 0; i < len(files); i += 2 {
		write(files[i], files[i+1])
	}
	for _, link := range []string{"dev/block/" + number, "class/block/" + filepath.Base(dir), "block/" + filepath.Base(dir)} {
		link = filepath.Join(k.sys, link)
		if err := os.MkdirAll(filepath.Dir(link), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.Symlink(filepath.Join(k.sys, "devices", dir), link); err != nil {
			t.Fatal(err)
		}
	}
}

// TestDeviceStack follows a logical volume through dm-crypt and RAID to its disks.
func TestDeviceStack(t *testing.T) {
	k := kernel{proc: t.TempDir(), sys: t.TempDir()}
	k.addDevice(t, "252:1", "virtual/block/dm-1", "dm/uuid", "LVM-abc", "slaves/dm-0/x", "")
	k.addDevice(t, "252:0", "virtual/block/dm-0", "dm/uuid", "CRYPT-LUKS2-abc", "slaves/md0/x", "")
	k.addDevice(t, "9:0", "virtual/block/md0", "md/level", "raid1", "slaves/nvme0n1p2/x", "", "slaves/sda/x", "")
	k.addDevice(t, "259:0", "pci0000:00/nvme/nvme0/nvme0n1", "device/transport", "pcie", "device/model", "Amazon Elastic Block Store   ",
		"queue/rotational", "0", "queue/fua", "1", "queue/write_cache", "write back", "queue/scheduler", "[none] mq-deadline", "queue/nr_requests", "127",
		"queue/max_sectors_kb", "256", "queue/wbt_lat_usec", "2000",
		"queue/logical_block_size", "512", "queue/physical_block_size", "4096", "size", "41943040")
	k.addDevice(t, "259:2", "pci0000:00/nvme/nvme0/nvme0n1/nvme0n1p2", "partition", "2", "size", "2048")
	k.addDevice(t, "8:0", "platform/host3/session1/target3:0:0/3:0:0:0/block/sda", "device/vendor", "IBM", "device/model", "2145", "queue/rotational", "1")

	b := backingResolver{nil, k}.diskBacking(k.describe(deviceNumber{252, 1}), 0)
	disk := system.Device{
		Name: "nvme0n1p2", Disk: "nvme0n1", Number: "259:2", Kind: "NVMe", Model: "Amazon Elastic Block Store", Rotational: new(false), FUA: new(true),
		WriteCache: "write back", Scheduler: "none", QueueDepth: 127, MaxRequest: 256 << 10, ThrottlesWriteback: true,
		LogicalBlock: 512, PhysicalBlock: 4096, DiskSize: 20 << 30,
	}
	want := []system.Device{
		{Name: "dm-1", Disk: "dm-1", Number: "252:1", Kind: "LVM volume"},
		{Name: "dm-0", Disk: "dm-0", Number: "252:0", Kind: "dm-crypt"},
		{Name: "md0", Disk: "md0", Number: "9:0", Kind: "software RAID (raid1)"},
		disk,
		{Name: "sda", Disk: "sda", Number: "8:0", Kind: "iSCSI disk", Model: "IBM 2145", Rotational: new(true)},
	}
	got := []system.Device{b.device}
	for _, l := range b.below {
		got = append(got, *l.Details)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	names := system.Volume{Device: b.device, Below: b.below}.Devices()
	if want := "dm-1 dm-0 md0 nvme0n1p2 nvme0n1 sda"; strings.Join(names, " ") != want {
		t.Errorf("devices %v, want %s", names, want)
	}
}

func TestDeviceKind(t *testing.T) {
	k := kernel{sys: t.TempDir()}
	for i, test := range []struct {
		dir, kind string
		files     []string
	}{
		{"pci0/virtio2/block/vda", "virtio disk", nil},
		{"pci0/virtio2/host2/target2:0:1/block/sdb", "virtio SCSI disk", nil},
		{"pci0/ata1/host0/target0:0:0/block/sdc", "SATA disk", nil},
		{"pci0/host1/rport-1:0-0/block/sdd", "Fibre Channel disk", nil},
		{"LNXSYSTM/VMBUS:00/host0/block/sde", "Hyper-V disk", nil},
		{"virtual/block/dm-7", "multipath", []string{"dm/uuid", "mpath-3600"}},
		{"virtual/nvme-subsystem/nvme-subsys0/nvme3n1", "NVMe over tcp", []string{"device/nvme3/transport", "tcp"}},
		{"virtual/block/rbd0", "Ceph RBD", nil},
		{"virtual/block/nbd1", "network block device", nil},
		{"virtual/block/pxd!pxd712", "Portworx volume", nil},
		{"virtual/ublk-char/ublkc0/ublkb0", "ublk device", nil},
		{"pci0/host0/port-0:0/end_device-0:0/block/sdf", "SATA disk", []string{"device/vendor", "ATA     "}},
		{"pci0/host0/port-0:1/end_device-0:1/block/sdg", "SAS disk", []string{"device/vendor", "SEAGATE "}},
		{"virtual/nvme-subsystem/nvme-subsys1/nvme4n1", "", nil}, // its transport may be a network
		{"odd/block/xyz", "", nil},
	} {
		k.addDevice(t, deviceNumber{99, uint32(i)}.String(), test.dir, test.files...)
		if got := deviceKind(filepath.Join(k.sys, "devices", test.dir)); got != test.kind {
			t.Errorf("%s: %q, want %q", test.dir, got, test.kind)
		}
	}
}

// A volume's free space is limited by its thin pool.
func TestThinPool(t *testing.T) {
	k := kernel{proc: t.TempDir(), sys: t.TempDir()}
	k.addDevice(t, "252:3", "virtual/block/dm-3", "dm/uuid", "CRYPT-LUKS2-abc", "slaves/dm-2/x", "")
	k.addDevice(t, "252:2", "virtual/block/dm-2", "dm/uuid", "LVM-abc", "slaves/dm-1/x", "")
	k.addDevice(t, "252:1", "virtual/block/dm-1", "dm/uuid", "LVM-abc-tpool", "dm/name", "vg-pool-tpool", "slaves/dm-0/x", "")
	k.addDevice(t, "252:0", "virtual/block/dm-0", "dm/uuid", "LVM-abc-tdata")
	const nearlyFull = "0 409600 thin-pool 1 119/1024 3040/3200 - rw discard_passdown queue_if_no_space - 256"
	for _, tt := range []struct {
		name, disk, status string
		available, want    int64
		note               string
	}{
		{"pool has less free space", "dm-3", nearlyFull, 1 << 30, 10 << 20, ""},
		{"file system has less free space", "dm-2", nearlyFull, 1 << 20, 1 << 20, ""},
		{"no dmsetup output", "dm-2", "", 1 << 30, 1 << 30, "not known"},
		{"failed pool", "dm-2", "0 409600 thin-pool Fail", 1 << 30, 1 << 30, "not known"},
		{"no pool", "dm-0", nearlyFull, 1 << 30, 1 << 30, ""},
	} {
		fakeDmsetup(t, "[ $4 = vg-pool-tpool ] && echo "+tt.status)
		number, _ := k.numberOf(tt.disk)
		b := backingResolver{nil, k}.diskBacking(k.describe(number), 0)
		f := system.Volume{ThinPool: b.thinPool, SizeBytes: 4 << 30, AvailableBytes: tt.available}
		addPools(&f, b.pools)
		notes := strings.Join(f.Notes, "")
		wrongNotes := !strings.Contains(notes, tt.note) || (notes == "") != (tt.note == "")
		if f.AvailableBytes != tt.want || (f.Pool == system.ThinPool) != (tt.want < tt.available) || wrongNotes {
			t.Errorf("%s: %d bytes %s, %q; want %d, %q", tt.name, f.AvailableBytes, f.FreeSpace().Available(), notes, tt.want, tt.note)
		}
	}
}

func TestThinPoolOvercommitIsVisibleWithoutRoot(t *testing.T) {
	k := kernel{proc: t.TempDir(), sys: t.TempDir()}
	k.addDevice(t, "252:1", "virtual/block/dm-1", "dm/uuid", "LVM-abc-tpool", "size", "409600", "holders/dm-2/x", "", "holders/dm-3/x", "")
	k.addDevice(t, "252:2", "virtual/block/dm-2", "dm/uuid", "LVM-abc-pool", "size", "409600")
	k.addDevice(t, "252:3", "virtual/block/dm-3", "dm/uuid", "LVM-def", "size", "20971520")
	if got := k.describeThinPool("dm-1"); got.SizeBytes != 200<<20 || got.ProvisionedBytes != 10<<30 || !got.Overcommitted() {
		t.Errorf("got %+v, want 10 GiB on 200 MiB", got)
	}
}

// The recorded lines are what a pod sees of real storage stacks. Each follows "# NAME DURABILITY".
func TestClassifyRecordedMounts(t *testing.T) {
	text, err := os.ReadFile("testdata/stacks.mountinfo")
	if err != nil {
		t.Fatal(err)
	}
	records := regexp.MustCompile(`(?m)^# (\S+) (\S+)\n(\d.*)$`).FindAllStringSubmatch(string(text), -1)
	if len(records) < 6 {
		t.Fatalf("found %d recorded mounts, want at least 6", len(records))
	}
	for _, record := range records {
		mounts, err := mountinfo.GetMountsFromReader(strings.NewReader(record[3]), nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := mountDurability(mounts[0]); string(got.State) != record[2] {
			t.Errorf("%s: got %+v, want %s", record[1], got, record[2])
		}
	}
}

// fakeDmsetup replaces dmsetup with a shell script.
func fakeDmsetup(t *testing.T, script string) {
	t.Helper()
	programs, control, timeout := dmsetupPaths, dmControl, dmsetupTimeout
	t.Cleanup(func() { dmsetupPaths, dmControl, dmsetupTimeout = programs, control, timeout })
	dmsetupPaths, dmControl = []string{"/nowhere", filepath.Join(t.TempDir(), "dmsetup")}, os.DevNull
	if err := os.WriteFile(dmsetupPaths[1], []byte("#!/bin/sh\n"+script), 0o700); err != nil {
		t.Fatal(err)
	}
}

func TestDmsetupWithoutControlDevice(t *testing.T) {
	fakeDmsetup(t, "echo run")
	dmControl = "/nowhere"
	if status := dmStatus("pool"); status != "" {
		t.Errorf("dmStatus() = %q, want none", status)
	}
}

// A dmsetup that cannot be killed is abandoned, and no second one is started.
func TestDmsetupHangs(t *testing.T) {
	dir := t.TempDir()
	fakeDmsetup(t, "(echo >>"+dir+"/runs; while [ -e "+dir+"/runs ]; do /bin/sleep 0.05; done) & wait")
	dmsetupTimeout = 300 * time.Millisecond
	for range 3 {
		if status := dmStatus("pool"); status != "" {
			t.Errorf("dmStatus() = %q, want none", status)
		}
	}
	if runs, _ := os.ReadFile(dir + "/runs"); len(runs) > 1 {
		t.Errorf("started dmsetup %d times, want at most once", len(runs))
	}
}

func TestRAMDiskIsNotPersistent(t *testing.T) {
	k := kernel{proc: t.TempDir(), sys: t.TempDir()}
	k.addDevice(t, "251:0", "virtual/block/zram0")
	if got := (backingResolver{nil, k}).diskBacking(k.describe(deviceNumber{251, 0}), 0).durability; got.State != system.NotDurable {
		t.Errorf("got %+v, want %s", got, system.NotDurable)
	}
}
